import { describeError } from '@etcd-kloset/errors';
import {
  type Cluster,
  clusterById,
  formatRevisionSpan,
  ignoreObjectError,
  listClusterIds,
  resolveClusterFolder,
  type KeyRing,
  listClusterObjects,
  listClusters,
  mapReadableClusters,
  listIds,
  markerName,
  readChangeLogLosses,
  type Store,
} from '@etcd-kloset/kloset';
import { copyLosses, haveSameKeys, readCopyNeeds } from '@etcd-kloset/replication';
import { mergePlans, planThaw, type ThawPlan } from '@etcd-kloset/restore';
import { type Invocation, type ExitCode } from '../commands/command.ts';
import { type copyOptions } from '../commands/copy.ts';
import { chooseSnapshots, type ClusterSnapshots, sortLatestLast } from './choose-snapshots.ts';
import { type CopyOutcome } from './copy-outcome.ts';
import { copyWithReencryption } from './copy-reencrypted.ts';
import {
  type ClusterChunks,
  copyWithSameKeys,
  type CopyWork,
  reportUncopiedCluster,
} from './copy-same-keys.ts';
import { openSourceAndDestinationKeys, withSourceAndDestination } from './open-stores.ts';
import { formatCountWithNoun } from '../output/format.ts';
import { openGivenKeyIfAny } from '../store/open-keys-from-options.ts';
import { thawIfNeeded, type ThawRequest } from '../thaw/thaw-if-needed.ts';
import { readRetentionVariables } from '../store/policy-overrides.ts';

type CopyInvocation = Invocation<typeof copyOptions>;

interface CopyExtras extends Partial<Pick<CopyWork, 'minReadBackBytes'>> {
  /** Whether to search the source's whole change log for holes, which needs a key. The units leave that to their check. */
  readonly searchesChangeLog?: boolean;
  /** Called with each cluster's copy while the destination is still open. It needs a key. */
  readonly afterCopy?: (copy: Cluster) => Promise<void>;
}

/**
 * Copies from one store to another. `copy` and the units use this.
 *
 * @returns an exit code as the outcome if chunks are in cold storage, and the plan of their retrieval has been printed.
 *   `skipped` has a sentence for each part of the copy that was left out or not verified, and `losses` for
 *   each loss that the source has recorded. A scheduled copy must not fail for those, because only retention ends them
 */
export async function copyStores(
  invocation: CopyInvocation,
  { minReadBackBytes = 0, searchesChangeLog = false, afterCopy }: CopyExtras,
): Promise<{
  outcome: CopyOutcome | ExitCode;
  skipped: readonly string[];
  losses: readonly string[];
  from: string;
  to: string;
}> {
  const skipped = new Set<string>();
  const losses: string[] = [];
  const { options, report, signal } = invocation;
  const dryRun = options.dryRun === true;
  const onSkipped = (sentence: string): void => {
    if (!skipped.has(sentence)) report.warn(sentence);
    skipped.add(sentence);
  };
  const copyResult = await withSourceAndDestination(invocation, async (source, target) => {
    const storesShareKeys = haveSameKeys(source, target);
    const reencryptionKeyRings = storesShareKeys
      ? undefined
      : await openSourceAndDestinationKeys(source, target, invocation);
    const ring = reencryptionKeyRings?.from ?? (await openOptionalKey(source, invocation));
    const clusterNamesById =
      ring === undefined ? new Map<string, string>() : await readClusterNames(source, ring);
    const targetRing = reencryptionKeyRings?.to ?? ring;
    const targetIds: string[] = [];
    const chosenSnapshots: ClusterSnapshots[] = [];
    for (const chosen of await selectSnapshots(source, ring, invocation, { clusterNamesById, onSkipped })) {
      const name = clusterNamesById.get(chosen.cluster);
      const targetId = reencryptionKeyRings?.to.getClusterId(name ?? chosen.cluster) ?? chosen.cluster;
      targetIds.push(targetId);
      const { unneededIds, recoveryWindowMs } = await readCopyNeeds(
        { store: source, id: chosen.cluster, ring },
        { store: target, id: targetId, ring: targetRing },
        { overrides: readRetentionVariables(invocation.environment), signal },
      );
      // A user who selects snapshots, or an earlier state of the store, gets exactly those.
      const isSelected =
        invocation.arguments.length > 0 ||
        (options.latest ?? options.since ?? options.until ?? options.asOf) !== undefined;
      const snapshots = chosen.snapshots.filter((id) => isSelected || !unneededIds.has(id));
      if (snapshots.length < chosen.snapshots.length)
        report.note(
          `left out ${formatCountWithNoun(chosen.snapshots.length - snapshots.length, 'snapshot')} of ${name ?? chosen.cluster} that retention does not keep`,
        );
      chosenSnapshots.push({ ...chosen, snapshots, recoveryWindowMs });
    }
    const copyRequest: CopyWork = {
      from: source,
      to: target,
      chosenSnapshots,
      clusterNamesById,
      toAddress: options.to,
      dryRun,
      retrieveColdChunks: (neededChunks) =>
        thawIfNeeded(buildThawRequest(source, neededChunks, signal), invocation),
      minReadBackBytes,
      onSkipped,
      report,
      signal,
    };
    const outcome =
      reencryptionKeyRings === undefined
        ? await copyWithSameKeys(copyRequest, ring)
        : await copyWithReencryption(copyRequest, reencryptionKeyRings, options.spoolDir);
    if (typeof outcome !== 'number')
      losses.push(...(await passOnLosses(copyRequest, outcome, ring, targetIds)));
    if (typeof outcome !== 'number' && searchesChangeLog && ring !== undefined)
      losses.push(...(await describeChangeLogLosses(copyRequest, ring)));
    if (targetRing !== undefined && !dryRun)
      for (const id of targetIds) await afterCopy?.(clusterById(target, targetRing, id));
    return { outcome, from: source.storage.url, to: target.storage.url };
  });
  const { outcome } = copyResult;
  for (const { snapshot, state, error } of typeof outcome === 'number' ? [] : outcome.snapshots)
    if (state === 'failed') report.warn(`snapshot ${snapshot} was not copied: ${describeError(error)}`);
  for (const loss of losses) report.warn(loss);
  return { ...copyResult, skipped: [...skipped], losses };
}

/**
 * @param targetIds the destination's folder for each of the chosen clusters
 * @returns a sentence for each known loss of the source
 */
async function passOnLosses(
  { from, to, chosenSnapshots, clusterNamesById, dryRun, signal }: CopyWork,
  outcome: CopyOutcome,
  ring: KeyRing | undefined,
  targetIds: readonly string[],
): Promise<string[]> {
  const losses: string[] = [];
  for (const [index, { cluster: id, snapshots }] of chosenSnapshots.entries()) {
    const failedIds = outcome.snapshots
      .filter(({ cluster, state }) => cluster === id && state === 'failed')
      .map(({ snapshot }) => snapshot);
    const target = { store: to, id: targetIds[index]! };
    const incompleteIds = await listIds(from, markerName(id, 'incomplete', ''), signal);
    const sentences = [
      ...(await copyLosses({ store: from, id, ring }, target, { failedIds, dryRun, signal })),
      ...incompleteIds
        .filter((each) => snapshots.includes(each))
        .map((each) => `snapshot ${each} is incomplete in the source`),
    ];
    losses.push(...sentences.map((sentence) => `${clusterNamesById.get(id) ?? id}: ${sentence}`));
  }
  return losses;
}

/** A missing segment is in no listing, so the copy itself cannot notice it. */
async function describeChangeLogLosses(
  { from, chosenSnapshots, clusterNamesById, signal }: CopyWork,
  ring: KeyRing,
): Promise<string[]> {
  const sentences: string[] = [];
  for (const { cluster: id } of chosenSnapshots) {
    if ((ring.clusterOnly?.id ?? id) !== id) continue;
    // The copy has already reported an object that it cannot read.
    const holes = await ignoreObjectError(readChangeLogLosses(clusterById(from, ring, id), signal), signal);
    for (const hole of holes ?? [])
      sentences.push(
        `${clusterNamesById.get(id) ?? id}: the source has lost ${formatRevisionSpan(hole)} of its change log. Run \`etcd-kloset check\` on the source`,
      );
  }
  return sentences;
}

function buildThawRequest(
  from: Store,
  neededChunks: readonly ClusterChunks[],
  signal: AbortSignal,
): ThawRequest {
  const { storage } = from;
  return {
    storage,
    planRetrieval: async () => {
      const thawPlans: ThawPlan[] = [];
      for (const { cluster, chunks } of neededChunks) {
        thawPlans.push(await planThaw({ store: from, id: cluster }, chunks, { signal }));
      }
      return mergePlans(thawPlans, storage.url);
    },
    document: { from: storage.url },
    subject: 'the copy',
    // Missing chunks fail only the snapshot that needs them. The other snapshots are still copied.
    allowsMissingChunks: true,
  };
}

/**
 * Opens the source key if one was given. Between stores with the same keys it is needed only for cluster
 * names.
 */
function openOptionalKey(
  store: Store,
  { options, sourceOf, environment, report, signal }: CopyInvocation,
): Promise<KeyRing | undefined> {
  return openGivenKeyIfAny(store, 'read', { given: options, sourceOf, environment, report, signal });
}

async function selectSnapshots(
  store: Store,
  ring: KeyRing | undefined,
  { options, arguments: snapshotReferences, report, signal }: CopyInvocation,
  work: Pick<CopyWork, 'clusterNamesById' | 'onSkipped'>,
): Promise<ClusterSnapshots[]> {
  const clusterFolders =
    options.cluster === undefined
      ? await listClusterIds(store)
      : [await resolveClusterFolder(store.storage, options.cluster, ring)];
  const isLatestWanted = options.latest !== undefined || snapshotReferences.includes('latest');
  const listSnapshots = async (cluster: string): Promise<ClusterSnapshots[]> => {
    const listing = await listClusterObjects({ store, id: cluster }, signal);
    const snapshots = isLatestWanted
      ? await sortLatestLast(store, ring, cluster, listing, report.warn)
      : listing.snapshots;
    return [{ cluster, snapshots }];
  };
  const snapshotsPerCluster = await mapReadableClusters(clusterFolders, listSnapshots, (cluster, error) =>
    reportUncopiedCluster(work, cluster, error),
  );
  return chooseSnapshots(
    snapshotsPerCluster.flat(),
    { ...options, references: snapshotReferences },
    `the store ${store.storage.url}`,
  );
}

async function readClusterNames(store: Store, ring: KeyRing): Promise<Map<string, string>> {
  return new Map((await listClusters(store, ring)).map(({ cluster, name }) => [cluster.id, name]));
}
