import { Button, Group, Select, Stack, Switch, Text, TextInput } from '@mantine/core';
import { bodyOf } from '@etcd-kloset/client';
import { useQuery } from '@tanstack/react-query';
import { useDeferredValue, useMemo, useState } from 'react';
import { api } from '../../api/client.ts';
import { Answer, Empty, Loading } from '../../ui/answer.tsx';
import { useFilters } from '../../ui/filters.tsx';
import { formatCount, formatTime } from '../../ui/format.ts';
import { Commands } from '../commands.tsx';
import { type Place, type SnapshotRecord, useAccess } from '../place.ts';
import { Ticked } from '../take-back.tsx';
import { ChangeGroups } from './change-groups.tsx';
import { type Change, type Group as ChangeGroup, groupsOf } from './changes.ts';
import { type Moments, readChanges } from './read-changes.ts';

/** What changed up to a snapshot: since an earlier one, or since a revision. */
export default function ChangesView({ record }: { readonly record: SnapshotRecord }) {
  const { cluster, store, time, id } = record;
  const { mayLook } = useAccess(record);
  const { get, set } = useFilters();
  const earlier = useQuery({
    queryKey: ['snapshots', 'before', id, cluster, store],
    queryFn: () =>
      bodyOf(api.GET('/v1/snapshots', { params: { query: { cluster, store, until: time, limit: 200 } } })),
  });
  const older = earlier.data?.items ?? [];
  const beforeRevision = Number(get('beforeRevision')) || undefined;
  const beforeTime = get('beforeTime') || undefined;
  const isLast = beforeRevision === undefined && beforeTime === undefined;
  const before = get('before') || (isLast ? older[0]?.id : undefined);
  const moments: Moments = {
    before,
    beforeRevision,
    beforeTime,
    revision: Number(get('revision')) || undefined,
    noise: get('noise') === 'true',
  };
  const choices = older.map((each) => ({ value: each.id, label: formatTime(each.time) }));
  if (before !== undefined && !older.some((each) => each.id === before))
    choices.push({ value: before, label: before });
  return (
    <Stack gap="md">
      <Group gap="md" align="end">
        <Select
          label="What changed since"
          placeholder={isLast ? 'Its first revision' : beforeTime ? 'A time' : `Revision ${beforeRevision}`}
          data={choices}
          value={before ?? null}
          onChange={(value) => set({ before: value, beforeRevision: null, beforeTime: null })}
          allowDeselect={false}
          searchable
          w={230}
        />
        <TextInput
          key={beforeTime}
          label="Or since a time"
          type="datetime-local"
          step={1}
          defaultValue={beforeTime && formatTime(beforeTime).replace(' ', 'T')}
          // Not at each digit: whoever types 2026 is in the year 2 first.
          onBlur={({ currentTarget: { value, defaultValue } }) => {
            if (value === defaultValue) return;
            const time = value === '' ? null : new Date(value).toISOString();
            set({ beforeTime: time, before: null, beforeRevision: null });
          }}
          onKeyDown={({ key, currentTarget }) => key === 'Enter' && currentTarget.blur()}
        />
        <Switch
          label="With events, leases and heartbeats"
          checked={moments.noise}
          onChange={(event) => set({ noise: event.currentTarget.checked ? 'true' : null })}
          mb={8}
        />
      </Group>
      {mayLook ? (
        earlier.isLoading ? (
          <Loading />
        ) : (
          <Changes key={JSON.stringify(moments)} record={record} moments={moments} />
        )
      ) : (
        <Commands place={record} wanted={['diff']} of={{ before, beforeRevision, beforeTime }} />
      )}
    </Stack>
  );
}

interface ChangesProps {
  readonly record: SnapshotRecord;
  readonly moments: Moments;
}

function Changes({ record, moments }: ChangesProps) {
  const { before, beforeRevision, beforeTime } = moments;
  const changes = useQuery({
    queryKey: ['snapshot', record.id, 'diff', record.store, moments],
    queryFn: ({ signal }) => readChanges(record, moments, signal),
    staleTime: Infinity,
  });
  const [search, setSearch] = useState('');
  const [chosen, setChosen] = useState<ReadonlySet<string>>(new Set());
  const wanted = useDeferredValue(search.trim().toLowerCase());
  const groups = useMemo(
    () => groupsOf((changes.data ?? []).filter((change) => matches(change, wanted))),
    [changes.data, wanted],
  );
  const gone = groups.flatMap(({ changes: inGroup }) =>
    inGroup.flatMap(({ change, key }) => (change === 'removed' && !key.base64 ? [key.text] : [])),
  );
  // What is gone now is taken out of the snapshot that had it.
  const then: Place = { ...record, id: before ?? (beforeTime === undefined ? record.id : 'latest') };
  const isFirst = before === undefined && beforeTime === undefined;
  const first = isFirst ? Math.max(1, record.compactRevision) : undefined;
  const revision = beforeRevision ?? first;
  return (
    <Answer query={changes}>
      {(all) =>
        all.length === 0 ? (
          <Empty title="Nothing changed">
            Events, leases and heartbeats are left out unless you ask for them. An earlier moment may show
            more.
          </Empty>
        ) : (
          <Stack gap="sm">
            <TextInput
              type="search"
              aria-label="Search changes"
              placeholder="A name, a namespace, a kind"
              value={search}
              onChange={(event) => setSearch(event.currentTarget.value)}
              maw={420}
            />
            <Group gap="sm">
              <Text size="sm" role="status">
                {sayCounts(groups)}
              </Text>
              {gone.length > 0 && (
                <Button
                  size="compact-sm"
                  variant="default"
                  onClick={() => setChosen(new Set([...chosen, ...gone]))}
                >
                  Tick all that is gone
                </Button>
              )}
            </Group>
            {groups.length === 0 && <Empty title="Nothing that changed has this in its name" />}
            <ChangeGroups
              groups={groups}
              place={record}
              moments={moments}
              chosen={chosen}
              onChoose={setChosen}
            />
            <Ticked
              label="Take back as before"
              place={then}
              revision={revision}
              time={beforeTime}
              keys={[...chosen]}
              onUntick={() => setChosen(new Set())}
            />
          </Stack>
        )
      }
    </Answer>
  );
}

function matches({ key, kind }: Change, wanted: string): boolean {
  return wanted === '' || (!key.base64 && key.text.toLowerCase().includes(wanted)) || kind.includes(wanted);
}

function sayCounts(groups: readonly ChangeGroup[]): string {
  const count = (kind: Change['change']): string =>
    formatCount(groups.reduce((sum, { counts }) => sum + counts[kind], 0));
  return `${count('removed')} gone, ${count('changed')} changed, ${count('added')} new.`;
}
