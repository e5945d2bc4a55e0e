import { describeError } from '@etcd-kloset/errors';
import {
  listClusterIds,
  resolveClusterFolder,
  type KeyRing,
  listClusterObjects,
  listClusters,
  type Store,
} from '@etcd-kloset/kloset';
import { haveSameKeys } from '@etcd-kloset/replication';
import { mergePlans, planThaw, type ThawPlan } from '@etcd-kloset/restore';
import { type Action, type Invocation } from '../commands/command.ts';
import { type copyOptions } from '../commands/copy.ts';
import { chooseSnapshots, type ClusterSnapshots, sortLatestLast } from '../copy/choose-snapshots.ts';
import { type CopyOutcome, toOutcomeDocument, type SnapshotOutcome } from '../copy/copy-outcome.ts';
import { copyWithReencryption } from '../copy/copy-reencrypted.ts';
import { type ClusterChunks, copyWithSameKeys, type CopyWork } from '../copy/copy-same-keys.ts';
import { openSourceAndDestinationKeys, withSourceAndDestination } from '../copy/open-stores.ts';
import { formatBytes, formatCountWithNoun } from '../output/format.ts';
import { formatTable } from '../output/table.ts';
import { openGivenKeyIfAny } from '../store/open-keys-from-options.ts';
import { thawIfNeeded, type ThawRequest } from '../thaw/thaw-if-needed.ts';

type CopyInvocation = Invocation<typeof copyOptions>;

export const copy: Action<typeof copyOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const dryRun = options.dryRun === true;
  const copyResult = await withSourceAndDestination(invocation, async (source, target) => {
    const storesShareKeys = haveSameKeys(source, target);
    const reencryptionKeyRings = storesShareKeys
      ? undefined
      : await openSourceAndDestinationKeys(source, target, invocation);
    const ring = reencryptionKeyRings?.from ?? (await openOptionalKey(source, invocation));
    const copyRequest: CopyWork = {
      from: source,
      to: target,
      chosenSnapshots: await selectSnapshots(source, ring, invocation),
      clusterNamesById: ring === undefined ? new Map<string, string>() : await readClusterNames(source, ring),
      toAddress: options.to,
      dryRun,
      retrieveColdChunks: (neededChunks) =>
        thawIfNeeded(buildThawRequest(source, neededChunks, signal), invocation),
      report,
      signal,
    };
    return {
      outcome:
        reencryptionKeyRings === undefined
          ? await copyWithSameKeys(copyRequest)
          : await copyWithReencryption(copyRequest, reencryptionKeyRings, options.spoolDir),
      from: source.storage.url,
      to: target.storage.url,
    };
  });
  const { outcome: copyOutcomeOrExitCode, from, to } = copyResult;
  // Chunks are in cold storage, and the retrieval plan has been printed.
  if (typeof copyOutcomeOrExitCode === 'number') return copyOutcomeOrExitCode;
  const failedSnapshots = copyOutcomeOrExitCode.snapshots.filter(({ state }) => state === 'failed');
  for (const { snapshot, error } of failedSnapshots) {
    report.warn(`snapshot ${snapshot} was not copied: ${describeError(error)}`);
  }
  report.answer(toOutcomeDocument(copyOutcomeOrExitCode, { from, to, dryRun }), () =>
    formatCopyResult(copyOutcomeOrExitCode, to),
  );
  return failedSnapshots.length + (copyOutcomeOrExitCode.followedIgnored ?? 0) === 0 &&
    !copyOutcomeOrExitCode.changeLogIncomplete
    ? 0
    : 1;
};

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
): Promise<ClusterSnapshots[]> {
  const clusterFolders =
    options.cluster === undefined
      ? await listClusterIds(store)
      : [await resolveClusterFolder(store.storage, options.cluster, ring)];
  const isLatestWanted = options.latest !== undefined || snapshotReferences.includes('latest');
  const snapshotsPerCluster: ClusterSnapshots[] = [];
  for (const cluster of clusterFolders) {
    const listing = await listClusterObjects({ store, id: cluster }, signal);
    const snapshots = isLatestWanted
      ? await sortLatestLast(store, ring, cluster, listing, report.warn)
      : listing.snapshots;
    snapshotsPerCluster.push({ cluster, snapshots });
  }
  return chooseSnapshots(
    snapshotsPerCluster,
    { ...options, references: snapshotReferences },
    `the store ${store.storage.url}`,
  );
}

async function readClusterNames(store: Store, ring: KeyRing): Promise<Map<string, string>> {
  return new Map((await listClusters(store, ring)).map(({ cluster, name }) => [cluster.id, name]));
}

function formatCopyResult(outcome: CopyOutcome, to: string): string {
  const {
    snapshots,
    followed: changeLogObjectCount,
    changeLogIncomplete,
    objects: objectCount,
    bytes,
    keys: keyMode,
  } = outcome;
  const filterByState = (requiredState: SnapshotOutcome['state']) =>
    snapshots.filter(({ state }) => state === requiredState);
  const sizeSuffix =
    objectCount === undefined || bytes === undefined
      ? ''
      : `: ${formatCountWithNoun(objectCount, 'object')}, ${formatBytes(bytes)}`;
  const sizeOrReencryptionSuffix = keyMode === 'same' ? sizeSuffix : ', re-encrypted';
  const [snapshotsToCopy, presentCount, copiedCount, failedCount] = [
    filterByState('missing'),
    filterByState('present').length,
    filterByState('copied').length,
    filterByState('failed').length,
  ];
  return [
    ...(snapshotsToCopy.length > 0
      ? [
          formatSnapshotTable(snapshotsToCopy),
          `would copy ${formatCountWithNoun(snapshotsToCopy.length, 'snapshot')} to ${to}${sizeSuffix}`,
        ]
      : []),
    ...(copiedCount > 0
      ? [`copied ${formatCountWithNoun(copiedCount, 'snapshot')} to ${to}${sizeOrReencryptionSuffix}`]
      : []),
    ...(changeLogObjectCount > 0
      ? [`change log: ${formatCountWithNoun(changeLogObjectCount, 'new object')}`]
      : []),
    ...(presentCount > 0
      ? [`${formatCountWithNoun(presentCount, 'snapshot')} already in the destination`]
      : []),
    ...(snapshots.length === 0 ? ['no snapshot matches: nothing was copied'] : []),
    ...(failedCount > 0
      ? [`${formatCountWithNoun(failedCount, 'snapshot')} could NOT be copied: see above`]
      : []),
    ...(changeLogIncomplete
      ? ['part of the change log could NOT be copied: see above, and run `etcd-kloset check` on the source']
      : []),
  ].join('\n');
}

function formatSnapshotTable(snapshots: CopyOutcome['snapshots']): string {
  return formatTable(
    [{ title: 'SNAPSHOT' }, { title: 'CLUSTER' }],
    snapshots.map(({ snapshot, cluster, clusterName }) => [snapshot, clusterName ?? cluster]),
  );
}
