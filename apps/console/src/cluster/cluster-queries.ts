import { bodyOf, type CloudEvent, type components, itemsOf } from '@etcd-kloset/client';
import { queryOptions } from '@tanstack/react-query';
import { api, queries } from '../api/client.ts';
import { useEvents } from '../events/use-events.ts';

export type Snapshot = components['schemas']['Snapshot'];
export type Decision = components['schemas']['RetentionDecision'];

const clusterQueryKey = (cluster: string, ...parts: readonly string[]) => ['clusters', cluster, ...parts];

export const clusterQuery = (cluster: string) =>
  queryOptions({
    queryKey: clusterQueryKey(cluster, 'definition'),
    queryFn: () => bodyOf(api.GET('/v1/clusters/{cluster}', { params: { path: { cluster } } })),
    // Poll faster while a backup runs, to show its progress.
    refetchInterval: ({ state }) => (state.data?.status.running?.state === 'running' ? 1000 : 15_000),
  });

export const snapshotsQuery = (cluster: string) => {
  const queryKey = clusterQueryKey(cluster, 'snapshots');
  return queryOptions({
    queryKey,
    queryFn: async () => {
      const isFirstLoad = queries.getQueryData(queryKey) === undefined;
      const snapshots: Snapshot[] = [];
      const fetchPage = (cursor: string | undefined) =>
        api.GET('/v1/snapshots', { params: { query: { cluster, limit: PAGE_SIZE, cursor } } });
      for await (const snapshot of itemsOf(fetchPage)) {
        // Show the newest snapshots while the older pages are still loading.
        if (isFirstLoad && snapshots.length === PAGE_SIZE) queries.setQueryData(queryKey, [...snapshots]);
        snapshots.push(snapshot);
      }
      return snapshots;
    },
    refetchInterval: 60_000,
  });
};

const PAGE_SIZE = 200;

/** The retention rules of a cluster, and what they decide for each snapshot. */
export const retentionQuery = (cluster: string) =>
  queryOptions({
    queryKey: clusterQueryKey(cluster, 'retention'),
    queryFn: async () => {
      const decisions: Decision[] = [];
      let rules: components['schemas']['RetentionRules'] | undefined;
      let cursor: string | undefined;
      do {
        const page = await bodyOf(
          api.GET('/v1/clusters/{cluster}/retention', {
            params: { path: { cluster }, query: { limit: 200, cursor } },
          }),
        );
        decisions.push(...page.items);
        ({ rules, next: cursor } = page);
      } while (cursor !== undefined);
      return { decisions, rules };
    },
    refetchInterval: 60_000,
  });

/** The failed and cancelled backup jobs that Redis still holds. */
export const failedJobsQuery = (cluster: string) =>
  queryOptions({
    queryKey: clusterQueryKey(cluster, 'failed'),
    queryFn: async () => {
      const query = { limit: 200, state: ['failed', 'cancelled'] as const };
      const page = await bodyOf(
        api.GET('/v1/clusters/{cluster}/backups', {
          params: { path: { cluster }, query: { ...query, state: [...query.state] } },
        }),
      );
      return page.items;
    },
  });

export const scheduleQuery = (cluster: string) =>
  queryOptions({
    queryKey: clusterQueryKey(cluster, 'schedule'),
    queryFn: async () => {
      const page = await bodyOf(api.GET('/v1/schedules', { params: { query: { cluster } } }));
      return page.items[0] ?? null;
    },
  });

/** Refetches all queries of a cluster, and the cluster list of the overview. */
function refreshClusterQueries(cluster: string): Promise<void> {
  void queries.invalidateQueries({ queryKey: ['clusters'], exact: true });
  return queries.invalidateQueries({ queryKey: clusterQueryKey(cluster) });
}

/** The events that appear in a cluster's history or change its status. */
const HISTORY_EVENTS = [
  'backup.started',
  'backup.committed',
  'backup.failed',
  'cluster.unreachable',
  'cluster.due',
  'cluster.overdue',
  'cluster.recovered',
  'cluster.gap',
  'cluster.mass-deletion',
  'cluster.behind',
  'cluster.caught-up',
  'cluster.registered',
  'cluster.changed',
  'incident.confirmed',
  'schedule.missed',
  'snapshot.found',
  'snapshots.forgotten',
  'retention.stopped',
  'retention.resumed',
  'drill.passed',
  'drill.failed',
  'copy.failed',
  'store.damaged',
] as const satisfies CloudEvent['type'][];

const EVENT_HISTORY_DAYS = 14;

/** The cluster's events of the last two weeks, followed by live ones. Each live event refreshes the page. */
export function useClusterEvents(cluster: string): readonly CloudEvent[] {
  const onNewEvents = (): void => void refreshClusterQueries(cluster);
  // A stream error is ignored, because the page also polls its queries.
  return useEvents({
    types: [...HISTORY_EVENTS],
    cluster,
    lookBackMs: EVENT_HISTORY_DAYS * 86_400_000,
    limit: 5000,
    onNewEvents,
  }).seen;
}
