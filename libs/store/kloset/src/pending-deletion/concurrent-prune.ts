import { setTimeout as sleep } from 'node:timers/promises';
import { type NeededObject } from '../format/snapshot-map.ts';
import {
  type Cluster,
  type ClusterListing,
  createListingBuilder,
  listClusterObjects,
} from '../cluster/cluster-folder.ts';
import { KlosetStoreError, ignoreObjectError } from '../errors.ts';
import { getDeletionTimings, readStoreClock } from '../store/store.ts';
import {
  buildDeletionEntryForRecord,
  listDeletionListTimes,
  restartGracePeriod,
  readUnverifiedDeletionList,
} from './deletion-lists.ts';
import { findLastFlagDeletionTime, isIdleFlagId } from './idle-flags.ts';
import { hasLockedBacklog, withNeededObjects } from '../cluster/partial-listings.ts';
import { listWithinMemoryLimit } from '../store/read-object.ts';
import {
  deletionListName,
  getIdHourPrefix,
  parseObjectName,
  snapshotRecordName,
} from '../format/object-names.ts';

/**
 * Prune holds no lock, so `copy`, `pin` and `forget --undo` use these functions to stay safe while one may be
 * running.
 *
 * They rely on one guarantee of prune/prune-cluster.ts: a prune announces its deletions with a deletion
 * list or an idle flag, and finishes them within `deletionWindowMs`. So a caller first makes its own change, then
 * waits until the relevant announcements are that old, and then checks what still exists.
 */

type Folder = Pick<Cluster, 'store' | 'id'>;

export interface PruneWaitOptions {
  readonly signal?: AbortSignal | undefined;
  /** Called with a message for the user when the operation has to wait for a prune. */
  readonly onWait?: ((sentence: string) => void) | undefined;
}

/**
 * Call this after pinning a snapshot or undoing `forget`. It returns once no prune can still delete the
 * snapshot.
 *
 * @throws `snapshot.not-found` if it has been deleted; StorageError; the signal's reason
 */
export async function requireSnapshotSurvivesPrune(
  folder: Folder,
  snapshotId: string,
  options: PruneWaitOptions = {},
): Promise<void> {
  const { storage } = folder.store;
  const recordExists = async (): Promise<boolean> =>
    (await storage.stat(snapshotRecordName(folder.id, snapshotId))) !== undefined;
  if (await recordExists()) {
    const deletionListTimesById = await listDeletionListTimes(folder, options.signal);
    const now = await readStoreClock(folder.store);
    const { digest } = buildDeletionEntryForRecord(snapshotId);
    const announcementTimesMs = [Math.min(+now, findLastFlagDeletionTime(deletionListTimesById, 'records'))];
    for (const [id, writtenAt] of deletionListTimesById) {
      if (+now - +writtenAt >= getDeletionTimings(folder.store).deletionWindowMs) continue;
      if ((await tryReadDeletionList(folder, id)).some((each) => each.digest === digest))
        announcementTimesMs.push(+writtenAt);
    }
    if (!(await waitForRunningPrunes(folder, announcementTimesMs, now, options)) || (await recordExists()))
      return;
  }
  throw new KlosetStoreError(
    'snapshot.not-found',
    `${snapshotId} no longer exists: a prune has deleted its record`,
    {
      advice: 'Use `etcd-kloset copy` to get it from another store that has it.',
      context: { snapshot: snapshotId },
    },
  );
}

/**
 * Waits until prunes have finished the deletions announced at the times in `writeTimes`. A prune reads the store
 * again before it deletes anything else.
 *
 * @returns whether it had to wait
 * @throws the signal's reason
 */
async function waitForRunningPrunes(
  { store }: Folder,
  writeTimes: readonly (Date | number)[],
  now: Date,
  { signal, onWait }: PruneWaitOptions,
): Promise<boolean> {
  const lastAnnouncedAtMs = writeTimes.reduce<number>((latest, time) => Math.max(latest, +time), 0);
  const remainingWaitMs = lastAnnouncedAtMs + getDeletionTimings(store).deletionWindowMs - now.getTime();
  if (remainingWaitMs <= 0) return false;
  onWait?.(
    `a prune is running in ${store.storage.url}: waiting ${Math.ceil(remainingWaitMs / 1000)} s for it to finish its deletions`,
  );
  await sleep(remainingWaitMs, undefined, { signal });
  return true;
}

/** The objects in a cluster's folder that a copy may reuse. */
interface ReusableObjects {
  /**
   * The store's time of this listing. The listed objects are safe for a record written within `maxBackupMs` of
   * it.
   */
  readonly since: Date;
  readonly listing: ClusterListing;
  /**
   * The objects that are not safe to reuse, because their deletion grace period may end before the record is written.
   * See {@link protectFromPrune}.
   */
  readonly expiring: readonly NeededObject[];
}

/**
 * Lists a cluster's folder for a copy, which may reuse objects that no record has needed for a long time. The
 * deletion lists are read before the folder, so a listed object that they do not name is safe from prune.
 */
export async function listReusableObjects(
  folder: Folder,
  options: PruneWaitOptions = {},
): Promise<ReusableObjects> {
  const { graceMs, maxBackupMs, deletionWindowMs } = getDeletionTimings(folder.store);
  const deletionListTimesById = await listDeletionListTimes(folder, options.signal);
  const storeTime = await readStoreClock(folder.store);
  const expiringObjects = new Map<string, NeededObject>();
  for (const [id, writtenAt] of deletionListTimesById) {
    // Skip a recent deletion list, because its grace period outlasts the time that the copy has to write its record.
    if (+storeTime - +writtenAt < graceMs - maxBackupMs - deletionWindowMs) continue;
    for (const object of await tryReadDeletionList(folder, id)) expiringObjects.set(object.digest, object);
  }
  return {
    since: storeTime,
    listing: await listClusterObjects(folder, options.signal),
    expiring: [...expiringObjects.values()],
  };
}

/**
 * Call this before writing a copied record. If the record needs objects that may soon be deleted, this
 * restarts their grace period and waits for any running prune. It needs no key.
 *
 * @returns a fresh listing if `previousReusable` was too old or objects may have been deleted, and otherwise `previousReusable`
 * @throws StorageError; the signal's reason
 */
export async function protectFromPrune(
  folder: Folder,
  previousReusable: ReusableObjects,
  neededObjects: readonly NeededObject[],
  options: PruneWaitOptions = {},
): Promise<ReusableObjects> {
  const { store } = folder;
  const isListingStale =
    +(await store.storage.now()) - +previousReusable.since > getDeletionTimings(store).maxBackupMs / 2;
  const {
    since: listedAt,
    listing,
    expiring: expiringObjects,
  } = isListingStale ? await listReusableObjects(folder, options) : previousReusable;
  const neededDigests = new Set(neededObjects.map(({ digest }) => digest));
  if (!expiringObjects.some(({ digest }) => neededDigests.has(digest)))
    return isListingStale ? { since: listedAt, listing, expiring: expiringObjects } : previousReusable;
  const deletionListTimesById = await listDeletionListTimes(folder, options.signal);
  // Protect all expiring objects, even those that this record does not need, so that the next copied snapshot does not
  // have to wait again.
  await restartGracePeriod(folder, expiringObjects, listedAt);
  await waitForRunningPrunes(
    folder,
    [...deletionListTimesById.values()],
    await readStoreClock(store),
    options,
  );
  return { since: listedAt, listing: await listClusterObjects(folder, options.signal), expiring: [] };
}

export interface ListAfterCommitOptions extends PruneWaitOptions {
  /** Set for a backup, which reuses only the objects of its parent. A copy may reuse any object. */
  readonly backup?:
    { readonly parent?: string | undefined; readonly needs?: readonly NeededObject[] } | undefined;
}

/**
 * Lists a cluster's folder after new records were written, so that the caller can verify their objects. The listing
 * waits for a prune that may be deleting those objects. That is possible if the prune is freeing a full store, or if a
 * record was written too late, for example because the host was suspended.
 *
 * @param startTimesBySnapshot for each new snapshot, when it started to rely on existing objects, by the store's clock, if that is known
 */
export async function waitForPrunesAndListObjects(
  folder: Folder,
  startTimesBySnapshot: ReadonlyMap<string, Date | undefined>,
  options: ListAfterCommitOptions = {},
): Promise<ClusterListing> {
  const listing = await listAfterCommit(folder, [...startTimesBySnapshot.keys()], options);
  const { maxBackupMs, deletionWindowMs } = getDeletionTimings(folder.store);
  const getRecordWrittenAtMs = (id: string): number => +(listing.arrivals.get(id) ?? NaN);
  const getStartToCommitMs = (id: string): number =>
    getRecordWrittenAtMs(id) - +(startTimesBySnapshot.get(id) ?? NaN);
  const isBackupSafeFromPrune = (id: string): boolean => {
    if (options.backup === undefined || !(getStartToCommitMs(id) <= maxBackupMs / 2)) return false;
    // A prune that did not see the new record still saw the parent snapshot, and so keeps the reused objects. The
    // objects that the backup uploaded are too recent to be deleted.
    const { parent } = options.backup;
    return (
      parent === undefined || getRecordWrittenAtMs(parent) + deletionWindowMs <= getRecordWrittenAtMs(id)
    );
  };
  const flagDeletedAtMs = findLastFlagDeletionTime(listing.deletionLists, 'data');
  const announcementTimesMs = [...startTimesBySnapshot.keys()]
    .filter(
      (id) => flagDeletedAtMs + deletionWindowMs > getRecordWrittenAtMs(id) && !isBackupSafeFromPrune(id),
    )
    .map((id) => Math.min(flagDeletedAtMs, getRecordWrittenAtMs(id)));
  const hasLateCommit = [...startTimesBySnapshot.keys()].some((id) => getStartToCommitMs(id) > maxBackupMs);
  if (!hasLateCommit && announcementTimesMs.length === 0) return listing;
  const deletionListTimes = hasLateCommit
    ? [...(await listDeletionListTimes(folder, options.signal)).values()]
    : [];
  await waitForRunningPrunes(
    folder,
    [...announcementTimesMs, ...deletionListTimes],
    await readStoreClock(folder.store),
    options,
  );
  return listClusterObjects(folder, options.signal);
}

/** For a backup, the result may have only its own objects, the deletion lists and the records since its parent. */
async function listAfterCommit(
  folder: Folder,
  snapshotIds: readonly string[],
  { backup: { parent, needs } = {}, signal }: ListAfterCommitOptions,
): Promise<ClusterListing> {
  if (parent === undefined || needs === undefined || !hasLockedBacklog(folder.store))
    return listClusterObjects(folder, signal);
  const { add, buildListing } = createListingBuilder();
  const addFolder = async (prefix: string, after?: string): Promise<void> => {
    for await (const object of listWithinMemoryLimit(folder.store.storage, prefix, { after, signal }))
      add(object, parseObjectName(object.name));
  };
  const recordPrefix = snapshotRecordName(folder.id, '');
  await Promise.all([
    addFolder(recordPrefix, recordPrefix + getIdHourPrefix([parent, ...snapshotIds].sort()[0]!)),
    addFolder(deletionListName(folder.id, '')),
  ]);
  return withNeededObjects(folder, { ...buildListing(), omitsData: true }, needs, signal);
}

async function tryReadDeletionList(folder: Folder, id: string): Promise<readonly NeededObject[]> {
  if (isIdleFlagId(id)) return [];
  return (await ignoreObjectError(readUnverifiedDeletionList(folder, id))) ?? [];
}
