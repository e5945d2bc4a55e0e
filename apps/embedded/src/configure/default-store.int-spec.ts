import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createCredentialRing, openStore, readCredentialFile } from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { createAndLockStateFolder, type StateFolder } from '../state/state-folder.ts';
import { openOrCreateDefaultStore } from './default-store.ts';

describe('the store in the state folder', () => {
  let parent: string;
  let state: StateFolder;
  beforeEach(async () => {
    parent = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-own-store-'));
    state = await createAndLockStateFolder(path.join(parent, 'state'));
  });
  afterEach(() => rm(parent, { recursive: true }));

  it('is created once, with an owner key and a writer key that are private', async () => {
    const made = await openOrCreateDefaultStore(state);
    expect(made.isNew).toBe(true);
    expect(await openOrCreateDefaultStore(state)).toEqual({ ...made, isNew: false });
    for (const file of [made.identityFile, made.writerKeyFile]) {
      expect((await stat(file)).mode & 0o777).toBe(0o600);
    }
    const storage = await openStorage(made.folder);
    const { id } = await openStore(storage);
    const { credential } = await readCredentialFile(made.writerKeyFile);
    expect(credential.role).toBe('writer');
    expect(createCredentialRing(credential).store).toBe(id);
    await storage.close();
  });

  it('is completed by the next start after an interrupted one', async () => {
    const made = await openOrCreateDefaultStore(state);
    await rm(made.writerKeyFile);
    await openOrCreateDefaultStore(state);
    expect((await readCredentialFile(made.writerKeyFile)).credential.role).toBe('writer');

    await rm(made.folder, { recursive: true });
    await rm(made.writerKeyFile);
    const { isNew } = await openOrCreateDefaultStore(state);
    expect(isNew).toBe(true);
    await rm(made.writerKeyFile);
    // The existing identity opens the store.
    await openOrCreateDefaultStore(state);
  });
});
