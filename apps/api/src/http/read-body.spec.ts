import * as fc from 'fast-check';
import { computeJsonDepth, findDuplicateKey } from './read-body.ts';

describe('the depth of JSON', () => {
  it.each([
    ['1', 0],
    ['[]', 1],
    ['{"a":[1,{"b":[]}]}', 4],
    ['[[],[],[]]', 2],
    ['"[[[["', 0],
    ['["\\"[[[", "\\\\", []]', 2],
    ['[[[', 3],
  ])('of %s is %i', (text, depth) => {
    expect(computeJsonDepth(text)).toBe(depth);
  });
});

describe('a duplicate key', () => {
  it.each([
    ['{"a":1,"a":2}', 'a'],
    ['{"a":1,"b":{"c":[{"d":1},{"d":2,"d":3}]}}', 'd'],
    ['{"a":{"x":1},"b":[1,2],"a":0}', 'a'],
    ['{"a":1,"\\u0061":2}', 'a'],
    ['{"":1,"":2}', ''],
    ['{"__proto__":1,"__proto__":2}', '__proto__'],
  ])('is found in %s', (text, key) => {
    JSON.parse(text);
    expect(findDuplicateKey(text)).toBe(key);
  });

  it.each([
    '{"a":{"a":{"a":1}}}',
    '[{"a":1},{"a":2}]',
    '{"a":"a","b":"a,\\"b\\":1"}',
    '{"a":["a","a"],"b":"{\\"a\\":1,"}',
    '"a"',
  ])('is not found in %s', (text) => {
    JSON.parse(text);
    expect(findDuplicateKey(text)).toBeUndefined();
  });

  it('is never found in the output of JSON.stringify', async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), (value) => findDuplicateKey(JSON.stringify(value, null, 2)) === undefined),
    );
  });
});
