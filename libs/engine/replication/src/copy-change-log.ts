import { formatCountWithNoun } from '@etcd-kloset/errors';
import { forEachConcurrently, mapConcurrently } from '@etcd-kloset/timing';
import {
  ignoreObjectError,
  isObjectError,
  changeLogObjectName,
  getIdHourPrefix,
  isMergedObjectId,
  listHeaderIndexes,
  getSegmentId,
  withoutSupersededIndexes,
  KlosetStoreError,
  type ListedSegment,
  listSegmentObjects,
  listSegmentsReplacedByRollUps,
  putObject,
  readEncryptedChangeLogObject,
  type Store,
  listSegmentsInObject,
  parseIdTime,
  EPOCHS_PREFIX,
  parseObjectName,
  readEpochStartTimes,
  wouldBeIgnoredForRevokedKey,
  type EpochStart,
  readCopyTimes,
} from '@etcd-kloset/kloset';
import { abortableStore, preferAbortReason } from '@etcd-kloset/snapshot-io';
import { witnessUncopiedEnd } from './copy-losses.ts';
import { createCopyFilter, findChangeLogCopyStart } from './change-log-range.ts';

export interface ChangeLogCopyOptions {
  /** Segments that the target has pruned are copied again within this time. Default: that of the default policy. */
  readonly recoveryWindowMs?: number | undefined;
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

/**
 * The time allowed for an upload when predicting an object's timestamp in the target store. The target sets the
 * timestamp when the upload ends.
 */
const UPLOAD_ALLOWANCE_MS = 60_000;
const LIMITS = { atOnce: 8, bytes: 64 * 1024 * 1024, sizeOf: ({ size }: ListedSegment) => size };

/**
 * Copies, unchanged, the change-log objects that the target lacks for the restore points of the recovery window. It
 * starts at the oldest snapshot in the target, so call it after the snapshots are copied. A problem with an
 * object causes a warning and does not affect the snapshots.
 *
 * @throws StorageError if a whole storage fails; the signal's reason
 */
export async function copyChangeLog(
  from: Store,
  to: Store,
  { cluster, snapshots }: CopiedCluster,
  { recoveryWindowMs, dryRun = false, signal, onCopied, warn }: ChangeLogCopyOptions = {},
): Promise<ChangeLogCopy> {
  const totals: { objects: number; bytes: number; isIncomplete?: true } = { objects: 0, bytes: 0 };
  const objectsWithRevokedKey: ListedSegment[] = [];
  const corruptSegments: ListedSegment[] = [];
  let keyEpochStarts: readonly EpochStart[] = [];
  let sourceEpochs: readonly EpochStart[] = [];
  // Bypass the cache, because this process will not read the copied objects again.
  const sourceCluster = { store: { ...abortableStore(from, signal), cache: undefined }, id: cluster };
  const targetCluster = { store: abortableStore(to, signal), id: cluster };
  const copiedObjects: ListedSegment[] = [];
  const copyObject = async (object: ListedSegment): Promise<void> => {
    const { id, size } = object;
    try {
      const bytes =
        dryRun && keyEpochStarts.length === 0
          ? undefined
          : await readEncryptedChangeLogObject(sourceCluster, id);
      const expectedArrivalTime =
        keyEpochStarts.length === 0 ? undefined : new Date(+(await to.storage.now()) + UPLOAD_ALLOWANCE_MS);
      if (
        expectedArrivalTime !== undefined &&
        (wouldBeIgnoredForRevokedKey(id, bytes!, keyEpochStarts, expectedArrivalTime) ||
          // A copy must not make an object valid that the source ignores.
          wouldBeIgnoredForRevokedKey(id, bytes!, sourceEpochs, object.modified))
      )
        return void objectsWithRevokedKey.push(object);
      if (!dryRun) await putObject(targetCluster.store, changeLogObjectName(cluster, id), bytes!);
    } catch (error) {
      if (!(error instanceof KlosetStoreError)) throw error;
      // A missing object was pruned in the meantime, which needs no warning.
      if (error.code === 'object.missing') return;
      warn?.(`part of the change log was not copied: ${error.message}`);
      totals.isIncomplete = true;
      return void corruptSegments.push(object);
    }
    copiedObjects.push(object);
    totals.objects++;
    totals.bytes += size;
    if (!dryRun) onCopied?.(size);
  };
  try {
    const minIdTimeMs = findChangeLogCopyStart(snapshots);
    if (minIdTimeMs === undefined) return totals;
    let neededObjects = (await listSegmentObjects(sourceCluster)).filter(
      ({ id }) => +parseIdTime(id) >= minIdTimeMs,
    );
    if (neededObjects.length === 0) return totals;
    const targetSegments = await listSegmentObjects(targetCluster);
    neededObjects = neededObjects.filter(
      await createCopyFilter(to.storage, snapshots, targetSegments, recoveryWindowMs),
    );
    const idsInTarget = new Set(targetSegments.flatMap(({ id }) => [id, getSegmentId(id)]));
    const missingObjects = neededObjects.filter(({ id }) => !idsInTarget.has(id));
    if (missingObjects.length > 0) {
      const epochs = await readKeyEpochStarts(sourceCluster.store);
      [keyEpochStarts, sourceEpochs] = [await readCopyTimes(to, epochs), await readCopyTimes(from, epochs)];
    }
    await forEachConcurrently(
      missingObjects.filter(({ id }) => isMergedObjectId(id)),
      LIMITS,
      copyObject,
    );
    const missingUnmergedSegments = missingObjects.filter(({ id }) => !isMergedObjectId(id));
    const segmentIdsMergedInTarget = new Set([
      ...(await listSegmentIdsInMergedObjects(targetCluster, targetSegments, missingUnmergedSegments)),
      ...(await listSegmentIdsInMergedObjects(sourceCluster, copiedObjects, missingUnmergedSegments)),
    ]);
    await forEachConcurrently(
      missingUnmergedSegments.filter(({ id }) => !segmentIdsMergedInTarget.has(getSegmentId(id))),
      LIMITS,
      copyObject,
    );
    const segmentsOfCorruptRollUps = await listSegmentsReplacedByRollUps(
      sourceCluster,
      corruptSegments,
      signal,
    );
    await forEachConcurrently(
      segmentsOfCorruptRollUps.filter(({ id }) => !idsInTarget.has(id)),
      LIMITS,
      copyObject,
    );
    if (!dryRun)
      await witnessUncopiedEnd(
        targetCluster,
        [...corruptSegments, ...objectsWithRevokedKey],
        [...targetSegments, ...copiedObjects],
      );
    if (!dryRun) await copyHeaderIndexes(sourceCluster, targetCluster, minIdTimeMs);
    // A skipped object is no loss if it was signed again with the new key, because the target has that newer object
    // with the same segments.
    const segmentIdsUnderValidKey = new Set(
      await listSegmentIdsInMergedObjects(
        sourceCluster,
        neededObjects.filter((each) => !objectsWithRevokedKey.includes(each)),
        objectsWithRevokedKey,
      ),
    );
    const segmentsPerIgnoredObject = await mapConcurrently(objectsWithRevokedKey, LIMITS.atOnce, (each) =>
      listSegmentsInObject(sourceCluster, each),
    );
    const revokedKeyOmittedObjectCount = segmentsPerIgnoredObject.filter(
      (segments) => !segments.every(({ id }) => segmentIdsUnderValidKey.has(id) || idsInTarget.has(id)),
    ).length;
    if (revokedKeyOmittedObjectCount === 0) return totals;
    warn?.(
      `${formatCountWithNoun(revokedKeyOmittedObjectCount, 'change-log object')} from before the key rotation could not be copied, because ${to.storage.url} would ignore the old key. ` +
        'Run `etcd-kloset prune` on the source, which signs objects older than an hour with the new key, and copy again',
    );
    return { ...totals, ignored: revokedKeyOmittedObjectCount };
  } catch (error) {
    if (signal?.aborted === true || !isObjectError(error)) throw preferAbortReason(error, signal);
    warn?.(`the change log was not copied: ${error.message}`);
    totals.isIncomplete = true;
  }
  return totals;
}

/** An index only saves requests, so one that is unreadable or that the target would ignore is left out without a warning. */
async function copyHeaderIndexes(source: Place, target: Place, sinceMs: number): Promise<void> {
  const currentIndexes = withoutSupersededIndexes(await listHeaderIndexes(source, sinceMs));
  if (currentIndexes.length === 0) return;
  const indexIdsInTarget = new Set((await listHeaderIndexes(target, sinceMs)).map(({ id }) => id));
  const keyEpochStarts = await readKeyEpochStarts(source.store);
  await forEachConcurrently(
    currentIndexes.filter(({ id }) => !indexIdsInTarget.has(id)),
    LIMITS,
    async ({ id }) => {
      const bytes = await ignoreObjectError(readEncryptedChangeLogObject(source, id));
      const expectedArrivalTime =
        keyEpochStarts.length === 0
          ? new Date(0)
          : new Date(+(await target.store.storage.now()) + UPLOAD_ALLOWANCE_MS);
      if (bytes !== undefined && !wouldBeIgnoredForRevokedKey(id, bytes, keyEpochStarts, expectedArrivalTime))
        await putObject(target.store, changeLogObjectName(target.id, id), bytes);
    },
  );
}

/**
 * Reads when each key epoch started. The objects that announce the epochs are not verified here. A forged one can only
 * keep objects from being copied, which is reported.
 */
async function readKeyEpochStarts(store: Store): Promise<{ epoch: number; created: string }[]> {
  const announcedEpochs: number[] = [];
  for await (const { name } of store.storage.list(EPOCHS_PREFIX))
    if (parseObjectName(name).kind === 'epoch') announcedEpochs.push(Number(parseObjectName(name).id));
  return Array.from(
    await readEpochStartTimes(
      store,
      announcedEpochs.sort((a, b) => a - b),
    ),
    ([epoch, created]) => ({ epoch, created }),
  );
}

/** Lists the ids of the segments inside merged objects, for the hours that `segmentsDefiningHours` cover. */
async function listSegmentIdsInMergedObjects(
  place: Place,
  objects: readonly ListedSegment[],
  segmentsDefiningHours: readonly ListedSegment[],
): Promise<readonly string[]> {
  const hourPrefixes = new Set(segmentsDefiningHours.map(({ id }) => getIdHourPrefix(id)));
  const mergedObjects = objects.filter(
    ({ id }) => isMergedObjectId(id) && hourPrefixes.has(getIdHourPrefix(id)),
  );
  const segmentLists = await mapConcurrently(mergedObjects, LIMITS.atOnce, (object) =>
    listSegmentsInObject(place, object),
  );
  return segmentLists.flat().map(({ id }) => id);
}
