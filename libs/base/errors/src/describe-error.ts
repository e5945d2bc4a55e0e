import { isKlosetError } from './kloset-error.ts';

/**
 * Formats an error and its causes as `message: cause: cause`, with the advice on a second line. Causes are
 * included because the innermost one is often the only one that names the failed system call. Repeated text
 * is omitted.
 */
export function describeError(error: unknown): string {
  const chainMessages: string[] = [];
  const visitedErrors = new Set<unknown>();
  for (
    let currentError: unknown = error;
    currentError !== undefined && !visitedErrors.has(currentError) && chainMessages.length < 5;
    currentError = currentError instanceof Error ? currentError.cause : undefined
  ) {
    visitedErrors.add(currentError);
    const text = shortenOpenSslErrors(
      currentError instanceof Error ? currentError.message : JSON.stringify(currentError),
    );
    dropRepeatedErrnoCode(chainMessages, text);
    const address = findAddressOfExplainedError(chainMessages.at(-1), text);
    if (address !== undefined) {
      const explanation = chainMessages.pop()!;
      chainMessages.push(
        explanation.includes(address) ? explanation : explanation.replace(/(?=\.?$)/, ` (${address})`),
      );
    } else if (!chainMessages.some((part) => part.includes(text))) chainMessages.push(text);
  }
  const advice = isKlosetError(error) && error.advice !== undefined ? `\n${error.advice}` : '';
  // Remove the full stop from every message except the last.
  const joinedMessages = chainMessages
    .map((part, at) => (at < chainMessages.length - 1 ? part.replace(/\.$/, '') : part))
    .join(': ');
  return joinedMessages + advice;
}

/** The words with which our messages explain the network errors of Node. */
const NETWORK_EXPLANATIONS: Readonly<Record<string, RegExp>> = {
  ECONNREFUSED: /refuses connections/,
  ENOTFOUND: /host name was not found/,
  ETIMEDOUT: /did not answer in time/,
  EHOSTUNREACH: /cannot be reached/,
  ENETUNREACH: /cannot be reached/,
};

/** After such an explanation, a message like `connect ECONNREFUSED ADDRESS` adds only its address. */
function findAddressOfExplainedError(explanation: string | undefined, message: string): string | undefined {
  const [, code = '', address] = /^[a-z]+ (E[A-Z]+) (\S+)$/.exec(message) ?? [];
  return NETWORK_EXPLANATIONS[code]?.test(explanation ?? '') === true ? address : undefined;
}

/**
 * Shortens OpenSSL errors (`40FD…:error:0A000410:SSL routines:function:reason:file:line:more`) to their
 * reason, which is the only useful part.
 */
function shortenOpenSslErrors(message: string): string {
  return (
    message
      .replace(
        /(?:[0-9A-F]+:)?error:[0-9A-F]+:[^:\n]*:[^:\n]*:([^:\n]*)(?::[^:\n]*:\d+:[^\n)]*)?\n?/gi,
        (matchedText, reason: string) => (reason.trim() === '' ? matchedText : reason),
      )
      // Remove empty lines, but keep the indentation of lists.
      .replace(/\s*\n(?:[ \t]*\n)*/g, '\n')
      .trim()
  );
}

/**
 * Removes a code such as `(ENOENT)` from the end of the previous message if the next message starts with the
 * same code.
 */
function dropRepeatedErrnoCode(chainMessages: string[], next: string): void {
  const lastPart = chainMessages.at(-1);
  const code = /^([A-Z][A-Z0-9]+): /.exec(next)?.[1];
  if (lastPart === undefined || code === undefined) return;
  chainMessages[chainMessages.length - 1] = lastPart.replace(new RegExp(` \\(${code}\\)(?=\\.?$)`), '');
}
