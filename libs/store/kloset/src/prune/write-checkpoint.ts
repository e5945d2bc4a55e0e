import { isDeepStrictEqual } from 'node:util';
import { type ObjectInfo } from '@etcd-kloset/storage';
import { mapConcurrently } from '@etcd-kloset/timing';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { journalPrefix, markerName, parseObjectName } from '../format/object-names.ts';
import {
  CHECKPOINT_ENTRY,
  type CheckpointCopy,
  COPIED_KINDS,
  isIntactJournalCopy,
  readNewestCheckpoint,
  toCopiedContent,
} from '../journal/checkpoint-entry.ts';
import { appendJournalEntry } from '../journal/journal.ts';
import { listWithinMemoryLimit, readObject } from '../store/read-object.ts';

/** A new checkpoint is written if it saves each reader this many requests. */
const MIN_SAVED_REQUESTS = 20;
/** Readers need only the newest results, so this many entries of each type are copied. */
const ENTRIES_PER_TYPE = 32;
/** The limit for the sizes of all originals. With it, a checkpoint always fits into a journal entry. */
const MAX_BYTES = 8 * 1024 * 1024;
const READ_CONCURRENCY = 16;

/**
 * Writes a checkpoint if the newest one lacks many objects, or differs from any. It takes a copy from the earlier
 * checkpoint only if the name or this prune's own reading verifies it, so a forged copy does not spread.
 *
 * @param folderObjects a listing of the cluster's folder
 * @throws StorageError; the signal's reason
 */
export async function writeCheckpointIfDue(
  cluster: Cluster,
  folderObjects: readonly ObjectInfo[],
  signal?: AbortSignal,
): Promise<void> {
  const previous = await readNewestCheckpoint(cluster);
  const markersAndRecords = selectMarkersAndRecords(cluster, folderObjects);
  if (previous === undefined && markersAndRecords.length < MIN_SAVED_REQUESTS) return;
  let totalBytes = 0;
  const originals = [...markersAndRecords, ...(await listNewestEntries(cluster, signal))]
    .sort((a, b) => a.size - b.size)
    .filter(({ size }) => (totalBytes += size) <= MAX_BYTES);
  const copies = (
    await mapConcurrently(originals, READ_CONCURRENCY, async (original) => {
      const copy = previous?.copies.get(original.name);
      const isCurrent = copy?.size === original.size && copy.modified === +original.modified;
      return isCurrent && (isIntactJournalCopy(copy) || (await matchesCachedObject(cluster, copy)))
        ? copy
        : ignoreObjectError(readCopy(cluster, original, signal), signal);
    })
  ).filter((copy) => copy !== undefined);
  const newCopies = copies.filter((copy) => !isDeepStrictEqual(copy, previous?.copies.get(copy.name)));
  if (newCopies.length >= MIN_SAVED_REQUESTS || newCopies.some(({ name }) => previous?.copies.has(name)))
    await appendJournalEntry(cluster, CHECKPOINT_ENTRY, { objects: copies });
}

/** The prune has read each marker through its cache, and a lock keeps hundreds of them. */
async function matchesCachedObject(
  { store }: Cluster,
  { name, size, content }: CheckpointCopy,
): Promise<boolean> {
  return (
    parseObjectName(name).kind === 'forgotten' &&
    (await store.cache?.get(name, size))?.toString('base64') === content
  );
}

/** No reader needs the summary of a forgotten snapshot. */
function selectMarkersAndRecords(cluster: Cluster, objects: readonly ObjectInfo[]): ObjectInfo[] {
  const names = new Set(objects.map(({ name }) => name));
  return objects.filter(({ name }) => {
    const { kind, id } = parseObjectName(name);
    return kind === 'snapshot' ? !names.has(markerName(cluster.id, 'forgotten', id)) : COPIED_KINDS.has(kind);
  });
}

async function listNewestEntries(
  { store, id }: Cluster,
  signal: AbortSignal | undefined,
): Promise<ObjectInfo[]> {
  const entries: ObjectInfo[] = [];
  for await (const object of listWithinMemoryLimit(store.storage, journalPrefix(id), { signal }))
    if (parseObjectName(object.name).kind === 'journal') entries.push(object);
  const entriesByType = Map.groupBy(entries, ({ name }) => name.split('-').at(-2));
  entriesByType.delete(CHECKPOINT_ENTRY.name);
  return [...entriesByType.values()].flatMap((ofOneType) => ofOneType.slice(-ENTRIES_PER_TYPE));
}

/** The cache and older versions are bypassed, because a copy must have the bytes of the listed version. */
function readCopy(
  { store: { storage } }: Cluster,
  { name, size, modified }: ObjectInfo,
  signal: AbortSignal | undefined,
): Promise<CheckpointCopy> {
  const toCopy = (bytes: Buffer): CheckpointCopy => ({
    name,
    size,
    modified: modified.getTime(),
    ...toCopiedContent(name, bytes),
  });
  return readObject({ storage }, name, size, toCopy, signal);
}
