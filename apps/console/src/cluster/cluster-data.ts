import { bodyOf, type CloudEvent, type components, itemsOf } from '@etcd-kloset/client';
import { queryOptions } from '@tanstack/react-query';
import { api, queries } from '../api/client.ts';
import { useEvents } from '../events/use-events.ts';

export type Snapshot = components['schemas']['Snapshot'];
export type Job = components['schemas']['Job'];
export type Decision = components['schemas']['RetentionDecision'];

const keyOf = (cluster: string, ...what: readonly string[]) => ['clusters', cluster, ...what];

export const clusterQuery = (cluster: string) =>
  queryOptions({
    queryKey: keyOf(cluster, 'itself'),
    queryFn: () => bodyOf(api.GET('/v1/clusters/{cluster}', { params: { path: { cluster } } })),
    // It tells how far a backup is.
    refetchInterval: ({ state }) => (state.data?.status.running?.state === 'running' ? 1000 : 15_000),
  });

export const snapshotsQuery = (cluster: string) => {
  const queryKey = keyOf(cluster, 'snapshots');
  return queryOptions({
    queryKey,
    queryFn: async () => {
      const isFirst = queries.getQueryData(queryKey) === undefined;
      const snapshots: Snapshot[] = [];
      const page = (cursor: string | undefined) =>
        api.GET('/v1/snapshots', { params: { query: { cluster, limit: PAGE, cursor } } });
      for await (const snapshot of itemsOf(page)) {
        // Nobody waits for the oldest to see the newest.
        if (isFirst && snapshots.length === PAGE) queries.setQueryData(queryKey, [...snapshots]);
        snapshots.push(snapshot);
      }
      return snapshots;
    },
    refetchInterval: 60_000,
  });
};

const PAGE = 200;

/** What the rules of retention will do with each. */
export const retentionQuery = (cluster: string) =>
  queryOptions({
    queryKey: keyOf(cluster, 'retention'),
    queryFn: async () => {
      const decisions: Decision[] = [];
      let stopped: components['schemas']['RetentionStop'] | undefined;
      let newest: string | undefined;
      let cursor: string | undefined;
      do {
        const page = await bodyOf(
          api.GET('/v1/clusters/{cluster}/retention', {
            params: { path: { cluster }, query: { limit: 200, cursor } },
          }),
        );
        decisions.push(...page.items);
        ({ stopped, newest, next: cursor } = page);
      } while (cursor !== undefined);
      return { decisions, stopped, newest };
    },
    refetchInterval: 60_000,
  });

/** Backups that came to nothing, as long as they are remembered. */
export const failedQuery = (cluster: string) =>
  queryOptions({
    queryKey: keyOf(cluster, 'failed'),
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
    queryKey: keyOf(cluster, 'schedule'),
    queryFn: async () => {
      const page = await bodyOf(api.GET('/v1/schedules', { params: { query: { cluster } } }));
      return page.items[0] ?? null;
    },
  });

/** All of what is known of a cluster, the overview's part of it too, is asked for again. */
function refresh(cluster: string): Promise<void> {
  void queries.invalidateQueries({ queryKey: ['clusters'], exact: true });
  return queries.invalidateQueries({ queryKey: keyOf(cluster) });
}

/** Those that a cluster's timeline tells of. */
const TOLD = [
  'backup.started',
  'backup.committed',
  'backup.failed',
  'cluster.unreachable',
  'cluster.due',
  'cluster.overdue',
  'cluster.recovered',
  'cluster.gap',
  'cluster.behind',
  'cluster.caught-up',
  'cluster.registered',
  'cluster.changed',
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

const DAYS = 14;

/** What happened in the last days, as far as it is remembered, and what happens from now on. */
export function useTold(cluster: string): readonly CloudEvent[] {
  const onNew = (): void => void refresh(cluster);
  // A view without its events is whole enough: all else is asked for again by and by.
  return useEvents({ types: [...TOLD], cluster, lookBackMs: DAYS * 86_400_000, most: 5000, onNew }).seen;
}
