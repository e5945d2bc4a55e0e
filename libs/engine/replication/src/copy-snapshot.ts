import { renewRootCopyAndIdleFlags, type Store } from '@etcd-kloset/kloset';
import { abortableStore, preferAbortReason } from '@etcd-kloset/snapshot-io';
import { requireRecordAndObjectsStored } from '@etcd-kloset/backup';
import { copyChangeLog, type ChangeLogCopyOptions } from './copy-change-log.ts';
import {
  copyClusterConfigObjects,
  copyRecord,
  readEncryptedRecord,
  warnIfForgottenInTarget,
} from './copy-record.ts';
import { requireSameKeys } from './key-files.ts';
import {
  copyRequiredObjects,
  listTargetObjects,
  readLossMarkers,
  findAndProtectRequiredObjects,
} from './required-objects.ts';
import { listReadableDigests, readBackTarget } from './read-back-target.ts';
import { copyLosses } from './copy-losses.ts';
import { copyJournal } from './copy-journal.ts';

interface CopyOptions extends Pick<ChangeLogCopyOptions, 'recoveryWindowMs'> {
  readonly signal?: AbortSignal | undefined;
  readonly progress?: ((progress: CopyProgress) => void) | undefined;
  /** Receives a sentence for each problem that did not prevent the copy. */
  readonly warn?: ((sentence: string) => void) | undefined;
  /** Called if the snapshot was copied, but something else was left out or not verified. A warning has named it. */
  readonly onIncomplete?: (() => void) | undefined;
}

export interface CopyProgress {
  /** The number of objects copied so far. */
  readonly objects: number;
  readonly bytes: number;
  /** The total size of everything to copy. */
  readonly expectedBytes: number;
}

interface CopiedSnapshot {
  /** The number of objects that were copied. `bytes` is their size. */
  readonly objects: number;
  readonly bytes: number;
  /** How many of the snapshot's objects, including its record, the target already had. */
  readonly present: number;
}

/** The advice when an uploaded object is missing afterwards. */
export const RETRY_ADVICE = 'Copy again';

/** Identifies a snapshot without needing any key. */
interface SnapshotPlace {
  /** The cluster's id in the store: 32 hex digits. */
  readonly cluster: string;
  readonly snapshot: string;
}

/**
 * Copies a snapshot, still encrypted, to another store with the same keys. No key is needed, because the
 * record lists its objects unencrypted and each is verified against its digest before it is uploaded.
 *
 * Objects that the target already has are skipped, so a second call resumes an interrupted one. A share of them is
 * read back, and corrupt ones are replaced. The record is
 * stored last, and the copy counts only when a listing of the target shows all objects. The cluster's change
 * log is copied too.
 *
 * @throws SnapshotOperationError `copy.other-keys`, `copy.target-damaged`, `copy.other-record`; KlosetStoreError
 * `object.missing`, `object.rotten` and others for problems in the source, `store.incomplete`; StorageError;
 * the signal's reason
 */
export async function copySnapshot(
  from: Store,
  to: Store,
  snapshotPlace: SnapshotPlace,
  options: CopyOptions = {},
): Promise<CopiedSnapshot> {
  const { signal } = options;
  try {
    signal?.throwIfAborted();
    requireSameKeys(from, to);
    const source = abortableStore(from, signal);
    const target = abortableStore(to, signal);
    return await copyObjectsAndRecord(source, target, snapshotPlace, options);
  } catch (error) {
    throw preferAbortReason(error, signal);
  }
}

async function copyObjectsAndRecord(
  from: Store,
  to: Store,
  { cluster, snapshot }: SnapshotPlace,
  { recoveryWindowMs, progress, warn, onIncomplete, signal }: CopyOptions,
): Promise<CopiedSnapshot> {
  const snapshotLocation = { cluster, snapshot };
  const record = await readEncryptedRecord(from, cluster, snapshot);
  let lossMarkers = await readLossMarkers(from, cluster);
  const targetCluster = { store: to, id: cluster };
  const pruneWaitOptions = { signal, onWait: warn };
  let targetListing = await listTargetObjects(to, cluster, lossMarkers, pruneWaitOptions);
  const { needs } = record;
  const onSkipped = (sentence: string): void => {
    warn?.(sentence);
    onIncomplete?.();
  };
  if (
    (await readBackTarget(targetCluster, targetListing.listing, { snapshot, needs }, { warn, onSkipped }))
      .length > 0
  ) {
    lossMarkers = { ...lossMarkers, suspects: listReadableDigests(targetListing.listing) };
    targetListing = await listTargetObjects(to, cluster, lossMarkers, pruneWaitOptions);
  }
  const {
    since: listedAt,
    targetObjects,
    needed: requiredObjects,
  } = await findAndProtectRequiredObjects(
    from,
    to,
    snapshotLocation,
    needs,
    lossMarkers,
    targetListing,
    pruneWaitOptions,
  );
  const { listing } = targetObjects;
  const isRecordInTarget = listing.snapshots.includes(snapshot);
  const { neededObjects } = requiredObjects;
  const missingObjects = neededObjects.filter((need) => !targetObjects.has(need));
  const recordSizeToCopy = isRecordInTarget ? 0 : record.bytes.length;
  const expectedBytes = missingObjects.reduce((sum, { size }) => sum + size, recordSizeToCopy);
  const totals = { objects: 0, bytes: 0 };
  const reportCopiedBytes = (bytes: number): void => {
    totals.objects++;
    totals.bytes += bytes;
    progress?.({ ...totals, expectedBytes });
  };
  if (missingObjects.length > 0) await renewRootCopyAndIdleFlags(targetCluster, listing);
  const skippedLostObjects = await copyRequiredObjects(
    from,
    to,
    snapshotLocation,
    requiredObjects,
    lossMarkers,
    targetObjects,
    reportCopiedBytes,
  );
  await copyClusterConfigObjects(from, to, cluster, listing.configs, warn);
  await copyRecord(to, cluster, snapshot, record, isRecordInTarget);
  if (!isRecordInTarget) reportCopiedBytes(recordSizeToCopy);
  const objectsExpectedInTarget = neededObjects.filter((need) => !skippedLostObjects.has(need));
  if (totals.objects > 0) {
    await requireRecordAndObjectsStored(targetCluster, snapshot, objectsExpectedInTarget, {
      since: listedAt,
      again: RETRY_ADVICE,
      ...pruneWaitOptions,
    });
    if (!isRecordInTarget) warnIfForgottenInTarget(to, listing, [snapshot], warn);
  }
  const alreadyPresentObjectCount = objectsExpectedInTarget.length + 1 - totals.objects;
  const clusterAndTargetSnapshotIds = { cluster, snapshots: [...listing.snapshots, snapshot] };
  const isJournalComplete = await copyJournal(from, to, cluster, { signal, warn });
  const { isIncomplete } = await copyChangeLog(from, to, clusterAndTargetSnapshotIds, {
    recoveryWindowMs,
    signal,
    warn,
    onCopied: reportCopiedBytes,
  });
  for (const loss of await copyLosses({ store: from, id: cluster, ring: undefined }, targetCluster, {
    signal,
  }))
    warn?.(loss);
  if (!isJournalComplete || isIncomplete === true) onIncomplete?.();
  return { ...totals, present: alreadyPresentObjectCount };
}
