import { type NeededObject } from '../format/snapshot-map.ts';

/** A compact index of which snapshots need which objects. Thousands of records name the same chunks. */
export interface NeededObjectIndex {
  /**
   * Adds a snapshot. Call it oldest snapshot first.
   * @returns the objects whose size differs from that in an older record
   */
  addAndFindSizeConflicts(snapshot: string, needs: readonly NeededObject[]): NeededObject[];
  /** All needed objects, without duplicates. */
  readonly all: readonly NeededObject[];
  /** Returns a needed object, with the size from the first record that lists it. */
  get(kind: NeededObject['kind'], digest: string): NeededObject | undefined;
  /** For each needed object that matches `isDamaged`, returns the snapshots that need it, oldest first. */
  findSnapshotsNeeding(
    isDamaged: (object: NeededObject) => boolean,
  ): ReadonlyMap<NeededObject, readonly string[]>;
  /** Whether the snapshot needs any object that matches `isDamaged`. */
  snapshotNeedsAny(snapshot: string, isDamaged: (object: NeededObject) => boolean): boolean;
  /** Returns a predicate for the objects that any of these snapshots needs. */
  createIsNeededPredicate(
    snapshots: Iterable<string>,
  ): (kind: NeededObject['kind'], digest: string) => boolean;
}

export function createNeededObjectIndex(): NeededObjectIndex {
  const indexesByKind = { chunk: new Map<string, number>(), table: new Map<string, number>() };
  const allObjects: NeededObject[] = [];
  const objectsBySnapshot = new Map<string, Uint32Array>();

  const getOrAssignIndex = (object: NeededObject): number => {
    const existingIndex = indexesByKind[object.kind].get(object.digest);
    if (existingIndex !== undefined) return existingIndex;
    indexesByKind[object.kind].set(object.digest, allObjects.length);
    return allObjects.push(object) - 1;
  };
  return {
    all: allObjects,
    addAndFindSizeConflicts(snapshot, needs) {
      objectsBySnapshot.set(snapshot, Uint32Array.from(needs, getOrAssignIndex));
      return needs.filter((object) => allObjects[getOrAssignIndex(object)]!.size !== object.size);
    },
    get(kind, digest) {
      const objectIndex = indexesByKind[kind].get(digest);
      return objectIndex === undefined ? undefined : allObjects[objectIndex];
    },
    findSnapshotsNeeding(isDamaged) {
      const damagedObjects = allObjects.map((object) =>
        isDamaged(object) ? { object, by: new Set<string>() } : undefined,
      );
      for (const [snapshot, objects] of objectsBySnapshot) {
        for (const objectIndex of objects) damagedObjects[objectIndex]?.by.add(snapshot);
      }
      return new Map(
        damagedObjects.flatMap((each) => (each === undefined ? [] : [[each.object, [...each.by]]])),
      );
    },
    createIsNeededPredicate(snapshots) {
      const isUsed = new Uint8Array(allObjects.length);
      for (const snapshot of snapshots)
        for (const objectIndex of objectsBySnapshot.get(snapshot) ?? []) isUsed[objectIndex] = 1;
      return (kind, digest) => isUsed[indexesByKind[kind].get(digest) ?? -1] === 1;
    },
    snapshotNeedsAny: (snapshot, isDamaged) =>
      objectsBySnapshot.get(snapshot)?.some((place) => isDamaged(allObjects[place]!)) ?? false,
  };
}
