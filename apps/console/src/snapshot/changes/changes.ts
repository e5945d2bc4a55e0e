import { type components } from '@etcd-kloset/client';
import { type Key, toKey, formatResource } from '../../ui/printable.ts';

type Kind = 'added' | 'removed' | 'changed';

export interface Change {
  readonly change: Kind;
  readonly key: Key;
  /** The resource name, with its API group if it has one: `configmaps`, `widgets.example.com`. */
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** A note about state outside etcd, such as a volume, that a restore does not recover. */
  readonly lookAfter: string | undefined;
}

type Value = Pick<components['schemas']['KeyValue'], 'yaml' | 'value' | 'valueBase64' | 'masked'>;

/** One line of the diff route's JSON Lines response. */
export interface Line {
  readonly change: Kind | null;
  readonly key?: string;
  readonly keyBase64?: string;
  readonly group: string | null;
  readonly resource: string | null;
  readonly namespace: string | null;
  readonly name: string | null;
  readonly lookAfter: string | null;
  readonly before?: Value | null;
  readonly after?: Value | null;
}

export function parseChange(line: Line): Change {
  const { change, group, resource, namespace, name, lookAfter: externalStateNote } = line;
  const key = toKey(line.key, line.keyBase64);
  return {
    change: change!,
    key,
    kind: formatResource(resource, group),
    namespace: namespace ?? '',
    name: name ?? '',
    lookAfter: externalStateNote ?? undefined,
  };
}

export interface Group {
  readonly kind: string;
  readonly namespace: string;
  readonly changes: readonly Change[];
  readonly counts: Readonly<Record<Kind, number>>;
}

/** Groups by namespace and kind. Within a namespace, kinds with deletions come first. */
export function groupChanges(changes: readonly Change[]): Group[] {
  const groups = Map.groupBy(changes, ({ namespace, kind }) => JSON.stringify([namespace, kind]));
  return Array.from(groups.values(), (inGroup) => ({
    kind: inGroup[0]!.kind,
    namespace: inGroup[0]!.namespace,
    changes: inGroup,
    counts: {
      removed: inGroup.filter(({ change }) => change === 'removed').length,
      changed: inGroup.filter(({ change }) => change === 'changed').length,
      added: inGroup.filter(({ change }) => change === 'added').length,
    },
  })).sort(
    (a, b) =>
      a.namespace.localeCompare(b.namespace) ||
      Number(b.counts.removed > 0) - Number(a.counts.removed > 0) ||
      a.kind.localeCompare(b.kind),
  );
}
