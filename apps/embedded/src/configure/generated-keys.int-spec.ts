import { mkdtemp, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  clusterByName,
  openCredentialFile,
  openStore,
  readClusterDefinition,
  writeClusterDefinition,
} from '@etcd-kloset/kloset';
import { buildSignedEnvelope } from '@etcd-kloset/platform/definitions';
import { openStorage } from '@etcd-kloset/storage';
import { createAndLockStateFolder, type StateFolder } from '../state/state-folder.ts';
import { readOrCreateDefinitionKeys } from './generated-keys.ts';
import { openOrCreateDefaultStore, type OwnStore } from './default-store.ts';

describe('the keys for definitions in the state folder', () => {
  let parent: string;
  let state: StateFolder;
  let own: OwnStore;
  beforeEach(async () => {
    parent = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-definitions-'));
    state = await createAndLockStateFolder(path.join(parent, 'state'));
    own = await openOrCreateDefaultStore(state);
  });
  afterEach(() => rm(parent, { recursive: true }));

  /** Registers a cluster without a signature, as an older version or any holder of the writer key could. */
  async function register(name: string): Promise<void> {
    await withCluster(name, async (cluster) => {
      const definition = { name, store: 'local', endpoints: ['a:2379'] };
      const sealed = buildSignedEnvelope(cluster.ring, name, definition);
      await writeClusterDefinition(cluster, name, { definition: sealed }, new Date());
    });
  }
  const isSigned = (name: string): Promise<boolean> =>
    withCluster(name, async (cluster) => {
      const { definition } = (await readClusterDefinition(cluster))!;
      return 'api' in (definition as object);
    });
  async function withCluster<T>(
    name: string,
    work: (cluster: ReturnType<typeof clusterByName>) => Promise<T>,
  ): Promise<T> {
    const storage = await openStorage(own.folder);
    try {
      const store = await openStore(storage);
      const ring = await openCredentialFile(store, own.writerKeyFile, 'writer', () => undefined);
      return await work(clusterByName(store, ring, name));
    } finally {
      await storage.close();
    }
  }

  it('are created once, and sign existing definitions only then', async () => {
    await register('before');
    const { signingKeyFile, publicKeyFile } = await readOrCreateDefinitionKeys(state, own);
    expect((await stat(signingKeyFile!)).mode & 0o777).toBe(0o600);
    expect(await isSigned('before')).toBe(true);
    const made = await readFile(publicKeyFile!, 'utf8');
    await register('later');
    await readOrCreateDefinitionKeys(state, own);
    expect(await isSigned('later')).toBe(false);
    expect(await readFile(publicKeyFile!, 'utf8')).toBe(made);

    // Simulate an interrupted start.
    await rm(publicKeyFile!);
    await readOrCreateDefinitionKeys(state, own);
    expect([await readFile(publicKeyFile!, 'utf8'), await isSigned('later')]).toEqual([made, true]);
  });
});
