import { isUndoneByWriteBack } from './undone-deletion.ts';

it.each<[string, boolean, number, string[], boolean]>([
  ['closes a deletion whose keys it has all created', false, 4, ['/a/1', '/b/1'], true],
  ['does not close it with fewer keys', false, 4, ['/a/1'], false],
  ['does not close it while a key has another value', false, 4, ['/a/1', '/b/1', '/b/changed'], false],
  ['does not count keys in other folders', false, 4, ['/a/1', '/c/1'], false],
  ['does not close it with the keys of another revision', false, 3, ['/a/1', '/b/1'], false],
  ['does not close a deletion that also has Kubernetes objects', true, 4, ['/a/1', '/b/1'], false],
])('a write-back %s', (_, hasObjects, revision, keys, expected) => {
  const deletedKeys = keys.map((key) => ({ key, isRestored: !key.endsWith('changed') }));
  const problem = {
    deleted: { hasObjects, prefixes: ['/a/', '/b/'] },
    restorePoint: { revision: 4 },
    acknowledgement: 'deletion/2026-12-31T06:56/4/0#2#most',
  };
  expect(isUndoneByWriteBack(problem, { revision, deletedKeys })).toBe(expected);
});
