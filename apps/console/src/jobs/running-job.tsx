import { bodyOf } from '@etcd-kloset/client';
import { Group, Button, Progress, Stack, Text } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { api } from '../api/client.ts';
import { useHasRole } from '../api/session.ts';
import { Finding } from '../ui/finding.tsx';
import { formatBytes, formatCount } from '../ui/format.ts';
import { RelativeTime } from '../ui/relative-time.tsx';
import { Status } from '../ui/status.tsx';
import { useMutationWithNotification } from '../ui/use-action.ts';
import { type Job, workersQuery } from './pipeline-queries.ts';
import { describeWait } from './wait-reasons.ts';

/** The stages of a backup, in order. */
export const BACKUP_STAGES = {
  connect: 'Connecting to etcd',
  stream: 'Reading from etcd',
  store: 'Storing new data',
  wait: 'Waiting for uploads',
  commit: 'Committing the snapshot',
} as const;

const TRIGGERS: Record<Job['trigger'], string> = {
  api: 'an API call',
  queue: 'a queue request',
  schedule: 'the schedule',
  'catch-up': 'the schedule, after a missed run',
  retry: 'a retry',
};

export function describeRequesters({ requestedBy, trigger, alsoRequestedBy = [] }: Job): string {
  return [requestedBy ?? TRIGGERS[trigger], ...alsoRequestedBy].join(', ');
}

/** The progress of a backup that is running or queued. */
export function RunningJob({ job, withLink = false }: { readonly job: Job; readonly withLink?: boolean }) {
  const canOperate = useHasRole('operator');
  const { id, progress, attempts, dueAt, error } = job;
  const cancelMutation = useMutationWithNotification(
    () => bodyOf(api.POST('/v1/jobs/{job}/cancel', { params: { path: { job: id } } })),
    () => 'The backup is being cancelled.',
  );
  const isRunning = job.state === 'running';
  const { streamBytes = 0, expectedBytes = 0, chunks: chunkCounts } = progress ?? {};
  const { data: workers = [] } = useQuery(workersQuery);
  const wait = describeWait(job, workers);
  const queuedText =
    error === undefined
      ? 'Backup queued'
      : `Attempt ${Math.min(attempts.made + 1, attempts.most)} of ${attempts.most}`;
  return (
    <Stack gap={6} className="running" role="group" aria-label="Backup in progress">
      <Group justify="space-between" gap="xs">
        <Text size="sm" span>
          <Status tone="busy">
            {isRunning ? (progress ? BACKUP_STAGES[progress.stage] : 'Starting') : queuedText}
          </Status>{' '}
          {wait?.isBlocked === true && <Status tone="error">{wait.text}</Status>}
          <Text span inherit c="dimmed">
            {wait?.isBlocked === false && job.waitingFor !== 'uploads' && `${wait.text} `}
            {!isRunning && dueAt !== undefined && <RelativeTime time={dueAt} />}
            {streamBytes > 0 &&
              ` ${formatBytes(streamBytes)}${expectedBytes > 0 ? ` of ${formatBytes(expectedBytes)}` : ''}`}
            {chunkCounts !== undefined &&
              chunkCounts.cut > 0 &&
              `, ${formatCount(chunkCounts.stored)} of ${formatCount(chunkCounts.cut)} chunks stored`}
          </Text>
        </Text>
        <Group gap="xs">
          {withLink && (
            <Button component={Link} href={`/jobs/${id}`} size="compact-xs" variant="default">
              View job
            </Button>
          )}
          {canOperate && !job.cancelRequested && (
            <Button
              size="compact-xs"
              variant="default"
              loading={cancelMutation.isPending}
              onClick={() => cancelMutation.mutate()}
            >
              Cancel
            </Button>
          )}
        </Group>
      </Group>
      {isRunning && (
        <Progress
          value={expectedBytes > 0 ? Math.min(100, (100 * streamBytes) / expectedBytes) : 100}
          animated={expectedBytes === 0}
          size="sm"
          aria-label="Share of the database that has been read"
        />
      )}
      {!isRunning && error !== undefined && (
        <Finding
          tone="warning"
          title="The last attempt failed"
          message={error.message}
          advice={error.advice}
        />
      )}
    </Stack>
  );
}
