import { isDeepStrictEqual } from 'node:util';
import { type ClusterDefinition, toEditableDefinition } from '@etcd-kloset/platform';

const MAX_VALUE_LENGTH = 200;

/** Says what a new definition changes, for the audit trail. A definition has no secrets, only a tag that changes with them. */
export function describeDefinitionChange(
  before: ClusterDefinition | undefined,
  after: ClusterDefinition,
): string {
  const format = (value: unknown): string =>
    (JSON.stringify(value) as string | undefined)?.slice(0, MAX_VALUE_LENGTH) ?? 'none';
  if (before === undefined)
    return Object.keys(after.labels).length === 0
      ? 'registered'
      : `registered with the labels ${format(after.labels)}`;
  const previous = new Map(Object.entries(toEditableDefinition(before)));
  const changes = Object.entries(toEditableDefinition(after))
    .filter(([name, value]) => !isDeepStrictEqual(previous.get(name), value))
    .map(([name, value]) =>
      name === 'credentialsTag'
        ? 'credentials'
        : `${name} from ${format(previous.get(name))} to ${format(value)}`,
    );
  return `changed ${changes.join(', ') || 'only credentials or attachments, if anything'}`;
}
