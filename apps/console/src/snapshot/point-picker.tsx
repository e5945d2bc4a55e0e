import { ApiProblem, bodyOf } from '@etcd-kloset/client';
import { Button, NativeSelect, Text, TextInput, Group } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { api } from '../api/client.ts';
import { formatCount } from '../ui/format.ts';
import { RelativeTime } from '../ui/relative-time.tsx';
import { Status } from '../ui/status.tsx';
import { formatZone, formatTime, parseTime } from '../ui/time.ts';
import { NEWEST_WRITE, type PointChoice, type ResolvedPoint } from './restore-point.ts';

interface PointPickerProps {
  readonly label: string;
  readonly cluster: string;
  readonly store: string | undefined;
  readonly value: PointChoice;
  readonly onChange: (choice: PointChoice) => void;
}

/** Chooses a restore point: the newest stored write, a time, a revision or a snapshot. */
export function PointPicker(props: PointPickerProps) {
  // The React `key` remounts the fields, which discards a half-typed time when the choice changes from outside.
  return <PointPickerFields key={JSON.stringify(props.value)} {...props} />;
}

function PointPickerFields({ label, cluster, store, value, onChange }: PointPickerProps) {
  const { data: snapshots = [] } = useQuery({
    queryKey: ['snapshots', 'choices', cluster, store],
    queryFn: async () =>
      (await bodyOf(api.GET('/v1/snapshots', { params: { query: { cluster, store, limit: 200 } } }))).items,
  });
  const { snapshot, time, revision } = value;
  const [modeOrSnapshotId, setModeOrSnapshotId] = useState(
    time === 'now' ? 'now' : time ? 'time' : revision ? 'revision' : snapshot,
  );
  const [error, setError] = useState<string>();
  const snapshotLabelsById = new Map(
    snapshots.map((each) => [
      each.id,
      `${formatTime(each.time)}${each.insteadOf === undefined ? '' : ' (earlier data missing)'}`,
    ]),
  );
  if (modeOrSnapshotId === snapshot && !snapshotLabelsById.has(snapshot))
    snapshotLabelsById.set(snapshot, snapshot);
  const selectModeOrSnapshot = (next: string): void => {
    setModeOrSnapshotId(next);
    setError(undefined);
    if (next === 'now') onChange(NEWEST_WRITE);
    else if (next !== 'time' && next !== 'revision') onChange({ snapshot: next });
  };
  const submitInput = (text: string): void => {
    const choice = (modeOrSnapshotId === 'time' ? parseTimeInput : parseRevisionInput)(text);
    setError(typeof choice === 'string' ? choice : undefined);
    if (typeof choice !== 'string') onChange(choice);
  };
  return (
    <Group gap="xs" align="start">
      <NativeSelect
        label={label}
        value={modeOrSnapshotId}
        onChange={(event) => selectModeOrSnapshot(event.currentTarget.value)}
        w={240}
      >
        <option value="now">Newest stored write</option>
        <option value="time">Point in time…</option>
        <option value="revision">Revision…</option>
        <optgroup label="Snapshots">
          {Array.from(snapshotLabelsById, ([id, text]) => (
            <option key={id} value={id}>
              {text}
            </option>
          ))}
        </optgroup>
      </NativeSelect>
      {(modeOrSnapshotId === 'time' || modeOrSnapshotId === 'revision') && (
        <TextInput
          key={modeOrSnapshotId}
          label={modeOrSnapshotId === 'time' ? `Time (${formatZone()})` : 'Revision'}
          aria-label={`${label}: ${modeOrSnapshotId}`}
          placeholder={modeOrSnapshotId === 'time' ? '10m ago' : undefined}
          defaultValue={
            modeOrSnapshotId === 'time' ? (time && time !== 'now' ? formatTime(time) : '') : (revision ?? '')
          }
          error={error}
          onBlur={({ currentTarget: { value: text, defaultValue } }) =>
            text === defaultValue ? setError(undefined) : submitInput(text)
          }
          onKeyDown={({ key, currentTarget }) => key === 'Enter' && currentTarget.blur()}
          w={modeOrSnapshotId === 'time' ? 260 : 140}
        />
      )}
    </Group>
  );
}

/** @returns the restore point, or the error for the field */
function parseTimeInput(text: string): PointChoice | string {
  const time = parseTime(text);
  if (time === undefined) return 'Enter an existing time, such as “10m ago” or “2026-11-24 14:05”.';
  return Date.parse(time) > Date.now() ? 'This time is in the future.' : { snapshot: 'latest', time };
}

/** @returns the restore point, or the error for the field */
function parseRevisionInput(text: string): PointChoice | string {
  const revision = /^\s*\d+(,\d{3})*\s*$/.test(text) ? Number(text.replaceAll(',', '')) : 0;
  return Number.isSafeInteger(revision) && revision > 0
    ? { snapshot: 'latest', revision }
    : 'Enter a whole number.';
}

/** If the API has refused `latest` or a time, selects the older or doubtful state that it offers instead. */
export function OfferedPointButton({
  error,
  onChange,
}: { readonly error: unknown } & Pick<PointPickerProps, 'onChange'>) {
  const offeredPoint = error instanceof ApiProblem ? error.problem?.restorePoint : undefined;
  if (offeredPoint === undefined) return null;
  const { snapshot, revision, time } = offeredPoint;
  const laterPoint = (error as ApiProblem).problem?.laterRestorePoint;
  return (
    <Group>
      <Button variant="default" onClick={() => onChange(offeredPoint)}>
        {revision !== undefined
          ? `Use revision ${formatCount(revision)}`
          : time === 'now'
            ? 'Use the last write before that'
            : `Use snapshot ${snapshot}`}
      </Button>
      {laterPoint !== undefined && (
        <Button variant="default" onClick={() => onChange(laterPoint)}>
          Use the later state
        </Button>
      )}
    </Group>
  );
}

/** Says in one line which state a choice resolved to, and whether it is verified against etcd's hashes. */
export function RestorePointSummary({ point }: { readonly point: ResolvedPoint }) {
  const { time, revision, verified, uncertaintySeconds = 0 } = point;
  return (
    <Text size="sm" span>
      <span className="nowrap">{formatTime(time)}</span>{' '}
      <span className="dim">
        (<RelativeTime time={time} />
        ), <span className="nowrap">revision {formatCount(revision)}</span>
        {uncertaintySeconds > 0 && `, up to ${Math.ceil(uncertaintySeconds)} s before the chosen time`}
      </span>{' '}
      <Status tone={verified ? 'good' : 'none'}>{verified ? 'verified' : 'unverified'}</Status>
    </Text>
  );
}
