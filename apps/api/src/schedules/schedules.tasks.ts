import { clusterByName } from '@etcd-kloset/kloset';
import { startBackgroundLoop, getActiveSchedule } from '@etcd-kloset/platform';
import { listNextDueTimes, readUnservedSince } from '@etcd-kloset/tasks';
import { mapConcurrently, MINUTE_MS, unlessAborted } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { EventHubService } from '../event-hub/event-hub.service.ts';
import { BACKGROUND_QUEUES, type Queues } from '../queues/queues.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { type SchedulerContext, removeLegacySchedulers, startDueBackups } from './start-due-backups.ts';

const CLUSTERS_AT_ONCE = 8;
/** How long one round may wait for a store in all. The next round asks about the remaining clusters. */
const STORE_TIME_MS = 20_000;
const WAKING_EVENTS = ['cluster.registered', 'cluster.changed', 'cluster.removed'];

/** Looks for due snapshots at the next due time, when a cluster changes, and once a minute. */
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
    let wakeTimer: NodeJS.Timeout | undefined;
    const loop = startBackgroundLoop({ name: 'schedules', log, everyMs: MINUTE_MS }, async (signal) => {
      clearTimeout(wakeTimer);
      const startedAt = new Date();
      await removeLegacySchedulers(queues.requests);
      const clusters = await this.clusterAccess.listAll();
      const context = { redis, queues, metrics, firstSeen, askStore: this.#createStoreReader(signal) };
      const errors: unknown[] = [];
      await mapConcurrently(clusters, CLUSTERS_AT_ONCE, async (cluster) => {
        signal.throwIfAborted();
        // A failure for one cluster must not delay the others.
        await startDueBackups(context, cluster).catch((error: unknown) => errors.push(error));
      });
      const nextDueTimesMs = clusters
        .flatMap((cluster) => getActiveSchedule(cluster) ?? [])
        .flatMap((schedule) => listNextDueTimes(schedule, startedAt, 1).map(Number));
      const msUntilNextDueTime = Math.min(...nextDueTimesMs) - Date.now();
      if (msUntilNextDueTime < MINUTE_MS && !signal.aborted)
        wakeTimer = setTimeout(() => loop.wake(), Math.max(0, msUntilNextDueTime));
      if (errors.length > 0) throw errors[0];
    });
    const stopListening = this.eventHub.listen(({ event }) => {
      if (WAKING_EVENTS.includes(event.type)) loop.wake();
    });
    return [stopListening, { stop: () => loop.stop().then(() => clearTimeout(wakeTimer)) }];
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
