import { isDeepStrictEqual } from 'node:util';
import { type EventData } from '@etcd-kloset/jobs/internal';
import { formatPolicyDuration } from '@etcd-kloset/kloset';
import { type ClusterDefinition, toEditableDefinition } from '@etcd-kloset/platform';

type StateChange = EventData<'cluster.changed'>['change'];

const MAX_VALUE_LENGTH = 200;

/** The other settings are named by the words of their path, such as "schedule time zone". */
const SETTING_NAMES: Readonly<Record<string, string>> = {
  objectiveSeconds: 'RPO',
  followSeconds: 'interval of continuous backup',
  fullEverySeconds: 'interval of full snapshots',
  'schedule.cron': 'schedule',
  'auth.user': 'etcd user',
};

const STATE_CHANGES = {
  suspended: 'suspended the cluster',
  resumed: 'resumed the cluster',
  'schedule-paused': 'paused the schedule',
  'schedule-resumed': 'resumed the schedule',
} as const;

/** Returns how a new definition stops or continues the backups, if it does. */
export function findStateChange(
  before: ClusterDefinition | undefined,
  after: ClusterDefinition,
): StateChange {
  if (before === undefined) return undefined;
  if ((before.suspended === true) !== (after.suspended === true))
    return after.suspended === true ? 'suspended' : 'resumed';
  if (after.schedule === undefined || (before.schedule?.paused ?? false) === after.schedule.paused)
    return undefined;
  return after.schedule.paused ? 'schedule-paused' : 'schedule-resumed';
}

/** Says what a new definition changes, for the audit trail. A definition has no secrets, only a tag that changes with them. */
export function describeDefinitionChange(
  before: ClusterDefinition | undefined,
  after: ClusterDefinition,
): string {
  if (before === undefined)
    return Object.keys(after.labels).length === 0
      ? 'registered'
      : `registered with the labels ${formatValue('labels', after.labels)}`;
  const stateChange = findStateChange(before, after);
  const statePath = stateChange && (stateChange.startsWith('schedule') ? 'schedule.paused' : 'suspended');
  const previous = new Map(listSettings(toEditableDefinition(before)));
  const current = new Map(listSettings(toEditableDefinition(after)));
  const changes = [...new Set([...previous.keys(), ...current.keys()])]
    .filter((path) => path !== statePath && !isDeepStrictEqual(previous.get(path), current.get(path)))
    .map((path) =>
      path === 'credentialsTag'
        ? 'the credentials'
        : `the ${formatName(path)} from ${formatValue(path, previous.get(path))} to ${formatValue(path, current.get(path))}`,
    );
  return (
    [
      ...(stateChange === undefined ? [] : [STATE_CHANGES[stateChange]]),
      ...(changes.length === 0 ? [] : [`changed ${changes.join('; ')}`]),
    ].join(', and ') || 'changed only credentials or attachments, if anything'
  );
}

function listSettings(section: object, prefix = ''): [path: string, value: unknown][] {
  return Object.entries(section).flatMap(([name, value]: [string, unknown]) =>
    typeof value === 'object' && value !== null && !Array.isArray(value) && name !== 'labels'
      ? listSettings(value, `${prefix}${name}.`)
      : [[prefix + name, value]],
  );
}

function formatName(path: string): string {
  return (
    SETTING_NAMES[path] ??
    path
      .replace(/Seconds$/, '')
      .split(/\.|(?=[A-Z])/)
      .join(' ')
      .toLowerCase()
  );
}

function formatValue(path: string, value: unknown): string {
  if (typeof value === 'boolean') return value ? 'on' : 'off';
  if (typeof value === 'number')
    return path.endsWith('Seconds') ? formatPolicyDuration(value * 1000) : String(value);
  const parts =
    typeof value === 'string'
      ? [value]
      : Array.isArray(value)
        ? value.map(String)
        : Object.entries(value ?? {}).map((pair) => pair.join('='));
  return (
    parts
      .map((part) => `"${part}"`)
      .join(', ')
      .slice(0, MAX_VALUE_LENGTH) || 'none'
  );
}
