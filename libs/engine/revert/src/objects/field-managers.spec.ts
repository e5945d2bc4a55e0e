import { type JsonObject } from '@etcd-kloset/kubernetes';
import { findWriters, managesField, returnFields, withManager } from './field-managers.ts';

const entry = (manager: string, fields: string[], more: JsonObject = {}): JsonObject => ({
  manager,
  operation: 'Update',
  time: 'noon',
  fieldsV1: { 'f:spec': Object.fromEntries(fields.map((name) => [name === '.' ? name : `f:${name}`, {}])) },
  ...more,
});
const managed = (...managedFields: JsonObject[]): JsonObject => ({
  apiVersion: 'apps/v1',
  metadata: { managedFields },
});

it('a manager manages only the fields of its own entry', () => {
  const object = managed(entry('a', ['x', '.']), entry('b', ['y']));
  const paths = [['spec', 'x'], ['spec'], ['spec', 'y']];
  expect(paths.map((path) => managesField(object, 'a', path))).toEqual([true, true, false]);
  expect(paths.map((path) => managesField(object, 'b', path))).toEqual([false, false, true]);
});

it('a manager is added once, with a field that no write changes', () => {
  const object = withManager(managed(entry('a', ['x'])), 'b');
  const fieldsV1 = { 'f:metadata': { 'f:annotations': { 'f:b': {} } } };
  expect(object).toEqual(
    managed(entry('a', ['x']), {
      manager: 'b',
      operation: 'Update',
      apiVersion: 'apps/v1',
      fieldsType: 'FieldsV1',
      fieldsV1,
    }),
  );
  expect(withManager(object, 'b')).toEqual(object);
});

it.each<[string, JsonObject, JsonObject, string[]]>([
  ['has a new time', entry('a', ['x']), entry('a', ['x'], { time: 'later' }), ['a']],
  ['has gained a field within a second', entry('a', ['x']), entry('a', ['x', 'y']), ['a']],
  ['has only lost a field', entry('a', ['x', 'y']), entry('a', ['x']), []],
  ['has only written the status', entry('b', ['x']), entry('a', ['x'], { subresource: 'status' }), []],
  ["has taken over another's field", entry('b', ['x']), entry('a', ['x']), ['a']],
  ['has updated with another API version', entry('a', ['x']), entry('a', ['x'], { apiVersion: 'v2' }), ['a']],
  [
    'has the same applied fields in another API version',
    entry('a', ['x'], { operation: 'Apply' }),
    entry('a', ['x'], { operation: 'Apply', apiVersion: 'v2' }),
    [],
  ],
])('the writers between two versions, if a manager %s', (_, previous, next, writers) => {
  expect(findWriters(managed(previous), managed(next))).toEqual(writers);
});

describe('the fields that a revert has taken', () => {
  it('return to their old managers, which keep their later fields', () => {
    const before = managed(
      entry('a', ['x', 'lost']),
      entry('b', ['.', 'y']),
      entry('c', ['z']),
      entry('revert', ['w']),
    );
    const live = managed(
      entry('a', ['later'], { time: 'later' }),
      entry('revert', ['.', 'x', 'y', 'w']),
      entry('d', ['z']),
    );
    expect(returnFields(live, 'revert', before)).toEqual([
      entry('a', ['later', 'x'], { time: 'later' }),
      entry('d', ['z']),
      entry('b', ['.', 'y']),
    ]);
  });

  it('are cleared with one empty entry if they had no manager', () => {
    expect(returnFields(managed(entry('revert', ['x'])), 'revert', managed())).toEqual([{}]);
  });
});
