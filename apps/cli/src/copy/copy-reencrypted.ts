import {
  type Cluster,
  clusterById,
  clusterByName,
  listClustersWithChangeLog,
  type KeyRing,
  listClusterObjects,
  readSnapshotWithRepairs,
  type Store,
  isCopiedEntry,
  isDecisionEntry,
  isRefusedObjectError,
  listJournal,
  mapReadableClusters,
} from '@etcd-kloset/kloset';
import {
  rethrowUnlessSnapshotError,
  copyPolicyToOtherKeys,
  reencryptChangeLog,
  reencryptSnapshot,
  requireIntactReencryptedCopy,
} from '@etcd-kloset/replication';
import { listSnapshotChunks } from '@etcd-kloset/restore';
import { findUncopiedPins, pinSnapshot } from '@etcd-kloset/retention';
import { type ExitCode } from '../commands/command.ts';
import { type CopyOutcome, NO_KEY_FILES, type SnapshotOutcome } from './copy-outcome.ts';
import { type ClusterSnapshots } from './choose-snapshots.ts';
import { type ClusterChunks, type CopyWork, reportUncopiedCluster } from './copy-same-keys.ts';

/** The keys to decrypt the source and to encrypt for the destination. */
export interface CopyKeys {
  /** The owner key. */
  readonly from: KeyRing;
  /** A writer key or the owner key. */
  readonly to: KeyRing;
}

/**
 * Copies snapshots to a store with different keys, by decrypting and re-encrypting them.
 *
 * @returns an exit code instead of the outcome if chunks must first be retrieved from cold storage
 */
export async function copyWithReencryption(
  work: CopyWork,
  rings: CopyKeys,
  spoolFolder: string | undefined,
): Promise<CopyOutcome | ExitCode> {
  const { from, to, chosenSnapshots, dryRun, report, signal } = work;
  const outcomes: SnapshotOutcome[] = [];
  const isInTarget = createSnapshotExistsCheck(to, rings.to);
  if (!dryRun && from.storage.cold !== undefined) {
    const retrievalExitCode = await work.retrieveColdChunks(
      await listChunksOfUncopiedSnapshots(work, rings, isInTarget),
    );
    if (retrievalExitCode !== undefined) return retrievalExitCode;
  }
  const clusterIdsWithChangeLog = await listClustersWithChangeLog(from);
  let changeLogObjectCount = 0;
  let changeLogIncomplete = false;
  const copyCluster = async ({ cluster, snapshots, recoveryWindowMs }: ClusterSnapshots): Promise<void> => {
    const sourceCluster = clusterById(from, rings.from, cluster);
    const { markers } = await listClusterObjects(sourceCluster, signal);
    for (const [index, id] of snapshots.entries()) {
      signal.throwIfAborted();
      const outcomeFields = { snapshot: id, cluster, clusterName: work.clusterNamesById.get(cluster) };
      try {
        const { summary, snapshotMap } = await readSnapshotWithRepairs({
          cluster: sourceCluster,
          id,
          markers,
        });
        const outcomeFieldsWithClusterName = { ...outcomeFields, clusterName: summary.cluster };
        if (await isInTarget(summary.cluster, id)) {
          // The next snapshot reuses the objects of the newest one that the destination has.
          const nextId = snapshots[index + 1];
          if (!dryRun && (nextId === undefined || !(await isInTarget(summary.cluster, nextId))))
            await requireIntactReencryptedCopy(clusterByName(to, rings.to, summary.cluster), id, work);
          outcomes.push({ ...outcomeFieldsWithClusterName, state: 'present' });
        } else if (dryRun) {
          outcomes.push({ ...outcomeFieldsWithClusterName, state: 'missing' });
        } else {
          report.note(`copying snapshot ${id} of ${summary.cluster} (${index + 1} of ${snapshots.length})`);
          await reencryptSnapshot({
            snapshot: { cluster: sourceCluster, summary, snapshotMap },
            to,
            ring: rings.to,
            spoolFolder,
            signal,
            progress: report.progress,
            warn: report.warn,
          });
          outcomes.push({ ...outcomeFieldsWithClusterName, state: 'copied' });
        }
      } catch (error) {
        rethrowUnlessSnapshotError(error);
        outcomes.push({ ...outcomeFields, state: 'failed', error });
      }
    }
    const successfulOutcomes = outcomes.filter((each) => each.cluster === cluster && each.state !== 'failed');
    const sourceClusterName = successfulOutcomes.at(-1)?.clusterName;
    if (sourceClusterName === undefined) return;
    const targetCluster = clusterByName(to, rings.to, sourceClusterName);
    if (!dryRun) {
      await copyPins(sourceCluster, targetCluster, work);
      await copyPolicyToOtherKeys(sourceCluster, targetCluster);
    }
    if ((await listJournal(sourceCluster)).some((entry) => isCopiedEntry(entry) && !isDecisionEntry(entry)))
      report.note(
        `the audit trail of ${sourceClusterName} stays in the source, because the keys differ. To keep it, run \`etcd-kloset audit --csv\` there`,
      );
    if (clusterIdsWithChangeLog?.has(cluster) !== true) return;
    const { snapshots: targetSnapshotIds } = await listClusterObjects(targetCluster, signal);
    const targetSnapshotIdsAfterCopy = [
      ...targetSnapshotIds,
      ...successfulOutcomes.map(({ snapshot }) => snapshot),
    ];
    const changeLogCopyResult = await reencryptChangeLog(
      sourceCluster,
      targetCluster,
      targetSnapshotIdsAfterCopy,
      { recoveryWindowMs, dryRun, signal, warn: report.warn },
    );
    changeLogObjectCount += changeLogCopyResult.objects;
    changeLogIncomplete ||= changeLogCopyResult.isIncomplete === true;
  };
  await mapReadableClusters(
    chosenSnapshots,
    copyCluster,
    ({ cluster }, error) => void reportUncopiedCluster(work, cluster, error),
  );
  return {
    keys: 'different',
    snapshots: outcomes,
    followed: changeLogObjectCount,
    changeLogIncomplete,
    objects: undefined,
    bytes: undefined,
    keyFiles: NO_KEY_FILES,
  };
}

/** The destination may replace the source, and its retention would then remove the only copy of a pinned snapshot. */
async function copyPins(
  source: Cluster,
  target: Cluster,
  { onSkipped, report, signal }: CopyWork,
): Promise<void> {
  for (const { id, until } of await findUncopiedPins(source, target)) {
    if (target.ring.role === 'writer') {
      onSkipped(
        `${id} is pinned only in the source, because a writer key cannot pin. To keep its copy, run \`etcd-kloset pin\` on the destination`,
      );
      continue;
    }
    await pinSnapshot(target, id, { until, signal, onWait: report.note });
    report.note(`pinned ${id} in the destination`);
  }
}

/**
 * Returns the chunks of the snapshots that the destination lacks. Unreadable snapshots are reported later,
 * when they are copied.
 */
async function listChunksOfUncopiedSnapshots(
  { from, chosenSnapshots }: CopyWork,
  rings: CopyKeys,
  isInTarget: (clusterName: string, snapshot: string) => Promise<boolean>,
): Promise<ClusterChunks[]> {
  const clusterChunks: ClusterChunks[] = [];
  for (const { cluster, snapshots } of chosenSnapshots) {
    const chunkSizesByDigest = new Map<string, number | undefined>();
    const sourceCluster = clusterById(from, rings.from, cluster);
    const { markers } = await listClusterObjects(sourceCluster);
    for (const id of snapshots) {
      try {
        const { summary, snapshotMap } = await readSnapshotWithRepairs({
          cluster: sourceCluster,
          id,
          markers,
        });
        if (await isInTarget(summary.cluster, id)) continue;
        const neededChunks = listSnapshotChunks(
          { summary, snapshotMap },
          { database: true, attachments: true },
        );
        for (const [digest, size] of neededChunks) chunkSizesByDigest.set(digest, size);
      } catch (error) {
        if (!isRefusedObjectError(error)) rethrowUnlessSnapshotError(error);
      }
    }
    clusterChunks.push({ cluster, chunks: chunkSizesByDigest });
  }
  return clusterChunks;
}

/**
 * Returns a function that checks whether the destination has a snapshot, listing each cluster once. A copy
 * keeps the id of its source.
 */
function createSnapshotExistsCheck(
  to: Store,
  ring: KeyRing,
): (clusterName: string, snapshot: string) => Promise<boolean> {
  const snapshotIdsByClusterName = new Map<string, Promise<ReadonlySet<string>>>();
  const listSnapshotIds = async (name: string): Promise<ReadonlySet<string>> =>
    new Set((await listClusterObjects(clusterByName(to, ring, name))).snapshots);
  return async (clusterName, snapshot) => {
    let snapshotIdsPromise = snapshotIdsByClusterName.get(clusterName);
    if (snapshotIdsPromise === undefined)
      snapshotIdsByClusterName.set(clusterName, (snapshotIdsPromise = listSnapshotIds(clusterName)));
    return (await snapshotIdsPromise).has(snapshot);
  };
}
