/*
 * Verifies the checksums of etcd's write-ahead log (etcd: server/storage/wal). A file is a series of frames. Each has a
 * length of 56 bits, a byte with the amount of padding, and a walpb.Record. A record's checksum continues the previous one.
 */
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { describeError, type Probe } from '@etcd-kloset/errors';
import { crc32c } from '@etcd-kloset/mvcc';

const HEADER_BYTES = 8;
const SECTOR_BYTES = 512;
/** The type of a file's first record, which holds the last checksum of the previous file. */
const CHECKSUM_RECORD = 4;

/** An incomplete last write is no corruption, because etcd discards it when it starts. */
export async function isWriteAheadLogIntact(folder: string): Promise<Probe> {
  try {
    const names = (await readdir(folder)).filter((name) => name.endsWith('.wal')).sort();
    for (const name of names) {
      if (!isFileIntact(await readFile(path.join(folder, name)), name === names.at(-1)))
        return { answer: 'no' };
    }
    return { answer: names.length > 0 ? 'yes' : 'no' };
  } catch (error) {
    return { answer: 'unknown', reason: describeError(error) };
  }
}

function isFileIntact(file: Buffer, isLastFile: boolean): boolean {
  let checksum = 0;
  let offset = 0;
  while (offset + HEADER_BYTES <= file.length) {
    const header = file.readBigUInt64LE(offset);
    // Files are preallocated with zeros.
    if (header === 0n) break;
    const start = offset + HEADER_BYTES;
    const end = start + Number(BigInt.asUintN(56, header));
    offset = end + Number((header >> 56n) & 7n);
    if (offset > file.length) return isLastFile && start > HEADER_BYTES && end - start < 2 ** 32;
    const record = parseRecord(file.subarray(start, end));
    if (record !== undefined)
      checksum = record.type === CHECKSUM_RECORD ? record.checksum : crc32c(record.data, checksum);
    if (record?.checksum !== checksum) return isLastFile && hasUnwrittenSector(file, start, offset);
  }
  return offset > 0;
}

/** walpb.Record: 1 type, 2 crc, 3 data. Returns undefined for other bytes. */
function parseRecord(bytes: Buffer): { type: number; checksum: number; data: Buffer } | undefined {
  let offset = 0;
  const readField = (tag: number): number => {
    if (bytes[offset] !== tag) return 0;
    offset++;
    let value = 0;
    for (let factor = 1; offset < bytes.length; factor *= 128) {
      const byte = bytes[offset++]!;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) break;
    }
    return value;
  };
  const [type, checksum, length] = [readField(0x08), readField(0x10), readField(0x1a)];
  return offset + length === bytes.length && checksum < 2 ** 32
    ? { type, checksum, data: bytes.subarray(offset) }
    : undefined;
}

function hasUnwrittenSector(file: Buffer, start: number, end: number): boolean {
  for (let sector = start - (start % SECTOR_BYTES); sector < end; sector += SECTOR_BYTES) {
    if (
      file.subarray(Math.max(start, sector), Math.min(end, sector + SECTOR_BYTES)).every((byte) => byte === 0)
    )
      return true;
  }
  return false;
}
