import {
  type PruneWaitOptions,
  renewRootCopyAndIdleFlags,
  KlosetStoreError,
  waitForPrunesAndListObjects,
  type NeededObject,
  type Store,
} from '@etcd-kloset/kloset';
import { abortableStore, preferAbortReason } from '@etcd-kloset/snapshot-io';
import {
  copyClusterConfigObjects,
  copyRecord,
  readEncryptedRecord,
  warnIfForgottenInTarget,
} from './copy-record.ts';
import { RETRY_ADVICE } from './copy-snapshot.ts';
import { type CopyPlan, type FailedCopy, rethrowUnlessSnapshotError } from './plan-copy.ts';
import {
  copyRequiredObjects,
  listTargetObjects,
  readLossMarkers,
  findAndProtectRequiredObjects,
} from './required-objects.ts';

interface PlannedCopyOptions {
  readonly signal?: AbortSignal | undefined;
  /** Called with the size of each copied object. */
  readonly onCopied?: ((bytes: number) => void) | undefined;
  /** Called for each snapshot once its record is in the target. */
  readonly onSnapshot?: ((snapshot: string) => void) | undefined;
  readonly warn?: ((sentence: string) => void) | undefined;
}

interface CopiedSnapshots {
  /** The ids of the snapshots that are now in the target, oldest first. */
  readonly copied: readonly string[];
  readonly failed: readonly FailedCopy[];
}

/**
 * Copies the missing snapshots of a plan, oldest first, as `copySnapshot` does. One final listing confirms
 * that everything arrived. A corrupt snapshot in the source does not prevent the others from being copied.
 *
 * @throws KlosetStoreError `store.incomplete`; StorageError; the signal's reason
 */
export async function copyPlannedSnapshots(
  from: Store,
  to: Store,
  { cluster, missing: missingSnapshotIds, listing: targetListingFromPlan, suspects }: CopyPlan,
  { signal, onCopied, onSnapshot, warn }: PlannedCopyOptions = {},
): Promise<CopiedSnapshots> {
  try {
    const source = abortableStore(from, signal);
    const target = abortableStore(to, signal);
    const targetCluster = { store: target, id: cluster };
    const pruneWaitOptions = { signal, onWait: warn };
    const snapshotIdsInTarget = new Set(targetListingFromPlan.snapshots);
    const requiredObjectsByDigest = new Map<string, NeededObject>();
    const listedAtByCopiedSnapshotId = new Map<string, Date>();
    const failedCopies: FailedCopy[] = [];
    const reportCopiedBytes = (bytes: number): void => onCopied?.(bytes);
    if (missingSnapshotIds.length > 0) {
      await renewRootCopyAndIdleFlags(targetCluster, targetListingFromPlan);
      await copyClusterConfigObjects(source, target, cluster, targetListingFromPlan.configs, warn);
    }
    const lossMarkers = { ...(await readLossMarkers(source, cluster)), suspects };
    // List the target again, because the plan may be hours old.
    let targetListing = await listTargetObjects(target, cluster, lossMarkers, pruneWaitOptions);
    for (const snapshot of missingSnapshotIds) {
      try {
        const record = await readEncryptedRecord(source, cluster, snapshot);
        const snapshotLocation = { cluster, snapshot };
        const listingWithRequiredObjects = await findAndProtectRequiredObjects(
          source,
          target,
          snapshotLocation,
          record.needs,
          lossMarkers,
          targetListing,
          pruneWaitOptions,
        );
        targetListing = listingWithRequiredObjects;
        const { needed: neededObjects, targetObjects, since: listedAt } = listingWithRequiredObjects;
        const lostObjects = await copyRequiredObjects(
          source,
          target,
          snapshotLocation,
          neededObjects,
          lossMarkers,
          targetObjects,
          reportCopiedBytes,
        );
        await copyRecord(target, cluster, snapshot, record, snapshotIdsInTarget.has(snapshot));
        if (!snapshotIdsInTarget.has(snapshot)) reportCopiedBytes(record.bytes.length);
        for (const neededObject of neededObjects.neededObjects)
          if (!lostObjects.has(neededObject)) requiredObjectsByDigest.set(neededObject.digest, neededObject);
        listedAtByCopiedSnapshotId.set(snapshot, listedAt);
        onSnapshot?.(snapshot);
      } catch (error) {
        rethrowUnlessSnapshotError(error);
        failedCopies.push({ snapshot, error });
      }
    }
    const copiedSnapshotIds = [...listedAtByCopiedSnapshotId.keys()];
    if (copiedSnapshotIds.length > 0)
      await requireCopiedObjectsInTarget(
        targetCluster,
        listedAtByCopiedSnapshotId,
        [...requiredObjectsByDigest.values()],
        pruneWaitOptions,
      );
    const isNewInTarget = (snapshot: string): boolean => !snapshotIdsInTarget.has(snapshot);
    warnIfForgottenInTarget(to, targetListingFromPlan, copiedSnapshotIds.filter(isNewInTarget), warn);
    return { copied: copiedSnapshotIds, failed: failedCopies };
  } catch (error) {
    throw preferAbortReason(error, signal);
  }
}

/** @throws KlosetStoreError `store.incomplete` */
async function requireCopiedObjectsInTarget(
  target: { readonly store: Store; readonly id: string },
  copied: ReadonlyMap<string, Date>,
  needed: readonly NeededObject[],
  options: PruneWaitOptions,
): Promise<void> {
  const { chunks, tables, snapshots } = await waitForPrunesAndListObjects(target, copied, options);
  const listedSizesByKindAndDigest = { chunk: chunks, table: tables } as const;
  const missingObjectLabels = [
    ...[...copied.keys()]
      .filter((snapshot) => !snapshots.includes(snapshot))
      .map((snapshot) => `snapshot ${snapshot}`),
    ...needed
      .filter(({ kind, digest, size }) => listedSizesByKindAndDigest[kind].get(digest) !== size)
      .map(({ kind, digest }) => `${kind} ${digest}`),
  ];
  if (missingObjectLabels.length === 0) return;
  throw new KlosetStoreError(
    'store.incomplete',
    `${missingObjectLabels.length} objects are missing from ${target.store.storage.url} after they were copied: ${missingObjectLabels.slice(0, 3).join(', ')}`,
    {
      advice: `${RETRY_ADVICE}, which uploads the missing objects. Also find out what deletes objects from the store.`,
      retryable: true,
    },
  );
}
