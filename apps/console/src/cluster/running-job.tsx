import { Button, Group, Progress, Stack, Text } from '@mantine/core';
import { bodyOf } from '@etcd-kloset/client';
import { api } from '../api/client.ts';
import { useMay } from '../api/session.ts';
import { Ago } from '../ui/ago.tsx';
import { formatBytes, formatCount } from '../ui/format.ts';
import { Mark } from '../ui/mark.tsx';
import { type Job } from './cluster-data.ts';
import { useAction } from '../ui/use-action.ts';

const STAGES = {
  connect: 'Asks the members',
  stream: 'Reads etcd',
  store: 'Stores what is new',
  wait: 'Waits for its chunks',
  commit: 'Writes the snapshot',
} as const;

/** A backup that is under way, or waits for its turn. */
export function RunningJob({ job }: { readonly job: Job }) {
  const mayOperate = useMay('operator');
  const { progress } = job;
  const cancel = useAction(
    () => bodyOf(api.POST('/v1/jobs/{job}/cancel', { params: { path: { job: job.id } } })),
    () => 'The backup is being cancelled.',
  );
  const isRunning = job.state === 'running';
  const { streamBytes = 0, expectedBytes = 0, chunks } = progress ?? {};
  return (
    <Stack gap={6} className="running" role="group" aria-label="The backup that is under way">
      <Group justify="space-between" gap="xs">
        <Text size="sm" span>
          <Mark meaning="busy">
            {isRunning ? (progress ? STAGES[progress.stage] : 'Begins') : 'A backup waits'}
          </Mark>{' '}
          <Text span inherit c="dimmed">
            {!isRunning && job.dueAt !== undefined && <Ago time={job.dueAt} />}
            {streamBytes > 0 &&
              ` ${formatBytes(streamBytes)}${expectedBytes > 0 ? ` of ${formatBytes(expectedBytes)}` : ''}`}
            {chunks !== undefined &&
              chunks.cut > 0 &&
              `, ${formatCount(chunks.stored)} of ${formatCount(chunks.cut)} chunks stored`}
          </Text>
        </Text>
        {mayOperate && !job.cancelRequested && (
          <Button
            size="compact-xs"
            variant="default"
            loading={cancel.isPending}
            onClick={() => cancel.mutate()}
          >
            Cancel
          </Button>
        )}
      </Group>
      {isRunning && (
        <Progress
          value={expectedBytes > 0 ? Math.min(100, (100 * streamBytes) / expectedBytes) : 100}
          animated={expectedBytes === 0}
          size="sm"
          aria-label="How much of etcd was read"
        />
      )}
      {!isRunning && job.error !== undefined && (
        <Text size="sm" className="long">
          {job.error.message}{' '}
          <Text span inherit c="dimmed">
            {job.error.advice}
          </Text>
        </Text>
      )}
    </Stack>
  );
}
