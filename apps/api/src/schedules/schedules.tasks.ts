import { type Background, type Boot, startBackgroundLoop } from '@etcd-kloset/platform';
import { mapConcurrently } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { EventHubService } from '../events/event-hub.service.ts';
import { BACKGROUND_QUEUES, type Queues } from '../queues/queues.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { listNextDueTimes } from './due-times.ts';
import { type SchedulerContext, removeLegacySchedulers, startDueBackups } from './start-due-backups.ts';

const MINUTE_MS = 60_000;
const CLUSTERS_AT_ONCE = 8;

/** Starts scheduled backups. */
@Injectable()
export class ScheduleTasks extends BackgroundService {
  @Inject(BACKGROUND_QUEUES) private readonly backgroundQueues!: Queues;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(EventHubService) private readonly eventHub!: EventHubService;

  protected start(): BackgroundTask[] {
    const { redis, metrics } = this.boot;
    const schedulerContext = { redis, queues: this.backgroundQueues, storeIndex: this.storeIndex, metrics };
    return [runScheduler(this.boot, this.clusterAccess, this.eventHub, schedulerContext)];
  }
}

/**
 * Starts scheduled backups. All schedules are checked at the next due time, when a cluster changes, and once
 * a minute.
 */
function runScheduler(
  { log }: Pick<Boot, 'log'>,
  clusterAccess: ClusterAccessService,
  hub: EventHubService,
  context: SchedulerContext & { readonly queues: Pick<Queues, 'requests'> },
): Background {
  let wakeTimer: NodeJS.Timeout | undefined;
  const schedulerLoop = startBackgroundLoop(
    { name: 'schedules', log, everyMs: MINUTE_MS },
    async (signal) => {
      clearTimeout(wakeTimer);
      const startedAt = new Date();
      await removeLegacySchedulers(context.queues.requests);
      const clusters = await clusterAccess.listAll();
      const failurePerCluster = await mapConcurrently(clusters, CLUSTERS_AT_ONCE, async (cluster) => {
        signal.throwIfAborted();
        // A failure for one cluster must not delay the others.
        return startDueBackups(context, cluster).catch((error: unknown) => ({ error }));
      });
      const nextDueTimesMs = clusters.flatMap(({ schedule }) =>
        schedule === undefined || schedule.paused ? [] : listNextDueTimes(schedule, startedAt, 1).map(Number),
      );
      const msUntilNextDueTime = Math.min(...nextDueTimesMs) - Date.now();
      if (msUntilNextDueTime < MINUTE_MS && !signal.aborted)
        wakeTimer = setTimeout(() => schedulerLoop.wake(), Math.max(0, msUntilNextDueTime));
      const failure = failurePerCluster.find((each) => each !== undefined);
      if (failure !== undefined) throw failure.error;
    },
  );
  const stopListening = hub.listen(({ event }) => {
    if (
      event.type === 'cluster.registered' ||
      event.type === 'cluster.changed' ||
      event.type === 'cluster.removed'
    ) {
      schedulerLoop.wake();
    }
  });
  return {
    async stop() {
      stopListening();
      await schedulerLoop.stop();
      clearTimeout(wakeTimer);
    },
  };
}
