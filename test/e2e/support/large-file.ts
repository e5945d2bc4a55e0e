import { createHash } from 'node:crypto';
import { closeSync, openSync, writeSync } from 'node:fs';
import { BoltPlanner, BoltWriter } from '@etcd-kloset/bbolt';
import { REVISION_KEY_SIZE, writeKeyValue, writeRevisionKey } from '@etcd-kloset/mvcc';

export interface LargeFile {
  readonly rows: number;
  /** Bytes of each user value. */
  readonly valueBytes: number;
  /** Writes keys in scattered order, as in a real cluster. By default they are in ascending order. */
  readonly isScattered?: boolean;
  /** Makes values differ only in their first bytes, so they are much faster to generate and store. */
  readonly isPlain?: boolean;
}

/** The stride for scattered keys. It must have no common divisor with the row count. */
const STEP = 612_377;

/** Writes a valid snapshot file of any size, one row at a time, without holding the rows in memory. */
export function writeLargeFile(
  file: string,
  { rows, valueBytes, isScattered = false, isPlain = false }: LargeFile,
): void {
  const value = Buffer.alloc(valueBytes, 'status: running; ');
  const key = Buffer.alloc(REVISION_KEY_SIZE);
  const row = Buffer.alloc(valueBytes + 128);
  const planner = new BoltPlanner({ pageSize: 4096 });
  planner.startBucket(Buffer.from('key'), 0n);
  for (let i = 0; i < rows; i++) planner.addRow(REVISION_KEY_SIZE, encodeRow(i).length);
  planner.startBucket(Buffer.from('meta'), 0n);
  const fd = openSync(file, 'w');
  const digest = createHash('sha256');
  const writer = new BoltWriter(planner.finish(), (bytes) => {
    digest.update(bytes);
    writeSync(fd, bytes);
  });
  writer.startBucket(Buffer.from('key'));
  for (let i = 0; i < rows; i++) {
    writeRevisionKey(key, 0, i + 2, 0, false);
    writer.writeRow(key, generateRow(i));
  }
  writer.startBucket(Buffer.from('meta'));
  writer.finish();
  writeSync(fd, digest.digest());
  closeSync(fd);

  function generateRow(i: number): Uint8Array {
    // Mix changing numbers with constant text, so that the value compresses like real text.
    for (let at = 0; at < (isPlain ? 32 : valueBytes); at += 32)
      value.write(`${i * 7 + at} `.padEnd(32, 'status: running; '), at, 'latin1');
    return encodeRow(i);
  }

  /** Encodes row `i` with the current content of the value buffer. */
  function encodeRow(i: number): Uint8Array {
    const numbers = { createRevision: i + 2, modRevision: i + 2, version: 1, lease: 0n };
    const name = Buffer.from(
      `/registry/pods/default/pod-${(isScattered ? (i * STEP) % rows : i).toString().padStart(9, '0')}`,
    );
    return row.subarray(0, writeKeyValue(row, 0, name, numbers, value));
  }
}
