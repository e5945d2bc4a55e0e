import { BoltFile, BoltPlanner, BoltWriter, memorySource } from '@etcd-kloset/bbolt';
import { writeKeyValue, writeRevisionKey } from '@etcd-kloset/mvcc';

export type Row = readonly [key: Uint8Array, value: Uint8Array];
export type Buckets = Readonly<Record<string, readonly Row[]>>;

/** A row of the `key` bucket. */
export interface Write {
  readonly main: number;
  readonly sub?: number;
  readonly key: string;
  /** Undefined for a deletion. */
  readonly value: string | Uint8Array | undefined;
  readonly lease?: bigint;
}

/** The buckets of an etcd database other than `key`, with minimal content. */
export const OTHER_BUCKETS: Buckets = {
  alarm: [],
  auth: [[Buffer.from('authRevision'), Buffer.alloc(8)]],
  cluster: [[Buffer.from('clusterVersion'), Buffer.from('3.6.0')]],
  lease: [[Buffer.alloc(8, 1), Buffer.from('\x08\x01\x10\x02')]],
  members: [[Buffer.from('8e9e05c52164694d'), Buffer.from('{"name":"m1"}')]],
  meta: [
    [Buffer.from('consistent_index'), Buffer.alloc(8, 7)],
    [Buffer.from('finishedCompactRev'), encodeRow({ main: 4, key: '', value: '' })[0]],
    [Buffer.from('scheduledCompactRev'), encodeRow({ main: 5, key: '', value: '' })[0]],
    [Buffer.from('storageVersion'), Buffer.from('3.6.0')],
  ],
};

/** Encodes a write as the row that etcd would store. */
export function encodeRow({ main, sub = 0, key, value, lease = 0n }: Write): Row {
  const revisionKey = Buffer.allocUnsafe(18);
  const revisionKeyLength = writeRevisionKey(revisionKey, 0, main, sub, value === undefined);
  const putRevision = value === undefined ? 0 : main;
  const numericFields = {
    createRevision: putRevision,
    modRevision: putRevision,
    version: putRevision === 0 ? 0 : 1,
    lease,
  };
  const keyBytes = Buffer.from(key);
  const valueBytes = Buffer.from(value ?? '');
  const keyValueBuffer = Buffer.allocUnsafe(64 + keyBytes.length + valueBytes.length);
  return [
    revisionKey.subarray(0, revisionKeyLength),
    keyValueBuffer.subarray(0, writeKeyValue(keyValueBuffer, 0, keyBytes, numericFields, valueBytes)),
  ];
}

/** Builds a compact bbolt file. Each bucket's sequence number is its position. */
export function buildBboltFile(buckets: Buckets, pageSize = 4096): Buffer {
  const sortedBuckets = Object.entries(buckets)
    .map(([name, rows]) => [Buffer.from(name), rows] as const)
    .sort(([a], [b]) => a.compare(b));
  const planner = new BoltPlanner({ pageSize });
  sortedBuckets.forEach(([name, rows], i) => {
    planner.startBucket(name, BigInt(i));
    for (const [key, value] of rows) planner.addRow(key.length, value.length);
  });
  const parts: Buffer[] = [];
  const writer = new BoltWriter(planner.finish(), (bytes) => parts.push(Buffer.from(bytes)));
  for (const [name, rows] of sortedBuckets) {
    writer.startBucket(name);
    for (const [key, value] of rows) writer.writeRow(key, value);
  }
  writer.finish();
  return Buffer.concat(parts);
}

/** Builds an etcd database file that contains the writes. */
export function buildEtcdFile(
  writes: readonly Write[],
  pageSize?: number,
  otherBuckets: Buckets = OTHER_BUCKETS,
): Buffer {
  return buildBboltFile({ ...otherBuckets, key: writes.map(encodeRow) }, pageSize);
}

/** Reads all buckets and rows with a plain tree walk. @throws BoltError */
export function readAllBucketsAndRows(
  file: Uint8Array,
): { name: string; sequence: bigint; rows: readonly Row[] }[] {
  return Array.from(BoltFile.open(memorySource(file)).buckets(), (bucket) => ({
    name: Buffer.from(bucket.name).toString('latin1'),
    sequence: bucket.sequence,
    rows: Array.from(bucket.rows(), ({ key, value }) => [Buffer.from(key), Buffer.from(value)] as const),
  }));
}

/** Overwrites the header of a page with the given fields, which need not be consistent. */
export function writePageHeader(
  file: Buffer,
  page: number,
  pageSize: number,
  header: { readonly id?: number; readonly flags: number; readonly count: number; readonly overflow: number },
): void {
  const pageOffset = page * pageSize;
  file.writeBigUInt64LE(BigInt(header.id ?? page), pageOffset);
  file.writeUInt16LE(header.flags, pageOffset + 8);
  file.writeUInt16LE(header.count, pageOffset + 10);
  file.writeUInt32LE(header.overflow, pageOffset + 12);
}
