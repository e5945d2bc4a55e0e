import { type Cluster } from '../cluster/cluster-folder.ts';
import { deletionListName } from '../format/object-names.ts';
import { buildUnsignedObject } from '../objects/signed-object.ts';
import { encodeNeededObjects } from '../objects/snapshot-record.ts';

/**
 * In a full store, a prune cannot write a deletion list, but it can still delete objects. It therefore announces its
 * deletions by deleting an idle flag, a small object that exists for this purpose: one before it deletes records, and
 * one before it deletes chunks and tables.
 *
 * The flags are empty deletion lists with fixed ids, so that older versions tolerate them. A third one, the baseline,
 * is written after them and never deleted. It distinguishes a deleted flag from one that never existed, and a
 * rewritten flag from the original.
 */
export const IDLE_FLAGS = {
  records: '19700101t000000000z-00000001',
  data: '19700101t000000000z-00000002',
} as const;

export const FLAG_BASELINE = '19700101t000000000z-00000000';

/**
 * An idle flag counts as rewritten only if it is this much newer than the baseline object (see `IDLE_FLAGS`). A tool
 * that copies a store may write the two flags and the baseline in any order, and FAT stores times at this resolution.
 */
export const FLAG_TOLERANCE_MS = 2000;

export type IdleFlag = keyof typeof IDLE_FLAGS;

/** When each deletion list was written, by id. */
type ListTimes = ReadonlyMap<string, Date>;

/** Whether the id belongs to an idle flag or their baseline, instead of a list that a prune or a copy wrote. */
export function isIdleFlagId(id: string): boolean {
  return id === FLAG_BASELINE || id === IDLE_FLAGS.records || id === IDLE_FLAGS.data;
}

/**
 * Returns the latest time at which a prune may have deleted the flag, in milliseconds by the store's clock. That is
 * `Infinity` while the flag is missing, and `-Infinity` if no prune has ever deleted it.
 */
export function findLastFlagDeletionTime(listTimesById: ListTimes, flag: IdleFlag): number {
  const baselineWrittenAt = listTimesById.get(FLAG_BASELINE);
  const flagWrittenAtMs = +(listTimesById.get(IDLE_FLAGS[flag]) ?? Infinity);
  return baselineWrittenAt !== undefined && flagWrittenAtMs > +baselineWrittenAt + FLAG_TOLERANCE_MS
    ? flagWrittenAtMs
    : -Infinity;
}

/**
 * Writes the flags that are missing. This is safe at any time, because a rewritten flag makes other operations wait as a
 * new deletion list does.
 *
 * @throws StorageError
 */
export async function writeMissingIdleFlags(
  { store, id: clusterId }: Pick<Cluster, 'store' | 'id'>,
  listTimesById: ListTimes,
  signal?: AbortSignal,
): Promise<void> {
  const writeIfMissing = async (id: string): Promise<void> => {
    if (listTimesById.has(id)) return;
    const emptyList = buildUnsignedObject('KLD', encodeNeededObjects([]));
    await store.storage.put(deletionListName(clusterId, id), emptyList, { signal });
  };
  await Promise.all(Object.values(IDLE_FLAGS).map(writeIfMissing));
  await writeIfMissing(FLAG_BASELINE);
}
