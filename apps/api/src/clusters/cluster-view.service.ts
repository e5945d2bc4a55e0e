import { type RedisHandle } from '@etcd-kloset/jobs/internal';
import {
  type Principal,
  type RegisteredCluster,
  hasRole,
  getEffectiveRpoSeconds,
} from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { findCurrentBackup, describeJob } from '../backups/job-view.ts';
import { type JobView } from '../contract/routes/backups.ts';
import { type ClusterView } from '../contract/routes/clusters.ts';
import { type SnapshotView } from '../contract/routes/snapshots.ts';
import { Queues } from '../queues/queues.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { listNextRuns } from '../schedules/due-times.ts';
import { RunHistoryService } from '../store-index/run-history.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { findIndexedCluster, findNewestClusterSnapshots } from '../store-index/store-state.ts';
import { describeAllowlistAndSecrets } from './connection-view.ts';
import { summarizeRecentHours } from './hourly-backup-summary.ts';
import { ProblemsService } from '../problems/problems.service.ts';
import {
  assessHealth,
  type ClusterEvidence,
  getRpoState,
  hasProblem,
  isAwaitingFirstBackup,
  type ProblemList,
  toHealthDocument,
} from '@etcd-kloset/health';

const MASS_DELETION_SHOWN_MS = 24 * 3_600_000;

/** Builds the view of a cluster that the API returns: its definition and the status of its backups. */
@Injectable()
export class ClusterViewService {
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(Queues) private readonly queues!: Queues;
  @Inject(ProblemsService) private readonly problems!: ProblemsService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(RunHistoryService) private readonly runHistory!: RunHistoryService;

  /** The cluster as this caller may see it. */
  async describe(principal: Principal, cluster: RegisteredCluster, now = new Date()): Promise<ClusterView> {
    const { name, store, endpoints, onlyEndpoints, schedule, labels } = cluster;
    const { proof: proofScope, requireProof, fullEverySeconds } = cluster;
    return {
      name,
      store,
      endpoints: [...endpoints],
      onlyEndpoints,
      ...describeAllowlistAndSecrets(cluster, principal),
      ...describeCredentials(cluster, hasRole(principal, 'admin')),
      schedule,
      objectiveSeconds: cluster.objectiveSeconds,
      followSeconds: cluster.followSeconds,
      labels,
      proof: proofScope,
      requireProof,
      fullEverySeconds,
      origin: cluster.origin,
      version: cluster.version,
      status: await this.#readStatus(cluster, now),
    };
  }

  async #readStatus(registered: RegisteredCluster, now: Date): Promise<ClusterView['status']> {
    const cluster = { ...registered, objectiveSeconds: getEffectiveRpoSeconds(registered) };
    const { problemList, clusters: evidencePerCluster } = await this.problems.assessOpenProblems(
      [registered],
      now,
    );
    const evidence = evidencePerCluster[0]!;
    // Read the store index after assessing the problems. Otherwise a scan of the store could finish in between, and the
    // response would call the cluster healthy but list no snapshot.
    const storeState = this.storeIndex.get(cluster.store);
    const {
      newest: newestSnapshot,
      newestProven: newestVerifiedSnapshot,
      snapshots: snapshotCount,
      findings: backupFindings,
    } = findNewestClusterSnapshots(storeState, cluster.name);
    const [nextRun] = listNextRuns(cluster, now, 1);
    const lastFailure = await this.#readFailureSinceLastSnapshot(cluster, newestSnapshot);
    return {
      health: toHealthDocument(assessHealth(problemList, evidence), ({ remedy }) => remedy),
      rpoSeconds: cluster.objectiveSeconds,
      verifiedUpTo: backupFindings?.verifiedUpTo ?? newestVerifiedSnapshot?.revision,
      newest: describeNewestSnapshot(newestSnapshot, now),
      newestProven: describeNewestSnapshot(newestVerifiedSnapshot, now),
      ...describeRpo(problemList, evidence),
      drill: await this.#readLastDrill(cluster),
      followed: await this.#readChangeLogStatus(
        cluster,
        hasProblem(problemList, cluster.name, 'change-log.lagging'),
        now,
      ),
      failed: lastFailure,
      massDeletion: await this.#readRecentMassDeletion(cluster, now),
      recentHours:
        storeState?.scannedAt &&
        summarizeRecentHours(
          findIndexedCluster(storeState.clustersByFolder, cluster.name),
          lastFailure?.at,
          now,
        ),
      snapshots: snapshotCount,
      running: await this.#readUnfinishedJob(cluster),
      nextRun: nextRun?.toISOString(),
    };
  }

  async #readLastDrill({ name, store }: RegisteredCluster): Promise<ClusterView['status']['drill']> {
    const drills = (await this.runHistory.readCached(store))?.drills.values() ?? [];
    const lastDrill = [...drills].find(({ cluster }) => cluster === name);
    if (lastDrill === undefined) return undefined;
    const { snapshot, at, passed, recoveryMs, error } = lastDrill;
    return {
      snapshot,
      at,
      passed,
      ...(recoveryMs === undefined ? {} : { recoverySeconds: recoveryMs / 1000 }),
      ...(error === undefined ? {} : { error }),
    };
  }

  async #readChangeLogStatus(
    { name, store, followSeconds }: RegisteredCluster,
    isLate: boolean,
    now: Date,
  ): Promise<ClusterView['status']['followed']> {
    if (followSeconds === undefined) return undefined;
    const changeLogStatus = (await this.runHistory.readCached(store))?.followed.get(name);
    if (changeLogStatus === undefined) return undefined;
    const { revision, until: storedUntilTime } = changeLogStatus;
    return {
      revision,
      until: storedUntilTime,
      behindSeconds: getAgeSeconds(storedUntilTime, now),
      late: isLate,
    };
  }

  async #readRecentMassDeletion(
    { name, store }: RegisteredCluster,
    now: Date,
  ): Promise<ClusterView['status']['massDeletion']> {
    const recordedDeletion = (await this.runHistory.readCached(store))?.massDeletions.get(name);
    if (recordedDeletion === undefined || +now - Date.parse(recordedDeletion.until) > MASS_DELETION_SHOWN_MS)
      return undefined;
    const { cluster: _, earlier: _earlier, ...massDeletionView } = recordedDeletion;
    return massDeletionView;
  }

  async #readFailureSinceLastSnapshot(
    { name, store }: RegisteredCluster,
    newest: SnapshotView | undefined,
  ): Promise<ClusterView['status']['failed']> {
    const lastFailure = (await this.runHistory.readCached(store))?.failedBackups.get(name);
    if (
      lastFailure === undefined ||
      (newest !== undefined && Date.parse(newest.time) > Date.parse(lastFailure.at))
    )
      return undefined;
    return { ...lastFailure.error, job: lastFailure.backup, at: lastFailure.at };
  }

  /** The cluster's unfinished backup. It is omitted while Redis is unavailable. */
  async #readUnfinishedJob({ name, store }: RegisteredCluster): Promise<JobView | undefined> {
    if (!this.redisMonitor.isAvailable()) return undefined;
    const queue = this.queues.backups.get(store);
    const job = queue && (await findCurrentBackup(this.redis, queue, store, name));
    const view = job && (await describeJob(this.redis, { job, queue }));
    return view?.finishedAt === undefined ? view : undefined;
  }
}

/** File paths reveal how a machine is set up, so only administrators see them. */
function describeCredentials(
  { tls, auth, attach: attachmentPaths }: RegisteredCluster,
  showFiles: boolean,
): Pick<ClusterView, 'tls' | 'auth' | 'attach'> {
  return {
    ...(attachmentPaths !== undefined && showFiles ? { attach: [...attachmentPaths] } : {}),
    ...(tls === undefined
      ? {}
      : {
          tls: {
            serverName: tls.serverName,
            insecureSkipVerify: tls.insecureSkipVerify,
            ...(showFiles ? { caFile: tls.caFile, certFile: tls.certFile, keyFile: tls.keyFile } : {}),
          },
        }),
    ...(auth === undefined
      ? {}
      : { auth: { user: auth.user, ...(showFiles ? { passwordFile: auth.passwordFile } : {}) } }),
  };
}

function describeNewestSnapshot(view: SnapshotView | undefined, now: Date): ClusterView['status']['newest'] {
  if (view === undefined) return undefined;
  const { id, time, revision, proof, alarms } = view;
  return { id, time, revision, proof, alarms, ageSeconds: getAgeSeconds(time, now) };
}

/** Clock skew must not produce a negative age. */
function getAgeSeconds(time: string, now: Date): number {
  return Math.max(0, Math.floor((now.getTime() - Date.parse(time)) / 1000));
}

function describeRpo(
  problemList: ProblemList,
  { name, backups, policy: { rpoMs } }: ClusterEvidence,
): Pick<ClusterView['status'], 'objective' | 'missedAt' | 'atRisk'> {
  if (rpoMs === undefined) return { objective: 'none' };
  if (backups === undefined || isAwaitingFirstBackup(problemList, name)) return { objective: 'unknown' };
  const rpoState = getRpoState(problemList, name);
  if (rpoState === 'missing') return { objective: 'missed' };
  return {
    objective: rpoState === 'ok' ? 'met' : 'missed',
    missedAt: new Date(Date.parse(backups.restorable!.time) + rpoMs).toISOString(),
    atRisk: hasProblem(problemList, name, 'backup.due'),
  };
}
