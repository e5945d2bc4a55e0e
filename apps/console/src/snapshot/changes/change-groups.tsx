import { Accordion, Anchor, Button, Checkbox, Group, Stack, Text } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { Link } from 'wouter';
import { formatCount } from '../../ui/format.ts';
import { canBeInManifest, formatKey, isKeyTooLongForApi } from '../../ui/printable.ts';
import { QueryResult } from '../../ui/query-result.tsx';
import { Status, type Tone } from '../../ui/status.tsx';
import { formatValue } from '../keys/format-value.ts';
import { KeyTooLong } from '../keys/key-too-long.tsx';
import { RestoreDialog } from '../restore-dialog.tsx';
import { buildSnapshotPath } from '../restore-point.ts';
import { TextDiff } from '../text-diff.tsx';
import { type Change, type Group as ChangeGroup } from './changes.ts';
import { type Comparison, fetchDiffLines } from './read-changes.ts';

const CHANGE_LABELS: Record<Change['change'], { readonly tone: Tone; readonly title: string }> = {
  removed: { tone: 'error', title: 'deleted' },
  changed: { tone: 'warning', title: 'changed' },
  added: { tone: 'good', title: 'created' },
};

interface SelectionProps {
  readonly comparison: Comparison;
  /** The keys to restore to their earlier state. */
  readonly selected: ReadonlySet<string>;
  readonly onSelect: (selected: ReadonlySet<string>) => void;
}

/** One row per namespace and resource kind. Expanding a row lists its objects. */
export function ChangeGroups({
  groups,
  ...rest
}: SelectionProps & { readonly groups: readonly ChangeGroup[] }) {
  return (
    <Accordion multiple variant="separated" chevronPosition="left">
      {groups.map((group) => {
        const id = JSON.stringify([group.namespace, group.kind]);
        return (
          <Accordion.Item key={id} value={id}>
            <Accordion.Control>
              <Group gap="xs" justify="space-between">
                <Text span size="sm" className="long">
                  <Text span inherit fw={600}>
                    {formatKey({ text: group.kind, base64: false })}
                  </Text>
                  {group.namespace !== '' && (
                    <Text span inherit c="dimmed">
                      {' '}
                      in <bdi>{formatKey({ text: group.namespace, base64: false })}</bdi>
                    </Text>
                  )}
                </Text>
                <Group gap="md" fz="sm" component="span">
                  {(['removed', 'changed', 'added'] as const).map(
                    (kind) =>
                      group.counts[kind] > 0 && (
                        <Status key={kind} tone={CHANGE_LABELS[kind].tone}>
                          {formatCount(group.counts[kind])} {CHANGE_LABELS[kind].title}
                        </Status>
                      ),
                  )}
                </Group>
              </Group>
            </Accordion.Control>
            <Accordion.Panel>
              <ChangedObjectList changes={group.changes} {...rest} />
            </Accordion.Panel>
          </Accordion.Item>
        );
      })}
    </Accordion>
  );
}

const PAGE_SIZE = 100;

function ChangedObjectList({
  changes,
  selected,
  onSelect,
  ...rest
}: SelectionProps & { readonly changes: readonly Change[] }) {
  const [shownCount, setShownCount] = useState(PAGE_SIZE);
  const setKeysSelected = (keys: readonly string[], isOn: boolean): void => {
    const nextSelection = new Set(selected);
    for (const key of keys) {
      if (isOn) nextSelection.add(key);
      else nextSelection.delete(key);
    }
    onSelect(nextSelection);
  };
  const restorableKeys = changes.filter(isRestorable).map(({ key }) => key.text);
  const selectedCount = restorableKeys.filter((key) => selected.has(key)).length;
  return (
    <Stack gap={6}>
      {restorableKeys.length > 1 && (
        <Checkbox
          size="xs"
          label={`Select all ${formatCount(restorableKeys.length)} restorable objects`}
          checked={selectedCount === restorableKeys.length}
          indeterminate={selectedCount > 0 && selectedCount < restorableKeys.length}
          onChange={(event) => setKeysSelected(restorableKeys, event.currentTarget.checked)}
        />
      )}
      {changes.slice(0, shownCount).map((change) => (
        <ObjectChange
          key={change.key.text}
          change={change}
          isSelected={selected.has(change.key.text)}
          onToggle={(isOn) => setKeysSelected([change.key.text], isOn)}
          {...rest}
        />
      ))}
      {changes.length > shownCount && (
        <Group>
          <Button size="xs" variant="default" onClick={() => setShownCount(shownCount + 10 * PAGE_SIZE)}>
            Show {formatCount(changes.length - shownCount)} more
          </Button>
        </Group>
      )}
    </Stack>
  );
}

interface ObjectChangeProps extends Pick<SelectionProps, 'comparison'> {
  readonly change: Change;
  readonly isSelected: boolean;
  readonly onToggle: (isOn: boolean) => void;
}

function ObjectChange({ change, isSelected, onToggle, comparison }: ObjectChangeProps) {
  const [isOpen, setOpen] = useState(false);
  const name = change.name === '' ? formatKey(change.key) : formatKey({ text: change.name, base64: false });
  const { tone, title } = CHANGE_LABELS[change.change];
  return (
    <div>
      <Group gap="xs" wrap="nowrap">
        <Checkbox
          size="xs"
          aria-label={`Select ${name}`}
          disabled={!isRestorable(change)}
          checked={isSelected}
          onChange={(event) => onToggle(event.currentTarget.checked)}
        />
        <Anchor
          component="button"
          type="button"
          size="sm"
          ta="start"
          className="long"
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        >
          <bdi>{name}</bdi>
        </Anchor>
        <Text span size="sm">
          <Status tone={tone}>{title}</Status>
        </Text>
      </Group>
      {isOpen &&
        (isKeyTooLongForApi(change.key) ? (
          <KeyTooLong />
        ) : (
          <ObjectDiff change={change} comparison={comparison} />
        ))}
    </div>
  );
}

function ObjectDiff({ change, comparison }: Pick<ObjectChangeProps, 'change' | 'comparison'>) {
  const [isRestoreDialogOpen, setRestoreDialogOpen] = useState(false);
  const { from, to } = comparison;
  const { text: keyText, base64: isKeyBase64 } = change.key;
  const diffQuery = useQuery({
    queryKey: ['diff', comparison, keyText],
    queryFn: async ({ signal }) => {
      const lines = await fetchDiffLines(
        comparison,
        { prefix: keyText, base64: isKeyBase64, as: 'yaml' },
        signal,
      );
      return lines.find((line) => (isKeyBase64 ? line.keyBase64 : line.key) === keyText) ?? null;
    },
    staleTime: Infinity,
  });
  return (
    <Stack gap="xs" my="xs">
      {change.lookAfter !== undefined && <Text size="sm">{change.lookAfter}</Text>}
      <QueryResult query={diffQuery}>
        {(values) => (
          <TextDiff before={formatOptionalValue(values?.before)} after={formatOptionalValue(values?.after)} />
        )}
      </QueryResult>
      <Group gap="sm">
        {isRestorable(change) && (
          <Button size="xs" variant="default" onClick={() => setRestoreDialogOpen(true)}>
            Restore the version before this change
          </Button>
        )}
        <Anchor
          component={Link}
          size="sm"
          href={buildSnapshotPath(change.change === 'removed' ? from : to, 'keys', {
            key: keyText,
            base64: isKeyBase64 ? 'true' : undefined,
            history: 'true',
          })}
        >
          Version history with times
        </Anchor>
      </Group>
      {isRestoreDialogOpen && (
        <RestoreDialog
          sources={[{ point: from, keys: [keyText] }]}
          onClose={() => setRestoreDialogOpen(false)}
        />
      )}
    </Stack>
  );
}

function formatOptionalValue(value: Parameters<typeof formatValue>[0] | null | undefined): string {
  return value === undefined || value === null ? '' : formatValue(value);
}

/** A change can be undone if the key existed before. */
function isRestorable({ change, key }: Change): boolean {
  return change !== 'added' && canBeInManifest(key);
}
