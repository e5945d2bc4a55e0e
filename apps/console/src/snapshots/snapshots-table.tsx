import { type components } from '@etcd-kloset/client';
import { Alert, Button, Group, Stack } from '@mantine/core';
import { useState } from 'react';
import { Link } from 'wouter';
import { buildSnapshotPath } from '../snapshot/restore-point.ts';
import { withoutApiAdvice } from '../ui/api-messages.ts';
import { ClusterLink } from '../ui/cluster-link.tsx';
import { formatBytes, formatCount } from '../ui/format.ts';
import { ProofStatus } from '../ui/proof-status.tsx';
import { Empty } from '../ui/query-result.tsx';
import { RelativeTime } from '../ui/relative-time.tsx';
import { Status } from '../ui/status.tsx';
import { formatTime } from '../ui/time.ts';

export type SnapshotPage = components['schemas']['SnapshotPage'];
type Snapshot = SnapshotPage['items'][number];

interface SnapshotsTableProps {
  readonly page: SnapshotPage;
  /** Whether the page still shows the results of the previous filters. */
  readonly isStale: boolean;
  readonly cursor: string;
  readonly onPageChange: (cursor: string | null) => void;
  readonly onRefresh: () => unknown;
}

export function SnapshotsTable({ page, isStale, cursor, onPageChange, onRefresh }: SnapshotsTableProps) {
  const { items, next: nextCursor, unreachable: unreachableStores = [] } = page;
  /** Maps each cursor to the previous page's cursor, because the API only pages forwards. */
  const [previousCursorByCursor, setPreviousCursorByCursor] = useState<Readonly<Record<string, string>>>({});
  const showOlder = (): void => {
    setPreviousCursorByCursor({ ...previousCursorByCursor, [nextCursor!]: cursor });
    onPageChange(nextCursor!);
  };
  return (
    <Stack gap="sm" aria-busy={isStale} opacity={isStale ? 0.5 : 1}>
      {unreachableStores.map(({ store, message, advice }) => (
        <Alert
          key={store}
          color="red"
          variant="light"
          title={`The list is incomplete, because the store ${store} is unavailable`}
        >
          {message} {withoutApiAdvice(advice ?? '')}
        </Alert>
      ))}
      {items.length === 0 ? (
        <Empty
          title={nextCursor === undefined ? 'No matching snapshots' : 'No matches among the newest snapshots'}
        >
          {nextCursor === undefined
            ? 'Remove a filter, or check on the Clusters page whether backups are running.'
            : 'Select Older to continue the search.'}
        </Empty>
      ) : (
        <table className="rows snapshots">
          <thead>
            <tr>
              <th>Time</th>
              <th>Cluster</th>
              <th>Verification</th>
              <th className="mantine-visible-from-md">Store</th>
              <th className="mantine-visible-from-md">Copies</th>
              <th className="mantine-visible-from-lg number">Key versions</th>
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
        <Button
          variant="default"
          disabled={cursor === ''}
          onClick={() => onPageChange(previousCursorByCursor[cursor] ?? null)}
        >
          {cursor === '' || cursor in previousCursorByCursor ? 'Newer' : 'Newest'}
        </Button>
        <Button variant="default" disabled={nextCursor === undefined} onClick={showOlder}>
          Older
        </Button>
        {cursor === '' && (
          <Button variant="subtle" onClick={() => void onRefresh()}>
            Refresh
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
        <Link href={buildSnapshotPath(snapshot)} className="link nowrap">
          {formatTime(time)}
        </Link>
        <div className="dim small">
          <RelativeTime time={time} />
        </div>
      </td>
      <td className="long">
        <ClusterLink name={cluster} />
        <div className="dim small">
          {Object.entries(labels)
            .map((label) => label.join('='))
            .join(' · ')}
        </div>
      </td>
      <td className="long">
        <ProofStatus proof={proof} insteadOf={snapshot.insteadOf} />{' '}
        {alarms !== undefined && <Status tone="error">alarm {alarms.join(' and ')}</Status>}
        {snapshot.insteadOf === undefined && (
          <div className="dim small">{[proofReason, ...warnings].join(' ')}</div>
        )}
      </td>
      <td className="mantine-visible-from-md long">{store}</td>
      <td className="mantine-visible-from-md long">
        {copies.map((copy) => (
          <div key={copy.store}>
            <Status tone={COPY_TONES[copy.state]}>
              {copy.store}
              {copy.state !== 'copied' && `: ${copy.state}`}
            </Status>
          </div>
        ))}
      </td>
      <td className="mantine-visible-from-lg number">{formatCount(rows.total)}</td>
      <td className="mantine-visible-from-sm number">{formatBytes(bytes.added)}</td>
    </tr>
  );
}

const COPY_TONES = {
  copied: 'good',
  waiting: 'none',
  running: 'busy',
  failed: 'error',
  skipped: 'none',
} as const;
