/*
 * Recognises tampering from the versions of an object, without a key. etcd-kloset deletes every version of an object, and
 * never replaces an intact one, so a delete marker or other bytes come from another client.
 */
import { hash } from 'node:crypto';
import {
  type HistoryOptions,
  isHidden,
  type ListedVersion,
  type ObjectHistory,
  type Storage,
} from '@etcd-kloset/storage';
import { verifyAndStripChecksumTrailer } from '../crypto/digests.ts';
import { ignoreObjectError, KlosetStoreError } from '../errors.ts';
import { type ObjectKind, parseObjectName, STORE_FILE } from '../format/object-names.ts';
import { requireIntactJournalEntry } from '../journal/journal.ts';
import { decodeStoreFile, isIntactRootFile } from '../open/root-files.ts';
import { withMemoryBudget } from '../store/read-object.ts';

export interface TamperedObject {
  readonly name: string;
  readonly was: 'deleted' | 'overwritten';
  /** When the object was first changed, by the storage's clock. Azure does not date a deletion. */
  readonly changedAt: Date | undefined;
  readonly original: ListedVersion;
}

/** The kinds of object that are written once. A marker is not among them, because a valid one can replace an invalid one. */
const WRITE_ONCE_KINDS: ReadonlySet<ObjectKind> = new Set([
  'store',
  'key',
  'roots',
  'config',
  'chunk',
  'table',
  'snapshot',
  'followed',
  'journal',
  'report',
]);

/** These limits keep an intruder's many or large versions from stalling the reader. */
const MAX_VERSIONS_READ = 8;
const MAX_VERSION_BYTES = 128 * 1024 * 1024;

/** Whether a listing leaves open that an object was tampered with. {@link confirmTampering} decides. */
export function isSuspect(history: ObjectHistory): boolean {
  const { name, versions } = history;
  const currentTag = versions[0]?.contentTag;
  const mayDiffer =
    versions.length > 1 && (currentTag === undefined || currentTag !== versions.at(-1)!.contentTag);
  return (mayDiffer || isHidden(history)) && WRITE_ONCE_KINDS.has(parseObjectName(name).kind);
}

/** The result is empty if the storage has no versions, or the credentials may not list them. @throws StorageError */
export async function listHistories(
  { versions }: Storage,
  prefix: string,
  options: HistoryOptions,
): Promise<readonly ObjectHistory[]> {
  return (
    (versions?.history && (await ignoreObjectError(versions.history(prefix, options), options.signal))) ?? []
  );
}

/**
 * Compares the current version with the original, which is the oldest intact one. An object without an intact version is
 * damaged, and is left to `check`.
 *
 * @throws StorageError
 */
export async function confirmTampering(
  storage: Storage,
  history: ObjectHistory,
  signal?: AbortSignal,
): Promise<TamperedObject | undefined> {
  if (!isSuspect(history)) return undefined;
  const { name, versions, deletions } = history;
  const inspect = (version: ListedVersion): Promise<{ digest: string; isIntact: boolean } | undefined> =>
    withVersion(storage, name, version, signal, (bytes) => ({
      digest: hash('sha256', bytes),
      isIntact: isIntact(name, bytes),
    }));
  const current = versions.find(({ isCurrent }) => isCurrent);
  // The oldest `kloset.json` may belong to an earlier store at the same address.
  const candidates = name === STORE_FILE ? versions : versions.toReversed();
  for (const original of candidates.slice(0, MAX_VERSIONS_READ)) {
    const content = await inspect(original);
    // A hidden version in cold storage cannot be verified, but its delete marker is evidence enough.
    if (!(content?.isIntact ?? (current === undefined && original.storageClass !== undefined))) continue;
    if (
      original === current ||
      (current?.size === original.size && (await inspect(current))?.digest === content?.digest)
    )
      return undefined;
    const overwrites = versions
      .slice(0, versions.indexOf(original))
      .filter(({ contentTag }) => contentTag === undefined || contentTag !== original.contentTag);
    const [changedAt] = [...deletions, ...overwrites.map(({ modified }) => modified)]
      .filter((time) => time >= original.modified)
      .sort((a, b) => +a - +b);
    return { name, was: current === undefined ? 'deleted' : 'overwritten', changedAt, original };
  }
  return undefined;
}

export async function confirmAny(
  storage: Storage,
  histories: readonly ObjectHistory[],
): Promise<TamperedObject | undefined> {
  for (const history of histories) {
    const tampered = await confirmTampering(storage, history);
    if (tampered !== undefined) return tampered;
  }
  return undefined;
}

/** Passes the bytes of a version to `use`. @returns undefined if the version cannot be read */
export async function withVersion<Result>(
  storage: Storage,
  name: string,
  { version, size }: ListedVersion,
  signal: AbortSignal | undefined,
  use: (bytes: Buffer) => Result | Promise<Result>,
): Promise<Result | undefined> {
  if (size > MAX_VERSION_BYTES) return undefined;
  return withMemoryBudget(storage.url, size, async () => {
    const bytes = await ignoreObjectError(
      storage.versions!.get(name, version, { maxBytes: size, signal }),
      signal,
    );
    return bytes && use(bytes);
  });
}

function isIntact(name: string, bytes: Buffer): boolean {
  const { kind, id } = parseObjectName(name);
  if (kind === 'chunk' || kind === 'table') return hash('sha256', bytes) === id;
  if (kind === 'key') return isIntactRootFile(name, bytes);
  try {
    if (kind === 'store') decodeStoreFile(bytes, name);
    else if (kind === 'journal') requireIntactJournalEntry(bytes, name);
    else verifyAndStripChecksumTrailer(bytes, name);
    return true;
  } catch (error) {
    if (error instanceof KlosetStoreError) return false;
    throw error;
  }
}

/** Returns a clause such as "NAME was overwritten at TIME". */
export function describeTampering({ name, was, changedAt }: TamperedObject): string {
  return `${name} was ${was}${changedAt === undefined ? '' : ` at ${changedAt.toISOString()}`}`;
}
