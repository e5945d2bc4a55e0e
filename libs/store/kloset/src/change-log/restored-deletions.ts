/* Decides whether the plain keys of a mass deletion exist again. In doubt they do not, and an operator acknowledges the deletion. */
import { areNested } from './folder-losses.ts';
import { decodeKeyGroups, SAMPLE_SIZE } from './key-groups.ts';
import { hasFolders, LEASED_KEYS } from './routine-deletions.ts';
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
}

/** Whether at some time as many keys existed again as before, and these included a sample of the deleted keys. */
export function isDeletionRestored(
  byMinute: ReadonlyMap<number, readonly SegmentActivity[]>,
  scope: DeletionScope,
): boolean {
  const { firstMinute, lastMinute, revisionBefore, folders } = scope;
  /** Undefined until a key of the folders has changed. */
  let missingCount: number | undefined;
  /** When each sampled key was last deleted, and last created. */
  const [deletedAt, createdAt] = [new Map<number, number>(), new Map<number, number>()];
  /** The revisions that deleted keys from before the deletion. Newer keys that went with them are lost too. */
  const lossRevisions = new Set<number>();
  let firstCreation = Infinity;
  const isAffected = ({ name }: { readonly name: string }): boolean =>
    folders.some((folder) => areNested(folder, name));
  const isLater = ([revision]: readonly [number, number]): boolean => revision > revisionBefore;
  const hasSampledKeys = (): boolean =>
    [...deletedAt]
      .sort(([a], [b]) => a - b)
      .slice(0, COMPARED_KEYS)
      .every(([checksum, revision]) => (createdAt.get(checksum) ?? 0) > revision);

  for (let minute = firstMinute; minute <= lastMinute + MAX_MINUTES; minute++) {
    const entries = byMinute.get(minute) ?? [];
    const isDeleting = minute <= lastMinute;
    for (const entry of entries
      .filter(hasFolders)
      .sort((a, b) => +(a.kind === LEASED_KEYS) - +(b.kind === LEASED_KEYS))) {
      const isCounted = entry.kind !== LEASED_KEYS;
      if (isDeleting && isCounted && entry.deleted > 0 && entry.groups === undefined) return false;
      const groups = decodeKeyGroups({ groups: entry.groups?.filter(isAffected) });
      for (const [revision, checksum] of groups.flatMap(({ created }) => created).filter(isLater))
        createdAt.set(checksum, revision);
      for (const [revision, checksum] of groups.flatMap(({ deleted }) => deleted))
        if ((createdAt.get(checksum) ?? Infinity) > revision) lossRevisions.add(revision);
      for (const { changes, leased, deleted } of groups) {
        if (isDeleting && changes.some(isLater)) missingCount ??= 0;
        if (missingCount === undefined) continue;
        // A write-back skips leased keys, so they are not missing. But the end of a lease may undo a counted creation.
        for (const [revision, change] of changes.filter(isLater)) {
          if (change > 0) firstCreation = Math.min(firstCreation, revision);
          if (isCounted || revision > firstCreation) missingCount -= change;
        }
        for (const [, change] of leased.filter(isLater)) missingCount += change;
        for (const [revision, checksum] of deleted.filter(isLater)) {
          if (deletedAt.has(checksum) || (isDeleting && isCounted && lossRevisions.has(revision)))
            deletedAt.set(checksum, Math.max(revision, deletedAt.get(checksum) ?? 0));
        }
      }
    }
    if (minute >= lastMinute && entries.length > 0 && (missingCount ?? 1) <= 0 && hasSampledKeys())
      return true;
  }
  return false;
}
