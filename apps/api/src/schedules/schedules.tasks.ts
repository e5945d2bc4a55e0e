import { clusterByName } from '@etcd-kloset/kloset';
import { getActiveSchedule, type RegisteredCluster } from '@etcd-kloset/platform';
import { listNextDueTimes, readUnservedSince } from '@etcd-kloset/tasks';
import { createLimiter, mapConcurrently, MINUTE_MS, unlessAborted } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { EventHubService } from '../event-hub/event-hub.service.ts';
import { startClusterEventLoop } from '../event-hub/start-cluster-event-loop.ts';
import { ProblemMonitor } from '../notifier/problem-monitor.ts';
import { BACKGROUND_QUEUES, type Queues } from '../queues/queues.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { type SchedulerContext, startDueBackups } from './start-due-backups.ts';

const CLUSTERS_AT_ONCE = 8;
/** How long one round may wait for a store in all. The next round asks about the remaining clusters. */
const STORE_TIME_MS = 20_000;

/**
 * The notifier looks for due snapshots at the next due time, and once a minute. Every replica looks at a cluster that has
 * changed, so that its new schedule also applies from then on if the notifier has just died.
 */
@Injectable()
export class ScheduleTasks extends BackgroundService {
  @Inject(BACKGROUND_QUEUES) private readonly queues!: Queues;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(EventHubService) private readonly eventHub!: EventHubService;

  protected start(): BackgroundTask[] {
    const { log, redis, metrics } = this.boot;
    const { queues } = this;
    const firstSeen: SchedulerContext['firstSeen'] = new Map();
    // A round with an older definition must not overwrite the state of a changed schedule.
    const runSerially = createLimiter(1);
    let wakeTimer: NodeJS.Timeout | undefined;
    let wakeAtMs = Infinity;
    const startBackups = async (
      clusters: readonly RegisteredCluster[],
      signal: AbortSignal,
    ): Promise<void> => {
      const startedAt = new Date();
      const context = { redis, queues, metrics, firstSeen, askStore: this.#createStoreReader(signal) };
      const errors: unknown[] = [];
      let nextDueAtMs = wakeAtMs;
      await mapConcurrently(clusters, CLUSTERS_AT_ONCE, async (cluster) => {
        signal.throwIfAborted();
        const schedule = getActiveSchedule(cluster);
        if (schedule !== undefined)
          nextDueAtMs = Math.min(nextDueAtMs, +listNextDueTimes(schedule, startedAt, 1)[0]!);
        // A failure for one cluster must not delay the others.
        await startDueBackups(context, cluster).catch((error: unknown) => errors.push(error));
      });
      if (nextDueAtMs < Math.min(wakeAtMs, Date.now() + MINUTE_MS) && !signal.aborted) {
        clearTimeout(wakeTimer);
        wakeAtMs = nextDueAtMs;
        wakeTimer = setTimeout(() => loop.wake(), Math.max(0, wakeAtMs - Date.now()));
      }
      if (errors.length > 0) throw errors[0];
    };
    const loop = ProblemMonitor.getOrCreate(this.boot).startNotifierLoop('schedules', MINUTE_MS, (signal) =>
      runSerially(async () => {
        clearTimeout(wakeTimer);
        wakeAtMs = Infinity;
        await startBackups(await this.clusterAccess.listAll(), signal);
      }),
    );
    const changes = startClusterEventLoop(
      this.eventHub,
      { name: 'changed schedules', log, types: ['cluster.registered', 'cluster.changed'] },
      (name, signal) =>
        runSerially(async () => {
          const cluster = await this.clusterAccess.find(name);
          if (cluster !== undefined) await startBackups([cluster], signal);
        }),
    );
    return [changes, { stop: () => loop.stop().then(() => clearTimeout(wakeTimer)) }];
  }

  #createStoreReader(signal: AbortSignal): SchedulerContext['askStore'] {
    const { log, stores } = this.boot;
    const deadlines = new Map<string, AbortSignal>();
    return async ({ name, store, schedule }, knownSince, now) => {
      const { id, error } = this.storeIndex.get(store)!;
      const deadline = deadlines.get(store) ?? AbortSignal.timeout(STORE_TIME_MS);
      deadlines.set(store, deadline);
      if (id === undefined || error !== undefined || deadline.aborted) return undefined;
      const answer = stores
        .open(store, 'read')
        .then((opened) =>
          readUnservedSince(clusterByName(opened.store, opened.ring, name), schedule, knownSince, now),
        );
      return unlessAborted(answer, AbortSignal.any([signal, deadline])).catch((error: unknown) => {
        signal.throwIfAborted();
        log.warn('Could not read whether a backup was missed. The next round tries again.', {
          cluster: name,
          store,
          error,
        });
        return undefined;
      });
    };
  }
}
