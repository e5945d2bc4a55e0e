import {
  epochAnnouncementName,
  KEY_FOLDER,
  keyFileName,
  KEYS_PREFIX,
  decryptMasterKeysAsOwner,
  openStore,
  removeKeyFiles,
  rotateKeys,
  STORE_FILE,
  encryptMasterKeys,
} from '@etcd-kloset/kloset';
import { bindStorageMethods, makeTestStore } from '@etcd-kloset/snapshot-io/testing';
import { type CopiedStores, makeCopiedStores, readAllObjects } from './spec-support/copied-stores.ts';
import { copyKeyFiles, createStoreWithCopiedKeys } from './key-files.ts';

let stores: CopiedStores;
beforeEach(async () => (stores = await makeCopiedStores()));
afterEach(() => stores.remove());

async function addKey(to: 'from' | 'to', label: string): Promise<string> {
  const bytes = await encryptMasterKeys(stores.test.bundle, { passphrase: label, workFactor: 4 });
  const name = keyFileName(label, bytes);
  await stores[to].storage.put(KEY_FOLDER + name, bytes);
  return name;
}

describe('a store that is created with the keys of another', () => {
  it('has the same kloset.json and key files, and so the same id', async () => {
    expect(await readAllObjects(stores.to.storage)).toEqual(await readAllObjects(stores.from.storage));
    expect(await openStore(stores.to.storage)).toMatchObject({
      id: stores.from.id,
      created: stores.from.created,
    });
  });

  it('skips corrupt key files, and is not created if none is intact', async () => {
    const damaged = `${KEYS_PREFIX}eve-0123456789abcdef.age`;
    await stores.from.storage.put(damaged, Buffer.from('age'));
    const empty = await makeTestStore();
    const like = async (warnings: string[]) => {
      for (const name of (await readAllObjects(empty.storage)).keys()) await empty.storage.delete(name);
      return createStoreWithCopiedKeys(empty.storage, stores.from, (sentence) => warnings.push(sentence));
    };
    const warnings: string[] = [];
    expect((await like(warnings)).keyFiles).toEqual([expect.stringMatching(/^owner-/)]);
    expect(warnings).toEqual([expect.stringMatching(/eve-0123456789abcdef.age is damaged/)]);

    for (const name of (await readAllObjects(stores.from.storage)).keys()) {
      if (name.startsWith('keys/owner-')) await stores.from.storage.delete(name);
    }
    await expect(like([])).rejects.toMatchObject({ code: 'key.unreadable' });
    expect((await readAllObjects(empty.storage)).has(STORE_FILE)).toBe(false);
    await empty.remove();
  });

  it('keeps its keys when a concurrent creation of the same store fails midway', async () => {
    const { storage } = stores.to;
    for (const name of (await readAllObjects(storage)).keys()) await storage.delete(name);
    const like = (whenStoreFile: () => Promise<unknown>) =>
      createStoreWithCopiedKeys(
        {
          ...bindStorageMethods(storage),
          put: async (name, parts) => {
            if (name === STORE_FILE) await whenStoreFile();
            return storage.put(name, parts);
          },
        },
        stores.from,
        () => undefined,
      );
    await like(() => expect(like(() => Promise.reject(new Error('full')))).rejects.toThrow('full'));
    expect(await readAllObjects(storage)).toEqual(await readAllObjects(stores.from.storage));
  });
});

describe('copying key files', () => {
  it('copies those that the target lacks, and reports those that only the target has', async () => {
    const added = await addKey('from', 'carol');
    const removed = await addKey('to', 'dave');
    expect(await copyKeyFiles(stores.from, stores.to)).toEqual({
      carried: [added],
      onlyThere: [removed],
      damaged: [],
    });
    expect(await copyKeyFiles(stores.from, stores.to)).toMatchObject({ carried: [] });
  });

  it('copies new key epochs, so that owners can open the copy after a rotation', async () => {
    const rotated = await rotateKeys(stores.from, stores.test.bundle);
    await addKey('from', 'carol');
    await addKey('to', 'dave');
    expect(await copyKeyFiles(stores.from, stores.to, undefined, 'epochs')).toMatchObject({
      carried: [expect.stringMatching(/^epoch-2-/)],
      onlyThere: [],
    });
    const secrets = { identities: [], passphrases: ['open sesame'] };
    expect(await decryptMasterKeysAsOwner(stores.to, secrets)).toEqual(rotated);
    expect(await stores.to.storage.stat(epochAnnouncementName(2))).toBeDefined();
  });

  it('refuses a target whose keys were rotated separately', async () => {
    for (const store of [stores.from, stores.to]) await rotateKeys(store, stores.test.bundle);
    await expect(copyKeyFiles(stores.from, stores.to)).rejects.toMatchObject({ code: 'copy.other-keys' });
  });

  it('copies the announcement of an epoch whose key file the target already has', async () => {
    await rotateKeys(stores.from, stores.test.bundle);
    await copyKeyFiles(stores.from, stores.to);
    await stores.to.storage.delete(epochAnnouncementName(2));
    await copyKeyFiles(stores.from, stores.to);
    expect(await stores.to.storage.stat(epochAnnouncementName(2))).toBeDefined();
  });

  it('copies the marker of a removed key instead of the key, so that it opens neither store', async () => {
    const carol = await addKey('from', 'carol');
    await copyKeyFiles(stores.from, stores.to);
    await removeKeyFiles(stores.from, stores.test.bundle, [carol]);
    const nothing = { carried: [], onlyThere: [], damaged: [] };
    expect(await copyKeyFiles(stores.from, stores.to)).toEqual({ ...nothing, onlyThere: [carol] });
    expect(await copyKeyFiles(stores.to, stores.from)).toEqual(nothing);
    expect((await readAllObjects(stores.from.storage)).has(KEYS_PREFIX + carol)).toBe(false);
    const secrets = { identities: [], passphrases: ['carol'] };
    await expect(decryptMasterKeysAsOwner(stores.to, secrets)).rejects.toMatchObject({ code: 'key.removed' });
  });

  it('skips corrupt key files', async () => {
    const damaged = `${KEYS_PREFIX}eve-0123456789abcdef.age`;
    await stores.from.storage.put(damaged, Buffer.from('age'));
    const copied = await copyKeyFiles(stores.from, stores.to);
    expect(copied).toMatchObject({ carried: [], damaged: [expect.stringMatching(/eve-/)] });
    expect((await readAllObjects(stores.to.storage)).has(damaged)).toBe(false);
  });
});
