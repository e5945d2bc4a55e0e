/* The error hierarchy, and the helpers that read text from users and write messages for them. */

export { KlosetError, isKlosetError, type ErrorContext, type KlosetErrorOptions } from './kloset-error.ts';
export { describeError } from './describe-error.ts';
export { findLaterOfferedPoint, findOfferedPoint, type NamedPoint, offerPoint } from './named-point.ts';
export { needsNewerKey } from './needs-newer-key.ts';
export { decodeText, decodeTextStrictly } from './decode-text.ts';
export { findPasteMistakes, withoutLineEnding } from './pasted-secrets.ts';
export { normalizePem } from './normalize-pem.ts';
export { ALLOW_HTTP_VARIABLE, isLoopbackUrl, requireTls } from './require-tls.ts';
export { escapeForTerminal } from './escape-control-characters.ts';
export { suggestClosestName } from './suggest-closest-name.ts';
export { suggestFieldName } from './suggest-field-name.ts';
export type { CommandOptions } from './commands/command-options.ts';
export { formatShellCommand } from './commands/shell-command.ts';
export { PROGRAM, PROGRAM_ON_HOSTS, suggestCommand, toHostCommand } from './commands/suggest-command.ts';
export { formatBytes, formatCount, formatTime, formatCountWithNoun } from './format/numbers-and-times.ts';
export { formatFields, formatTable } from './format/table.ts';
export { formatNameList } from './format/name-list.ts';
export { UsageError } from './usage-error.ts';
export type { Probe } from './probe.ts';
export { askForChoice, askForConsent, askUntilAccepted } from './prompts.ts';
