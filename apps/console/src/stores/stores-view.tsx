import { Stack, Title } from '@mantine/core';
import { useQueries, useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { allStores, type Maintenance, maintenanceOf, type Store } from '../api/stores.ts';
import { useIsLimited } from '../api/session.ts';
import { Ago } from '../ui/ago.tsx';
import { Answer, Empty } from '../ui/answer.tsx';
import { formatBytes, formatCount } from '../ui/format.ts';
import { Shape } from '../ui/mark.tsx';
import { Trouble } from '../ui/trouble.tsx';
import { troublesOf } from './troubles.ts';

export default function StoresView() {
  const stores = useQuery(allStores);
  return (
    <Stack gap="md">
      <Title order={1}>Stores</Title>
      <Answer query={stores}>
        {(all) =>
          all.length === 0 ? (
            <Empty title="There is no store">The configuration of the services names them.</Empty>
          ) : (
            <StoresTable stores={all} />
          )
        }
      </Answer>
    </Stack>
  );
}

function StoresTable({ stores }: { readonly stores: readonly Store[] }) {
  const isLimited = useIsLimited();
  const kept = useQueries({
    queries: stores.map(({ name }) => ({ ...maintenanceOf(name), enabled: !isLimited })),
  });
  return (
    <table className="rows stores">
      <thead>
        <tr>
          <th>Store</th>
          <th className="number">Size</th>
          <th className="number mantine-visible-from-sm">Snapshots</th>
          <th className="number mantine-visible-from-sm">Clusters</th>
          <th className="mantine-visible-from-md">Checked</th>
          <th className="mantine-visible-from-md">Pruned</th>
        </tr>
      </thead>
      <tbody>
        {stores.map((store, at) => (
          <StoreRows key={store.name} store={store} maintenance={kept[at]!.data} />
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
  const { name, kind, state, sizes, snapshots, clusters } = store;
  const troubles = troublesOf(store, maintenance);
  // Only its checks tell of damage.
  const isKnown = state !== 'unknown' && maintenance !== undefined;
  return (
    <>
      <tr className={troubles.length > 0 ? 'goes-on' : undefined}>
        <td className="cluster">
          <Shape meaning={troubles[0]?.meaning ?? (isKnown ? 'good' : 'none')} />
          <Link href={`/stores/${name}`} className="link">
            {name}
          </Link>{' '}
          <span className="dim small">{kind}</span>
        </td>
        <td className="number">
          {sizes === undefined ? <span className="dim">not yet</span> : formatBytes(sizes.kept)}
        </td>
        <td className="number mantine-visible-from-sm">{formatCount(snapshots)}</td>
        <td className="number mantine-visible-from-sm">{formatCount(clusters)}</td>
        <td className="mantine-visible-from-md">
          <LastRun task={maintenance?.check} />
        </td>
        <td className="mantine-visible-from-md">
          <LastRun task={maintenance?.prune} />
        </td>
      </tr>
      {troubles.length > 0 && (
        <tr>
          <td colSpan={2} className="needs">
            {troubles.map((trouble) => (
              <Trouble key={`${trouble.word} ${trouble.why}`} {...trouble} />
            ))}
          </td>
        </tr>
      )}
    </>
  );
}

function LastRun({ task }: { readonly task: Maintenance['check'] | Maintenance['prune'] | undefined }) {
  if (task === undefined) return null;
  if (task.state === 'running') return <span className="dim">under way</span>;
  return (
    <span className="dim">{task.last === undefined ? 'never' : <Ago time={task.last.finishedAt} />}</span>
  );
}
