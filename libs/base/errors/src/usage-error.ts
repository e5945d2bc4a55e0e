import { KlosetError } from './kloset-error.ts';

/** The command line is invalid. The exit code is 2. */
export class UsageError extends KlosetError<'usage'> {
  constructor(message: string, advice?: string) {
    super('usage', message, { advice });
  }
}
