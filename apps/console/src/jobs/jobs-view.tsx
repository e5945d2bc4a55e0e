import { Anchor, Group, Stack, Text, Title } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { type ReactNode, useState } from 'react';
import { Link } from 'wouter';
import { useHasRole, useIsLimitedToClusters } from '../api/session.ts';
import { ClusterLink } from '../ui/cluster-link.tsx';
import { formatCount } from '../ui/format.ts';
import { usePageTitle } from '../ui/page-title.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { QueryResult } from '../ui/query-result.tsx';
import { RelativeTime } from '../ui/relative-time.tsx';
import { Status } from '../ui/status.tsx';
import { MissingWorkers } from './missing-workers.tsx';
import { type Job, jobsQuery, type WorkerCount, workersQuery } from './pipeline-queries.ts';
import { BACKUP_STAGES, describeRequesters } from './running-job.tsx';
import { describeWait } from './wait-reasons.ts';
import { WorkerCounts } from './worker-counts.tsx';

const FAILED_JOBS = 20;
/** A longer list is cut off until the user asks for the rest, so that the lists below it stay in sight. */
const FIRST_ROWS = 10;

/** The pipeline: its workers, and the backups that are running, waiting or have failed. */
export default function JobsView() {
  usePageTitle('Jobs');
  const workersResult = useQuery(workersQuery);
  const workers = workersResult.data ?? [];
  const isAdmin = useHasRole('admin');
  const canOpenQueues = !useIsLimitedToClusters() && isAdmin;
  return (
    <Stack gap="md">
      <Group justify="space-between" align="baseline">
        <Title order={1}>Jobs</Title>
        {canOpenQueues && (
          <Anchor href="queues" size="sm">
            Open the queues in Bull Board
          </Anchor>
        )}
      </Group>
      <MissingWorkers />
      <section aria-label="Workers">
        <Title order={2}>Workers</Title>
        <QueryResult query={workersResult}>{(counts) => <WorkerCounts workers={counts} />}</QueryResult>
      </section>
      <JobList title="Running" states={['running']} workers={workers} emptyText="No backup is running." />
      <JobList
        title="Waiting"
        states={['queued', 'delayed']}
        workers={workers}
        emptyText="No backup is waiting."
      />
      <JobList
        title="Recently failed"
        states={['failed']}
        workers={workers}
        emptyText="No backup has failed."
      />
    </Stack>
  );
}

interface JobListProps {
  readonly title: string;
  readonly states: Job['state'][];
  readonly workers: readonly WorkerCount[];
  readonly emptyText: string;
}

function JobList({ title, states, workers, emptyText }: JobListProps) {
  const hasFinished = states.includes('failed');
  const query = useQuery(jobsQuery(states, hasFinished ? FAILED_JOBS : undefined));
  const [showsAll, setShowsAll] = useState(false);
  const { items = [], next } = query.data ?? {};
  const countText = `${formatCount(items.length)}${next === undefined ? '' : ' or more'}`;
  return (
    <section aria-label={title}>
      <Title order={2}>
        {title} {items.length > 0 && <span className="dim">{countText}</span>}
      </Title>
      <QueryResult query={query}>
        {() =>
          items.length === 0 ? (
            <Text size="sm" c="dimmed">
              {emptyText}
            </Text>
          ) : (
            <table className="rows">
              <thead>
                <tr>
                  <th style={{ width: '22%' }}>Cluster</th>
                  <th>Status</th>
                  <th className="mantine-visible-from-sm" style={{ width: '20%' }}>
                    Requested by
                  </th>
                  <th style={{ width: '7.5rem' }}>{hasFinished ? 'Failed' : 'Requested'}</th>
                </tr>
              </thead>
              <tbody>
                {(showsAll ? items : items.slice(0, FIRST_ROWS)).map((job) => (
                  <tr key={job.id}>
                    <td className="long">
                      <ClusterLink name={job.cluster} />
                    </td>
                    <td className="long">{renderStatus(job, workers)}</td>
                    <td className="long mantine-visible-from-sm">
                      {escapeInvisibleCharacters(describeRequesters(job))}
                    </td>
                    <td>
                      <Link href={`/jobs/${job.id}`} className="link">
                        <RelativeTime time={job.finishedAt ?? job.requestedAt} />
                      </Link>
                    </td>
                  </tr>
                ))}
              </tbody>
            </table>
          )
        }
      </QueryResult>
      {!showsAll && items.length > FIRST_ROWS && (
        <Anchor component="button" size="sm" mt="xs" onClick={() => setShowsAll(true)}>
          Show {formatCount(items.length - FIRST_ROWS)} more
        </Anchor>
      )}
    </section>
  );
}

function renderStatus(job: Job, workers: readonly WorkerCount[]): ReactNode {
  const { state, progress, dueAt, error } = job;
  const wait = describeWait(job, workers);
  const text = state === 'failed' ? error?.code : (wait?.text ?? BACKUP_STAGES[progress?.stage ?? 'connect']);
  return (
    <>
      <Status tone={state === 'failed' || wait?.isBlocked === true ? 'error' : 'busy'}>{text}</Status>{' '}
      {dueAt !== undefined && wait?.isBlocked === false && (
        <span className="dim">
          <RelativeTime time={dueAt} />
        </span>
      )}
      {error !== undefined && state !== 'running' && <div className="dim small">{error.message}</div>}
    </>
  );
}
