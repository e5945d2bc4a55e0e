import { bodyOf, type components } from '@etcd-kloset/client';
import { Button, Stack, Text } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useMemo } from 'react';
import { Link } from 'wouter';
import { api } from '../api/client.ts';
import { type Cluster } from '../api/clusters.ts';
import { useHasRole } from '../api/session.ts';
import { RunningJob } from '../jobs/running-job.tsx';
import { HealthFindings, BackupAge, LastDrill } from '../overview/cluster-health.tsx';
import { formatRetentionRules } from '../snapshot/retention-text.ts';
import { TimelineSection } from '../timeline/timeline-section.tsx';
import { ErrorAlert } from '../ui/error-alert.tsx';
import { Fact } from '../ui/fact.tsx';
import { Finding } from '../ui/finding.tsx';
import { pluralize, formatDuration } from '../ui/format.ts';
import { Loading } from '../ui/query-result.tsx';
import { Status } from '../ui/status.tsx';
import { formatTimeList } from '../ui/time.ts';
import { useAction } from '../ui/use-action.ts';
import {
  snapshotsQuery,
  retentionQuery,
  failedJobsQuery,
  scheduleQuery,
  useClusterEvents,
} from './cluster-queries.ts';
import { HistoryTable } from './history-table.tsx';
import { buildHistory } from './history.ts';
import { SizePlot } from './size-plot.tsx';

/** The first tab of a cluster: its health, key figures, timeline and history. */
export function ClusterOverview({ cluster }: { readonly cluster: Cluster }) {
  const { name, status } = cluster;
  const snapshots = useQuery(snapshotsQuery(name));
  const retention = useQuery(retentionQuery(name));
  const failed = useQuery(failedJobsQuery(name));
  const events = useClusterEvents(name);
  const { drill, running, health } = status;
  const entries = useMemo(
    () =>
      buildHistory({
        snapshots: snapshots.data ?? [],
        decisions: retention.data?.decisions ?? [],
        failed: failed.data ?? [],
        events,
        drill,
      }),
    [snapshots.data, retention.data, failed.data, events, drill],
  );
  const hasSnapshots = snapshots.data !== undefined && snapshots.data.length > 0;
  return (
    <Stack gap="lg">
      <Stack gap="xs" className="hidden-if-empty">
        {health.status === 'unscheduled' && <Text size="sm">{health.summary}</Text>}
        <HealthFindings cluster={cluster} />
        {retention.data?.stopped !== undefined && (
          <SuspendedRetention
            cluster={name}
            stopped={retention.data.stopped}
            newest={retention.data.newest}
          />
        )}
        {running !== undefined && <RunningJob key={running.id} job={running} withLink />}
      </Stack>
      <ClusterFacts
        cluster={cluster}
        retention={retention.data && formatRetentionRules(retention.data.rules)}
      />
      {snapshots.error !== null && <ErrorAlert error={snapshots.error} onRetry={snapshots.refetch} />}
      {hasSnapshots && <TimelineSection cluster={cluster} snapshots={snapshots.data} />}
      {hasSnapshots && <SizePlot entries={entries} />}
      {snapshots.isPending ? <Loading /> : <HistoryTable entries={entries} />}
    </Stack>
  );
}

function ClusterFacts({
  cluster,
  retention,
}: {
  readonly cluster: Cluster;
  readonly retention: string | undefined;
}) {
  const { name, store, status, followSeconds } = cluster;
  const { followed, snapshots } = status;
  const schedule = useQuery(scheduleQuery(name)).data;
  return (
    <dl className="facts tiles">
      <Fact name="Last verified backup">
        <BackupAge cluster={cluster} />
      </Fact>
      <Fact name="Continuous backup">
        {followSeconds === undefined
          ? 'off'
          : followed === undefined
            ? 'starting'
            : `${formatDuration(followed.behindSeconds)} behind`}
      </Fact>
      <Fact name="Last drill (test restore)">
        <LastDrill cluster={cluster} />
      </Fact>
      <Fact name="Schedule">
        {schedule === undefined ? (
          '…'
        ) : schedule === null ? (
          'none'
        ) : (
          <>
            <code>{schedule.cron}</code> {schedule.timeZone}
            <div className="dim small">
              {schedule.paused ? (
                <Status tone="warning">paused</Status>
              ) : (
                `Next: ${formatTimeList(schedule.nextRuns.slice(0, 3))}`
              )}
            </div>
          </>
        )}
      </Fact>
      <Fact name="Store and retention">
        <Link href={`/stores/${store}`} className="link">
          {store}
        </Link>
        {snapshots !== undefined && `, ${pluralize(snapshots, 'snapshot')}`}
        <div className="dim small">{retention}</div>
      </Fact>
    </dl>
  );
}

interface SuspendedRetentionProps {
  readonly cluster: string;
  readonly stopped: components['schemas']['RetentionStop'];
  readonly newest: string | undefined;
}

/** Retention stops when the snapshots look suspicious, and resumes only after an administrator has accepted them. */
function SuspendedRetention({ cluster, stopped: { message, advice }, newest }: SuspendedRetentionProps) {
  const canAccept = useHasRole('admin');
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
        ? 'Retention is resumed.'
        : 'The request is queued. The maintenance worker will resume retention.',
  );
  return (
    <Finding tone="warning" title="Retention suspended" message={message} advice={advice}>
      {canAccept && newest !== undefined && (
        <Button
          size="compact-sm"
          variant="default"
          loading={accept.isPending}
          onClick={() => accept.mutate(newest)}
        >
          Accept snapshots and resume
        </Button>
      )}
    </Finding>
  );
}
