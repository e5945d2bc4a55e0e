import { Group, SegmentedControl, Stack, Text, Title } from '@mantine/core';
import { useMemo, useState } from 'react';
import { buildSnapshotPath } from '../snapshot/restore-point.ts';
import { formatBytes } from '../ui/format.ts';
import { Plot } from '../ui/plot.tsx';
import { type HistoryEntry } from './history.ts';

const SPANS = { day: 1, week: 7, month: 31, all: Infinity } as const;
type Span = keyof typeof SPANS;
const SPAN_LABELS = { day: 'Day', week: 'Week', month: 'Month', all: 'All' } as const;

interface SizePlotProps {
  /** Newest first. */
  readonly entries: readonly HistoryEntry[];
}

/**
 * Plots the database size and the bytes that each snapshot added to the store. Failures are marked on the
 * time axis.
 */
export function SizePlot({ entries }: SizePlotProps) {
  const [{ span, since: sinceMs }, setSpan] = useState<{ readonly span: Span; readonly since: number }>({
    span: 'all',
    since: -Infinity,
  });
  const chooseTimeSpan = (value: Span): void =>
    setSpan({ span: value, since: Date.now() - SPANS[value] * 86_400_000 });
  const {
    snapshots,
    sizes: databaseSizeSeries,
    added: addedBytesSeries,
    times: snapshotTimesSeconds,
    links: snapshotLinks,
    failureTimesMs,
  } = useMemo(() => toSeries(entries, sinceMs), [entries, sinceMs]);
  const [firstSnapshot, lastSnapshot] = [snapshots[0], snapshots.at(-1)];
  const growthBytes =
    firstSnapshot && lastSnapshot ? lastSnapshot.bytes.database - firstSnapshot.bytes.database : 0;
  return (
    <Stack gap="xs" component="section">
      <Group justify="space-between" gap="sm">
        <Title order={2}>Size and growth</Title>
        <SegmentedControl
          size="xs"
          aria-label="Time range of the size plots"
          value={span}
          onChange={(value) => chooseTimeSpan(value as Span)}
          data={Object.entries(SPAN_LABELS).map(([value, label]) => ({ value, label }))}
        />
      </Group>
      {lastSnapshot === undefined ? (
        <Text size="sm" c="dimmed">
          There are no snapshots in this time range.
        </Text>
      ) : (
        <div className="halves">
          <Plot
            times={snapshotTimesSeconds}
            links={snapshotLinks}
            failureTimesMs={failureTimesMs}
            title="Database size"
            summary={`${formatBytes(lastSnapshot.bytes.database)} (${growthBytes < 0 ? '−' : '+'}${formatBytes(Math.abs(growthBytes))})`}
            values={databaseSizeSeries}
          />
          <Plot
            times={snapshotTimesSeconds}
            links={snapshotLinks}
            failureTimesMs={failureTimesMs}
            title="Added to the store"
            summary={`${formatBytes(addedBytesSeries.reduce((sum, each) => sum + each, 0))} in total`}
            values={addedBytesSeries}
            asBars
          />
        </div>
      )}
    </Stack>
  );
}

/** Converts the entries since the given time to plot series, oldest first. */
function toSeries(entries: readonly HistoryEntry[], sinceMs: number) {
  const entriesInPeriod = entries.filter(({ time }) => Date.parse(time) >= sinceMs).reverse();
  const snapshots = entriesInPeriod.flatMap(({ snapshot }) => snapshot ?? []);
  const firstSnapshotTimeMs = Date.parse(snapshots[0]?.time ?? '');
  return {
    snapshots,
    times: snapshots.map(({ time }) => Date.parse(time) / 1000),
    sizes: snapshots.map(({ bytes }) => bytes.database),
    added: snapshots.map(({ bytes }) => bytes.added),
    links: snapshots.map((snapshot) => buildSnapshotPath(snapshot)),
    failureTimesMs: entriesInPeriod
      .filter(({ snapshot, tone }) => snapshot === undefined && tone === 'error')
      .map(({ time }) => Date.parse(time))
      .filter((time) => time >= firstSnapshotTimeMs),
  };
}
