import * as fc from 'fast-check';

import { codeThrownBy } from '../spec-support/thrown-by.ts';
import { inlinePage, craftLeafPage } from '../spec-support/craft-file.ts';
import { utf8 } from '../spec-support/write-file.ts';
import { toDataView } from './bytes.ts';
import { LeafPage } from './leaf-page.ts';

const rows = [{ key: 'a', value: utf8('one') }, { key: 'ab' }, { key: 'b', value: utf8('three') }];

/** Returns a valid page with three rows, in which the u32 at `at` is overwritten. */
function withU32(at: number, value: number): Uint8Array {
  const page = craftLeafPage(rows)(9);
  toDataView(page).setUint32(at, value, true);
  return page;
}

const ELEMENT = { first: 16, second: 32, third: 48 };
const [FLAGS, POS, KEY_BYTES, VALUE_BYTES] = [0, 4, 8, 12];

describe('LeafPage', () => {
  it('returns rows as offsets and as views', () => {
    const page = LeafPage.parse(craftLeafPage(rows)(9), 9);
    expect(page.count).toBe(3);
    expect(page.hasBuckets).toBe(false);
    expect([page.keyStart(0), page.keyEnd(0), page.valueEnd(0), page.keyStart(1)]).toEqual([64, 65, 68, 68]);
    expect(Buffer.from(page.key(1)).toString()).toBe('ab');
    expect(page.value(1)).toHaveLength(0);
    expect(Buffer.from(page.value(2)).toString()).toBe('three');
  });

  it('reports which rows are buckets', () => {
    const page = LeafPage.parse(craftLeafPage([{ key: 'a' }, { key: 'b', flags: 1 }])(9), 9);
    expect(page.hasBuckets).toBe(true);
    expect([page.isBucket(0), page.isBucket(1)]).toEqual([false, true]);
  });

  it('reads a page that begins anywhere in memory', async () => {
    await fc.assert(
      fc.property(fc.nat({ max: 20 }), (offset) => {
        const memory = new Uint8Array(offset + 1024);
        memory.set(craftLeafPage(rows)(9), offset);
        const page = LeafPage.parse(memory.subarray(offset), 9);
        expect(Buffer.from(page.value(2)).toString()).toBe('three');
      }),
    );
  });

  it('accepts a page without rows', () => {
    expect(LeafPage.parse(craftLeafPage([])(9), 9).count).toBe(0);
    expect(LeafPage.parse(inlinePage([]), undefined).count).toBe(0);
  });

  it.each([
    ['a wrong id', craftLeafPage(rows, { headerId: 8 })(9), 'bbolt.page-header'],
    ['the type of a branch', craftLeafPage(rows, { flags: 1 })(9), 'bbolt.page-type'],
    ['two types at once', craftLeafPage(rows, { flags: 3 })(9), 'bbolt.page-type'],
    ['more rows than fit', craftLeafPage(rows, { count: 64 })(9), 'bbolt.page-count'],
    ['a row count that is too low', craftLeafPage(rows, { count: 2 })(9), 'bbolt.element'],
    ['a row count that is too high', craftLeafPage(rows, { count: 4 })(9), 'bbolt.element'],
    [
      'an unused overflow page',
      Buffer.concat([craftLeafPage(rows, { overflow: 1 })(9), Buffer.alloc(1024)]),
      'bbolt.page-overflow',
    ],
    ['a row flag that bbolt never writes', withU32(ELEMENT.second + FLAGS, 2), 'bbolt.element'],
    ['a row that overlaps the previous one', withU32(ELEMENT.second + POS, 35), 'bbolt.element'],
    ['a gap between two rows', withU32(ELEMENT.third + POS, 23), 'bbolt.element'],
    ['a row far outside the page', withU32(ELEMENT.third + POS, 0xffff_ffff), 'bbolt.element'],
    ['a row that overlaps its element header', withU32(ELEMENT.first + POS, 0), 'bbolt.element'],
    ['an empty key', withU32(ELEMENT.first + KEY_BYTES, 0), 'bbolt.element'],
    ['a key longer than bbolt allows', withU32(ELEMENT.third + KEY_BYTES, 32769), 'bbolt.element'],
    ['a value longer than the page', withU32(ELEMENT.third + VALUE_BYTES, 0xffff_ffff), 'bbolt.element'],
    ['the same key twice', craftLeafPage([{ key: 'a' }, { key: 'a' }])(9), 'bbolt.key-order'],
    ['keys in descending order', craftLeafPage([{ key: 'ab' }, { key: 'a' }])(9), 'bbolt.key-order'],
    ['a truncated header', new Uint8Array(15), 'bbolt.truncated'],
  ])('rejects a page with %s', (_, page, code) => {
    expect(codeThrownBy(() => LeafPage.parse(page, 9))).toBe(code);
  });

  it('rejects an inline page that is longer than its rows, or that claims overflow pages', () => {
    const valid = inlinePage(rows);
    expect(LeafPage.parse(valid, undefined).count).toBe(3);
    const longer = Buffer.concat([valid, Buffer.alloc(1)]);
    expect(codeThrownBy(() => LeafPage.parse(longer, undefined))).toBe('bbolt.page-overflow');
    const overflow = inlinePage(rows, { overflow: 1 });
    expect(codeThrownBy(() => LeafPage.parse(overflow, undefined))).toBe('bbolt.page-overflow');
  });
});
