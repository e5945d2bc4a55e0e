import {
  type PruneWaitOptions,
  renewFolderFiles,
  KlosetStoreError,
  listAfterCommit,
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
  protectRequiredObjects,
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
  { cluster, missing, listing }: CopyPlan,
  { signal, onCopied, onSnapshot, warn }: PlannedCopyOptions = {},
): Promise<CopiedSnapshots> {
  try {
    const source = abortableStore(from, signal);
    const target = abortableStore(to, signal);
    const folder = { store: target, id: cluster };
    const waiting = { signal, onWait: warn };
    const recorded = new Set(listing.snapshots);
    const needed = new Map<string, NeededObject>();
    const copied = new Map<string, Date>();
    const failed: FailedCopy[] = [];
    const reportCopiedBytes = (bytes: number): void => onCopied?.(bytes);
    if (missing.length > 0) {
      await renewFolderFiles(folder, listing);
      await copyClusterConfigObjects(source, target, cluster, listing.configs, warn);
    }
    const lossMarkers = await readLossMarkers(source, cluster);
    // List the target again, because the plan may be hours old.
    let targetListing = await listTargetObjects(target, cluster, lossMarkers, waiting);
    for (const snapshot of missing) {
      try {
        const record = await readEncryptedRecord(source, cluster, snapshot);
        const place = { cluster, snapshot };
        const protection = await protectRequiredObjects(
          source,
          target,
          place,
          record.needs,
          lossMarkers,
          targetListing,
          waiting,
        );
        targetListing = protection;
        const { needed: needs, targetObjects, since } = protection;
        const lost = await copyRequiredObjects(
          source,
          target,
          place,
          needs,
          lossMarkers,
          targetObjects,
          reportCopiedBytes,
        );
        await copyRecord(target, cluster, snapshot, record, recorded.has(snapshot));
        if (!recorded.has(snapshot)) reportCopiedBytes(record.bytes.length);
        for (const need of needs.needs) if (!lost.has(need)) needed.set(need.digest, need);
        copied.set(snapshot, since);
        onSnapshot?.(snapshot);
      } catch (error) {
        rethrowUnlessSnapshotError(error);
        failed.push({ snapshot, error });
      }
    }
    const ids = [...copied.keys()];
    if (ids.length > 0) await requireCopiedObjectsInTarget(folder, copied, [...needed.values()], waiting);
    const isNew = (snapshot: string): boolean => !recorded.has(snapshot);
    warnIfForgottenInTarget(to, listing, ids.filter(isNew), warn);
    return { copied: ids, failed };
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
  const { chunks, tables, snapshots } = await listAfterCommit(target, copied, options);
  const listed = { chunk: chunks, table: tables } as const;
  const lost = [
    ...[...copied.keys()]
      .filter((snapshot) => !snapshots.includes(snapshot))
      .map((snapshot) => `snapshot ${snapshot}`),
    ...needed
      .filter(({ kind, digest, size }) => listed[kind].get(digest) !== size)
      .map(({ kind, digest }) => `${kind} ${digest}`),
  ];
  if (lost.length === 0) return;
  throw new KlosetStoreError(
    'store.incomplete',
    `${lost.length} objects are missing from ${target.store.storage.url} after they were copied: ${lost.slice(0, 3).join(', ')}`,
    {
      advice: `${RETRY_ADVICE}, which uploads the missing objects. Also find out what deletes objects from the store.`,
      retryable: true,
    },
  );
}
