import { setFlagsFromString } from 'node:v8';
import {
  drainWorker,
  type JobData,
  type JobProcessor,
  type KindOf,
  openWorker,
  type QueueName,
} from '@etcd-kloset/jobs/internal';
import type { BeforeApplicationShutdown, OnApplicationBootstrap } from '@nestjs/common';
import { type Job, type Worker } from 'bullmq';
import { type Boot, type ServiceName } from '../service/boot.ts';
import { runService } from '../service/run-service.ts';
import { type ModuleFactory } from '../service/start-service.ts';
import { withJobContext } from '../telemetry/job-telemetry.ts';

/**
 * Base class for a Nest provider that processes BullMQ jobs for as long as the application runs.
 *
 * When shutdown is requested, its workers stop taking jobs. Running jobs get the drain timeout, and then go back to their
 * queue. `close` runs last.
 */
export abstract class QueueProcessor implements OnApplicationBootstrap, BeforeApplicationShutdown {
  protected readonly boot: Boot;
  #workers: readonly Worker[] = [];
  #drained: Promise<unknown> | undefined;
  #closed: Promise<void> | undefined;

  constructor(boot: Boot) {
    this.boot = boot;
  }

  get workers(): readonly Worker[] {
    return this.#workers;
  }

  /** Starts the workers, normally with {@link startQueueWorker}. */
  protected abstract startWorkers(): readonly Worker[];

  /** Releases queues, threads and timers. It is called once, when no job is running any more. */
  protected abstract close(): Promise<void>;

  onApplicationBootstrap(): void {
    const { asked: stopSignal } = this.boot.shutdownController;
    if (stopSignal.aborted) return;
    this.#workers = this.startWorkers();
    for (const worker of this.#workers) monitorWorker(this.boot, worker);
    // Nest shuts modules down one after the other. The signal lets all of them drain at the same time.
    stopSignal.addEventListener('abort', () => void this.#drain());
  }

  async beforeApplicationShutdown(): Promise<void> {
    await this.#drain();
    await (this.#closed ??= this.close());
  }

  #drain(): Promise<unknown> {
    const { drain: drainTimeoutMs } = this.boot.config.limits;
    return (this.#drained ??= Promise.all(
      this.#workers.map((worker) => drainWorker(worker, drainTimeoutMs)),
    ));
  }
}

/**
 * Adds metrics for a worker's waiting times and retries, and a liveness check.
 *
 * @returns a function that removes the liveness check
 */
export function monitorWorker({ health, metrics, shutdownController }: Boot, worker: Worker): () => void {
  const { name: queueName } = worker;
  worker.on('active', (job: Job) => {
    // Measure only a job's first start. For a retry, or a job that resumes after its child jobs, the elapsed time was
    // not spent waiting for a free worker.
    if (job.attemptsStarted > 1 || job.processedOn === undefined) return;
    const dueAt = job.timestamp + (job.opts.delay ?? 0);
    metrics.jobWait.record(Math.max(0, job.processedOn - dueAt) / 1000, { queue: queueName });
  });
  worker.on('failed', (job) => {
    if (job !== undefined && job.finishedOn === undefined) metrics.jobRetries.add(1, { queue: queueName });
  });
  return health.registerLivenessCheck(`worker of ${queueName}`, () => {
    if (worker.isRunning() || shutdownController.asked.aborted) return Promise.resolve(undefined);
    return Promise.reject(new Error(`The worker of the queue ${queueName} has stopped.`));
  });
}

/** The entry point of a worker service. It exits the process. */
export async function runWorkerService(service: ServiceName, module: ModuleFactory): Promise<never> {
  // Keeping V8's young generation from growing saves a fifth of the memory at almost no cost in speed. V8
  // rereads the flag at every collection.
  setFlagsFromString('--semi-space-growth-factor=1');
  return runService(service, module);
}

/** Starts a BullMQ worker whose log lines identify the job. */
export function startQueueWorker<Name extends QueueName, Result>(
  { log, redis, telemetry }: Pick<Boot, 'log' | 'redis' | 'telemetry'>,
  queue: Name,
  concurrency: number,
  process: JobProcessor<Name, Result>,
): Worker<JobData[KindOf<Name>], Result> {
  return openWorker<Name, Result>(
    redis,
    queue,
    (job, token, signal) => withJobContext(log, job, () => process(job, token, signal)),
    {
      concurrency,
      telemetry: telemetry.bullmq,
      onError: (error) => log.warn('A queue worker reported an error.', { queue, error }),
    },
  );
}
