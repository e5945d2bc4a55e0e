import { bodyOf } from '@etcd-kloset/client';
import { Group, Stack, TextInput, Title } from '@mantine/core';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { api } from '../api/client.ts';
import { storesQuery } from '../api/stores.ts';
import { ClusterSelect } from '../ui/cluster-select.tsx';
import { DateInput } from '../ui/date-input.tsx';
import { FilterSelect, useUrlFilters } from '../ui/filters.tsx';
import { usePageTitle } from '../ui/page-title.ts';
import { PROOFS } from '../ui/proof-status.tsx';
import { QueryResult } from '../ui/query-result.tsx';
import { formatZone, parseTime } from '../ui/time.ts';
import { type SnapshotPage, SnapshotsTable } from './snapshots-table.tsx';

const FILTERS = ['cluster', 'store', 'proof', 'from', 'to', 'label', 'cursor'] as const;
type SnapshotFilters = Readonly<Record<(typeof FILTERS)[number], string>>;

export default function SnapshotsView() {
  usePageTitle('Snapshots');
  const urlFilters = useUrlFilters();
  const snapshotFilters = Object.fromEntries(
    FILTERS.map((name) => [name, urlFilters.get(name)]),
  ) as SnapshotFilters;
  // Changing a filter returns to the first page.
  const createFilterSetter = (name: keyof SnapshotFilters) => (value: string | null) =>
    urlFilters.set({ [name]: value, cursor: null });
  const { data: stores = [] } = useQuery(storesQuery);
  const pageQuery = useQuery({
    queryKey: ['snapshots', snapshotFilters],
    queryFn: () => fetchNextNonEmptySnapshotPage(snapshotFilters),
    placeholderData: keepPreviousData,
    // The list does not refresh by itself, so rows do not move while the user reads them.
    staleTime: Infinity,
  });
  return (
    <Stack gap="md">
      <Title order={1}>Snapshots</Title>
      <Group gap="sm" align="start">
        <ClusterSelect value={snapshotFilters.cluster} onChange={createFilterSetter('cluster')} />
        <FilterSelect
          name="store"
          label="Store"
          noFilterLabel="All"
          options={stores.map(({ name }) => [name, name])}
        />
        <FilterSelect
          name="proof"
          label="Verification"
          noFilterLabel="Any"
          options={Object.entries(PROOFS).map(([proof, { title }]) => [proof, title])}
        />
        {(['from', 'to'] as const).map((name) => (
          <DateInput
            key={name}
            label={`${name === 'from' ? 'From' : 'To'} (${formatZone()})`}
            value={snapshotFilters[name]}
            onChange={createFilterSetter(name)}
          />
        ))}
        <TextInput
          key={snapshotFilters.label}
          label="Label"
          placeholder="name=value"
          defaultValue={snapshotFilters.label}
          pattern="[^=]+=.*"
          onBlur={({ currentTarget }) =>
            currentTarget.reportValidity() && createFilterSetter('label')(currentTarget.value)
          }
          onKeyDown={({ key, currentTarget }) => key === 'Enter' && currentTarget.blur()}
          w={160}
        />
      </Group>
      <QueryResult query={pageQuery}>
        {(loadedPage) => (
          <SnapshotsTable
            page={loadedPage}
            isStale={pageQuery.isPlaceholderData}
            cursor={snapshotFilters.cursor}
            onPageChange={(cursor) => urlFilters.set({ cursor }, { replace: false })}
            onRefresh={pageQuery.refetch}
          />
        )}
      </QueryResult>
    </Stack>
  );
}

/**
 * A selective filter can return empty pages. The console skips this many before it asks the user to continue.
 */
const MAX_EMPTY_PAGES = 5;

async function fetchNextNonEmptySnapshotPage({
  from,
  to,
  label,
  cursor,
  ...otherFilters
}: SnapshotFilters): Promise<SnapshotPage> {
  const { cluster, store, proof } = otherFilters;
  const query = {
    cluster: cluster || undefined,
    store: store || undefined,
    proof: (proof || undefined) as 'proven' | undefined,
    since: parseTime(`${from} 00:00`),
    until: parseTime(`${to} 24:00`),
    label: label === '' ? undefined : [label],
  };
  let nextCursor: string | undefined = cursor || undefined;
  for (let pageNumber = 1; ; pageNumber++) {
    const page: SnapshotPage = await bodyOf(
      api.GET('/v1/snapshots', { params: { query: { ...query, cursor: nextCursor } } }),
    );
    if (page.items.length > 0 || page.next === undefined || pageNumber === MAX_EMPTY_PAGES) return page;
    nextCursor = page.next;
  }
}
