import { bodyOf } from '@etcd-kloset/client';
import { Group, Button } from '@mantine/core';
import { Link } from 'wouter';
import { useBackUp, useSetSchedulePaused } from '../ui/actions.tsx';
import { api } from '../api/client.ts';
import { backsItselfUp, type Cluster, getDefinitionSource } from '../api/clusters.ts';
import { useHasRole } from '../api/session.ts';
import { buildRestorePagePath } from '../snapshot/restore-point.ts';
import { useMutationWithNotification } from '../ui/use-action.ts';
import { type Probe } from './members-table.tsx';
import { useDataLoss } from '../api/problems.ts';

interface ClusterActionsProps {
  readonly cluster: Cluster;
  readonly onConnectionTestResult: (probe: Probe) => void;
}

export function ClusterActions({ cluster, onConnectionTestResult }: ClusterActionsProps) {
  const { name, schedule, status } = cluster;
  const canOperate = useHasRole('operator');
  const canBackUp = useHasRole('requester');
  const baseSnapshot = useDataLoss(name)?.restorePoint?.snapshot ?? 'latest';
  const connectionTestRequest = { params: { path: { cluster: name } } };
  const backupMutation = useBackUp(name);
  const connectionTestMutation = useMutationWithNotification(
    async () =>
      onConnectionTestResult(await bodyOf(api.POST('/v1/clusters/{cluster}/probe', connectionTestRequest))),
    () => 'The connection test is complete.',
  );
  const isPaused = schedule?.paused === true;
  const setPausedMutation = useSetSchedulePaused(name);
  return (
    <Group gap="xs">
      {canBackUp && (
        <Button variant="default" loading={backupMutation.isPending} onClick={() => backupMutation.mutate()}>
          Back up now
        </Button>
      )}
      {canOperate && (
        <>
          {!backsItselfUp(cluster) && (
            <Button
              variant="default"
              loading={connectionTestMutation.isPending}
              onClick={() => connectionTestMutation.mutate()}
            >
              Test connection
            </Button>
          )}
          {schedule !== undefined && getDefinitionSource(cluster) === 'api' && (
            <Button
              variant="default"
              loading={setPausedMutation.isPending}
              onClick={() => setPausedMutation.mutate(!isPaused)}
            >
              {isPaused ? 'Resume schedule' : 'Pause schedule'}
            </Button>
          )}
        </>
      )}
      {/* The count is unknown while the store is unavailable, and another store may then have a copy. */}
      {status.snapshots !== 0 && (
        <Button
          component={Link}
          href={buildRestorePagePath({ id: baseSnapshot, cluster: name }, 'now')}
          variant="default"
        >
          Restore cluster…
        </Button>
      )}
    </Group>
  );
}
