import { type components } from '@etcd-kloset/client';
import { Button, Group, Stack, Text } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { problemsQuery } from '../api/problems.ts';
import { ObjectView } from '../snapshot/keys/object-view.tsx';
import { RestoreDialog, type RestoreSource, SelectionBar } from '../snapshot/restore-dialog.tsx';
import { formatCount, formatCountWithNoun } from '../ui/format.ts';
import {
  canBeInManifest,
  escapeInvisibleCharacters,
  formatKey,
  formatResource,
  toKey,
} from '../ui/printable.ts';
import { Empty } from '../ui/query-result.tsx';
import { formatTime } from '../ui/time.ts';

type DeletedPage = components['schemas']['DeletedObjects'];
type DeletedObject = DeletedPage['items'][number];

const PAGE_SIZE = 200;

function isRestorable({ key, keyBase64 }: DeletedObject): boolean {
  return canBeInManifest(toKey(key, keyBase64));
}

/** The API names the revision of each object that `revert` restores. Any other key is read as it was before its deletion. */
function groupIntoRestoreSources(
  { cluster, store }: DeletedPage,
  objects: Iterable<DeletedObject>,
): RestoreSource[] {
  return Array.from(
    Map.groupBy(objects, ({ snapshot, revision }) => `${snapshot} ${revision ?? ''}`).values(),
    (group) => {
      const { snapshot: id, revision } = group[0]!;
      const atRevision =
        revision ?? group.reduce((newest, each) => Math.max(newest, each.deletedRevision), 0);
      return {
        point: { id, cluster, store, atRevision },
        keys: group.map(({ key }) => key!),
        deleted: revision === undefined,
        isOfIncident: revision !== undefined,
      };
    },
  );
}

function formatGroupTitle({ incidents }: DeletedPage, incident: number | undefined): string {
  if (incident === undefined) return 'Other keys';
  const { time, summary = 'Mass deletion' } = incidents[incident]!;
  return `${formatTime(time)} · ${escapeInvisibleCharacters(summary)}`;
}

/** Lists the deleted objects by the action that deleted them. No button restores the objects of two actions at once. */
export function DeletedList({ page }: { readonly page: DeletedPage }) {
  const { cluster, store, items, truncated, recreatedCount, newestWriteAt } = page;
  const { data: problems = [] } = useQuery(problemsQuery(cluster));
  const [selectedObjects, setSelectedObjects] = useState<ReadonlySet<DeletedObject>>(new Set());
  const [openedObject, setOpenedObject] = useState<DeletedObject>();
  const [groupToRestore, setGroupToRestore] = useState<readonly DeletedObject[]>();
  const [shownCount, setShownCount] = useState(PAGE_SIZE);
  const groups = [...Map.groupBy(items, ({ incident }) => incident).values()];
  const shownObjects = new Set(groups.flat().slice(0, shownCount));
  const isRestoreNext =
    groups.length === 1 &&
    problems.some(({ code, endedAt }) => code === 'etcd.mass-deletion' && endedAt === undefined);
  const toggleSelection = (object: DeletedObject): void =>
    setSelectedObjects(
      new Set(
        selectedObjects.has(object)
          ? [...selectedObjects].filter((each) => each !== object)
          : [...selectedObjects, object],
      ),
    );
  const describeOmissions = (objects: readonly DeletedObject[]): string => {
    const unrestorableCount = objects.filter((object) => !isRestorable(object)).length;
    return [
      recreatedCount > 0 &&
        !items.some(({ recreated }) => recreated) &&
        `The list omits ${formatCountWithNoun(recreatedCount, 'object')} that ${recreatedCount === 1 ? 'was' : 'were'} deleted and recreated, possibly with other content.`,
      unrestorableCount > 0 &&
        `Only the command line can restore ${formatCountWithNoun(unrestorableCount, 'binary or very long key')}.`,
      truncated &&
        'Older deletions did not fit in the list. Narrow the search or the time range to see them.',
    ]
      .filter(Boolean)
      .join(' ');
  };
  const coverageText = `${newestWriteAt === undefined ? '' : `The newest stored write is from ${formatTime(newestWriteAt)}. `}${describeOmissions(items)}`;
  if (items.length === 0) return <Empty title="No deleted objects found">{coverageText}</Empty>;
  return (
    <div className={openedObject === undefined ? 'selectable-list' : 'keys'}>
      <Stack gap="xs" className={openedObject === undefined ? undefined : 'mantine-visible-from-md'}>
        <Text size="sm" c="dimmed" role="status">
          {coverageText}
        </Text>
        {groups
          .filter(([first]) => shownObjects.has(first!))
          .map((objects) => {
            const { incident } = objects[0]!;
            const title = formatGroupTitle(page, incident);
            const restorableCount = objects.filter(isRestorable).length;
            return (
              <Stack component="section" gap={4} mb="sm" key={incident ?? 'other'}>
                <Group gap="sm">
                  <Button
                    size="compact-md"
                    variant={isRestoreNext ? 'filled' : 'default'}
                    disabled={restorableCount === 0}
                    onClick={() => setGroupToRestore(objects)}
                  >
                    Restore all {formatCount(restorableCount)}…
                  </Button>
                  <Text size="sm" fw={600} className="long">
                    {title}
                  </Text>
                </Group>
                {Array.from(new Set(objects.flatMap(({ caveat }) => caveat ?? [])), (caveat) => (
                  <Text size="sm" key={caveat}>
                    Check{' '}
                    {formatCountWithNoun(objects.filter((each) => each.caveat === caveat).length, 'object')}:{' '}
                    {caveat}
                  </Text>
                ))}
                <table className="rows deleted" aria-label={title}>
                  <thead>
                    <tr>
                      <td />
                      <th>Object</th>
                      <th className="mantine-visible-from-sm">Namespace</th>
                      <th>Deleted</th>
                    </tr>
                  </thead>
                  <tbody>
                    {objects
                      .filter((object) => shownObjects.has(object))
                      .map((object) => (
                        <DeletedRow
                          key={object.key ?? object.keyBase64}
                          object={object}
                          isOpened={object === openedObject}
                          isSelected={selectedObjects.has(object)}
                          onOpen={() => setOpenedObject(object)}
                          onToggle={() => toggleSelection(object)}
                        />
                      ))}
                  </tbody>
                </table>
              </Stack>
            );
          })}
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
          key={`${openedObject.key ?? openedObject.keyBase64!} ${openedObject.deletedRevision}`}
          point={{
            id: openedObject.snapshot,
            cluster,
            store,
            atRevision: openedObject.revision ?? openedObject.deletedRevision - 1,
          }}
          objectKey={toKey(openedObject.key, openedObject.keyBase64)}
          onClose={() => setOpenedObject(undefined)}
        />
      )}
      <SelectionBar
        sources={groupIntoRestoreSources(page, selectedObjects)}
        onClear={() => setSelectedObjects(new Set())}
      />
      {groupToRestore !== undefined && (
        <RestoreDialog
          sources={groupIntoRestoreSources(page, groupToRestore.filter(isRestorable))}
          omissionNote={describeOmissions(groupToRestore) || undefined}
          onClose={() => setGroupToRestore(undefined)}
        />
      )}
    </div>
  );
}

interface DeletedRowProps {
  readonly object: DeletedObject;
  readonly isOpened: boolean;
  readonly isSelected: boolean;
  readonly onOpen: () => void;
  readonly onToggle: () => void;
}

function DeletedRow({ object, isOpened, isSelected, onOpen, onToggle }: DeletedRowProps) {
  const name = formatKey(
    object.name === undefined ? toKey(object.key, object.keyBase64) : toKey(object.name, undefined),
  );
  const kind = escapeInvisibleCharacters(formatResource(object.resource, object.group));
  return (
    <tr data-shown={isOpened || undefined}>
      <td>
        <input
          type="checkbox"
          aria-label={`Select ${kind} ${name}`}
          disabled={!isRestorable(object)}
          checked={isSelected}
          onChange={onToggle}
        />
      </td>
      <td className="long">
        <button type="button" className="link" onClick={onOpen}>
          {name}
        </button>{' '}
        <span className="dim small">
          {kind}
          {object.recreated && ', exists again'}
          {object.namespace !== undefined && (
            <span className="mantine-hidden-from-sm"> in {escapeInvisibleCharacters(object.namespace)}</span>
          )}
        </span>
      </td>
      <td className="long mantine-visible-from-sm">{escapeInvisibleCharacters(object.namespace ?? '')}</td>
      <td>
        {object.timeIsExact ? '' : 'by '}
        <time dateTime={object.deletedAt}>{formatTime(object.deletedAt)}</time>
      </td>
    </tr>
  );
}
