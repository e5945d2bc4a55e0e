import { hash } from 'node:crypto';
import { type KeyEntry, type KeyView, decodeLatin1 } from '../keys/key-view.ts';

/** Selects one key, or all keys with a prefix. */
export interface KeyChoice {
  readonly key: Uint8Array;
  readonly isPrefix: boolean;
}

/** A key in the backup (`then`) and in the live cluster (`now`). At least one of the two is defined. */
export interface KeyPair {
  readonly latin1: string;
  readonly then: KeyEntry | undefined;
  readonly now: KeyEntry | undefined;
}

/** Finds the selected keys in both views, in byte order. It reads no values. */
export async function findSelectedKeysInBothViews(
  snapshotView: KeyView,
  now: KeyView,
  choices: readonly KeyChoice[],
  signal?: AbortSignal,
): Promise<KeyPair[]> {
  const pairs = new Map<string, KeyPair>();
  for (const choice of choices) {
    for await (const entry of iterateSelectedEntries(now, choice, signal)) {
      pairs.set(entry.latin1, { latin1: entry.latin1, then: undefined, now: entry });
    }
    for await (const entry of iterateSelectedEntries(snapshotView, choice, signal)) {
      pairs.set(entry.latin1, { latin1: entry.latin1, then: entry, now: pairs.get(entry.latin1)?.now });
    }
  }
  return [...pairs.values()].sort((a, b) => (a.latin1 < b.latin1 ? -1 : 1));
}

async function* iterateSelectedEntries(view: KeyView, choice: KeyChoice, signal: AbortSignal | undefined) {
  const requestedKey = decodeLatin1(choice.key);
  for await (const block of view.entries({ prefix: choice.key, signal })) {
    for (const entry of block) {
      // An exact match sorts before all longer keys with the same prefix.
      if (!choice.isPrefix && entry.latin1 !== requestedKey) return;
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
  /** How many keys already have the value in the backup. */
  readonly same: number;
  /** The keys that are skipped because another client changed them after an interrupted write-back began. */
  readonly changed: readonly KeyPair[];
}

export interface WriteBackChoices {
  /** Also overwrites existing keys with a different value. By default only missing keys are written. */
  readonly overwrite?: boolean | undefined;
  /** Deletes keys that are not in the backup. */
  readonly deleteExtra?: boolean | undefined;
  /** Selects the missing keys that are written although they had a lease. By default all of them are skipped. */
  readonly restoresLeased?: ((key: string) => boolean) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Decides which keys to write by comparing values. It also reads every value that will be written, so that
 * unreadable data is found before the first write.
 */
export async function planWriteBack(
  snapshotView: KeyView,
  now: KeyView,
  pairs: readonly KeyPair[],
  { overwrite = false, deleteExtra = false, restoresLeased = () => false, signal }: WriteBackChoices = {},
): Promise<WriteBackPlan> {
  // Keys on both sides come first in both reads, so that their indexes match.
  const commonPairs = pairs.filter((pair) => pair.then !== undefined && pair.now !== undefined);
  const missingPairs = pairs.filter((pair) => pair.then !== undefined && pair.now === undefined);
  const skippedLeased = new Set(
    missingPairs.filter((pair) => pair.then!.lease !== 0n && !restoresLeased(pair.latin1)),
  );
  const deletedPairs = missingPairs.filter((pair) => !skippedLeased.has(pair));
  const digests = Buffer.alloc(commonPairs.length * DIGEST_BYTES);
  const entriesNow = commonPairs.map((pair) => pair.now!);
  await now.read(entriesNow, (at, value) => void hashValue(value).copy(digests, at * DIGEST_BYTES), signal);
  const unchangedPairs = new Set<KeyPair>();
  const compareWithStoredDigest = (at: number, value: Uint8Array): void => {
    const start = at * DIGEST_BYTES;
    if (at < commonPairs.length && hashValue(value).equals(digests.subarray(start, start + DIGEST_BYTES)))
      unchangedPairs.add(commonPairs[at]!);
  };
  await snapshotView.read(
    [...commonPairs, ...deletedPairs].map((pair) => pair.then!),
    compareWithStoredDigest,
    signal,
  );

  const shouldWrite = (pair: KeyPair): boolean =>
    pair.now === undefined || (pair.then === undefined ? deleteExtra : overwrite);
  const pairsToWrite = pairs.filter((pair) => !unchangedPairs.has(pair) && !skippedLeased.has(pair));
  return {
    writes: pairsToWrite.filter(shouldWrite),
    left: pairsToWrite.filter((pair) => !shouldWrite(pair)),
    skippedLeased: [...skippedLeased],
    same: unchangedPairs.size,
    changed: [],
  };
}

/**
 * Adjusts the plan of a resumed write-back to skip the keys that other clients have written since it began.
 *
 * @param lookedAt the revision at which the interrupted write-back read the live cluster
 * @param earlierView the cluster at that revision, or at the oldest later revision that is still available
 */
export async function skipChangedKeys(
  plan: WriteBackPlan,
  lookedAt: number,
  earlierView: KeyView,
  choices: readonly KeyChoice[],
  signal?: AbortSignal,
): Promise<WriteBackPlan> {
  const writesByKey = new Map(plan.writes.map((pair) => [pair.latin1, pair]));
  const changedKeys = new Set(plan.writes.filter(({ now }) => now !== undefined));
  for (const choice of choices) {
    for await (const { latin1: key, modRevision } of iterateSelectedEntries(earlierView, choice, signal)) {
      const pair = writesByKey.get(key);
      if (pair === undefined) continue;
      if (pair.now === undefined) changedKeys.add(pair);
      else if (pair.now.modRevision === modRevision && modRevision <= lookedAt) changedKeys.delete(pair);
    }
  }
  return {
    ...plan,
    writes: plan.writes.filter((pair) => !changedKeys.has(pair)),
    changed: [...changedKeys],
  };
}

/**
 * Whether overwriting this key leaves it attached to a lease that it did not have in the backup. etcd then deletes the
 * restored value when that lease expires.
 */
export function keepsLeaseAttachedSinceBackup({ then, now }: KeyPair): boolean {
  return then !== undefined && now !== undefined && now.lease !== 0n && now.lease !== then.lease;
}

const DIGEST_BYTES = 32;

function hashValue(value: Uint8Array): Buffer {
  return hash('sha256', value, 'buffer');
}
