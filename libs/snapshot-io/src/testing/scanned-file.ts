import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  CRC,
  crc32c,
  FLAG_TOMBSTONE,
  FLAGS,
  HASH,
  KEY_HIGH,
  KEY_LOW,
  LENGTH,
  LOCATION,
  MAIN,
  ROW_F64,
  ROW_U32,
  RowLog,
  RowRuns,
  SUB,
} from '@etcd-kloset/mvcc';
import { createRowHasher } from '@etcd-kloset/kloset';
import { type DecodedFile, type ScanResult, TrailerAwareHash } from '../scan/scan-result.ts';
import { StreamScan } from '../scan/stream-scan.ts';

export const ID_KEY = new Uint8Array(32).fill(9);

/** A temporary folder for one test file, with helpers that create files in it. */
export class ScratchFolder {
  readonly folder = mkdtempSync(path.join(tmpdir(), 'kloset-spec-'));
  readonly #open: number[] = [];
  #files = 0;

  /** Creates an unlinked file with these bytes and returns its descriptor. */
  openUnlinkedFile(bytes: Uint8Array): number {
    const file = path.join(this.folder, `file-${this.#files++}`);
    const fd = openSync(file, 'w+');
    rmSync(file);
    this.#open.push(fd);
    for (let done = 0; done < bytes.length;) done += writeSync(fd, bytes, done);
    return fd;
  }

  writeNamedFile(name: string, bytes: Uint8Array): string {
    const file = path.join(this.folder, name);
    writeFileSync(file, bytes);
    return file;
  }

  closeFiles(): void {
    for (const fd of this.#open.splice(0)) closeSync(fd);
  }

  remove(): void {
    this.closeFiles();
    rmSync(this.folder, { recursive: true });
  }
}

/**
 * Scans a file in slices, cycling through the given sizes. The spool contains the whole file from the start.
 */
export function scanInSlices(
  scratch: ScratchFolder,
  file: Uint8Array,
  slices: readonly number[] = [1024 * 1024],
  options: {
    readonly trailer?: boolean;
    readonly onRevision?: (revision: number) => void;
    readonly idKey?: Uint8Array;
    readonly spool?: number;
  } = {},
): ScanResult {
  const { idKey = ID_KEY, spool = scratch.openUnlinkedFile(file) } = options;
  const stream = new StreamScan(idKey, spool, scratch.folder);
  const digest = new TrailerAwareHash();
  for (let at = 0, turn = 0; at < file.length; turn++) {
    const size = slices[turn % slices.length]!;
    // Overwrite each slab after use, as the real ring buffer does, to catch code that keeps a reference to
    // it.
    const slab = Buffer.from(file.subarray(at, at + size));
    stream.push(slab);
    digest.push(slab);
    slab.fill(0xdd);
    at += size;
  }
  const hasTrailer = options.trailer ?? false;
  return {
    ...digest.finish(hasTrailer),
    ...stream.finish(hasTrailer, options.onRevision ?? (() => undefined)),
  };
}

interface ScannedRow {
  readonly main: number;
  readonly sub: number;
  readonly tombstone: boolean;
  /** The key and value, read from the location that the scan recorded. */
  readonly bytes: Buffer;
  /** Equal for all rows of the same user key. */
  readonly keyHash: string;
}

/** Returns the rows that a scan found, in order, after verifying each row's checksums against the file. */
export function listScannedRows({ log, runs }: DecodedFile, file: Uint8Array): ScannedRow[] {
  const rows: ScannedRow[] = [];
  const hash = createRowHasher(ID_KEY);
  const expected = Buffer.alloc(16);
  for (const { f64, u32, bytes, count } of RowRuns.fromShared(RowLog.fromShared(log), runs).batches()) {
    for (let i = 0; i < count; i++) {
      const f = i * ROW_F64;
      const u = i * ROW_U32;
      const start = f64[f + LOCATION]!;
      const row = Buffer.from(file.subarray(start, start + u32[u + LENGTH]!));
      hash(row, 0, row.length, expected, 0);
      const place = (u + HASH) * 4;
      if (u32[u + CRC] !== crc32c(row) || !bytes.subarray(place, place + 16).equals(expected))
        throw new Error(`row ${rows.length} does not match the bytes at ${start}`);
      rows.push({
        main: f64[f + MAIN]!,
        sub: u32[u + SUB]!,
        tombstone: (u32[u + FLAGS]! & FLAG_TOMBSTONE) !== 0,
        bytes: row,
        keyHash: `${u32[u + KEY_LOW]!}:${u32[u + KEY_HIGH]!}`,
      });
    }
  }
  return rows;
}
