import { crc32, deflateRawSync } from 'node:zlib';

/** A zip archive of these files, as k3s and RKE write them. */
export function createZip(files: Readonly<Record<string, Uint8Array>>): Buffer {
  const bodies: Buffer[] = [];
  const list: Buffer[] = [];
  let position = 0;
  for (const [name, bytes] of Object.entries(files)) {
    const packed = deflateRawSync(bytes);
    const common = Buffer.alloc(26);
    common.writeUInt16LE(20, 0);
    common.writeUInt16LE(8, 4);
    // 1 May 2026, 02:03:04.
    common.writeUInt16LE((2 << 11) | (3 << 5) | 2, 6);
    common.writeUInt16LE((46 << 9) | (5 << 5) | 1, 8);
    common.writeUInt32LE(crc32(bytes), 10);
    common.writeUInt32LE(packed.length, 14);
    common.writeUInt32LE(bytes.length, 18);
    common.writeUInt16LE(Buffer.byteLength(name), 22);
    const place = Buffer.alloc(14);
    place.writeUInt32LE(position, 10);
    const body = Buffer.concat([Buffer.from('PK\x03\x04'), common, Buffer.from(name), packed]);
    list.push(Buffer.concat([Buffer.from('PK\x01\x02\x14\x00'), common, place, Buffer.from(name)]));
    bodies.push(body);
    position += body.length;
  }
  const directory = Buffer.concat(list);
  const end = Buffer.alloc(22);
  end.write('PK\x05\x06', 'latin1');
  end.writeUInt16LE(list.length, 8);
  end.writeUInt16LE(list.length, 10);
  end.writeUInt32LE(directory.length, 12);
  end.writeUInt32LE(position, 16);
  return Buffer.concat([...bodies, directory, end]);
}

/** Compresses with LZW as Go's `compress/lzw` does: least significant bit first, with 8-bit literals. */
export function compressLzw(bytes: Uint8Array): Buffer {
  const out: number[] = [];
  let bits = 0;
  let held = 0;
  let width = 9;
  let next = 257;
  const strings = new Map<number, number>();
  const writeCode = (code: number): void => {
    bits |= code << held;
    held += width;
    for (; held >= 8; held -= 8, bits >>>= 8) out.push(bits & 0xff);
  };
  const addDictionaryEntry = (): boolean => {
    next++;
    if (next === 1 << width) width++;
    if (next < 4095) return true;
    writeCode(256);
    width = 9;
    next = 257;
    strings.clear();
    return false;
  };
  writeCode(256);
  let [code = 0] = bytes;
  for (const byte of bytes.subarray(1)) {
    const key = (code << 8) | byte;
    const known = strings.get(key);
    if (known !== undefined) {
      code = known;
      continue;
    }
    writeCode(code);
    code = byte;
    if (addDictionaryEntry()) strings.set(key, next);
  }
  writeCode(code);
  addDictionaryEntry();
  writeCode(257);
  if (held > 0) out.push(bits & 0xff);
  return Buffer.from(out);
}
