import {
  type PruneWaitOptions,
  clusterPrefix,
  isObjectError,
  listReusableObjects,
  protectFromPrune,
  markerName,
  MAX_MARKER_BYTES,
  type NeededObject,
  applyReplacementsToNeededObjects,
  parseObjectName,
  putObject,
  readObject,
  readUnverifiedReplacements,
  requireIntactMarker,
  type Replacement,
  findStillLostChunks,
  type Store,
  replaceObject,
} from '@etcd-kloset/kloset';
import { copyObjects, createTargetObjectIndex, type TargetObjects } from './target-objects.ts';

/** The markers with which repairs recorded losses in the source store. */
interface LossMarkers {
  /** The digests of lost objects. */
  readonly replaced: readonly string[];
  /** The ids of snapshots that have permanently lost data. They are copied without it. */
  readonly incomplete: ReadonlySet<string>;
  /** The digests of further objects that the target may have in a corrupt state. */
  readonly suspects?: readonly string[] | undefined;
}

export async function readLossMarkers(
  from: Store,
  cluster: string,
  signal?: AbortSignal,
): Promise<LossMarkers> {
  const listMarkerIds = async (markerKind: 'replaced' | 'incomplete'): Promise<string[]> => {
    const ids: string[] = [];
    for await (const { name } of from.storage.list(`${clusterPrefix(cluster)}${markerKind}/`, { signal })) {
      const { kind, id } = parseObjectName(name);
      if (kind === markerKind) ids.push(id);
    }
    return ids;
  };
  return {
    replaced: await listMarkerIds('replaced'),
    incomplete: new Set(await listMarkerIds('incomplete')),
  };
}

interface RequiredObjects {
  /**
   * The objects that the target must have, with replacement objects in place of those that the source has
   * lost.
   */
  readonly neededObjects: readonly NeededObject[];
  /** The lost objects that have a replacement. */
  readonly replaced: readonly NeededObject[];
  /** Whether the snapshot may be copied without this object if copying the object fails. */
  readonly isDispensable: (need: NeededObject) => boolean;
  /**
   * Whether the snapshot is incomplete in the source, and only a key could tell whether the target has the
   * lost data.
   */
  readonly mayBeIncompleteInTarget: boolean;
}

/**
 * Determines which objects of a snapshot the target must have. The original object is always preferred. A
 * replacement is used only if neither store has the original, and the target keeps its own replacement if
 * that is at least as complete.
 */
export async function findRequiredObjects(
  from: Store,
  to: Store,
  { cluster, snapshot }: { readonly cluster: string; readonly snapshot: string },
  needs: readonly NeededObject[],
  lossMarkers: LossMarkers,
  targetObjects: TargetObjects,
): Promise<RequiredObjects> {
  await targetObjects.verifySuspectObjects(needs);
  const { markers: targetMarkers, snapshots } = targetObjects.listing;
  const isIncompleteInSource = lossMarkers.incomplete.has(snapshot);
  const replacedDigests = new Set(lossMarkers.replaced);
  const mayBeIncompleteInTarget =
    isIncompleteInSource &&
    !snapshots.includes(snapshot) &&
    !needs.some(({ digest }) => replacedDigests.has(digest));
  const missingObjects = needs.filter((need) => !targetObjects.has(need));
  if (missingObjects.length === 0)
    return { neededObjects: needs, replaced: [], isDispensable: () => false, mayBeIncompleteInTarget };

  const sourceCluster = { store: from, id: cluster };
  const sourceReplacementsByDigest = await readUnverifiedReplacements(sourceCluster, undefined, {
    needs: missingObjects,
    replaced: lossMarkers.replaced,
  });
  const targetReplacementsByDigest = await readUnverifiedReplacements({ store: to, id: cluster }, undefined, {
    needs: missingObjects,
    replaced: targetMarkers.replaced,
  });
  const hasEquivalentReplacement = ({ digest }: NeededObject): boolean =>
    sourceReplacementsByDigest.has(digest) &&
    targetReplacementsByDigest.has(digest) &&
    countReplacementRows(targetReplacementsByDigest.get(digest)!) >=
      countReplacementRows(sourceReplacementsByDigest.get(digest)!);
  // If the snapshot is incomplete in both stores, only objects that the source really has can be copied.
  const isIncompleteInTarget = targetMarkers.incomplete.includes(snapshot);
  const lostDigests =
    isIncompleteInSource && isIncompleteInTarget
      ? await findStillLostChunks(
          sourceCluster,
          lossMarkers.replaced,
          missingObjects.flatMap(({ kind, digest }) =>
            kind === 'chunk' && !sourceReplacementsByDigest.has(digest) ? [digest] : [],
          ),
        )
      : new Set();
  const stillNeededObjects = needs.filter(
    (need) => targetObjects.has(need) || !(hasEquivalentReplacement(need) || lostDigests.has(need.digest)),
  );
  return {
    ...applyReplacementsToNeededObjects(stillNeededObjects, sourceReplacementsByDigest),
    isDispensable: ({ digest }) => isIncompleteInSource || targetReplacementsByDigest.has(digest),
    // The target's replacement lacks rows too, so the marker is needed even if no object is copied.
    mayBeIncompleteInTarget:
      mayBeIncompleteInTarget ||
      (isIncompleteInSource && !snapshots.includes(snapshot) && stillNeededObjects.length < needs.length),
  };
}

/** The target's objects, from a listing that is coordinated with its prunes. */
interface TargetListing extends Awaited<ReturnType<typeof listReusableObjects>> {
  readonly targetObjects: TargetObjects;
}

export async function listTargetObjects(
  to: Store,
  cluster: string,
  lossMarkers: LossMarkers,
  options: PruneWaitOptions,
): Promise<TargetListing> {
  const reusableListing = await listReusableObjects({ store: to, id: cluster }, options);
  return {
    ...reusableListing,
    targetObjects: createTargetObjectIndex(to, cluster, reusableListing.listing, lossMarkers),
  };
}

/**
 * Determines which objects of a snapshot the target must have, and protects them from its prunes. If a prune
 * was running, objects may have been deleted, so the target is listed again.
 */
export async function findAndProtectRequiredObjects(
  from: Store,
  to: Store,
  snapshotLocation: { readonly cluster: string; readonly snapshot: string },
  needs: readonly NeededObject[],
  lossMarkers: LossMarkers,
  targetListing: TargetListing,
  options: PruneWaitOptions,
): Promise<TargetListing & { readonly needed: RequiredObjects }> {
  const requiredObjects = await findRequiredObjects(
    from,
    to,
    snapshotLocation,
    needs,
    lossMarkers,
    targetListing.targetObjects,
  );
  const targetCluster = { store: to, id: snapshotLocation.cluster };
  const reusableListing = await protectFromPrune(
    targetCluster,
    targetListing,
    [...needs, ...requiredObjects.neededObjects],
    options,
  );
  if (reusableListing === targetListing) return { ...targetListing, needed: requiredObjects };
  const targetObjects = createTargetObjectIndex(
    to,
    snapshotLocation.cluster,
    reusableListing.listing,
    lossMarkers,
  );
  return {
    ...reusableListing,
    targetObjects,
    needed: await findRequiredObjects(from, to, snapshotLocation, needs, lossMarkers, targetObjects),
  };
}

/** The rows in a replacement chunk. Replacement tables are always complete, so they all compare as equal. */
function countReplacementRows(replacement: Replacement): number {
  return replacement.kind === 'chunk' ? replacement.rows : 0;
}

/**
 * Copies the objects that the target lacks, and the markers that stop a reader from looking for lost objects.
 *
 * @returns the objects that could not be copied and that the snapshot can do without
 */
export async function copyRequiredObjects(
  from: Store,
  to: Store,
  { cluster, snapshot }: { readonly cluster: string; readonly snapshot: string },
  {
    neededObjects,
    replaced: lostObjectsWithReplacement,
    isDispensable,
    mayBeIncompleteInTarget,
  }: RequiredObjects,
  lossMarkers: LossMarkers,
  targetObjects: TargetObjects,
  onCopied: (bytes: number) => void,
): Promise<ReadonlySet<NeededObject>> {
  const missingObjects = neededObjects.filter((need) => !targetObjects.has(need));
  const lostObjects = await copyObjects(
    from,
    to,
    cluster,
    missingObjects,
    targetObjects,
    onCopied,
    isDispensable,
  );
  const { markers: targetMarkers } = targetObjects.listing;
  for (const { digest } of lostObjectsWithReplacement) {
    const name = markerName(cluster, 'replaced', digest);
    // The target's existing marker refers to a less complete replacement object.
    await copyMarker(from, to, name, targetMarkers.replaced.includes(digest) ? tryReplaceMarker : putObject);
  }
  for (const { digest } of lostObjects) {
    const needsMarker = lossMarkers.replaced.includes(digest) && !targetMarkers.replaced.includes(digest);
    if (needsMarker) await copyMarker(from, to, markerName(cluster, 'replaced', digest));
  }
  if (
    lossMarkers.incomplete.has(snapshot) &&
    (mayBeIncompleteInTarget || lostObjects.size + lostObjectsWithReplacement.length > 0)
  )
    await copyMarker(from, to, markerName(cluster, 'incomplete', snapshot));
  return lostObjects;
}

/** If the storage refuses, the old marker stays. */
async function tryReplaceMarker(store: Store, name: string, bytes: Buffer): Promise<void> {
  try {
    await replaceObject(store, name, bytes);
  } catch (error) {
    if (!isObjectError(error) || (await store.storage.stat(name)) === undefined) throw error;
  }
}

/** Copies a marker unchanged. Its signature is valid in every store with the same keys. */
async function copyMarker(
  from: Store,
  to: Store,
  name: string,
  write: (store: Store, name: string, bytes: Buffer) => Promise<unknown> = putObject,
): Promise<void> {
  const bytes = await readObject(from, name, MAX_MARKER_BYTES, (read) => {
    requireIntactMarker(read, name);
    return read;
  });
  await write(to, name, bytes);
}
