/*
 * Prevents writing one cluster's keys into another by mistake.
 *
 * The etcd cluster id alone is unreliable, because it is derived from the peer URLs and the token: a restored
 * cluster has a new id, and clusters with default settings share one. The keys therefore decide, and the id
 * only if they cannot: a key that has existed since a snapshot still has the same create revision.
 */
import { isKlosetError } from '@etcd-kloset/errors';
import { type EtcdConnection } from '@etcd-kloset/etcd';
import {
  type ClusterView,
  type KeyEntry,
  type KeyView,
  viewCluster,
  viewSnapshot,
} from '@etcd-kloset/inspect';
import { openNamedSnapshot } from '@etcd-kloset/restore-plan';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { RefusalWithOffer } from '../cli-error.ts';
import { type Report } from '../output/report.ts';

interface Compared {
  readonly snapshot: OpenedSnapshot;
  readonly snapshotView: KeyView;
  readonly liveView: ClusterView;
  readonly connection: EtcdConnection;
}

interface ClusterCheckInvocation {
  readonly options: { readonly targetCluster: string | undefined; readonly endpoints: readonly string[] };
  readonly report: Pick<Report, 'note'>;
  readonly signal: AbortSignal;
}

type Verdict = 'same' | 'other' | 'unknown';

/** @throws CliError `write-back.other-cluster` */
export async function requireSameCluster(
  compared: Compared,
  { options: { targetCluster, endpoints }, report, signal }: ClusterCheckInvocation,
): Promise<void> {
  const { snapshot, snapshotView, liveView } = compared;
  const { id, cluster, etcd } = snapshot.summary;
  // Naming the snapshot's own cluster is the consent to write into a rebuilt one.
  if (targetCluster === cluster) return;
  const clusterDescription = `the cluster at ${endpoints.join(', ')} (id ${liveView.clusterId})`;
  const hasSameId = etcd.clusterId === liveView.clusterId;
  const refuse = (message: string, advice: string): RefusalWithOffer =>
    new RefusalWithOffer({ option: 'targetCluster', value: cluster }, 'write-back.other-cluster', message, {
      advice: `Nothing was changed. Check --endpoints. ${advice}`,
      context: { snapshot: id, clusterId: liveView.clusterId },
    });
  let verdict = await compareHistories(snapshotView, liveView);

  if (targetCluster !== undefined) {
    const isSource = hasSameId && verdict === 'same';
    if (!isSource || (await compareWithLatest(compared, targetCluster, signal)) === 'same') return;
    throw refuse(
      `${clusterDescription} is the source of snapshot ${id}: it is ${cluster}, not ${targetCluster}`,
      `If it is a clone, first back it up as ${targetCluster}. To write into ${cluster}, run:`,
    );
  }

  // An application, or an earlier write-back, may have created most keys again since the snapshot.
  if (verdict !== 'same')
    verdict =
      (await compareAtSameRevision(compared, signal)) ??
      (await compareWithLatest(compared, cluster, signal)) ??
      verdict;
  if (verdict === 'other' || (verdict === 'unknown' && !hasSameId))
    throw refuse(
      `${clusterDescription} does not appear to be the source of snapshot ${id} of ${cluster}: ${hasSameId ? 'it has the same id, but its keys have another history' : `that cluster's id was ${etcd.clusterId ?? 'unknown'}, and the keys do not match`}`,
      `To write into another cluster, add --target-cluster NAME with its name in the store. If this is ${cluster} after a loss or a rebuild, run:`,
    );
  if (!hasSameId)
    report.note(
      `${clusterDescription} has a different id than snapshot ${id} but the same keys, so it has been restored since`,
    );
}

/** @returns undefined if etcd does not have the snapshot's revision */
function compareAtSameRevision(
  { snapshotView, connection }: Compared,
  signal: AbortSignal,
): Promise<Verdict | undefined> {
  return compareIfReadable(
    () => viewCluster(connection, { revision: snapshotView.revision, signal }),
    (earlierView) => compareHistories(snapshotView, earlierView),
  );
}

/** @returns undefined if the store has no readable and unambiguous latest snapshot under that name */
function compareWithLatest(
  { snapshot: { cluster }, liveView }: Compared,
  name: string,
  signal: AbortSignal,
): Promise<Verdict | undefined> {
  return compareIfReadable(
    async () => {
      const latest = await openNamedSnapshot(cluster.store, cluster.ring, 'latest', name, () => undefined);
      return latest.summary.lastUnambiguousId === undefined ? viewSnapshot(latest, { signal }) : undefined;
    },
    (latestView) => compareHistories(latestView, liveView),
  );
}

async function compareIfReadable(
  openView: () => Promise<KeyView | undefined>,
  compare: (view: KeyView) => Promise<Verdict>,
): Promise<Verdict | undefined> {
  let view: KeyView | undefined;
  try {
    view = await openView();
    return view && (await compare(view));
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    return undefined;
  } finally {
    await view?.close();
  }
}

/**
 * Checks whether most live keys have the create revision that the backup has, sampling the first block of keys. A key that
 * the backup lacks counts only if it is older than the backup. A key with a lease may have been created again.
 */
async function compareHistories(backupView: KeyView, liveView: KeyView): Promise<Verdict> {
  const [backup, live] = [await readSample(backupView), await readSample(liveView)];
  const backupEntriesByKey = new Map(backup.entries.map((entry) => [entry.latin1Key, entry]));
  const matches = live.entries.flatMap(({ latin1Key, createRevision }) => {
    if (backup.nextKey !== undefined && latin1Key >= backup.nextKey) return [];
    const backupEntry = backupEntriesByKey.get(latin1Key);
    if (backupEntry === undefined) return createRevision <= backupView.revision ? false : [];
    return backupEntry.createRevision === createRevision || (backupEntry.lease === 0n ? false : []);
  });
  if (matches.length === 0) return liveView.revision < backupView.revision ? 'other' : 'unknown';
  return matches.filter(Boolean).length * 2 > matches.length ? 'same' : 'other';
}

/** Reads the first block of keys, and the first key after it. */
async function readSample(view: KeyView): Promise<{ entries: readonly KeyEntry[]; nextKey?: string }> {
  let entries: readonly KeyEntry[] = [];
  for await (const batch of view.entries()) {
    if (entries.length > 0) return { entries, nextKey: batch[0]!.latin1Key };
    entries = batch;
  }
  return { entries };
}
