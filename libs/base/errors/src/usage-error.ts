import { KlosetError } from './kloset-error.ts';

type UsageErrorCode =
  /** The command line is invalid. The exit code is 2. */
  'usage';

export class UsageError extends KlosetError<UsageErrorCode> {
  constructor(message: string, advice?: string) {
    super('usage', message, { advice });
  }
}
