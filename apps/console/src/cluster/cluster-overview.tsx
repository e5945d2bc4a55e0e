import { Stack, Text } from '@mantine/core';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { useMemo } from 'react';
import { Link } from 'wouter';
import { type Cluster, isWaitingForRedis } from '../api/clusters.ts';
import { listClusterProblems, problemsQuery } from '../api/problems.ts';
import { RunningJob } from '../jobs/running-job.tsx';
import { BackupAge, LastDrill } from '../overview/cluster-health.tsx';
import { ClusterProblems } from '../problems/problem-finding.tsx';
import { formatRetentionRules } from '../snapshot/retention-text.ts';
import { TimelineSection } from '../timeline/timeline-section.tsx';
import { ErrorAlert } from '../ui/error-alert.tsx';
import { Fact } from '../ui/fact.tsx';
import { formatCountWithNoun, formatDuration } from '../ui/format.ts';
import { Loading } from '../ui/query-result.tsx';
import { Status } from '../ui/status.tsx';
import { formatTimeList } from '../ui/time.ts';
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
  const failedJobs = useQuery(failedJobsQuery(name));
  const events = useClusterEvents(name);
  const { drill, running: runningJob, health } = status;
  const { queryKey, ...options } = problemsQuery(name);
  const problems = useQuery({
    ...options,
    // The cluster is polled more often while a backup runs, so the query key includes its problem codes, which
    // refetches the problems as soon as they change.
    queryKey: [...queryKey, ...[...health.problems, ...health.warnings].map(({ code }) => code)],
    placeholderData: keepPreviousData,
  });
  const historyEntries = useMemo(
    () =>
      buildHistory({
        snapshots: snapshots.data ?? [],
        decisions: retention.data?.decisions ?? [],
        failed: failedJobs.data ?? [],
        events,
        drill,
      }),
    [snapshots.data, retention.data, failedJobs.data, events, drill],
  );
  const hasSnapshots = snapshots.data !== undefined && snapshots.data.length > 0;
  return (
    <Stack gap="lg">
      <Stack gap="xs" className="hidden-if-empty">
        {health.status === 'unscheduled' && <Text size="sm">{health.summary}</Text>}
        <ClusterProblems cluster={cluster} problems={listClusterProblems(cluster, problems.data ?? [])} />
        {problems.error !== null && <ErrorAlert error={problems.error} onRetry={problems.refetch} />}
        {runningJob !== undefined && <RunningJob key={runningJob.id} job={runningJob} withLink />}
      </Stack>
      <ClusterFacts
        cluster={cluster}
        retention={retention.data && formatRetentionRules(retention.data.rules)}
      />
      {snapshots.error !== null && <ErrorAlert error={snapshots.error} onRetry={snapshots.refetch} />}
      {hasSnapshots && <TimelineSection cluster={cluster} snapshots={snapshots.data} />}
      {hasSnapshots && <SizePlot entries={historyEntries} />}
      {snapshots.isPending ? <Loading /> : <HistoryTable entries={historyEntries} />}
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
  const { followed: changeLogStatus, snapshots } = status;
  const schedule = useQuery(scheduleQuery(name)).data;
  return (
    <dl className="facts tiles">
      <Fact name="Last verified backup">
        <BackupAge cluster={cluster} />
      </Fact>
      <Fact name="Continuous backup">
        {followSeconds === undefined
          ? 'off'
          : changeLogStatus === undefined
            ? status.health.status === 'starting'
              ? 'starting'
              : 'unknown'
            : `${formatDuration(changeLogStatus.behindSeconds)} behind`}
      </Fact>
      <Fact name="Last drill (test restore)">
        <LastDrill cluster={cluster} />
      </Fact>
      <Fact name="Schedule">
        {cluster.schedule === undefined ? (
          'none'
        ) : (
          <>
            <code>{cluster.schedule.cron}</code> {cluster.schedule.timeZone}
            <div className="dim small">
              {cluster.schedule.paused ? (
                <Status tone="warning">paused</Status>
              ) : (
                schedule &&
                !isWaitingForRedis(cluster) &&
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
        {snapshots !== undefined && `, ${formatCountWithNoun(snapshots, 'snapshot')}`}
        <div className="dim small">{retention}</div>
      </Fact>
    </dl>
  );
}
