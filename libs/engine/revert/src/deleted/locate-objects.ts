/* Finds the restore points from which lost objects can be read. */
import { chooseBaseSnapshot } from '@etcd-kloset/catalog';
import { type History } from '../incident/history.ts';
import { type LostObject } from '../incident/lost-objects.ts';

export interface LocatedObject extends Omit<LostObject, 'version'> {
  /** At this revision of this snapshot, the object has the version that `revert` restores. */
  readonly snapshot: string;
  readonly revision: number;
  /** It tells the object from others of the same name. */
  readonly createRevision: number;
  /** If the backup has not seen the object go, the revision at which the deletion of its namespace or owner began. */
  readonly deletedRevision: number;
  readonly deletedAt: Date;
  readonly isTimeExact: boolean;
}

/** Opening a restore point is expensive, so the objects share as few of them as possible. */
export function locateObjects(
  { keys, gaps, extent, period }: History,
  objects: readonly LostObject[],
): LocatedObject[] {
  const lostKeys = new Set(objects.map(({ key }) => key));
  const versionsByKey = new Map(
    keys.filter(({ key }) => lostKeys.has(key)).map(({ key, versions }) => [key, versions]),
  );
  const lifetimes = objects
    .map((object) => {
      const later =
        versionsByKey.get(object.key)?.filter(({ revision }) => revision > object.version.revision) ?? [];
      const next = later[0]?.revision ?? extent.to + 1;
      const end = gaps.find(({ from, to }) => from < next && next <= to)?.from ?? next - 1;
      return {
        object,
        end,
        deletion: (later.find(({ value }) => value === undefined) ?? later[0])?.revision,
      };
    })
    .sort((a, b) => a.end - b.end);
  const firstDeletion = lifetimes.find(({ deletion }) => deletion !== undefined)?.deletion ?? period.to;
  let revision = -Infinity;
  return lifetimes.map(
    ({ object: { key, place, version, caveat }, end, deletion: deletedRevision = firstDeletion }) => {
      if (version.revision > revision) revision = end;
      // A snapshot that also has the deletion needs no change log to reach it.
      const later =
        chooseBaseSnapshot(period.ranges, deletedRevision) ?? chooseBaseSnapshot(period.ranges, revision)!;
      const base =
        later.compactRevision <= revision ? later : (chooseBaseSnapshot(period.ranges, revision) ?? later);
      return {
        key,
        place,
        caveat,
        snapshot: base.id,
        revision,
        createRevision: version.value!.entry.createRevision,
        deletedRevision,
        deletedAt: period.findWriteTime(deletedRevision),
        isTimeExact: period.isTimeExact(deletedRevision),
      };
    },
  );
}
