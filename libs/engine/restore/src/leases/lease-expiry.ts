/*
 * etcd gives every restored lease its full TTL again. A lock that has moved to another client since the restore point would
 * therefore return to its former holder. This file decides which leases have expired, and describes them.
 */
import { formatCount, formatCountWithNoun } from '@etcd-kloset/errors';
import { type PlainBucketRow } from '@etcd-kloset/kloset';
import { KeyMap } from '@etcd-kloset/mvcc';
import { formatDuration } from '@etcd-kloset/timing';
import { decodeLeaseId, decodeLeaseTtl, type GuessedLease } from '../lease-rows.ts';

const MAX_KEYS_NAMED = 10;
/** Kubernetes has leases only for events and for the addresses of its API servers. None of them is a lock. */
const KUBERNETES_KEY = /^(?:\/[^/]+){1,4}\/(?:events|masterleases|peerserverleases)\//;

export interface LeasedKeys {
  readonly count: number;
  /** The first few keys. */
  readonly names: readonly string[];
  readonly maxTtlSeconds: number;
}

export interface LeaseReport {
  readonly expired: LeasedKeys;
  /** Like `expired`, without the keys of Kubernetes, which need no decision. */
  readonly expiredOfApplications: LeasedKeys;
  /** It omits the keys of Kubernetes. */
  readonly unexpired: LeasedKeys;
}

export function computeAgeSeconds(time: Date): number {
  return Math.max(0, Math.floor((Date.now() - time.getTime()) / 1000));
}

/** Finds the leases of a database that would have expired without a renewal, and their keys. */
export class LeaseExpiry {
  readonly #ttlByLease: Map<bigint, number>;
  readonly #ageSeconds: number;
  readonly #leasedKeys = new KeyMap<{ readonly key: string; readonly lease: bigint }>();

  /**
   * @param ageSeconds the time since the restore point
   * @param guessedLeases they count as expired, because a TTL is unknown if its lease ended before it was recorded
   */
  constructor(
    leaseRows: readonly PlainBucketRow[],
    ageSeconds: number,
    guessedLeases: readonly GuessedLease[] = [],
  ) {
    this.#ageSeconds = ageSeconds;
    this.#ttlByLease = new Map(
      leaseRows.map(({ key, value }) => [decodeLeaseId(key), decodeLeaseTtl(value)]),
    );
    for (const { id } of guessedLeases) this.#ttlByLease.set(BigInt(`0x${id}`), 0);
  }

  isLeaseRowExpired({ key }: PlainBucketRow): boolean {
    return this.#isExpired(decodeLeaseId(key));
  }

  /** Must be called for each row, in revision order. A deletion has the lease 0. */
  recordKeyLease(key: Uint8Array, lease: bigint): void {
    if (lease === 0n) this.#leasedKeys.delete(key);
    else this.#leasedKeys.set(key, { key: Buffer.from(key).toString('latin1'), lease });
  }

  *iterateExpiredKeys(): Generator<Buffer> {
    for (const { key, lease } of this.#leasedKeys.values())
      if (this.#isExpired(lease)) yield Buffer.from(key, 'latin1');
  }

  buildReport(isKubernetes: boolean): LeaseReport {
    const { kubernetes = [], other = [] } = Object.groupBy(this.#leasedKeys.values(), ({ key }) =>
      isKubernetes && KUBERNETES_KEY.test(key) ? 'kubernetes' : 'other',
    );
    other.sort((a, b) => (a.key < b.key ? -1 : 1));
    const summarize = (keys: typeof other): LeasedKeys => ({
      count: keys.length,
      names: keys.slice(0, MAX_KEYS_NAMED).map(({ key }) => Buffer.from(key, 'latin1').toString()),
      maxTtlSeconds: keys.reduce((max, { lease }) => Math.max(max, this.#ttlByLease.get(lease) ?? 0), 0),
    });
    return {
      expired: summarize([...other, ...kubernetes].filter(({ lease }) => this.#isExpired(lease))),
      expiredOfApplications: summarize(other.filter(({ lease }) => this.#isExpired(lease))),
      unexpired: summarize(other.filter(({ lease }) => !this.#isExpired(lease))),
    };
  }

  #isExpired(lease: bigint): boolean {
    return (this.#ttlByLease.get(lease) ?? Infinity) <= this.#ageSeconds;
  }
}

/** Returns a text such as `2 keys ("/a", "/b")`. */
export function formatLeasedKeys({ count, names }: LeasedKeys): string {
  const remainder = count > names.length ? ` and ${formatCount(count - names.length)} more` : '';
  return `${formatCountWithNoun(count, 'key')} (${names.map((name) => JSON.stringify(name)).join(', ')}${remainder})`;
}

export function describeEndedLeases(
  report: LeaseReport | undefined,
  howToKeep = 'begin with --keep-leases',
): string[] {
  if (report === undefined) return [];
  const { expiredOfApplications: expired, unexpired } = report;
  return [
    expired.count > 0 &&
      `Leases that would have expired by now are ended, which removes ${formatLeasedKeys(expired)}. To keep them, ${howToKeep}.`,
    unexpired.count > 0 &&
      `The leases of ${formatLeasedKeys(unexpired)} cannot have expired yet, so they are restored. If one is a lock that has moved to another client, start the restore when the restore point is ${formatDuration(unexpired.maxTtlSeconds * 1000)} old.`,
  ].filter((line) => line !== false);
}

/** Warns about expired leases that are restored nevertheless. */
export function listRevivedLeaseWarnings(report: LeaseReport | undefined): string[] {
  if (report === undefined || report.expired.count === 0) return [];
  return [
    `the leases of ${formatLeasedKeys(report.expired)} would have expired by now, but etcd gives them their full TTL again, so an old lock or leader can return. ` +
      '`recover`, `restore --data-dir` and a RestoreRun end such leases. Otherwise, keep the clients stopped until these keys have expired or you have deleted them',
  ];
}
