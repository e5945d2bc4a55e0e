import * as fc from 'fast-check';
import { encodeRowsPayload } from '../format/rows-payload.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { joinRows, type PlainRow, plainRows, encodePutRow } from '../spec-support/plain-rows.ts';
import { type IndexedChunk, type KeyBounds, type KeyRow, iterateRowsByKey } from './rows-by-key.ts';

const CHUNKS = 5;

/** A row, the chunk that it is assigned to, and whether it is live. */
interface AssignedRow {
  readonly row: PlainRow;
  readonly chunk: number;
  readonly isLive: boolean;
}

const dealt = plainRows.chain((rows) =>
  fc.tuple(
    ...rows.map((row) =>
      fc.record({ row: fc.constant(row), chunk: fc.nat({ max: CHUNKS - 1 }), isLive: fc.boolean() }),
    ),
  ),
);

function buildChunks(rows: readonly AssignedRow[]): IndexedChunk[] {
  return Array.from({ length: CHUNKS }, (_, chunk) => {
    const own = rows.filter((each) => each.chunk === chunk);
    const live = new Uint8Array(Math.ceil(own.length / 8));
    for (const [at, { isLive }] of own.entries()) if (isLive) live[at >> 3]! |= 1 << (at & 7);
    const { index } = encodeRowsPayload(joinRows(own.map(({ row }) => row)));
    return { index, live: own.every(({ isLive }) => isLive) ? undefined : live };
  });
}

const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');
const seen = ({ key, main, sub, chunk, isTombstone }: KeyRow) => [key, main, sub, chunk, isTombstone];

function expected(rows: readonly AssignedRow[], { from = '', to }: KeyBounds) {
  return rows
    .filter(({ row, isLive }) => isLive && row.userKey !== undefined)
    .map(({ row, chunk }) => ({ ...row, key: latin1(row.userKey!), chunk }))
    .filter(({ key }) => key >= from && (to === undefined || key < to))
    .sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : a.main - b.main || a.sub - b.sub))
    .map(({ key, main, sub, chunk, tombstone }) => [key, main, sub, chunk, tombstone]);
}

describe('iterateRowsByKey', () => {
  it('yields the live rows of all chunks by key, then by revision', async () => {
    const bounds = fc.constantFrom('', 'a', 'ab', '/registry/pods/default/web', '/s', 'ÿ').map(latin1OfText);
    await fc.assert(
      fc.property(dealt, bounds, fc.option(bounds, { nil: undefined }), (rows, from, to) => {
        const range = to === undefined ? { from } : { from, to };
        let before: string | undefined;
        const found = Array.from(iterateRowsByKey(buildChunks(rows), range), (row) => {
          expect(row.isNewKey).toBe(row.key !== before);
          before = row.key;
          return seen(row);
        });
        expect(found).toEqual(expected(rows, range));
      }),
      { numRuns: 60 },
    );
  });

  it('rejects a chunk whose keys are out of order, because the merge would miss some', async () => {
    const rows = ['a', 'b'].map((key, i) =>
      encodePutRow({ main: i + 1, key: Buffer.from(key), value: Buffer.of(1) }),
    );
    const { index } = encodeRowsPayload(joinRows(rows));
    const at = Buffer.from(index).indexOf('ab');
    const turned = Buffer.concat([index.subarray(0, at), Buffer.from('ba'), index.subarray(at + 2)]);
    const list = (bytes: Uint8Array) => [...iterateRowsByKey([{ index: bytes, live: undefined }])];
    expect(list(index)).toHaveLength(2);
    expect(await captureErrorCode(() => list(turned))).toBe('object.malformed');
  });
});

function latin1OfText(text: string): string {
  return latin1(Buffer.from(text));
}
