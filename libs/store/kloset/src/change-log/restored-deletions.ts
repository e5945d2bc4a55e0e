/* Decides whether the keys of a mass deletion exist again. In doubt they do not, and an operator acknowledges the deletion. */
import { areNested } from './folder-losses.ts';
import { decodeKeyGroups, SAMPLE_SIZE } from './key-groups.ts';
import { hasFolders, isRoutinelyDeletedKind, LEASED_KEYS } from './routine-deletions.ts';
import { type SegmentActivity } from './segment-schema.ts';

/** A restore shares its samples with other new keys, so only the lower half of a sample is sure to appear in them. */
const COMPARED_KEYS = SAMPLE_SIZE / 2;
/** A problem is not open for longer than a day, so a later restore changes nothing. */
const MAX_MINUTES = 24 * 60;

interface DeletionScope {
  readonly firstMinute: number;
  readonly lastMinute: number;
  readonly revisionBefore: number;
  readonly folders: readonly string[];
  readonly deletedNamespaces: readonly string[];
  /** The few deletions outside the deleted namespaces are unrelated. */
  readonly isOnlyNamespaces: boolean;
}

/** The keys of one kind in one namespace, or those of all affected folders. */
interface Balance {
  missing: number;
  /** When each sampled key was last deleted. */
  readonly deletedAt: Map<number, number>;
}

/** Whether at some time as many keys existed again as before, and these included a sample of the deleted keys. */
export function isDeletionRestored(
  byMinute: ReadonlyMap<number, readonly SegmentActivity[]>,
  scope: DeletionScope,
): boolean {
  const { firstMinute, lastMinute, revisionBefore, folders, deletedNamespaces, isOnlyNamespaces } = scope;
  const balances = new Map<string, Balance>();
  const createdAt = new Map<number, number>();
  /** The revisions that deleted keys from before the deletion. Newer keys that went with them are lost too. */
  const lossRevisions = new Set<number>();
  let firstCreation = Infinity;
  const isAffected = (entry: SegmentActivity, name: string): boolean =>
    hasFolders(entry)
      ? !isOnlyNamespaces && folders.some((folder) => areNested(folder, name))
      : !isOnlyNamespaces || deletedNamespaces.includes(name);
  const isLater = ([revision]: readonly [number, number]): boolean => revision > revisionBefore;
  const isComplete = ({ missing, deletedAt }: Balance): boolean =>
    missing <= 0 &&
    [...deletedAt]
      .sort(([a], [b]) => a - b)
      .slice(0, COMPARED_KEYS)
      .every(([checksum, revision]) => (createdAt.get(checksum) ?? 0) > revision);

  for (let minute = firstMinute; minute <= lastMinute + MAX_MINUTES; minute++) {
    const entries = byMinute.get(minute) ?? [];
    for (const entry of entries.toSorted((a, b) => +(a.kind === LEASED_KEYS) - +(b.kind === LEASED_KEYS))) {
      const isCounted = !isRoutinelyDeletedKind(entry.kind);
      if (minute <= lastMinute && isCounted && entry.deleted > 0 && entry.groups === undefined) return false;
      const groups = decodeKeyGroups({ groups: entry.groups?.filter(({ name }) => isAffected(entry, name)) });
      for (const [revision, checksum] of groups.flatMap(({ created }) => created).filter(isLater))
        createdAt.set(checksum, revision);
      for (const [revision, checksum] of groups.flatMap(({ deleted }) => deleted))
        if ((createdAt.get(checksum) ?? Infinity) > revision) lossRevisions.add(revision);
      for (const { name, changes, leased, deleted } of groups) {
        // A finalizer can delay the end of a namespace beyond the period of its deletion.
        const isDeleting =
          minute <= lastMinute || (deletedNamespaces.includes(name) && !balances.has(`namespaces ${name}`));
        const id = hasFolders(entry) ? '' : `${entry.kind} ${name}`;
        if (isDeleting && !balances.has(id) && changes.some(isLater))
          balances.set(id, { missing: 0, deletedAt: new Map() });
        const balance = balances.get(id);
        if (balance === undefined) continue;
        // A write-back skips leased keys, so they are not missing. But the end of a lease may undo a counted creation.
        for (const [revision, change] of changes.filter(isLater)) {
          if (change > 0 && hasFolders(entry)) firstCreation = Math.min(firstCreation, revision);
          if (isCounted || revision > firstCreation) balance.missing -= change;
        }
        for (const [, change] of leased.filter(isLater)) balance.missing += change;
        for (const [revision, checksum] of deleted.filter(isLater)) {
          if (balance.deletedAt.has(checksum) || (isDeleting && isCounted && lossRevisions.has(revision)))
            balance.deletedAt.set(checksum, Math.max(revision, balance.deletedAt.get(checksum) ?? 0));
        }
      }
    }
    if (
      minute >= lastMinute &&
      entries.length > 0 &&
      balances.size > 0 &&
      deletedNamespaces.every((name) => balances.has(`namespaces ${name}`)) &&
      [...balances.values()].every(isComplete)
    )
      return true;
  }
  return false;
}
