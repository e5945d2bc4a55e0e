import {
  type ClusterTask,
  type ClusterTaskJob,
  clusterTasksQueue,
  formatFailure,
  type MaintenanceJob,
  maintenanceQueue,
  MaintenanceRound,
  parseJobFailure,
  QUEUE_POLICIES,
} from '@etcd-kloset/jobs/internal';
import {
  BOOT,
  type Boot,
  isStoreOutage,
  makeOutageRetryableUntil,
  openPerStoreQueues,
  QueueProcessor,
  recordOutageAndGetDeadline,
  type Rounds,
  startBackgroundLoop,
  startQueueWorker,
} from '@etcd-kloset/platform';
import { pollUntil } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { type Job, UnrecoverableError, type Worker } from 'bullmq';
import { ClusterTaskRunner } from './cluster-task-runner.ts';
import { executePinOrAcceptOrder } from './execute-pin-or-accept-order.ts';
import { MaintenanceScheduler } from './maintenance-scheduler.ts';
import { recordTotals } from './record-totals.ts';
import { SCHEDULE_INTERVAL_MS } from './task-intervals.ts';
import { withSlotFreedIfSilent } from './worker-slots.ts';

const REQUEST_POLL_MS = 250;

interface ServedStore {
  readonly scheduler: MaintenanceScheduler;
  readonly loop: Rounds;
}

/** Processes the requests in the `keeping.<store>` queues, and the tasks of single clusters in the `tasks.<store>` queues. */
@Injectable()
export class MaintenanceProcessor extends QueueProcessor {
  readonly #requestQueues = openPerStoreQueues(this.boot, ({ store }) => maintenanceQueue(store));
  readonly #taskQueues = openPerStoreQueues(this.boot, ({ store }) => clusterTasksQueue(store));
  readonly #loops: Rounds[] = [];

  constructor(@Inject(BOOT) boot: Boot) {
    super(boot);
  }

  protected startWorkers(): Worker[] {
    const { config, log, stores } = this.boot;
    const storesToServe = (config.workers.maintenance.stores ?? stores.names)
      .map((name) => stores.config(name))
      .filter(
        (store) => (store.maintenanceKeyFile ?? store.identityFile ?? store.passphraseFile) !== undefined,
      );
    if (storesToServe.length === 0) {
      log.warn('No store is maintained, because none has a maintenance key in the configuration.', {
        advice: 'Create one with `etcd-kloset keys maintenance`, and set stores.NAME.maintenanceKeyFile.',
      });
    }
    return storesToServe.flatMap(({ name }) => this.#serveStore(name));
  }

  protected async close(): Promise<void> {
    await Promise.all(this.#loops.map((loop) => loop.stop()));
    await Promise.all([this.#requestQueues.close(), this.#taskQueues.close()]);
  }

  #serveStore(store: string): Worker[] {
    const { log, shutdownController } = this.boot;
    const [requestQueueName, taskQueueName] = [maintenanceQueue(store), clusterTasksQueue(store)];
    log.info('Maintaining a store.', { store, queue: requestQueueName });
    const scheduler = new MaintenanceScheduler(this.boot, store, {
      requests: this.#requestQueues.getQueue(store),
      tasks: this.#taskQueues.getQueue(store),
    });
    const loop = startBackgroundLoop(
      { name: `maintenance schedule of ${store}`, log, everyMs: SCHEDULE_INTERVAL_MS },
      () => scheduler.advance(),
    );
    this.#loops.push(loop);
    shutdownController.asked.addEventListener('abort', () => void loop.stop());

    const requestWorker = startQueueWorker<typeof requestQueueName, unknown>(
      this.boot,
      requestQueueName,
      QUEUE_POLICIES.keeping.concurrency,
      (job, _token, signal) => this.#processRequest(job, { scheduler, loop }, signal),
    );
    requestWorker.on('failed', (job) => {
      if (job?.finishedOn === undefined) return;
      log.warn('A maintenance task failed.', { store, task: job.data.task, error: parseJobFailure(job) });
    });

    const runner = new ClusterTaskRunner(this.boot, store);
    const taskWorker: Worker<ClusterTaskJob, unknown> = startQueueWorker<typeof taskQueueName, unknown>(
      this.boot,
      taskQueueName,
      QUEUE_POLICIES.tasks.concurrency,
      (job, _token, signal) =>
        withSlotFreedIfSilent(taskWorker, (onRequest) => runner.run(job, signal, onRequest)),
    );
    for (const eventName of ['active', 'completed'] as const) taskWorker.on(eventName, () => loop.wake());
    taskWorker.on('failed', (job) => void this.#recordAbandonedJob(runner, job).finally(() => loop.wake()));
    return [requestWorker, taskWorker];
  }

  async #processRequest(
    job: Job<MaintenanceJob, unknown>,
    served: ServedStore,
    signal: AbortSignal,
  ): Promise<unknown> {
    const { store, task, order, requestedBy } = job.data;
    const request = `${job.id!} ${job.timestamp}`;
    const isOrder = task !== 'prune' && task !== 'check' && task !== 'locks';
    try {
      if (isOrder) await executePinOrAcceptOrder(this.boot, store, task, order!, signal, requestedBy);
      else await served.scheduler.survey();
    } catch (error) {
      if (!isStoreOutage(error)) throw error;
      throw makeOutageRetryableUntil(
        error,
        await recordOutageAndGetDeadline(job, this.boot.config.limits.storeOutage),
      );
    }
    if (!isOrder) return this.#runForAllClusters(store, task, request, served, signal);
    // Accepting a cluster's snapshots resumes retention, so prune now instead of at the next scheduled time.
    if (task === 'accept')
      await new MaintenanceRound(this.boot.redis, store, 'prune').requestOne(request, order!.folder);
    served.loop.wake();
    return undefined;
  }

  /** Waits while all workers run the task. @returns the totals @throws the failure of a cluster */
  async #runForAllClusters(
    store: string,
    task: ClusterTask,
    request: string,
    served: ServedStore,
    signal: AbortSignal,
  ): Promise<unknown> {
    const round = new MaintenanceRound(this.boot.redis, store, task);
    await round.requestAll(request);
    await pollUntil(
      async () => {
        served.loop.wake();
        return !(await round.hasOpenRequests());
      },
      { intervalMs: REQUEST_POLL_MS, signal },
    );
    const closed = await round.close(Number.MAX_SAFE_INTEGER);
    // Another request has closed the round, or Redis has lost it. Nothing shows that the task has succeeded.
    if (closed === undefined) {
      await served.scheduler.survey();
      return this.#runForAllClusters(store, task, request, served, signal);
    }
    const { totals, error } = await recordTotals(this.boot, store, task, closed);
    if (error !== undefined) throw new UnrecoverableError(formatFailure(error));
    return totals;
  }

  /** BullMQ gives up a job that keeps losing its worker, so the job cannot report that itself. */
  async #recordAbandonedJob(
    runner: ClusterTaskRunner,
    job: Job<ClusterTaskJob, unknown> | undefined,
  ): Promise<void> {
    const error = job?.finishedOn === undefined ? undefined : parseJobFailure(job);
    if (job === undefined || error?.code !== 'job.stalled') return;
    const startedAt = new Date(job.timestamp).toISOString();
    await runner
      .fail(job.data, { startedAt, finishedAt: new Date().toISOString(), error })
      .catch((cause: unknown) => this.boot.log.warn('Could not record a failed task.', { error: cause }));
  }
}
