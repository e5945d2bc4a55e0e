import { describeError } from '@etcd-kloset/errors';
import { type ObjectInfo } from '@etcd-kloset/storage';
import { mapConcurrently } from '@etcd-kloset/timing';
import { ignoreObjectError, KlosetStoreError } from '../errors.ts';
import { isBackdatedId } from '../format/object-names.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { deletionTimings } from '../store/store.ts';
import { isGracePeriodOver, listUnneededObjects } from './delete-unneeded-objects.ts';
import { type PruneListing, listForPrune } from './list-for-prune.ts';
import { type PruneRun } from './prune-run.ts';
import { refreshRecordsAndLists } from './read-records.ts';

/**
 * A full store accepts no deletion list, and its backups cannot wait two days for space. Two rules replace the
 * announcement and the grace period there:
 *
 * - An object is deleted early only if no backup that began within `backupMs` can use it.
 * - Every deletion is revocable. Other operations write their record or marker and then check what exists. Prune
 *   deletes and then reads the records and markers. So one of the two sees the other: either the operation reports
 *   that it failed, or prune writes the object back.
 */

/** The number of objects that are in memory while their deletion is revocable. */
const BATCH_SIZE = 4;

/**
 * Deletes objects, and writes back those that turn out to be needed. An object that cannot be read stays.
 *
 * @param filterUnneeded reads the store again, and returns the items that are still not needed
 * @returns the deleted items
 * @throws KlosetStoreError `prune.incomplete` if a needed object could not be written back
 */
export async function deleteRevocably<Item>(
  run: PruneRun,
  items: readonly Item[],
  getInfo: (item: Item) => ObjectInfo,
  filterUnneeded: (items: readonly Item[]) => Promise<readonly Item[]>,
): Promise<readonly Item[]> {
  const { storage } = run.cluster.store;
  const { dryRun, signal } = run.options;
  if (dryRun) return items;
  const contents = new Map<Item, Buffer>();
  await mapConcurrently(items, BATCH_SIZE, async (item) => {
    const { name, size } = getInfo(item);
    const bytes = await ignoreObjectError(storage.get(name, undefined, { maxBytes: size, signal }), signal);
    if (bytes !== undefined) contents.set(item, bytes);
  });
  const candidates = await filterUnneeded([...contents.keys()]);
  const deleted: Item[] = [];
  let unneeded: readonly Item[];
  try {
    for (const item of candidates)
      if (await run.removals.delete(getInfo(item).name, getInfo(item))) deleted.push(item);
    unneeded = await filterUnneeded(candidates);
  } catch (error) {
    // It is unknown whether the objects are needed, so the safe choice is to keep them.
    await Promise.allSettled(candidates.map((item) => storage.put(getInfo(item).name, contents.get(item)!)));
    throw error;
  }
  const needed = candidates.filter((item) => !unneeded.includes(item));
  const outcomes = await Promise.allSettled(
    needed.map((item) => storage.put(getInfo(item).name, contents.get(item)!)),
  );
  for (const [index, outcome] of outcomes.entries())
    if (outcome.status === 'rejected') throw writeBackError(getInfo(needed[index]!).name, outcome.reason);
  return deleted.filter((item) => unneeded.includes(item));
}

function writeBackError(name: string, cause: unknown): KlosetStoreError {
  return new KlosetStoreError(
    'prune.incomplete',
    `${name} became needed while prune deleted it, and could not be written back: ${describeError(cause)}`,
    {
      advice:
        'Free some space, and repeat the `copy` or `pin` that was running. Then run `etcd-kloset check`.',
    },
  );
}

/**
 * Deletes the unneeded objects that no running backup can use.
 *
 * @param before the listing from before this run deleted any record
 * @returns a new listing without the objects that it tried to delete
 */
export async function freeSpace(run: PruneRun, before: PruneListing, now: Date): Promise<PruneListing> {
  const folder = await listForPrune(run.cluster, run.options.signal);
  const remaining = { ...folder, chunk: new Map(folder.chunk), table: new Map(folder.table) };
  const { parents, writtenBefore } = findPossibleParents(run, before, now);
  const isNeededByParent = run.needs.usedBy(parents);
  const getInfo = ({ kind, digest }: NeededObject): ObjectInfo => folder[kind].get(digest)!;
  const objects = listUnneededObjects(run, folder).filter(
    (object) =>
      !isNeededByParent(object.kind, object.digest) &&
      (getInfo(object).modified < writtenBefore || isGracePeriodOver(run, folder, object, now)),
  );
  const filterUnneeded = async (batch: readonly NeededObject[]): Promise<NeededObject[]> => {
    await refreshRecordsAndLists(run);
    return batch.filter(({ kind, digest }) => !run.isNeeded(kind, digest));
  };
  for (let start = 0; start < objects.length; start += BATCH_SIZE) {
    const batch = objects.slice(start, start + BATCH_SIZE);
    for (const { size } of await deleteRevocably(run, batch, getInfo, filterUnneeded))
      run.removals.countFreed(size);
    for (const { kind, digest } of batch) remaining[kind].delete(digest);
  }
  return remaining;
}

/**
 * A running backup reuses only the objects of its parent, which was the newest snapshot at some time within
 * `backupMs`. Such a parent may have been deleted by an earlier run. Its objects were then either written after
 * `writtenBefore`, or inherited from the oldest of `parents`.
 */
function findPossibleParents(
  run: PruneRun,
  { snapshots, arrivals }: PruneListing,
  now: Date,
): { readonly parents: readonly string[]; readonly writtenBefore: Date } {
  const earliestStart = new Date(+now - deletionTimings(run.cluster.store).backupMs);
  const isRecent = (id: string): boolean => arrivals.get(id)! > earliestStart;
  const oldestParent = snapshots.findLast((id) => !isRecent(id) && !isBackdatedId(id));
  const parents = snapshots.filter((id) => id === oldestParent || isRecent(id));
  if (!snapshots.some(isRecent)) return { parents, writtenBefore: earliestStart };
  return { parents, writtenBefore: oldestParent === undefined ? new Date(0) : arrivals.get(oldestParent)! };
}
