import {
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
import { ClusterMaintainer, type MaintainedCluster } from './maintain-cluster.ts';
import { recordJobFailure } from './record-job-failure.ts';
import { getRetryDelayMs, isTaskPaused } from './task-intervals.ts';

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
    const startedAt = new Date().toISOString();
    const describeFailure = (error: unknown): FailedRun => ({
      startedAt,
      finishedAt: new Date().toISOString(),
      error: toJobFailure(error),
    });
    const isForced = request !== undefined || (await round.hasFailed(folder));
    let maintained: MaintainedCluster;
    try {
      maintained = await this.#maintainer.maintain(job.data, { request, isForced, onRequest, signal });
    } catch (error) {
      if (signal.aborted || toRedisError(error) !== undefined) throw error;
      if (isStoreOutage(error)) {
        const deadlineMs = await recordOutageAndGetDeadline(job, config.limits.storeOutage);
        if (Date.now() < deadlineMs) throw makeOutageRetryableUntil(error, deadlineMs);
      }
      await this.fail(job.data, describeFailure(error));
      throw toFinalError(error);
    }
    const { name, run } = maintained;
    const result = run && (await this.#reportRun(job.data, name, run));
    const error = run && findJobError(run);
    const failure = error && { ...describeFailure(error), isStored: run.isStored };
    const nextDelayMs = failure ? getRetryDelayMs(stores.config(store), task) : maintained.nextDelayMs;
    await round.endTurn(folder, { request, nextDelayMs, result, failure });
    if (error !== undefined) throw toFinalError(error);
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

/** The schedule repeats a failed task, so the queue must not. */
function toFinalError(error: unknown): Error {
  return new UnrecoverableError(formatFailure(toJobFailure(error)));
}
