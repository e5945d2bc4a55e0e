import { ApiProblem, bodyOf } from '@etcd-kloset/client';
import { Button, Group, Stack, Text, TextInput, Title } from '@mantine/core';
import { useDebouncedValue } from '@mantine/hooks';
import { useInfiniteQuery } from '@tanstack/react-query';
import { useEffect } from 'react';
import { api } from '../api/client.ts';
import { ClusterSelect } from '../ui/cluster-select.tsx';
import { DateInput } from '../ui/date-input.tsx';
import { ErrorAlert } from '../ui/error-alert.tsx';
import { useUrlFilters } from '../ui/filters.tsx';
import { formatCountWithNoun } from '../ui/format.ts';
import { withQuery } from '../ui/hash-location.ts';
import { usePageTitle } from '../ui/page-title.ts';
import { Empty, Loading } from '../ui/query-result.tsx';
import { formatTime } from '../ui/time.ts';
import { CalendarLegend } from './calendar.tsx';
import { ClusterReport } from './cluster-report.tsx';
import { FleetTable } from './fleet-table.tsx';

/** The report of a large fleet takes many requests to its stores, so the user must ask for more pages than these. */
const AUTOMATIC_PAGES = 3;

export default function AuditView() {
  usePageTitle('Audit report');
  const filters = useUrlFilters();
  const [from] = useDebouncedValue(filters.get('from') || undefined, 400);
  const [to] = useDebouncedValue(filters.get('to') || undefined, 400);
  const query = { from, to, cluster: filters.get('cluster') || undefined };
  const { data, error, isFetching, hasNextPage, fetchNextPage, refetch } = useInfiniteQuery({
    queryKey: ['audit', query],
    queryFn: ({ pageParam, signal }) =>
      bodyOf(api.GET('/v1/audit', { params: { query: { ...query, cursor: pageParam } }, signal })),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: ({ next }) => next,
    staleTime: Infinity,
    gcTime: 0,
  });
  const pages = data?.pages ?? [];
  const wantsMore = pages.length < AUTOMATIC_PAGES || filters.get('all') !== '';
  const shouldFetch = hasNextPage && wantsMore && !isFetching && error === null;
  useEffect(() => {
    if (shouldFetch) void fetchNextPage();
  }, [shouldFetch, fetchNextPage, pages.length]);
  const audits = pages.flatMap(({ items }) => items);
  const [first] = audits;
  const user = filters.get('user');
  const isBadPeriod = error instanceof ApiProblem && error.code === 'audit.bad-period';
  return (
    <Stack gap="md" className="audit">
      <Group justify="space-between">
        <Title order={1}>Audit report</Title>
        <Group gap="xs" className="screen-only">
          <Button
            component="a"
            variant="default"
            href={withQuery('v1/audit/csv', { ...query, user: user || undefined })}
            download
          >
            Download CSV
          </Button>
          <Button disabled={isFetching || first === undefined} onClick={() => print()}>
            Print
          </Button>
        </Group>
      </Group>
      <Group gap="sm" align="start" className="screen-only">
        <DateInput
          label="First day"
          value={filters.get('from') || first?.from.slice(0, 10)}
          error={isBadPeriod ? error.message : undefined}
          onChange={(day) => filters.set({ from: day })}
        />
        <DateInput
          label="Last day"
          value={
            filters.get('to') || (first && new Date(Date.parse(first.to) - 1).toISOString().slice(0, 10))
          }
          onChange={(day) => filters.set({ to: day })}
        />
        <ClusterSelect value={filters.get('cluster')} onChange={(cluster) => filters.set({ cluster })} />
        <TextInput
          label="Access by"
          placeholder="Any user"
          maxLength={200}
          value={user}
          onChange={(event) => filters.set({ user: event.currentTarget.value })}
        />
      </Group>
      {error !== null && !isBadPeriod && <ErrorAlert error={error} onRetry={refetch} />}
      {first !== undefined && (
        <div>
          <Text size="sm">
            {hasNextPage && <strong>Only the first </strong>}
            {formatCountWithNoun(audits.length, 'cluster')}, from {formatTime(first.from, 0)} to{' '}
            {formatTime(first.to, 0)}.{' '}
            {hasNextPage && !wantsMore && (
              <Button
                size="compact-sm"
                variant="default"
                className="screen-only"
                onClick={() => filters.set({ all: '1' })}
              >
                Load all clusters
              </Button>
            )}
          </Text>
          <FleetTable audits={audits} />
          <CalendarLegend />
        </div>
      )}
      {audits.map((audit) => (
        <ClusterReport key={audit.cluster} audit={audit} user={user} />
      ))}
      {isFetching && <Loading />}
      {data !== undefined && first === undefined && (
        <Empty title="No clusters">Each cluster that you add gets a report here.</Empty>
      )}
    </Stack>
  );
}
