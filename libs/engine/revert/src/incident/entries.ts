/* Joins bursts into the entries of the list, and finds the entries that may belong to the same action. */
import { isControllerName } from '../objects/field-managers.ts';
import { type Burst, groupWrites, isByController, isByRevert, UNMANAGED_PAUSE_MS } from './bursts.ts';
import { type ScopedWrite } from './scoped-writes.ts';
import { isApplicationScope } from './scopes.ts';
import { type RevisionSpan } from './spans.ts';

/** The writes of one or more bursts, oldest first. Its range and its scopes select no other write. */
export type Entry = readonly ScopedWrite[];

export function listScopes(entry: Entry): string[] {
  return [...new Set(entry.map(({ scope }) => scope))];
}

/** The range of the entry's command. */
export function getEntrySpan(entry: Entry): RevisionSpan {
  const { gap, revision } = entry[0]!;
  return gap ?? { from: revision - 1, to: entry.at(-1)!.revision };
}

export function joinEntries(entries: readonly Entry[]): Entry {
  return entries.flat().sort((a, b) => a.revision - b.revision);
}

export function listDeletedNamespaces(entry: Entry): string[] {
  return entry.flatMap(({ type, place }) =>
    type === 'deleted' && place.resource === 'namespaces' && place.group === undefined ? place.name! : [],
  );
}

/** Whether at most a short pause lies between two entries of one cluster. */
function areClose(a: Entry, b: Entry, maxPauseMs = UNMANAGED_PAUSE_MS): boolean {
  const [aFirst, bFirst] = [a[0]!, b[0]!];
  return (
    aFirst.place.prefix === bFirst.place.prefix &&
    aFirst.gap === bFirst.gap &&
    Math.max(aFirst.atMs - b.at(-1)!.atMs, bFirst.atMs - a.at(-1)!.atMs) <= maxPauseMs
  );
}

/** One command deletes without pauses, whereas the routine deletions of several teams may also follow each other closely. */
const SERIES_PAUSE_MS = 3000;

/**
 * Collects the deletions that continue each other in the same kinds, as those of `kubectl delete -A` do.
 *
 * @param remaining the deletions of each other entry. Those that join the series are removed
 */
export function takeDeletionSeries(
  first: readonly Entry[],
  remaining: Map<Entry, Entry>,
  { isAnyKind = false } = {},
): Entry[] {
  const [series, pending] = [[] as Entry[], [...first]];
  for (const deletions of pending) {
    const resources = new Set(deletions.map(({ place }) => place.resource));
    for (const [entry, next] of remaining) {
      if (!areClose(deletions, next, SERIES_PAUSE_MS)) continue;
      if (!isAnyKind && !next.some(({ place }) => resources.has(place.resource))) continue;
      remaining.delete(entry);
      series.push(entry);
      pending.push(next);
    }
  }
  return series;
}

function listManagers(entry: Entry): Set<string> {
  return new Set(
    entry
      .filter(({ isConsequence }) => !isConsequence)
      .flatMap(({ managers, formerManagers }) => formerManagers ?? managers)
      .filter((name) => !isControllerName(name))
      .map((name) => name.toLowerCase()),
  );
}

function haveSameManager(a: Entry, b: Entry): boolean {
  const managers = listManagers(a);
  return [...listManagers(b)].some((name) => managers.has(name));
}

function isClusterWide(entry: Entry): boolean {
  return entry.every(({ scope }) => scope.startsWith('cluster/'));
}

/** One manifest has both a namespace and the cluster-wide objects that refer to it. */
function namesDeletedNamespace(clusterWide: Entry, other: Entry): boolean {
  const namespaces = listDeletedNamespaces(other);
  return clusterWide.some(({ namedNamespaces = [] }) =>
    namedNamespaces.some((name) => namespaces.includes(name)),
  );
}

/**
 * The cluster-wide kinds that one manager writes together share an entry.
 *
 * @param writes oldest first
 * @returns ordered by their first writes
 */
export function groupIntoEntries(writes: readonly ScopedWrite[]): Entry[] {
  const entries = new Set<Burst>(groupWrites(writes));
  const writesByScope = Map.groupBy(writes, ({ place, scope }) => place.prefix + scope);
  const isExact = (entry: Entry): boolean => {
    const { place } = entry[0]!;
    const { from, to } = getEntrySpan(entry);
    const selected = listScopes(entry)
      .flatMap((scope) => writesByScope.get(place.prefix + scope) ?? [])
      .filter((write) => write.revision > from && write.revision <= to);
    return selected.length === entry.length;
  };
  const joinEach = (candidates: readonly Entry[], belongTogether: (a: Entry, b: Entry) => boolean): void => {
    const open: Entry[] = [];
    for (const entry of candidates.toSorted((a, b) => a[0]!.revision - b[0]!.revision)) {
      const index = open.findLastIndex(
        (each) => areClose(each, entry) && belongTogether(each, entry) && isExact(joinEntries([each, entry])),
      );
      if (index < 0) {
        open.push(entry);
        continue;
      }
      const joined = joinEntries([open[index]!, entry]);
      for (const part of [open[index]!, entry]) entries.delete(part);
      entries.add((open[index] = joined));
    }
  };
  joinEach(
    [...entries].filter(isClusterWide),
    // A kind is written twice only by two actions.
    (a, b) => haveSameManager(a, b) && !listScopes(a).includes(b[0]!.scope),
  );
  joinEach(
    [...entries].filter((entry) => isClusterWide(entry) || listDeletedNamespaces(entry).length > 0),
    (a, b) => haveSameManager(a, b) && (namesDeletedNamespace(a, b) || namesDeletedNamespace(b, a)),
  );
  return [...entries].sort((a, b) => a[0]!.revision - b[0]!.revision);
}

export function listDeletions(entry: Entry): Entry {
  return entry.filter(({ type }) => type === 'deleted');
}

/**
 * Returns the other entries that may belong to the action of the selected ones. A deletion has no manager, so a series of
 * deletions decides if there is one, and otherwise the entries that the same managers wrote at the same time.
 */
export function findNeighbours(
  entries: readonly Entry[],
  selected: readonly Entry[],
): { neighbours: Entry[]; areDeletions: boolean } {
  const others = entries.filter((entry) => !selected.includes(entry) && !entry.some(isByRevert));
  // Helm, Argo CD and Flux write all their applications under one name.
  const areApplications = (...pair: readonly Entry[]): boolean =>
    pair.every((entry) => isApplicationScope(entry[0]!.scope));
  const ofSameManager = others.filter((entry) =>
    selected.some(
      (each) => areClose(each, entry) && !areApplications(each, entry) && haveSameManager(each, entry),
    ),
  );
  const deletionsByEntry = new Map(
    others.map((entry) => [entry, listDeletions(entry)] as const).filter(([, { length }]) => length > 0),
  );
  const series = selected.every(onlyDeletes) ? takeDeletionSeries(selected, deletionsByEntry) : [];
  if (series.length === 0) return { neighbours: ofSameManager, areDeletions: false };
  const neighbours = new Set([...series, ...ofSameManager.filter(onlyDeletes)]);
  return { neighbours: others.filter((entry) => neighbours.has(entry)), areDeletions: true };
}

function onlyDeletes(entry: Entry): boolean {
  return entry.every((write) => write.type === 'deleted' || write.isConsequence || isByController(write));
}
