import { crc32c, writeKeyValue, writeRevisionKey } from '@etcd-kloset/mvcc';
import { newRowColumns, type RowColumns } from '../../format/row-index-table.ts';
import { type RawRows } from '../../format/rows-payload.ts';
import { createRowHasher } from '../../crypto/digests.ts';

/** A row of the `key` bucket. */
export interface PlainRow {
  readonly main: number;
  readonly key: string;
  /** Undefined for a tombstone. */
  readonly value: string | undefined;
}

/** Returns one row for each revision from `firstRevision` on, spread over five keys. Every seventh is a tombstone. */
export function sampleRows(firstRevision: number, count: number): PlainRow[] {
  return Array.from({ length: count }, (_, i) => ({
    main: firstRevision + i,
    key: `/registry/pods/${(firstRevision + i) % 5}`,
    value: (firstRevision + i) % 7 === 0 ? undefined : `value of revision ${firstRevision + i}`,
  }));
}

/** Encodes rows as they appear in a bbolt file. */
export function encodeRawRows(rows: readonly PlainRow[]): RawRows {
  const encoded = rows.map(encodeRow);
  return {
    bytes: Buffer.concat(encoded),
    lengths: Uint32Array.from(encoded, ({ length }) => length),
    tombstones: Uint8Array.from(rows, ({ value }) => (value === undefined ? 1 : 0)),
  };
}

/** Builds the table columns for the rows. */
export function buildRowColumns(rows: readonly PlainRow[], idKey: Uint8Array): RowColumns {
  const hashRowInto = createRowHasher(idKey);
  const columns = newRowColumns(rows.length);
  const hashes = Buffer.from(columns.hash.buffer);
  rows.forEach((row, i) => {
    const bytes = encodeRow(row);
    columns.main[i] = row.main;
    columns.length[i] = bytes.length;
    columns.tombstone[i] = row.value === undefined ? 1 : 0;
    columns.crc[i] = crc32c(bytes);
    hashRowInto(bytes, 0, bytes.length, hashes, i * 16);
  });
  return { ...columns, count: rows.length };
}

export function encodeRow({ main, key, value }: PlainRow): Buffer {
  const out = Buffer.allocUnsafe(128 + key.length + (value?.length ?? 0));
  const keySize = writeRevisionKey(out, 0, main, 0, value === undefined);
  const keyValueFields =
    value === undefined
      ? { createRevision: 0, modRevision: 0, version: 0, lease: 0n }
      : { createRevision: main, modRevision: main, version: 1, lease: 0n };
  const end = writeKeyValue(out, keySize, Buffer.from(key), keyValueFields, Buffer.from(value ?? ''));
  return out.subarray(0, end);
}
