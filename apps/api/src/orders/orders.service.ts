import { randomUUID } from 'node:crypto';
import {
  JOB_NAMES,
  type OrderKind,
  failureToError,
  orRedisError,
  parseJobFailure,
} from '@etcd-kloset/jobs/internal';
import {
  type Cluster,
  clusterByName,
  confirmIncidents,
  findNewestSnapshot,
  KlosetStoreError,
} from '@etcd-kloset/kloset';
import { BOOT, type Boot, hasRole, type Principal, signMaintenanceOrder } from '@etcd-kloset/platform';
import { pollUntil } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { type OrderView } from '../contract/routes/retention.ts';
import { Queues, requireQueue } from '../queues/queues.ts';
import { RedisMonitor } from '../redis/redis-monitor.ts';
import { type ClusterPlace } from '../store-index/readings.service.ts';
import { WriteQuotaService } from '../quotas/write-quota.service.ts';

/** Sends signed orders to pin, unpin or accept snapshots to the maintenance worker. */
@Injectable()
export class OrdersService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(Queues) private readonly queues!: Queues;
  @Inject(WriteQuotaService) private readonly quotas!: WriteQuotaService;

  /**
   * Confirms incidents. The API's own key can only silence them, so the maintenance worker signs an administrator's
   * confirmation too. If that fails, the held restore points stay listed as a problem.
   *
   * @throws StorageError
   */
  async confirm(
    caller: Principal,
    place: ClusterPlace,
    incidents: readonly string[],
    { keepRestorePoints }: { readonly keepRestorePoints?: boolean | undefined } = {},
  ): Promise<void> {
    await confirmIncidents(await this.#openCluster(place), incidents, { actor: caller.name });
    if (!releasesRestorePoints(caller, keepRestorePoints) || this.boot.definitionKeys.signing === undefined)
      return;
    try {
      await this.#queue(caller, 'accept', await this.#buildReleaseTarget(place, incidents));
    } catch (error) {
      this.boot.log.warn('A confirmation could not be passed to the maintenance worker.', {
        store: place.store,
        cluster: place.name,
        error,
      });
    }
  }

  /** Has the maintenance worker confirm incidents that are already silenced, and waits like {@link send}. */
  async release(caller: Principal, place: ClusterPlace, incidents: readonly string[]): Promise<OrderView> {
    return this.send(caller, 'accept', await this.#buildReleaseTarget(place, incidents));
  }

  /**
   * Queues a signed order for the store's maintenance worker, and waits briefly for the result. The API has
   * no maintenance key itself, so a compromised API cannot delete backups.
   *
   * @throws PlatformError `definitions.no-key`; the error of the worker
   */
  async send(caller: Principal, task: OrderKind, target: OrderTarget): Promise<OrderView> {
    const jobId = await this.#queue(caller, task, target);
    const queue = requireQueue(this.queues.maintenance, target.store);
    const finishedJob = await pollUntil(
      async () => {
        const polledJob = await this.redisMonitor.runIfAvailable(() => orRedisError(queue.getJob(jobId)));
        return polledJob?.finishedOn !== undefined && polledJob;
      },
      { intervalMs: POLL_INTERVAL_MS, timeoutMs: TIMEOUT_MS, onTimeout: () => undefined },
    );
    if (finishedJob === undefined) return { state: 'waiting' };
    const failure = (await finishedJob.isFailed()) ? parseJobFailure(finishedJob) : undefined;
    if (failure !== undefined) throw failureToError(failure);
    return { state: 'done' };
  }

  async #openCluster({ name, store }: ClusterPlace): Promise<Cluster> {
    const opened = await this.boot.stores.open(store, 'read');
    return clusterByName(opened.store, opened.ring, name);
  }

  /** Every order names a snapshot. @throws KlosetStoreError `snapshot.not-found` */
  async #buildReleaseTarget(place: ClusterPlace, incidents: readonly string[]): Promise<OrderTarget> {
    const newest = await findNewestSnapshot(await this.#openCluster(place), () => true);
    if (newest === undefined)
      throw new KlosetStoreError('snapshot.not-found', 'The cluster has no snapshot.', {
        advice: 'Take a backup first.',
      });
    return { store: place.store, cluster: place.name, snapshot: newest.id, incidents: [...incidents] };
  }

  /** @returns the job's id */
  async #queue(
    caller: Principal,
    task: OrderKind,
    { store, cluster, snapshot, until: pinExpiresAt, incidents }: OrderTarget,
  ): Promise<string> {
    const openedStore = await this.boot.stores.open(store, 'read');
    const orderFields = {
      folder: openedStore.ring.getClusterId(cluster),
      snapshot,
      requestedAt: new Date().toISOString(),
      ...(pinExpiresAt === undefined ? {} : { until: pinExpiresAt }),
      ...(incidents && { incidents }),
    };
    const signature = signMaintenanceOrder(this.boot.definitionKeys, {
      ...orderFields,
      store: openedStore.store.id,
      task,
    });
    const queue = requireQueue(this.queues.maintenance, store);
    const order = { cluster, ...orderFields, signature };
    const jobId = `${task}-${randomUUID()}`;
    const job = { version: 1 as const, store, task, order, requestedBy: caller.name };
    await this.quotas.spend({ kind: 'changes', caller: caller.name, cluster }, () =>
      this.redisMonitor.runIfAvailable(() => orRedisError(queue.add(JOB_NAMES.keeping, job, { jobId }))),
    );
    return jobId;
  }
}

export function releasesRestorePoints(caller: Principal, keepRestorePoints = false): boolean {
  return hasRole(caller, 'admin') && !keepRestorePoints;
}

/** How long to wait for the maintenance worker before answering 202. */
const TIMEOUT_MS = 10_000;
const POLL_INTERVAL_MS = 100;

interface OrderTarget {
  readonly store: string;
  readonly cluster: string;
  readonly snapshot: string;
  readonly until?: string | undefined;
  readonly incidents?: string[];
}
