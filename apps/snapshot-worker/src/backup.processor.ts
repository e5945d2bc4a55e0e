import { mkdirSync } from 'node:fs';
import {
  type BackupJob,
  type BackupResult,
  CHUNKS_QUEUE,
  Staging,
  backupsQueue,
  openQueue,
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
import { type BackupContext } from './context.ts';
import { processBackup } from './process-backup.ts';

/** Processes the `backups.<store>` queues. Each store has its own worker, so an unresponsive store does not block the others. */
@Injectable()
export class BackupProcessor extends QueueProcessor {
  readonly #copies: CopyQueues;
  readonly #context: BackupContext;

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

  process(job: Job<BackupJob, BackupResult>, token: string, signal: AbortSignal): Promise<BackupResult> {
    return processBackup(this.#context, job, token, signal);
  }

  protected startWorkers(): Worker[] {
    const { config, log, stores } = this.boot;
    const { concurrency, stores: storeNames = stores.names } = config.workers.snapshot;
    const { spoolFolder } = config.limits;
    if (spoolFolder !== undefined) mkdirSync(spoolFolder, { recursive: true, mode: 0o700 });
    return storeNames.map((store) => {
      const queueName = backupsQueue(store);
      log.info('Running backups for a store.', { store, queue: queueName });
      const worker = startQueueWorker<typeof queueName, BackupResult>(
        this.boot,
        queueName,
        concurrency,
        (job, token, signal) => this.process(job, token, signal),
      );
      worker.on('completed', (job) => void this.#freeStagedChunksAndJobs(job));
      worker.on('failed', (job) => {
        // A job without `finishedOn` will be retried.
        if (job?.finishedOn !== undefined) void this.#freeStagedChunksAndJobs(job);
      });
      return worker;
    });
  }

  protected async close(): Promise<void> {
    await Promise.all([this.#context.chunks.close(), this.#copies.close()]);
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
