import * as fc from 'fast-check';
import { KlosetStoreError } from '../errors.ts';
import { captureErrorCode, damages, parseOrReject } from '../spec-support/malformed-bytes.ts';
import {
  BLOCK_SIZE,
  decodeBlocksPayload,
  decodeBucketsPayload,
  encodeBlocksPayload,
  encodeBucketsPayload,
  type PlainBlock,
  type PlainBucket,
} from './bucket-and-block-payloads.ts';
import { ByteWriter } from './byte-reader-writer.ts';

const bytes = fc.uint8Array({ maxLength: 40 });
const buckets: fc.Arbitrary<PlainBucket[]> = fc.array(
  fc.record({
    name: bytes,
    sequence: fc.oneof(fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }), fc.constantFrom(0n, 2n ** 64n - 1n)),
    rows: fc.array(fc.record({ key: bytes, value: bytes }), { maxLength: 5 }),
  }),
  { maxLength: 5 },
);
const blocks: fc.Arbitrary<PlainBlock[]> = fc.array(fc.record({ number: fc.maxSafeNat(), bytes }), {
  maxLength: 6,
});

/** Converts to strings, so that views and copies compare as equal. */
const text = (content: Uint8Array): string => Buffer.from(content).toString('latin1');
const plainBuckets = (all: readonly PlainBucket[]): unknown =>
  all.map(({ name, sequence, rows }) => [
    text(name),
    sequence,
    rows.map(({ key, value }) => [text(key), text(value)]),
  ]);
const plainBlocks = (all: readonly PlainBlock[]): unknown =>
  all.map((block) => [block.number, text(block.bytes)]);

/** Defines the tests that apply to every kind of payload. */
function testPayloadCodec<T>(
  any: fc.Arbitrary<T[]>,
  encode: (all: readonly T[]) => { index: Uint8Array; values: Uint8Array },
  decode: (index: Uint8Array, values: Uint8Array) => readonly T[],
  plain: (all: readonly T[]) => unknown,
): void {
  it('buckets and blocks in a chunk round-trip unchanged', async () => {
    await fc.assert(
      fc.property(any, (all) => {
        const { index, values } = encode(all);
        expect(plain(decode(index, values))).toEqual(plain(all));
      }),
    );
  });

  it('buckets and blocks in a chunk fail only as malformed when they are corrupt', async () => {
    let refused = 0;
    await fc.assert(
      fc.property(any, damages, fc.boolean(), (all, damaged, inValues) => {
        const { index, values } = encode(all);
        const result = parseOrReject(() =>
          inValues ? decode(index, damaged(values)) : decode(damaged(index), values),
        );
        if (!(result instanceof KlosetStoreError)) return;
        expect(result.code).toBe('object.malformed');
        refused++;
      }),
      { numRuns: 60 },
    );
    expect(refused).toBeGreaterThan(10);
  });
}

describe('buckets in a chunk', () => {
  testPayloadCodec(buckets, encodeBucketsPayload, decodeBucketsPayload, plainBuckets);

  it('are rejected if bytes are missing or left over', async () => {
    const { index, values } = encodeBucketsPayload([
      {
        name: Buffer.from('meta'),
        sequence: 1n,
        rows: [{ key: Buffer.from('k'), value: Buffer.from('value') }],
      },
    ]);
    for (const [one, other] of [
      [Buffer.concat([index, Buffer.of(0)]), values],
      [index.subarray(0, -1), values],
      [index, Buffer.concat([values, Buffer.of(0)])],
      [index, values.subarray(0, -1)],
      [new ByteWriter().varint(2 ** 50).finish(), values],
      [
        new ByteWriter()
          .varint(1)
          .writeLengthPrefixed(Buffer.from('b'))
          .u64(0n)
          .varint(2 ** 50)
          .finish(),
        values,
      ],
    ] as const) {
      expect(await captureErrorCode(() => decodeBucketsPayload(one, other))).toBe('object.malformed');
    }
  });
});

describe('blocks in a chunk', () => {
  testPayloadCodec(blocks, encodeBlocksPayload, decodeBlocksPayload, plainBlocks);

  it('are rejected if bytes are missing or left over', async () => {
    const { index, values } = encodeBlocksPayload([{ number: 7, bytes: Buffer.from('block') }]);
    for (const [one, other] of [
      [Buffer.concat([index, Buffer.of(0)]), values],
      [index.subarray(0, -1), values],
      [index, Buffer.concat([values, Buffer.of(0)])],
      [index, values.subarray(0, -1)],
      [new ByteWriter().varint(2 ** 50).finish(), values],
    ] as const) {
      expect(await captureErrorCode(() => decodeBlocksPayload(one, other))).toBe('object.malformed');
    }
  });

  it('have a size that is a multiple of every bbolt page size', () => {
    for (let pageSize = 1024; pageSize <= 65_536; pageSize *= 2) expect(BLOCK_SIZE % pageSize).toBe(0);
  });
});
