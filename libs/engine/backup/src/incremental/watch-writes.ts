import { type EtcdClient, EtcdError } from '@etcd-kloset/etcd';
import { findUserKey, KeyMap, TOMBSTONE_KEY_SIZE } from '@etcd-kloset/mvcc';
import { detectWatchGaps } from '@etcd-kloset/change-log';
import { FullSnapshotNeeded } from './fallback-errors.ts';
import { type SpooledRows } from './spooled-rows.ts';

/** The maximum number of changed keys in an incremental snapshot. Beyond it, a full snapshot is just as fast. */
const MAX_KEYS = 1_000_000;
/** The timeout for the watch, which normally catches up within seconds. */
const WATCH_TIMEOUT_MS = 60_000;

const DELETED = -1;

/** The writes that a watch has delivered. */
export interface Written {
  /** The log positions of the rows, in revision order. */
  readonly places: readonly number[];
  /**
   * For each key, the position of its last row, or `DELETED`. A collision of key hashes would show up as a
   * HashKV mismatch.
   */
  readonly keys: KeyMap<number>;
}

/**
 * Watches the revisions from `after` (exclusive) to `to`, which the cluster has already reached, and spools
 * their rows.
 * @param maxBytes the limit for the total size of the rows
 * @throws FullSnapshotNeeded; EtcdError `etcd.compacted`; the signal's reason
 */
export async function watchAndSpoolWrites(
  client: Pick<EtcdClient, 'watch'>,
  { after, to }: { readonly after: number; readonly to: number },
  spooledRows: SpooledRows,
  maxBytes: number,
  signal: AbortSignal,
): Promise<Written> {
  const writtenRowIndexes = { places: [] as number[], keys: new KeyMap<number>() };
  if (after >= to) return writtenRowIndexes;
  const timeoutSignal = AbortSignal.timeout(WATCH_TIMEOUT_MS);
  const startRevision = BigInt(after + 1);
  const watchStream = client.watch({ from: startRevision, signal: AbortSignal.any([signal, timeoutSignal]) });
  const keyBounds = { keyStart: 0, keyEnd: 0 };
  try {
    for await (const { revision, rows, gap } of detectWatchGaps(watchStream, startRevision)) {
      if (gap !== undefined)
        throw new FullSnapshotNeeded(`the watch skipped writes after revision ${gap.after}`);
      for (const { key, value } of rows) {
        findUserKey(value, 0, value.length, keyBounds);
        const rowIndex = spooledRows.add(key, value);
        writtenRowIndexes.places.push(rowIndex);
        const isDeletion = key.length === TOMBSTONE_KEY_SIZE;
        writtenRowIndexes.keys.set(
          value.subarray(keyBounds.keyStart, keyBounds.keyEnd),
          isDeletion ? DELETED : rowIndex,
        );
      }
      if (spooledRows.bytes > maxBytes || writtenRowIndexes.keys.size > MAX_KEYS) throw tooManyChangesError();
      if (rows.length > 0 && revision === BigInt(to)) break;
    }
  } catch (error) {
    signal.throwIfAborted();
    if (timeoutSignal.aborted) throw new FullSnapshotNeeded('the watch did not catch up within a minute');
    if (error instanceof EtcdError && error.code === 'etcd.too-far-behind') throw tooManyChangesError();
    throw error;
  }
  return writtenRowIndexes;
}

export function tooManyChangesError(): FullSnapshotNeeded {
  return new FullSnapshotNeeded('so much has changed that a full snapshot is cheaper', { isRoutine: true });
}
