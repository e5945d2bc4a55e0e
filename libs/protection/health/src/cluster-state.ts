/* Reads the state of a store's clusters and its open problems directly from the store, without using the services. */
import {
  findHarmfulRules,
  type KeyRing,
  listClusters,
  listClustersWithChangeLog,
  resolveClusterName,
  type Store,
  type RoutineDeletions,
} from '@etcd-kloset/kloset';
import {
  type ClusterEvidence,
  type Failure,
  type HealthPolicy,
  toSnapshotEvidence,
} from './problems/evidence.ts';
import {
  assessHealth,
  type DrillState,
  getDrillState,
  getRpoState,
  type Health,
  type RpoState,
} from './problems/health.ts';
import { listProblems } from './problems/list-problems.ts';
import { PROBLEM_CODES } from './problems/problem-kinds.ts';
import { type ProblemList } from './problems/problem.ts';
import {
  readStoredEvidence,
  type StoredEvidence,
  toDataLossEvidence,
  toOptionalFollowerEvidence,
} from './stored-evidence.ts';

/** The evidence about a cluster, and what the list of problems says about it. */
export interface ClusterState extends StoredEvidence {
  readonly cluster: string;
  /** The age of the newest snapshot that counts towards the RPO. */
  readonly ageMs: number | undefined;
  readonly state: RpoState;
  readonly drillState: DrillState;
  /** Set if continuous backup is expected. */
  readonly follower: ClusterEvidence['follower'];
  readonly health: Health;
}

export interface StoreStatus {
  /** The cluster states, sorted by cluster name. */
  readonly clusters: readonly ClusterState[];
  readonly problemList: ProblemList;
}

export interface StatusOptions extends HealthPolicy {
  /** Restricts the result to this cluster. If the store does not know it, its state is `missing`. */
  readonly cluster?: string | undefined;
  /** How far the change log may be behind. If this is set, every cluster must have continuous backup. */
  readonly maxLagMs?: number | undefined;
  readonly routineDeletions?: RoutineDeletions | undefined;
  readonly now: Date;
  /** The problem list of the previous run, if the caller keeps it. Problems then keep their start times. */
  readonly previous?: ProblemList | undefined;
}

const NOTHING_STORED: StoredEvidence = {
  newest: undefined,
  newestVerified: undefined,
  restorable: undefined,
  incomplete: [],
  retiredKeySnapshotIds: [],
  unreadable: [],
  lastDrill: undefined,
  lastCheck: undefined,
  changeLog: undefined,
  verifiedUpTo: undefined,
  bytes: 0,
};

/** Reads every cluster of a store, and derives the open problems. It needs no owner key. @throws StorageError */
export async function readStoreStatus(
  store: Store,
  ring: KeyRing,
  options: StatusOptions,
): Promise<StoreStatus> {
  const { now, previous: previousProblemList } = options;
  const selectedClusterName = options.cluster && (await resolveClusterName(store, ring, options.cluster));
  // This throws for a cluster that the key does not cover, before anything is read.
  if (selectedClusterName !== undefined) ring.getClusterId(selectedClusterName);
  const selectedClusters = (await listClusters(store, ring)).filter(
    ({ name }) => selectedClusterName === undefined || name === selectedClusterName,
  );
  const clusterIdsWithChangeLog =
    selectedClusters.length === 0 ? undefined : await listClustersWithChangeLog(store);
  const evidenceByCluster = new Map<string, StoredEvidence>(
    selectedClusterName === undefined ? [] : [[selectedClusterName, NOTHING_STORED]],
  );
  for (const { name, cluster } of selectedClusters)
    evidenceByCluster.set(
      name,
      await readStoredEvidence(cluster, clusterIdsWithChangeLog?.has(cluster.id) === true, options),
    );
  const { url } = store.storage;
  const clusterEvidenceList = Array.from(evidenceByCluster, ([name, storedEvidence]) =>
    toClusterEvidence(name, url, storedEvidence, options),
  );
  const storeEvidence = {
    name: url,
    isEmpty: clusterEvidenceList.length === 0,
    harmfulRules: (await findHarmfulRules(store.storage))?.flatMap((rule) =>
      rule.isFatal ? rule.message : [],
    ),
    locks: [...evidenceByCluster].flatMap(([cluster, { expiringLock }]) =>
      expiringLock ? { cluster, ...expiringLock } : [],
    ),
  };
  const problemList = listProblems(
    { clusters: clusterEvidenceList, stores: [storeEvidence] },
    { now, previous: previousProblemList },
  );
  return {
    problemList,
    clusters: clusterEvidenceList.map((evidence): ClusterState => {
      const storedEvidence = evidenceByCluster.get(evidence.name)!;
      return {
        ...storedEvidence,
        cluster: evidence.name,
        ageMs: storedEvidence.restorable && +now - Date.parse(storedEvidence.restorable.time),
        state: getRpoState(problemList, evidence.name),
        drillState: getDrillState(problemList, evidence),
        follower: evidence.follower,
        health: assessHealth(problemList, evidence),
      };
    }),
  };
}

/** Like {@link readStoreStatus}, but returns only the cluster states. */
export async function readClusterStates(
  ...args: Parameters<typeof readStoreStatus>
): Promise<readonly ClusterState[]> {
  return (await readStoreStatus(...args)).clusters;
}

/** The open problems of a store that cannot be opened. Those of the previous list stay open. */
export function listProblemsOfUnavailableStore(
  url: string,
  error: Failure,
  { cluster, now, previous: previousProblemList }: StatusOptions,
): ProblemList {
  const clusters =
    cluster === undefined ? [] : [{ name: cluster, store: url, policy: {}, backups: undefined }];
  const storeEvidence = {
    name: url,
    error,
    hasUnknownClusters: cluster === undefined,
    undecided: PROBLEM_CODES,
  };
  return listProblems({ clusters, stores: [storeEvidence] }, { now, previous: previousProblemList });
}

function toClusterEvidence(
  name: string,
  storeUrl: string,
  stored: StoredEvidence,
  options: StatusOptions,
): ClusterEvidence {
  const { newest: newestSnapshot, restorable, changeLog, lastCheck, dataLoss } = stored;
  return {
    ...stored.operations,
    name,
    store: storeUrl,
    policy: options,
    backups: {
      latest: newestSnapshot && toSnapshotEvidence(newestSnapshot),
      restorable: restorable && toSnapshotEvidence(restorable),
      incomplete: stored.incomplete.map(({ id }) => id),
      revoked: stored.retiredKeySnapshotIds,
      dataLoss: dataLoss && toDataLossEvidence(dataLoss),
    },
    changeLog,
    follower: toFollowerEvidence(changeLog, options),
    drill: stored.lastDrill,
    firstBackupAt: stored.firstBackupAt ?? options.now.toISOString(),
    damageFoundAt: lastCheck?.sound === false ? lastCheck.time : undefined,
    unreadableRecords: stored.unreadable.length,
  };
}

function toFollowerEvidence(
  changeLog: StoredEvidence['changeLog'],
  { maxLagMs, now }: StatusOptions,
): ClusterEvidence['follower'] {
  if (changeLog?.follower === undefined)
    return maxLagMs === undefined ? undefined : { storedUntil: changeLog?.time.toISOString(), maxLagMs };
  const { upToDateAt, nextRecordBy, isIdle } = changeLog.follower;
  const storedUntil = upToDateAt.toISOString();
  if (maxLagMs === undefined) return toOptionalFollowerEvidence(changeLog.follower);
  const isIdleButAlive = isIdle && nextRecordBy !== undefined && now <= nextRecordBy;
  return isIdleButAlive ? undefined : { storedUntil, maxLagMs };
}
