import { bodyOf, type components } from '@etcd-kloset/client';
import { queryOptions, useQuery } from '@tanstack/react-query';
import { api } from '../api/client.ts';
import { useHasRole } from '../api/session.ts';

export type Job = components['schemas']['Job'];
export type WorkerCount = components['schemas']['WorkerCount'];

const REFRESH_MS = 5000;

export const workersQuery = queryOptions({
  queryKey: ['workers'],
  queryFn: async () => (await bodyOf(api.GET('/v1/workers'))).workers,
  refetchInterval: REFRESH_MS,
});

/** Whether the user may start a drill, and a worker would run it. Drill workers are optional. */
export function useCanDrill(): boolean {
  const isOperator = useHasRole('operator');
  const { data: workers = [] } = useQuery({ ...workersQuery, enabled: isOperator });
  return isOperator && workers.some(({ kind, live }) => kind === 'drill-worker' && live !== 0);
}

/** The newest jobs in these states. */
export const jobsQuery = (state: Job['state'][], limit = 200) =>
  queryOptions({
    queryKey: ['jobs', state, limit],
    queryFn: () => bodyOf(api.GET('/v1/jobs', { params: { query: { state, limit } } })),
    refetchInterval: REFRESH_MS,
  });
