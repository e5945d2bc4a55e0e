import {
  type CopyJob,
  type CopyResult,
  type RedisHandle,
  copiesQueue,
  emitOnce,
  parseJobFailure,
} from '@etcd-kloset/jobs/internal';
import {
  BOOT,
  type Boot,
  type CopyQueues,
  type Logger,
  QueueProcessor,
  openCopyQueues,
  startQueueWorker,
} from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type Job, type Worker } from 'bullmq';
import { listServedReplicationTargets } from '../served-stores.ts';
import { type CopyContext, replicateSnapshot } from './replicate-snapshot.ts';

/** Processes the `copies.<kind>.<store>` queues. Each target has its own worker, so an unresponsive target does not block the others. */
@Injectable()
export class CopyProcessor extends QueueProcessor {
  readonly #queues: CopyQueues;
  readonly #context: CopyContext;

  constructor(@Inject(BOOT) boot: Boot) {
    super(boot);
    const { config, log, metrics, redis, stores } = boot;
    this.#queues = openCopyQueues(boot);
    this.#context = {
      log,
      metrics,
      queues: this.#queues,
      redis,
      stores,
      config: config.stores,
      warned: new Set(),
    };
  }

  process(job: Job<CopyJob, CopyResult>, signal: AbortSignal): Promise<CopyResult> {
    return replicateSnapshot(this.#context, job, signal);
  }

  protected startWorkers(): Worker[] {
    const { config, log, redis } = this.boot;
    return listServedReplicationTargets(config).map(({ name: store, kind: storageKind }) => {
      const queueName = copiesQueue({ kind: storageKind, store });
      log.info('Replicating snapshots into a store.', { store, queue: queueName });
      const worker = startQueueWorker<typeof queueName, CopyResult>(
        this.boot,
        queueName,
        config.workers.storage.copies,
        (job, _token, signal) => this.process(job, signal),
      );
      worker.on('failed', (job) => void emitCopyFailed(redis, log, job));
      return worker;
    });
  }

  protected close(): Promise<void> {
    return this.#queues.close();
  }
}

/** Emits `copy.failed` after the last attempt. If this worker dies first, the API emits it. */
async function emitCopyFailed(
  redis: RedisHandle,
  log: Pick<Logger, 'warn'>,
  job: Job<CopyJob, unknown> | undefined,
): Promise<void> {
  // A job without `finishedOn` will be retried.
  const error = job?.finishedOn === undefined ? undefined : parseJobFailure(job);
  if (job === undefined || error === undefined) return;
  const { cluster, to: store, from, snapshot } = job.data;
  try {
    await emitOnce(redis, 'copy.failed', { cluster, store, from, snapshot, error });
  } catch (cause) {
    log.warn('A snapshot copy failed, and the event that reports this could not be emitted yet.', {
      store,
      snapshot,
      error: cause,
    });
  }
}
