import { forEachConcurrently } from '@etcd-kloset/timing';
import {
  type ClusterListing,
  ignoreObjectError,
  type KeyRing,
  KlosetStoreError,
  listClusterObjects,
  type NeededObject,
  readDamagedDigests,
  type Store,
} from '@etcd-kloset/kloset';
import { isStorageError } from '@etcd-kloset/storage';
import { abortableStore, preferAbortReason, SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { copyRecord, readEncryptedRecord } from './copy-record.ts';
import { requireSameKeys } from './key-files.ts';
import { listReadableDigests, type ReadBackOptions, readBackTarget } from './read-back-target.ts';
import { findRequiredObjects, readLossMarkers } from './required-objects.ts';
import { createTargetObjectIndex } from './target-objects.ts';

/** How many records are read at once. Their sizes are not known in advance, so there is no byte limit. */
const RECORD_READ_LIMITS = { atOnce: 8 };

/** A snapshot that cannot be copied, and why. */
export interface FailedCopy {
  readonly snapshot: string;
  readonly error: unknown;
}

/** What must be transferred to copy some snapshots of a cluster. */
export interface CopyPlan {
  /** The cluster's id in the store. */
  readonly cluster: string;
  /** The ids of the snapshots to copy, oldest first. */
  readonly missing: readonly string[];
  /** The ids of the snapshots that are already complete in the target. */
  readonly present: readonly string[];
  readonly failed: readonly FailedCopy[];
  /** The number of objects to copy, including records. */
  readonly objects: number;
  readonly bytes: number;
  /** The sizes of the chunks to copy, by digest. Only chunks can be in cold storage. */
  readonly chunks: ReadonlyMap<string, number>;
  /** The content of the target at the time of planning. */
  readonly listing: ClusterListing;
  /** The digests of the target's objects that must be read before they are reused. */
  readonly suspects: readonly string[];
}

interface PlanOptions extends ReadBackOptions {
  /** Any key of the stores, with which the target's damage notes are read. */
  readonly ring?: KeyRing | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Reads the records of the snapshots and determines what must be copied. It writes nothing.
 *
 * @throws SnapshotOperationError `copy.other-keys`; StorageError; the signal's reason. Errors of a single snapshot are
 * listed in the plan instead.
 */
export async function planCopy(
  from: Store,
  to: Store,
  cluster: string,
  snapshots: readonly string[],
  options: PlanOptions = {},
): Promise<CopyPlan> {
  const { signal } = options;
  try {
    signal?.throwIfAborted();
    requireSameKeys(from, to);
    const source = abortableStore(from, signal);
    const target = abortableStore(to, signal);
    const targetListing = await listClusterObjects({ store: target, id: cluster });
    const suspects = await findSuspects(source, target, cluster, snapshots.at(-1), targetListing, options);
    return await planCopyFromListing(source, target, cluster, snapshots, targetListing, suspects);
  } catch (error) {
    throw preferAbortReason(error, signal);
  }
}

/** One corrupt object of the newest snapshot makes all objects of the target suspect. */
async function findSuspects(
  from: Store,
  to: Store,
  cluster: string,
  snapshot: string | undefined,
  listing: ClusterListing,
  { ring, ...options }: PlanOptions,
): Promise<string[]> {
  if (snapshot === undefined || listing.chunks.size === 0) return [];
  const target = { store: to, id: cluster };
  // The plan reports an unreadable record.
  const { needs = [] } = (await ignoreObjectError(readEncryptedRecord(from, cluster, snapshot))) ?? {};
  if ((await readBackTarget(target, listing, { snapshot, needs }, options)).length > 0)
    return listReadableDigests(listing);
  if (ring === undefined) return [];
  return [...(await readDamagedDigests({ ...target, ring }, listing.notes, () => undefined))];
}

async function planCopyFromListing(
  from: Store,
  to: Store,
  cluster: string,
  snapshots: readonly string[],
  listing: ClusterListing,
  suspects: readonly string[],
): Promise<CopyPlan> {
  const snapshotIdsInTarget = new Set(listing.snapshots);
  const lossMarkers = await readLossMarkers(from, cluster);
  const targetObjects = createTargetObjectIndex(to, cluster, listing, { ...lossMarkers, suspects });
  /** Each object is copied once, however many snapshots need it. */
  const objectsToCopyByDigest = new Map<string, NeededObject>();
  const missingSnapshotIds: string[] = [];
  const presentSnapshotIds: string[] = [];
  const failedCopies: FailedCopy[] = [];
  let recordsToCopyCount = 0;
  let totalBytesToCopy = 0;
  const planSnapshot = async (snapshot: string): Promise<void> => {
    const record = await readEncryptedRecord(from, cluster, snapshot);
    const { neededObjects: requiredObjects } = await findRequiredObjects(
      from,
      to,
      { cluster, snapshot },
      record.needs,
      lossMarkers,
      targetObjects,
    );
    const missingObjects = requiredObjects.filter((need) => !targetObjects.has(need));
    if (missingObjects.length === 0 && snapshotIdsInTarget.has(snapshot)) {
      // This only compares the records, because the target has one.
      if (snapshot === snapshots.at(-1)) await copyRecord(to, cluster, snapshot, record, true);
      presentSnapshotIds.push(snapshot);
      return;
    }
    missingSnapshotIds.push(snapshot);
    for (const neededObject of missingObjects) objectsToCopyByDigest.set(neededObject.digest, neededObject);
    if (snapshotIdsInTarget.has(snapshot)) return;
    recordsToCopyCount++;
    totalBytesToCopy += record.bytes.length;
  };
  await forEachConcurrently(snapshots, RECORD_READ_LIMITS, async (snapshot) => {
    try {
      await planSnapshot(snapshot);
    } catch (error) {
      rethrowUnlessSnapshotError(error);
      failedCopies.push({ snapshot, error });
    }
  });
  for (const { size } of objectsToCopyByDigest.values()) totalBytesToCopy += size;
  return {
    cluster,
    missing: missingSnapshotIds.sort(),
    present: presentSnapshotIds.sort(),
    failed: failedCopies.sort((a, b) => (a.snapshot < b.snapshot ? -1 : 1)),
    objects: objectsToCopyByDigest.size + recordsToCopyCount,
    bytes: totalBytesToCopy,
    chunks: new Map(
      [...objectsToCopyByDigest.values()]
        .filter(({ kind }) => kind === 'chunk')
        .map(({ digest, size }) => [digest, size]),
    ),
    listing,
    suspects,
  };
}

/**
 * Returns normally if the error concerns only one snapshot. Any other error is rethrown, because the remaining
 * snapshots would fail in the same way.
 */
export function rethrowUnlessSnapshotError(error: unknown): void {
  const affectsOnlyThisSnapshot =
    (error instanceof KlosetStoreError &&
      /^(object|seal)\.|^store\.newer-format$|^snapshot\.incomplete$/.test(error.code)) ||
    (error instanceof SnapshotOperationError && /^copy\.|^restore\./.test(error.code)) ||
    (isStorageError(error) && error.code === 'storage.frozen');
  if (!affectsOnlyThisSnapshot) throw error;
}
