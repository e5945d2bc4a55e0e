/* States how large a store may be after daily maintenance under an unchanged policy. It uses no code of the product. */
import { LOCK_DAYS, type SimulatedStore } from '../world.ts';

/** The number of stored versions, by the name of their folder. */
export type ObjectCounts = ReadonlyMap<string, number>;

/** An extension locks an object for up to nine days more than the period. */
const MAX_LOCK_DAYS = LOCK_DAYS + 9;

/** The backups. Their number varies by a few with the days of the week and of the month. */
const BACKUP_KINDS = ['snapshots', 'chunks', 'tables', 'forgotten', 'followed'];
const MAX_BACKUP_GROWTH = 1.1;
/** Each of the two older monthly snapshots can be incremental, and then needs the tables of up to six earlier days. */
const MAX_INHERITED_TABLES = 2 * 6;

/** These objects take longer than the backups to reach their limits. */
const LIMITS: Readonly<Record<string, number>> = {
  // A check keeps its report and 60 earlier ones.
  reports: 61,
  // Three idle flags, and the list of each daily prune while that is locked.
  doomed: 3 + MAX_LOCK_DAYS,
  // The newest weekly copy, and the earlier ones while they are locked.
  roots: 1 + Math.ceil(MAX_LOCK_DAYS / 7),
  'space-probe': 1,
};

/** The journal is left out, because it keeps its records for longer than a year. */
export function countObjects({ storage }: SimulatedStore): ObjectCounts {
  const byKind = Map.groupBy([...storage.history.values()].flat(), ({ name }) => {
    const [root, clusterOrProbe, folder = clusterOrProbe] = name.split('/');
    return root === 'clusters' ? folder! : root!;
  });
  byKind.delete('journal');
  return new Map(Array.from(byKind, ([kind, { length }]) => [kind, length]));
}

/**
 * Describes each kind of object that has grown too much. Only an operator's decision, such as a policy or a key rotation,
 * may add objects of a kind that is not listed above.
 *
 * @param settled the counts after an earlier period with the same policy and the same amount of data
 */
export function findGrowth(
  current: ObjectCounts,
  settled: ObjectCounts,
  afterLastDecision: ObjectCounts,
): string[] {
  return [...current].flatMap(([kind, count]) => {
    const limit = BACKUP_KINDS.includes(kind)
      ? Math.ceil(MAX_BACKUP_GROWTH * (settled.get(kind) ?? 0)) +
        (kind === 'tables' ? MAX_INHERITED_TABLES : 0)
      : (LIMITS[kind] ?? afterLastDecision.get(kind) ?? 0);
    return count > limit ? `${count} ${kind} instead of at most ${limit}` : [];
  });
}
