/* Reads the state of a store's clusters and its open problems directly from the store, without using the services. */
import {
  type Cluster,
  clusterByName,
  describeCorruptDefinition,
  ignoreObjectError,
  listSegmentObjects,
  mapReadableClusters,
  MASS_DELETION_HISTORY_MS,
  readClusterDefinition,
  readPolicy,
  SKEW_MS,
  findHarmfulRules,
  type KeyRing,
  listClusterObjects,
  listClusters,
  withReadMemo,
  listClustersWithChangeLog,
  resolveClusterName,
  type Store,
  listDeletedClusters,
} from '@etcd-kloset/kloset';
import { type ClusterEvidence, type Failure, type StoreEvidence } from './problems/evidence.ts';
import {
  assessHealth,
  type DrillState,
  getDrillState,
  getRpoState,
  type Health,
  type RpoState,
} from './problems/health.ts';
import { type Expectations, toClusterEvidence } from './cluster-evidence.ts';
import { DETECTION_PERIOD_MS, recordOpenDeletions } from './open-deletions.ts';
import { listProblems } from './problems/list-problems.ts';
import { PROBLEM_CODES } from './problems/problem-kinds.ts';
import { type ProblemList } from './problems/problem.ts';
import { findRejectedWrite } from './rejected-writes.ts';
import {
  readStoredEvidence,
  type StoredEvidence,
  type ReadOptions,
  resolveEvidencePolicy,
} from './stored-evidence.ts';
import { readTamperingEvidence } from './tampering-evidence.ts';

/** The evidence about a cluster, and what the list of problems says about it. */
export interface ClusterState extends StoredEvidence {
  readonly cluster: string;
  /** The age of the newest snapshot that counts towards the RPO. */
  readonly ageMs: number | undefined;
  readonly rpoMs: number | undefined;
  readonly state: RpoState;
  readonly drillState: DrillState;
  /** Set if continuous backup is expected. */
  readonly follower: ClusterEvidence['follower'];
  readonly backupsExpireAt: ClusterEvidence['backupsExpireAt'];
  readonly health: Health;
}

export interface StoreStatus {
  /** The cluster states, sorted by cluster name. */
  readonly clusters: readonly ClusterState[];
  readonly problemList: ProblemList;
}

export interface StatusOptions extends Expectations, ReadOptions {
  /** Restricts the result to this cluster. If the store does not know it, its state is `missing`. */
  readonly cluster?: string | undefined;
  /** Allows a test write, and recording the open mass deletions. A `backup-host` has the access that the backups use, while an `observer` may have only read access. */
  readonly testsWritesAs?: 'backup-host' | 'observer' | undefined;
  /** The problem list of the previous run, if the caller keeps it. Problems then keep their start times. */
  readonly previous?: ProblemList | undefined;
}

export const NOTHING_STORED: StoredEvidence = {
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
  const { now } = options;
  const selectedClusterName = options.cluster && (await resolveClusterName(store, ring, options.cluster));
  const selectedClusters = await selectStoredClusters(store, ring, selectedClusterName);
  const clusterIdsWithChangeLog = await findClustersWithChangeLog(
    selectedClusters.map(({ cluster }) => cluster),
    now,
  );
  const evidenceByCluster = new Map<string, StoredEvidence>(
    selectedClusterName === undefined ? [] : [[selectedClusterName, NOTHING_STORED]],
  );
  if (selectedClusterName !== undefined && selectedClusters.length === 0) {
    // A listing does not show a cluster whose objects are all hidden.
    const tampering = await readTamperingEvidence(clusterByName(store, ring, selectedClusterName), {}, now);
    if (tampering !== undefined)
      evidenceByCluster.set(selectedClusterName, { ...NOTHING_STORED, operations: { tampering } });
  }
  const readings = await mapReadableClusters(
    selectedClusters,
    async ({ cluster }) => {
      const stored = await readStoredEvidence(
        cluster,
        clusterIdsWithChangeLog?.has(cluster.id) === true,
        options,
      );
      if (options.testsWritesAs !== undefined) await recordOpenDeletions(cluster, stored, now);
      const corruptDefinition = await describeCorruptDefinition(
        cluster,
        await readClusterDefinition(cluster),
      );
      return corruptDefinition === undefined ? stored : { ...stored, corruptDefinition };
    },
    (_, { message }) => ({ ...NOTHING_STORED, refusedObject: message }),
  );
  for (const [index, { name }] of selectedClusters.entries()) evidenceByCluster.set(name, readings[index]!);
  const testedCluster = selectedClusters.find(
    (_, index) => readings[index]!.refusedObject === undefined,
  )?.cluster;
  return assessStore(store, evidenceByCluster, testedCluster, options);
}

/** @param testedCluster receives the test write */
export async function assessStore(
  store: Store,
  evidenceByCluster: ReadonlyMap<string, StoredEvidence>,
  testedCluster: Cluster | undefined,
  options: StatusOptions,
): Promise<StoreStatus> {
  const { now, previous, testsWritesAs } = options;
  const { url } = store.storage;
  // A caller that names a cluster or an RPO expects backups, whatever the store says.
  const honoursRetirement =
    options.cluster === undefined && resolveEvidencePolicy({}, options.overrides).policy.rpoMs === undefined;
  const clusterEvidenceList = Array.from(evidenceByCluster, ([name, storedEvidence]) => ({
    ...toClusterEvidence(name, url, storedEvidence, options),
    isRetired: honoursRetirement && storedEvidence.retiredAt !== undefined,
  }));
  const storeEvidence = {
    name: url,
    isEmpty: clusterEvidenceList.length === 0,
    leftOut: [...evidenceByCluster].flatMap(([cluster, { corruptDefinition }]) =>
      corruptDefinition === undefined
        ? []
        : {
            cluster,
            message: `The definition of ${cluster} cannot be read: ${corruptDefinition}`,
            isCorrupt: true as const,
          },
    ),
    oldKeys: clusterEvidenceList.flatMap(({ name, policy }) => {
      const stored = evidenceByCluster.get(name)!;
      const retiresAt = stored.oldKeyRetiresAt ?? stored.ownKeyRetiresAt;
      const expectsBackups =
        stored.retiredAt === undefined && stored.isReplica !== true && policy.isSuspended !== true;
      // A reader that needs a newer key does not see the last backup.
      return retiresAt !== undefined && expectsBackups && stored.needsNewerKey !== true
        ? { cluster: name, retiresAt }
        : [];
    }),
    harmfulRules: (await findHarmfulRules(store.storage))?.flatMap((rule) =>
      rule.isFatal ? rule.message : [],
    ),
    locks: [...evidenceByCluster].flatMap(([cluster, { expiringLock, retiredAt }]) =>
      expiringLock && !(honoursRetirement && retiredAt) ? { cluster, ...expiringLock } : [],
    ),
  };
  const judge = (evidence: StoreEvidence): ProblemList =>
    listProblems({ clusters: clusterEvidenceList, stores: [evidence] }, { now, previous });
  let problemList = judge(storeEvidence);
  const rejectedWrite =
    testsWritesAs &&
    testedCluster &&
    (await findRejectedWrite(testedCluster, problemList.problems, testsWritesAs === 'backup-host'));
  if (rejectedWrite !== undefined)
    problemList = judge({
      ...storeEvidence,
      ...rejectedWrite,
      // That error already says that the host's key is retired.
      ...(rejectedWrite.error?.code === 'key.ended' && { oldKeys: [] }),
    });
  return {
    problemList,
    clusters: clusterEvidenceList.map((evidence): ClusterState => {
      const storedEvidence = evidenceByCluster.get(evidence.name)!;
      return {
        ...storedEvidence,
        cluster: evidence.name,
        ageMs: storedEvidence.restorable && +now - Date.parse(storedEvidence.restorable.time),
        rpoMs: evidence.policy.rpoMs,
        state: getRpoState(problemList, evidence.name),
        drillState: getDrillState(problemList, evidence),
        follower: evidence.follower,
        backupsExpireAt: evidence.backupsExpireAt,
        health: assessHealth(problemList, evidence),
      };
    }),
  };
}

/** For one cluster that is expected to have a follower, the listings that its evidence needs anyway give the answer. */
async function findClustersWithChangeLog(
  clusters: readonly Cluster[],
  now: Date,
): Promise<ReadonlySet<string> | undefined> {
  const [cluster] = clusters;
  if (cluster === undefined) return undefined;
  if (
    clusters.length === 1 &&
    cluster.store.memo !== undefined &&
    (await readPolicy(cluster)).policy?.maxLagMs !== undefined
  ) {
    const sinceMs = +now - DETECTION_PERIOD_MS - MASS_DELETION_HISTORY_MS - SKEW_MS;
    const segments = (await ignoreObjectError(listSegmentObjects(cluster, { sinceMs }))) ?? [];
    if (segments.length > 0) return new Set([cluster.id]);
  }
  return listClustersWithChangeLog(cluster.store);
}

/** Returns the named cluster, if the store has it, without reading the others. Without a name, it returns all. */
async function selectStoredClusters(
  store: Store,
  ring: KeyRing,
  name: string | undefined,
): ReturnType<typeof listClusters> {
  if (name === undefined)
    return [...(await listClusters(store, ring)), ...(await listDeletedClusters(store, ring))].sort((a, b) =>
      a.name < b.name ? -1 : 1,
    );
  const cluster = withReadMemo(clusterByName(store, ring, name));
  const { configs, snapshots } = await listClusterObjects(cluster);
  return configs.length + snapshots.length === 0 ? [] : [{ name, cluster }];
}

/** The open problems of a store that cannot be opened. Those of the previous list stay open. */
export function listProblemsOfUnavailableStore(
  url: string,
  error: Failure,
  { cluster, now, previous }: StatusOptions,
): ProblemList {
  const clusters =
    cluster === undefined ? [] : [{ name: cluster, store: url, policy: {}, backups: undefined }];
  const storeEvidence = {
    name: url,
    error,
    hasUnknownClusters: cluster === undefined,
    undecided: PROBLEM_CODES,
  };
  return listProblems({ clusters, stores: [storeEvidence] }, { now, previous });
}
