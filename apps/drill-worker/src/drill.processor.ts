import { findDrillTools } from '@etcd-kloset/drill';
import { isKlosetError } from '@etcd-kloset/errors';
import { type DrillJob, type DrillRun, QUEUE_POLICIES, drillsQueue } from '@etcd-kloset/jobs/internal';
import {
  BOOT,
  type Boot,
  QueueProcessor,
  type Rounds,
  isStoreOutage,
  startBackgroundLoop,
  recordOutageAndGetDeadline,
  makeOutageRetryableUntil,
  openPerStoreQueues,
  startQueueWorker,
} from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type Job, type Worker } from 'bullmq';
import { drillCluster } from './run-drill.ts';
import { DrillScheduler, SCHEDULE_INTERVAL_MS } from './schedule-drills.ts';

/** Processes the `drills.<store>` queue of each store whose owner key is configured, and queues the due drills. */
@Injectable()
export class DrillProcessor extends QueueProcessor {
  readonly #queues = openPerStoreQueues(this.boot, ({ store }) => drillsQueue(store));
  readonly #loops: Rounds[] = [];
  #lastToolsError: string | undefined;

  constructor(@Inject(BOOT) boot: Boot) {
    super(boot);
  }

  async process(job: Job<DrillJob, unknown>, signal: AbortSignal): Promise<DrillRun | undefined> {
    const { workers: workersConfig, limits } = this.boot.config;
    const { etcd: etcdPath, etcdutl: etcdutlPath } = workersConfig.drill;
    try {
      return await drillCluster(
        this.boot,
        await findDrillTools({ etcd: etcdPath, etcdutl: etcdutlPath }, signal),
        job.data,
        signal,
      );
    } catch (error) {
      if (!isStoreOutage(error)) throw error;
      throw makeOutageRetryableUntil(error, await recordOutageAndGetDeadline(job, limits.storeOutage));
    }
  }

  protected startWorkers(): Worker[] {
    const { config, log, shutdownController, stores } = this.boot;
    const storeNames = (config.workers.drill.stores ?? stores.names).filter((name) => {
      const { identityFile, passphraseFile } = stores.config(name);
      return (identityFile ?? passphraseFile) !== undefined;
    });
    if (storeNames.length === 0) {
      log.warn('No drills will run, because no store has its owner key in the configuration.', {
        advice: 'Set stores.NAME.identityFile or stores.NAME.passphraseFile for this service.',
      });
    }
    return storeNames.map((store) => {
      const queueName = drillsQueue(store);
      log.info('Running drills for a store.', { store, queue: queueName });
      const scheduler = new DrillScheduler(this.boot, store, this.#queues.getQueue(store));
      const loop = startBackgroundLoop(
        { name: `drills of ${store}`, log, everyMs: SCHEDULE_INTERVAL_MS },
        async () => {
          if (!stores.config(store).maintenance.paused)
            await scheduler.queueDueClusters(() => this.#hasEtcdBinaries());
        },
      );
      this.#loops.push(loop);
      shutdownController.asked.addEventListener('abort', () => void loop.stop());
      const worker = startQueueWorker<typeof queueName, unknown>(
        this.boot,
        queueName,
        QUEUE_POLICIES.drills.concurrency,
        (job, _token, signal) =>
          job.data.onlyDue === true ? scheduler.queueDrillIfDue(job.data) : this.process(job, signal),
      );
      for (const eventName of ['active', 'completed', 'failed'] as const)
        worker.on(eventName, () => loop.wake());
      return worker;
    });
  }

  protected async close(): Promise<void> {
    await Promise.all(this.#loops.map((loop) => loop.stop()));
    await this.#queues.close();
  }

  /** Whether etcd and etcdutl are available. This is checked repeatedly, because they can be installed later. */
  async #hasEtcdBinaries(): Promise<boolean> {
    const { etcd: etcdPath, etcdutl: etcdutlPath } = this.boot.config.workers.drill;
    try {
      await findDrillTools({ etcd: etcdPath, etcdutl: etcdutlPath });
      return true;
    } catch (error) {
      if (!isKlosetError(error)) throw error;
      if (error.message !== this.#lastToolsError)
        this.boot.log.warn('Drills cannot run on this host.', { error });
      this.#lastToolsError = error.message;
      return false;
    }
  }
}
