/* Completes a deletion with the objects that Kubernetes deletes because of it, however few of them the backup has seen go. */
import { formatKindAndGroup, isBuiltInKind, type JsonObject, type ObjectKey } from '@etcd-kloset/kubernetes';
import {
  formatContainerId,
  getList,
  getMetadata,
  isContainer,
  isTerminating,
  listContainerIds,
  listOwnerUids,
} from '../objects/object-fields.ts';
import { isAlwaysRoutineKind, isRoutineChange, isRoutineKind } from './classify-change.ts';
import {
  findVersionAt,
  type History,
  iterateBatches,
  type KeyHistory,
  listAllKeys,
  readVersions,
  type StoredObject,
  type Version,
} from './history.ts';
import { type FoundChanges, type ObjectChange } from './object-changes.ts';

type KeyVersion = Pick<ObjectChange, 'key' | 'place' | 'version'>;

/**
 * Adds the contents of each deleted Namespace and definition, and the dependents of each deleted owner.
 *
 * @param deletionStarts for the key of each deleted object, the revision whose state is restored
 */
export async function addCascades(
  history: History,
  found: FoundChanges,
  deletionStarts: ReadonlyMap<string, number>,
  isSelected: (place: ObjectKey) => boolean,
): Promise<FoundChanges> {
  const deletions = found.changes.filter(({ key }) => deletionStarts.has(key));
  if (deletions.length === 0) return found;
  const changes = new Map(found.changes.map((change) => [change.key, change]));
  const unreadable = new Map(found.unreadable.map((each) => [each.key, each]));
  const routine = new Map(found.routine.map((each) => [each.key, each]));
  const add = ({ key, place, version }: KeyVersion, stored: StoredObject): void => {
    const known = changes.get(key);
    if (isTerminating(stored.object)) return;
    if (known?.type === 'deleted') {
      // Kubernetes may have deleted the pods of a workload first, so its last version no longer shows them.
      const isSame = getMetadata(stored.object, 'uid') === getMetadata(known.before, 'uid');
      if (stored.object !== undefined && isSame && version!.revision < known.version!.revision)
        changes.set(key, { ...known, before: stored.object, unknownFields: stored.unknownFields, version });
    } else if (stored.object === undefined)
      unreadable.set(key, { key, place, problem: stored.problem, deletedVersion: version });
    else if (isRoutineChange('deleted', place, stored.object) && !belongsToOperator(stored.object))
      routine.set(key, { key, place });
    else {
      const { object: before, unknownFields } = stored;
      changes.set(key, { key, place, type: 'deleted', before, after: undefined, unknownFields, version });
      routine.delete(key);
    }
  };
  const isCandidate = (place: ObjectKey): boolean => isSelected(place) && !isAlwaysRoutineKind(place);

  const containerStarts = new Map(
    deletions
      .filter(({ place }) => isContainer(place))
      .map(({ key, place }) => [formatContainerId(place), deletionStarts.get(key)!]),
  );
  const findContainerStart = (place: ObjectKey): number | undefined =>
    listContainerIds(place)
      .map((id) => containerStarts.get(id))
      .find(Boolean);
  if (containerStarts.size > 0) {
    const contents = await listAllKeys(
      history,
      (place) => isCandidate(place) && findContainerStart(place) !== undefined,
    );
    await readObjects(contents, (each) => findVersionAt(each, findContainerStart(each.place)!), add);
  }

  const listDeleted = (): ObjectChange[] =>
    [...changes.values()].filter(
      ({ type, key, after }) => type === 'deleted' && (deletionStarts.has(key) || after === undefined),
    );
  const namespaces = new Set(listDeleted().map(({ place }) => place.namespace));
  const hasCustomOwner = listDeleted().some(({ before }) => !isBuiltInKind(formatKindAndGroup(before!)));
  // The dependents of a cluster-wide owner may be in any namespace, so only those that have changed are read.
  const changedKeys = new Set(history.keys.map(({ key }) => key));
  const neighbours = (
    await listAllKeys(
      history,
      (place) =>
        isCandidate(place) &&
        findContainerStart(place) === undefined &&
        (hasCustomOwner || !isRoutineKind(place)),
    )
  ).filter(
    ({ key, place }) =>
      changes.get(key)?.type !== 'deleted' &&
      (namespaces.has(place.namespace) || (namespaces.has(undefined) && changedKeys.has(key))),
  );
  const start = [...deletionStarts.values()].reduce((a, b) => Math.min(a, b));
  const dependents = new Map<string, [KeyVersion, StoredObject][]>();
  await readObjects(
    neighbours,
    (each) => findVersionAt(each, start),
    (each, stored) => {
      for (const uid of listOwnerUids(stored.object))
        dependents.set(uid, [...(dependents.get(uid) ?? []), [each, stored]]);
    },
  );
  const ownerUids = new Set(listDeleted().map(({ before }) => getMetadata(before, 'uid')));
  for (const uid of ownerUids) {
    for (const [each, stored] of dependents.get(uid) ?? []) {
      // `--cascade=orphan` only removes the owner, which is an ordinary change.
      if (changes.has(each.key) && listOwnerUids(changes.get(each.key)!.after).length === 0) continue;
      add(each, stored);
      ownerUids.add(getMetadata(stored.object, 'uid'));
    }
  }
  return {
    changes: [...changes.values()],
    unreadable: [...unreadable.values()],
    routine: [...routine.values()],
  };
}

/** An operator's pods and Jobs come and go as a matter of routine, but Kubernetes does not recreate them with their owner. */
function belongsToOperator(object: JsonObject): boolean {
  return getList(object, 'metadata', 'ownerReferences').some(
    (owner) => owner['controller'] === true && !isBuiltInKind(formatKindAndGroup(owner)),
  );
}

async function readObjects(
  keys: readonly KeyHistory[],
  chooseVersion: (history: KeyHistory) => Version | undefined,
  receive: (keyVersion: KeyVersion, stored: StoredObject) => void,
): Promise<void> {
  for (const batch of iterateBatches(keys, (each) => [chooseVersion(each)])) {
    const objects = await readVersions(batch.map(chooseVersion));
    for (const each of batch) {
      const version = chooseVersion(each);
      const stored = objects.get(version);
      if (stored !== undefined) receive({ key: each.key, place: each.place, version }, stored);
    }
  }
}
