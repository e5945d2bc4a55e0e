import { Button, Stack } from '@mantine/core';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { useMemo } from 'react';
import { Link } from 'wouter';
import {
  getDefinitionSource,
  hasOwnSchedule,
  hasContinuousBackup,
  type Cluster,
  isWaitingForRedis,
} from '../api/clusters.ts';
import { listClusterProblems, problemsQuery } from '../api/problems.ts';
import { useHasRole } from '../api/session.ts';
import { RunningJob } from '../jobs/running-job.tsx';
import { BackupAge, LastDrill } from '../overview/cluster-health.tsx';
import { ClusterProblems } from '../problems/problem-finding.tsx';
import { formatRetentionRules } from '../snapshot/retention-text.ts';
import { TimelineSection } from '../timeline/timeline-section.tsx';
import { useSetSuspended } from '../ui/actions.tsx';
import { ErrorAlert } from '../ui/error-alert.tsx';
import { Fact } from '../ui/fact.tsx';
import { Finding } from '../ui/finding.tsx';
import { formatCountWithNoun, formatDuration } from '../ui/format.ts';
import { Loading } from '../ui/query-result.tsx';
import { Status } from '../ui/status.tsx';
import { formatTimeList, formatTime } from '../ui/time.ts';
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
  const snapshotsQueryResult = useQuery(snapshotsQuery(name));
  const retentionQueryResult = useQuery(retentionQuery(name));
  const failedJobsQueryResult = useQuery(failedJobsQuery(name));
  const events = useClusterEvents(name);
  const { drill: lastDrill, running: runningJob, health } = status;
  const { queryKey, ...options } = problemsQuery(name);
  const problemsQueryResult = useQuery({
    ...options,
    // The cluster is polled more often while a backup runs, so the query key includes its problem codes, which
    // refetches the problems as soon as they change.
    queryKey: [...queryKey, ...[...health.problems, ...health.warnings].map(({ code }) => code)],
    placeholderData: keepPreviousData,
  });
  const historyEntries = useMemo(
    () =>
      buildHistory({
        snapshots: snapshotsQueryResult.data ?? [],
        decisions: retentionQueryResult.data?.decisions ?? [],
        failed: failedJobsQueryResult.data ?? [],
        events,
        drill: lastDrill,
      }),
    [snapshotsQueryResult.data, retentionQueryResult.data, failedJobsQueryResult.data, events, lastDrill],
  );
  const hasSnapshots = snapshotsQueryResult.data !== undefined && snapshotsQueryResult.data.length > 0;
  return (
    <Stack gap="lg">
      <Stack gap="xs" className="hidden-if-empty">
        {cluster.suspended === true || health.status === 'suspended' ? (
          <Suspension cluster={cluster} />
        ) : undefined}
        <ClusterProblems
          cluster={cluster}
          problems={listClusterProblems(cluster, problemsQueryResult.data ?? [])}
        />
        {problemsQueryResult.error !== null && (
          <ErrorAlert error={problemsQueryResult.error} onRetry={problemsQueryResult.refetch} />
        )}
        {runningJob !== undefined && <RunningJob key={runningJob.id} job={runningJob} withLink />}
      </Stack>
      <ClusterFacts
        cluster={cluster}
        retention={retentionQueryResult.data && formatRetentionRules(retentionQueryResult.data.rules)}
      />
      {snapshotsQueryResult.error !== null && (
        <ErrorAlert error={snapshotsQueryResult.error} onRetry={snapshotsQueryResult.refetch} />
      )}
      {hasSnapshots && <TimelineSection cluster={cluster} snapshots={snapshotsQueryResult.data} />}
      {hasSnapshots && <SizePlot entries={historyEntries} />}
      {snapshotsQueryResult.isPending ? <Loading /> : <HistoryTable entries={historyEntries} />}
    </Stack>
  );
}

function Suspension({ cluster }: { readonly cluster: Cluster }) {
  const { isPending, mutate: setSuspended } = useSetSuspended(cluster.name);
  const canResume =
    useHasRole('admin') && getDefinitionSource(cluster) === 'api' && cluster.suspended === true;
  return (
    <Finding
      tone="none"
      title="No backups are taken"
      message="The cluster is suspended."
      advice={canResume ? undefined : 'An administrator can resume it where it is defined.'}
    >
      {canResume && (
        <Button size="compact-sm" variant="default" loading={isPending} onClick={() => setSuspended(false)}>
          Resume cluster
        </Button>
      )}
    </Finding>
  );
}

function ClusterFacts({
  cluster,
  retention: retentionRulesText,
}: {
  readonly cluster: Cluster;
  readonly retention: string | undefined;
}) {
  const { name, store, status } = cluster;
  const { followed: changeLogStatus, snapshots: snapshotCount } = status;
  const schedule = useQuery(scheduleQuery(name)).data;
  return (
    <dl className="facts tiles">
      <Fact name="Last verified backup">
        <BackupAge cluster={cluster} />
      </Fact>
      <Fact name="Continuous backup">
        {!hasContinuousBackup(cluster)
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
        {hasOwnSchedule(cluster) ? (
          'set in the cluster'
        ) : cluster.schedule === undefined ? (
          'none'
        ) : (
          <>
            <code>{cluster.schedule.cron}</code> {cluster.schedule.timeZone}
            <div className="dim small">
              {cluster.suspended === true ? (
                'suspended'
              ) : cluster.schedule.paused ? (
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
        {snapshotCount !== undefined && `, ${formatCountWithNoun(snapshotCount, 'snapshot')}`}
        <div className="dim small">{retentionRulesText}</div>
        {status.protectedUntil !== undefined && (
          <div className="dim small">
            Protected until: {status.protectedUntil === null ? 'unknown' : formatTime(status.protectedUntil)}
          </div>
        )}
      </Fact>
    </dl>
  );
}
