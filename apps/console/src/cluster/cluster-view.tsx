import { Alert, Button, Group, Stack, Text, Title } from '@mantine/core';
import { bodyOf, type components } from '@etcd-kloset/client';
import { useQuery } from '@tanstack/react-query';
import { lazy, useMemo, useState } from 'react';
import { useSearchParams } from 'wouter';
import { api } from '../api/client.ts';
import { type Cluster } from '../api/clusters.ts';
import { useMay } from '../api/session.ts';
import { ProvenAgo } from '../overview/clusters-table.tsx';
import { needsOf, NEEDS } from '../overview/needs.ts';
import { Ago } from '../ui/ago.tsx';
import { Answer, Loading } from '../ui/answer.tsx';
import { Fact } from '../ui/fact.tsx';
import { formatDuration, formatMany, formatTime } from '../ui/format.ts';
import { Mark } from '../ui/mark.tsx';
import { Problem } from '../ui/problem.tsx';
import { Trouble } from '../ui/trouble.tsx';
import { useAction } from '../ui/use-action.ts';
import { ClusterActions, type Probe } from './cluster-actions.tsx';
import {
  clusterQuery,
  failedQuery,
  retentionQuery,
  scheduleQuery,
  snapshotsQuery,
  useTold,
} from './cluster-data.ts';
import { MembersTable } from './members-table.tsx';
import { MomentsTable } from './moments-table.tsx';
import { momentsOf } from './moments.ts';
import { RunningJob } from './running-job.tsx';
import { SizePlot } from './size-plot.tsx';

const RecoveryView = lazy(() => import('./recovery-view.tsx'));

export default function ClusterView({ cluster }: { readonly cluster: string }) {
  const [address] = useSearchParams();
  const recovery = address.get('recovery');
  return recovery === null ? (
    <ClusterPage name={cluster} />
  ) : (
    <RecoveryView cluster={cluster} snapshot={recovery} />
  );
}

function ClusterPage({ name }: { readonly name: string }) {
  const cluster = useQuery(clusterQuery(name));
  const [probe, setProbe] = useState<Probe>();
  return (
    <Answer query={cluster}>
      {(found) => (
        <Stack gap="lg">
          <Stack gap="sm">
            <Group gap="sm" align="baseline">
              <Title order={1} className="long">
                {name}
              </Title>
              <Text size="sm" c="dimmed" className="long">
                {Object.values(found.labels).join(' · ')}
              </Text>
            </Group>
            <Needs cluster={found} />
            <ClusterActions cluster={found} onProbe={setProbe} />
          </Stack>
          {found.status.running !== undefined && (
            <RunningJob key={found.status.running.id} job={found.status.running} />
          )}
          <Facts cluster={found} />
          {probe !== undefined && <MembersTable probe={probe} />}
          <History cluster={found} />
        </Stack>
      )}
    </Answer>
  );
}

function Needs({ cluster }: { readonly cluster: Cluster }) {
  const needs = needsOf(cluster);
  if (needs.length === 0) return <Mark meaning="good">It can come back, as far as anybody knows.</Mark>;
  return (
    <div>
      {needs.map(({ what, why, advice }) => (
        <Trouble key={what} {...NEEDS[what]} why={why} advice={advice} />
      ))}
    </div>
  );
}

function Facts({ cluster }: { readonly cluster: Cluster }) {
  const { name, store, status, objectiveSeconds } = cluster;
  const { followed, drill, snapshots } = status;
  const schedule = useQuery(scheduleQuery(name)).data;
  return (
    <dl className="facts">
      <Fact name="Newest proven backup">
        <ProvenAgo status={status} />
        {objectiveSeconds !== undefined && (
          <Text span inherit c="dimmed">
            {' '}
            of {formatDuration(objectiveSeconds)}
          </Text>
        )}
      </Fact>
      {cluster.followSeconds !== undefined && (
        <Fact name="Followed">
          {followed === undefined ? (
            'not yet'
          ) : (
            <>
              all that was written up to <Ago time={followed.until} /> is stored
            </>
          )}
        </Fact>
      )}
      <Fact name="Last drill">
        {drill === undefined ? (
          'never'
        ) : (
          <>
            <Mark meaning={drill.passed ? 'good' : 'bad'}>{drill.passed ? 'passed' : 'failed'}</Mark>{' '}
            <Ago time={drill.at} />
            {drill.recoverySeconds !== undefined && `, served after ${formatDuration(drill.recoverySeconds)}`}
          </>
        )}
      </Fact>
      <Fact name="Store">
        {store}
        {snapshots !== undefined && `, ${formatMany(snapshots, 'snapshot')}`}
      </Fact>
      <Fact name="Schedule">
        {schedule === undefined ? (
          '…'
        ) : schedule === null ? (
          'none: it is backed up by hand, or by something else'
        ) : (
          <>
            <code>{schedule.cron}</code> {schedule.timeZone}
            {schedule.paused ? (
              <>
                , <Mark meaning="soon">paused</Mark>
              </>
            ) : (
              <Text c="dimmed" size="sm">
                Next: {timesOf(schedule.nextRuns)}
              </Text>
            )}
          </>
        )}
      </Fact>
    </dl>
  );
}

/** `13:17, 14:17`; with the date where that is another one than today's or that of the time before. */
function timesOf(times: readonly string[]): string {
  const texts = [formatTime(Date.now()), ...times.map(formatTime)];
  return texts
    .slice(1)
    .map((text, at) =>
      text.slice(0, 10) === texts[at]!.slice(0, 10) ? text.slice(11, 16) : text.slice(5, 16),
    )
    .join(', ');
}

/** All that there is to tell of its past. What can't be had is said, and the rest is shown. */
function History({ cluster: { name, status } }: { readonly cluster: Cluster }) {
  const snapshots = useQuery(snapshotsQuery(name));
  const retention = useQuery(retentionQuery(name));
  const failed = useQuery(failedQuery(name));
  const events = useTold(name);
  const { drill } = status;
  const moments = useMemo(
    () =>
      momentsOf({
        snapshots: snapshots.data ?? [],
        decisions: retention.data?.decisions ?? [],
        failed: failed.data ?? [],
        events,
        drill,
      }),
    [snapshots.data, retention.data, failed.data, events, drill],
  );
  if (snapshots.isPending) return <Loading />;
  return (
    <>
      {snapshots.error !== null && <Problem error={snapshots.error} onRetry={snapshots.refetch} />}
      {retention.data?.stopped !== undefined && (
        <StoppedRetention cluster={name} stopped={retention.data.stopped} newest={retention.data.newest} />
      )}
      {moments.some(({ snapshot }) => snapshot !== undefined) && <SizePlot moments={moments} />}
      <MomentsTable moments={moments} />
    </>
  );
}

interface StoppedRetentionProps {
  readonly cluster: string;
  readonly stopped: components['schemas']['RetentionStop'];
  readonly newest: string | undefined;
}

/** Something looks wrong with its snapshots, and none of them is forgotten until somebody has looked at it. */
function StoppedRetention({ cluster, stopped: { message, advice }, newest }: StoppedRetentionProps) {
  const mayAccept = useMay('admin');
  const accept = useAction(
    (snapshot: string) =>
      bodyOf(
        api.POST('/v1/clusters/{cluster}/retention/accept', {
          params: { path: { cluster } },
          body: { snapshot },
        }),
      ),
    ({ state }) =>
      state === 'done'
        ? 'The rules of retention hold again.'
        : 'The rules hold again as soon as a store keeper has taken the order.',
  );
  return (
    <Alert color="yellow" variant="light" title="No snapshot is thinned out">
      <Text size="sm" className="long">
        {message} {advice}
      </Text>
      {mayAccept && newest !== undefined && (
        <Button
          mt="sm"
          size="xs"
          variant="default"
          loading={accept.isPending}
          onClick={() => accept.mutate(newest)}
        >
          All is well: go on
        </Button>
      )}
    </Alert>
  );
}
