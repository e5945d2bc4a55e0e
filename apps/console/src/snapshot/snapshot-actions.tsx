import { bodyOf, itemsOf } from '@etcd-kloset/client';
import { Button, Group, Text } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { useStartDrill, usePinSnapshot } from '../ui/actions.tsx';
import { api, API_URL } from '../api/client.ts';
import { useCanOrder } from '../api/session.ts';
import { useCanDrill } from '../jobs/pipeline-queries.ts';
import { useMutationWithNotification } from '../ui/use-action.ts';
import { thawQuery } from './cold-storage.tsx';
import {
  type RestorePoint,
  buildRestorePagePath,
  type SnapshotRecord,
  useStorePermissions,
} from './restore-point.ts';
import { formatKeepReasons } from './retention-text.ts';

/** The actions that the user's roles allow on a snapshot, and its retention status. */
export function SnapshotActions({ record }: { readonly record: SnapshotRecord }) {
  const { id, cluster, store } = record;
  const [canDrill, canPin, canUnpin] = [useCanDrill(), useCanOrder('operator'), useCanOrder('admin')];
  const { canDownload } = useStorePermissions(record);
  const retrievalStatusQuery = useQuery({ ...thawQuery(record), enabled: canDownload });
  const retentionDecisionQuery = useQuery({
    queryKey: ['retention', id, 'retention', store],
    queryFn: () => findRetentionDecision(record),
    // The request fails for a cluster that was removed, and retrying would not help.
    retry: false,
  });
  const latestSnapshotQuery = useQuery({
    queryKey: ['snapshots', 'latest', cluster, store],
    queryFn: () => bodyOf(api.GET('/v1/snapshots', { params: { query: { cluster, store, limit: 1 } } })),
  });
  const clusterAndStore = { cluster, store };
  const isPinned = retentionDecisionQuery.data?.reasons.includes('pinned') ?? false;
  const pinMutation = usePinSnapshot();
  const unpinMutation = useMutationWithNotification(
    () =>
      bodyOf(
        api.POST('/v1/snapshots/{snapshot}/unpin', {
          params: { path: { snapshot: id }, query: clusterAndStore },
        }),
      ),
    ({ state }) =>
      state === 'done'
        ? 'The snapshot is unpinned. The retention rules apply to it again.'
        : 'The request is queued. The maintenance worker will unpin the snapshot.',
  );
  const startDrillMutation = useStartDrill(cluster, store);
  return (
    <Group gap="sm">
      <Button component={Link} href={buildRestorePagePath(record)} variant="default">
        Restore cluster…
      </Button>
      {canDownload && retrievalStatusQuery.data?.readable !== false && (
        <Button
          component="a"
          variant="default"
          href={`${API_URL}/v1/snapshots/${id}/download?${new URLSearchParams(clusterAndStore).toString()}`}
          download
        >
          Download for etcdutl
        </Button>
      )}
      {canDrill && latestSnapshotQuery.data?.items[0]?.id === id && (
        <Button
          variant="default"
          loading={startDrillMutation.isPending}
          onClick={() => startDrillMutation.mutate()}
        >
          Run drill
        </Button>
      )}
      {canPin && !isPinned && (
        <Button variant="default" loading={pinMutation.isPending} onClick={() => pinMutation.mutate(record)}>
          Pin
        </Button>
      )}
      {canUnpin && isPinned && (
        <Button variant="default" loading={unpinMutation.isPending} onClick={() => unpinMutation.mutate()}>
          Unpin
        </Button>
      )}
      {retentionDecisionQuery.data !== undefined && retentionDecisionQuery.data !== null && (
        <Text size="sm" c="dimmed">
          {describeRetention(retentionDecisionQuery.data)}
        </Text>
      )}
    </Group>
  );
}

interface RetentionDecision {
  readonly keep: boolean;
  readonly reasons: readonly string[];
}

/** Pages through the cluster's retention preview, newest first, until it finds the snapshot. */
async function findRetentionDecision({
  id,
  cluster,
  store,
}: RestorePoint): Promise<RetentionDecision | null> {
  const fetchPage = (cursor: string | undefined) =>
    api.GET('/v1/clusters/{cluster}/retention', {
      params: { path: { cluster }, query: { store, limit: 200, cursor } },
    });
  for await (const decision of itemsOf(fetchPage)) if (decision.id === id) return decision;
  return null;
}

function describeRetention({ keep, reasons }: RetentionDecision): string {
  if (!keep) return 'Expired. The next prune removes this snapshot.';
  if (reasons.length === 0) return 'Kept, because no retention rules are set.';
  return `Retention keeps this snapshot: ${formatKeepReasons(reasons)}.`;
}
