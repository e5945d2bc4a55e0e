import { parseIdTime, isMergedObjectId } from '../format/object-names.ts';
import { type KeyRing } from './key-ring.ts';
import { isIndexId } from '../format/change-log-names.ts';

/** How long after a key rotation the writes of operations that were already running are accepted. */
const GRACE_MS = 60 * 60_000;
/**
 * How long a backup that began before a rotation may still commit. Half of the grace period leaves time for
 * its record to arrive.
 */
export const COMMIT_GRACE_MS = GRACE_MS / 2;

/**
 * Classifies a record that arrived after its key epoch had ended:
 * - `after`: its own timestamp is also after the end, so a retired key was used to create it.
 * - `backdated`: its timestamp is before the end. It is either forged or a legitimate copy of an old
 *   snapshot.
 */
export type LateArrival = 'after' | 'backdated';

type Epochs = Pick<KeyRing, 'epochs'>;

/**
 * Whether a time is after the end of a key epoch, allowing for a grace period.
 *
 * @param graceMs Default: one hour
 */
export function arrivedAfterEpochEnd(
  { epochs }: Epochs,
  epoch: number,
  arrivedAt: Date,
  graceMs = GRACE_MS,
): boolean {
  const nextEpoch = epochs.find((each) => each.epoch > epoch);
  return nextEpoch !== undefined && arrivedAt.getTime() > Date.parse(nextEpoch.created) + graceMs;
}

/**
 * Whether an object was written with a retired key. Its storage timestamp shows that, unless the object came with a copy of
 * the store. Only the time that it states itself is left then.
 *
 * @param graceMs Default: one hour
 */
export function usedRetiredKey(
  ring: Epochs,
  epoch: number,
  { statedAt, arrivedAt }: { readonly statedAt: Date; readonly arrivedAt: Date },
  graceMs?: number,
): boolean {
  const isCopy = +arrivedAt <= (ring.epochs.find((each) => each.epoch > epoch)?.copiedUntilMs ?? -Infinity);
  return arrivedAfterEpochEnd(ring, epoch, isCopy && statedAt < arrivedAt ? statedAt : arrivedAt, graceMs);
}

/** Like {@link usedRetiredKey}, for an object of the change log. */
export function isChangeLogObjectRevoked(
  ring: Pick<KeyRing, 'epochs' | 'allowsRetiredKeys'>,
  epoch: number,
  id: string,
  arrivedAt: Date,
): boolean {
  // An index has the end of its period in its name, but is only a cache.
  const statedAt = isIndexId(id) ? arrivedAt : parseIdTime(id);
  return (
    ring.allowsRetiredKeys !== true &&
    usedRetiredKey(ring, epoch, { statedAt, arrivedAt }, isMergedObjectId(id) ? 0 : undefined)
  );
}

/**
 * @param epoch the key epoch of the record
 * @param arrivedAt when it was written, by the store's clock
 * @returns undefined if the record arrived in time
 */
export function classifyRetiredKeyWrite(
  ring: Pick<KeyRing, 'epochs' | 'allowsRetiredKeys'>,
  epoch: number,
  id: string,
  arrivedAt: Date | undefined,
): LateArrival | undefined {
  if (arrivedAt === undefined || ring.allowsRetiredKeys === true) return undefined;
  if (!usedRetiredKey(ring, epoch, { statedAt: parseIdTime(id), arrivedAt })) return undefined;
  return arrivedAfterEpochEnd(ring, epoch, parseIdTime(id)) ? 'after' : 'backdated';
}

interface TimelySnapshots {
  readonly ids: readonly string[];
  /** Whether a snapshot may be selected as the latest snapshot, given its `LateArrival` classification. */
  readonly isEligibleAsLatest: (lateArrival: LateArrival | undefined) => boolean;
  /** A warning for the user, if newer snapshots were excluded. */
  readonly doubt: string | undefined;
}

/**
 * Drops the trailing snapshots that were written with retired keys. If every snapshot was written with retired keys, as
 * in a new copy of an old store, it keeps the snapshots whose timestamps precede the rotation.
 *
 * @param ids sorted
 */
export async function dropTrailingRetiredKeySnapshots(
  ids: readonly string[],
  classify: (id: string) => Promise<LateArrival | undefined>,
): Promise<TimelySnapshots> {
  let indexAfterNewestBackdated = 0;
  for (let keptSnapshotCount = ids.length; keptSnapshotCount > 0; keptSnapshotCount--) {
    const retiredKeyWriteKind = await classify(ids[keptSnapshotCount - 1]!);
    if (retiredKeyWriteKind === undefined)
      return limitEligibleSnapshots(ids, keptSnapshotCount, (each) => each === undefined);
    if (retiredKeyWriteKind === 'backdated') indexAfterNewestBackdated ||= keptSnapshotCount;
  }
  return limitEligibleSnapshots(ids, indexAfterNewestBackdated, (each) => each !== 'after');
}

function limitEligibleSnapshots(
  ids: readonly string[],
  keptSnapshotCount: number,
  isEligible: TimelySnapshots['isEligibleAsLatest'],
): TimelySnapshots {
  const warning =
    keptSnapshotCount === ids.length || keptSnapshotCount === 0
      ? undefined
      : `${ids.at(-1)!} was written with retired keys: the latest snapshot is ${ids[keptSnapshotCount - 1]!}`;
  return { ids: ids.slice(0, keptSnapshotCount), isEligibleAsLatest: isEligible, doubt: warning };
}
