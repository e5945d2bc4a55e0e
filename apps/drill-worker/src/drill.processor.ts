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
import { SCHEDULE_INTERVAL_MS, queueNextDrill } from './schedule-drills.ts';

/** Processes the `drills.<store>` queue of each store whose owner key is configured, and queues a due drill whenever a queue is idle. */
@Injectable()
export class DrillProcessor extends QueueProcessor {
  readonly #queues = openPerStoreQueues(this.boot, ({ store }) => drillsQueue(store));
  readonly #nextLookAtMs = new Map<string, number>();
  #scheduler: Rounds | undefined;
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
    const drillSchedulingLoop = startBackgroundLoop(
      { name: 'drills', log, everyMs: SCHEDULE_INTERVAL_MS },
      () => this.#queueDueDrills(storeNames),
    );
    this.#scheduler = drillSchedulingLoop;
    shutdownController.asked.addEventListener('abort', () => void drillSchedulingLoop.stop());
    return storeNames.map((store) => {
      const queueName = drillsQueue(store);
      log.info('Running drills for a store.', { store, queue: queueName });
      const worker = startQueueWorker<typeof queueName, unknown>(
        this.boot,
        queueName,
        QUEUE_POLICIES.drills.concurrency,
        (job, _token, signal) => this.process(job, signal),
      );
      for (const eventName of ['completed', 'failed'] as const)
        worker.on(eventName, () => drillSchedulingLoop.wake());
      return worker;
    });
  }

  protected async close(): Promise<void> {
    await this.#scheduler?.stop();
    await this.#queues.close();
  }

  async #queueDueDrills(storeNames: readonly string[]): Promise<void> {
    if (storeNames.length === 0 || !(await this.#hasEtcdBinaries())) return;
    const unpausedStoreNames = storeNames.filter((name) => !this.boot.stores.config(name).maintenance.paused);
    // One store that fails, or whose key file is missing, must not stop the drills of the others.
    const results = await Promise.allSettled(
      unpausedStoreNames.map((name) =>
        queueNextDrill(this.boot, this.#queues.getQueue(name), name, this.#nextLookAtMs),
      ),
    );
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  /** Whether etcd and etcdutl are available. This is checked in every round, because they can be installed later. */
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
