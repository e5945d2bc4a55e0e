/*
 * Finds the objects that decide which pods a deleted workload had. A new workload creates all its pods from its template,
 * and a paused one creates none, unless it finds these objects and adopts them.
 */
import { getAtPath, getStringAtPath, type JsonObject } from '@etcd-kloset/kubernetes';
import { getMetadata, isKind, isTerminating, listOwnerUids } from '../objects/object-fields.ts';
import { hasUnfinishedRollout, isPaused, updatesOnDelete } from '../objects/workloads.ts';
import { findVersionAt, type History, listAllKeys, readVersions } from './history.ts';
import { type ObjectChange } from './object-changes.ts';

/** @returns the changes, and after each such workload a deletion for each of its parts */
export async function addRolloutParts(
  history: History,
  changes: readonly ObjectChange[],
): Promise<ObjectChange[]> {
  const completed: ObjectChange[] = [];
  for (const change of changes) {
    const { type, before } = change;
    const needsParts = type === 'deleted' && (hasUnfinishedRollout(before) || isPaused(before));
    const parts = needsParts ? await listParts(history, change) : [];
    const caveat =
      needsParts && parts.length === 0 && hasUnfinishedRollout(before)
        ? 'Its rollout had not finished, and Kubernetes gives all its pods the newest template.'
        : undefined;
    completed.push(caveat === undefined ? change : { caveat, ...change }, ...parts);
  }
  // A part that was orphaned is a change of its own too.
  return [...new Map(completed.toSorted(comparePartsLast).map((change) => [change.key, change])).values()];
}

function comparePartsLast(a: ObjectChange, b: ObjectChange): number {
  return Number(a.partOf !== undefined) - Number(b.partOf !== undefined);
}

/** A rolling update of a DaemonSet replaces every old pod that is not ready, so restoring its pods would not help. */
function listPartResources(workload: JsonObject): string[] {
  if (isKind(workload, 'Deployment.apps')) return ['replicasets'];
  if (isKind(workload, 'StatefulSet.apps')) return ['pods', 'controllerrevisions'];
  return updatesOnDelete(workload) ? ['pods'] : [];
}

function isPart(object: JsonObject, workload: JsonObject): boolean {
  if (isTerminating(object) || !listOwnerUids(object).includes(getMetadata(workload, 'uid'))) return false;
  if (isKind(object, 'Pod')) return getAtPath(object, 'status', 'phase') !== 'Failed';
  if (isKind(object, 'ReplicaSet.apps')) return Number(getAtPath(object, 'spec', 'replicas')) > 0;
  return getMetadata(object, 'name') === getStringAtPath(workload, 'status', 'currentRevision');
}

async function listParts(history: History, workload: ObjectChange): Promise<ObjectChange[]> {
  const { prefix, namespace } = workload.place;
  const resources = listPartResources(workload.before!);
  // The status of the restored version describes the parts as they were when it was written.
  const revision = Math.max(workload.version!.revision, history.period.from);
  const candidates = (
    await listAllKeys(
      history,
      (place) =>
        place.prefix === prefix && place.namespace === namespace && resources.includes(place.resource),
    )
  ).map((ofKey) => ({ ...ofKey, version: findVersionAt(ofKey, revision) }));
  const objects = await readVersions(candidates.map(({ version }) => version));
  return candidates.flatMap(({ key, place, version }): ObjectChange[] => {
    const stored = objects.get(version);
    if (stored?.object === undefined || !isPart(stored.object, workload.before!)) return [];
    const { object: before, unknownFields } = stored;
    return [
      { key, place, type: 'deleted', before, after: undefined, unknownFields, version, partOf: workload.key },
    ];
  });
}
