import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { generateIdentity, decryptMasterKeysAsOwner, openStore } from '@etcd-kloset/kloset';
import { openStorageWithRetry } from '@etcd-kloset/storage';
import { describeWith, MinioServer, requireMinio } from '@etcd-kloset/testing';
import { type SecretData, type Secrets } from './secrets-client.ts';
import { ensureSecretsAndStore } from './setup.ts';

await describeWith(requireMinio(), 'the setup job on MinIO', (program) => {
  let minio: MinioServer;
  beforeAll(async () => {
    minio = await MinioServer.start(program);
    await minio.makeBucket('backups');
  });
  afterAll(() => minio.stop());

  it('creates a store that the recipient owns', async () => {
    const writeFile = (name: string, text: string): string => {
      writeFileSync(path.join(minio.folder, name), text);
      return path.join(minio.folder, name);
    };
    const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = minio.credentials;
    const url = minio.url('backups', 'main');
    const s3 = {
      accessKeyIdFile: writeFile('id', accessKeyId),
      secretAccessKeyFile: writeFile('secret', secretAccessKey),
    };
    const config = {
      redis: { url: 'redis://unused' },
      stores: { main: { url, s3, writerKeyFile: '/unused' } },
    };
    const stored = new Map<string, SecretData>();
    const secrets: Secrets = {
      read: (name) => Promise.resolve(stored.get(name)),
      create: (name, data) => Promise.resolve(!stored.has(name) && stored.set(name, data).has(name)),
      remove: (name) => Promise.resolve(void stored.delete(name)),
    };
    const { recipient, identity } = await generateIdentity('x25519');
    const names = ['api-keys', 'definitions', 'writer', 'keeper', 'journal'];
    const args = [
      '--store=main',
      `--recipient=${recipient}`,
      ...names.map((name) => `--${name}-secret=${name}`),
    ];

    await ensureSecretsAndStore(
      args,
      { ETCD_KLOSET_CONFIG: writeFile('config.yaml', JSON.stringify(config)) },
      secrets,
      () => undefined,
    );

    expect([...stored.keys()].sort()).toEqual(['api-keys', 'definitions', 'keeper', 'writer']);
    const s3Credentials = () => Promise.resolve({ accessKeyId, secretAccessKey });
    const storage = await openStorageWithRetry(url, { s3Credentials });
    const store = await openStore(storage);
    expect((await decryptMasterKeysAsOwner(store, { identities: [identity], passphrases: [] })).store).toBe(
      store.id,
    );
    await storage.close();
  });
});
