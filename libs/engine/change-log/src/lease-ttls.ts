import { type EtcdClient, EtcdError } from '@etcd-kloset/etcd';
import { type SegmentOutline } from '@etcd-kloset/kloset';
import { createEmptyFields, parseCanonicalKeyValue, type RevisionRows } from '@etcd-kloset/mvcc';
import { createLimiter } from '@etcd-kloset/timing';

/** The follower remembers this many leases. If it forgets one, it asks etcd for the TTL again. */
const MAX_REMEMBERED = 10_000;
/** While this many requests are outstanding, the TTL of further leases stays unknown. */
const MAX_OUTSTANDING = 50_000;
const REQUESTS_AT_ONCE = 256;

/** A hexadecimal lease id and its granted TTL in seconds. Undefined if the lease had already ended, or etcd did not answer. */
export type LeaseAnswer = Promise<readonly [id: string, seconds: number] | undefined>;

/** Asks etcd once for the granted TTL of each lease. A watch reports only the lease id. */
export class LeaseRequests {
  readonly #client: EtcdClient;
  readonly #fields = createEmptyFields();
  readonly #requestedLeaseIds = new Set<bigint>();
  readonly #limitConcurrency = createLimiter(REQUESTS_AT_ONCE);
  #pendingRequestCount = 0;
  /** Counts failed requests, so that the waiting ones are dropped after a failure and do not delay their segment. */
  #failureCount = 0;

  constructor(client: EtcdClient) {
    this.#client = client;
  }

  /** Starts a request for each lease that these rows use for the first time. */
  requestTtlsOfNewLeases(rows: RevisionRows): readonly LeaseAnswer[] {
    const ttlPromises: LeaseAnswer[] = [];
    for (const { value } of rows) {
      const leaseId = parseCanonicalKeyValue(value, 0, value.length, this.#fields) ? this.#fields.lease : 0n;
      if (
        leaseId === 0n ||
        this.#requestedLeaseIds.has(leaseId) ||
        this.#pendingRequestCount >= MAX_OUTSTANDING
      )
        continue;
      if (this.#requestedLeaseIds.size >= MAX_REMEMBERED) this.#requestedLeaseIds.clear();
      this.#requestedLeaseIds.add(leaseId);
      ttlPromises.push(this.#fetchGrantedTtl(leaseId));
    }
    return ttlPromises;
  }

  async #fetchGrantedTtl(leaseId: bigint): LeaseAnswer {
    this.#pendingRequestCount++;
    const failureCountAtStart = this.#failureCount;
    try {
      const ttlSeconds = await this.#limitConcurrency(async () => {
        if (this.#failureCount === failureCountAtStart) return this.#client.leaseGrantedTtl(leaseId);
        this.#requestedLeaseIds.delete(leaseId);
        return undefined;
      });
      return ttlSeconds === undefined ? undefined : [leaseId.toString(16), ttlSeconds];
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      this.#failureCount++;
      this.#requestedLeaseIds.delete(leaseId);
      return undefined;
    } finally {
      this.#pendingRequestCount--;
    }
  }
}

/** Returns the recorded TTLs in seconds, by lease id, of the leases that were in use up to a revision. */
export function collectLeaseTtls(
  segments: readonly Pick<SegmentOutline, 'after' | 'leases'>[],
  revision: number,
): ReadonlyMap<bigint, number> {
  const ttlSecondsByLeaseId = new Map<bigint, number>();
  for (const { after, leases = {} } of segments)
    if (after < revision)
      for (const [id, ttlSeconds] of Object.entries(leases))
        ttlSecondsByLeaseId.set(BigInt(`0x${id}`), ttlSeconds);
  return ttlSecondsByLeaseId;
}
