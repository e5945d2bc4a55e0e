/*
 * A checkpoint repeats a cluster's markers, journal entries and snapshot summaries, so that a reader without a cache
 * needs one request for them.
 *
 * Invariants:
 * - The listing decides which objects exist. A copy applies only to a listed object with the same name, size and time.
 * - A marker is signed and a journal entry is named by its digest, so readers verify a copy like its original.
 * - A restore compares the summaries and markers that its choice depends on with the store (see confirm-restore-point.ts).
 * - Monitors use no checkpoint, and nothing is forgotten or deleted on the basis of one.
 */
import * as z from 'zod';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { journalPrefix, type ObjectKind, parseObjectName } from '../format/object-names.ts';
import {
  isIntactJournalEntry,
  type JournalEntryType,
  type JournalObject,
  listJournal,
  readJournalEntries,
  requireIntactJournalEntry,
} from './journal.ts';
import { parseSnapshotRecord, type PlainRecord } from '../objects/snapshot-record.ts';
import { readThroughMemo } from '../store/read-memo.ts';
import { verifyAndStripChecksumTrailer } from '../crypto/digests.ts';

const count = z.int().nonnegative();

const copySchema = z.object({
  name: z.string(),
  size: count,
  /** The storage's timestamp, in milliseconds since 1970. */
  modified: count,
  /** The whole object in Base64. For a snapshot record, it is only the encrypted summary. */
  content: z.string(),
  /** The key epoch of a snapshot record. */
  epoch: count.optional(),
});

export type CheckpointCopy = z.infer<typeof copySchema>;

export const CHECKPOINT_ENTRY: JournalEntryType<{ objects: CheckpointCopy[] }> = {
  name: 'checkpoint',
  schema: z.object({ objects: z.array(copySchema) }),
};

/** The kinds of object that a checkpoint repeats as a whole. */
export const COPIED_KINDS: ReadonlySet<ObjectKind> = new Set(['forgotten', 'accepted', 'report', 'journal']);

export interface StoredCheckpoint {
  readonly name: string;
  /** By the name of the original. */
  readonly copies: ReadonlyMap<string, CheckpointCopy>;
}

/** @throws KlosetStoreError if the object is corrupt */
export function toCopiedContent(name: string, bytes: Buffer): Pick<CheckpointCopy, 'content' | 'epoch'> {
  const { kind } = parseObjectName(name);
  if (kind === 'journal') requireIntactJournalEntry(bytes, name);
  else verifyAndStripChecksumTrailer(bytes, name);
  if (kind !== 'snapshot') return { content: bytes.toString('base64') };
  return toCopiedSummary(parseSnapshotRecord(bytes, name));
}

export function toCopiedSummary({
  epoch,
  encryptedSummary,
}: PlainRecord): Pick<CheckpointCopy, 'content' | 'epoch'> {
  return { content: Buffer.from(encryptedSummary).toString('base64'), epoch };
}

/** Whether the copy is that of a journal entry, and matches the digest in its name. Its original then needs no request. */
export function isIntactJournalCopy({ name, content }: CheckpointCopy): boolean {
  return (
    parseObjectName(name).kind === 'journal' && isIntactJournalEntry(Buffer.from(content, 'base64'), name)
  );
}

/** Returns undefined if there is no checkpoint, or if the newest is unusable. @throws StorageError */
export function readNewestCheckpoint(
  cluster: Cluster,
  listing?: readonly JournalObject[],
): Promise<StoredCheckpoint | undefined> {
  return readThroughMemo(cluster.store, `checkpoint ${cluster.id}`, async () => {
    const journal = listing ?? (await ignoreObjectError(listJournal(cluster))) ?? [];
    const newest = journal.filter(({ type }) => type === CHECKPOINT_ENTRY.name).slice(-1);
    const [entry] = (await readJournalEntries(cluster, CHECKPOINT_ENTRY, newest)).entries;
    if (entry === undefined || entry.signer === 'writer') return undefined;
    return {
      name: journalPrefix(cluster.id) + entry.id,
      copies: new Map(entry.body.objects.map((copy) => [copy.name, copy])),
    };
  });
}
