import { type PutJob, Staging, putsQueue } from '@etcd-kloset/jobs/internal';
import {
  BOOT,
  type Background,
  type Boot,
  FullStores,
  QueueProcessor,
  startBackgroundLoop,
  getStagingLimits,
  startQueueWorker,
} from '@etcd-kloset/platform';
import { unlessAborted } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { type Job, type Worker } from 'bullmq';
import { type PutContext, type PutResult, putChunk } from './put-chunk.ts';
import { listServedStores } from './served-stores.ts';

const PROBE_EVERY_MS = 10_000;

/** Processes the `puts.<kind>.<store>` queues. Each store has its own worker, so an unresponsive store does not block the others. */
@Injectable()
export class PutProcessor extends QueueProcessor {
  readonly #context: PutContext;
  #probes: readonly Background[] = [];

  constructor(@Inject(BOOT) boot: Boot) {
    super(boot);
    const { config, metrics, redis, stores } = boot;
    const staging = new Staging(redis, getStagingLimits(config));
    this.#context = { metrics, redis, staging, stores, storeOutageMs: config.limits.storeOutage };
  }

  process(job: Job<PutJob>, signal: AbortSignal): Promise<PutResult> {
    return putChunk(this.#context, job, signal);
  }

  protected startWorkers(): Worker[] {
    const { config, log } = this.boot;
    const storesToServe = listServedStores(config);
    if (storesToServe.length === 0)
      log.warn(
        'This worker writes to no store, because no store matches workers.storage.kinds and workers.storage.stores.',
      );
    this.#probes = storesToServe.map(({ name }) => this.#startFullStoreProbeLoop(name));
    return storesToServe.map(({ name: store, kind: storageKind }) => {
      const queueName = putsQueue({ kind: storageKind, store });
      log.info('Serving a store.', { store, queue: queueName });
      return startQueueWorker(
        this.boot,
        queueName,
        config.workers.storage.concurrency,
        (job, _token, signal) => this.process(job, signal),
      );
    });
  }

  protected async close(): Promise<void> {
    await Promise.all(this.#probes.map((probe) => probe.stop()));
    this.#context.staging.close();
  }

  /** While a store is marked as full, tests periodically whether it accepts writes again. */
  #startFullStoreProbeLoop(name: string): Background {
    const { log, redis, stores } = this.boot;
    const fullStoreTracker = new FullStores(redis);
    const openStorage = async () => (await stores.openWithoutKey(name)).storage;
    return startBackgroundLoop(
      { name: `free space in store ${name}`, log, everyMs: PROBE_EVERY_MS },
      (signal) => unlessAborted(fullStoreTracker.clearIfWritableAgain(name, openStorage), signal),
    );
  }
}
