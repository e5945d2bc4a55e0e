import { type components, itemsOf } from '@etcd-kloset/client';
import { queryOptions } from '@tanstack/react-query';
import { api } from './client.ts';

export type Cluster = components['schemas']['Cluster'];

/** All clusters with their health, polled while a component uses them. */
export const clustersQuery = queryOptions({
  queryKey: ['clusters'],
  queryFn: () =>
    Array.fromAsync(
      itemsOf((cursor) => api.GET('/v1/clusters', { params: { query: { limit: 1000, cursor } } })),
    ),
  refetchInterval: 15_000,
});

export const retiredClustersQuery = queryOptions({
  queryKey: ['retired clusters'],
  queryFn: () =>
    Array.fromAsync(
      itemsOf((cursor) =>
        api.GET('/v1/clusters', { params: { query: { retired: 'true', limit: 1000, cursor } } }),
      ),
    ),
  refetchInterval: 60_000,
});

/** Where a cluster is defined. Only a cluster whose source is `api` can be edited in the console. */
export function getDefinitionSource({ origin, labels }: Cluster): 'configuration' | 'kubernetes' | 'api' {
  if (origin === 'configuration') return origin;
  return origin === 'store' && labels['etcd-kloset.io/declared-by'] === 'controller' ? 'kubernetes' : 'api';
}

/**
 * Whether the cluster's schedule is waiting for Redis. Redis holds the schedules, so no backup starts at `nextRun`
 * while Redis is unavailable.
 */
export function isWaitingForRedis({ status }: Cluster): boolean {
  return status.health.problems.some(({ code }) => code.startsWith('redis.'));
}

/** Whether the cluster's own hosts take its backups, so that the services never connect to it. */
export function backsItselfUp({ endpoints }: Cluster): boolean {
  return endpoints.length === 0;
}

/** A cluster that has left the configuration file has no endpoints either, but nothing schedules its backups. */
export function hasOwnSchedule(cluster: Cluster): boolean {
  return (
    backsItselfUp(cluster) && !cluster.status.health.problems.some(({ code }) => code === 'cluster.left-out')
  );
}

export function hasContinuousBackup({ followSeconds, suspended, status }: Cluster): boolean {
  return suspended !== true && (followSeconds !== undefined || status.followed !== undefined);
}
