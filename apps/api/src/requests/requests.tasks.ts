import { backsItselfUp, type RegisteredCluster, startBackgroundLoop } from '@etcd-kloset/platform';
import { pollUntil, unlessAborted } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { InventoryService } from '../inventory/inventory.service.ts';
import { ReadingsService } from '../store-index/readings.service.ts';
import { BACKGROUND_QUEUES, type Queues } from '../queues/queues.ts';
import { answerStoreRequest } from './answer-store-request.ts';
import { emitRefusalsForFailedJobs } from './refuse-request.ts';
import { startRequestWorker } from './request-worker.ts';

const FAILED_REQUESTS_MS = 10_000;
/** For this long after the start, a request for an unknown cluster waits until the stores' clusters are listed. */
const DISCOVERY_MS = 30_000;

/** Turns jobs of the public `requests` queue and requests in the stores into backups, and reports the requests that it has to refuse. */
@Injectable()
export class RequestTasks extends BackgroundService {
  @Inject(BACKGROUND_QUEUES) private readonly backgroundQueues!: Queues;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(InventoryService) private readonly inventory!: InventoryService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;

  readonly #startedAt = performance.now();

  protected start(): BackgroundTask[] {
    const { redis, log } = this.boot;
    const reportedFailedJobIds = new Set<string>();
    return [
      this.drainOnStop(
        startRequestWorker(this.boot, redis, this.backgroundQueues, (name) => this.#findCluster(name)),
      ),
      this.#answerStoreRequests(),
      startBackgroundLoop({ name: 'failed requests', log, everyMs: FAILED_REQUESTS_MS }, (signal) =>
        unlessAborted(
          emitRefusalsForFailedJobs(redis, this.backgroundQueues.requests, reportedFailedJobIds),
          signal,
        ),
      ),
    ];
  }

  async #findCluster(name: string): Promise<RegisteredCluster | undefined> {
    const { registry, stores } = this.boot;
    const defined = await registry.get(name);
    if (defined !== undefined) return defined;
    await pollUntil(
      () =>
        stores.names.every((store) => this.inventory.isKnown(store)) ||
        performance.now() - this.#startedAt > DISCOVERY_MS,
    );
    const discovered = await this.clusterAccess.find(name);
    return discovered && this.inventory.findBackupRefusal(discovered) === undefined ? discovered : undefined;
  }

  #answerStoreRequests(): BackgroundTask {
    const { redis, log, shutdownController } = this.boot;
    const answersByCluster = new Map<string, Promise<void>>();
    this.readings.onJournalListed = ({ name, store }, cluster, journal) => {
      const definition = this.clusterAccess.getLastKnown(name);
      if (definition?.store !== store || backsItselfUp(definition) || answersByCluster.has(name)) return;
      const context = {
        redis,
        queue: this.backgroundQueues.backups.get(store)!,
        signal: shutdownController.asked,
      };
      const answer = answerStoreRequest(context, definition, cluster, journal)
        .catch((error: unknown) =>
          log.warn('A backup that was requested in the store failed.', { cluster: name, store, error }),
        )
        .finally(() => answersByCluster.delete(name));
      answersByCluster.set(name, answer);
    };
    return async () => {
      this.readings.onJournalListed = undefined;
      await Promise.all(answersByCluster.values());
    };
  }
}
