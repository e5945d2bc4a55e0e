import * as fc from 'fast-check';
import { joinLengthPrefixed } from './object-context.ts';

const fields = fc.array(fc.uint8Array({ maxLength: 6 }), { maxLength: 5 });

describe('length-prefixed fields', () => {
  it('encode different field lists as different bytes', async () => {
    await fc.assert(
      fc.property(fields, fields, (left, right) => {
        const sameFields = JSON.stringify(left) === JSON.stringify(right);
        expect(joinLengthPrefixed(...left).equals(joinLengthPrefixed(...right))).toBe(sameFields);
      }),
    );
  });

  it('preserve the boundaries between fields', () => {
    expect(joinLengthPrefixed('ab', 'c')).not.toEqual(joinLengthPrefixed('a', 'bc'));
    expect(joinLengthPrefixed('ab').toString('hex')).toBe('000000026162');
  });
});
