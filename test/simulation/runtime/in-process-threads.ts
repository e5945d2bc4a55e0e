/* Runs the product's worker threads on the main thread, so that their timing is deterministic. */
import { EventEmitter } from 'node:events';
import type * as ThreadPort from './thread-port.ts';

type Port = typeof ThreadPort.parentPort;

/** A module cannot be loaded on demand without real I/O, so all copies are loaded first. */
const COPIES = 32;
const THREAD_MODULE = new URL('../../../libs/engine/snapshot-io/src/worker-thread.ts', import.meta.url).href;

const idlePorts: Port[] = [];

export async function loadThreads(): Promise<void> {
  for (let copy = 0; copy < COPIES; copy++) {
    await import(`${THREAD_MODULE}?thread=${copy}`);
    idlePorts.push(((await import(`./thread-port.ts?thread=${copy}`)) as typeof ThreadPort).parentPort);
  }
}

class InProcessThread extends EventEmitter {
  #port = idlePorts.pop();

  constructor() {
    super();
    if (this.#port === undefined) throw new Error('The simulation has no idle thread left.');
    this.#port.postMessage = (message) => queueMicrotask(() => this.emit('message', message));
  }

  postMessage(message: unknown): void {
    queueMicrotask(() => this.#port?.emit('message', message));
  }

  terminate(): Promise<void> {
    const port = this.#port;
    this.#port = undefined;
    if (port !== undefined) {
      port.postMessage = () => undefined;
      port.emit('message', { kind: 'rest' });
      idlePorts.push(port);
      this.emit('exit');
    }
    return Promise.resolve();
  }
}

export function acquireThread(): InProcessThread {
  return new InProcessThread();
}

export function releaseThread(thread: InProcessThread): Promise<void> {
  return thread.removeAllListeners().terminate();
}
