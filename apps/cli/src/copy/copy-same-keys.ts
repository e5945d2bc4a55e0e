import { type KeyRing, mapReadableClusters, type Store } from '@etcd-kloset/kloset';
import {
  copyChangeLog,
  copyJournal,
  copyKeyFiles,
  copyPlannedSnapshots,
  planCopy,
  type CopyPlan,
  type FailedCopy,
} from '@etcd-kloset/replication';
import { type WantedChunks } from '@etcd-kloset/restore';
import { type ExitCode } from '../commands/command.ts';
import { type Report } from '../output/report.ts';
import { formatShellCommand } from '../output/shell-command.ts';
import { type ClusterSnapshots } from './choose-snapshots.ts';
import { NO_KEY_FILES, type CopyOutcome, type SnapshotOutcome } from './copy-outcome.ts';

/** The chunks to read from one cluster. */
export interface ClusterChunks {
  /** The cluster's folder. */
  readonly cluster: string;
  readonly chunks: WantedChunks;
}

export interface CopyWork {
  readonly from: Store;
  readonly to: Store;
  readonly chosenSnapshots: readonly ClusterSnapshots[];
  /** Maps cluster folders to cluster names, as far as they are known. */
  readonly clusterNamesById: ReadonlyMap<string, string>;
  /** The destination as it was given on the command line. */
  readonly toAddress: string;
  readonly dryRun: boolean;
  /** Retrieves source chunks from cold storage. Returns an exit code if they are not readable yet. */
  readonly retrieveColdChunks: (neededChunks: readonly ClusterChunks[]) => Promise<ExitCode | undefined>;
  /** How much of a cluster's newest snapshot is read back from the destination, even if nothing is due. */
  readonly minReadBackBytes: number;
  /** Reports a part of the copy that was left out or not verified. */
  readonly onSkipped: (sentence: string) => void;
  readonly report: Report;
  readonly signal: AbortSignal;
}

/**
 * Copies encrypted objects unchanged to a store with the same keys.
 *
 * @returns an exit code instead of the outcome if chunks must first be retrieved from cold storage
 */
export async function copyWithSameKeys(
  work: CopyWork,
  ring: KeyRing | undefined,
): Promise<CopyOutcome | ExitCode> {
  const { from, to, chosenSnapshots, dryRun, minReadBackBytes, onSkipped, report, signal } = work;
  const planOptions = { ring, minReadBackBytes, onSkipped, warn: report.warn, signal };
  const plans = await mapReadableClusters(
    chosenSnapshots,
    async ({ cluster, snapshots }) => [await planCopy(from, to, cluster, snapshots, planOptions)],
    ({ cluster }, error) => reportUncopiedCluster(work, cluster, error),
  );
  const clusterCopyPlans = plans.flat();
  if (!dryRun) {
    const retrievalExitCode = await work.retrieveColdChunks(clusterCopyPlans);
    if (retrievalExitCode !== undefined) return retrievalExitCode;
  }
  const keyFileCopyResult = dryRun ? NO_KEY_FILES : await copyAndReportKeyFiles(work);
  const expectedBytes = clusterCopyPlans.reduce((sum, { bytes }) => sum + bytes, 0);
  const outcomes: SnapshotOutcome[] = [];
  let copiedObjectCount = 0;
  let copiedBytes = 0;
  const reportCopiedObject = (size: number): void => {
    copiedObjectCount++;
    copiedBytes += size;
    report.progress({
      stage: 'copy',
      objects: copiedObjectCount,
      bytes: copiedBytes,
      expected: Math.max(expectedBytes, copiedBytes),
    });
  };
  const changeLogTotals = { objects: 0, bytes: 0, ignored: 0, isIncomplete: false };
  const copyPlannedChangeLog = async (plan: CopyPlan): Promise<void> => {
    const { cluster, listing, missing: missingSnapshotIds } = plan;
    const targetSnapshotsAfterCopy = { cluster, snapshots: [...listing.snapshots, ...missingSnapshotIds] };
    if (!dryRun && !(await copyJournal(from, to, cluster, { signal, warn: report.warn })))
      changeLogTotals.isIncomplete = true;
    const changeLogCopyResult = await copyChangeLog(from, to, targetSnapshotsAfterCopy, {
      recoveryWindowMs: chosenSnapshots.find((each) => each.cluster === cluster)!.recoveryWindowMs,
      dryRun,
      signal,
      onCopied: reportCopiedObject,
      warn: report.warn,
    });
    changeLogTotals.objects += changeLogCopyResult.objects;
    changeLogTotals.bytes += changeLogCopyResult.bytes;
    changeLogTotals.ignored += changeLogCopyResult.ignored ?? 0;
    changeLogTotals.isIncomplete ||= changeLogCopyResult.isIncomplete === true;
  };
  const copyCluster = async (plan: CopyPlan): Promise<void> => {
    const outcomeRecorder = createOutcomeRecorder(work, plan.cluster, outcomes);
    outcomeRecorder.recordFailures(plan.failed);
    outcomeRecorder.recordWithState('present', plan.present);
    if (dryRun) {
      outcomeRecorder.recordWithState('missing', plan.missing);
      return copyPlannedChangeLog(plan);
    }
    const { copied: copiedSnapshotIds, failed: failedCopies } = await copyPlannedSnapshots(from, to, plan, {
      signal,
      warn: report.warn,
      onCopied: reportCopiedObject,
    });
    outcomeRecorder.recordWithState('copied', copiedSnapshotIds);
    outcomeRecorder.recordFailures(failedCopies);
    await copyPlannedChangeLog(plan);
  };
  await mapReadableClusters(
    clusterCopyPlans,
    copyCluster,
    ({ cluster }, error) => void reportUncopiedCluster(work, cluster, error),
  );
  const plannedTotals = {
    objects: clusterCopyPlans.reduce((sum, plan) => sum + plan.objects, changeLogTotals.objects),
    bytes: expectedBytes + changeLogTotals.bytes,
  };
  return {
    keys: 'same',
    snapshots: outcomes,
    followed: changeLogTotals.objects,
    followedIgnored: changeLogTotals.ignored,
    changeLogIncomplete: changeLogTotals.isIncomplete,
    ...(dryRun ? plannedTotals : { objects: copiedObjectCount, bytes: copiedBytes }),
    keyFiles: keyFileCopyResult,
  };
}

/** @returns an empty list, which stands for the cluster in a list of results */
export function reportUncopiedCluster(
  { clusterNamesById, onSkipped }: Pick<CopyWork, 'clusterNamesById' | 'onSkipped'>,
  cluster: string,
  { message }: Error,
): never[] {
  onSkipped(`${clusterNamesById.get(cluster) ?? cluster} was not copied completely: ${message}`);
  return [];
}

function createOutcomeRecorder(
  { clusterNamesById }: CopyWork,
  clusterId: string,
  outcomes: SnapshotOutcome[],
) {
  const clusterName = clusterNamesById.get(clusterId);
  return {
    recordWithState(state: SnapshotOutcome['state'], snapshots: readonly string[]): void {
      for (const snapshot of snapshots) outcomes.push({ snapshot, cluster: clusterId, clusterName, state });
    },
    recordFailures(snapshots: readonly FailedCopy[]): void {
      for (const { snapshot, error } of snapshots)
        outcomes.push({ snapshot, cluster: clusterId, clusterName, state: 'failed', error });
    },
  };
}

async function copyAndReportKeyFiles({
  from,
  to,
  toAddress,
  onSkipped,
  report,
  signal,
}: CopyWork): Promise<CopyOutcome['keyFiles']> {
  const {
    carried: copiedKeyFiles,
    onlyThere: destinationOnlyKeyFiles,
    damaged: keyFileDamageMessages,
  } = await copyKeyFiles(from, to, signal);
  for (const name of copiedKeyFiles)
    report.note(`copied the key file ${name}: its owner can now decrypt both stores`);
  for (const damageMessage of keyFileDamageMessages) onSkipped(`a key file was not copied: ${damageMessage}`);
  for (const name of destinationOnlyKeyFiles) {
    const removeKeyCommand = formatShellCommand([
      'etcd-kloset',
      'keys',
      'remove',
      name,
      '--store',
      toAddress,
    ]);
    report.warn(
      `only ${to.storage.url} has the key file ${name}, so its owner can still decrypt that store. If it was removed from the ` +
        `source, remove it from the destination too: ${removeKeyCommand}`,
    );
  }
  return { carried: copiedKeyFiles, onlyThere: destinationOnlyKeyFiles };
}
