import { type DrillReport, isDrillReport, readNewestReports } from '@etcd-kloset/drill';
import {
  type Cluster,
  type ClusterListing,
  type KeyRing,
  listClusterObjects,
  listClusters,
  listClustersWithChangeLog,
  type Marker,
  resolveClusterName,
  type SnapshotSummary,
  type Store,
  type UnreadableSnapshot,
  findLatestIntact,
  ignoreObjectError,
  readForgottenIds,
  readSummary,
} from '@etcd-kloset/kloset';
import { readSnapshotCatalog } from './restore-point-catalog.ts';
import { extractChangeLogReports } from './change-log-verification-reports.ts';
import { type ChangeLogState, readChangeLogState } from './change-log-state.ts';
import {
  assessDrill,
  assessHealth,
  assessRpo,
  type Health,
  type HealthEvidence,
  type HealthPolicy,
} from './health.ts';
import { listMissingObjects } from './missing-objects.ts';

/** A verified snapshot that cannot be restored, because objects are missing or truncated. */
interface IncompleteSnapshot {
  readonly id: string;
  /** The names of those objects, or of the marker that records a permanent loss. */
  readonly missing: readonly string[];
}

/** What a store holds about one cluster. */
interface StoredEvidence {
  /** The snapshot that `latest` means. */
  readonly newest: SnapshotSummary | undefined;
  /** The newest verified snapshot whose objects all exist. Only a check shows whether they are intact. */
  readonly newestProven: SnapshotSummary | undefined;
  /** Newer verified snapshots that cannot be restored, newest first. */
  readonly incomplete: readonly IncompleteSnapshot[];
  /** Ids of snapshots that were written with a revoked key. */
  readonly endedKeys: readonly string[];
  readonly unreadable: readonly UnreadableSnapshot[];
  readonly lastDrill: (DrillReport & Marker) | undefined;
  readonly lastCheck: { readonly time: string; readonly sound: boolean } | undefined;
  /** Undefined for a cluster without continuous backup. */
  readonly changeLog: (ChangeLogState & { readonly mismatch: string | undefined }) | undefined;
  /** The newest revision of the current timeline that was verified against etcd's hashes. */
  readonly verifiedUpTo: number | undefined;
  /** The size of all objects of the cluster. */
  readonly bytes: number;
}

/** The evidence about a cluster, compared with what is expected of it. */
export interface ClusterState extends StoredEvidence {
  readonly cluster: string;
  /** The age of the newest verified snapshot. */
  readonly ageMs: number | undefined;
  readonly state: ReturnType<typeof assessRpo>;
  readonly drillState: ReturnType<typeof assessDrill>;
  readonly health: Health;
}

const NOTHING_STORED: StoredEvidence = {
  ...{ newest: undefined, newestProven: undefined, incomplete: [], endedKeys: [], unreadable: [] },
  ...{ lastDrill: undefined, lastCheck: undefined, changeLog: undefined, verifiedUpTo: undefined, bytes: 0 },
};

/**
 * Reads and assesses every cluster of a store, in the order of their names.
 *
 * @param options.cluster only this cluster. If the store does not know it, its state is `missing`.
 */
export async function readClusterStates(
  store: Store,
  ring: KeyRing,
  {
    cluster: wanted,
    now,
    ...policy
  }: HealthPolicy & { readonly cluster?: string | undefined; readonly now: Date },
): Promise<readonly ClusterState[]> {
  const only = wanted && (await resolveClusterName(store, ring, wanted));
  // This throws for a cluster that the key does not cover, before anything is read.
  if (only !== undefined) ring.clusterIdOf(only);
  const named = (await listClusters(store, ring)).filter(({ name }) => only === undefined || name === only);
  if (only !== undefined && named.length === 0) return [assessCluster(only, NOTHING_STORED, policy, now)];
  const withChangeLog = await listClustersWithChangeLog(store);
  const states: ClusterState[] = [];
  for (const { name, cluster } of named)
    states.push(
      assessCluster(
        name,
        await readStoredEvidence(cluster, withChangeLog?.has(cluster.id) === true),
        policy,
        now,
      ),
    );
  return states;
}

function assessCluster(
  cluster: string,
  stored: StoredEvidence,
  policy: HealthPolicy,
  now: Date,
): ClusterState {
  const { newestProven, lastDrill } = stored;
  return {
    ...stored,
    cluster,
    ageMs: newestProven && now.getTime() - Date.parse(newestProven.time),
    state: assessRpo(newestProven, policy.rpoMs, now),
    drillState: assessDrill(lastDrill, policy.maxDrillAgeMs, now),
    health: assessHealth(toHealthEvidence(stored), policy, now),
  };
}

function toHealthEvidence({
  newest,
  newestProven,
  incomplete,
  endedKeys,
  changeLog,
  lastDrill,
}: StoredEvidence): HealthEvidence {
  return {
    latest: newest && { ...newest, alarms: [...new Set(newest.etcd.alarms.map(({ alarm }) => alarm))] },
    verified: newestProven,
    incomplete: incomplete.map(({ id }) => id),
    revoked: endedKeys,
    changeLog,
    drill: lastDrill,
  };
}

/**
 * @param hasChangeLog false saves the requests for the change log
 * @throws StorageError
 */
async function readStoredEvidence(cluster: Cluster, hasChangeLog: boolean): Promise<StoredEvidence> {
  const { counting, intact, revoked, unreadable } = await readSnapshotCatalog(cluster);
  // The objects are listed after the records were read, because a backup stores its record last.
  const listing = await listClusterObjects(cluster);
  const complete = await findNewestRestorable(cluster, listing, counting);
  const { drill, check } = await readNewestReports(cluster, listing.markers.report, ['drill', 'check']);
  const newest = intact.at(-1);
  return {
    ...complete,
    newest,
    endedKeys: revoked,
    unreadable,
    lastDrill: drill !== undefined && isDrillReport(drill) ? drill : undefined,
    lastCheck: check && { time: check.time, sound: check['sound'] === true },
    ...(await readChangeLogEvidence(cluster, hasChangeLog ? newest : undefined, complete.newestProven, [
      check,
      drill,
    ])),
    bytes: listing.bytes,
  };
}

/** What a cache of the snapshot listing cannot know about a cluster. */
export interface CatalogFindings {
  /** The id of the snapshot that `latest` means. */
  readonly latest?: string | undefined;
  readonly forgotten: readonly string[];
  readonly changeLog?: HealthEvidence['changeLog'];
  readonly verifiedUpTo?: number | undefined;
}

/** @throws StorageError */
export async function readCatalogFindings(cluster: Cluster, hasChangeLog: boolean): Promise<CatalogFindings> {
  const listing = await listClusterObjects(cluster);
  const latest = await findLatestIntact(cluster, listing);
  const found = { latest: latest?.id, forgotten: [...(await readForgottenIds(cluster, listing))] };
  const summary =
    latest && hasChangeLog ? await ignoreObjectError(readSummary(cluster, latest.id)) : undefined;
  if (summary === undefined) return found;
  const { drill, check } = await readNewestReports(cluster, listing.markers.report, ['drill', 'check']);
  const { changeLog, verifiedUpTo } = await readChangeLogEvidence(
    cluster,
    summary,
    summary.proof === 'proven' ? summary : undefined,
    [check, drill],
  );
  return {
    ...found,
    changeLog: { unusable: changeLog?.unusable, mismatch: changeLog?.mismatch },
    verifiedUpTo,
  };
}

async function readChangeLogEvidence(
  cluster: Cluster,
  latest: SnapshotSummary | undefined,
  verified: SnapshotSummary | undefined,
  reports: readonly (Marker | undefined)[],
): Promise<Pick<StoredEvidence, 'changeLog' | 'verifiedUpTo'>> {
  if (latest === undefined) return { changeLog: undefined, verifiedUpTo: verified?.revision };
  const state = await readChangeLogState(cluster, latest);
  const results = extractChangeLogReports(reports).filter(({ snapshot }) => snapshot === latest.id);
  const isCurrent = verified !== undefined && verified.etcd.timeline === latest.etcd.timeline;
  const revisions = [
    ...(isCurrent ? [verified.revision] : []),
    ...results.flatMap(({ verifiedUpTo }) => verifiedUpTo ?? []),
  ];
  return {
    changeLog: {
      ...state,
      mismatch: state.disagreement ?? results.find(({ status }) => status === 'mismatch')?.reason,
    },
    verifiedUpTo: revisions.length === 0 ? undefined : Math.max(...revisions),
  };
}

async function findNewestRestorable(
  cluster: Cluster,
  listing: ClusterListing,
  oldestFirst: readonly SnapshotSummary[],
): Promise<Pick<StoredEvidence, 'newestProven' | 'incomplete'>> {
  const incomplete: IncompleteSnapshot[] = [];
  for (const summary of oldestFirst.filter(({ proof }) => proof === 'proven').reverse()) {
    const { id } = summary;
    const missing = await listMissingObjects(cluster, listing, id);
    if (missing.length === 0) return { newestProven: summary, incomplete };
    incomplete.push({ id, missing });
  }
  return { newestProven: undefined, incomplete };
}
