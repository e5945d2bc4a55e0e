import { crc32, deflateRawSync } from 'node:zlib';

/** A zip archive of these files, as k3s and RKE write them. */
export function createZip(files: Readonly<Record<string, Uint8Array>>): Buffer {
  const localEntries: Buffer[] = [];
  const directoryEntries: Buffer[] = [];
  let nextEntryOffset = 0;
  for (const [name, bytes] of Object.entries(files)) {
    const deflatedBytes = deflateRawSync(bytes);
    const sharedHeaderFields = Buffer.alloc(26);
    sharedHeaderFields.writeUInt16LE(20, 0);
    sharedHeaderFields.writeUInt16LE(8, 4);
    // 1 May 2026, 02:03:04.
    sharedHeaderFields.writeUInt16LE((2 << 11) | (3 << 5) | 2, 6);
    sharedHeaderFields.writeUInt16LE((46 << 9) | (5 << 5) | 1, 8);
    sharedHeaderFields.writeUInt32LE(crc32(bytes), 10);
    sharedHeaderFields.writeUInt32LE(deflatedBytes.length, 14);
    sharedHeaderFields.writeUInt32LE(bytes.length, 18);
    sharedHeaderFields.writeUInt16LE(Buffer.byteLength(name), 22);
    const directoryHeaderTail = Buffer.alloc(14);
    directoryHeaderTail.writeUInt32LE(nextEntryOffset, 10);
    const localEntry = Buffer.concat([
      Buffer.from('PK\x03\x04'),
      sharedHeaderFields,
      Buffer.from(name),
      deflatedBytes,
    ]);
    directoryEntries.push(
      Buffer.concat([
        Buffer.from('PK\x01\x02\x14\x00'),
        sharedHeaderFields,
        directoryHeaderTail,
        Buffer.from(name),
      ]),
    );
    localEntries.push(localEntry);
    nextEntryOffset += localEntry.length;
  }
  const centralDirectory = Buffer.concat(directoryEntries);
  const endOfDirectoryRecord = Buffer.alloc(22);
  endOfDirectoryRecord.write('PK\x05\x06', 'latin1');
  endOfDirectoryRecord.writeUInt16LE(directoryEntries.length, 8);
  endOfDirectoryRecord.writeUInt16LE(directoryEntries.length, 10);
  endOfDirectoryRecord.writeUInt32LE(centralDirectory.length, 12);
  endOfDirectoryRecord.writeUInt32LE(nextEntryOffset, 16);
  return Buffer.concat([...localEntries, centralDirectory, endOfDirectoryRecord]);
}

/** Compresses with LZW as Go's `compress/lzw` does: least significant bit first, with 8-bit literals. */
export function compressLzw(bytes: Uint8Array): Buffer {
  const out: number[] = [];
  let pendingBits = 0;
  let pendingBitCount = 0;
  let codeWidthBits = 9;
  let lastAssignedCode = 257;
  const dictionary = new Map<number, number>();
  const writeCode = (code: number): void => {
    pendingBits |= code << pendingBitCount;
    pendingBitCount += codeWidthBits;
    for (; pendingBitCount >= 8; pendingBitCount -= 8, pendingBits >>>= 8) out.push(pendingBits & 0xff);
  };
  const allocateCodeOrResetTable = (): boolean => {
    lastAssignedCode++;
    if (lastAssignedCode === 1 << codeWidthBits) codeWidthBits++;
    if (lastAssignedCode < 4095) return true;
    writeCode(256);
    codeWidthBits = 9;
    lastAssignedCode = 257;
    dictionary.clear();
    return false;
  };
  writeCode(256);
  let [prefixCode = 0] = bytes;
  for (const byte of bytes.subarray(1)) {
    const dictionaryKey = (prefixCode << 8) | byte;
    const existingCode = dictionary.get(dictionaryKey);
    if (existingCode !== undefined) {
      prefixCode = existingCode;
      continue;
    }
    writeCode(prefixCode);
    prefixCode = byte;
    if (allocateCodeOrResetTable()) dictionary.set(dictionaryKey, lastAssignedCode);
  }
  writeCode(prefixCode);
  allocateCodeOrResetTable();
  writeCode(257);
  if (pendingBitCount > 0) out.push(pendingBits & 0xff);
  return Buffer.from(out);
}
