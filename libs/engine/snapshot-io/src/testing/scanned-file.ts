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
  readonly #openFds: number[] = [];
  #createdFileCount = 0;

  /** Creates an unlinked file with these bytes and returns its descriptor. */
  openUnlinkedFile(bytes: Uint8Array): number {
    const file = path.join(this.folder, `file-${this.#createdFileCount++}`);
    const fd = openSync(file, 'w+');
    rmSync(file);
    this.#openFds.push(fd);
    for (let writtenBytes = 0; writtenBytes < bytes.length;)
      writtenBytes += writeSync(fd, bytes, writtenBytes);
    return fd;
  }

  writeNamedFile(name: string, bytes: Uint8Array): string {
    const file = path.join(this.folder, name);
    writeFileSync(file, bytes);
    return file;
  }

  closeFiles(): void {
    for (const fd of this.#openFds.splice(0)) closeSync(fd);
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
  sliceSizes: readonly number[] = [1024 * 1024],
  options: {
    readonly trailer?: boolean;
    readonly onRevision?: (revision: number) => void;
    readonly idKey?: Uint8Array;
    readonly spool?: number;
  } = {},
): ScanResult {
  const { idKey = ID_KEY, spool = scratch.openUnlinkedFile(file) } = options;
  const streamScan = new StreamScan(idKey, spool, scratch.folder);
  const streamHasher = new TrailerAwareHash();
  for (let offset = 0, sliceIndex = 0; offset < file.length; sliceIndex++) {
    const sliceSize = sliceSizes[sliceIndex % sliceSizes.length]!;
    // Overwrite each slab after use, as the real ring buffer does, to catch code that keeps a reference to
    // it.
    const sliceCopy = Buffer.from(file.subarray(offset, offset + sliceSize));
    streamScan.push(sliceCopy);
    streamHasher.push(sliceCopy);
    sliceCopy.fill(0xdd);
    offset += sliceSize;
  }
  const hasTrailer = options.trailer ?? false;
  return {
    ...streamHasher.finish(hasTrailer),
    ...streamScan.finish(hasTrailer, options.onRevision ?? (() => undefined)),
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
  const hashRow = createRowHasher(ID_KEY);
  const expectedHash = Buffer.alloc(16);
  for (const { f64, u32, bytes: batchBytes, count } of RowRuns.fromShared(
    RowLog.fromShared(log),
    runs,
  ).batches()) {
    for (let i = 0; i < count; i++) {
      const f64Offset = i * ROW_F64;
      const u32Offset = i * ROW_U32;
      const rowFileOffset = f64[f64Offset + LOCATION]!;
      const rowBytes = Buffer.from(file.subarray(rowFileOffset, rowFileOffset + u32[u32Offset + LENGTH]!));
      hashRow(rowBytes, 0, rowBytes.length, expectedHash, 0);
      const hashByteOffset = (u32Offset + HASH) * 4;
      if (
        u32[u32Offset + CRC] !== crc32c(rowBytes) ||
        !batchBytes.subarray(hashByteOffset, hashByteOffset + 16).equals(expectedHash)
      )
        throw new Error(`row ${rows.length} does not match the bytes at ${rowFileOffset}`);
      rows.push({
        main: f64[f64Offset + MAIN]!,
        sub: u32[u32Offset + SUB]!,
        tombstone: (u32[u32Offset + FLAGS]! & FLAG_TOMBSTONE) !== 0,
        bytes: rowBytes,
        keyHash: `${u32[u32Offset + KEY_LOW]!}:${u32[u32Offset + KEY_HIGH]!}`,
      });
    }
  }
  return rows;
}
