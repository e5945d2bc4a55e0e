import { type NeededObject } from '../format/snapshot-map.ts';

/** A compact index of which snapshots need which objects. Thousands of records name the same chunks. */
export interface NeededObjectIndex {
  /**
   * Adds a snapshot. Call it oldest snapshot first.
   * @returns the objects whose size differs from that in an older record
   */
  addAndFindSizeConflicts(snapshotId: string, needs: readonly NeededObject[]): NeededObject[];
  /** All needed objects, without duplicates. */
  readonly all: readonly NeededObject[];
  /** Returns a needed object, with the size from the first record that lists it. */
  get(kind: NeededObject['kind'], digest: string): NeededObject | undefined;
  /** For each needed object that matches `isDamaged`, returns the snapshots that need it, oldest first. */
  findSnapshotsNeeding(
    isDamaged: (object: NeededObject) => boolean,
  ): ReadonlyMap<NeededObject, readonly string[]>;
  /** Whether the snapshot needs any object that matches `isDamaged`. */
  snapshotNeedsAny(snapshotId: string, isDamaged: (object: NeededObject) => boolean): boolean;
  /** Returns a predicate for the objects that any of these snapshots needs. */
  createIsNeededPredicate(
    snapshots: Iterable<string>,
  ): (kind: NeededObject['kind'], digest: string) => boolean;
}

export function createNeededObjectIndex(): NeededObjectIndex {
  const positionsByKindAndDigest = { chunk: new Map<string, number>(), table: new Map<string, number>() };
  const allObjects: NeededObject[] = [];
  const objectIndexesBySnapshot = new Map<string, Uint32Array>();

  const getOrAssignIndex = (object: NeededObject): number => {
    const existingIndex = positionsByKindAndDigest[object.kind].get(object.digest);
    if (existingIndex !== undefined) return existingIndex;
    positionsByKindAndDigest[object.kind].set(object.digest, allObjects.length);
    return allObjects.push(object) - 1;
  };
  return {
    all: allObjects,
    addAndFindSizeConflicts(snapshotId, needs) {
      objectIndexesBySnapshot.set(snapshotId, Uint32Array.from(needs, getOrAssignIndex));
      return needs.filter((object) => allObjects[getOrAssignIndex(object)]!.size !== object.size);
    },
    get(kind, digest) {
      const objectIndex = positionsByKindAndDigest[kind].get(digest);
      return objectIndex === undefined ? undefined : allObjects[objectIndex];
    },
    findSnapshotsNeeding(isDamaged) {
      const dependentsByObjectIndex = allObjects.map((object) =>
        isDamaged(object) ? { object, by: new Set<string>() } : undefined,
      );
      for (const [snapshotId, objectIndexes] of objectIndexesBySnapshot) {
        for (const objectIndex of objectIndexes) dependentsByObjectIndex[objectIndex]?.by.add(snapshotId);
      }
      return new Map(
        dependentsByObjectIndex.flatMap((each) => (each === undefined ? [] : [[each.object, [...each.by]]])),
      );
    },
    createIsNeededPredicate(snapshots) {
      const neededFlagsByObjectIndex = new Uint8Array(allObjects.length);
      for (const snapshotId of snapshots)
        for (const objectIndex of objectIndexesBySnapshot.get(snapshotId) ?? [])
          neededFlagsByObjectIndex[objectIndex] = 1;
      return (kind, digest) =>
        neededFlagsByObjectIndex[positionsByKindAndDigest[kind].get(digest) ?? -1] === 1;
    },
    snapshotNeedsAny: (snapshotId, isDamaged) =>
      objectIndexesBySnapshot.get(snapshotId)?.some((objectIndex) => isDamaged(allObjects[objectIndex]!)) ??
      false,
  };
}
