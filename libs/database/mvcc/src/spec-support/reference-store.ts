import { plainCrc32c } from './plain-crc32c.ts';

export interface ReferenceRow {
  readonly main: number;
  readonly sub: number;
  readonly tombstone: boolean;
  readonly userKey: string;
  /** The key and value as stored in the `key` bucket. */
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export type Operation = { readonly put: string; readonly value: string } | { readonly delete: string };

/**
 * A deliberately simple model of which rows etcd stores and what HashKV returns (server/storage/mvcc:
 * kvstore_txn.go, key_index.go, kvstore_compaction.go, hash.go). It keeps every row with its bytes, and scans
 * all rows for each query.
 */
export class ReferenceStore {
  /** Rows in the database, in revision order. */
  rows: ReferenceRow[] = [];
  /** The last revision; etcd begins at 1 with no row. */
  revision = 1;
  /** What HashKV reports as the compaction revision. */
  compactRevision = 0;

  /**
   * Applies all operations in one revision. As in etcd, deleting a key that does not exist writes nothing.
   */
  txn(operations: readonly Operation[]): void {
    const main = this.revision + 1;
    let sub = 0;
    for (const operation of operations) {
      const userKey = 'put' in operation ? operation.put : operation.delete;
      const lives = this.rows.findLast((row) => row.userKey === userKey)?.tombstone === false;
      if ('delete' in operation && !lives) continue;
      const tombstone = 'delete' in operation;
      const value = tombstone
        ? encodeKeyValue(userKey)
        : encodeKeyValue(userKey, { main, value: operation.value });
      this.rows.push({
        main,
        sub,
        tombstone,
        userKey,
        key: revisionKey(main, sub, tombstone),
        value,
      });
      sub++;
    }
    if (sub > 0) this.revision = main;
  }

  /**
   * Sets the compaction revision. Superseded rows count as removed from now on, even before `removeCompacted`
   * is called.
   */
  compact(revision: number): void {
    this.compactRevision = revision;
  }

  /**
   * Removes superseded rows, as etcd's background task does. A tombstone at exactly the compaction revision
   * is kept.
   */
  removeCompacted(): void {
    const keep = this.rowsKeptAt(this.compactRevision);
    this.rows = this.rows.filter(
      (row) =>
        row.main > this.compactRevision ||
        keep.has(row) ||
        (row.tombstone && row.main === this.compactRevision),
    );
  }

  /** For each key that is alive at `revision`, its newest row up to there. */
  rowsKeptAt(revision: number): Set<ReferenceRow> {
    const newest = new Map<string, ReferenceRow>();
    for (const row of this.rows) if (row.main <= revision) newest.set(row.userKey, row);
    return new Set([...newest.values()].filter(({ tombstone }) => !tombstone));
  }

  hashKV(revision: number, compactRevision = this.compactRevision): number {
    const keep = this.rowsKeptAt(revision);
    const parts: Uint8Array[] = [Buffer.from('key')];
    for (const row of this.rows) {
      if (row.main > revision) continue;
      if (row.main <= compactRevision && keep.size > 0 && !keep.has(row)) continue;
      if (row.main === compactRevision && row.tombstone) continue;
      parts.push(row.key, row.value);
    }
    return plainCrc32c(Buffer.concat(parts));
  }
}

function revisionKey(main: number, sub: number, tombstone: boolean): Uint8Array {
  const key = Buffer.allocUnsafe(tombstone ? 18 : 17);
  key.writeBigUInt64BE(BigInt(main), 0);
  key[8] = '_'.charCodeAt(0);
  key.writeBigUInt64BE(BigInt(sub), 9);
  if (tombstone) key[17] = 't'.charCodeAt(0);
  return key;
}

/** Encodes a KeyValue with small numbers and short strings, so that each varint is one byte. */
function encodeKeyValue(
  userKey: string,
  put?: { readonly main: number; readonly value: string },
): Uint8Array {
  const encodeField = (tag: number, text: string): number[] => [tag, text.length, ...Buffer.from(text)];
  const numbers = put === undefined ? [] : [0x10, 1, 0x18, put.main & 0x7f, 0x20, 1];
  return Uint8Array.from([
    ...encodeField(0x0a, userKey),
    ...numbers,
    ...(put ? encodeField(0x2a, put.value) : []),
  ]);
}
