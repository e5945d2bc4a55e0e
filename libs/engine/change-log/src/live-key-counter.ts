import { type EtcdClient, EtcdError } from '@etcd-kloset/etcd';
import { createEmptyFields, parseCanonicalKeyValue, TOMBSTONE_KEY_SIZE } from '@etcd-kloset/mvcc';
import { type WatchedRows } from './watch-events-to-rows.ts';

/** Takes the revisions of a watch in order, and returns the number of live keys after each, if it is known. */
type LiveKeyCounter = (revision: WatchedRows) => number | undefined;

/** Asks etcd once for its number of keys. The watch then shows every creation and deletion. It never fails because of etcd. */
export async function startLiveKeyCounter(
  client: Pick<EtcdClient, 'countKeys'>,
  firstWatchedRevision: bigint,
): Promise<LiveKeyCounter> {
  // A watch can begin at the compacted revision, and the revision before it cannot be read then.
  for (const revision of [firstWatchedRevision - 1n, firstWatchedRevision].filter((each) => each > 0n)) {
    try {
      return countFrom(revision, await client.countKeys(revision));
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.code !== 'etcd.compacted') break;
    }
  }
  return () => undefined;
}

function countFrom(countedRevision: bigint, initialCount: number): LiveKeyCounter {
  const fields = createEmptyFields();
  let count = initialCount;
  return ({ revision, rows }) => {
    for (const { key, value } of revision > countedRevision ? rows : []) {
      if (key.length === TOMBSTONE_KEY_SIZE) count--;
      // A row with unknown fields, from a newer etcd, may be a creation or an update.
      else if (!parseCanonicalKeyValue(value, 0, value.length, fields)) count = NaN;
      else if (fields.version === 1) count++;
    }
    return count >= 0 ? count : undefined;
  };
}
