import { codeThrownBy } from '../spec-support/thrown-by.ts';
import { writtenByBbolt } from '../spec-support/written-by-bbolt.ts';
import { META_AREA_BYTES, readNewestValidMeta, writeMeta } from './meta.ts';

const META_AT = 16;

function fileWithMetaPages(pageSize: number, txids: readonly [bigint, bigint]): Uint8Array {
  const file = new Uint8Array(Math.max(4 * pageSize, META_AREA_BYTES));
  for (const slot of [0, 1] as const) {
    // The roots differ, so that a test can see which meta page was chosen.
    writeMeta(file.subarray(slot * pageSize), {
      slot,
      pageSize,
      root: 2 + slot,
      highWater: 4,
      txid: txids[slot],
    });
  }
  return file;
}

function corruptMeta(file: Uint8Array, pageStart: number): Uint8Array {
  const broken = new Uint8Array(file);
  broken[pageStart + META_AT + 40]! ^= 1;
  return broken;
}

describe.each([1024, 4096, 8192, 16384, 32768, 65536])(
  'readNewestValidMeta with pages of %i bytes',
  (pageSize) => {
    it('chooses the meta page of the later transaction', () => {
      expect(readNewestValidMeta(fileWithMetaPages(pageSize, [4n, 5n]))).toMatchObject({
        slot: 1,
        root: 3,
        txid: 5n,
        otherMetaValid: true,
      });
      expect(readNewestValidMeta(fileWithMetaPages(pageSize, [6n, 5n]))).toMatchObject({
        slot: 0,
        root: 2,
        txid: 6n,
        otherMetaValid: true,
      });
    });

    it('falls back to the other meta page if one is corrupt, and reports it', () => {
      const file = fileWithMetaPages(pageSize, [4n, 5n]);
      expect(readNewestValidMeta(corruptMeta(file, pageSize))).toMatchObject({
        slot: 0,
        pageSize,
        otherMetaValid: false,
      });
      expect(readNewestValidMeta(corruptMeta(file, 0))).toMatchObject({
        slot: 1,
        pageSize,
        otherMetaValid: false,
      });
    });

    it('rejects a file whose meta pages are both corrupt', () => {
      const file = corruptMeta(corruptMeta(fileWithMetaPages(pageSize, [4n, 5n]), 0), pageSize);
      expect(codeThrownBy(() => readNewestValidMeta(file))).toBe('bbolt.meta');
    });

    it('rejects a file that ends before its second meta page', () => {
      const file = fileWithMetaPages(pageSize, [4n, 5n]);
      expect(codeThrownBy(() => readNewestValidMeta(file.subarray(0, pageSize + META_AT + 63)))).toBe(
        'bbolt.truncated',
      );
      expect(readNewestValidMeta(file.subarray(0, pageSize + META_AT + 64)).slot).toBe(1);
    });
  },
);

describe('readNewestValidMeta', () => {
  it('reads what bbolt wrote', () => {
    expect(readNewestValidMeta(writtenByBbolt('plain'))).toMatchObject({
      pageSize: 4096,
      freelist: undefined,
      otherMetaValid: true,
    });
    expect(readNewestValidMeta(writtenByBbolt('freelist'))).toMatchObject({
      pageSize: 1024,
      otherMetaValid: true,
    });
    expect(readNewestValidMeta(writtenByBbolt('freelist')).freelist).toBeGreaterThan(1);
  });

  it('detects every flipped bit in a meta page', () => {
    const intact = fileWithMetaPages(1024, [6n, 5n]);
    for (let bit = 0; bit < 64 * 8; bit++) {
      const file = new Uint8Array(intact);
      file[META_AT + (bit >> 3)]! ^= 1 << (bit & 7);
      expect(readNewestValidMeta(file)).toMatchObject({ slot: 1, otherMetaValid: false });
    }
  });

  it('does not mistake a stale meta page with another page size for the second meta page', () => {
    const file = corruptMeta(fileWithMetaPages(4096, [4n, 5n]), 0);
    writeMeta(file.subarray(1024), { slot: 1, pageSize: 16384, root: 2, highWater: 9, txid: 99n });
    expect(readNewestValidMeta(file)).toMatchObject({ pageSize: 4096, txid: 5n });
  });

  it('ignores a second meta page that has a different page size', () => {
    const file = fileWithMetaPages(4096, [4n, 5n]);
    writeMeta(file.subarray(4096), { slot: 1, pageSize: 8192, root: 2, highWater: 9, txid: 99n });
    expect(readNewestValidMeta(file)).toMatchObject({ pageSize: 4096, txid: 4n, otherMetaValid: false });
  });

  it('distinguishes a file that is not bbolt from an unsupported bbolt version', () => {
    expect(codeThrownBy(() => readNewestValidMeta(new Uint8Array(META_AREA_BYTES).fill(7)))).toBe(
      'bbolt.not-bbolt',
    );
    const newer = fileWithMetaPages(4096, [0n, 1n]);
    newer[META_AT + 4] = 3;
    newer[4096 + META_AT + 4] = 3;
    expect(codeThrownBy(() => readNewestValidMeta(newer))).toBe('bbolt.version');
    expect(codeThrownBy(() => readNewestValidMeta(new Uint8Array(0)))).toBe('bbolt.truncated');
  });

  it.each([0, 1, 4, 2 ** 40])('rejects a root on page %i of 4', (root) => {
    const file = fileWithMetaPages(4096, [0n, 1n]);
    writeMeta(file, { slot: 0, pageSize: 4096, root, highWater: 4, txid: 2n });
    expect(codeThrownBy(() => readNewestValidMeta(file))).toBe('bbolt.meta');
  });

  it('rejects an impossibly high page count', () => {
    const file = fileWithMetaPages(4096, [0n, 1n]);
    writeMeta(file, { slot: 0, pageSize: 4096, root: 2, highWater: 2 ** 52, txid: 2n });
    expect(codeThrownBy(() => readNewestValidMeta(file))).toBe('bbolt.meta');
  });

  it.each([0, 512, 3000, 131072])('rejects a page size of %i bytes', (pageSize) => {
    const file = fileWithMetaPages(4096, [0n, 1n]);
    writeMeta(file, { slot: 0, pageSize, root: 2, highWater: 4, txid: 2n });
    expect(codeThrownBy(() => readNewestValidMeta(file))).toBe('bbolt.page-size');
  });
});
