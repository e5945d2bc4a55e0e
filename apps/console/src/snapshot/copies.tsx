import { bodyOf, type components } from '@etcd-kloset/client';
import { Button, Group, Stack, Text } from '@mantine/core';
import { api } from '../api/client.ts';
import { useHasRole } from '../api/session.ts';
import { RelativeTime } from '../ui/relative-time.tsx';
import { Status, type Tone } from '../ui/status.tsx';
import { useMutationWithNotification } from '../ui/use-action.ts';
import { type SnapshotRecord } from './restore-point.ts';

type Copy = components['schemas']['Copy'];

const STATES: Record<Copy['state'], { readonly tone: Tone; readonly title: string }> = {
  copied: { tone: 'good', title: 'copied' },
  running: { tone: 'busy', title: 'copying' },
  waiting: { tone: 'warning', title: 'queued' },
  failed: { tone: 'error', title: 'failed' },
  skipped: { tone: 'none', title: 'skipped' },
};

/** The store that holds the snapshot, and the state of its copy in each replication target. */
export function SnapshotCopyList({ record }: { readonly record: SnapshotRecord }) {
  const { store, copies } = record;
  return (
    <Stack gap="sm">
      <Group justify="space-between">
        <Text size="sm" className="long">
          {store}
        </Text>
        <Text size="sm" span>
          <Status tone="good">this store</Status>
        </Text>
      </Group>
      {copies.map((copy) => (
        <CopyStatusRow key={copy.store} record={record} copy={copy} />
      ))}
      {copies.length === 0 && (
        <Text size="sm" c="dimmed">
          This is the only copy. Set <code>replicateTo</code> on the store to replicate it to another site.
        </Text>
      )}
    </Stack>
  );
}

function CopyStatusRow({ record, copy }: { readonly record: SnapshotRecord; readonly copy: Copy }) {
  const { store, state, at, error } = copy;
  const { tone, title } = STATES[state];
  const canRetry = useHasRole('operator') && (state === 'failed' || state === 'waiting');
  return (
    <div>
      <Group justify="space-between" gap="xs">
        <Text size="sm" className="long">
          {store}
        </Text>
        <Group gap="sm">
          {canRetry && <RetryCopyButton record={record} store={store} />}
          <Text size="sm" span>
            <Status tone={tone}>{title}</Status>{' '}
            {at !== undefined && (
              <Text span inherit c="dimmed">
                (<RelativeTime time={at} />)
              </Text>
            )}
          </Text>
        </Group>
      </Group>
      {error !== undefined && (
        <Text size="sm" c="dimmed" className="long">
          {error.message} {error.advice}
        </Text>
      )}
      {state === 'skipped' && (
        <Text size="sm" c="dimmed">
          The retention rules of that store would not keep this snapshot.
        </Text>
      )}
    </div>
  );
}

function RetryCopyButton({ record, store }: { readonly record: SnapshotRecord; readonly store: string }) {
  const { id, cluster } = record;
  const retryMutation = useMutationWithNotification(
    () =>
      bodyOf(
        api.POST('/v1/snapshots/{snapshot}/copies/{store}/retry', {
          params: { path: { snapshot: id, store }, query: { cluster } },
        }),
      ),
    () => `The copy to ${store} is queued.`,
  );
  return (
    <Button
      size="compact-xs"
      variant="default"
      loading={retryMutation.isPending}
      onClick={() => retryMutation.mutate()}
    >
      Copy now
    </Button>
  );
}
