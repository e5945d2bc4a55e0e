import { constants } from 'node:os';

/** The abort reason when the program receives SIGINT, SIGTERM or SIGHUP. */
export class Interrupted extends Error {
  readonly exitCode: number;

  constructor(signal: 'SIGINT' | 'SIGTERM' | 'SIGHUP') {
    super(`interrupted by ${signal}`);
    this.name = 'Interrupted';
    // The exit code is 128 plus the signal number, which is how shells report a process that a signal killed.
    this.exitCode = 128 + constants.signals[signal];
  }
}
