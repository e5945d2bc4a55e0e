import { hash } from 'node:crypto';
import { type KeyEntry, type KeyView, decodeLatin1 } from '../keys/key-view.ts';

/** Selects one key, or all keys with a prefix. */
export interface KeyChoice {
  readonly key: Uint8Array;
  readonly isPrefix: boolean;
}

/** A key in the backup (`backupEntry`) and in the live cluster (`liveEntry`). At least one of the two is defined. */
export interface KeyPair {
  readonly latin1Key: string;
  readonly backupEntry: KeyEntry | undefined;
  readonly liveEntry: KeyEntry | undefined;
}

/** Finds the selected keys in both views, in byte order. It reads no values. */
export async function findSelectedKeysInBothViews(
  snapshotView: KeyView,
  liveView: KeyView,
  keySelectors: readonly KeyChoice[],
  signal?: AbortSignal,
): Promise<KeyPair[]> {
  const entryPairsByKey = new Map<string, KeyPair>();
  for (const keySelector of keySelectors) {
    for await (const entry of iterateSelectedEntries(liveView, keySelector, signal)) {
      entryPairsByKey.set(entry.latin1Key, {
        latin1Key: entry.latin1Key,
        backupEntry: undefined,
        liveEntry: entry,
      });
    }
    for await (const entry of iterateSelectedEntries(snapshotView, keySelector, signal)) {
      entryPairsByKey.set(entry.latin1Key, {
        latin1Key: entry.latin1Key,
        backupEntry: entry,
        liveEntry: entryPairsByKey.get(entry.latin1Key)?.liveEntry,
      });
    }
  }
  return [...entryPairsByKey.values()].sort((a, b) => (a.latin1Key < b.latin1Key ? -1 : 1));
}

async function* iterateSelectedEntries(
  view: KeyView,
  keySelector: KeyChoice,
  signal: AbortSignal | undefined,
) {
  const requestedKey = decodeLatin1(keySelector.key);
  for await (const entryBatch of view.entries({ prefix: keySelector.key, signal })) {
    for (const entry of entryBatch) {
      // An exact match sorts before all longer keys with the same prefix.
      if (!keySelector.isPrefix && entry.latin1Key !== requestedKey) return;
      yield entry;
    }
  }
}

export interface WriteBackPlan {
  /** The keys to write, in order. A key that is not in the backup is deleted. */
  readonly writes: readonly KeyPair[];
  /** The keys that differ from the backup but are left unchanged. */
  readonly left: readonly KeyPair[];
  /**
   * Missing keys that had a lease and are not written. They are usually locks or registrations, which their owner
   * recreates. Written without a lease, a lock would name a dead owner for ever.
   */
  readonly skippedLeased: readonly KeyPair[];
  /** How many keys are already as in the backup. */
  readonly same: number;
  /** The keys that are skipped because another client changed them after an interrupted write-back began. */
  readonly changed: readonly KeyPair[];
}

export interface WriteBackChoices {
  /** Also overwrites existing keys that differ. By default only missing keys are written. */
  readonly overwrite?: boolean | undefined;
  /** Deletes keys that are not in the backup. */
  readonly deleteExtra?: boolean | undefined;
  /** Selects the missing keys that are written although they had a lease. By default all of them are skipped. */
  readonly restoresLeased?: ((key: string) => boolean) | undefined;
  /** Treats every key in the backup as a key without a lease. */
  readonly makePermanent?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Decides which keys to write. A key differs if it has another value, or if it expires on only one side. Another
 * lease alone is no difference, because a running client has then registered the same value again.
 *
 * The function also reads every value that will be written, so that unreadable data is found before the first write.
 */
export async function planWriteBack(
  snapshotView: KeyView,
  liveView: KeyView,
  pairs: readonly KeyPair[],
  {
    overwrite = false,
    deleteExtra = false,
    restoresLeased: shouldRestoreLeasedKey = () => false,
    makePermanent = false,
    signal,
  }: WriteBackChoices = {},
): Promise<WriteBackPlan> {
  // Keys on both sides come first in both reads, so that their indexes match.
  const pairsInBackupAndCluster = pairs.filter(
    (pair) => pair.backupEntry !== undefined && pair.liveEntry !== undefined,
  );
  const pairsMissingFromCluster = pairs.filter(
    (pair) => pair.backupEntry !== undefined && pair.liveEntry === undefined,
  );
  const skippedLeasedPairs = new Set(
    pairsMissingFromCluster.filter(
      (pair) => pair.backupEntry!.lease !== 0n && !shouldRestoreLeasedKey(pair.latin1Key),
    ),
  );
  const pairsToRecreate = pairsMissingFromCluster.filter((pair) => !skippedLeasedPairs.has(pair));
  const liveValueDigests = Buffer.alloc(pairsInBackupAndCluster.length * DIGEST_BYTES);
  const liveEntries = pairsInBackupAndCluster.map((pair) => pair.liveEntry!);
  await liveView.readValues(
    liveEntries,
    (at, value) => void hashValue(value).copy(liveValueDigests, at * DIGEST_BYTES),
    signal,
  );
  const unchangedPairs = new Set<KeyPair>();
  const markPairIfUnchanged = (at: number, value: Uint8Array): void => {
    const pair = pairsInBackupAndCluster[at];
    if (pair === undefined) return;
    const digestOffset = at * DIGEST_BYTES;
    const shouldBePermanent = makePermanent || pair.backupEntry!.lease === 0n;
    if (
      shouldBePermanent === (pair.liveEntry!.lease === 0n) &&
      hashValue(value).equals(liveValueDigests.subarray(digestOffset, digestOffset + DIGEST_BYTES))
    )
      unchangedPairs.add(pair);
  };
  await snapshotView.readValues(
    [...pairsInBackupAndCluster, ...pairsToRecreate].map((pair) => pair.backupEntry!),
    markPairIfUnchanged,
    signal,
  );

  const shouldWrite = (pair: KeyPair): boolean =>
    pair.liveEntry === undefined || (pair.backupEntry === undefined ? deleteExtra : overwrite);
  const differingPairs = pairs.filter((pair) => !unchangedPairs.has(pair) && !skippedLeasedPairs.has(pair));
  return {
    writes: differingPairs.filter(shouldWrite),
    left: differingPairs.filter((pair) => !shouldWrite(pair)),
    skippedLeased: [...skippedLeasedPairs],
    same: unchangedPairs.size,
    changed: [],
  };
}

/**
 * Adjusts the plan of a resumed write-back to skip the keys that other clients have written since it began.
 *
 * @param plannedAtRevision the revision at which the interrupted write-back read the live cluster
 * @param earlierView the cluster at that revision, or at the oldest later revision that is still available
 */
export async function skipChangedKeys(
  plan: WriteBackPlan,
  plannedAtRevision: number,
  earlierView: KeyView,
  keySelectors: readonly KeyChoice[],
  signal?: AbortSignal,
): Promise<WriteBackPlan> {
  const writesByKey = new Map(plan.writes.map((pair) => [pair.latin1Key, pair]));
  const pairsChangedSincePlan = new Set(plan.writes.filter(({ liveEntry }) => liveEntry !== undefined));
  for (const keySelector of keySelectors) {
    for await (const { latin1Key, modRevision } of iterateSelectedEntries(earlierView, keySelector, signal)) {
      const plannedWrite = writesByKey.get(latin1Key);
      if (plannedWrite === undefined) continue;
      if (plannedWrite.liveEntry === undefined) pairsChangedSincePlan.add(plannedWrite);
      else if (plannedWrite.liveEntry.modRevision === modRevision && modRevision <= plannedAtRevision)
        pairsChangedSincePlan.delete(plannedWrite);
    }
  }
  return {
    ...plan,
    writes: plan.writes.filter((pair) => !pairsChangedSincePlan.has(pair)),
    changed: [...pairsChangedSincePlan],
  };
}

const DIGEST_BYTES = 32;

function hashValue(value: Uint8Array): Buffer {
  return hash('sha256', value, 'buffer');
}
