import { buildEtcdFile, ScratchFolder, type Write } from '@etcd-kloset/snapshot-io/testing';
import { findRevisionBeforeDeletion } from './missing-key-errors.ts';
import { createNamespaceKeyFilter } from './resolve-names.ts';
import { viewFile } from './view-file.ts';

let scratch: ScratchFolder;
beforeAll(() => {
  scratch = new ScratchFolder();
});
afterAll(() => scratch.remove());

const object = (kind: string, name: string, metadata: object = {}): string =>
  JSON.stringify({ apiVersion: 'v1', kind, metadata: { name, ...metadata } });
const NAMESPACE = '/registry/namespaces/blog';
const MAP = '/registry/configmaps/blog/';
const POD = '/registry/pods/blog/web-1';
const OWNED = { ownerReferences: [{ kind: 'ReplicaSet', name: 'web', controller: true }] };

/** @param writes one per revision, starting at 2; a write without a value is a deletion */
async function before(...writes: readonly (readonly [key: string, value?: string])[]) {
  const rows = writes.map(([key, value], at): Write => ({ main: at + 2, key, value }));
  const view = await viewFile(scratch.writeNamedFile('db', buildEtcdFile(rows)));
  try {
    return await findRevisionBeforeDeletion(
      view,
      createNamespaceKeyFilter('blog', view.kubernetesPrefixes),
      'blog',
    );
  } finally {
    await view.close();
  }
}

describe('finding the revision before a deletion', () => {
  const there = [
    [NAMESPACE, object('Namespace', 'blog')],
    [`${MAP}a`, object('ConfigMap', 'a')],
    [`${MAP}b`, object('ConfigMap', 'b')],
  ] as const;
  const going = [
    NAMESPACE,
    object('Namespace', 'blog', { deletionTimestamp: '2026-12-20T12:00:00Z' }),
  ] as const;

  it('returns the last revision before the deletion of the namespace began', async () => {
    const found = await before(...there, going, [`${MAP}a`], [`${MAP}b`], [NAMESPACE]);
    expect(found).toEqual({ revision: 4, objects: 2, isOfNamespace: true });
    // An object that was deleted earlier does not move the result to an older revision.
    const replaced = await before(
      ...there,
      [`${MAP}c`, object('ConfigMap', 'c')],
      [`${MAP}a`],
      going,
      [`${MAP}b`],
      [`${MAP}c`],
    );
    expect(replaced).toEqual({ revision: 6, objects: 2, isOfNamespace: true });
  });

  it('returns a revision with the objects when they were deleted before the namespace', async () => {
    const found = await before(...there, [`${MAP}a`], [`${MAP}b`], going, [NAMESPACE]);
    expect(found).toEqual({ revision: 4, objects: 2, isOfNamespace: true });
  });

  it('returns a revision with the objects when the namespace still exists', async () => {
    expect(await before(...there, [`${MAP}a`], [`${MAP}b`])).toEqual({
      revision: 4,
      objects: 2,
      isOfNamespace: false,
    });
  });

  it('finds nothing when only objects that controllers recreate were deleted', async () => {
    expect(await before(...there, [POD, object('Pod', 'web-1', OWNED)], [POD])).toBeUndefined();
    expect(await before(...there, [POD, object('Pod', 'web-1')], [POD])).toMatchObject({ revision: 5 });
  });
});
