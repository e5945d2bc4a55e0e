import { Alert, Button, Group, Stack } from '@mantine/core';
import { type components } from '@etcd-kloset/client';
import { useState } from 'react';
import { Link } from 'wouter';
import { addressOf } from '../snapshot/place.ts';
import { Ago } from '../ui/ago.tsx';
import { Empty } from '../ui/answer.tsx';
import { formatBytes, formatCount, formatTime } from '../ui/format.ts';
import { Mark } from '../ui/mark.tsx';
import { ProofMark } from '../ui/proof-mark.tsx';

export type SnapshotPage = components['schemas']['SnapshotPage'];
type Snapshot = SnapshotPage['items'][number];

interface SnapshotsTableProps {
  readonly page: SnapshotPage;
  /** It is that of the filters before. */
  readonly isOld: boolean;
  readonly cursor: string;
  readonly onTurn: (cursor: string | null) => void;
  readonly onRefresh: () => unknown;
}

export function SnapshotsTable({ page, isOld, cursor, onTurn, onRefresh }: SnapshotsTableProps) {
  const { items, next, unreachable = [] } = page;
  /** Which page came before which: a list only knows what comes next. */
  const [before, setBefore] = useState<Readonly<Record<string, string>>>({});
  const turnOn = (): void => {
    setBefore({ ...before, [next!]: cursor });
    onTurn(next!);
  };
  return (
    <Stack gap="sm" aria-busy={isOld} opacity={isOld ? 0.5 : 1}>
      {unreachable.map(({ store, message, advice }) => (
        <Alert
          key={store}
          color="red"
          variant="light"
          title={`What the store ${store} holds is missing here`}
        >
          {message} {advice}
        </Alert>
      ))}
      {items.length === 0 ? (
        <Empty title={next === undefined ? 'There is no such snapshot' : 'None so far'}>
          {next === undefined
            ? 'Take a filter out, or look at the clusters: they say whether backups come.'
            : 'There are older ones to look through.'}
        </Empty>
      ) : (
        <table className="rows snapshots">
          <thead>
            <tr>
              <th>Taken</th>
              <th>Cluster</th>
              <th>Proof</th>
              <th className="mantine-visible-from-md">Store</th>
              <th className="mantine-visible-from-md">Copies</th>
              <th className="mantine-visible-from-lg number">Rows</th>
              <th className="mantine-visible-from-sm number">Added</th>
            </tr>
          </thead>
          <tbody>
            {items.map((snapshot) => (
              <SnapshotRow key={`${snapshot.store}/${snapshot.id}`} snapshot={snapshot} />
            ))}
          </tbody>
        </table>
      )}
      <Group gap="xs">
        <Button variant="default" disabled={cursor === ''} onClick={() => onTurn(before[cursor] ?? null)}>
          {cursor === '' || cursor in before ? 'Newer' : 'Newest'}
        </Button>
        <Button variant="default" disabled={next === undefined} onClick={turnOn}>
          Older
        </Button>
        {cursor === '' && (
          <Button variant="subtle" onClick={() => void onRefresh()}>
            Look for new ones
          </Button>
        )}
      </Group>
    </Stack>
  );
}

function SnapshotRow({ snapshot }: { readonly snapshot: Snapshot }) {
  const { cluster, store, time, proof, proofReason, copies, rows, bytes, labels, warnings, alarms } =
    snapshot;
  return (
    <tr>
      <td>
        <Link href={addressOf(snapshot)} className="link whole">
          {formatTime(time)}
        </Link>
        <div className="dim small">
          <Ago time={time} />
        </div>
      </td>
      <td className="long">
        <Link href={`/clusters/${encodeURIComponent(cluster)}`} className="link">
          {cluster}
        </Link>
        <div className="dim small">
          {Object.entries(labels)
            .map((label) => label.join('='))
            .join(' · ')}
        </div>
      </td>
      <td className="long">
        <ProofMark proof={proof} />{' '}
        {alarms !== undefined && <Mark meaning="bad">alarm {alarms.join(' and ')}</Mark>}
        <div className="dim small">{[proofReason, ...warnings].join(' ')}</div>
      </td>
      <td className="mantine-visible-from-md long">{store}</td>
      <td className="mantine-visible-from-md long">
        {copies.map((copy) => (
          <div key={copy.store}>
            <Mark meaning={COPY_MEANINGS[copy.state]}>
              {copy.store}
              {copy.state !== 'copied' && `: ${copy.state}`}
            </Mark>
          </div>
        ))}
      </td>
      <td className="mantine-visible-from-lg number">{formatCount(rows.total)}</td>
      <td className="mantine-visible-from-sm number">{formatBytes(bytes.added)}</td>
    </tr>
  );
}

const COPY_MEANINGS = {
  copied: 'good',
  waiting: 'none',
  running: 'busy',
  failed: 'bad',
  skipped: 'none',
} as const;
