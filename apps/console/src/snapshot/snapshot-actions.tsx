import { Button, Group, Text } from '@mantine/core';
import { bodyOf, itemsOf } from '@etcd-kloset/client';
import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { api, API_URL } from '../api/client.ts';
import { useMay } from '../api/session.ts';
import { useDrill, usePin } from '../ui/actions.ts';
import { useAction } from '../ui/use-action.ts';
import { type Place, recoveryOf, type SnapshotRecord, useAccess } from './place.ts';
import { sayReasons } from './reasons.ts';
import { thawOf } from './thaw.tsx';

/** What can be done with a snapshot by who is signed in, and how long it stays. */
export function SnapshotActions({ record }: { readonly record: SnapshotRecord }) {
  const { id, cluster, store } = record;
  const [mayPin, mayUnpin] = [useMay('operator'), useMay('admin')];
  const { mayDownload } = useAccess(record);
  const thaw = useQuery({ ...thawOf(record), enabled: mayDownload });
  const stay = useQuery({
    queryKey: ['snapshot', id, 'stay', store],
    queryFn: () => stayOf(record),
    // A cluster that was removed has no rules.
    retry: false,
  });
  const latest = useQuery({
    queryKey: ['snapshots', 'latest', cluster, store],
    queryFn: () => bodyOf(api.GET('/v1/snapshots', { params: { query: { cluster, store, limit: 1 } } })),
  });
  const query = { cluster, store };
  const isPinned = stay.data?.reasons.includes('pinned') ?? false;
  const pin = usePin();
  const unpin = useAction(
    () => bodyOf(api.POST('/v1/snapshots/{snapshot}/unpin', { params: { path: { snapshot: id }, query } })),
    ({ state }) =>
      state === 'done'
        ? 'The rules of retention decide over it again.'
        : 'A store keeper lets it go as soon as it can.',
  );
  const drill = useDrill(cluster, store);
  return (
    <Group gap="sm">
      <Button component={Link} href={recoveryOf(record)}>
        Bring the cluster back
      </Button>
      {mayDownload && thaw.data?.readable !== false && (
        <Button
          component="a"
          variant="default"
          href={`${API_URL}/v1/snapshots/${id}/download?${new URLSearchParams(query).toString()}`}
          download
        >
          Download for etcdutl
        </Button>
      )}
      {mayPin && latest.data?.items[0]?.id === id && (
        <Button variant="default" loading={drill.isPending} onClick={() => drill.mutate()}>
          Drill
        </Button>
      )}
      {mayPin && !isPinned && (
        <Button variant="default" loading={pin.isPending} onClick={() => pin.mutate(record)}>
          Pin
        </Button>
      )}
      {mayUnpin && isPinned && (
        <Button variant="default" loading={unpin.isPending} onClick={() => unpin.mutate()}>
          Unpin
        </Button>
      )}
      {stay.data !== undefined && stay.data !== null && (
        <Text size="sm" c="dimmed">
          {sayStay(stay.data)}
        </Text>
      )}
    </Group>
  );
}

interface Stay {
  readonly keep: boolean;
  readonly reasons: readonly string[];
}

/** What the rules of retention do with it. They come page by page, newest first. */
async function stayOf({ id, cluster, store }: Place): Promise<Stay | null> {
  const page = (cursor: string | undefined) =>
    api.GET('/v1/clusters/{cluster}/retention', {
      params: { path: { cluster }, query: { store, limit: 200, cursor } },
    });
  for await (const decision of itemsOf(page)) if (decision.id === id) return decision;
  return null;
}

function sayStay({ keep, reasons }: Stay): string {
  if (!keep) return 'By the rules of retention it goes the next time.';
  if (reasons.length === 0) return 'It stays.';
  return `It stays: ${sayReasons(reasons)}.`;
}
