import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import path from 'node:path';
import {
  createCredentialRing,
  issueWriterCredential,
  createOwnerRing,
  rotateKeys,
} from '@etcd-kloset/kloset';
import { backupCluster, importFile } from '@etcd-kloset/backup';
import { writeEtcdFile } from './support/etcd-file.ts';
import { makeTestStore, type TestStore } from './support/test-store.ts';

describe('a store whose keys were rotated', () => {
  let at: TestStore;
  beforeEach(async () => (at = await makeTestStore()));
  afterEach(() => at.remove());

  it('rejects imports and backups that use a writer key from before the rotation', async () => {
    const old = createCredentialRing(issueWriterCredential(at.bundle, 'prod'));
    const file = path.join(at.folder, 'etcd.db');
    await writeEtcdFile(file, [{ revision: 2, key: 'a', value: Buffer.from('b') }]);
    const options = { store: at.store, cluster: 'prod', file };
    await importFile({ ...options, ring: old });
    const rotated = await rotateKeys(at.store, at.bundle);
    const refused = {
      code: 'key.ended',
      advice: expect.stringContaining('keys writer --cluster "prod"') as string,
    };
    await expect(importFile({ ...options, ring: old })).rejects.toMatchObject(refused);
    // This server never responds. The backup must fail without waiting for the snapshot stream.
    const silent = createServer().listen(0, '127.0.0.1');
    await once(silent, 'listening');
    try {
      const connection = { endpoints: [`127.0.0.1:${(silent.address() as AddressInfo).port}`] };
      await expect(backupCluster({ ...options, ring: old, connection })).rejects.toMatchObject(refused);
    } finally {
      silent.close();
    }
    await expect(importFile({ ...options, ring: createOwnerRing(rotated) })).resolves.toMatchObject({
      cluster: 'prod',
    });
  });
});
