import { StorageError } from './storage-error.ts';

/**
 * The maximum length of an object name in bytes. It is well below the limit of every backend (S3: 1,024 bytes including
 * the prefix; file systems: 4,096).
 */
const maxNameLength = 512;

/** The maximum length of a name segment in bytes. Encrypted file systems allow less than the usual 255 bytes (eCryptfs: 143). */
const maxSegmentLength = 128;

/**
 * Lower case only, because some file systems ignore case. No leading dot, because hidden names are reserved
 * for backends and file systems (`.tmp`, `.nfs0001`, `.snapshot`). No trailing dot, because some servers
 * strip it.
 */
const segmentPattern = /^[a-z0-9](?:[a-z0-9._-]*[a-z0-9_-])?$/;

/** Whether the text is a valid segment (the part between two slashes) of an object name. */
export function isValidNameSegment(text: string): boolean {
  return text.length <= maxSegmentLength && segmentPattern.test(text);
}

/**
 * Throws `storage.bad-name` unless the name is valid on every backend. A name consists of segments separated
 * by single slashes. A segment uses `a-z 0-9 . _ -`, starts with a letter or digit and does not end with a
 * dot. The limits are 128 bytes per segment and 512 in total.
 */
export function assertObjectName(name: string): void {
  const problem = findNameProblem(name);
  if (problem !== undefined) {
    throw new StorageError(
      'storage.bad-name',
      `${quoteForMessage(name)} cannot be the name of an object: ${problem}.`,
    );
  }
}

/** Throws `storage.bad-name` unless `prefix` is empty or a valid object name followed by a slash. */
export function assertPrefix(prefix: string): void {
  if (prefix === '') return;
  const problem = prefix.endsWith('/')
    ? findNameProblem(prefix.slice(0, -1))
    : 'it does not end with a slash';
  if (problem !== undefined) {
    throw new StorageError(
      'storage.bad-name',
      `${quoteForMessage(prefix)} cannot be the prefix of a listing: ${problem}.`,
    );
  }
}

function findNameProblem(name: string): string | undefined {
  if (name === '') return 'it is empty';
  if (name.length > maxNameLength) return `it is longer than ${maxNameLength} characters`;
  for (const segment of name.split('/')) {
    if (segment === '') return 'it has an empty segment';
    if (segment.length > maxSegmentLength) return `a segment is longer than ${maxSegmentLength} characters`;
    if (!segmentPattern.test(segment)) return `the segment ${quoteForMessage(segment)} is not allowed`;
  }
  return undefined;
}

/** Escapes and truncates a name, so that it is safe for terminals and logs. */
function quoteForMessage(name: string): string {
  return JSON.stringify(name.length > 80 ? `${name.slice(0, 80)}…` : name);
}
