import * as fc from 'fast-check';
import { type Json, parseJson, toJson } from './json.ts';

it('the JSON formatter formats JSON exactly like JSON.stringify', async () => {
  await fc.assert(
    fc.property(fc.jsonValue(), fc.integer({ min: 0, max: 4 }), (json, indent) => {
      expect(toJson(json as Json, indent)).toBe(JSON.stringify(json, undefined, indent));
    }),
  );
});

it('the JSON formatter preserves integers of any size', () => {
  const text = '[9007199254740993,-9223372036854775808,9007199254740991,0.5]';
  expect(parseJson(text)).toEqual([9007199254740993n, -9223372036854775808n, 9007199254740991, 0.5]);
  expect(toJson(parseJson(text))).toBe(text);
});
