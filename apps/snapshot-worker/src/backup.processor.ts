import { mkdirSync } from 'node:fs';
import {
  type BackupJob,
  type BackupResult,
  CHUNKS_QUEUE,
  type JobQueue,
  Staging,
  backupsQueue,
  openQueue,
  setConcurrency,
} from '@etcd-kloset/jobs/internal';
import {
  BOOT,
  type Boot,
  type CopyQueues,
  QueueProcessor,
  openCopyQueues,
  getStagingLimits,
  startQueueWorker,
} from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type Job, type Worker } from 'bullmq';
import { BackupSlots } from './backup-slots.ts';
import { type BackupContext } from './context.ts';
import { processBackup } from './process-backup.ts';
import { createStarvationGuard, deprioritizeRetry } from './queue-order.ts';

/** Processes the `backups.<store>` queues. Each store has its own worker, so an unresponsive store does not block the others. */
@Injectable()
export class BackupProcessor extends QueueProcessor {
  readonly #copies: CopyQueues;
  readonly #context: Omit<BackupContext, 'slots'>;
  readonly #backupQueues: Pick<JobQueue, 'close'>[] = [];

  constructor(@Inject(BOOT) boot: Boot) {
    super(boot);
    const { config, log, metrics, redis, registry, stores, telemetry } = boot;
    this.#copies = openCopyQueues(boot);
    this.#context = {
      copies: this.#copies,
      config,
      log,
      metrics,
      redis,
      registry,
      stores,
      telemetry,
      staging: new Staging(redis, getStagingLimits(config)),
      chunks: openQueue(redis, CHUNKS_QUEUE, {
        telemetry: telemetry.bullmq,
        onError: (error) => log.warn('A queue reported an error.', { queue: CHUNKS_QUEUE, error }),
      }),
    };
  }

  protected startWorkers(): Worker[] {
    const { config, log, redis, stores } = this.boot;
    const { concurrency, stores: storeNames = stores.names } = config.workers.snapshot;
    const { spoolFolder } = config.limits;
    if (spoolFolder !== undefined) mkdirSync(spoolFolder, { recursive: true, mode: 0o700 });
    return storeNames.map((store) => {
      const queueName = backupsQueue(store);
      log.info('Running backups for a store.', { store, queue: queueName });
      const warn = (error: unknown): void =>
        log.warn('A queue reported an error.', { queue: queueName, error });
      const queue = openQueue(redis, queueName, { onError: warn });
      this.#backupQueues.push(queue);
      const preventStarvation = createStarvationGuard(queue);
      const slots = new BackupSlots(concurrency, (jobs) => setConcurrency(worker, jobs));
      const worker: Worker<BackupJob, BackupResult> = startQueueWorker<typeof queueName, BackupResult>(
        this.boot,
        queueName,
        concurrency,
        async (job, token, signal) => {
          await preventStarvation(job).catch(warn);
          return processBackup({ ...this.#context, slots }, job, token, signal);
        },
      );
      worker.on('completed', (job) => void this.#freeStagedChunksAndJobs(job));
      worker.on('failed', (job) => {
        // A job without `finishedOn` will be retried.
        if (job?.finishedOn !== undefined) void this.#freeStagedChunksAndJobs(job);
        else if (job !== undefined) deprioritizeRetry(job).catch(warn);
      });
      return worker;
    });
  }

  protected async close(): Promise<void> {
    await Promise.all(
      [this.#context.chunks, this.#copies, ...this.#backupQueues].map((queue) => queue.close()),
    );
    this.#context.staging.close();
  }

  /** Frees the staged chunks of a finished backup and removes their jobs. If this worker dies first, the API frees them. */
  async #freeStagedChunksAndJobs(job: Job<BackupJob, BackupResult>): Promise<void> {
    const { backup: backupId, attempt: attemptId } = job.data;
    try {
      if (attemptId !== undefined) await this.#context.staging.endAttempt(backupId, attemptId);
      await job.removeUnprocessedChildren();
    } catch (error) {
      this.boot.log.warn('Could not clean up after a backup.', { backup: backupId, error });
    }
  }
}
