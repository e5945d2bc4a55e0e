import { bodyOf, type components } from '@etcd-kloset/client';
import { queryOptions } from '@tanstack/react-query';
import { api } from '../api/client.ts';

export type Job = components['schemas']['Job'];
export type WorkerCount = components['schemas']['WorkerCount'];

const REFRESH_MS = 5000;

export const workersQuery = queryOptions({
  queryKey: ['workers'],
  queryFn: async () => (await bodyOf(api.GET('/v1/workers'))).workers,
  refetchInterval: REFRESH_MS,
});

/** The newest jobs in these states. */
export const jobsQuery = (state: Job['state'][], limit = 200) =>
  queryOptions({
    queryKey: ['jobs', state, limit],
    queryFn: () => bodyOf(api.GET('/v1/jobs', { params: { query: { state, limit } } })),
    refetchInterval: REFRESH_MS,
  });
