import { type EtcdClient, EtcdError } from '@etcd-kloset/etcd';
import { findUserKey, TOMBSTONE_KEY_SIZE } from '@etcd-kloset/mvcc';
import { createLimiter } from '@etcd-kloset/timing';
import { type WatchedRow, type WatchedRows } from './watch-events-to-rows.ts';
import { getResourceKind } from './write-activity-counter.ts';

/**
 * The maximum number of pending lease lookups. Further deletions count as ordinary deletions, so that their segment is
 * not delayed.
 */
const MAX_WAITING = 10_000;
const REQUESTS_AT_ONCE = 4;

/** Recognises the deletions that the end of a lease causes. A watch reports them like any other, so etcd is asked for the deleted key. */
export class EndedLeases {
  readonly #client: Pick<EtcdClient, 'readKeys'>;
  readonly #limitConcurrency = createLimiter(REQUESTS_AT_ONCE);
  #pendingLookupCount = 0;
  /** Counts failed lease lookups, so that the requests that were already waiting can be dropped after a failure. */
  #failedLookupCount = 0;

  constructor(client: Pick<EtcdClient, 'readKeys'>) {
    this.#client = client;
  }

  /**
   * Whether a revision only deleted keys of one lease. Kubernetes attaches leases only to kinds whose deletion is
   * routine anyway, so etcd is not asked about Kubernetes keys.
   */
  detectLeaseEndDeletion({ revision, rows }: WatchedRows): Promise<boolean> | undefined {
    if (this.#pendingLookupCount >= MAX_WAITING || rows.some(({ key }) => key.length !== TOMBSTONE_KEY_SIZE))
      return undefined;
    const firstAndLastKeys = [...new Set([rows[0]!, rows.at(-1)!])].map(copyUserKey);
    if (firstAndLastKeys.some((key) => key.length === 0 || getResourceKind(key) !== '')) return undefined;
    const failureCountAtEnqueue = this.#failedLookupCount;
    this.#pendingLookupCount++;
    return this.#limitConcurrency(
      async () =>
        failureCountAtEnqueue === this.#failedLookupCount &&
        this.#keysHaveSameLease(firstAndLastKeys, revision - 1n),
    ).finally(() => this.#pendingLookupCount--);
  }

  async #keysHaveSameLease(keys: readonly Uint8Array[], revision: bigint): Promise<boolean> {
    const leaseIds = new Set<bigint>();
    try {
      for (const key of keys)
        leaseIds.add((await this.#client.readKeys({ key, revision })).keys[0]?.lease ?? 0n);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.code !== 'etcd.compacted') this.#failedLookupCount++;
      return false;
    }
    return leaseIds.size === 1 && !leaseIds.has(0n);
  }
}

function copyUserKey({ value }: WatchedRow): Uint8Array {
  const keyBounds = { keyStart: 0, keyEnd: 0 };
  findUserKey(value, 0, value.length, keyBounds);
  return Uint8Array.from(value.subarray(keyBounds.keyStart, keyBounds.keyEnd));
}
