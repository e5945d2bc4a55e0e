import { EventEmitter } from 'node:events';

/** Stands in for the `parentPort` of one worker thread. */
export const parentPort = Object.assign(new EventEmitter(), {
  postMessage: (_message: unknown): void => undefined,
});
