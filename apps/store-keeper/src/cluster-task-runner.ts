import {
  type ClusterTask,
  type ClusterTaskJob,
  type FailedRun,
  formatFailure,
  MaintenanceRound,
  recordForgottenSnapshots,
  removeStoppedCluster,
  reportChangedCluster,
  toJobFailure,
  toRedisError,
} from '@etcd-kloset/jobs/internal';
import { SharedReads } from '@etcd-kloset/kloset';
import {
  type Boot,
  isStoreOutage,
  makeOutageRetryableUntil,
  recordOutageAndGetDeadline,
} from '@etcd-kloset/platform';
import { type TaskRun } from '@etcd-kloset/tasks';
import { type Job, UnrecoverableError } from 'bullmq';
import {
  type ClusterCheck,
  type ClusterPrune,
  findJobError,
  logProblems,
  summarizeCheck,
  summarizePrune,
} from './cluster-results.ts';
import { ClusterMaintainer, type JobOptions, type MaintainedCluster } from './maintain-cluster.ts';
import { recordJobFailure } from './record-job-failure.ts';
import { FALLBACK_DELAY_MS, getRetryDelayMs, isTaskPaused, SCHEDULE_INTERVAL_MS } from './task-intervals.ts';

type TaskJob = Pick<Job<ClusterTaskJob, unknown>, 'data' | 'updateData' | 'processedOn'>;

/** Runs the jobs of the `tasks.<store>` queue, and tells the round how each has ended. */
export class ClusterTaskRunner {
  readonly #boot: Boot;
  readonly #maintainer: ClusterMaintainer;

  constructor(boot: Boot, store: string) {
    this.#boot = boot;
    this.#maintainer = new ClusterMaintainer(boot, store);
  }

  /** @throws the task's error. That of an outage is retryable for `limits.storeOutage` */
  async run(job: TaskJob, signal: AbortSignal, onRequest: () => void = () => undefined): Promise<void> {
    const { config, redis, stores } = this.#boot;
    const { store, task, folder } = job.data;
    const round = new MaintenanceRound(redis, store, task);
    const request = await round.readRequest(folder);
    if (request === undefined && isTaskPaused(stores.config(store), task))
      return round.endTurn(folder, { request, nextDelayMs: Infinity });
    const isForced = request !== undefined || (await round.hasFailed(folder));
    const sharedReads = task === 'prune' && !isForced ? new SharedReads() : undefined;
    const options = { request, isForced, onRequest, sharedReads, signal };
    if (sharedReads !== undefined) await this.#runAheadOfOwnJob(job.data, 'locks', options);
    const startedAt = new Date().toISOString();
    let maintained: MaintainedCluster;
    try {
      maintained = await this.#maintainer.maintain(job.data, options);
    } catch (error) {
      if (signal.aborted || toRedisError(error) !== undefined) throw error;
      if (isStoreOutage(error)) {
        const deadlineMs = await recordOutageAndGetDeadline(job, config.limits.storeOutage);
        if (Date.now() < deadlineMs) throw makeOutageRetryableUntil(error, deadlineMs);
      }
      await this.fail(job.data, describeFailure(startedAt, error));
      throw toFinalError(error);
    }
    const error = await this.#endTurn(job.data, maintained, request, startedAt);
    if (sharedReads !== undefined) await this.#runAheadOfOwnJob(job.data, 'check', options);
    if (error !== undefined) throw toFinalError(error);
  }

  /**
   * Runs a due task whose own job is still waiting for {@link FALLBACK_DELAY_MS}. That job stays scheduled, because it
   * ends the cluster's turn. It also handles requests, earlier failures, and any error that prevents the task from starting.
   */
  async #runAheadOfOwnJob(pruneJob: ClusterTaskJob, task: ClusterTask, options: JobOptions): Promise<void> {
    const data = { ...pruneJob, task };
    const round = new MaintenanceRound(this.#boot.redis, data.store, task);
    const delayMs = await round.schedule.readUnqueuedDelayMs(data.folder);
    if (delayMs === undefined || delayMs > FALLBACK_DELAY_MS + SCHEDULE_INTERVAL_MS) return;
    if (await round.hasFailed(data.folder)) return;
    const startedAt = new Date().toISOString();
    const maintained = await this.#maintainer.maintain(data, options).catch((error: unknown) => {
      if (options.signal.aborted || toRedisError(error) !== undefined) throw error;
      return undefined;
    });
    if (maintained?.run === undefined) return;
    if (findJobError(maintained.run) === undefined) {
      const result = await this.#reportRun(data, maintained.name, maintained.run);
      if (result !== undefined) await round.addResult(result);
    } else await this.#endTurn(data, maintained, undefined, startedAt);
  }

  /** @returns the task's error */
  async #endTurn(
    data: ClusterTaskJob,
    maintained: MaintainedCluster,
    request: string | undefined,
    startedAt: string,
  ): Promise<ReturnType<typeof findJobError>> {
    const { redis, stores } = this.#boot;
    const { store, task, folder } = data;
    const { name, run } = maintained;
    const result = run && (await this.#reportRun(data, name, run));
    const error = run && findJobError(run);
    const failure = error && { ...describeFailure(startedAt, error), isStored: run.isStored };
    const nextDelayMs = failure ? getRetryDelayMs(stores.config(store), task) : maintained.nextDelayMs;
    await new MaintenanceRound(redis, store, task).endTurn(folder, { request, nextDelayMs, result, failure });
    return error;
  }

  /** Ends the turn of a job that could not run its task. */
  async fail(data: ClusterTaskJob, failure: FailedRun): Promise<void> {
    const { log, redis, stores } = this.#boot;
    const { store, task, folder, cluster = folder } = data;
    log.warn('A maintenance task failed for a cluster.', { store, cluster, task, error: failure.error });
    const isStored = await recordJobFailure(this.#boot, data, failure);
    const round = new MaintenanceRound(redis, store, task);
    await round.endTurn(folder, {
      request: await round.readRequest(folder),
      nextDelayMs: getRetryDelayMs(stores.config(store), task),
      failure: { ...failure, isStored },
    });
  }

  async #reportRun(
    { store, task, folder }: ClusterTaskJob,
    name: string,
    run: TaskRun,
  ): Promise<ClusterPrune | ClusterCheck | undefined> {
    const { log, metrics, redis } = this.#boot;
    if (task === 'locks') return undefined;
    await reportChangedCluster(redis, store, name);
    if (task === 'check') {
      if (run.checked !== undefined) logProblems(log, store, name, run.checked);
      return run.checked && summarizeCheck(name, run.checked);
    }
    const result = summarizePrune(name, run);
    await recordForgottenSnapshots(redis, store, folder, run.forgottenIds ?? []);
    if (result.freed.objects > 0) metrics.freedBytes.add(result.freed.bytes, { store });
    if (run.error === undefined && result.stopped.length === 0)
      await removeStoppedCluster(redis, store, name);
    return result;
  }
}

function describeFailure(startedAt: string, error: unknown): FailedRun {
  return { startedAt, finishedAt: new Date().toISOString(), error: toJobFailure(error) };
}

/** The schedule repeats a failed task, so the queue must not. */
function toFinalError(error: unknown): Error {
  return new UnrecoverableError(formatFailure(toJobFailure(error)));
}
