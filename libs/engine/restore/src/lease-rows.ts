import { type PlainBucketRow } from '@etcd-kloset/kloset';
import { KeyMap } from '@etcd-kloset/mvcc';

/** The TTL of a lease that `write-back` grants if the original TTL is unknown. */
export const LEASE_SECONDS = 3600;
/**
 * The TTL of a lease that had ended before etcd was asked for its TTL. The lease must exist, because etcd never deletes a key whose
 * lease is missing. When etcd starts, it raises the TTL to its minimum, by default two seconds.
 */
export const ENDED_LEASE_SECONDS = 1;

const LEASE_BUCKET = Buffer.from('lease');

export function isLeaseBucket(name: Uint8Array): boolean {
  return LEASE_BUCKET.equals(name);
}

/** A lease that had to be recreated without knowing its granted TTL. */
export interface GuessedLease {
  /** The lease id in hexadecimal, as `etcdctl lease` takes it. */
  readonly id: string;
  /** The keys that are attached to the lease, in Latin-1. */
  readonly keys: readonly string[];
}

/** The bucket `lease` for a restore point that differs from its snapshot. */
export interface LeaseRows {
  readonly rows: readonly PlainBucketRow[];
  /** How many leases the snapshot did not have. */
  readonly made: number;
  readonly guessed: readonly GuessedLease[];
}

/** Finds the leases that the keys of a restore point use, and recreates those that the snapshot does not have. */
export class KeyLeases {
  readonly #snapshotRows: readonly PlainBucketRow[];
  readonly #recordedTtls: ReadonlyMap<bigint, number> | undefined;
  readonly #snapshotLeaseIds: ReadonlySet<bigint>;
  readonly #usedLeases = new Set<bigint>();
  /** For each key whose lease the snapshot does not have: that lease, and the key as text. */
  readonly #missingLeaseByKey = new KeyMap<readonly [lease: bigint, key: string]>();

  /** @param recordedTtls the TTL in seconds that the change log recorded for each lease id */
  constructor(snapshotRows: readonly PlainBucketRow[], recordedTtls?: ReadonlyMap<bigint, number>) {
    this.#snapshotRows = snapshotRows;
    this.#recordedTtls = recordedTtls;
    this.#snapshotLeaseIds = new Set(snapshotRows.map(({ key }) => decodeLeaseId(key)));
  }

  /** Must be called for each row, in revision order. */
  recordKeyLease(key: Uint8Array, leaseId: bigint): void {
    if (leaseId !== 0n) this.#usedLeases.add(leaseId);
    if (leaseId === 0n || this.#snapshotLeaseIds.has(leaseId)) this.#missingLeaseByKey.delete(key);
    else this.#missingLeaseByKey.set(key, [leaseId, Buffer.from(key).toString('latin1')]);
  }

  /** @param onlyUsed leaves out the snapshot's leases that none of these keys used */
  buildLeaseRows(onlyUsed: boolean): LeaseRows {
    const rows = this.#snapshotRows.filter(
      ({ key }) => !onlyUsed || this.#usedLeases.has(decodeLeaseId(key)),
    );
    const keyEntriesByMissingLeaseId = Map.groupBy(this.#missingLeaseByKey.values(), ([leaseId]) => leaseId);
    const guessedLeases: GuessedLease[] = [];
    for (const [leaseId, leaseIdAndKeyPairs] of keyEntriesByMissingLeaseId) {
      const keys = leaseIdAndKeyPairs.map(([, key]) => key);
      const recordedTtl = this.#recordedTtls?.get(leaseId);
      if (recordedTtl === undefined) guessedLeases.push({ id: leaseId.toString(16).padStart(16, '0'), keys });
      rows.push(buildLeaseRow(leaseId, recordedTtl ?? ENDED_LEASE_SECONDS));
    }
    return {
      rows: rows.sort((a, b) => Buffer.compare(a.key, b.key)),
      made: keyEntriesByMissingLeaseId.size,
      guessed: guessedLeases,
    };
  }
}

/** Encodes a row of etcd's bucket `lease`. */
export function buildLeaseRow(leaseId: bigint, seconds: number): PlainBucketRow {
  return { key: encodeLeaseKey(leaseId), value: encodeLeaseValue(leaseId, seconds) };
}

/** etcd's key for a lease is its id in big-endian order (server/lease/lessor.go). */
function encodeLeaseKey(leaseId: bigint): Buffer {
  const key = Buffer.alloc(8);
  key.writeBigUInt64BE(leaseId);
  return key;
}

export function decodeLeaseId(key: Uint8Array): bigint {
  return BigInt(`0x0${Buffer.from(key).toString('hex')}`);
}

/** Encodes the protobuf message leasepb.Lease. Field 1 is the ID and field 2 is the TTL, both as varints. */
function encodeLeaseValue(leaseId: bigint, seconds: number): Buffer {
  return Buffer.from([0x08, ...encodeVarint(leaseId), 0x10, ...encodeVarint(BigInt(seconds))]);
}

/** Reads the granted TTL in seconds from a leasepb.Lease, all of whose fields are varints. */
export function decodeLeaseTtl(value: Uint8Array): number {
  for (let offset = 0; offset < value.length;) {
    const tag = value[offset++];
    let field = 0;
    for (let factor = 1, byte = 0x80; byte >= 0x80; factor *= 128) {
      byte = value[offset++] ?? 0;
      field += (byte & 0x7f) * factor;
    }
    if (tag === 0x10) return field;
  }
  return 0;
}

function encodeVarint(value: bigint): number[] {
  const bytes: number[] = [];
  let remainingBits = value;
  for (; remainingBits > 0x7fn; remainingBits >>= 7n) bytes.push(Number(remainingBits & 0x7fn) | 0x80);
  return [...bytes, Number(remainingBits)];
}
