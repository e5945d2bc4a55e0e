import { bodyOf } from '@etcd-kloset/client';
import { Group, Button, Card, SegmentedControl, Stack, Text, Title } from '@mantine/core';
import { useQuery, keepPreviousData } from '@tanstack/react-query';
import { Link } from 'wouter';
import { api } from '../api/client.ts';
import { hasContinuousBackup, type Cluster } from '../api/clusters.ts';
import { type Snapshot } from '../cluster/cluster-queries.ts';
import { OfferedPointButton, PointPicker, RestorePointSummary } from '../snapshot/point-picker.tsx';
import {
  type PointChoice,
  NEWEST_WRITE,
  restorePointQuery,
  parsePointChoice,
  toPointChoice,
  buildSnapshotPath,
  buildComparePagePath,
  buildRestorePagePath,
  avoidDataLoss,
} from '../snapshot/restore-point.ts';
import { ErrorAlert } from '../ui/error-alert.tsx';
import { useUrlFilters } from '../ui/filters.tsx';
import { QueryResult } from '../ui/query-result.tsx';
import { TimelineChart } from './timeline-chart.tsx';
import { useDataLoss } from '../api/problems.ts';

const RANGES = ['1h', '6h', '24h', '7d', '60d'];

interface TimelineSectionProps {
  readonly cluster: Cluster;
  readonly snapshots: readonly Snapshot[];
}

/** The timeline chart, and the actions for the restore point that is selected on it. The URL holds the selection. */
export function TimelineSection({ cluster, snapshots }: TimelineSectionProps) {
  const { name, store } = cluster;
  const { get: getUrlParameter, set: setUrlParameters } = useUrlFilters();
  const lookBackDuration = RANGES.includes(getUrlParameter('range')) ? getUrlParameter('range') : '24h';
  const requestedPoint =
    getUrlParameter('point') === ''
      ? NEWEST_WRITE
      : parsePointChoice(getUrlParameter('point'), getUrlParameter('time'), getUrlParameter('revision'));
  const timelineQuery = useQuery({
    queryKey: ['clusters', name, 'timeline', lookBackDuration],
    queryFn: () =>
      bodyOf(
        api.GET('/v1/clusters/{cluster}/timeline', {
          params: { path: { cluster: name }, query: { since: `${lookBackDuration} ago` } },
        }),
      ),
    placeholderData: keepPreviousData,
    refetchInterval: 30_000,
  });
  const choice = avoidDataLoss(requestedPoint, useDataLoss(name));
  const pointQueryOptions = restorePointQuery(name, store, choice);
  // Unlike the other pages, the timeline keeps `now` current by resolving it again whenever newer data has been stored.
  const newestDataQueryKeySuffix =
    requestedPoint.time === 'now' ? [cluster.status.newest?.id, cluster.status.followed?.revision] : [];
  const pointQueryResult = useQuery({
    ...pointQueryOptions,
    queryKey: [...pointQueryOptions.queryKey, ...newestDataQueryKeySuffix] as never,
  });
  const selectRestorePoint = (next: PointChoice): void =>
    setUrlParameters({
      point: next.snapshot,
      time: next.time ?? null,
      revision: next.revision?.toString() ?? null,
    });
  const resolvedPoint = pointQueryResult.data;
  // A click on a link also submits a typed time. The links must therefore stay, and lead to that time before it is resolved.
  const target = resolvedPoint ?? { id: choice.snapshot, cluster: name, store, atRevision: choice.revision };
  const time = resolvedPoint === undefined ? choice.time : undefined;
  return (
    <Card withBorder component="section" aria-label="Timeline">
      <Stack gap="sm">
        <Group justify="space-between" gap="sm">
          <Title order={2}>Timeline</Title>
          <SegmentedControl
            size="xs"
            aria-label="Time range of the timeline"
            value={lookBackDuration}
            onChange={(value) => setUrlParameters({ range: value })}
            data={RANGES}
          />
        </Group>
        <QueryResult query={timelineQuery}>
          {(data) => (
            <TimelineChart
              timeline={data}
              snapshots={snapshots}
              selectedTime={
                requestedPoint.time === 'now'
                  ? resolvedPoint?.time
                  : (requestedPoint.time ?? resolvedPoint?.time)
              }
              onSelect={selectRestorePoint}
            />
          )}
        </QueryResult>
        {timelineQuery.data?.activity.length === 0 && (
          <Text size="sm" c="dimmed">
            {!hasContinuousBackup(cluster)
              ? 'Turn on continuous backup to see writes and deletions here, and to restore to any point in time.'
              : 'The change log has no writes in this period.'}
          </Text>
        )}
        <Group justify="space-between" align="end" gap="sm" className="point-selection">
          <PointPicker
            label="Restore point"
            cluster={name}
            store={store}
            value={requestedPoint}
            onChange={selectRestorePoint}
          />
          {pointQueryResult.error === null && (
            <Group gap="xs" className="point-actions">
              <Button component={Link} variant="default" href={buildSnapshotPath(target, 'keys', { time })}>
                Browse
              </Button>
              <Button
                component={Link}
                variant="default"
                href={buildComparePagePath(
                  target,
                  requestedPoint.time === 'now' ? undefined : { ...toPointChoice(target), time },
                  NEWEST_WRITE,
                )}
              >
                {requestedPoint.time === 'now' ? 'Compare' : 'Compare with newest'}
              </Button>
              <Button component={Link} variant="default" href={buildRestorePagePath(target, time)}>
                Restore to this point…
              </Button>
            </Group>
          )}
        </Group>
        <div role="status" className="point-summary">
          {resolvedPoint !== undefined && <RestorePointSummary point={resolvedPoint} />}
        </div>
        {pointQueryResult.error !== null && <ErrorAlert error={pointQueryResult.error} />}
        <OfferedPointButton error={pointQueryResult.error} onChange={selectRestorePoint} />
      </Stack>
    </Card>
  );
}
