import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  createCredentialRing,
  createOwnerRing,
  issueWriterCredential,
  rotateKeys,
} from '@etcd-kloset/kloset';
import { openSnapshot, readAttachments } from '@etcd-kloset/restore';
import { makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { describeWith, EtcdCluster, requireEtcd, temporaryFolder } from '@etcd-kloset/testing';
import { backupCluster } from '../backup.ts';
import { collectHostFiles } from './collected-host-files.ts';
import { encryptedHostFilesSchema, parseJoinedHostFiles } from './encrypted-host-files.ts';

const CA_KEY = 'etc/kubernetes/pki/ca.key';
const root = temporaryFolder();

await describeWith(requireEtcd('3.5'), 'host files for the key that a join manifest has pinned', () => {
  let etcd: EtcdCluster;
  let test: TestStore;
  beforeAll(async () => {
    etcd = await EtcdCluster.start();
    test = await makeTestStore();
  });
  afterAll(async () => {
    await etcd.stop();
    await test.remove();
  });

  it('are backed up and restored after that key was retired', async () => {
    const { store, id } = test.cluster;
    const pinnedKey = test.ring;
    const bundle = await rotateKeys(store, await rotateKeys(store, test.bundle));
    mkdirSync(path.join(root, path.dirname(CA_KEY)), { recursive: true });
    writeFileSync(path.join(root, CA_KEY), 'the private key');
    const { encrypt } = await collectHostFiles('kubeadm', root, pinnedKey, id);
    const stored = JSON.stringify(encryptedHostFilesSchema.parse(encrypt()));
    const warnings: string[] = [];
    const writer = createCredentialRing(issueWriterCredential(bundle));
    expect([pinnedKey.epoch, writer.epoch]).toEqual([1, 3]);

    const summary = await backupCluster({
      store,
      ring: writer,
      cluster: 'prod',
      connection: { endpoints: etcd.endpoints },
      encryptedAttachments: parseJoinedHostFiles(stored, (warning) => warnings.push(warning)),
    });

    const files = await readAttachments(await openSnapshot(store, createOwnerRing(bundle), summary.id));
    expect(files.map(({ name, bytes }) => [name, Buffer.from(bytes).toString()])).toEqual([
      [CA_KEY, 'the private key'],
    ]);
    expect(warnings).toEqual([]);
  });
});
