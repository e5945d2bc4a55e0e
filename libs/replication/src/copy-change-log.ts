import { plural } from '@etcd-kloset/errors';
import { forEachConcurrently, mapConcurrently } from '@etcd-kloset/timing';
import {
  ignoreObjectError,
  isObjectError,
  changeLogObjectName,
  hourOfId,
  isBackdatedId,
  isJoinedId,
  listHeaderIndexes,
  segmentIdOf,
  selectCurrentIndexes,
  KEEP_CHANGE_LOG_MS,
  KlosetStoreError,
  type ListedSegment,
  listSegmentObjects,
  listSegmentsBehindRollUps,
  changeLogNeededSince,
  putObject,
  readEncryptedSegment,
  SKEW_MS,
  type Store,
  listSegmentsInObject,
  timeOfId,
  EPOCHS_PREFIX,
  parseObjectName,
  readEpochStartTimes,
  wouldBeIgnored,
} from '@etcd-kloset/kloset';
import { type Storage } from '@etcd-kloset/storage';
import { abortableStore, preferAbortReason } from '@etcd-kloset/snapshot-io';

export interface ChangeLogCopyOptions {
  /** Only counts what would be copied. Default: false. */
  readonly dryRun?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Called with the size of each copied object. */
  readonly onCopied?: ((bytes: number) => void) | undefined;
  readonly warn?: ((sentence: string) => void) | undefined;
}

/** How much was copied, or would be in a dry run. */
export interface ChangeLogCopy {
  readonly objects: number;
  readonly bytes: number;
  /** How many objects were left out because of a key rotation. */
  readonly ignored?: number;
  /** Set if a corrupt object or an error kept a part of the change log from being copied. A warning has named the cause. */
  readonly isIncomplete?: true;
}

/** A cluster's id in the store, and the ids of its snapshots that the target has. */
interface CopiedCluster {
  readonly cluster: string;
  readonly snapshots: readonly string[];
}

type Place = Parameters<typeof listSegmentsInObject>[0];

/** An object counts from when its upload has finished. */
const UPLOAD_MS = 60_000;
const LIMITS = { atOnce: 8, bytes: 64 * 1024 * 1024, sizeOf: ({ size }: ListedSegment) => size };

/**
 * Copies, unchanged, the change-log objects that the target lacks for the restore points of the last week. It
 * starts at the oldest snapshot in the target, so call it after the snapshots are copied. A problem with an
 * object causes a warning and does not affect the snapshots.
 *
 * @throws StorageError if a whole storage fails; the signal's reason
 */
export async function copyChangeLog(
  from: Store,
  to: Store,
  { cluster, snapshots }: CopiedCluster,
  { dryRun = false, signal, onCopied, warn }: ChangeLogCopyOptions = {},
): Promise<ChangeLogCopy> {
  const done: { objects: number; bytes: number; isIncomplete?: true } = { objects: 0, bytes: 0 };
  const ignored: ListedSegment[] = [];
  const corrupt: ListedSegment[] = [];
  let neededObjects: readonly ListedSegment[] = [];
  let epochs: Awaited<ReturnType<typeof readEpochStarts>> = [];
  // Bypass the cache, because this process will not read the copied objects again.
  const source = { store: { ...abortableStore(from, signal), cache: undefined }, id: cluster };
  const target = { store: abortableStore(to, signal), id: cluster };
  const copiedObjects: ListedSegment[] = [];
  const copyObject = async (object: ListedSegment): Promise<void> => {
    const { id, size } = object;
    try {
      const bytes = dryRun && epochs.length === 0 ? undefined : await readEncryptedSegment(source, id);
      const arrival = epochs.length === 0 ? undefined : new Date(+(await to.storage.now()) + UPLOAD_MS);
      if (arrival !== undefined && wouldBeIgnored(id, bytes!, epochs, arrival))
        return void ignored.push(object);
      if (!dryRun) await putObject(target.store, changeLogObjectName(cluster, id), bytes!);
    } catch (error) {
      if (!(error instanceof KlosetStoreError)) throw error;
      // A missing object was pruned in the meantime, which needs no warning.
      if (error.code === 'object.missing') return;
      warn?.(`part of the change log was not copied: ${error.message}`);
      done.isIncomplete = true;
      return void corrupt.push(object);
    }
    copiedObjects.push(object);
    done.objects++;
    done.bytes += size;
    if (!dryRun) onCopied?.(size);
  };
  try {
    const since = await findChangeLogCopyStart(from.storage, snapshots);
    if (since === undefined) return done;
    neededObjects = (await listSegmentObjects(source)).filter(
      ({ id, modified }) => +modified > since.modified && +timeOfId(id) >= since.id,
    );
    if (neededObjects.length === 0) return done;
    const targetSegments = await listSegmentObjects(target);
    const names = new Set(targetSegments.flatMap(({ id }) => [id, segmentIdOf(id)]));
    const missingObjects = neededObjects.filter(({ id }) => !names.has(id));
    if (missingObjects.length > 0) epochs = await readEpochStarts(source.store);
    await forEachConcurrently(
      missingObjects.filter(({ id }) => isJoinedId(id)),
      LIMITS,
      copyObject,
    );
    const single = missingObjects.filter(({ id }) => !isJoinedId(id));
    const targetSegmentIds = new Set([
      ...(await listMergedSegmentIds(target, targetSegments, single)),
      ...(await listMergedSegmentIds(source, copiedObjects, single)),
    ]);
    await forEachConcurrently(
      single.filter(({ id }) => !targetSegmentIds.has(segmentIdOf(id))),
      LIMITS,
      copyObject,
    );
    const substitutes = await listSegmentsBehindRollUps(source, corrupt, signal);
    await forEachConcurrently(
      substitutes.filter(({ id }) => !names.has(id)),
      LIMITS,
      copyObject,
    );
    if (!dryRun) await copyHeaderIndexes(source, target, since.id);
    // An object that was signed again has a newer twin, which the target has.
    const usable = new Set(
      await listMergedSegmentIds(
        source,
        neededObjects.filter((each) => !ignored.includes(each)),
        ignored,
      ),
    );
    const contents = await mapConcurrently(ignored, LIMITS.atOnce, (each) =>
      listSegmentsInObject(source, each),
    );
    const leftOut = contents.filter(
      (segments) => !segments.every(({ id }) => usable.has(id) || names.has(id)),
    ).length;
    if (leftOut === 0) return done;
    warn?.(
      `${plural(leftOut, 'change-log object')} from before the key rotation could not be copied, because ${to.storage.url} would ignore the old key. ` +
        'Run `etcd-kloset prune` on the source, which signs objects older than an hour with the new key, and copy again',
    );
    return { ...done, ignored: leftOut };
  } catch (error) {
    if (signal?.aborted === true || !isObjectError(error)) throw preferAbortReason(error, signal);
    warn?.(`the change log was not copied: ${error.message}`);
    // Credentials that were issued before continuous backup existed may not list the change log, and there may be none.
    if (neededObjects.length > 0) done.isIncomplete = true;
  }
  return done;
}

/** An index only saves requests, so one that is unreadable or that the target would ignore is left out without a warning. */
async function copyHeaderIndexes(source: Place, target: Place, sinceMs: number): Promise<void> {
  const current = selectCurrentIndexes(await listHeaderIndexes(source, sinceMs));
  if (current.length === 0) return;
  const existing = new Set((await listHeaderIndexes(target, sinceMs)).map(({ id }) => id));
  const epochs = await readEpochStarts(source.store);
  await forEachConcurrently(
    current.filter(({ id }) => !existing.has(id)),
    LIMITS,
    async ({ id }) => {
      const bytes = await ignoreObjectError(readEncryptedSegment(source, id));
      const arrival =
        epochs.length === 0 ? new Date(0) : new Date(+(await target.store.storage.now()) + UPLOAD_MS);
      if (bytes !== undefined && !wouldBeIgnored(id, bytes, epochs, arrival))
        await putObject(target.store, changeLogObjectName(target.id, id), bytes);
    },
  );
}

/** The announcements are not verified here. A forged one can only keep objects from being copied, which is reported. */
async function readEpochStarts(store: Store): Promise<{ epoch: number; created: string }[]> {
  const announced: number[] = [];
  for await (const { name } of store.storage.list(EPOCHS_PREFIX))
    if (parseObjectName(name).kind === 'epoch') announced.push(Number(parseObjectName(name).id));
  return Array.from(
    await readEpochStartTimes(
      store,
      announced.sort((a, b) => a - b),
    ),
    ([epoch, created]) => ({ epoch, created }),
  );
}

/** Lists the ids of the segments inside merged objects, for the hours that `others` cover. */
async function listMergedSegmentIds(
  place: Place,
  objects: readonly ListedSegment[],
  others: readonly ListedSegment[],
): Promise<readonly string[]> {
  const hours = new Set(others.map(({ id }) => hourOfId(id)));
  const joined = objects.filter(({ id }) => isJoinedId(id) && hours.has(hourOfId(id)));
  const segmentLists = await mapConcurrently(joined, LIMITS.atOnce, (object) =>
    listSegmentsInObject(place, object),
  );
  return segmentLists.flat().map(({ id }) => id);
}

/**
 * Determines where a copy of the change log starts: at the segments that the last week's restore points need,
 * but not before the target's oldest snapshot.
 *
 * @param snapshots the snapshot ids in the target
 * @returns the start time by the store's clock and by segment id, or undefined if there is no snapshot
 */
export async function findChangeLogCopyStart(
  source: Storage,
  snapshots: readonly string[],
): Promise<{ readonly modified: number; readonly id: number } | undefined> {
  const snapshotTimes = snapshots
    .filter((id) => !isBackdatedId(id))
    .sort()
    .map(timeOfId);
  if (snapshotTimes.length === 0) return undefined;
  const now = await source.now().catch(() => new Date());
  return {
    modified: changeLogNeededSince(snapshotTimes, +now - KEEP_CHANGE_LOG_MS),
    id: +snapshotTimes[0]! - SKEW_MS,
  };
}
