import { CHUNKS_QUEUE, type SealJob, Staging, putsQueue } from '@etcd-kloset/jobs/internal';
import {
  BOOT,
  type Boot,
  QueueProcessor,
  getStagingLimits,
  openPerStoreQueues,
  startQueueWorker,
} from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type Job, type Worker } from 'bullmq';
import {
  type EncryptionContext,
  type EncryptionResult,
  encryptChunkAndQueuePut,
  createSharedThreadPool,
} from './encrypt-chunk.ts';

/** Processes the `chunks` queue. */
@Injectable()
export class EncryptionProcessor extends QueueProcessor {
  readonly #context: EncryptionContext;

  constructor(@Inject(BOOT) boot: Boot) {
    super(boot);
    const { config, metrics, redis, stores } = boot;
    this.#context = {
      metrics,
      redis,
      stores,
      queues: openPerStoreQueues(boot, putsQueue),
      staging: new Staging(redis, getStagingLimits(config)),
      storeOutageMs: config.limits.storeOutage,
      threads: createSharedThreadPool(config.workers.chunk.concurrency),
    };
  }

  process(job: Job<SealJob>, signal: AbortSignal): Promise<EncryptionResult> {
    return encryptChunkAndQueuePut(this.#context, job, signal);
  }

  protected startWorkers(): Worker[] {
    // One more job than threads, so that the next chunk is fetched from Redis while all threads are busy.
    const concurrency = this.boot.config.workers.chunk.concurrency + 1;
    return [
      startQueueWorker(this.boot, CHUNKS_QUEUE, concurrency, (job, _token, signal) =>
        this.process(job, signal),
      ),
    ];
  }

  protected async close(): Promise<void> {
    const { threads, queues, staging } = this.#context;
    await Promise.all([threads.close(), queues.close()]);
    staging.close();
  }
}
