import { Group, Anchor, Button, Card, Stack, TextInput, Title } from '@mantine/core';
import { useIdle } from '@mantine/hooks';
import { useQuery } from '@tanstack/react-query';
import { useState, useDeferredValue } from 'react';
import { Link } from 'wouter';
import { type Cluster, clustersQuery } from '../api/clusters.ts';
import { type Problem, problemsQuery } from '../api/problems.ts';
import { useHasRole, useIsLimitedToClusters } from '../api/session.ts';
import { MissingWorkers } from '../jobs/missing-workers.tsx';
import { ErrorAlert } from '../ui/error-alert.tsx';
import { useUrlFilters, FilterSelect } from '../ui/filters.tsx';
import { formatCount, compareNatural } from '../ui/format.ts';
import { usePageTitle } from '../ui/page-title.ts';
import { QueryResult, Empty } from '../ui/query-result.tsx';
import { StatusIcon } from '../ui/status.tsx';
import {
  getState,
  listUrgentClusters,
  type Order,
  STATES,
  ORDERS,
  sortClusters,
  matchesSearch,
} from './cluster-filters.ts';
import { ClustersTable } from './clusters-table.tsx';
import { RetiredClusters } from './retired-clusters.tsx';
import { PlatformProblems } from '../problems/platform-problems.tsx';
import { SharedProblems } from './shared-problems.tsx';

const NO_PROBLEMS: readonly Problem[] = [];

export function OverviewView() {
  usePageTitle('Clusters');
  const clustersQueryResult = useQuery(clustersQuery);
  const { data: problems = NO_PROBLEMS, error, refetch } = useQuery(problemsQuery());
  const isAdmin = useHasRole('admin');
  const isTeam = useIsLimitedToClusters();
  const addButton = isAdmin && (
    <Button
      component={Link}
      href="/add-cluster"
      variant={clustersQueryResult.data?.length === 0 ? 'filled' : 'default'}
    >
      Add cluster
    </Button>
  );
  return (
    <Stack gap="xs">
      <Group justify="space-between">
        <Title order={1}>Clusters</Title>
        {clustersQueryResult.data?.length !== 0 && addButton}
      </Group>
      {error !== null && clustersQueryResult.error === null && <ErrorAlert error={error} onRetry={refetch} />}
      {!isTeam && <MissingWorkers withLink />}
      <SharedProblems problems={problems} clusters={clustersQueryResult.data ?? []} />
      <QueryResult query={clustersQueryResult}>
        {(allClusters) =>
          allClusters.length === 0 ? (
            <Card withBorder pb="xl">
              <Empty title="No clusters yet">
                {isAdmin
                  ? 'Enter the endpoints and certificates of an etcd cluster and test the connection. The first backup then starts immediately.'
                  : 'An administrator can add one here, or in the configuration file.'}
              </Empty>
              <Group justify="center">{addButton}</Group>
            </Card>
          ) : (
            <FilteredClusters allClusters={allClusters} problems={problems} />
          )
        }
      </QueryResult>
      <PlatformProblems problems={problems} />
      <RetiredClusters />
    </Stack>
  );
}

const FIRST_SCREEN_ROWS = 30;

interface FilteredClustersProps {
  readonly allClusters: readonly Cluster[];
  readonly problems: readonly Problem[];
}

function FilteredClusters({ allClusters, problems }: FilteredClustersProps) {
  const filters = useUrlFilters();
  const search = useDeferredValue(filters.get('search'));
  const order = filters.get('order') in ORDERS ? (filters.get('order') as Order) : undefined;
  const matchingClusters = allClusters.filter((cluster) => matchesSearch(cluster, search));
  const healthFilter = filters.get('state');
  const shownClusters = useStableClusterOrder(matchingClusters, order).filter(
    (cluster) => !(healthFilter in STATES) || getState(cluster) === healthFilter,
  );
  // The first render has only one screen of rows. The others follow in a deferred render.
  const renderedRowLimit = useDeferredValue(Infinity, FIRST_SCREEN_ROWS);
  const labelNames = [...new Set(allClusters.flatMap((cluster) => Object.keys(cluster.labels)))].sort();
  const groupingLabel = filters.get('group');
  return (
    <>
      <Group gap="sm" align="end" justify="space-between">
        <HealthFilterButtons
          clusters={matchingClusters}
          selected={healthFilter}
          onSelect={(next) => filters.set({ state: next })}
        />
        <Group gap="sm" align="end">
          <TextInput
            label="Search"
            placeholder="Name, store or label"
            type="search"
            value={filters.get('search')}
            onChange={(event) => filters.set({ search: event.currentTarget.value })}
            w={{ base: '100%', xs: 220 }}
          />
          <FilterSelect
            name="order"
            label="Sort by"
            noFilterLabel="Urgency"
            options={Object.entries(ORDERS)}
          />
          {labelNames.length > 0 && (
            <FilterSelect
              name="group"
              label="Group by"
              noFilterLabel="None"
              options={labelNames.map((label) => [label, label])}
            />
          )}
        </Group>
      </Group>
      {shownClusters.length === 0 ? (
        <Empty title="No matching clusters">
          <Anchor component={Link} href="/">
            Show all
          </Anchor>
        </Empty>
      ) : (
        <ClustersTable
          groups={groupByLabel(
            groupingLabel === '' ? shownClusters.slice(0, renderedRowLimit) : shownClusters,
            groupingLabel,
          )}
          problems={problems}
          urgentNames={listUrgentClusters(shownClusters, problems, allClusters)}
        />
      )}
    </>
  );
}

interface StateCountsProps {
  readonly clusters: readonly Cluster[];
  readonly selected: string;
  readonly onSelect: (state: string | null) => void;
}

/** The number of clusters in each state. Each count is also a filter. */
function HealthFilterButtons({ clusters, selected, onSelect }: StateCountsProps) {
  const healthFilterOptions = [
    { state: '', tone: undefined, title: 'All', count: clusters.length },
    ...Object.entries(STATES).map(([state, { tone, title }]) => ({
      state,
      tone,
      title,
      count: clusters.filter((cluster) => getState(cluster) === state).length,
    })),
  ];
  return (
    <Group gap="xs" role="group" aria-label="Filter by status">
      {healthFilterOptions
        .filter(({ state, count }) => count > 0 || state === selected || state === '')
        .map(({ state, tone, title, count }) => (
          <Button
            key={state}
            size="sm"
            px="sm"
            variant={state === selected ? 'light' : 'default'}
            aria-pressed={state === selected}
            leftSection={tone && <StatusIcon tone={tone} />}
            onClick={() => onSelect(state === selected ? null : state)}
          >
            {title} {formatCount(count)}
          </Button>
        ))}
    </Group>
  );
}

/** After this long without input, the user is not about to click a row. */
const IDLE_MS = 60_000;

/** Keeps the rows in place while the user is active, even if a cluster's status changes. New clusters are appended. */
function useStableClusterOrder(clusters: readonly Cluster[], order: Order | undefined): Cluster[] {
  const isIdle = useIdle(IDLE_MS, { initialState: false });
  const sortedClusters = sortClusters(clusters, order);
  const sortedClusterNames = sortedClusters.map(({ name }) => name);
  const [frozenOrder, setFrozenOrder] = useState({ order, names: sortedClusterNames });
  const shouldSortAgain =
    frozenOrder.order !== order || (isIdle && frozenOrder.names.join('\n') !== sortedClusterNames.join('\n'));
  if (shouldSortAgain) setFrozenOrder({ order, names: sortedClusterNames });
  const positionByClusterName = new Map(
    (shouldSortAgain ? sortedClusterNames : frozenOrder.names).map((name, at) => [name, at]),
  );
  const getSortPosition = ({ name }: Cluster): number =>
    positionByClusterName.get(name) ?? positionByClusterName.size;
  return sortedClusters.sort((a, b) => getSortPosition(a) - getSortPosition(b));
}

/** Clusters without the label form the last group. */
function groupByLabel(
  clusters: readonly Cluster[],
  label: string,
): (readonly [string, readonly Cluster[]])[] {
  if (label === '') return [['', clusters]];
  const groups = Map.groupBy(clusters, ({ labels }) => labels[label] ?? '');
  return [...groups].sort(([a], [b]) => Number(a === '') - Number(b === '') || compareNatural(a, b));
}
