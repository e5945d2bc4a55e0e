import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { decodeHeader, encodeHeader, HEADER_BYTES, type Magic } from './header.ts';

const KINDS: readonly Magic[] = ['KLC', 'KLT', 'KLS', 'KLN', 'KLG'];

describe('the header of an object', () => {
  it('has nine bytes: kind, format, suite and epoch', () => {
    expect([...encodeHeader('KLC', 0x0403_0201)]).toEqual([0x4b, 0x4c, 0x43, 1, 1, 1, 2, 3, 4]);
    for (const magic of KINDS) {
      for (const epoch of [1, 2 ** 32 - 1]) {
        const bytes = encodeHeader(magic, epoch);
        expect(bytes).toHaveLength(HEADER_BYTES);
        expect(decodeHeader(magic, Buffer.concat([bytes, Buffer.from('more')]), 'x')).toBe(epoch);
      }
    }
  });

  it('is rejected if it has another kind or is too short', async () => {
    const bytes = encodeHeader('KLT', 1);
    for (const magic of KINDS.filter((each) => each !== 'KLT'))
      expect(await captureErrorCode(() => decodeHeader(magic, bytes, 'x'))).toBe('object.malformed');
    for (let length = 0; length < HEADER_BYTES; length++)
      expect(await captureErrorCode(() => decodeHeader('KLT', bytes.subarray(0, length), 'x'))).toBe(
        'object.malformed',
      );
  });

  it.each([
    [3, 2, 'store.newer-format'],
    [3, 255, 'store.newer-format'],
    [4, 2, 'store.newer-format'],
    [3, 0, 'object.malformed'],
    [4, 0, 'object.malformed'],
  ])('with byte %d set to %d fails with %s, and the error names the object', async (at, value, code) => {
    const bytes = encodeHeader('KLS', 1);
    bytes[at] = value;
    expect(await captureErrorCode(() => decodeHeader('KLS', bytes, 'clusters/x'))).toBe(code);
    expect(() => decodeHeader('KLS', bytes, 'clusters/x')).toThrow('clusters/x');
  });
});
