import { Button, Group } from '@mantine/core';
import { bodyOf, type components } from '@etcd-kloset/client';
import { Link } from 'wouter';
import { api } from '../api/client.ts';
import { type Cluster } from '../api/clusters.ts';
import { useMay } from '../api/session.ts';
import { recoveryOf } from '../snapshot/place.ts';
import { useBackUp, useDrill } from '../ui/actions.ts';
import { useAction } from '../ui/use-action.ts';

export type Probe = components['schemas']['ClusterProbe'];

interface ClusterActionsProps {
  readonly cluster: Cluster;
  readonly onProbe: (probe: Probe) => void;
}

/** What can be done to a cluster as a whole. */
export function ClusterActions({ cluster, onProbe }: ClusterActionsProps) {
  const { name, schedule, status, origin } = cluster;
  const mayOperate = useMay('operator');
  const inPath = { params: { path: { cluster: name } } };
  const backUp = useBackUp(name);
  const drill = useDrill(name);
  const probe = useAction(
    async () => {
      const found = await bodyOf(api.POST('/v1/clusters/{cluster}/probe', inPath));
      onProbe(found);
      return found;
    },
    ({ reachable, members }) =>
      reachable
        ? `${members.filter(({ status }) => status !== undefined).length} of ${members.length} members answered.`
        : `${name} can't be reached.`,
  );
  const isPaused = schedule?.paused === true;
  const pause = useAction(
    () =>
      bodyOf(
        isPaused
          ? api.POST('/v1/clusters/{cluster}/schedule/resume', inPath)
          : api.POST('/v1/clusters/{cluster}/schedule/pause', inPath),
      ),
    ({ paused }) =>
      paused ? 'The schedule is paused: nothing is backed up by itself.' : 'The schedule goes on.',
  );
  return (
    <Group gap="xs">
      {/* Where its store was never reached, another one may have a copy. */}
      {status.snapshots !== 0 && (
        <Button component={Link} href={recoveryOf({ id: 'latest', cluster: name })} variant="default">
          Bring it back…
        </Button>
      )}
      {mayOperate && (
        <>
          <Button loading={backUp.isPending} onClick={() => backUp.mutate()}>
            Back up now
          </Button>
          {status.newest !== undefined && (
            <Button variant="default" loading={drill.isPending} onClick={() => drill.mutate()}>
              Drill
            </Button>
          )}
          <Button variant="default" loading={probe.isPending} onClick={() => probe.mutate()}>
            Probe
          </Button>
          {schedule !== undefined && origin === 'store' && (
            <Button variant="default" loading={pause.isPending} onClick={() => pause.mutate()}>
              {isPaused ? 'Resume the schedule' : 'Pause the schedule'}
            </Button>
          )}
        </>
      )}
    </Group>
  );
}
