import { forEachConcurrently, mapConcurrently } from '@etcd-kloset/timing';
import {
  isObjectError,
  changeLogObjectName,
  hourOfId,
  isBackdatedId,
  isJoinedId,
  KEEP_FOLLOWED_MS,
  KlosetStoreError,
  type ListedSegment,
  listSegmentObjects,
  changeLogNeededSince,
  putObject,
  readEncryptedSegment,
  SKEW_MS,
  type Store,
  listSegmentsInObject,
  timeOfId,
} from '@etcd-kloset/kloset';
import { type Storage } from '@etcd-kloset/storage';
import { abortableStore, preferAbortReason } from '@etcd-kloset/pipeline';

export interface ChangeLogCopyOptions {
  /** Only counts what would be copied. Default: false. */
  readonly dryRun?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Called with the size of each copied object. */
  readonly onCopied?: ((bytes: number) => void) | undefined;
  readonly warn?: ((sentence: string) => void) | undefined;
}

/** A cluster's id in the store, and the ids of its snapshots that the target has. */
interface CopiedCluster {
  readonly cluster: string;
  readonly snapshots: readonly string[];
}

const LIMITS = { atOnce: 8, bytes: 64 * 1024 * 1024, sizeOf: ({ size }: ListedSegment) => size };

/**
 * Copies, unchanged, the change-log objects that the target lacks for the restore points of the last week. It
 * starts at the oldest snapshot in the target, so call it after the snapshots are copied. A problem with an
 * object causes a warning and does not affect the snapshots.
 *
 * @returns how much was copied, or would be in a dry run
 * @throws StorageError if a whole storage fails; the signal's reason
 */
export async function copyChangeLog(
  from: Store,
  to: Store,
  { cluster, snapshots }: CopiedCluster,
  { dryRun = false, signal, onCopied, warn }: ChangeLogCopyOptions = {},
): Promise<{ readonly objects: number; readonly bytes: number }> {
  const done = { objects: 0, bytes: 0 };
  // Bypass the cache, because this process will not read the copied objects again.
  const source = { store: { ...abortableStore(from, signal), cache: undefined }, id: cluster };
  const target = { store: abortableStore(to, signal), id: cluster };
  const carried: ListedSegment[] = [];
  const copyObject = async (object: ListedSegment): Promise<void> => {
    const { id, size } = object;
    try {
      if (!dryRun)
        await putObject(
          target.store,
          changeLogObjectName(cluster, id),
          await readEncryptedSegment(source, id),
        );
    } catch (error) {
      if (!(error instanceof KlosetStoreError)) throw error;
      // A missing object was pruned in the meantime, which needs no warning.
      if (error.code !== 'object.missing') warn?.(`part of the change log was not copied: ${error.message}`);
      return;
    }
    carried.push(object);
    done.objects++;
    done.bytes += size;
    if (!dryRun) onCopied?.(size);
  };
  try {
    const since = await findChangeLogCopyStart(from.storage, snapshots);
    if (since === undefined) return done;
    const wanted = (await listSegmentObjects(source)).filter(
      ({ id, modified }) => +modified > since.modified && +timeOfId(id) >= since.id,
    );
    if (wanted.length === 0) return done;
    const targetSegments = await listSegmentObjects(target);
    const names = new Set(targetSegments.map(({ id }) => id));
    const lacking = wanted.filter(({ id }) => !names.has(id));
    await forEachConcurrently(
      lacking.filter(({ id }) => isJoinedId(id)),
      LIMITS,
      copyObject,
    );
    const single = lacking.filter(({ id }) => !isJoinedId(id));
    const known = new Set([
      ...(await listMergedSegmentIds(target, targetSegments, single)),
      ...(await listMergedSegmentIds(source, carried, single)),
    ]);
    await forEachConcurrently(
      single.filter(({ id }) => !known.has(id)),
      LIMITS,
      copyObject,
    );
  } catch (error) {
    if (signal?.aborted === true || !isObjectError(error)) throw preferAbortReason(error, signal);
    warn?.(`the change log was not copied: ${error.message}`);
  }
  return done;
}

/** Lists the ids of the segments inside merged objects, for the hours that `others` cover. */
async function listMergedSegmentIds(
  place: Parameters<typeof listSegmentsInObject>[0],
  objects: readonly ListedSegment[],
  others: readonly ListedSegment[],
): Promise<readonly string[]> {
  const hours = new Set(others.map(({ id }) => hourOfId(id)));
  const joined = objects.filter(({ id }) => isJoinedId(id) && hours.has(hourOfId(id)));
  const found = await mapConcurrently(joined, LIMITS.atOnce, (object) => listSegmentsInObject(place, object));
  return found.flat().map(({ id }) => id);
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
  const taken = snapshots
    .filter((id) => !isBackdatedId(id))
    .sort()
    .map(timeOfId);
  if (taken.length === 0) return undefined;
  const now = await source.now().catch(() => new Date());
  return { modified: changeLogNeededSince(taken, +now - KEEP_FOLLOWED_MS), id: +taken[0]! - SKEW_MS };
}
