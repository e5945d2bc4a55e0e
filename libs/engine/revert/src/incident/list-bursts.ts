/* Lists the recent bursts for the command line and the API. The result names objects and fields, but has no values. */
import { type CommandOptions, formatCount, suggestCommand } from '@etcd-kloset/errors';
import { hasLabels } from '@etcd-kloset/kubernetes';
import {
  formatObjectName,
  formatResource,
  getNamespace,
  isContainer,
  isCustomResource,
} from '../objects/object-fields.ts';
import { isByController, isHelmRecord } from './bursts.ts';
import { type ChangeType } from './classify-change.ts';
import { type Entry, getEntrySpan, groupIntoEntries, listDeletions, listScopes } from './entries.ts';
import { type History } from './history.ts';
import { type LostObject, readLossesOfEntries } from './lost-objects.ts';
import { createKeyFilter, type Selection } from './object-changes.ts';
import { assignScopes, readWrites, type ScopedWrite } from './scoped-writes.ts';
import { isByAnyAuthor } from './writes.ts';

const MAX_BURSTS = 50;
const MAX_CHANGES = 500;

export interface BurstDocument {
  time: string;
  /** The last revision before the burst, and its own last one. */
  from: number;
  to: number;
  /** The first of `scopes`. */
  scope: string;
  scopes: string[];
  namespaces: string[];
  /** The first field manager. Kubernetes does not record who deleted an object. */
  manager: string | undefined;
  /** All field managers, without those whose writes only follow from another write. */
  managers: string[];
  summary: string;
  command: string;
  objects: number;
  changes: { object: string; change: ChangeType | 'replaced'; fields: string[] }[];
}

type ListSelection = Partial<Omit<Selection, 'prefixes' | 'keysInScope' | 'startsByKey'>> & {
  readonly scopes?: readonly string[];
};

/**
 * A burst is listed whole if the selection matches one of its writes.
 *
 * @returns the newest bursts, oldest first, and how many there were in all
 * @throws UsageError for an unknown kind
 */
export async function listBursts(
  history: History,
  commandOptions: CommandOptions['revert'],
  { namespaces = [], kinds = [], names = [], labels = [], authors = [], scopes = [] }: ListSelection = {},
): Promise<{ bursts: BurstDocument[]; total: number }> {
  const { period, last } = history;
  const selection = { prefixes: last.view.kubernetesPrefixes, namespaces, kinds, names, labels, authors };
  const isSelectedKey = await createKeyFilter(history, selection);
  const isSelected = (write: ScopedWrite): boolean =>
    write.revision > period.from &&
    write.revision <= period.to &&
    isSelectedKey(write) &&
    hasLabels({ metadata: { labels: write.labels } }, labels) &&
    (scopes.length === 0 || scopes.includes(write.scope)) &&
    (authors.length === 0 || isByAnyAuthor(write, authors));
  const bursts = groupIntoEntries(assignScopes(await readWrites(history), history)).filter(
    (burst) => burst.some(isSelected) && listNetChanges(burst).length > 0,
  );
  const newest = bursts.slice(-MAX_BURSTS);
  const losses = await readLossesOfEntries(history, newest.filter(deletesOwner));
  return {
    bursts: newest.map((burst) => toBurstDocument(burst, commandOptions, losses.get(burst))),
    total: bursts.length,
  };
}

/** Such an entry may lose more objects than its writes show. */
function deletesOwner(burst: Entry): boolean {
  return listDeletions(burst).some(
    ({ place }) => isContainer(place) || isCustomResource(place) || WORKLOADS.has(place.resource),
  );
}

interface NetChange {
  readonly first: ScopedWrite;
  readonly type: ChangeType | 'replaced';
  readonly fields: string[];
}

/** Compares each object at both ends of the burst. */
export function listNetChanges(burst: Entry): NetChange[] {
  return [...Map.groupBy(burst, ({ key }) => key).values()].flatMap((writes): NetChange[] => {
    const [first, isGone] = [writes[0]!, writes.at(-1)!.type === 'deleted'];
    if (first.type === 'created') return isGone ? [] : [{ first, type: 'created', fields: [] }];
    if (writes.some(({ type }) => type === 'deleted'))
      return [{ first, type: isGone ? 'deleted' : 'replaced', fields: [] }];
    return [{ first, type: 'changed', fields: [...new Set(writes.flatMap(({ fields }) => fields))] }];
  });
}

const WORKLOADS = new Set(['deployments', 'statefulsets', 'daemonsets', 'cronjobs']);

/** The lowest rank best explains a burst. */
function rankChange({ first, type }: NetChange): number {
  if (isHelmRecord(first)) return 4;
  if (first.isConsequence || isByController(first)) return 3;
  if (isContainer(first.place) && type === 'deleted') return 0;
  return WORKLOADS.has(first.place.resource) ? 1 : 2;
}

/** @param losses the objects that its command restores, of which the backup may not have seen all go */
export function toBurstDocument(
  burst: Entry,
  commandOptions: CommandOptions['revert'],
  losses: readonly LostObject[] = [],
): BurstDocument {
  const { scope, gap, atMs } = burst[0]!;
  const { from, to } = getEntrySpan(burst);
  const changes = listNetChanges(burst);
  const changedKeys = new Set(changes.map(({ first }) => first.key));
  const objects = [
    ...changes.map(({ first: { place }, type: change, fields }) => ({ place, change, fields })),
    ...losses.flatMap(({ key, place }) =>
      changedKeys.has(key) ? [] : { place, change: 'deleted' as const, fields: [] },
    ),
  ];
  const [{ first: main, type }] = changes.toSorted((a, b) => rankChange(a) - rankChange(b)) as [NetChange];
  const created = changes.filter((change) => change.type === 'created');
  // In a gap, an object may have been created long before the mistake. An object with a predecessor may be a slow
  // replacement, unless Helm's records show where the deployment began.
  const areNew =
    gap === undefined && (burst.some(isHelmRecord) || created.every(({ first }) => !first.hasPredecessor));
  const deleteCreated = (created.length > 0 && areNew) || undefined;
  const allManagers = burst.flatMap(({ managers, isConsequence }) => (isConsequence ? [] : managers));
  const managers = Array.from(
    Map.groupBy(allManagers, (name) => name.toLowerCase()).values(),
    ([name]) => name!,
  );
  return {
    time: new Date(atMs).toISOString(),
    from,
    to,
    scope,
    scopes: listScopes(burst),
    namespaces: [...new Set(burst.flatMap(({ place }) => getNamespace(place) ?? []))].sort(),
    manager: managers[0],
    managers,
    summary: `${main.kind.toLowerCase() || formatResource(main.place)} ${main.place.name!} ${type}${objects.length === 1 ? '' : `, and ${formatCount(objects.length - 1)} more`}`,
    command: suggestCommand('revert', [`${from}..${to}`], {
      scope: listScopes(burst),
      deleteCreated,
      ...commandOptions,
    }),
    objects: objects.length,
    changes: objects
      .slice(0, MAX_CHANGES)
      .map(({ place, ...change }) => ({ object: formatObjectName(place), ...change })),
  };
}
