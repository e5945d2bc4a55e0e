import { type NeededObject } from '../format/snapshot-map.ts';

/** A compact index of which snapshots need which objects. Thousands of records name the same chunks. */
export interface NeededObjectIndex {
  /**
   * Adds a snapshot. Call it oldest snapshot first.
   * @returns the objects whose size differs from that in an older record
   */
  add(snapshot: string, needs: readonly NeededObject[]): NeededObject[];
  /** Every needed object once. */
  readonly all: readonly NeededObject[];
  /** Returns a needed object, with the size from the first record that lists it. */
  get(kind: NeededObject['kind'], digest: string): NeededObject | undefined;
  /** For each needed object that matches `isDamaged`, returns the snapshots that need it, oldest first. */
  neededBy(isDamaged: (object: NeededObject) => boolean): ReadonlyMap<NeededObject, readonly string[]>;
  /** Whether the snapshot needs any object that matches `isDamaged`. */
  needsAny(snapshot: string, isDamaged: (object: NeededObject) => boolean): boolean;
  /** Returns a predicate for the objects that any of these snapshots needs. */
  usedBy(snapshots: Iterable<string>): (kind: NeededObject['kind'], digest: string) => boolean;
}

export function createNeededObjectIndex(): NeededObjectIndex {
  const places = { chunk: new Map<string, number>(), table: new Map<string, number>() };
  const all: NeededObject[] = [];
  const bySnapshot = new Map<string, Uint32Array>();

  const indexOf = (object: NeededObject): number => {
    const knownPlace = places[object.kind].get(object.digest);
    if (knownPlace !== undefined) return knownPlace;
    places[object.kind].set(object.digest, all.length);
    return all.push(object) - 1;
  };
  return {
    all,
    add(snapshot, needs) {
      bySnapshot.set(snapshot, Uint32Array.from(needs, indexOf));
      return needs.filter((object) => all[indexOf(object)]!.size !== object.size);
    },
    get(kind, digest) {
      const place = places[kind].get(digest);
      return place === undefined ? undefined : all[place];
    },
    neededBy(isDamaged) {
      const damaged = all.map((object) =>
        isDamaged(object) ? { object, by: new Set<string>() } : undefined,
      );
      for (const [snapshot, objects] of bySnapshot) {
        for (const place of objects) damaged[place]?.by.add(snapshot);
      }
      return new Map(damaged.flatMap((each) => (each === undefined ? [] : [[each.object, [...each.by]]])));
    },
    usedBy(snapshots) {
      const isUsed = new Uint8Array(all.length);
      for (const snapshot of snapshots) for (const place of bySnapshot.get(snapshot) ?? []) isUsed[place] = 1;
      return (kind, digest) => isUsed[places[kind].get(digest) ?? -1] === 1;
    },
    needsAny: (snapshot, isDamaged) =>
      bySnapshot.get(snapshot)?.some((place) => isDamaged(all[place]!)) ?? false,
  };
}
