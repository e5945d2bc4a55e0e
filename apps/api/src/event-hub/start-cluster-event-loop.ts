import { type EventType } from '@etcd-kloset/jobs/internal';
import { type Background, type Boot, startBackgroundLoop } from '@etcd-kloset/platform';
import { MINUTE_MS, unlessAborted } from '@etcd-kloset/timing';
import { type EventHubService } from './event-hub.service.ts';

/**
 * Runs `work` for the cluster of each event of some types, for one cluster at a time. A failed run is not repeated, so
 * a round over all clusters must do the same work later.
 */
export function startClusterEventLoop(
  eventHub: EventHubService,
  { name, log, types }: Pick<Boot, 'log'> & { readonly name: string; readonly types: readonly EventType[] },
  work: (cluster: string, signal: AbortSignal) => Promise<void>,
): Background {
  const pendingClusters = new Set<string>();
  const loop = startBackgroundLoop({ name, log, everyMs: MINUTE_MS }, async (signal) => {
    for (const cluster of pendingClusters) {
      signal.throwIfAborted();
      pendingClusters.delete(cluster);
      // A failure ends the round, and the next one must follow at once.
      if (pendingClusters.size > 0) loop.wake();
      await unlessAborted(work(cluster, signal), signal);
    }
  });
  const stopListening = eventHub.listen(({ event: { type, data } }) => {
    if (!types.includes(type) || !('cluster' in data)) return;
    pendingClusters.add(data.cluster);
    loop.wake();
  });
  return {
    stop() {
      stopListening();
      return loop.stop();
    },
  };
}
