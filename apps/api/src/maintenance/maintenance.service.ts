import {
  type FailedRun,
  type StoreTask,
  addUniqueJob,
  isFinished,
  orRedisError,
} from '@etcd-kloset/jobs/internal';
import { BOOT, type Boot, type Principal } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type Response } from 'express';
import type * as z from 'zod';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/maintenance.ts';
import {
  type MaintenanceView,
  type TASK_STATES,
  type queuedDrillSchema,
} from '../contract/routes/maintenance.ts';
import { InventoryService } from '../inventory/inventory.service.ts';
import { ReadingsService } from '../store-index/readings.service.ts';
import { Queues, requireQueue } from '../queues/queues.ts';
import { RedisMonitor } from '../redis/redis-monitor.ts';
import { RestorePointsService } from '../snapshots/restore-points.service.ts';
import { RunHistoryService } from '../store-index/run-history.service.ts';
import { noteUsedBackup } from '../request-access.ts';
import { WriteQuotaService } from '../quotas/write-quota.service.ts';

/** A cluster has only one queued drill of its newest write, but each other restore point can add one. */
const RESTORE_POINT_DRILL_COST = 100;

/** Queues prunes, checks and drills, and reports their status. */
@Injectable()
export class MaintenanceService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(Queues) private readonly queues!: Queues;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(RunHistoryService) private readonly runHistory!: RunHistoryService;
  @Inject(InventoryService) private readonly inventory!: InventoryService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;
  @Inject(RestorePointsService) private readonly restorePoints!: RestorePointsService;
  @Inject(WriteQuotaService) private readonly quotas!: WriteQuotaService;

  /** Queues a prune or a check ahead of its schedule. */
  async queueTask(store: string, task: StoreTask, requestedBy: string): Promise<MaintenanceView> {
    const queue = requireQueue(this.queues.maintenance, store);
    const data = { version: 1, store, task, requestedBy } as const;
    const activeNames = new Set(this.clusterAccess.listLastKnown().map(({ name }) => name));
    for (const { name } of this.inventory.listInStore(store))
      if (activeNames.has(name)) noteUsedBackup({ cluster: name, store });
    await this.redisMonitor.runIfAvailable(() => addUniqueJob(queue, task, data));
    return this.readStatus(store);
  }

  /** Queues a test restore of the newest stored write, or of a restore point. */
  async queueDrill(
    caller: Principal,
    clusterName: string,
    query: InputOf<typeof routes.drillCluster>['query'],
    response: Response,
  ): Promise<z.infer<typeof queuedDrillSchema>> {
    const { name: cluster, store: homeStore } = await this.clusterAccess.requireCluster(caller, clusterName);
    const store = query.store ?? homeStore;
    const queue = requireQueue(this.queues.drills, store);
    const clusterFolder = (await this.boot.stores.loadKeyRingForReading(store)).getClusterId(cluster);
    const restorePoint =
      (query.revision ?? query.time) === undefined
        ? undefined
        : await this.restorePoints.resolveRestorable(caller, { ...query, cluster, store }, response);
    const drillJobId =
      restorePoint === undefined
        ? clusterFolder
        : `${clusterFolder}-${restorePoint.snapshot}-${restorePoint.revision}`;
    noteUsedBackup({ cluster, store, ...restorePoint });
    const drillJobData = {
      version: 1,
      store,
      cluster,
      folder: clusterFolder,
      ...(restorePoint && { moment: restorePoint }),
      requestedBy: caller.name,
    } as const;
    const cost = restorePoint === undefined ? 1 : RESTORE_POINT_DRILL_COST;
    const state = await this.quotas.spend({ kind: 'changes', caller: caller.name, cluster, cost }, () =>
      this.redisMonitor.runIfAvailable(async () => {
        await addUniqueJob(queue, drillJobId, drillJobData);
        return orRedisError(queue.getJobState(drillJobId));
      }),
    );
    return { state: state === 'active' ? 'running' : 'queued' };
  }

  /** @throws PlatformError `store.unknown` */
  async readStatus(store: string): Promise<MaintenanceView> {
    const queue = requireQueue(this.queues.maintenance, store);
    const { maintenance: maintenanceConfig } = this.boot.stores.config(store);
    const { prune: lastPrune, check: lastCheck, failed: failedRunByTask } = await this.runHistory.read(store);
    const readTaskState = async (task: StoreTask): Promise<(typeof TASK_STATES)[number]> => {
      const state = await this.redisMonitor.runIfAvailable(() => orRedisError(queue.getJobState(task)));
      if (state === 'unknown' || isFinished(state)) return 'idle';
      return state === 'active' ? 'running' : 'waiting';
    };
    return {
      store,
      paused: maintenanceConfig.paused,
      prune: {
        everySeconds: maintenanceConfig.pruneEvery / 1000,
        state: await readTaskState('prune'),
        failed: this.#findFailure(store, 'prune', failedRunByTask.prune),
        ...(lastPrune === undefined ? {} : { last: lastPrune }),
      },
      check: {
        everySeconds: DAY_SECONDS,
        state: await readTaskState('check'),
        failed: this.#findFailure(store, 'check', failedRunByTask.check),
        ...(lastCheck === undefined
          ? {}
          : {
              last: {
                ...lastCheck,
                clusters: lastCheck.clusters.length,
                damaged: lastCheck.clusters
                  .filter(({ problems: problemCount }) => problemCount > 0)
                  .map(({ cluster, problems: problemCount, snapshots }) => ({
                    cluster,
                    problems: problemCount,
                    snapshots,
                  })),
              },
            }),
      },
    };
  }

  /** Returns a failure that the store could not take, or else the newest one that is still a cluster's result. */
  #findFailure(
    store: string,
    task: StoreTask,
    run: FailedRun | undefined,
  ): MaintenanceView['prune']['failed'] {
    if (run !== undefined && run.isStored !== true) return { ...run.error, at: run.finishedAt };
    const failures = this.inventory.listInStore(store).flatMap((place) => {
      const { taskResults, lastCheck } = this.readings.get(place).reading?.stored ?? {};
      const result = taskResults?.[task];
      if (result?.body.failure === undefined) return [];
      const at = result.time.toISOString();
      return task === 'check' && (lastCheck?.time ?? '') >= at ? [] : { ...result.body.failure, at };
    });
    return failures.sort((a, b) => (a.at < b.at ? -1 : 1)).at(-1);
  }
}

const DAY_SECONDS = 86_400;
