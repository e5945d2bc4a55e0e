import { readSegmentOutlines } from '../change-log/segment-header-summaries.ts';
import { ignoreObjectError, isObjectError, KlosetStoreError } from '../errors.ts';
import {
  changeLogObjectName,
  getSegmentId,
  isMergedObjectId,
  parseObjectName,
} from '../format/object-names.ts';
import { type Cluster, listClusterObjects } from '../cluster/cluster-folder.ts';
import { putIncompleteMarker, clearIncompleteMarker } from '../damage/snapshot-losses.ts';
import { removeRepairedFromDamageNotes } from '../damage/damage-notes.ts';
import { putLossWitness } from '../check/lost-objects.ts';
import { putObject } from '../store/read-object.ts';
import { recordNoReplacement } from '../damage/replaced-object-markers.ts';
import { recordRevisionsAsLost, putWithCurrentSignature } from './change-log-repair.ts';
import { rejoinIntactSegments, rebuildLockedMergedObject } from './rejoin-segments.ts';
import { rebuildChunk, rebuildTable } from './rebuild-objects.ts';
import { type RepairOptions, type RepairPlan, type RepairResult, type RepairStep } from './repair-types.ts';
import { getMaxObjectBytes, findIntactCopy, isConfirmedDamaged, removeDamagedObject } from './intact-copy.ts';
import { isIndexId } from '../format/change-log-names.ts';
import { replaceObject, deleteUnlessLocked } from '../store/replace-object.ts';
import { readDiscardedObjects } from '../pending-deletion/discarded-objects.ts';
import { announceChange } from '../journal/change-notices.ts';

/**
 * Executes a repair plan step by step. It is safe to interrupt, to repeat, and to run alongside backups and
 * prunes: new objects are named after their content, and an object is deleted only right after it was
 * confirmed to be damaged.
 *
 * @param onStep called before each step
 * @throws the signal's reason, and StorageError if the storage is unavailable. Failures of single objects are
 * in the result
 */
export async function repair(
  { steps, left: unrepairedDamage, notes: remainingDamagePerCluster }: RepairPlan,
  options: Pick<RepairOptions, 'from' | 'signal' | 'now'> = {},
  onStep: (step: RepairStep) => void = () => undefined,
): Promise<RepairResult> {
  const completedSteps: RepairStep[] = [];
  const failedSteps: { step: RepairStep; error: Error }[] = [];
  /** The lost objects that already have a marker. Many snapshots lose the same ones. */
  const digestsMarkedLost = new Set<string>();
  for (const step of steps) {
    options.signal?.throwIfAborted();
    onStep(step);
    try {
      await executeRepairStep(step, options, digestsMarkedLost);
      completedSteps.push(step);
    } catch (error) {
      if (!isObjectError(error)) throw error;
      failedSteps.push({ step, error });
    }
  }
  const failedObjectNames = failedSteps.map(({ step }) => step.object);
  const failedObjectIds = new Set(failedObjectNames.map((object) => parseObjectName(object).id));
  const unrepairedObjectNames = new Set([
    ...failedObjectNames,
    ...unrepairedDamage.map(({ object }) => object),
  ]);
  for (const { cluster, damaged: stillDamagedDigests } of remainingDamagePerCluster) {
    const { notes: damageNoteIds } = await listClusterObjects(cluster);
    if (damageNoteIds.length === 0) continue;
    const unrepairedSegmentDigests = await readSegmentDigestsInObjects(
      cluster,
      new Set([...unrepairedObjectNames, ...(await readDiscardedObjects(cluster))]),
      options.signal,
    );
    if (unrepairedSegmentDigests === undefined) continue;
    const isDamaged = (digest: string): boolean =>
      stillDamagedDigests.has(digest) || failedObjectIds.has(digest) || unrepairedSegmentDigests.has(digest);
    await removeRepairedFromDamageNotes(cluster, damageNoteIds, isDamaged, options.now?.() ?? new Date());
  }
  if (completedSteps.length > 0)
    for (const { cluster } of remainingDamagePerCluster) await announceChange(cluster, 'changed');
  return { done: completedSteps, failed: failedSteps };
}

/**
 * Damage notes name a segment by the digest of its chunk, which the name of its object does not contain.
 *
 * @returns undefined if the change log cannot be read
 */
async function readSegmentDigestsInObjects(
  cluster: Cluster,
  objectNames: ReadonlySet<string>,
  signal: AbortSignal | undefined,
): Promise<Set<string> | undefined> {
  if (objectNames.size === 0) return new Set();
  const segments = await ignoreObjectError(readSegmentOutlines(cluster, new Date(1), signal), signal);
  if (segments === undefined) return undefined;
  return new Set(
    segments
      .filter(({ chunkLocation }) => objectNames.has(changeLogObjectName(cluster.id, chunkLocation.object)))
      .map(({ digest }) => digest),
  );
}

async function executeRepairStep(
  step: RepairStep,
  options: Pick<RepairOptions, 'from' | 'signal' | 'now'>,
  digestsMarkedLost: Set<string>,
): Promise<void> {
  const { cluster, object } = step;
  const now = options.now?.() ?? new Date();
  const digestOrId = parseObjectName(object).id;
  switch (step.do) {
    case 'put back':
      return restoreFromCopy(cluster, object, step.size, options);
    case 'make chunk':
      return rebuildChunk(cluster, digestOrId, step.rebuild, now);
    case 'make table':
      return rebuildTable(cluster, digestOrId, step, now);
    case 'mark incomplete':
      for (const lostDigest of step.loss.objects) {
        if (!digestsMarkedLost.has(lostDigest)) await recordNoReplacement(cluster, lostDigest, now);
        digestsMarkedLost.add(lostDigest);
      }
      return putIncompleteMarker(cluster, step.snapshot, step.loss, step.keys, now);
    case 'mark whole':
      return clearIncompleteMarker(cluster, step.snapshot, now);
    case 'mark lost':
      return recordRevisionsAsLost(cluster, step.revisions, step.next);
    case 'remove':
      if (isMergedObjectId(digestOrId)) {
        if (await rebuildLockedMergedObject(cluster, digestOrId, options.signal)) return;
        await rejoinIntactSegments(cluster, digestOrId, options.signal);
      }
      // Delete a header index without confirming the damage. An index that decrypts may still differ from the segment
      // headers, and nothing depends on it.
      if (isIndexId(digestOrId)) return removeDamagedObject(cluster, object);
      if (!(await isConfirmedDamaged(cluster, object, getMaxObjectBytes(object)))) return;
      await removeDamagedObject(cluster, object);
      // The newest segment would otherwise disappear without a trace.
      if (parseObjectName(object).kind === 'followed' && !isMergedObjectId(digestOrId))
        await putLossWitness(cluster, getSegmentId(digestOrId));
  }
}

/** Reads the intact copy before it replaces the damaged object. The source of the copy is not changed. */
async function restoreFromCopy(
  cluster: Cluster,
  name: string,
  size: number,
  { from: otherStore, signal }: Pick<RepairOptions, 'from' | 'signal'>,
): Promise<void> {
  const isMissing = (await cluster.store.storage.stat(name, { signal })) === undefined;
  const intactCopy = await findIntactCopy(cluster, name, size, isMissing, otherStore, signal);
  if (intactCopy === undefined || intactCopy === 'frozen') {
    throw new KlosetStoreError('object.missing', `the copy of ${name} is no longer available`, {
      advice: 'Run the repair again. It will look for another source of the data.',
      context: { object: name },
    });
  }
  if (!isMissing && !(await isConfirmedDamaged(cluster, name, size))) return;
  const hasNewName =
    parseObjectName(name).kind === 'followed' &&
    (await putWithCurrentSignature(cluster, name, intactCopy.bytes, otherStore));
  // A locked object is replaced even then, because readers might otherwise prefer its corrupt rows.
  if (hasNewName && (isMissing || (await deleteUnlessLocked(cluster.store, name, signal)))) return;
  await (isMissing ? putObject : replaceObject)(cluster.store, name, intactCopy.bytes);
}
