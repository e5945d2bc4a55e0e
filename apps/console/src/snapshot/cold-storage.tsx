import { bodyOf, type components } from '@etcd-kloset/client';
import { Button, Card, Group, Radio, Stack, Text } from '@mantine/core';
import { queryOptions, useMutation, useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { api, queries } from '../api/client.ts';
import { useHasRole } from '../api/session.ts';
import { ErrorAlert } from '../ui/error-alert.tsx';
import { Finding } from '../ui/finding.tsx';
import { formatBytes, formatDuration } from '../ui/format.ts';
import { Status } from '../ui/status.tsx';
import { formatTime } from '../ui/time.ts';
import { type RestorePoint } from './restore-point.ts';

type ThawState = components['schemas']['Thaw'];
type Tier = ThawState['tiers'][number];

export const thawQuery = ({ id, cluster, store }: RestorePoint) =>
  queryOptions({
    queryKey: ['snapshot', id, 'thaw', store],
    queryFn: () =>
      bodyOf(
        api.GET('/v1/snapshots/{snapshot}/thaw', {
          params: { path: { snapshot: id }, query: { cluster, store } },
        }),
      ),
    staleTime: 60_000,
    refetchInterval: ({ state: { data } }) => (data?.readable === false ? 60_000 : false),
  });

/** Offers to retrieve a snapshot from cold storage. Renders nothing if the snapshot is readable. */
export function ColdStorageRetrieval({ point }: { readonly point: RestorePoint }) {
  const { id, cluster, store } = point;
  const retrievalStatusQuery = useQuery({ ...thawQuery(point), enabled: useHasRole('operator') });
  const [selectedTier, setSelectedTier] = useState<Tier['tier']>('standard');
  const startRetrievalMutation = useMutation({
    mutationFn: () =>
      bodyOf(
        api.POST('/v1/snapshots/{snapshot}/thaw', {
          params: { path: { snapshot: id }, query: { cluster, store } },
          body: { tier: selectedTier, days: 7 },
        }),
      ),
    onSuccess: (answer) => queries.setQueryData(thawQuery(point).queryKey, answer),
  });
  if (retrievalStatusQuery.data === undefined || retrievalStatusQuery.data.readable) return undefined;
  const { frozen, thawing, tiers, job: retrievalJob } = retrievalStatusQuery.data;
  const isRetrieving =
    frozen.objects === 0 ||
    (retrievalJob !== undefined && !['completed', 'failed'].includes(retrievalJob.state));
  if (isRetrieving) {
    return (
      <Text size="sm" component="div">
        <Status tone="busy">Retrieving {formatBytes(thawing.bytes + frozen.bytes)} from cold storage</Status>
        {retrievalJob !== undefined && ` since ${formatTime(retrievalJob.requestedAt)}`}. This page updates
        when the snapshot is readable.
      </Text>
    );
  }
  return (
    <Card withBorder component="section" aria-label="Cold storage">
      <Stack gap="sm" fz="sm">
        <Finding
          tone="warning"
          title="In cold storage"
          message={`${formatBytes(frozen.bytes)} must be retrieved before this snapshot can be restored or browsed.`}
          advice="The storage provider charges for retrieval."
        />
        {retrievalJob?.error !== undefined && (
          <Text size="sm">The last retrieval failed: {retrievalJob.error.message}</Text>
        )}
        <Radio.Group label="Retrieval tier" value={selectedTier} onChange={setSelectedTier}>
          <Stack gap={4} mt={4}>
            {tiers
              .filter(({ possible }) => possible)
              .map((option) => (
                <Radio key={option.tier} value={option.tier} label={describeTier(option)} />
              ))}
          </Stack>
        </Radio.Group>
        {startRetrievalMutation.error !== null && <ErrorAlert error={startRetrievalMutation.error} />}
        <Group>
          <Button loading={startRetrievalMutation.isPending} onClick={() => startRetrievalMutation.mutate()}>
            Retrieve for 7 days
          </Button>
        </Group>
      </Stack>
    </Card>
  );
}

function describeTier({ tier, usualMs, cost }: Tier): string {
  const durationSuffix =
    usualMs === undefined
      ? ''
      : `, usually ${formatDuration(usualMs.least / 1000)} to ${formatDuration(usualMs.most / 1000)}`;
  const priceSuffix =
    cost === undefined
      ? ''
      : `, about ${cost.total.toFixed(2)} ${cost.currency} (prices as of ${cost.prices.asOf})`;
  return `${tier}${durationSuffix}${priceSuffix}`;
}
