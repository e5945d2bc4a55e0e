import { Group, Button, SegmentedControl, Stack, Text, Title } from '@mantine/core';
import { useState, useMemo, useCallback, memo } from 'react';
import { Link } from 'wouter';
import { usePinSnapshot, useRetryJob } from '../ui/actions.tsx';
import { useCanOrder, useHasRole } from '../api/session.ts';
import { toPointChoice, buildComparePagePath, buildRestorePagePath } from '../snapshot/restore-point.ts';
import { formatBytes, formatCount } from '../ui/format.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { Empty } from '../ui/query-result.tsx';
import { Status } from '../ui/status.tsx';
import { formatTime } from '../ui/time.ts';
import { type Snapshot } from './cluster-queries.ts';
import {
  type HistoryEntry,
  HISTORY_FILTERS,
  type HistoryFilter,
  matchesFilter,
  describeRetentionDecision,
} from './history.ts';

const PAGE_SIZE = 50;

/** A cluster's snapshots, failures and events, newest first. Two snapshots can be selected for a comparison. */
export function HistoryTable({ entries }: { readonly entries: readonly HistoryEntry[] }) {
  const [filter, setFilter] = useState<HistoryFilter>('all');
  const [shownEntryCount, setShownEntryCount] = useState(PAGE_SIZE);
  const [selectedSnapshots, setSelectedSnapshots] = useState<readonly Snapshot[]>([]);
  const matchingEntries = useMemo(
    () => entries.filter((entry) => matchesFilter(entry, filter)),
    [entries, filter],
  );
  const canOperate = useHasRole('operator');
  const canPin = useCanOrder('operator');
  const pinMutation = usePinSnapshot();
  const retryMutation = useRetryJob();
  const toggleSnapshotSelection = useCallback((snapshot: Snapshot): void => {
    setSelectedSnapshots((before) =>
      before.some(({ id }) => id === snapshot.id)
        ? before.filter(({ id }) => id !== snapshot.id)
        : [...before.slice(-1), snapshot],
    );
  }, []);
  return (
    <Stack gap="xs" component="section">
      <Group justify="space-between" gap="sm">
        <Title order={2}>History</Title>
        <SegmentedControl
          size="xs"
          aria-label="History filter"
          value={filter}
          onChange={(value) => setFilter(value as HistoryFilter)}
          data={Object.entries(HISTORY_FILTERS).map(([value, label]) => ({ value, label }))}
        />
      </Group>
      <CompareSelection selected={selectedSnapshots} />
      {matchingEntries.length === 0 ? (
        <Empty title="No entries yet">Backups, drills and problems of this cluster appear here.</Empty>
      ) : (
        <table className="rows history">
          <thead>
            <tr>
              <td />
              <th>Time</th>
              <th>Event</th>
              <th className="mantine-visible-from-sm number">Size</th>
              <th className="mantine-visible-from-sm number">Added</th>
              <th className="mantine-visible-from-md">Retention reason</th>
              <td className="mantine-visible-from-sm" />
            </tr>
          </thead>
          <tbody>
            {matchingEntries.slice(0, shownEntryCount).map((entry) => (
              <HistoryRow
                key={entry.id}
                entry={entry}
                isSelected={selectedSnapshots.some(({ id }) => id === entry.id)}
                onToggle={toggleSnapshotSelection}
                onPin={canPin ? pinMutation.mutate : undefined}
                onRetry={canOperate ? retryMutation.mutate : undefined}
              />
            ))}
          </tbody>
        </table>
      )}
      {matchingEntries.length > shownEntryCount && (
        <Group>
          <Button
            size="xs"
            variant="default"
            onClick={() => setShownEntryCount(shownEntryCount + 10 * PAGE_SIZE)}
          >
            Show older entries ({formatCount(matchingEntries.length - shownEntryCount)})
          </Button>
        </Group>
      )}
    </Stack>
  );
}

function CompareSelection({ selected }: { readonly selected: readonly Snapshot[] }) {
  const [olderSnapshot, newerSnapshot] = selected.toSorted((a, b) => Date.parse(a.time) - Date.parse(b.time));
  return (
    <Group gap="sm" mih={30} aria-live="polite">
      {olderSnapshot !== undefined && newerSnapshot !== undefined ? (
        <Button
          component={Link}
          size="compact-sm"
          href={buildComparePagePath(
            newerSnapshot,
            toPointChoice(olderSnapshot),
            toPointChoice(newerSnapshot),
          )}
        >
          Compare selected
        </Button>
      ) : (
        <Text size="sm" c="dimmed">
          {olderSnapshot === undefined
            ? 'Select two snapshots to compare them.'
            : 'Select a second snapshot.'}
        </Text>
      )}
    </Group>
  );
}

interface HistoryRowProps {
  readonly entry: HistoryEntry;
  readonly isSelected: boolean;
  readonly onToggle: (snapshot: Snapshot) => void;
  /** `onPin` and `onRetry` are undefined if the user lacks the operator role. */
  readonly onPin: ((snapshot: Snapshot) => void) | undefined;
  readonly onRetry: ((job: string) => void) | undefined;
}

const HistoryRow = memo(function HistoryRow({
  entry,
  isSelected,
  onToggle,
  onPin,
  onRetry,
}: HistoryRowProps) {
  const {
    time,
    tone,
    title,
    text,
    count: repeatCount,
    snapshot,
    decision: retentionDecision,
    job: failedJob,
    link,
  } = entry;
  const timeElement = <time dateTime={time}>{formatTime(time)}</time>;
  return (
    <tr>
      <td>
        {snapshot !== undefined && (
          <input
            type="checkbox"
            checked={isSelected}
            onChange={() => onToggle(snapshot)}
            aria-label={`Compare the snapshot of ${formatTime(time)}`}
          />
        )}
      </td>
      <td>
        {link === undefined ? (
          timeElement
        ) : (
          <Link href={link} className="link">
            {timeElement}
          </Link>
        )}
      </td>
      <td className="long">
        <Status tone={tone}>{title}</Status>{' '}
        <span className="dim">{escapeInvisibleCharacters(text ?? '')}</span>
        {repeatCount !== undefined && ` (${formatCount(repeatCount)} times)`}
      </td>
      <td className="mantine-visible-from-sm number">{snapshot && formatBytes(snapshot.bytes.database)}</td>
      <td className="mantine-visible-from-sm number">{snapshot && formatBytes(snapshot.bytes.added)}</td>
      <td className="mantine-visible-from-md dim">{describeRetentionDecision(retentionDecision)}</td>
      <td className="number row-actions">
        {snapshot !== undefined &&
          onPin !== undefined &&
          retentionDecision?.reasons.includes('pinned') !== true && (
            <button type="button" className="link" onClick={() => onPin(snapshot)}>
              Pin
            </button>
          )}
        {snapshot !== undefined && (
          <Link href={buildRestorePagePath(snapshot)} className="link">
            Restore…
          </Link>
        )}
        {failedJob !== undefined && onRetry !== undefined && (
          <button type="button" className="link" onClick={() => onRetry(failedJob.id)}>
            Retry
          </button>
        )}
      </td>
    </tr>
  );
});
