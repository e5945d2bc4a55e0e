import {
  clusterById,
  type ClusterListing,
  type KeyRing,
  KlosetStoreError,
  findLatestSnapshot,
  type Store,
  parseIdTime,
} from '@etcd-kloset/kloset';
import { UsageError } from '../usage-error.ts';

/** The snapshot ids in one cluster's folder, oldest first. */
export interface ClusterSnapshots {
  readonly cluster: string;
  readonly snapshots: readonly string[];
  /** See `ChangeLogCopyOptions`. */
  readonly recoveryWindowMs?: number | undefined;
}

/** The snapshots to copy. The selection uses only ids, so it needs no key. */
export interface SnapshotFilter {
  /** `latest`, ids or id prefixes. Empty means all. */
  readonly references: readonly string[];
  /** Only this many of the newest snapshots of each cluster. */
  readonly latest: number | undefined;
  readonly since: Date | undefined;
  readonly until: Date | undefined;
}

/**
 * @param storeDescription names the store, for the error
 * @throws UsageError; KlosetStoreError `snapshot.none`, `snapshot.not-found`, `snapshot.ambiguous`
 */
export function chooseSnapshots(
  allClusters: readonly ClusterSnapshots[],
  filter: SnapshotFilter,
  storeDescription: string,
): ClusterSnapshots[] {
  const { references, latest: newestSnapshotCount, since, until } = filter;
  if (references.length > 0) {
    if (newestSnapshotCount !== undefined || since !== undefined || until !== undefined) {
      throw new UsageError(
        'Snapshot ids cannot be combined with --latest, --since or --until.',
        'Give either ids or these options.',
      );
    }
    return chooseByReference(allClusters, references, storeDescription);
  }
  const isInRequestedPeriod = (id: string): boolean =>
    (since === undefined || getIdTimestamp(id) >= toIdTimestamp(since)) &&
    (until === undefined || getIdTimestamp(id) <= toIdTimestamp(until));
  return allClusters
    .map(({ cluster, snapshots }) => {
      const snapshotIdsInPeriod = snapshots.filter(isInRequestedPeriod);
      return {
        cluster,
        snapshots:
          newestSnapshotCount === undefined
            ? snapshotIdsInPeriod
            : snapshotIdsInPeriod.slice(-newestSnapshotCount),
      };
    })
    .filter(({ snapshots }) => snapshots.length > 0);
}

function chooseByReference(
  allClusters: readonly ClusterSnapshots[],
  references: readonly string[],
  storeDescription: string,
): ClusterSnapshots[] {
  const idsByCluster = new Map<string, Set<string>>();
  for (const reference of references) {
    const { cluster, snapshot } =
      reference === 'latest'
        ? requireLatestOfOnlyCluster(allClusters, storeDescription)
        : requireSnapshotByIdPrefix(allClusters, reference.toLowerCase(), storeDescription);
    const clusterSnapshotIds = idsByCluster.get(cluster) ?? new Set();
    idsByCluster.set(cluster, clusterSnapshotIds.add(snapshot));
  }
  return [...idsByCluster].map(([cluster, snapshots]) => ({ cluster, snapshots: [...snapshots].sort() }));
}

interface SnapshotMatch {
  readonly cluster: string;
  readonly snapshot: string;
}

function requireLatestOfOnlyCluster(
  allClusters: readonly ClusterSnapshots[],
  storeDescription: string,
): SnapshotMatch {
  const clustersWithSnapshots = allClusters.filter(({ snapshots }) => snapshots.length > 0);
  const [firstCluster, ...otherClusters] = clustersWithSnapshots;
  if (firstCluster === undefined) {
    throw new KlosetStoreError('snapshot.none', `there is no snapshot in ${storeDescription}`, {
      advice: '`etcd-kloset snapshots` lists the snapshots.',
    });
  }
  if (otherClusters.length > 0) {
    throw new KlosetStoreError(
      'snapshot.ambiguous',
      `${storeDescription} has snapshots of ${clustersWithSnapshots.length} clusters, so "latest" is ambiguous`,
      { advice: 'Name the cluster with --cluster, or give --latest 1 for the newest of each.' },
    );
  }
  return { cluster: firstCluster.cluster, snapshot: firstCluster.snapshots.at(-1)! };
}

function requireSnapshotByIdPrefix(
  allClusters: readonly ClusterSnapshots[],
  reference: string,
  storeDescription: string,
): SnapshotMatch {
  const prefixMatches = allClusters.flatMap(({ cluster, snapshots }) =>
    snapshots
      .filter((id) => id.startsWith(reference))
      .map((snapshot): SnapshotMatch => ({ cluster, snapshot })),
  );
  const exactMatches = prefixMatches.filter(({ snapshot }) => snapshot === reference);
  const matches = exactMatches.length > 0 ? exactMatches : prefixMatches;
  const [match, ...otherMatches] = matches;
  if (match === undefined) {
    throw new KlosetStoreError(
      'snapshot.not-found',
      `no snapshot in ${storeDescription} has an id that begins with ${JSON.stringify(reference)}`,
      { advice: 'See `etcd-kloset snapshots` for the ids.' },
    );
  }
  if (otherMatches.length > 0) {
    const firstMatchingIds = matches.slice(0, 5).map(({ snapshot }) => snapshot);
    throw new KlosetStoreError(
      'snapshot.ambiguous',
      `${matches.length} snapshots begin with ${JSON.stringify(reference)}: ${firstMatchingIds.join(', ')}${matches.length > 5 ? ', …' : ''}`,
      { advice: 'Give more of the id.' },
    );
  }
  return match;
}

/** Returns the timestamp at the start of an id. These timestamps sort chronologically. */
function getIdTimestamp(id: string): string {
  return id.slice(0, id.indexOf('-'));
}

function toIdTimestamp(time: Date): string {
  return time.toISOString().replace(/[-:.]/g, '').toLowerCase();
}

const MAX_CLOCK_SKEW_MS = 5 * 60_000;

/**
 * Orders a cluster's snapshot ids so that the latest comes last. If a wrong clock dated a snapshot in the
 * future, only the records show which is really the latest. Reading them needs a key, so without one this
 * only warns.
 */
export async function sortLatestLast(
  store: Store,
  ring: KeyRing | undefined,
  clusterId: string,
  { snapshots: ids, arrivals }: Pick<ClusterListing, 'snapshots' | 'arrivals'>,
  warn: (sentence: string) => void,
): Promise<readonly string[]> {
  const canReadRecords =
    ring !== undefined && (ring.clusterOnly === undefined || ring.clusterOnly.id === clusterId);
  if (!canReadRecords) {
    const lastId = ids.at(-1);
    if (lastId !== undefined && parseIdTime(lastId).getTime() > Date.now() + MAX_CLOCK_SKEW_MS) {
      warn(
        `snapshot ${lastId} is dated in the future because a clock was wrong; without a key, the latest snapshot cannot be determined`,
      );
    }
    return ids;
  }
  const latestSnapshot = await findLatestSnapshot(clusterById(store, ring, clusterId), ids, arrivals);
  if (latestSnapshot?.doubt !== undefined) warn(latestSnapshot.doubt);
  const isDatedAfterLatest = (id: string): boolean => latestSnapshot !== undefined && id > latestSnapshot.id;
  return [...ids.filter(isDatedAfterLatest), ...ids.filter((id) => !isDatedAfterLatest(id))];
}
