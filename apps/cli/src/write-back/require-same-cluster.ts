/*
 * Prevents writing one cluster's keys into another by mistake.
 *
 * The etcd cluster id alone is unreliable, because it is derived from the peer URLs and the token: a restored
 * cluster has a new id, and clusters with default settings share one. The keys therefore decide, and the id
 * only if they cannot: a key that has existed since a snapshot still has the same create revision. Clones and fresh
 * installations have the same history too, so the name under which the store knows the etcd comes first.
 */
import { isKlosetError } from '@etcd-kloset/errors';
import { type EtcdConnection, parseEndpoint, toNormalizedHostPort } from '@etcd-kloset/etcd';
import {
  type ClusterView,
  type KeyEntry,
  type KeyView,
  viewCluster,
  viewSnapshot,
} from '@etcd-kloset/inspect';
import {
  clusterById,
  findNewestSnapshot,
  listAccessibleClusterIds,
  mapReadableClusters,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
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

const CLUSTERS_AT_ONCE = 8;

/** @throws CliError `write-back.other-cluster` */
export async function requireSameCluster(
  compared: Compared,
  { options: { targetCluster, endpoints }, report, signal }: ClusterCheckInvocation,
): Promise<void> {
  const { snapshot, snapshotView, liveView } = compared;
  const { id, cluster, etcd } = snapshot.summary;
  const hasSameId = etcd.clusterId === liveView.clusterId;
  // Naming the snapshot's own cluster is the consent to write into a rebuilt one.
  if (targetCluster === cluster && hasSameId) return;
  const clusterDescription = `the cluster at ${endpoints.join(', ')} (id ${liveView.clusterId})`;
  const refuse = (offeredName: string, message: string, advice: string): RefusalWithOffer =>
    new RefusalWithOffer(
      { option: 'targetCluster', value: offeredName },
      'write-back.other-cluster',
      message,
      {
        advice: `Nothing was changed. Check --endpoints. ${advice}`,
        context: { snapshot: id, clusterId: liveView.clusterId },
      },
    );

  const name = targetCluster ?? cluster;
  const other = await findSnapshotUnderOtherName(compared, targetCluster, signal);
  if (other !== undefined)
    throw refuse(
      other.cluster,
      `${clusterDescription} is the source of snapshot ${other.id}: it is ${other.cluster}, not ${name}`,
      `If it is ${name} now, first back it up under that name. To write into ${other.cluster}, run:`,
    );
  if (targetCluster !== undefined) return;

  let verdict = await compareHistories(snapshotView, liveView);
  // An application, or an earlier write-back, may have created most keys again since the snapshot.
  if (verdict !== 'same')
    verdict =
      (await compareAtSameRevision(compared, signal)) ??
      (await compareWithSnapshot(compared, 'latest', cluster, signal)) ??
      verdict;
  if (verdict === 'other' || (verdict === 'unknown' && !hasSameId))
    throw refuse(
      cluster,
      `${clusterDescription} does not appear to be the source of snapshot ${id} of ${cluster}: ${hasSameId ? 'it has the same id, but its keys have another history' : `that cluster's id was ${etcd.clusterId ?? 'unknown'}, and the keys do not match`}`,
      `To write into another cluster, add --target-cluster NAME with its name in the store. If this is ${cluster} after a loss or a rebuild, run:`,
    );
  if (!hasSameId)
    report.note(
      `${clusterDescription} has a different id than snapshot ${id} but the same keys, so it has been restored since`,
    );
}

/**
 * Returns a snapshot of the live etcd under another name, unless the store also knows that etcd under the intended one. If
 * it has both names and the user has chosen neither, the endpoints decide.
 */
async function findSnapshotUnderOtherName(
  compared: Compared,
  targetCluster: string | undefined,
  signal: AbortSignal,
): Promise<SnapshotSummary | undefined> {
  const { snapshot, liveView, connection } = compared;
  const { store, ring } = snapshot.cluster;
  const name = targetCluster ?? snapshot.summary.cluster;
  const addresses = new Set(connection.endpoints.map(toAddress));
  const hasLiveId = ({ etcd }: SnapshotSummary): boolean => etcd.clusterId === liveView.clusterId;
  const hasLiveEndpoint = ({ etcd: { endpoint } }: SnapshotSummary): boolean =>
    endpoint !== undefined && addresses.has(toAddress(endpoint));
  // The usual case needs no search of a large store.
  if (targetCluster === undefined && hasLiveId(snapshot.summary) && hasLiveEndpoint(snapshot.summary))
    return undefined;

  const newestSnapshots = await mapReadableClusters(
    await listAccessibleClusterIds(store, ring),
    (id) =>
      findNewestSnapshot(
        clusterById(store, ring, id),
        ({ etcd, lastUnambiguousId }) => etcd.clusterId !== undefined && lastUnambiguousId === undefined,
      ),
    () => undefined,
    CLUSTERS_AT_ONCE,
  );
  const candidates = [snapshot.summary, ...newestSnapshots.flatMap((each) => each ?? [])].filter(hasLiveId);
  const findSource = async (summaries: readonly SnapshotSummary[]): Promise<SnapshotSummary | undefined> => {
    for (const each of summaries)
      if ((await compareWithSnapshot(compared, each.id, each.cluster, signal)) !== 'other') return each;
    return undefined;
  };
  const others = candidates.filter((each) => each.cluster !== name);
  const other =
    (await findSource(others.filter(hasLiveEndpoint))) ??
    (await findSource(others.filter((each) => !hasLiveEndpoint(each))));
  if (other === undefined) return undefined;
  const needsEndpoint = targetCluster === undefined && hasLiveEndpoint(other);
  const own = candidates.filter((each) => each.cluster === name && (!needsEndpoint || hasLiveEndpoint(each)));
  return (await findSource(own)) === undefined ? other : undefined;
}

function toAddress(endpoint: string): string {
  return toNormalizedHostPort(parseEndpoint(endpoint));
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

/** @returns undefined if the snapshot is unreadable or ambiguous */
function compareWithSnapshot(
  { snapshot: { cluster }, liveView }: Compared,
  reference: string,
  name: string,
  signal: AbortSignal,
): Promise<Verdict | undefined> {
  return compareIfReadable(
    async () => {
      const opened = await openNamedSnapshot(cluster.store, cluster.ring, reference, name, () => undefined);
      return opened.summary.lastUnambiguousId === undefined ? viewSnapshot(opened, { signal }) : undefined;
    },
    (storedView) => compareHistories(storedView, liveView),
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
