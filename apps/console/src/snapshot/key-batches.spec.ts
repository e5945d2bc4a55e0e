import { batchesOf, sayKeys } from './key-batches.ts';

describe('keys that are asked for together', () => {
  it('come in as many requests as fit into addresses, what others need first', () => {
    const keys = ['/registry/pods/a/b', '/registry/namespaces/a', '/registry/pods/a/c', '/registry/pods/a/d'];
    expect(batchesOf(keys, { characters: 1000, keys: 3 })).toEqual([
      ['/registry/namespaces/a', '/registry/pods/a/b', '/registry/pods/a/c'],
      ['/registry/pods/a/d'],
    ]);
    expect(batchesOf(keys, { characters: 20, keys: 3 })).toHaveLength(4);
    expect(batchesOf([])).toEqual([]);
  });
});

it('a folder that is taken back is not counted as an object', () => {
  expect(sayKeys(['/a/b'])).toBe('1 object');
  expect(sayKeys(['/a/'])).toBe('all in 1 folder');
  expect(sayKeys(['/a/', '/b', '/c'])).toBe('2 objects and all in 1 folder');
});
