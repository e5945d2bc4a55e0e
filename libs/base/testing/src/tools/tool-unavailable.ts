/** A program that tests need is not installed and could not be fetched. The message says why. */
export class ToolUnavailableError extends Error {
  constructor(message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.name = 'ToolUnavailableError';
  }
}
