import { bodyOf, type components } from '@etcd-kloset/client';
import { Group, Button, NativeSelect, Stack, Switch, Text, TextInput } from '@mantine/core';
import { useDebouncedValue } from '@mantine/hooks';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { Link } from 'wouter';
import { api } from '../api/client.ts';
import { hasContinuousBackup, type Cluster } from '../api/clusters.ts';
import { problemsQuery } from '../api/problems.ts';
import { CliCommands } from '../snapshot/cli-commands.tsx';
import { ObjectView } from '../snapshot/keys/object-view.tsx';
import { type RestoreSource, RestoreDialog, SelectionBar } from '../snapshot/restore-dialog.tsx';
import { NEWEST_WRITE, buildComparePagePath, useStorePermissions } from '../snapshot/restore-point.ts';
import { useUrlFilters } from '../ui/filters.tsx';
import { Finding } from '../ui/finding.tsx';
import { formatCount, formatCountWithNoun } from '../ui/format.ts';
import {
  canBeInManifest,
  escapeInvisibleCharacters,
  toKey,
  formatKey,
  formatResource,
} from '../ui/printable.ts';
import { QueryResult, Empty } from '../ui/query-result.tsx';
import { formatTime, parseTime } from '../ui/time.ts';

type DeletedPage = components['schemas']['DeletedObjects'];
type DeletedObject = DeletedPage['items'][number];

const PERIODS = { '1h ago': 'Last hour', '24h ago': 'Last 24 hours', '7d ago': 'Last 7 days' } as const;
const PAGE_SIZE = 200;

/** The recycle bin: deleted objects with the time of their deletion and their last state. */
export default function DeletedView({ cluster }: { readonly cluster: Cluster }) {
  const { name, store } = cluster;
  const { canBrowse } = useStorePermissions(cluster);
  const { get: getUrlParameter, set: setUrlParameters } = useUrlFilters();
  const [search] = useDebouncedValue(getUrlParameter('search').trim(), 300);
  const [startTime, endTime] = [getUrlParameter('since') || '24h ago', getUrlParameter('until') || undefined];
  const requestParameters = {
    store,
    since: startTime,
    until: endTime,
    search: search || undefined,
    routine: getUrlParameter('routine') === 'true',
    recreated: getUrlParameter('recreated') === 'true',
  };
  const deletedObjectsQuery = useQuery({
    queryKey: ['deleted', name, requestParameters],
    queryFn: ({ signal }) =>
      bodyOf(
        api.GET('/v1/clusters/{cluster}/deleted', {
          params: { path: { cluster: name }, query: requestParameters },
          signal,
        }),
      ),
    enabled: canBrowse,
    staleTime: 'static',
    gcTime: 0,
  });
  if (!canBrowse)
    return (
      <CliCommands
        point={{ id: 'latest', cluster: name, store }}
        commandNames={['diff']}
        query={{ beforeTime: startTime }}
      />
    );
  const customPeriodOptions =
    startTime in PERIODS
      ? []
      : [
          {
            value: startTime,
            label: `Around ${parseTime(startTime) === undefined ? startTime : formatTime(parseTime(startTime)!)}`,
          },
        ];
  return (
    <Stack gap="md">
      <Group gap="sm" align="end">
        <TextInput
          label="Search"
          type="search"
          placeholder="Name, namespace or kind"
          value={getUrlParameter('search')}
          onChange={(event) => setUrlParameters({ search: event.currentTarget.value })}
          w={{ base: '100%', xs: 280 }}
        />
        <NativeSelect
          label="Time range"
          value={startTime}
          onChange={(event) => setUrlParameters({ since: event.currentTarget.value, until: null })}
          data={[
            ...customPeriodOptions,
            ...Object.entries(PERIODS).map(([value, label]) => ({ value, label })),
          ]}
        />
        <Switch
          label="Include routine deletions (events, pods, Helm history)"
          checked={requestParameters.routine}
          onChange={(event) => setUrlParameters({ routine: event.currentTarget.checked ? 'true' : null })}
          mb={8}
        />
        <Switch
          label="Include objects that exist again"
          checked={requestParameters.recreated}
          onChange={(event) => setUrlParameters({ recreated: event.currentTarget.checked ? 'true' : null })}
          mb={8}
        />
      </Group>
      {!hasContinuousBackup(cluster) && (
        <Finding
          tone="none"
          title="Continuous backup is off"
          message="This list has only the deletions that etcd had not yet compacted when a snapshot was taken."
          advice="A comparison of two snapshots finds the others."
        >
          <Link href={buildComparePagePath({ cluster: name }, undefined, NEWEST_WRITE)} className="link">
            Compare snapshots
          </Link>
        </Finding>
      )}
      <QueryResult query={deletedObjectsQuery}>
        {(page) => (
          <DeletedObjectList
            key={JSON.stringify(requestParameters)}
            page={page}
            withRoutine={requestParameters.routine}
          />
        )}
      </QueryResult>
    </Stack>
  );
}

function DeletedObjectList({
  page,
  withRoutine: includesRoutineDeletions,
}: {
  readonly page: DeletedPage;
  readonly withRoutine: boolean;
}) {
  const { cluster, store, items, truncated, recreatedCount, newestWriteAt } = page;
  const { data: problems = [] } = useQuery(problemsQuery(cluster));
  const hasMassDeletion = problems.some(
    ({ code, endedAt }) => code === 'etcd.mass-deletion' && endedAt === undefined,
  );
  const [selectedObjects, setSelectedObjects] = useState<ReadonlySet<DeletedObject>>(new Set());
  const [openedObject, setOpenedObject] = useState<DeletedObject>();
  const [isRestoreAllDialogOpen, setRestoreAllDialogOpen] = useState(false);
  const [shownCount, setShownCount] = useState(PAGE_SIZE);
  const restorableObjects = items.filter(({ key, keyBase64 }) => canBeInManifest(toKey(key, keyBase64)));
  const unrestorableCount = items.length - restorableObjects.length;
  const groupIntoRestoreSources = (objects: Iterable<DeletedObject>): RestoreSource[] =>
    Array.from(
      Map.groupBy(objects, ({ snapshot }) => snapshot),
      ([id, objectsOfSnapshot]) => ({
        point: {
          id,
          cluster,
          store,
          atRevision: objectsOfSnapshot.reduce((newest, each) => Math.max(newest, each.deletedRevision), 0),
        },
        keys: objectsOfSnapshot.map(({ key }) => key!),
        deleted: true,
      }),
    );
  const toggleSelection = (object: DeletedObject): void =>
    setSelectedObjects(
      new Set(
        selectedObjects.has(object)
          ? [...selectedObjects].filter((each) => each !== object)
          : [...selectedObjects, object],
      ),
    );
  const recreatedObjectsNote =
    recreatedCount === 0 || items.some(({ recreated }) => recreated)
      ? ''
      : `The list omits ${formatCountWithNoun(recreatedCount, 'object')} that ${recreatedCount === 1 ? 'was' : 'were'} deleted and recreated, possibly with other content.`;
  const listCoverageText = `${newestWriteAt === undefined ? '' : `The newest stored write is from ${formatTime(newestWriteAt)}. `}${recreatedObjectsNote}`;
  const restoreAllOmissionsText = [
    !includesRoutineDeletions &&
      items.some(({ resource }) => resource !== undefined) &&
      'Routine deletions are not listed. Outside deleted namespaces, they include Pods and Jobs that nothing recreates.',
    recreatedObjectsNote,
    unrestorableCount > 0 &&
      `Only the command line can restore ${formatCountWithNoun(unrestorableCount, 'binary or very long key')}.`,
    truncated && 'Older deletions did not fit in the list.',
  ]
    .filter(Boolean)
    .join(' ');
  if (items.length === 0) return <Empty title="No deleted objects found">{listCoverageText}</Empty>;
  return (
    <div className={openedObject === undefined ? 'selectable-list' : 'keys'}>
      <Stack gap="xs" className={openedObject === undefined ? undefined : 'mantine-visible-from-md'}>
        <Group gap="sm">
          <Button
            size="compact-md"
            variant={hasMassDeletion ? 'filled' : 'default'}
            disabled={restorableObjects.length === 0}
            onClick={() => setRestoreAllDialogOpen(true)}
          >
            Restore all {formatCount(restorableObjects.length)}…
          </Button>
          <Text size="sm" c="dimmed" role="status">
            {truncated &&
              `Only the newest ${formatCount(items.length)} deletions are listed. Narrow the search to see others. `}
            {unrestorableCount > 0 &&
              `This leaves out ${formatCountWithNoun(unrestorableCount, 'binary or very long key')}, which only the command line can restore. `}
            {listCoverageText}
          </Text>
        </Group>
        <table className="rows deleted">
          <thead>
            <tr>
              <td />
              <th>Object</th>
              <th className="mantine-visible-from-sm">Namespace</th>
              <th>Deleted</th>
            </tr>
          </thead>
          <tbody>
            {items.slice(0, shownCount).map((object) => {
              const key = toKey(object.key, object.keyBase64);
              const name = formatKey(object.name === undefined ? key : toKey(object.name, undefined));
              const kind = escapeInvisibleCharacters(formatResource(object.resource, object.group));
              return (
                <tr key={key.text} data-shown={object === openedObject || undefined}>
                  <td>
                    <input
                      type="checkbox"
                      aria-label={`Select ${kind} ${name}`}
                      disabled={!canBeInManifest(key)}
                      checked={selectedObjects.has(object)}
                      onChange={() => toggleSelection(object)}
                    />
                  </td>
                  <td className="long">
                    <button type="button" className="link" onClick={() => setOpenedObject(object)}>
                      {name}
                    </button>{' '}
                    <span className="dim small">
                      {kind}
                      {object.recreated && ', exists again'}
                      {object.namespace !== undefined && (
                        <span className="mantine-hidden-from-sm">
                          {' '}
                          in {escapeInvisibleCharacters(object.namespace)}
                        </span>
                      )}
                    </span>
                  </td>
                  <td className="long mantine-visible-from-sm">
                    {escapeInvisibleCharacters(object.namespace ?? '')}
                  </td>
                  <td>
                    {object.timeIsExact ? '' : 'by '}
                    <time dateTime={object.deletedAt}>{formatTime(object.deletedAt)}</time>
                  </td>
                </tr>
              );
            })}
          </tbody>
        </table>
        {items.length > shownCount && (
          <Group>
            <Button size="xs" variant="default" onClick={() => setShownCount(shownCount + 5 * PAGE_SIZE)}>
              Show more ({formatCount(items.length - shownCount)} left)
            </Button>
          </Group>
        )}
      </Stack>
      {openedObject !== undefined && (
        <ObjectView
          key={openedObject.key ?? openedObject.keyBase64}
          point={{ id: openedObject.snapshot, cluster, store, atRevision: openedObject.deletedRevision - 1 }}
          objectKey={toKey(openedObject.key, openedObject.keyBase64)}
          onClose={() => setOpenedObject(undefined)}
        />
      )}
      <SelectionBar
        sources={groupIntoRestoreSources(selectedObjects)}
        onClear={() => setSelectedObjects(new Set())}
      />
      {isRestoreAllDialogOpen && (
        <RestoreDialog
          sources={groupIntoRestoreSources(restorableObjects)}
          omissionNote={restoreAllOmissionsText || undefined}
          onClose={() => setRestoreAllDialogOpen(false)}
        />
      )}
    </div>
  );
}
