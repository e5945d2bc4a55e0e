import { bodyOf } from '@etcd-kloset/client';
import { Group, Button, Stack, Title } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { useRetryJob } from '../ui/actions.tsx';
import { api } from '../api/client.ts';
import { clustersQuery } from '../api/clusters.ts';
import { useHasRole } from '../api/session.ts';
import { type Job } from './pipeline-queries.ts';
import { buildSnapshotPath } from '../snapshot/restore-point.ts';
import { ClusterLink } from '../ui/cluster-link.tsx';
import { Fact } from '../ui/fact.tsx';
import { Finding } from '../ui/finding.tsx';
import { formatBytes, formatCount } from '../ui/format.ts';
import { navigate } from '../ui/hash-location.ts';
import { usePageTitle } from '../ui/page-title.ts';
import { PROOFS, AFTER_DATA_LOSS } from '../ui/proof-status.tsx';
import { QueryResult } from '../ui/query-result.tsx';
import { Status, type Tone } from '../ui/status.tsx';
import { formatTime } from '../ui/time.ts';
import { BACKUP_STAGES, describeRequesters, RunningJob } from './running-job.tsx';

const STATES: Record<Job['state'], readonly [Tone, string]> = {
  delayed: ['busy', 'waiting'],
  queued: ['busy', 'queued'],
  running: ['busy', 'running'],
  committed: ['good', 'succeeded'],
  failed: ['error', 'failed'],
  cancelled: ['none', 'cancelled'],
};

/** One backup job: its attempts, stages and result. */
export default function JobView({ id }: { readonly id: string }) {
  usePageTitle('Backup job');
  const jobQuery = useQuery({
    queryKey: ['job', id],
    queryFn: () => bodyOf(api.GET('/v1/jobs/{job}', { params: { path: { job: id } } })),
    refetchInterval: ({ state: { data } }) =>
      data !== undefined && data.finishedAt === undefined ? 1000 : false,
  });
  return <QueryResult query={jobQuery}>{(loadedJob) => <JobDetails job={loadedJob} />}</QueryResult>;
}

function JobDetails({ job }: { readonly job: Job }) {
  const {
    id,
    cluster,
    store,
    state,
    error,
    result,
    attempts,
    requestedAt,
    startedAt,
    finishedAt,
    retryOf: retriedJobId,
  } = job;
  const [tone, label] = STATES[state];
  const retryMutation = useRetryJob();
  const isActive = useQuery(clustersQuery).data?.some(({ name }) => name === cluster) === true;
  const canRetry = useHasRole('operator') && isActive && (state === 'failed' || state === 'cancelled');
  return (
    <Stack gap="md" maw={920}>
      <Group gap="sm" align="baseline">
        <Title order={1} className="long">
          Backup of <ClusterLink name={cluster} />
        </Title>
        <Status tone={tone}>{label}</Status>
        {canRetry && (
          <Button
            ml="auto"
            loading={retryMutation.isPending}
            onClick={() =>
              retryMutation.mutate(id, { onSuccess: (next) => navigate(`/jobs/${next.job.id}`) })
            }
          >
            Retry
          </Button>
        )}
      </Group>
      {finishedAt === undefined && <RunningJob job={job} />}
      {state === 'failed' && error !== undefined && (
        <Finding tone="error" title={`Error ${error.code}`} message={error.message} advice={error.advice} />
      )}
      {result !== undefined && (
        <Finding
          tone={PROOFS[result.proof].tone}
          title={`${PROOFS[result.proof].title} snapshot`}
          {...(result.afterDataLoss && AFTER_DATA_LOSS)}
          message={`Read ${formatBytes(result.bytes.stream)} at revision ${formatCount(result.revision)}, and added ${formatBytes(result.bytes.added)} to the store.`}
          advice={error === undefined ? result.proofReason : undefined}
        >
          <Link href={buildSnapshotPath({ id: result.snapshot, cluster, store })} className="link">
            Open the snapshot
          </Link>
        </Finding>
      )}
      {result?.warnings.map((warning) => (
        <Finding key={warning} tone="warning" title="Warning" message={warning} />
      ))}
      <dl className="facts">
        <Fact name="Requested">
          {formatTime(requestedAt)}
          <div className="dim">by {describeRequesters(job)}</div>
        </Fact>
        <Fact name="Started">{startedAt === undefined ? 'not yet' : formatTime(startedAt)}</Fact>
        <Fact name="Finished">{finishedAt === undefined ? 'not yet' : formatTime(finishedAt)}</Fact>
        <Fact name="Attempts">
          {attempts.made} of at most {attempts.most}
        </Fact>
        <Fact name="Store">{store}</Fact>
        <Fact name="Job id">
          {id}
          {retriedJobId !== undefined && (
            <Link href={`/jobs/${retriedJobId}`} className="link">
              Retry of an earlier job
            </Link>
          )}
        </Fact>
      </dl>
      <section>
        <Title order={2}>Stages</Title>
        <BackupStageList job={job} />
      </section>
    </Stack>
  );
}

function BackupStageList({ job: { state, result, progress, startedAt } }: { readonly job: Job }) {
  const stages = Object.entries(BACKUP_STAGES);
  const reportedStageIndex = stages.findIndex(([stage]) => stage === (progress?.stage ?? 'connect'));
  // A failed job with a result has stored its snapshot.
  const activeStageIndex =
    state === 'committed' || result !== undefined
      ? stages.length
      : startedAt === undefined
        ? -1
        : reportedStageIndex;
  return (
    <ol className="stages">
      {stages.map(([stage, label], index) => (
        <li key={stage}>
          <Status
            tone={index < activeStageIndex ? 'good' : index === activeStageIndex ? STATES[state][0] : 'none'}
          >
            {label}
          </Status>{' '}
          <span className="dim small">
            (
            {index < activeStageIndex
              ? 'done'
              : index === activeStageIndex
                ? STATES[state][1]
                : 'not reached'}
            )
          </span>
        </li>
      ))}
    </ol>
  );
}
