import { type EtcdClient, EtcdError, type WatchedRevision } from '@etcd-kloset/etcd';
import { findUserKey, KeyMap, type RevisionRow } from '@etcd-kloset/mvcc';
import { createLimiter } from '@etcd-kloset/timing';
import { getResourceKind } from './write-activity-counter.ts';

/**
 * The maximum number of pending lease lookups. Further deletions count as ordinary deletions, so that their segment is
 * not delayed.
 */
const MAX_WAITING = 10_000;
const REQUESTS_AT_ONCE = 4;
/** Only this many keys wait to be read with their values, so that a large deletion does not delay its segment. */
const MAX_WAITING_KEYS = 2000;

/** The leases of the keys that one revision deleted. */
export interface DeletedLeases {
  readonly isLeaseEnd: boolean;
  /** The leased keys, if the revision also deleted keys without a lease. */
  readonly leasedKeys?: KeyMap<true>;
}

/** Recognises the deletions that the end of a lease causes. A watch reports them like any other, so etcd is asked for the deleted key. */
export class EndedLeases {
  readonly #client: Pick<EtcdClient, 'readKeys' | 'readIndividualKeys'>;
  readonly #limitConcurrency = createLimiter(REQUESTS_AT_ONCE);
  #pendingLookupCount = 0;
  #pendingKeyCount = 0;
  /** Counts failed lease lookups, so that the requests that were already waiting can be dropped after a failure. */
  #failedLookupCount = 0;

  constructor(client: Pick<EtcdClient, 'readKeys' | 'readIndividualKeys'>) {
    this.#client = client;
  }

  /**
   * Whether a revision only deleted keys of one lease. Kubernetes attaches leases only to kinds whose deletion is
   * routine anyway, so etcd is not asked about Kubernetes keys.
   */
  detectLeaseEndDeletion({ revision, rows }: WatchedRevision): Promise<DeletedLeases> | undefined {
    if (this.#pendingLookupCount >= MAX_WAITING || rows.tombstones.includes(0)) return undefined;
    const firstAndLastKeys = (rows.length === 1 ? [rows.first] : [rows.first, rows.last]).map(copyUserKey);
    if (firstAndLastKeys.some((key) => key.length === 0 || getResourceKind(key) !== '')) return undefined;
    const failureCountAtEnqueue = this.#failedLookupCount;
    const allKeys =
      rows.length > 1 && this.#pendingKeyCount + rows.length <= MAX_WAITING_KEYS
        ? Array.from(rows, copyUserKey)
        : [];
    this.#pendingLookupCount++;
    this.#pendingKeyCount += allKeys.length;
    return this.#limitConcurrency(async () =>
      failureCountAtEnqueue === this.#failedLookupCount
        ? this.#readLeases(firstAndLastKeys, allKeys, revision - 1n)
        : { isLeaseEnd: false },
    ).finally(() => {
      this.#pendingLookupCount--;
      this.#pendingKeyCount -= allKeys.length;
    });
  }

  /** @param allKeys the deleted keys. If this list is empty, only `firstAndLastKeys` are read. */
  async #readLeases(
    firstAndLastKeys: readonly Uint8Array[],
    allKeys: readonly Uint8Array[],
    revision: bigint,
  ): Promise<DeletedLeases> {
    const leaseIds = new Set<bigint>();
    const leasedKeys = new KeyMap<true>();
    try {
      if (allKeys.length === 0)
        for (const key of firstAndLastKeys)
          leaseIds.add((await this.#client.readKeys({ key, revision })).keys[0]?.lease ?? 0n);
      else
        for await (const batch of this.#client.readIndividualKeys(allKeys, revision))
          for (const { key, lease } of batch) {
            leaseIds.add(lease);
            if (lease !== 0n) leasedKeys.set(key, true);
          }
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.code !== 'etcd.compacted') this.#failedLookupCount++;
      return { isLeaseEnd: false };
    }
    if (leaseIds.size > 1 && leaseIds.has(0n)) return { isLeaseEnd: false, leasedKeys };
    return { isLeaseEnd: leaseIds.size === 1 && !leaseIds.has(0n) };
  }
}

function copyUserKey({ value }: RevisionRow): Uint8Array {
  const keyBounds = { keyStart: 0, keyEnd: 0 };
  findUserKey(value, 0, value.length, keyBounds);
  return Uint8Array.from(value.subarray(keyBounds.keyStart, keyBounds.keyEnd));
}
