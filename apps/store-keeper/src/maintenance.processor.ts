import {
  type MaintenanceJob,
  QUEUE_POLICIES,
  addUniqueJob,
  maintenanceQueue,
  parseJobFailure,
} from '@etcd-kloset/jobs/internal';
import {
  BOOT,
  type Background,
  type Boot,
  FullStores,
  QueueProcessor,
  type StoreConfig,
  isStoreOutage,
  startBackgroundLoop,
  recordOutageAndGetDeadline,
  makeOutageRetryableUntil,
  openPerStoreQueues,
  startQueueWorker,
} from '@etcd-kloset/platform';
import { STORAGE_BACKENDS } from '@etcd-kloset/storage/backends';
import { type Executor } from '@etcd-kloset/tasks';
import { DAY_MS } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { type Job, type Worker } from 'bullmq';
import { executePinOrAcceptOrder } from './execute-pin-or-accept-order.ts';
import { maintainStore, type ScheduledJob } from './maintain-store.ts';
import { recordJobFailure } from './record-job-failure.ts';
import { recordTotals } from './record-totals.ts';

const SCHEDULE_INTERVAL_MS = 60_000;
/** A failed task is retried after this time at the latest. */
const RETRY_FAILED_AFTER_MS = 3_600_000;
/** A full store is pruned this often, because its backups wait for the space. */
const FULL_STORE_PRUNE_MS = 15 * 60_000;

/** Processes the `keeping.<store>` queues, and queues the jobs that run the due tasks. Each has a fixed job id, so any number of replicas run it once. */
@Injectable()
export class MaintenanceProcessor extends QueueProcessor {
  readonly #queues = openPerStoreQueues(this.boot, ({ store }) => maintenanceQueue(store));
  /** The stores whose missing key file has been logged. */
  readonly #storesWarnedOfMissingKey = new Set<string>();
  readonly #locksExtendedAtMs = new Map<string, number>();
  readonly #startedAtMs = Date.now();
  #scheduler: Background | undefined;

  constructor(@Inject(BOOT) boot: Boot) {
    super(boot);
  }

  async process(job: Job<MaintenanceJob, unknown>, signal: AbortSignal): Promise<unknown> {
    const { store, task, order: signedPinOrAcceptOrder } = job.data;
    try {
      if (task === 'prune' || task === 'check' || task === 'locks') {
        // A check that is retried keeps its start, because the retry skips the clusters that it has finished.
        const startedAt = new Date(task === 'check' ? job.timestamp : Date.now()).toISOString();
        const clusters = await maintainStore(this.boot, {
          store,
          job: task,
          executor: this.#describeExecutor(job, task),
          locksExtendedAtMs: this.#locksExtendedAtMs,
          signal,
        });
        return await recordTotals(this.boot, { store, job: task, startedAt, clusters });
      }
      await executePinOrAcceptOrder(
        this.boot,
        store,
        task,
        signedPinOrAcceptOrder!,
        signal,
        job.data.requestedBy,
      );
    } catch (error) {
      if (!isStoreOutage(error)) throw error;
      throw makeOutageRetryableUntil(
        error,
        await recordOutageAndGetDeadline(job, this.boot.config.limits.storeOutage),
      );
    }
    // Accepting a cluster's snapshots resumes retention, so prune now instead of at the next scheduled time.
    if (task === 'accept')
      await addUniqueJob(this.#queues.getQueue(store), 'prune', { version: 1, store, task: 'prune' });
    return undefined;
  }

  protected startWorkers(): Worker[] {
    const { config, log, shutdownController, stores } = this.boot;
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
    const scheduler = startBackgroundLoop(
      { name: 'maintenance schedule', log, everyMs: SCHEDULE_INTERVAL_MS },
      async () => {
        for (const store of storesToServe) await this.#scheduleStoreMaintenance(store);
      },
    );
    this.#scheduler = scheduler;
    shutdownController.asked.addEventListener('abort', () => void scheduler.stop());
    return storesToServe.map(({ name: store }) => {
      const queueName = maintenanceQueue(store);
      log.info('Maintaining a store.', { store, queue: queueName });
      const worker = startQueueWorker<typeof queueName, unknown>(
        this.boot,
        queueName,
        QUEUE_POLICIES.keeping.concurrency,
        (job, _token, signal) => this.process(job, signal),
      );
      worker.on('failed', (job) => void this.#recordFinalFailure(job));
      return worker;
    });
  }

  protected async close(): Promise<void> {
    await this.#scheduler?.stop();
    await this.#queues.close();
  }

  /** This also covers a job that BullMQ gave up because it kept losing its worker. */
  async #recordFinalFailure(job: Job<MaintenanceJob, unknown> | undefined): Promise<void> {
    const error = job?.finishedOn === undefined ? undefined : parseJobFailure(job);
    if (job === undefined || error === undefined) return;
    const { store, task } = job.data;
    this.boot.log.warn('A maintenance task failed.', { store, task, error });
    if (task !== 'prune' && task !== 'check') return;
    await recordJobFailure(this.boot, store, task, this.#describeExecutor(job, task), {
      startedAt: new Date(job.processedOn ?? job.timestamp).toISOString(),
      finishedAt: new Date(job.finishedOn!).toISOString(),
      error,
    });
  }

  #describeExecutor(
    { data, timestamp, attemptsStarted }: Job<MaintenanceJob, unknown>,
    task: ScheduledJob,
  ): Executor {
    const store = this.boot.stores.config(data.store);
    const { pruneEvery, checkWithin } = store.maintenance;
    // A requested job runs for every cluster, and its retry skips those that it has finished.
    const requestedAtMs = attemptsStarted > 1 ? timestamp : Infinity;
    const restartedAtMs = task === 'prune' ? this.#startedAtMs : 0;
    return {
      looksEveryMs: getJobIntervals(store)[task],
      defaults: { pruneEveryMs: pruneEvery, checkWithinMs: checkWithin },
      configuredAtMs: data.onlyDue === true ? restartedAtMs : requestedAtMs,
    };
  }

  async #scheduleStoreMaintenance(store: StoreConfig): Promise<void> {
    const { log, redis, stores } = this.boot;
    if (stores.hasKeyFor(store.name, 'keep')) {
      this.#storesWarnedOfMissingKey.delete(store.name);
      const isStoreFull = (await new FullStores(redis).get(store.name)) !== undefined;
      for (const [task, intervalMs] of Object.entries(getJobIntervals(store)) as [ScheduledJob, number][]) {
        // Locks are extended even while maintenance is paused, because they would otherwise expire.
        if (task === 'locks' ? !STORAGE_BACKENDS[store.kind].isBucket : store.maintenance.paused) continue;
        const isUrgent = task === 'prune' && isStoreFull;
        const waitMs = Math.min(intervalMs, isUrgent ? FULL_STORE_PRUNE_MS : Infinity);
        await addUniqueJob(
          this.#queues.getQueue(store.name),
          task,
          { version: 1, store: store.name, task, onlyDue: !isUrgent },
          ({ timestamp, finishedOn = 0 }, state) =>
            Date.now() <
            (state === 'failed' ? finishedOn + Math.min(waitMs, RETRY_FAILED_AFTER_MS) : timestamp + waitMs),
        );
      }
    } else if (!this.#storesWarnedOfMissingKey.has(store.name)) {
      this.#storesWarnedOfMissingKey.add(store.name);
      log.warn('A store is neither pruned nor checked, because its key file is missing.', {
        store: store.name,
        advice: `Mount the file that stores.${store.name}.maintenanceKeyFile names.`,
      });
    }
  }
}

/** How often each job looks for the clusters whose task is due, as the timers of `setup` do. */
function getJobIntervals({ maintenance }: StoreConfig): Record<ScheduledJob, number> {
  return { locks: DAY_MS / 4, prune: maintenance.pruneEvery, check: DAY_MS };
}
