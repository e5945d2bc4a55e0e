import { hash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { BoltPlanner, BoltWriter } from '@etcd-kloset/bbolt';
import { writeKeyValue, writeRevisionKey } from '@etcd-kloset/mvcc';

/** A row of the `key` bucket: one write in a transaction of its own. */
export interface EtcdWrite {
  /** The main revision. The first write in etcd has revision 2. */
  readonly revision: number;
  readonly key: string;
  /** Undefined for a deletion. */
  readonly value: Uint8Array | undefined;
  /** The raw row value, for encodings that etcd itself would not write. */
  readonly message?: Uint8Array;
}

type Row = readonly [key: Uint8Array, value: Uint8Array];

/** The other buckets of etcd 3.5, with the minimum content that a restore needs. */
const OTHER_BUCKETS: Readonly<Record<string, readonly Row[]>> = {
  alarm: [],
  auth: [[Buffer.from('authRevision'), u64(1)]],
  authRoles: [],
  authUsers: [],
  cluster: [[Buffer.from('clusterVersion'), Buffer.from('3.5.0')]],
  lease: [],
  members: [[Buffer.from('8e9e05c52164694d'), Buffer.from('{"id":10276657743932975437,"name":"m1"}')]],
  members_removed: [],
  meta: [
    [Buffer.from('confState'), Buffer.from('{"voters":[10276657743932975437],"auto_leave":false}')],
    [Buffer.from('consistent_index'), u64(4711)],
    [Buffer.from('term'), u64(2)],
  ],
};

const ODD_ROW: Row = [Buffer.from('no revision'), Buffer.from('x')];

/**
 * Writes a file in the format of `etcdctl snapshot save`: a bbolt file with etcd's buckets, followed by its
 * SHA-256.
 *
 * @param writes sorted by revision
 * @param withOddRow adds a row whose key is not a revision, so the file is valid bbolt but cannot be decoded
 */
export async function writeEtcdFile(
  file: string,
  writes: readonly EtcdWrite[],
  { withOddRow = false } = {},
): Promise<void> {
  const buckets = Object.entries({
    ...OTHER_BUCKETS,
    key: [...writes.map(toRow), ...(withOddRow ? [ODD_ROW] : [])],
  })
    .map(([name, rows]) => ({ name: Buffer.from(name), rows }))
    .sort((a, b) => a.name.compare(b.name));
  const planner = new BoltPlanner({ pageSize: 4096 });
  for (const { name, rows } of buckets) {
    planner.startBucket(name, 0n);
    for (const [key, value] of rows) planner.addRow(key.length, value.length);
  }
  const parts: Uint8Array[] = [];
  const writer = new BoltWriter(planner.finish(), (bytes) => parts.push(Uint8Array.from(bytes)));
  for (const { name, rows } of buckets) {
    writer.startBucket(name);
    for (const [key, value] of rows) writer.writeRow(key, value);
  }
  writer.finish();
  const bytes = Buffer.concat(parts);
  await writeFile(file, Buffer.concat([bytes, hash('sha256', bytes, 'buffer')]));
}

/** Encodes a write as the key and value of a bbolt row. */
export function toRow({ revision, key, value, message }: EtcdWrite): Row {
  const revisionKey = Buffer.allocUnsafe(18);
  const size = writeRevisionKey(revisionKey, 0, revision, 0, value === undefined);
  if (message !== undefined) return [revisionKey.subarray(0, size), message];
  const put = value === undefined ? 0 : revision;
  const numbers = { createRevision: put, modRevision: put, version: value === undefined ? 0 : 1, lease: 0n };
  const keyBytes = Buffer.from(key);
  const out = Buffer.allocUnsafe(64 + keyBytes.length + (value?.length ?? 0));
  const end = writeKeyValue(out, 0, keyBytes, numbers, value ?? new Uint8Array(0));
  return [revisionKey.subarray(0, size), out.subarray(0, end)];
}

function u64(value: number): Uint8Array {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(value));
  return bytes;
}
