import * as fc from 'fast-check';

/** A random change that applies to input of any length. */
export type Mutation = (bytes: Uint8Array) => Buffer;

type Step = { at: number } & (
  | { do: 'flip'; bit: number }
  | { do: 'set'; value: number }
  | { do: 'insert'; bytes: Uint8Array }
  | { do: 'remove'; count: number }
  | { do: 'cut' }
  | { do: 'repeat'; count: number }
);

const at = fc.double({ min: 0, max: 1, noNaN: true });
/** Favors the boundary values of numbers, lengths and counts. */
const byte = fc.oneof(fc.constantFrom(0, 1, 0x7f, 0x80, 0xfe, 0xff), fc.nat(255));

const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ do: fc.constant('flip' as const), at, bit: fc.nat(7) }),
  fc.record({ do: fc.constant('set' as const), at, value: byte }),
  fc.record({
    do: fc.constant('insert' as const),
    at,
    bytes: fc.array(byte, { minLength: 1, maxLength: 9 }).map((values) => Uint8Array.from(values)),
  }),
  fc.record({ do: fc.constant('remove' as const), at, count: fc.integer({ min: 1, max: 40 }) }),
  fc.record({ do: fc.constant('cut' as const), at }),
  fc.record({ do: fc.constant('repeat' as const), at, count: fc.integer({ min: 1, max: 60 }) }),
);

/** One to three changes. Half of them are near the beginning, where counts and sizes are stored. */
export const mutation: fc.Arbitrary<Mutation> = fc
  .array(fc.tuple(step, fc.boolean()), { minLength: 1, maxLength: 3 })
  .map(
    (steps) => (bytes) =>
      steps.reduce<Buffer>(
        (changed, [each, isNearStart]) =>
          applyMutation(changed, {
            ...each,
            at: isNearStart ? (each.at * 24) / Math.max(24, changed.length) : each.at,
          }),
        Buffer.from(bytes),
      ),
  );

function applyMutation(bytes: Buffer, change: Step): Buffer {
  const offset = Math.min(bytes.length, Math.floor(change.at * bytes.length));
  const leadingBytes = bytes.subarray(0, offset);
  switch (change.do) {
    case 'flip':
      return Buffer.concat([
        leadingBytes,
        bytes.subarray(offset, offset + 1).map((b) => b ^ (1 << change.bit)),
        bytes.subarray(offset + 1),
      ]);
    case 'set':
      return Buffer.concat([leadingBytes, Buffer.of(change.value), bytes.subarray(offset + 1)]);
    case 'insert':
      return Buffer.concat([leadingBytes, change.bytes, bytes.subarray(offset)]);
    case 'remove':
      return Buffer.concat([leadingBytes, bytes.subarray(offset + change.count)]);
    case 'cut':
      return Buffer.from(leadingBytes);
    case 'repeat':
      return Buffer.concat([
        leadingBytes,
        bytes.subarray(offset, offset + change.count),
        bytes.subarray(offset),
      ]);
  }
}
