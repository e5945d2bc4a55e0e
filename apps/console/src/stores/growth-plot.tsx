import { bodyOf, type components } from '@etcd-kloset/client';
import { Text, Title } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { api } from '../api/client.ts';
import { formatBytes, formatCountWithNoun } from '../ui/format.ts';
import { Plot } from '../ui/plot.tsx';
import { QueryResult } from '../ui/query-result.tsx';

export function GrowthPlot({ store }: { readonly store: string }) {
  const growthQuery = useQuery({
    queryKey: ['stores', store, 'growth'],
    queryFn: () => bodyOf(api.GET('/v1/stores/{store}/growth', { params: { path: { store } } })),
    select: toSeries,
  });
  return (
    <section>
      <Title order={2}>Growth</Title>
      <QueryResult query={growthQuery}>
        {({ times, values: storedBytesSeries }) => {
          if (storedBytesSeries.length < 2) {
            return (
              <Text size="sm" c="dimmed">
                The store’s size is measured once a day. The plot appears after the second measurement.
              </Text>
            );
          }
          const growthBytes = storedBytesSeries.at(-1)! - storedBytesSeries[0]!;
          const spanDays = Math.round((times.at(-1)! - times[0]!) / 86_400);
          const summary = `${growthBytes < 0 ? '−' : '+'}${formatBytes(Math.abs(growthBytes))} in ${formatCountWithNoun(spanDays, 'day')}`;
          return <Plot title="Size" summary={summary} times={times} values={storedBytesSeries} />;
        }}
      </QueryResult>
    </section>
  );
}

function toSeries({ days: dailySizes }: components['schemas']['StoreGrowth']) {
  return {
    times: dailySizes.map(({ day }) => Date.parse(day) / 1000),
    values: dailySizes.map(({ kept: storedBytes }) => storedBytes),
  };
}
