import { itemsOf } from '@etcd-kloset/client';
import { queryOptions } from '@tanstack/react-query';
import { api } from './client.ts';

/** The notification channels. Only an administrator who is not limited to certain clusters may list them. */
export const channelsQuery = queryOptions({
  queryKey: ['webhooks'],
  queryFn: () =>
    Array.fromAsync(
      itemsOf((cursor) => api.GET('/v1/webhooks', { params: { query: { limit: 200, cursor } } })),
    ),
  refetchInterval: 30_000,
});
