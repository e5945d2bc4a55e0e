import {
  backupsQueue,
  CHUNKS_QUEUE,
  copiesQueue,
  type CopiesQueue,
  clusterTasksQueue,
  type ClusterTasksQueue,
  drillsQueue,
  type DrillsQueue,
  type JobData,
  type JobProcessor,
  type JobQueue,
  maintenanceQueue,
  type MaintenanceQueue,
  type KindOf,
  openQueue,
  openWorker,
  putsQueue,
  type QueueName,
  type RedisHandle,
  REQUESTS_QUEUE,
  THAWS_QUEUE,
} from '@etcd-kloset/jobs/internal';
import { type Boot, PlatformError, monitorWorker, withJobContext } from '@etcd-kloset/platform';
import { type OnApplicationShutdown } from '@nestjs/common';
import { type Job, type Worker } from 'bullmq';
import { type WebhookQueues, openWebhookQueues } from './webhook-queues.ts';

export type CopyJobQueue = JobQueue<CopiesQueue>;
export type BackupsQueue = JobQueue<ReturnType<typeof backupsQueue>>;

/** Injection token for the queues of background tasks, whose commands wait while Redis is unavailable. */
export const BACKGROUND_QUEUES = Symbol('BACKGROUND_QUEUES');

/** The queues that the API reads and adds to. They share one connection. */
export class Queues implements OnApplicationShutdown {
  readonly requests: JobQueue<typeof REQUESTS_QUEUE>;
  readonly thaws: JobQueue<typeof THAWS_QUEUE>;
  readonly webhooks: WebhookQueues;
  /** The backup queues, by store name. */
  readonly backups: ReadonlyMap<string, BackupsQueue>;
  /** The copy queues, by the name of the store that gets the copies. */
  readonly copies: ReadonlyMap<string, CopyJobQueue>;
  /** The maintenance and drill queues, by store name. */
  readonly maintenance: ReadonlyMap<string, JobQueue<MaintenanceQueue>>;
  readonly clusterTasks: ReadonlyMap<string, JobQueue<ClusterTasksQueue>>;
  readonly drills: ReadonlyMap<string, JobQueue<DrillsQueue>>;
  /** The chunk and put queues. The API only inspects them. */
  readonly chunks: readonly JobQueue[];

  constructor(boot: Pick<Boot, 'config' | 'stores' | 'telemetry' | 'log'>, redis: RedisHandle) {
    const options = {
      telemetry: boot.telemetry.bullmq,
      onError: (error: Error) => boot.log.debug('A queue lost its connection to Redis.', { error }),
    };
    this.requests = openQueue(redis, REQUESTS_QUEUE, options);
    this.thaws = openQueue(redis, THAWS_QUEUE, options);
    this.webhooks = openWebhookQueues(boot.config, redis, options);
    this.backups = new Map(
      boot.stores.names.map((store) => [store, openQueue(redis, backupsQueue(store), options)]),
    );
    const replicationTargets = new Set(
      Object.values(boot.config.stores).flatMap(({ replicateTo }) => replicateTo),
    );
    this.copies = new Map(
      Array.from(replicationTargets, (store) => [
        store,
        openQueue(redis, copiesQueue({ store, kind: boot.stores.config(store).kind }), options),
      ]),
    );
    this.maintenance = new Map(
      boot.stores.names.map((store) => [store, openQueue(redis, maintenanceQueue(store), options)]),
    );
    this.clusterTasks = new Map(
      boot.stores.names.map((store) => [store, openQueue(redis, clusterTasksQueue(store), options)]),
    );
    this.drills = new Map(
      boot.stores.names.map((store) => [store, openQueue(redis, drillsQueue(store), options)]),
    );
    this.chunks = [
      openQueue(redis, CHUNKS_QUEUE, options),
      ...boot.stores.names.map((store) =>
        openQueue(redis, putsQueue({ store, kind: boot.stores.config(store).kind }), options),
      ),
    ];
  }

  async onApplicationShutdown(): Promise<void> {
    const perStoreQueues = [
      this.backups,
      this.copies,
      this.maintenance,
      this.clusterTasks,
      this.drills,
    ].flatMap((queues) => [...queues.values()]);
    await Promise.all(
      [this.requests, this.thaws, this.webhooks, ...perStoreQueues, ...this.chunks].map((queue) =>
        queue.close(),
      ),
    );
  }
}

/** @throws PlatformError `store.unknown` */
export function requireQueue<Queue>(queues: ReadonlyMap<string, Queue>, store: string): Queue {
  const queue = queues.get(store);
  if (queue !== undefined) return queue;
  throw new PlatformError('store.unknown', `There is no store ${store}.`, {
    advice: 'GET /v1/stores lists the configured stores.',
  });
}

/** Promotes a delayed job so that it runs now. */
export async function promoteJob(job: Job): Promise<void> {
  if (!(await job.isDelayed())) return;
  await job.promote().catch(async (error: unknown) => {
    // The job may have become due by itself in the meantime.
    if (await job.isDelayed()) throw error;
  });
}

/** Starts a worker in this process. @returns the worker, and a function that removes its liveness check */
export function startWorker<Name extends QueueName, Result>(
  boot: Boot,
  redis: RedisHandle,
  queue: Name,
  process: JobProcessor<Name, Result>,
): { readonly worker: Worker<JobData[KindOf<Name>], Result>; readonly removeLivenessCheck: () => void } {
  const { log, telemetry } = boot;
  const worker = openWorker<Name, Result>(
    redis,
    queue,
    (job, token, signal) => withJobContext(log, job, () => process(job, token, signal)),
    {
      telemetry: telemetry.bullmq,
      // The connection already logs Redis outages.
      onError: (error) => log.debug('A queue worker reported an error.', { queue, error }),
    },
  );
  return { worker, removeLivenessCheck: monitorWorker(boot, worker as Worker) };
}
