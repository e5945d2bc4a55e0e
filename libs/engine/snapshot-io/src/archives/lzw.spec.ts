import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { compressLzw } from '../testing/archive-fixtures.ts';
import { LzwCutOff, LzwError, unpackLzw } from './lzw.ts';

/** Decompresses the input in parts of `part` bytes. */
const unpack = (packed: Uint8Array, part = 1000): Promise<Buffer> => {
  const parts: Uint8Array[] = [];
  for (let at = 0; at < packed.length; at += part) parts.push(packed.subarray(at, at + part));
  return buffer(Readable.from(unpackLzw(Readable.from(parts))));
};

describe('unpackLzw', () => {
  it('decodes the output of Go’s encoder', async () => {
    const packed = Buffer.from('00c388114870a0c180', 'hex');
    for (const part of [1, 2, 100]) expect((await unpack(packed, part)).toString()).toBe('ab'.repeat(6));
  });

  it('round-trips long and repetitive input', async () => {
    const bytes = Buffer.concat([
      randomBytes(20_000),
      Buffer.alloc(700_000, 'a'),
      randomBytes(9000),
      Buffer.alloc(5),
    ]);
    expect((await unpack(compressLzw(bytes))).equals(bytes)).toBe(true);
  });

  it('distinguishes truncated input from invalid input', async () => {
    const packed = compressLzw(randomBytes(5000));
    await expect(unpack(packed.subarray(0, 3000))).rejects.toBeInstanceOf(LzwCutOff);
    await expect(unpack(Buffer.alloc(100, 0xff))).rejects.toBeInstanceOf(LzwError);
  });
});
