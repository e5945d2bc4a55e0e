import {
  type JobQueue,
  type LastRuns,
  type MaintenanceJob,
  type MaintenanceQueue,
  QUEUE_POLICIES,
  STORE_TASKS,
  type StoreTask,
  addUniqueJob,
  lastRuns,
  maintenanceQueue,
  parseJobFailure,
  recordFailedRun,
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
import { Inject, Injectable } from '@nestjs/common';
import { type Job, type Worker } from 'bullmq';
import { runScheduledCheck } from './check-store.ts';
import { executePinOrAcceptOrder } from './execute-pin-or-accept-order.ts';
import { applyRetentionAndPrune } from './prune-store.ts';

const SCHEDULE_INTERVAL_MS = 60_000;
const DAY_MS = 24 * 3_600_000;
/** A failed task is retried after this time at the latest. */
const RETRY_FAILED_AFTER_MS = 3_600_000;
/** A full store is pruned this often, because its backups wait for the space. */
const FULL_STORE_PRUNE_MS = 15 * 60_000;

/** Processes the `keeping.<store>` queues, and queues the prunes and checks that are due. Each task has a fixed job id, so any number of replicas run it once. */
@Injectable()
export class MaintenanceProcessor extends QueueProcessor {
  readonly #queues = openPerStoreQueues(this.boot, ({ store }) => maintenanceQueue(store));
  /** The stores whose missing key file has been logged. */
  readonly #storesWarnedOfMissingKey = new Set<string>();
  #scheduler: Background | undefined;

  constructor(@Inject(BOOT) boot: Boot) {
    super(boot);
  }

  async process(job: Job<MaintenanceJob, unknown>, signal: AbortSignal): Promise<unknown> {
    const { store, task, order: signedPinOrAcceptOrder } = job.data;
    try {
      if (task === 'prune') return await applyRetentionAndPrune(this.boot, store, signal);
      if (task === 'check') return await runScheduledCheck(this.boot, job, signal);
      await executePinOrAcceptOrder(this.boot, store, task, signedPinOrAcceptOrder!, signal);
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
        for (const store of storesToServe)
          if (!store.maintenance.paused) await this.#scheduleStoreMaintenance(store);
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
      worker.on('failed', (job) => void logAndRecordFinalTaskFailure(this.boot, job));
      return worker;
    });
  }

  protected async close(): Promise<void> {
    await this.#scheduler?.stop();
    await this.#queues.close();
  }

  async #scheduleStoreMaintenance(store: StoreConfig): Promise<void> {
    const { log, redis, stores } = this.boot;
    if (stores.hasKeyFor(store.name, 'keep')) {
      this.#storesWarnedOfMissingKey.delete(store.name);
      const isStoreFull = (await new FullStores(redis).get(store.name)) !== undefined;
      await queueDueTasks(
        this.#queues.getQueue(store.name),
        store,
        await lastRuns(redis, store.name),
        isStoreFull,
      );
    } else if (!this.#storesWarnedOfMissingKey.has(store.name)) {
      this.#storesWarnedOfMissingKey.add(store.name);
      log.warn('A store is neither pruned nor checked, because its key file is missing.', {
        store: store.name,
        advice: `Mount the file that stores.${store.name}.maintenanceKeyFile names.`,
      });
    }
  }
}

async function queueDueTasks(
  queue: JobQueue<MaintenanceQueue>,
  { name: store, maintenance }: StoreConfig,
  lastTaskRuns: LastRuns,
  isStoreFull: boolean,
): Promise<void> {
  const pruneIntervalMs = Math.min(maintenance.pruneEvery, isStoreFull ? FULL_STORE_PRUNE_MS : Infinity);
  const intervalByTask: Record<StoreTask, number> = { prune: pruneIntervalMs, check: DAY_MS };
  const now = Date.now();
  for (const task of STORE_TASKS) {
    const [lastSuccess, lastFailure] = [lastTaskRuns[task], lastTaskRuns.failed[task]];
    const dueAt = lastFailure
      ? Date.parse(lastFailure.finishedAt) + Math.min(intervalByTask[task], RETRY_FAILED_AFTER_MS)
      : Date.parse(lastSuccess?.startedAt ?? '1970-01-01') + intervalByTask[task];
    if (now >= dueAt) await addUniqueJob(queue, task, { version: 1, store, task });
  }
}

/** Logs a job's final failure, and records it if the job was a prune or a check. */
async function logAndRecordFinalTaskFailure(
  { log, redis }: Pick<Boot, 'log' | 'redis'>,
  job: Job<MaintenanceJob, unknown> | undefined,
): Promise<void> {
  const error = job?.finishedOn === undefined ? undefined : parseJobFailure(job);
  if (job === undefined || error === undefined) return;
  const { store, task } = job.data;
  log.warn('A maintenance task failed.', { store, task, error });
  const isScheduledTask = (each: string): each is StoreTask =>
    (STORE_TASKS as readonly string[]).includes(each);
  if (!isScheduledTask(task)) return;
  const [startedAt, finishedAt] = [job.processedOn ?? job.timestamp, job.finishedOn!].map((ms) =>
    new Date(ms).toISOString(),
  );
  try {
    await recordFailedRun(redis, store, task, { startedAt: startedAt!, finishedAt: finishedAt!, error });
  } catch (cause) {
    log.warn('Could not record the failed task in Redis.', { store, task, error: cause });
  }
}
