import { closeSync } from 'node:fs';
import { createCachedFileSource } from '@etcd-kloset/bbolt';
import { createRowHasher } from '@etcd-kloset/kloset';
import {
  CRC,
  crc32c,
  createEmptyFields,
  FLAG_BITS,
  FLAG_TOMBSTONE,
  FLAGS,
  HASH,
  LENGTH,
  LOCATION,
  MAIN,
  openAnonymousTempFile,
  parseCanonicalKeyValue,
  readFully,
  readMainRevision,
  REVISION_KEY_SIZE,
  readSubRevision,
  ROW_F64,
  ROW_U32,
  RowLog,
  type RowSequence,
  SUB,
  TOMBSTONE_KEY_SIZE,
  writeFully,
} from '@etcd-kloset/mvcc';
import { type KubernetesFindings, summarizeKubernetesData, RowDigester } from '@etcd-kloset/snapshot-io';
import { SYSTEM_NAMESPACE_KEY } from '../4-store/examine-live-keys.ts';
import { FullSnapshotNeeded, NoUsableParent } from './fallback-errors.ts';

const BUFFER_BYTES = 1024 * 1024;
const ROW_HASH_BYTES = 16;

/**
 * Collects rows of etcd's `key` bucket one by one. Their metadata goes to a row log, and their bytes to a
 * temporary file from which chunks are built.
 */
export class SpooledRows {
  /** Callers may append rows that are not in the spool file. */
  readonly log: RowLog;
  readonly spool: number;
  /** The total size of the spooled rows. */
  bytes = 0;
  /** The leases of all spooled keys. */
  readonly leases = new Set<bigint>();
  readonly #fields = createEmptyFields();
  readonly #hashRow: ReturnType<typeof createRowHasher>;
  readonly #digester: RowDigester;
  readonly #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  #buffered = 0;

  /** @param idKey the key of the keyed row hash */
  constructor(idKey: Uint8Array, folder: string) {
    this.#hashRow = createRowHasher(idKey);
    this.#digester = new RowDigester(this.#hashRow);
    this.log = new RowLog({ openSpillFile: () => openAnonymousTempFile(folder) });
    this.spool = openAnonymousTempFile(folder);
  }

  /** @returns the row's position in the log */
  add(key: Uint8Array, value: Uint8Array): number {
    const rowIndex = this.log.count;
    const row = Buffer.concat([key, value]);
    const isTombstone = key.length === TOMBSTONE_KEY_SIZE;
    if (!parseCanonicalKeyValue(value, 0, value.length, this.#fields))
      throw new FullSnapshotNeeded('etcd encodes its rows in an unknown format');
    const keyEnd = key.length + this.#fields.keyEnd;
    // An incremental snapshot inherits the cluster's identity from its parent.
    if (row.toString('latin1', keyEnd - SYSTEM_NAMESPACE_KEY.length, keyEnd) === SYSTEM_NAMESPACE_KEY)
      throw new NoUsableParent('the namespace kube-system has changed');
    if (this.#fields.lease !== 0n) this.leases.add(this.#fields.lease);
    const { batch, index: indexInBatch } = this.log.appendEmptyRow();
    const u32Offset = indexInBatch * ROW_U32;
    batch.f64[indexInBatch * ROW_F64 + MAIN] = readMainRevision(key, 0);
    batch.f64[indexInBatch * ROW_F64 + LOCATION] = this.bytes;
    batch.u32[u32Offset + SUB] = readSubRevision(key, 0);
    batch.u32[u32Offset + LENGTH] = row.length;
    batch.u32[u32Offset + CRC] = crc32c(row);
    batch.u32[u32Offset + FLAGS] =
      (isTombstone ? FLAG_TOMBSTONE : 0) | (this.#digester.reclassify(row, isTombstone) << FLAG_BITS);
    this.#hashRow(row, 0, row.length, batch.bytes, (u32Offset + HASH) * 4);
    this.#write(row);
    return rowIndex;
  }

  /** Computes the keyed hash of a row without adding it. */
  readonly computeRowHash = (row: Uint8Array): Buffer => {
    const hash = Buffer.alloc(ROW_HASH_BYTES);
    this.#hashRow(row, 0, row.length, hash, 0);
    return hash;
  };

  /** Writes buffered rows to the file. It must be called after the last row. */
  flush(): void {
    writeFully(this.spool, this.#buffer.subarray(0, this.#buffered), this.bytes - this.#buffered);
    this.#buffered = 0;
  }

  /** Reads the value of a flushed row that is not a deletion. */
  readValue(rowIndex: number): Buffer {
    const { f64, u32 } = this.log.read(rowIndex, 1);
    const value = Buffer.allocUnsafe(u32[LENGTH]! - REVISION_KEY_SIZE);
    readFully(this.spool, value, f64[LOCATION]! + REVISION_KEY_SIZE);
    return value;
  }

  /** Summarises the Kubernetes objects in the given rows. */
  summarizeKubernetesObjects(rows: RowSequence): KubernetesFindings | undefined {
    const rowCountsByClass = new Uint32Array(this.#digester.kubernetesClassifier.classes.length);
    for (const { u32, count } of rows.batches())
      for (let i = 0; i < count; i++) rowCountsByClass[u32[i * ROW_U32 + FLAGS]! >>> FLAG_BITS]!++;
    return summarizeKubernetesData(
      rowCountsByClass,
      rows,
      this.#digester,
      createCachedFileSource(this.spool, this.bytes),
    );
  }

  close(): void {
    this.log.close();
    closeSync(this.spool);
  }

  #write(row: Buffer): void {
    if (this.#buffered + row.length > BUFFER_BYTES) this.flush();
    if (row.length > BUFFER_BYTES) writeFully(this.spool, row, this.bytes);
    else this.#buffered += row.copy(this.#buffer, this.#buffered);
    this.bytes += row.length;
  }
}
