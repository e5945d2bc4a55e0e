/** A program that tests need is not installed and could not be fetched. The message is one line, and says why. */
export class ToolUnavailableError extends Error {
  /** The cause, without the tool's name and the advice. */
  readonly reason: string;

  constructor(reason: string, tool?: { readonly name: string; readonly advice: string }, cause?: unknown) {
    super(tool === undefined ? reason : `${tool.name} is not available: ${reason}. ${tool.advice}`, {
      cause,
    });
    this.name = 'ToolUnavailableError';
    this.reason = reason;
  }
}
