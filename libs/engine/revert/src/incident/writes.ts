/* Lists the writes to one object, and attributes each to its author. */
import { type JsonObject, type ObjectKey } from '@etcd-kloset/kubernetes';
import { UNFINISHED_MANAGER } from '../cluster/kube-api.ts';
import { applyFieldEdits, listFieldEdits } from '../objects/field-edits.ts';
import { findWriters, hasManager } from '../objects/field-managers.ts';
import { getMetadata, toContent } from '../objects/object-fields.ts';
import { type ChangeType, classifyChange, isRoutineChange } from './classify-change.ts';
import { type KeyHistory, type StoredObject, type Version } from './history.ts';
import { type Period } from './period.ts';
import { type RevisionSpan } from './spans.ts';

/** Kubernetes does not record who deleted an object, so all deletions have this author. */
export const DELETIONS = 'deletions';
/** The author of a write whose field manager is not recorded. */
const UNKNOWN_AUTHOR = 'unknown';

export interface Write {
  readonly previous: Version | undefined;
  readonly version: Version;
  readonly type: ChangeType;
  readonly fields: readonly string[];
  /** The difference between two snapshots may combine the writes of several managers. */
  readonly managers: readonly string[];
}

type Objects = Map<Version | undefined, StoredObject>;

/** One second, and a margin for the delay with which the follower receives a write. */
const REPEAT_MS = 3000;

/** Helm 3 writes its records as `Helm`, and the objects of a release as `helm`, so case is ignored. */
function listAuthors({ type, managers }: Pick<Write, 'type' | 'managers'>): string[] {
  if (type === 'deleted') return [DELETIONS];
  return managers.length === 0 ? [UNKNOWN_AUTHOR] : managers.map((manager) => manager.toLowerCase());
}

export function isByAnyAuthor(write: Pick<Write, 'type' | 'managers'>, authors: readonly string[]): boolean {
  return authors.some((author) => listAuthors(write).includes(author.toLowerCase()));
}

/** The versions that `listWrites` needs. */
export function listVersionsOfSpan({ versions }: KeyHistory, { from, to }: RevisionSpan): readonly Version[] {
  const firstIndex = versions.findLastIndex(({ revision }) => revision <= from);
  return versions.slice(Math.max(0, firstIndex)).filter(({ revision }) => revision <= to);
}

/** Lists the writes to one key in a period, without status updates and routine changes. */
export function listWrites(
  { place, versions }: KeyHistory,
  objects: Objects,
  period: Pick<Period, 'from' | 'to' | 'findWriteTime'>,
): Write[] {
  const writes: Write[] = [];
  for (const [index, version] of versions.entries()) {
    if (version.revision <= period.from || version.revision > period.to) continue;
    const previous = versions[index - 1];
    const write = describeWrite(place, objects.get(previous), objects.get(version));
    if (write === undefined) continue;
    // Managed fields have times in seconds, so they do not show that a manager has written twice in one.
    const last = writes.at(-1);
    const isRepeated =
      write.type === 'changed' &&
      last !== undefined &&
      !last.managers.includes(UNFINISHED_MANAGER) &&
      +period.findWriteTime(version.revision) - +period.findWriteTime(last.version.revision) <= REPEAT_MS;
    const managers = write.managers.length === 0 && isRepeated ? last.managers : write.managers;
    writes.push({ previous, version, ...write, managers });
  }
  return writes;
}

export function describeWrite(
  place: ObjectKey,
  previous: StoredObject | undefined,
  next: StoredObject | undefined,
): Pick<Write, 'type' | 'fields' | 'managers'> | undefined {
  if ((previous?.problem ?? next?.problem) !== undefined)
    return {
      type: previous === undefined ? 'created' : next === undefined ? 'deleted' : 'changed',
      fields: [],
      managers: [],
    };
  const change = classifyChange(previous?.object, next?.object);
  if (change === undefined || isRoutineChange(change.type, place, (previous ?? next)!.object!))
    return undefined;
  if (change.type === 'deleted') return { ...change, managers: [] };
  // The first write of a revert adds its manager, and the second one removes it.
  const [wasUnfinished, isUnfinished] = [previous, next].map((stored) =>
    hasManager(stored?.object, (name) => name === UNFINISHED_MANAGER),
  );
  return {
    ...change,
    managers:
      wasUnfinished === isUnfinished ? findWriters(previous?.object, next!.object!) : [UNFINISHED_MANAGER],
  };
}

/**
 * Returns an object's states before and after the writes of some authors, as if no other author had written in between.
 * The second state is added to `objects`. It is a problem if the backup cannot separate their writes from those of others.
 *
 * @returns undefined if these authors have not written to the object
 */
export function isolateWrites(
  allWrites: readonly Write[],
  authors: readonly string[],
  objects: Objects,
): { before: Version | undefined; after: Version | undefined } | undefined {
  const isSelected = (write: Write): boolean => isByAnyAuthor(write, authors);
  // Any manager may have written a value that cannot be read, so the plan must report it.
  const unreadable = allWrites.find(
    (write) =>
      [write.previous, write.version].some((version) => objects.get(version)?.problem !== undefined) &&
      (write.type === 'deleted' ? isSelected(write) : authors.some((author) => author !== DELETIONS)),
  );
  if (unreadable !== undefined) return { before: unreadable.previous, after: unreadable.version };
  const selected = allWrites.filter(isSelected);
  if (selected.length === 0) return undefined;
  const shared = selected.find(
    ({ managers }) =>
      managers.length > 1 &&
      !managers.every((manager) => isByAnyAuthor({ type: 'changed', managers: [manager] }, authors)),
  );
  if (shared !== undefined) {
    const after = { revision: shared.version.revision };
    objects.set(after, {
      problem: `The backup cannot separate the writes of ${shared.managers.join(' and ')}. To revert them together, give each with --by.`,
    });
    return { before: shared.previous, after };
  }
  const findBefore = ([first]: readonly Write[]): Version | undefined =>
    first!.type === 'created' ? undefined : first!.previous;
  if (selected.some(({ type }) => type === 'deleted')) {
    const { type, version } = selected.at(-1)!;
    return { before: findBefore(selected), after: type === 'deleted' ? undefined : version };
  }
  const read = (version: Version | undefined): JsonObject => objects.get(version)!.object!;
  const getUid = ({ version }: Write): string => getMetadata(read(version), 'uid');
  const writes = selected.filter((write) => getUid(write) === getUid(selected.at(-1)!));
  const object = writes.slice(1).reduce((isolated, { previous, version }) => {
    // What differs between the isolated state and the previous version was written by other authors.
    const next = read(version);
    const edits = listFieldEdits(toContent(isolated), toContent(read(previous)), toContent(next));
    return applyFieldEdits(
      next,
      edits.filter(({ isConflict }) => !isConflict),
    );
  }, read(writes[0]!.version));
  const after = { revision: writes.at(-1)!.version.revision };
  objects.set(after, { object, unknownFields: [] });
  return { before: findBefore(writes), after };
}
