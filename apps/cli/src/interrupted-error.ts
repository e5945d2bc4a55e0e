import { constants } from 'node:os';

/** The abort reason when the program receives SIGINT, SIGTERM or SIGHUP. */
export class Interrupted extends Error {
  readonly exitCode: number;

  constructor(signal: 'SIGINT' | 'SIGTERM' | 'SIGHUP') {
    super(`interrupted by ${signal}`);
    this.name = 'Interrupted';
    // Shells report death by a signal the same way.
    this.exitCode = 128 + constants.signals[signal];
  }
}
