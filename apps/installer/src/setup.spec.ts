import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  generateIdentity,
  openCredentialFile,
  decryptMasterKeysAsOwner,
  openStore,
} from '@etcd-kloset/kloset';
import { hashApiKey } from '@etcd-kloset/platform';
import { openStorage } from '@etcd-kloset/storage';
import { temporaryFolder } from '@etcd-kloset/testing';
import { type SecretData, type Secrets } from './secrets-client.ts';
import { ensureSecretsAndStore } from './setup.ts';

const root = temporaryFolder();
const owner = await generateIdentity('hybrid');

/** An empty namespace and an empty folder for the store. The cluster tests run the setup against real Kubernetes. */
function createInstallation() {
  const folder = path.join(root, randomUUID());
  const storeFolder = path.join(folder, 'store');
  const configFile = path.join(folder, 'config.yaml');
  mkdirSync(folder);
  const config = {
    redis: { urlFile: '/not/mounted/url' },
    stores: { main: { url: storeFolder, writerKeyFile: '/not/mounted/writer.key' } },
    api: { keys: [{ name: 'admin', role: 'admin', hash: '${ADMIN_KEY_HASH}' }] },
  };
  writeFileSync(configFile, JSON.stringify(config));
  const stored = new Map<string, SecretData>();

  function run({ failAtWrite = Infinity, recipient = owner.recipient } = {}): Promise<void> {
    let writes = 0;
    const write = <T>(change: () => T): Promise<T> =>
      ++writes === failAtWrite ? Promise.reject(new Error('killed')) : Promise.resolve(change());
    const secrets: Secrets = {
      read: (name) => Promise.resolve(stored.get(name)),
      create: (name, data) => write(() => !stored.has(name) && stored.set(name, data).has(name)),
      remove: (name) => write(() => void stored.delete(name)),
    };
    const names = ['redis', 'api-keys', 'definitions', 'writer', 'keeper', 'journal'];
    const args = ['--store=main', `--recipient=${recipient}`, '--redis-address=redis:6379'];
    args.push(...names.map((name) => `--${name}-secret=${name}`));
    return ensureSecretsAndStore(args, { ETCD_KLOSET_CONFIG: configFile }, secrets, () => undefined);
  }

  async function expectWorkingKeys(): Promise<void> {
    expect([...stored.keys()].sort()).toEqual(['api-keys', 'definitions', 'keeper', 'redis', 'writer']);
    const storage = await openStorage(storeFolder);
    const store = await openStore(storage);
    await decryptMasterKeysAsOwner(store, { identities: [owner.identity], passphrases: [] });
    for (const role of ['writer', 'keeper'] as const) {
      const file = path.join(folder, role);
      writeFileSync(file, stored.get(role)![`${role}.key`]!);
      expect((await openCredentialFile(store, file, role, () => undefined)).role).toBe(role);
    }
    await storage.close();
  }

  return { stored, storeFolder, run, expectWorkingKeys };
}

describe('the setup job', () => {
  it('creates a store that the recipient owns, and the Secrets of the services', async () => {
    const { run, stored, expectWorkingKeys } = createInstallation();
    await run();
    await expectWorkingKeys();
    expect(hashApiKey(stored.get('api-keys')!['admin-key']!)).toBe(stored.get('api-keys')!['admin-hash']);
  });

  it('changes nothing when it runs again, even with another recipient', async () => {
    const { run, stored, expectWorkingKeys } = createInstallation();
    await run();
    const before = new Map(stored);
    await run({ failAtWrite: 1, recipient: (await generateIdentity('x25519')).recipient });
    expect(stored).toEqual(before);
    await expectWorkingKeys();
  });

  it.each([1, 2, 3, 4, 5, 6, 7])('finishes after it was killed at write %i', async (failAtWrite) => {
    const { run, expectWorkingKeys } = createInstallation();
    await expect(run({ failAtWrite })).rejects.toThrow('killed');
    await run();
    await expectWorkingKeys();
  });

  it('does not replace a lost store by an empty one', async () => {
    const { run, storeFolder } = createInstallation();
    await run();
    rmSync(storeFolder, { recursive: true });
    await expect(run()).rejects.toMatchObject({ code: 'installer.store-missing' });
    expect(existsSync(path.join(storeFolder, 'kloset.json'))).toBe(false);
  });

  it('asks for the keys of an existing store', async () => {
    const { run, stored } = createInstallation();
    await run();
    stored.clear();
    await expect(run()).rejects.toMatchObject({ code: 'installer.keys-missing' });
    expect([...stored.keys()]).toEqual(['redis', 'api-keys', 'definitions']);
  });

  it('does not hand out the keys of an interrupted run for another store', async () => {
    const [interrupted, other] = [createInstallation(), createInstallation()];
    await expect(interrupted.run({ failAtWrite: 5 })).rejects.toThrow('killed');
    await other.run();
    other.stored.clear();
    other.stored.set('journal', interrupted.stored.get('journal')!);
    await expect(other.run()).rejects.toMatchObject({ code: 'installer.keys-missing' });
    expect(other.stored.has('writer')).toBe(false);
  });

  it('rejects a mistyped recipient before it creates the store', async () => {
    const { run, stored } = createInstallation();
    await expect(run({ recipient: owner.recipient.slice(0, -1) })).rejects.toMatchObject({
      code: 'key.bad-recipient',
    });
    expect(stored.has('journal')).toBe(false);
  });
});
