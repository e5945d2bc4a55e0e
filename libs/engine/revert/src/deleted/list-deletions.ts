/* Lists the deleted objects of an alert or a period, by the incident that deleted them. */
import { chooseBaseSnapshot, type RestorePointCatalog } from '@etcd-kloset/catalog';
import { selectAlertEntries } from '../plan/select-scopes.ts';
import { isContainer } from '../objects/object-fields.ts';
import { groupIntoEntries, listDeletions } from '../incident/entries.ts';
import { LiveHelmReleases } from './helm-release-records.ts';
import { type History, withHistory, type WithSource } from '../incident/history.ts';
import { listNetChanges, toBurstDocument } from '../incident/list-bursts.ts';
import { type LocatedObject, locateObjects } from './locate-objects.ts';
import { listLostObjects, readIncidentChanges, readLossesOfEntries } from '../incident/lost-objects.ts';
import { type IncidentChanges } from '../incident/object-changes.ts';
import { type Period, resolvePeriod } from '../incident/period.ts';
import { assignScopes, readWrites } from '../incident/scoped-writes.ts';
import { type RevisionSpan } from '../incident/spans.ts';

interface Deletion<Item = LocatedObject> {
  readonly time: Date;
  /** As the list of changes has it. An alert has none. */
  readonly summary: string | undefined;
  readonly objects: readonly Item[];
}

export interface DeletionList {
  /** The newest first. */
  readonly deletions: readonly Deletion<LocatedObject & { readonly isRecreated: boolean }>[];
  /** The search has ended before the start of the period. */
  readonly truncated: boolean;
}

export interface DeletionSearch {
  readonly catalog: RestorePointCatalog;
  readonly withSource: WithSource;
  /** Limits how many searches decode values at once. */
  readonly throttle: <Result>(work: () => Promise<Result>) => Promise<Result>;
  readonly matches: (key: string, prefixes: readonly string[]) => boolean;
  /** No older part of the period is searched once so many objects are found. */
  readonly limit: number;
}

/** Each window opens one or two snapshots. */
const MAX_WINDOWS = 48;

/** Reads the changes that the command of an alert reverts. @param prefixes by default, those of all API servers */
export async function readAlertChanges(
  history: History,
  prefixes = history.last.view.kubernetesPrefixes,
): Promise<IncidentChanges> {
  const { keys, startsByKey } = await selectAlertEntries(history, {});
  return readIncidentChanges(history, { prefixes, keysInScope: keys, startsByKey });
}

/** @param period that of an alert */
export async function listAlertDeletions(period: Period, search: DeletionSearch): Promise<DeletionList> {
  const objects = await withHistory(period, search.withSource, (history) =>
    search.throttle(async () => locateObjects(history, listLostObjects(await readAlertChanges(history)))),
  );
  return {
    deletions: await completeDeletions([{ time: period.start, summary: undefined, objects }], search),
    truncated: false,
  };
}

/** Each entry of the list of changes that has deleted objects is one deletion. */
export async function listRecentDeletions(
  request: { readonly since: Date; readonly until: Date | undefined },
  search: DeletionSearch,
): Promise<DeletionList> {
  const { catalog, withSource, throttle, limit } = search;
  const releases = new LiveHelmReleases();
  const isKubernetes = await scanNewestKeys(search, (key) => releases.add(key));
  const hadNamespaces = catalog.intactSnapshots.some(({ keys }) => (keys?.namespaces.length ?? 0) > 0);
  const windows = isKubernetes || hadNamespaces ? planWindows(catalog, request) : [];
  const deletions: Deletion[] = [];
  let [searchedCount, objectCount] = [0, 0];
  for (const window of windows.toReversed().slice(0, MAX_WINDOWS)) {
    if (objectCount > limit) break;
    searchedCount++;
    const found = await withHistory(resolvePeriod(catalog, window), withSource, (history) =>
      throttle(() => readDeletions(history, releases, search)),
    );
    deletions.unshift(...found);
    objectCount += found.flatMap(({ objects }) => objects).filter((each) => isMatch(each, search)).length;
  }
  return { deletions: await completeDeletions(deletions, search), truncated: searchedCount < windows.length };
}

function isMatch({ key, place }: Pick<LocatedObject, 'key' | 'place'>, { matches }: DeletionSearch): boolean {
  return matches(key, [place.prefix]);
}

/** Divides a period at its snapshots, so that only the writes between two of them are in memory at once. */
function planWindows(
  catalog: RestorePointCatalog,
  { since, until }: Parameters<typeof listRecentDeletions>[0],
): RevisionSpan[] {
  if (!catalog.ranges.some(({ isCurrentTimeline }) => isCurrentTimeline)) return [];
  const { from, to, ranges } = resolvePeriod(catalog, { since, until });
  const snapshots = ranges.flatMap((range) => range.snapshots);
  const firstTime = new Date(snapshots[0]!.time);
  if (until !== undefined && until < firstTime) return [];
  // The first snapshot has the writes that etcd had not compacted yet.
  const start = since <= firstTime ? ranges[0]!.from : from;
  const ends = [...new Set([...snapshots.map(({ revision }) => revision), to])]
    .filter((revision) => revision > start && revision <= to)
    .sort((a, b) => a - b);
  return ends
    .map((end, index) => ({ from: ends[index - 1] ?? start, to: end }))
    .filter((window) =>
      [window.from, window.to].every((each) => chooseBaseSnapshot(ranges, each)?.encoding === 'rows'),
    );
}

/** @returns oldest first */
async function readDeletions(
  history: History,
  releases: LiveHelmReleases,
  search: DeletionSearch,
): Promise<Deletion[]> {
  const { from, to } = history.period;
  const entries = groupIntoEntries(assignScopes(await readWrites(history), history)).filter((entry) => {
    // Each upgrade of a release deletes its oldest record. The release may have been deleted since.
    const upgrades = new LiveHelmReleases();
    for (const { type, key } of entry) if (type === 'created') upgrades.add(key);
    return (
      listNetChanges(entry).length > 0 &&
      listDeletions(entry).some(
        (write) =>
          write.revision > from &&
          write.revision <= to &&
          ![releases, upgrades].some((known) => known.isSuperseded(write.key)) &&
          (isContainer(write.place) || isMatch(write, search)),
      )
    );
  });
  return Array.from(await readLossesOfEntries(history, entries), ([entry, objects]) => {
    const { time, summary } = toBurstDocument(entry, {}, objects);
    return { time: new Date(time), summary, objects: locateObjects(history, objects) };
  });
}

/** @returns whether the newest state is that of a Kubernetes cluster */
async function scanNewestKeys(
  { catalog, withSource }: DeletionSearch,
  receive: (key: string, createRevision: number) => void,
): Promise<boolean> {
  const range = catalog.ranges.findLast(({ isCurrentTimeline }) => isCurrentTimeline);
  const base = range?.snapshots.at(-1);
  if (base?.encoding !== 'rows') return false;
  return withSource(base.id, range!.to, async ({ view }) => {
    for (const prefix of view.kubernetesPrefixes)
      for await (const entries of view.entries({ prefix: Buffer.from(prefix) }))
        for (const { latin1Key, createRevision } of entries) receive(latin1Key, createRevision);
    return view.kubernetesPrefixes.length > 0;
  });
}

/**
 * Applies the search, and finds the objects that exist again. A deletion that lasts longer than its window is found in two,
 * so an object belongs to the first deletion that has it.
 *
 * @param deletions oldest first
 */
async function completeDeletions(
  deletions: readonly Deletion[],
  search: DeletionSearch,
): Promise<DeletionList['deletions']> {
  const newestCreations = new Map<string, number>();
  const distinct = deletions.map((deletion) => {
    const objects = deletion.objects.filter(
      (object) => isMatch(object, search) && newestCreations.get(object.key) !== object.createRevision,
    );
    for (const { key, createRevision } of objects) newestCreations.set(key, createRevision);
    return { ...deletion, objects };
  });
  if (newestCreations.size === 0) return [];
  await scanNewestKeys(search, (key, createRevision) => {
    if (newestCreations.has(key)) newestCreations.set(key, createRevision);
  });
  return distinct
    .filter(({ objects }) => objects.length > 0)
    .map((deletion) => ({
      ...deletion,
      objects: deletion.objects.map((object) => ({
        ...object,
        isRecreated: newestCreations.get(object.key) !== object.createRevision,
      })),
    }))
    .reverse();
}
