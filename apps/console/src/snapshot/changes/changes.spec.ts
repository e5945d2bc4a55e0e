import { parseChange, groupChanges } from './changes.ts';

const line = (
  change: 'added' | 'removed' | 'changed',
  resource: string | null,
  namespace: string | null,
) => ({
  change,
  key: `/registry/${resource}/${namespace}/x`,
  group: null,
  resource,
  namespace,
  name: 'x',
  lookAfter: null,
});

describe('groupChanges', () => {
  it('groups by namespace and kind, and lists the kinds with deletions first', () => {
    const changes = [
      line('changed', 'configmaps', 'shop'),
      line('removed', 'services', 'shop'),
      line('added', 'services', 'shop'),
      line('removed', 'namespaces', null),
      { ...line('added', 'widgets', 'shop'), group: 'example.com' },
    ].map(parseChange);
    expect(groupChanges(changes)).toMatchObject([
      { namespace: '', kind: 'namespaces', counts: { removed: 1, changed: 0, added: 0 } },
      { namespace: 'shop', kind: 'services', counts: { removed: 1, changed: 0, added: 1 } },
      { namespace: 'shop', kind: 'configmaps', counts: { removed: 0, changed: 1, added: 0 } },
      { namespace: 'shop', kind: 'widgets.example.com' },
    ]);
    expect(parseChange(line('added', null, null))).toMatchObject({ kind: 'other keys', namespace: '' });
  });
});
