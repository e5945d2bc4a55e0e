/* Finds the state of each object before and after an incident. */
import { createKindKeyFilter, readCustomResourceTypes } from '@etcd-kloset/inspect';
import {
  getStringAtPath,
  hasLabels,
  type JsonObject,
  type ObjectKey,
  parseResourceFromCrd,
} from '@etcd-kloset/kubernetes';
import {
  formatContainerId,
  getMetadata,
  getNamespace,
  isContainer,
  isKind,
  isMarkedForDeletion,
  isTerminating,
  listContainerIds,
  listOwnerUids,
} from '../objects/object-fields.ts';
import { addCascades } from './cascades.ts';
import { type ChangeType, classifyChange, isRoutineChange } from './classify-change.ts';
import {
  findVersionAt,
  type History,
  iterateBatches,
  type KeyHistory,
  readVersions,
  type StoredObject,
  type Version,
} from './history.ts';
import { flagMissingVersions } from './missing-versions.ts';
import { listNeededClaims } from './needed-claims.ts';
import { type Period } from './period.ts';
import { addRolloutParts } from './rollout-parts.ts';
import { isolateWrites, listVersionsOfSpan, listWrites } from './writes.ts';

export interface ObjectChange {
  readonly key: string;
  readonly place: ObjectKey;
  readonly type: ChangeType;
  /** For a deleted object, the state before its deletion began. */
  readonly before: JsonObject | undefined;
  /** A deleted object has one if it is still terminating, or if the incident created it again. */
  readonly after: JsonObject | undefined;
  /** The fields of `before` that this release cannot decode. */
  readonly unknownFields: readonly string[];
  /** The incident has not deleted this claim, but a workload needs it. It counts only if it is gone. */
  readonly isOnlyNeeded?: boolean | undefined;
  /** The stored version that has `before`. */
  readonly version?: Version | undefined;
  /** The key of the workload that adopts this ReplicaSet, ControllerRevision or pod of its unfinished rollout. */
  readonly partOf?: string | undefined;
  /** A sentence about why the restored object may not be as it was. */
  readonly caveat?: string | undefined;
}

export interface IncidentChanges {
  readonly changes: readonly ObjectChange[];
  readonly unreadable: readonly {
    readonly key: string;
    readonly place: ObjectKey;
    readonly problem: string;
    /** The stored version before a deletion, if it cannot be read. */
    readonly deletedVersion?: Version | undefined;
  }[];
  /** The number of objects that are left to their controllers. */
  readonly routineCount: number;
  /** The deletions that an alert counts, but that its incident does not include. */
  readonly excluded?: readonly Pick<ObjectChange, 'key' | 'place'>[];
}

export interface FoundChanges {
  readonly changes: ObjectChange[];
  readonly unreadable: IncidentChanges['unreadable'][number][];
  readonly routine: Pick<ObjectChange, 'key' | 'place'>[];
}

/** An empty list selects everything. */
export interface Selection {
  readonly prefixes: readonly string[];
  readonly namespaces: readonly string[];
  readonly kinds: readonly string[];
  readonly names: readonly string[];
  readonly labels: Parameters<typeof hasLabels>[1];
  /** Field managers, `deletions` or `unknown`. */
  readonly authors: readonly string[];
  /** The keys that were written in the selected scopes. Undefined selects all keys. */
  readonly keysInScope?: ReadonlySet<string> | undefined;
  /** The revisions from which the deletions of these keys count. An alert's period may begin with unrelated deletions. */
  readonly startsByKey?: ReadonlyMap<string, number> | undefined;
}

/** @throws UsageError for an unknown kind */
export async function readObjectChanges(history: History, selection: Selection): Promise<IncidentChanges> {
  const { period, keys } = history;
  const { prefixes, namespaces, labels, authors, keysInScope, startsByKey } = selection;
  const getPeriod = (key: string): Period => ({ ...period, from: startsByKey?.get(key) ?? period.from });
  const isSelectedNamespace = (name: string): boolean =>
    (namespaces.length === 0 || namespaces.includes(name)) &&
    period.deletions?.includesNamespace(name) !== false;
  const isInSelectedNamespace = (place: ObjectKey): boolean =>
    prefixes.includes(place.prefix) &&
    (getNamespace(place) === undefined || isSelectedNamespace(getNamespace(place)!));
  const candidates = keys
    .filter(({ key, place }) => isInSelectedNamespace(place) && keysInScope?.has(key) !== false)
    .map((ofKey) => chooseVersions(ofKey, getPeriod(ofKey.key)))
    .filter(({ before, after }) => before !== after || authors.length > 0);
  /** The last revision before each deletion began. */
  const deletionStarts = new Map<string, number>();
  const found: FoundChanges = { changes: [], unreadable: [], routine: [] };
  const excluded: Pick<ObjectChange, 'key' | 'place'>[] = [];
  const listNeeded = (candidate: Candidate): readonly (Version | undefined)[] =>
    authors.length === 0 ? [candidate.before, candidate.after] : listVersionsOfSpan(candidate, period);
  for (const unfiltered of iterateBatches(candidates, listNeeded)) {
    const objects = await readVersions(unfiltered.flatMap(listNeeded));
    const batch = unfiltered.flatMap((candidate) => {
      if (authors.length === 0) return candidate;
      const versions = isolateWrites(listWrites(candidate, objects, period), authors, objects);
      return versions === undefined ? [] : { ...candidate, ...versions };
    });
    await skipMarkedVersions(batch, objects);
    for (const { key, place, ...versions } of batch) {
      const [before, after] = [objects.get(versions.before), objects.get(versions.after)];
      const isDeleted =
        after === undefined || (after.object !== undefined && isMarkedForDeletion(after.object));
      if (period.deletions !== undefined && !isDeleted) continue;
      const problem = before?.problem ?? after?.problem;
      if (problem !== undefined) {
        found.unreadable.push({
          key,
          place,
          problem,
          deletedVersion: isDeleted ? versions.before : undefined,
        });
        continue;
      }
      // The backup may know a deleted object only in its terminating state.
      const type =
        before !== undefined && after === undefined
          ? 'deleted'
          : classifyChange(before?.object, after?.object)?.type;
      if (type === undefined) continue;
      if (isRoutineChange(type, place, (before ?? after)!.object!)) {
        found.routine.push({ key, place });
        continue;
      }
      if (isExcludedFromAlert(getPeriod(key), { key, place, ...versions }, before?.object)) {
        excluded.push({ key, place });
        continue;
      }
      found.changes.push({
        key,
        place,
        type,
        before: before?.object,
        after: after?.object,
        unknownFields: before?.object === undefined ? [] : before.unknownFields,
        version: versions.before,
      });
      if (type !== 'deleted' || !isDeleted) continue;
      const start = versions.versions[versions.versions.indexOf(versions.before!) + 1]!.revision - 1;
      deletionStarts.set(key, period.deletions === undefined && authors.length === 0 ? period.from : start);
      if (start < period.from && isContainer(place))
        found.unreadable.push({
          key,
          place,
          problem: `Its deletion began before the period, so some of its objects may be missing. Revert ${start}..${period.to} instead.`,
        });
    }
  }
  const { changes, unreadable, routine } = await addCascades(
    history,
    found,
    deletionStarts,
    isInSelectedNamespace,
  );
  const isSelectedKey = await createKeyFilter(history, selection, changes);
  const selected = new Set(
    changes.filter(
      (change) =>
        isSelectedKey(change) &&
        [change.before, change.after].some((object) => object !== undefined && hasLabels(object, labels)),
    ),
  );
  const required = new Set(
    [...selected].filter(({ type }) => type === 'deleted').flatMap(listRequiredObjects),
  );
  const changedKeys = new Set(changes.map(({ key }) => key));
  const included = changes.filter(
    (change) =>
      selected.has(change) || (change.type === 'deleted' && required.has(formatContainerId(change.place))),
  );
  const completed = await addRolloutParts(history, flagMissingVersions(history, included));
  const partKeys = new Set(completed.flatMap(({ key, partOf }) => (partOf === undefined ? [] : key)));
  return {
    changes: [...completed, ...(await listNeededClaims(history, included))],
    unreadable: unreadable.filter(isSelectedKey),
    routineCount: routine.filter((object) => isSelectedKey(object) && !partKeys.has(object.key)).length,
    // A deleted namespace or definition returns with all its objects, however new they are.
    excluded: excluded.filter((object) => isSelectedKey(object) && !changedKeys.has(object.key)),
  };
}

/** An alert restores neither an object that is newer than its start, nor one that a revert has deleted, alone or with its owner. */
function isExcludedFromAlert(
  { from, deletions }: Period,
  ofKey: KeyHistory,
  object: JsonObject | undefined,
): boolean {
  return (
    deletions !== undefined &&
    (findVersionAt(ofKey, from)?.value === undefined ||
      [getMetadata(object, 'uid'), ...listOwnerUids(object)].some((uid) =>
        deletions.uidsDeletedByReverts.has(uid),
      ))
  );
}

/** Applies the selection of namespaces, kinds and names. @throws UsageError for an unknown kind */
export async function createKeyFilter(
  { last }: History,
  { prefixes, namespaces, kinds, names }: Selection,
  changes: readonly ObjectChange[] = [],
): Promise<(object: Pick<ObjectChange, 'key' | 'place'>) => boolean> {
  const hasSelectedKind = await createKindKeyFilter(kinds, {
    prefixes,
    loadCustomResources: async () => [
      ...(await readCustomResourceTypes(last.view)),
      ...changes.flatMap(({ before }) =>
        isKind(before, 'CustomResourceDefinition.apiextensions.k8s.io')
          ? (parseResourceFromCrd(before!) ?? [])
          : [],
      ),
    ],
  });
  return ({ key, place }) =>
    hasSelectedKind(key) &&
    (names.length === 0 || names.includes(place.name!)) &&
    (namespaces.length === 0 || namespaces.includes(getNamespace(place) ?? ''));
}

/** The cluster-wide objects without which a deleted object cannot return, named by `formatContainerId`. */
export function listRequiredObjects({ place, before }: ObjectChange): string[] {
  return [
    ...listContainerIds(place),
    ...(isKind(before, 'PersistentVolumeClaim')
      ? [`${place.prefix}persistentvolumes/${getStringAtPath(before, 'spec', 'volumeName')}`]
      : []),
  ];
}

interface Candidate extends KeyHistory {
  before: Version | undefined;
  readonly after: Version | undefined;
}

/** A period compares its two ends. For an alert, an object's first deletion counts, whatever was created in its place. */
function chooseVersions(history: KeyHistory, { from, to, deletions }: Period): Candidate {
  const { versions } = history;
  const deletionIndex = versions.findIndex(
    ({ revision, value }) => revision > from && revision <= to && value === undefined,
  );
  if (deletions !== undefined && deletionIndex >= 0)
    return { ...history, before: versions[deletionIndex - 1], after: undefined };
  return { ...history, before: findVersionAt(history, from), after: findVersionAt(history, to) };
}

/**
 * Moves `before` back to the last version that was not yet marked for deletion. An object that was terminating throughout
 * the period is not part of the incident.
 */
async function skipMarkedVersions(
  candidates: readonly Candidate[],
  objects: Map<Version | undefined, StoredObject>,
): Promise<void> {
  const findEarlier = ({ versions, before, after }: Candidate): Version | undefined => {
    const [oldObject, newObject] = [objects.get(before)?.object, objects.get(after)?.object];
    const hasDeletionEnded =
      newObject === undefined || (isMarkedForDeletion(newObject) && !isTerminating(newObject));
    if (oldObject === undefined || !isMarkedForDeletion(oldObject) || !hasDeletionEnded) return undefined;
    const earlier = versions[versions.indexOf(before!) - 1];
    return earlier?.value && earlier;
  };
  for (let pending = candidates; pending.length > 0;) {
    pending = pending.filter((candidate) => findEarlier(candidate) !== undefined);
    for (const candidate of pending) candidate.before = findEarlier(candidate);
    for (const [version, object] of await readVersions(pending.map(({ before }) => before)))
      objects.set(version, object);
  }
}
