import { type PlainBucket, type PlainBucketRow, type SnapshotSummary } from '@etcd-kloset/kloset';
import { crc32c, REVISION_KEY_SIZE, StatusHash, writeRevisionKey } from '@etcd-kloset/mvcc';
import { buildLeaseRow } from '@etcd-kloset/restore';

/*
 * An incremental snapshot cannot read the buckets other than `key`, because etcd's API does not expose them. It reuses its
 * parent's buckets of members and users, and rebuilds `meta` and `lease`. For that, each snapshot records a "basis": the
 * rows of `meta`, which are not secret, and the CRCs of the reusable buckets, from which the status hash can be computed.
 */

export type Basis = NonNullable<SnapshotSummary['basis']>;

const META = 'meta';
const LEASE = 'lease';

/** Whether an incremental snapshot rebuilds this bucket instead of reusing its parent's. */
export function isLeaseOrMetaBucket({ name }: Pick<PlainBucket, 'name'>): boolean {
  return [META, LEASE].includes(toLatin1(name));
}

/** @param buckets all buckets except `key` */
export function buildIncrementalBasis(buckets: readonly PlainBucket[]): Basis {
  const metaRows = buckets.find(({ name }) => toLatin1(name) === META)?.rows ?? [];
  return {
    crcs: Object.fromEntries(
      buckets
        .filter((each) => !isLeaseOrMetaBucket(each))
        .map(({ name, rows }) => [
          toLatin1(name),
          rows.reduce((crc, { key, value }) => crc32c(value, crc32c(key, crc)), 0),
        ]),
    ),
    meta: metaRows.map(({ key, value }) => [toHex(key), toHex(value)]),
  };
}

/** Rebuilds the buckets `lease` and `meta`, in that order. */
export function rebuildLeaseAndMetaBuckets(
  { basis, buckets }: { readonly basis: Basis; readonly buckets: SnapshotSummary['buckets'] },
  compactRevision: number,
  leases: ReadonlyMap<bigint, number>,
): PlainBucket[] {
  const findBucketSequence = (bucketName: string): bigint =>
    BigInt(buckets.find(({ name }) => name === bucketName)?.sequence ?? '0');
  return [
    {
      name: Buffer.from(LEASE),
      sequence: findBucketSequence(LEASE),
      rows: sortByKey(Array.from(leases, ([id, ttl]) => buildLeaseRow(id, ttl))),
    },
    {
      name: Buffer.from(META),
      sequence: findBucketSequence(META),
      rows: buildMetaRows(basis, compactRevision),
    },
  ];
}

/** Returns the rows of `meta` as etcd has them after a compaction (server/storage/schema/bucket.go). */
function buildMetaRows({ meta }: Basis, compactRevision: number): PlainBucketRow[] {
  const hexValueByMetaKey = new Map(
    meta.map(([key, value]) => [Buffer.from(key, 'hex').toString('latin1'), value]),
  );
  if (compactRevision > 0) {
    const compactRevisionBytes = Buffer.alloc(REVISION_KEY_SIZE);
    writeRevisionKey(compactRevisionBytes, 0, compactRevision, 0, false);
    for (const name of ['finishedCompactRev', 'scheduledCompactRev'])
      hexValueByMetaKey.set(name, toHex(compactRevisionBytes));
  }
  return sortByKey(
    Array.from(hexValueByMetaKey, ([key, value]) => ({
      key: Buffer.from(key, 'latin1'),
      value: Buffer.from(value, 'hex'),
    })),
  );
}

/** Totals over the rows of the bucket `key`. */
interface KeyRows {
  readonly rows: number;
  readonly bytes: number;
  readonly crc: number;
}

/** Computes the bucket counts and the status hash of a snapshot that reuses some of its parent's buckets. */
export function summarizeBuckets(
  parent: { readonly basis: Basis; readonly buckets: SnapshotSummary['buckets'] },
  rebuiltBuckets: readonly PlainBucket[],
  keyBucketTotals: KeyRows,
): Pick<SnapshotSummary, 'buckets' | 'statusHash'> {
  const statusHasher = new StatusHash();
  const bucketSummaries = parent.buckets.map((parentBucket) => {
    const { name, sequence } = parentBucket;
    statusHasher.addBucket(Buffer.from(name, 'latin1'));
    const rows = rebuiltBuckets.find((each) => toLatin1(each.name) === name)?.rows;
    if (rows !== undefined) {
      for (const row of rows) statusHasher.addRow(row.key, row.value);
      const bytes = rows.reduce((sum, row) => sum + row.key.length + row.value.length, 0);
      return { name, rows: rows.length, bytes, sequence };
    }
    const isKeyBucket = name === 'key';
    const { rows: rowCount, bytes } = isKeyBucket ? keyBucketTotals : parentBucket;
    statusHasher.addRowByCrc(isKeyBucket ? keyBucketTotals.crc : parent.basis.crcs[name]!, bytes);
    return { name, rows: rowCount, bytes, sequence };
  });
  return { buckets: bucketSummaries, statusHash: statusHasher.value() };
}

function sortByKey(rows: readonly PlainBucketRow[]): PlainBucketRow[] {
  return rows.toSorted((a, b) => Buffer.compare(a.key, b.key));
}

function toLatin1(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}

function toHex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}
