import { Stack, Title } from '@mantine/core';
import { useQueries, useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { listStoreProblems, problemsQuery } from '../api/problems.ts';
import { useIsLimitedToClusters } from '../api/session.ts';
import { storesQuery, type Maintenance, maintenanceQuery, type Store } from '../api/stores.ts';
import { ProblemFindings, getProblemTone } from '../problems/problem-finding.tsx';
import { formatBytes, formatCount } from '../ui/format.ts';
import { usePageTitle } from '../ui/page-title.ts';
import { QueryResult, Empty } from '../ui/query-result.tsx';
import { RelativeTime } from '../ui/relative-time.tsx';
import { StatusIcon } from '../ui/status.tsx';

export default function StoresView() {
  usePageTitle('Stores');
  const stores = useQuery(storesQuery);
  return (
    <Stack gap="md">
      <Title order={1}>Stores</Title>
      <QueryResult query={stores}>
        {(allStores) =>
          allStores.length === 0 ? (
            <Empty title="No stores">Add a store to the configuration file of the services.</Empty>
          ) : (
            <StoresTable stores={allStores} />
          )
        }
      </QueryResult>
    </Stack>
  );
}

function StoresTable({ stores }: { readonly stores: readonly Store[] }) {
  const isLimitedToClusters = useIsLimitedToClusters();
  const maintenanceQueries = useQueries({
    queries: stores.map(({ name }) => ({ ...maintenanceQuery(name), enabled: !isLimitedToClusters })),
  });
  return (
    <table className="rows stores">
      <thead>
        <tr>
          <th>Store</th>
          <th className="number">Size</th>
          <th className="number mantine-visible-from-sm">Snapshots</th>
          <th className="number mantine-visible-from-sm">Clusters</th>
          <th className="mantine-visible-from-md">Last check</th>
          <th className="mantine-visible-from-md">Last prune</th>
        </tr>
      </thead>
      <tbody>
        {stores.map((store, at) => (
          <StoreRows key={store.name} store={store} maintenance={maintenanceQueries[at]!.data} />
        ))}
      </tbody>
    </table>
  );
}

interface StoreRowsProps {
  readonly store: Store;
  readonly maintenance: Maintenance | undefined;
}

function StoreRows({ store, maintenance }: StoreRowsProps) {
  const { name, kind, state, sizes, snapshots: snapshotCount, clusters: clusterCount } = store;
  const { data: allProblems } = useQuery(problemsQuery());
  const problems = listStoreProblems(name, allProblems);
  // Only the check results reveal damage, so a store is not shown as good without them.
  const isReachableWithStatusLoaded =
    state === 'reachable' && allProblems !== undefined && maintenance !== undefined;
  return (
    <>
      <tr className={problems.length > 0 ? 'has-details' : undefined}>
        <td className="cluster">
          <StatusIcon
            tone={
              problems[0] !== undefined
                ? getProblemTone(problems[0])
                : isReachableWithStatusLoaded
                  ? 'good'
                  : 'none'
            }
          />
          <Link href={`/stores/${name}`} className="link">
            {name}
          </Link>{' '}
          <span className="dim small">{kind}</span>
        </td>
        <td className="number">
          {sizes === undefined ? <span className="dim">unknown</span> : formatBytes(sizes.kept)}
          {sizes !== undefined && (
            <div className="dim small">
              measured <RelativeTime time={sizes.asOf} />
            </div>
          )}
        </td>
        <td className="number mantine-visible-from-sm">{formatCount(snapshotCount)}</td>
        <td className="number mantine-visible-from-sm">{formatCount(clusterCount)}</td>
        <td className="mantine-visible-from-md">
          <LastMaintenanceRun task={maintenance?.check} />
        </td>
        <td className="mantine-visible-from-md">
          <LastMaintenanceRun task={maintenance?.prune} />
        </td>
      </tr>
      {problems.length > 0 && (
        <tr>
          <td colSpan={2} className="details">
            <ProblemFindings problems={problems} />
          </td>
        </tr>
      )}
    </>
  );
}

function LastMaintenanceRun({
  task,
}: {
  readonly task: Maintenance['check'] | Maintenance['prune'] | undefined;
}) {
  if (task === undefined) return null;
  if (task.state === 'running') return <span className="dim">running</span>;
  return (
    <span className="dim">
      {task.last === undefined ? 'never' : <RelativeTime time={task.last.finishedAt} />}
    </span>
  );
}
