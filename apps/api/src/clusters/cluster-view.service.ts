import { type RedisHandle } from '@etcd-kloset/jobs/internal';
import {
  type Boot,
  BOOT,
  toConfiguredOverrides,
  type Principal,
  type RegisteredCluster,
  resolveTargetPolicy,
} from '@etcd-kloset/platform';
import { describePolicy, type SnapshotSummary } from '@etcd-kloset/kloset';
import { Inject, Injectable } from '@nestjs/common';
import { findCurrentBackup, describeJob } from '../backups/job-view.ts';
import { type JobView } from '../contract/routes/backups.ts';
import { type ClusterView } from '../contract/routes/clusters.ts';
import { ReadingsService } from '../store-index/readings.service.ts';
import { Queues } from '../queues/queues.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { listNextRuns } from '../schedules/due-times.ts';
import { RunHistoryService } from '../store-index/run-history.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { findIndexedCluster, findNewestClusterSnapshots } from '../store-index/store-state.ts';
import { findPublicAccess } from '../notifier/command-access.ts';
import { describeDefinition } from './definition-view.ts';
import { summarizeRecentHours } from './hourly-backup-summary.ts';
import { ProblemsService } from '../problems/problems.service.ts';
import {
  assessHealth,
  type CommandAccess,
  completeCommands,
  formatRollbackCommand,
  toTeamProblems,
  type ClusterEvidence,
  type ClusterReading,
  toSnapshotEvidence,
  getRpoState,
  hasProblem,
  isAwaitingFirstBackup,
  type ProblemList,
  toHealthDocument,
  resolveEvidencePolicy,
} from '@etcd-kloset/health';

const MASS_DELETION_SHOWN_MS = 24 * 3_600_000;

/** Builds the view of a cluster that the API returns: its definition and the status of its backups. */
@Injectable()
export class ClusterViewService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(Queues) private readonly queues!: Queues;
  @Inject(ProblemsService) private readonly problems!: ProblemsService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;
  @Inject(RunHistoryService) private readonly runHistory!: RunHistoryService;

  /** The cluster as this caller may see it. */
  async describe(principal: Principal, cluster: RegisteredCluster, now = new Date()): Promise<ClusterView> {
    return (await this.describeAll(principal, [cluster], now))[0]!;
  }

  async describeAll(
    principal: Principal,
    clusters: readonly RegisteredCluster[],
    now = new Date(),
  ): Promise<ClusterView[]> {
    const assessment = await this.problems.assessOpenProblems(clusters, now);
    const { problems } = assessment.problemList;
    const problemList = {
      ...assessment.problemList,
      problems: principal.clusters === undefined ? problems : toTeamProblems(problems),
    };
    return Promise.all(
      clusters.map(async (cluster, index) => ({
        ...describeDefinition(cluster, principal),
        status: await this.#readStatus(cluster, assessment.clusters[index]!, problemList, now),
      })),
    );
  }

  async #readStatus(
    cluster: RegisteredCluster,
    evidence: ClusterEvidence,
    problemList: ProblemList,
    now: Date,
  ): Promise<ClusterView['status']> {
    const storeState = this.storeIndex.get(cluster.store);
    const { reading } = this.readings.get(cluster);
    const { newest, newestVerified, verifiedUpTo, protectedUntil, lastDrill, lastLoggedDeletion } =
      reading?.stored ?? {};
    const policy =
      reading?.stored.policy &&
      resolveEvidencePolicy(
        reading.stored,
        toConfiguredOverrides(this.boot.config, cluster.store, cluster, { policy: reading.stored.policy }),
      ).policy;
    const { rpoMs } = evidence.policy;
    const { keepRetiredForMs } = resolveTargetPolicy(
      this.boot.config,
      cluster.store,
      undefined,
      reading?.stored ?? {},
    );
    const [nextRun] = listNextRuns(cluster, now, 1);
    const lastFailure = await this.#readFailureSinceLastSnapshot(cluster, newest);
    const findAccess = (store: string | undefined): CommandAccess =>
      findPublicAccess(this.boot, store, cluster.store);
    return {
      health: toHealthDocument(assessHealth(problemList, evidence), (problem) =>
        completeCommands(problem.remedy, problem, findAccess(problem.store)),
      ),
      rpoSeconds: rpoMs && Math.ceil(rpoMs / 1000),
      policy: policy && describePolicy(policy).map(([setting, value]) => ({ setting, value })),
      keepRetiredForSeconds: keepRetiredForMs && Math.ceil(keepRetiredForMs / 1000),
      backupsExpireAt: evidence.backupsExpireAt,
      verifiedUpTo,
      protectedUntil,
      newest: describeNewestSnapshot(newest, now),
      newestProven: describeNewestSnapshot(newestVerified, now),
      ...describeRpo(problemList, evidence),
      drill: lastDrill && {
        snapshot: lastDrill.snapshot,
        at: lastDrill.time,
        passed: lastDrill.passed,
        recoverySeconds: lastDrill.recoveryMs && lastDrill.recoveryMs / 1000,
        error: lastDrill.passed
          ? undefined
          : {
              code: lastDrill.code ?? 'drill.failed',
              message: lastDrill.message ?? 'No reason was recorded.',
            },
      },
      followed: await this.#readChangeLogStatus(
        cluster,
        reading,
        hasProblem(problemList, cluster.name, 'change-log.lagging'),
        now,
      ),
      failed: lastFailure,
      massDeletion:
        lastLoggedDeletion && +now - Date.parse(lastLoggedDeletion.until) <= MASS_DELETION_SHOWN_MS
          ? {
              ...lastLoggedDeletion,
              command: formatRollbackCommand(
                findAccess(cluster.store),
                cluster.name,
                lastLoggedDeletion.revisionBefore,
              ),
            }
          : undefined,
      recentHours:
        storeState?.scannedAt &&
        summarizeRecentHours(
          findIndexedCluster(storeState.clustersByFolder, cluster.name),
          evidence.lastFailure?.at,
          now,
        ),
      snapshots: evidence.backups && findNewestClusterSnapshots(storeState, cluster.name).snapshots,
      running: await this.#readUnfinishedJob(cluster),
      nextRun: nextRun?.toISOString(),
    };
  }

  async #readChangeLogStatus(
    { name, store, followSeconds, suspended }: RegisteredCluster,
    reading: ClusterReading | undefined,
    isLate: boolean,
    now: Date,
  ): Promise<ClusterView['status']['followed']> {
    if (suspended === true) return undefined;
    if (followSeconds === undefined) {
      const changeLog = reading?.stored.changeLog;
      if (changeLog?.follower === undefined || (changeLog.follower.nextRecordBy === undefined && !isLate))
        return undefined;
      const until = changeLog.follower.upToDateAt.toISOString();
      return {
        revision: changeLog.revision,
        until,
        behindSeconds: getAgeSeconds(until, reading!.checkedAt),
        late: isLate,
      };
    }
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

  async #readFailureSinceLastSnapshot(
    { name, store }: RegisteredCluster,
    newest: SnapshotSummary | undefined,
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

function describeNewestSnapshot(
  summary: SnapshotSummary | undefined,
  now: Date,
): ClusterView['status']['newest'] {
  if (summary === undefined) return undefined;
  const { id, time, proof, alarms } = toSnapshotEvidence(summary);
  return {
    id,
    time,
    revision: summary.revision,
    proof,
    alarms: alarms.length > 0 ? [...alarms] : undefined,
    ageSeconds: getAgeSeconds(time, now),
  };
}

/** Clock skew must not produce a negative age. */
function getAgeSeconds(time: string, now: Date): number {
  return Math.max(0, Math.floor((now.getTime() - Date.parse(time)) / 1000));
}

function describeRpo(
  problemList: ProblemList,
  { name, backups, isRetired, policy: { rpoMs } }: ClusterEvidence,
): Pick<ClusterView['status'], 'objective' | 'missedAt' | 'atRisk'> {
  if (rpoMs === undefined || isRetired === true) return { objective: 'none' };
  if (backups === undefined || isAwaitingFirstBackup(problemList, name)) return { objective: 'unknown' };
  const rpoState = getRpoState(problemList, name);
  if (rpoState === 'missing') return { objective: 'missed' };
  return {
    objective: rpoState === 'ok' ? 'met' : 'missed',
    missedAt: new Date(Date.parse(backups.restorable!.time) + rpoMs).toISOString(),
    atRisk: hasProblem(problemList, name, 'backup.due'),
  };
}
