import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { Interrupted } from '../interrupted-error.ts';
import { PROGRAM } from '../version.ts';
import { indentContinuationLines } from './escaping-writer.ts';

/** Error codes that mean invalid input, and therefore exit code 2. */
const USAGE_CODES: ReadonlySet<string> = new Set([
  'usage',
  'etcd.bad-endpoint',
  'storage.bad-url',
  'storage.unknown-scheme',
  'key.bad-recipient',
  'key.bad-label',
  'import.no-time',
  'restore.bad-member',
  'restore.bad-bump',
]);

/** The failures of a backup whose snapshot is stored, as the store and the API name them. They have exit code 3. */
const DOUBTFUL_BACKUP_CODES: ReadonlySet<string> = new Set([
  'backup.after-data-loss',
  'backup.mismatch',
  'backup.not-proven',
  'job.after-data-loss',
  'job.unverified',
]);

export function isDoubtfulBackupFailure(error: unknown): boolean {
  return isKlosetError(error) && DOUBTFUL_BACKUP_CODES.has(error.code);
}

export function exitCodeForError(error: unknown): number {
  if (error instanceof Interrupted) return error.exitCode;
  if (isDoubtfulBackupFailure(error)) return 3;
  return isKlosetError(error) && USAGE_CODES.has(error.code) ? 2 : 1;
}

/** Formats an error for the terminal. An unexpected error is a bug, so it includes the stack trace. */
export function formatFailureAsPlainText(error: unknown): string {
  if (error instanceof Interrupted) return `${PROGRAM}: ${error.message}`;
  if (isKlosetError(error) || isSystemError(error)) {
    const { message, advice } = toErrorDocument(error);
    return `${PROGRAM}: ${indentContinuationLines(message)}${advice === null ? '' : `\n${advice}`}`;
  }
  const stack = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return `${PROGRAM}: unexpected error, please report it: ${stack}`;
}

/**
 * Returns the text to write to standard error, as JSON or as plain text.
 *
 * @param commandAdvice what the command adds to any failure, such as how to resume it
 */
export function formatFailure(error: unknown, json: boolean, commandAdvice?: string): string {
  const appendCommandAdvice = (text: string | null): string | null =>
    commandAdvice === undefined ? text : text === null ? commandAdvice : `${text}\n${commandAdvice}`;
  if (!json) return `${appendCommandAdvice(formatFailureAsPlainText(error))!}\n`;
  const document = toErrorDocument(error);
  return `${JSON.stringify({ error: { ...document, advice: appendCommandAdvice(document.advice) } })}\n`;
}

/** Returns an error for `--json`. Every error has the same three fields. */
export function toErrorDocument(error: unknown): {
  readonly code: string;
  readonly message: string;
  readonly advice: string | null;
} {
  if (error instanceof Interrupted) return { code: 'interrupted', message: error.message, advice: null };
  const advice = isKlosetError(error) ? (error.advice ?? null) : null;
  const description = describeError(error);
  const messageWithoutAdvice =
    advice !== null && description.endsWith(`\n${advice}`)
      ? description.slice(0, -advice.length - 1)
      : description;
  if (isKlosetError(error)) return { code: error.code, message: messageWithoutAdvice, advice };
  return { code: isSystemError(error) ? 'system' : 'internal', message: messageWithoutAdvice, advice };
}

/** Errors of system calls, such as EACCES, explain themselves and need no stack trace. */
function isSystemError(error: unknown): boolean {
  return typeof error === 'object' && error !== null && 'syscall' in error && 'code' in error;
}
