import {
  chmod,
  copyFile,
  cp,
  mkdir,
  readdir,
  readFile,
  rename,
  rm,
  symlink,
  unlink,
  writeFile,
} from 'node:fs/promises';
import { type KlosetError } from '@etcd-kloset/errors';
import {
  clusterByName,
  renewRootCopyIfDue,
  listClusterObjects,
  readClusterDefinition,
  rotateKeys,
  writeClusterDefinition,
} from '@etcd-kloset/kloset';
import { type RetriedFailure } from '@etcd-kloset/storage';
import { type StoreConfig } from '../config/configuration.ts';
import { LocalStore, indexStoresByName } from '../spec-support/local-store.ts';
import { type StoreRequest } from './observed-storage.ts';
import { createStorePool, type StorePool, type StorePoolOptions } from './store-pool.ts';

let main: LocalStore;
let other: LocalStore;
let pool: StorePool | undefined;
let requests: StoreRequest[];
let warnings: string[];

beforeEach(async () => {
  [main, other] = await Promise.all([LocalStore.make(), LocalStore.make()]);
  requests = [];
  warnings = [];
});
afterEach(async () => {
  await pool?.close();
  pool = undefined;
  main.remove();
  other.remove();
});

function createPool(stores: StorePoolOptions['stores'], more: Partial<StorePoolOptions> = {}): StorePool {
  return (pool = createStorePool({
    stores,
    healthTimeoutMs: 60_000,
    onRequest: (request) => requests.push(request),
    onWarning: (store, sentence) => warnings.push(`${store}: ${sentence}`),
    ...more,
  }));
}

describe('a store of the pool', () => {
  it('is opened with the least privileged key that suffices', async () => {
    const stores = createPool(
      indexStoresByName(
        main.config('main', {
          writerKeyFile: main.pathInFolder('writer'),
          identityFile: main.pathInFolder('identity'),
        }),
      ),
    );
    expect((await stores.open('main', 'read')).ring.role).toBe('writer');
    expect((await stores.open('main', 'backup')).ring.role).toBe('writer');
    const { ring, store, storage } = await stores.open('main', 'decrypt');
    expect(ring.role).toBe('owner');
    expect(store.id).toBe(main.bundle.store);
    expect(store.storage).toBe(storage);
  });

  it("is read with the owner's key where the writer key is configured but not mounted", async () => {
    const keys = { writerKeyFile: main.pathInFolder('absent'), identityFile: main.pathInFolder('identity') };
    const stores = createPool(indexStoresByName(main.config('main', keys)));
    expect((await stores.open('main', 'read')).ring.role).toBe('owner');
    await expect(stores.open('main', 'backup')).rejects.toMatchObject({ code: 'key.file-failed' });
  });

  it('uses the owner key for backups if there is no other', async () => {
    const stores = createPool(
      indexStoresByName(main.config('main', { identityFile: main.pathInFolder('identity') })),
    );
    expect((await stores.open('main', 'backup')).ring.role).toBe('owner');
    expect(stores.hasKeyFor('main', 'decrypt')).toBe(true);
  });

  it('must match the configured id, the writer key or the identity file, even if the owner key opens it', async () => {
    const { store: id } = main.bundle;
    // A different store for the same owner replaces it.
    const identityFile = other.pathInFolder('identity');
    const url = other.pathInFolder('store');
    const right = { identityFile: main.pathInFolder('identity') };
    const wrong = { url, identityFile };
    const code = async (config: Partial<StoreConfig>, need: 'read' | 'backup' | 'decrypt') => {
      const stores = createPool(indexStoresByName(main.config('main', config)));
      const outcome = await stores.open('main', need).then(
        () => 'opened',
        (error: unknown) => (error as { code: string }).code,
      );
      await stores.close();
      return outcome;
    };
    for (const need of ['read', 'backup', 'decrypt'] as const) {
      expect([await code({ ...right, id }, need), await code({ ...wrong, id }, need)]).toEqual([
        'opened',
        'store.changed',
      ]);
    }
    expect(await code({ ...wrong, writerKeyFile: main.pathInFolder('writer') }, 'decrypt')).toBe(
      'key.wrong-store',
    );
    expect(warnings).toEqual([]);
    expect(await code(wrong, 'decrypt')).toBe('opened');
    expect(warnings).toEqual([expect.stringContaining(`add id: "${other.bundle.store}" to stores.main`)]);

    const namingFile = other.pathInFolder('identity-with-ids');
    const nameStores = async (...ids: string[]): Promise<void> => {
      const comments = ids.map((each) => `# store ${each}\n`).join('');
      await writeFile(namingFile, (await readFile(identityFile, 'utf8')) + comments, { mode: 0o600 });
    };
    const named = { url, identityFile: namingFile };
    await nameStores(id);
    for (const need of ['read', 'backup', 'decrypt'] as const)
      expect(await code(named, need)).toBe('store.changed');
    expect(await code({ ...named, id: other.bundle.store }, 'decrypt')).toBe('opened');
    await nameStores(id, other.bundle.store);
    expect(await code(named, 'decrypt')).toBe('opened');
    expect(warnings).toHaveLength(1);
  });

  it('says that the key of an owner is needed where it is not configured', async () => {
    const stores = createPool(indexStoresByName(main.config('main')));
    expect([stores.hasKeyFor('main', 'read'), stores.hasKeyFor('main', 'decrypt')]).toEqual([true, false]);
    await expect(stores.open('main', 'decrypt')).rejects.toMatchObject({
      code: 'key.needs-owner',
      message: expect.stringContaining('store main') as unknown,
      advice: expect.stringContaining('stores.main.identityFile') as unknown,
    });
  });

  it('is maintained with a maintenance key alone, which also reads if there is no other', async () => {
    const maintenanceKeyFile = await main.writeKey('keeper', 'keeper');
    const missing = main.pathInFolder('not-here');
    const listRoles = async (keys: Partial<StoreConfig>): Promise<string[]> => {
      const stores = createPool(indexStoresByName(main.config('main', keys)));
      const roles = (['read', 'keep'] as const).map((need) =>
        stores.open('main', need).then(
          ({ ring }) => ring.role,
          (error: unknown) => (error as KlosetError).code,
        ),
      );
      const found = await Promise.all(roles);
      expect(stores.hasKeyFor('main', 'keep')).toBe(found[1] !== 'key.needs-keeper');
      await stores.close();
      return found;
    };
    const writerKeyFile = main.pathInFolder('writer');
    expect(await listRoles({ writerKeyFile: missing, maintenanceKeyFile })).toEqual(['keeper', 'keeper']);
    expect(await listRoles({ writerKeyFile, maintenanceKeyFile })).toEqual(['writer', 'keeper']);
    expect(await listRoles({ writerKeyFile, maintenanceKeyFile: missing })).toEqual([
      'writer',
      'key.needs-keeper',
    ]);
    expect(await listRoles({ writerKeyFile })).toEqual(['writer', 'key.needs-keeper']);
    expect(await listRoles({ writerKeyFile, identityFile: main.pathInFolder('identity') })).toEqual([
      'writer',
      'owner',
    ]);
  });

  it('notices when the owner key is removed and restored', async () => {
    const identityFile = main.pathInFolder('taken-along');
    const stores = createPool(indexStoresByName(main.config('main', { identityFile })));
    for (const isThere of [false, true, false]) {
      if (isThere) await copyFile(main.pathInFolder('identity'), identityFile);
      else await rm(identityFile, { force: true });
      const opening = stores.open('main', 'decrypt').then(
        () => 'opened',
        (error: unknown) => {
          const { code, message } = error as KlosetError;
          return `${code}: ${message.includes(identityFile)}`;
        },
      );
      expect([stores.hasKeyFor('main', 'decrypt'), await opening]).toEqual([
        isThere,
        isThere ? 'opened' : 'key.needs-owner: true',
      ]);
    }
  });

  it('can be used without a key, but not opened', async () => {
    const stores = createPool(indexStoresByName(main.config('main', {})));
    const { storage, id } = await stores.openWithoutKey('main');
    expect(id).toBe(main.bundle.store);
    expect(await storage.put('clusters/x/y', Buffer.from('z'))).toBe('created');
    expect(storage.capabilities.exclusivePut).toBe(true);
    await expect(stores.open('main', 'read')).rejects.toMatchObject({ code: 'store.no-key' });
  });

  it('is opened once for concurrent callers', async () => {
    const stores = createPool(indexStoresByName(main.config('main')));
    const opened = await Promise.all(Array.from({ length: 20 }, () => stores.open('main', 'backup')));
    await stores.open('main', 'read');
    expect(new Set(opened.map(({ ring }) => ring)).size).toBe(1);
    expect(requests.filter(({ operation }) => operation === 'get')).toHaveLength(1);
  });

  it('cannot be opened under an unknown name', async () => {
    const stores = createPool(indexStoresByName(main.config('main')));
    for (const name of ['mian', 'constructor']) {
      await expect(stores.open(name, 'read')).rejects.toMatchObject({ code: 'store.unknown' });
      expect(() => stores.config(name)).toThrow('There is no store');
    }
  });
});

describe('a key', () => {
  it('that is wrong, or missing, fails its own store alone, and is read again when it was replaced', async () => {
    const stores = createPool(
      indexStoresByName(
        main.config('sound'),
        main.config('other', { writerKeyFile: other.pathInFolder('writer') }),
        main.config('missing', { writerKeyFile: main.pathInFolder('later') }),
        main.config('kind', { writerKeyFile: await main.writeKey('keeper', 'keeper') }),
        main.config('owner', { identityFile: other.pathInFolder('identity') }),
      ),
    );
    const failures = ['other', 'missing', 'kind', 'owner'].map(async (name) => {
      const error: unknown = await stores.open(name, 'read').catch((each: unknown) => each);
      return (error as { code: string }).code;
    });
    expect(await Promise.all(failures)).toEqual([
      'key.wrong-store',
      'key.file-failed',
      'key.wrong-kind',
      'key.wrong-identity',
    ]);
    expect((await stores.open('sound', 'read')).ring.role).toBe('writer');

    await main.writeKey('later');
    await main.writeKey('keeper');
    expect((await stores.open('missing', 'read')).ring.role).toBe('writer');
    expect((await stores.open('kind', 'backup')).ring.role).toBe('writer');
  });

  it('is used from the next call after it was replaced', async () => {
    const stores = createPool(indexStoresByName(main.config('main')));
    const { ring } = await stores.open('main', 'backup');
    expect(ring.clusterOnly).toBeUndefined();
    await main.writeKey('writer', 'writer', 'prod');
    const { ring: narrower } = await stores.open('main', 'backup');
    expect(narrower.clusterOnly?.name).toBe('prod');
    await unlink(main.pathInFolder('writer'));
    await expect(stores.open('main', 'backup')).rejects.toMatchObject({ code: 'key.file-failed' });
  });

  it('of an owner is read again some minutes after those of its store were rotated', async () => {
    const stores = createPool(
      indexStoresByName(main.config('main', { identityFile: main.pathInFolder('identity') })),
    );
    const { store, ring } = await stores.open('main', 'backup');
    await rotateKeys(store, main.bundle);
    expect(ring.epoch).toBe(1);
    const now = performance.now() + 10 * 60_000;
    const clock = jest.spyOn(performance, 'now').mockImplementation(() => now);
    try {
      expect((await stores.open('main', 'backup')).ring.epoch).toBe(2);
    } finally {
      clock.mockRestore();
    }
  });

  it('with loose permissions is used, with one warning', async () => {
    await main.writeKey('open');

    await chmod(main.pathInFolder('open'), 0o644);
    const stores = createPool(
      indexStoresByName(main.config('main', { writerKeyFile: main.pathInFolder('open') })),
    );
    await stores.open('main', 'read');
    await main.writeKey('open');
    await chmod(main.pathInFolder('open'), 0o644);
    await stores.open('main', 'read');
    expect(warnings).toEqual([expect.stringMatching(/^main: .*accessible to other users.*chmod 600/)]);
  });

  it('of a writer is available while its store is not', async () => {
    const stores = createPool(
      indexStoresByName(
        main.config('writer'),
        main.config('owner', { identityFile: main.pathInFolder('identity') }),
      ),
    );
    await rename(main.pathInFolder('store'), main.pathInFolder('away'));
    expect((await stores.loadKeyRingForReading('writer')).store).toBe(main.bundle.store);
    await expect(stores.loadKeyRingForReading('owner')).rejects.toMatchObject({ code: 'storage.missing' });
    await rename(main.pathInFolder('away'), main.pathInFolder('store'));
    expect((await stores.loadKeyRingForReading('owner')).role).toBe('owner');
  });
});

describe('a store with outages', () => {
  it('is opened when it first becomes available', async () => {
    await rename(main.pathInFolder('store'), main.pathInFolder('away'));
    const stores = createPool(indexStoresByName(main.config('main'), other.config('other')));
    await expect(stores.open('main', 'read')).rejects.toMatchObject({ code: 'storage.missing' });
    expect((await stores.open('other', 'read')).store.id).toBe(other.bundle.store);
    await rename(main.pathInFolder('away'), main.pathInFolder('store'));
    expect((await stores.open('main', 'read')).store.id).toBe(main.bundle.store);
  });

  it('works again for existing holders, also after a remount', async () => {
    const stores = createPool(indexStoresByName(main.config('main')));
    const { store, ring, storage } = await stores.open('main', 'backup');
    const cluster = clusterByName(store, ring, 'prod');
    await storage.put(`clusters/${cluster.id}/x`, Buffer.from('1'));
    await rename(main.pathInFolder('store'), main.pathInFolder('away'));
    await expect(storage.put(`clusters/${cluster.id}/y`, Buffer.from('1'))).rejects.toMatchObject({
      code: 'storage.missing',
    });
    // A new folder with the same contents, as after a remount.
    await cp(main.pathInFolder('away'), main.pathInFolder('store'), { recursive: true });
    expect(await storage.put(`clusters/${cluster.id}/y`, Buffer.from('1'))).toBe('created');
    expect((await storage.get(`clusters/${cluster.id}/x`)).toString()).toBe('1');
    expect((await stores.open('main', 'backup')).store.id).toBe(main.bundle.store);
  });

  it('is opened from the backup copies of kloset.json and the key files, which are then restored', async () => {
    const { store, ring } = await createPool(indexStoresByName(main.config('main'))).open('main', 'backup');
    const cluster = clusterByName(store, ring, 'prod');
    await renewRootCopyIfDue(cluster, await listClusterObjects(cluster));
    await pool!.close();
    const keyFiles = await readdir(main.pathInFolder('store/keys'));
    for (const name of ['kloset.json', ...keyFiles.map((each) => `keys/${each}`)])
      await unlink(main.pathInFolder(`store/${name}`));
    const opened = await createPool(indexStoresByName(main.config('main'))).open('main', 'backup');
    expect(opened.store.id).toBe(main.bundle.store);
    expect(await readdir(main.pathInFolder('store/keys'))).toEqual(keyFiles);
    expect(warnings).toEqual([
      expect.stringContaining('is used'),
      expect.stringMatching(/restored from a copy: keys.*, kloset\.json/),
    ]);
  });

  it('is not used when another one has taken its place', async () => {
    const stores = createPool(indexStoresByName(main.config('main')));
    const { storage } = await stores.open('main', 'backup');
    await rename(main.pathInFolder('store'), main.pathInFolder('away'));
    await symlink(other.pathInFolder('store'), main.pathInFolder('store'));
    const put = () => storage.put('clusters/x', Buffer.from('1'));
    await expect(put()).rejects.toMatchObject({ code: 'storage.missing' });
    // The first attempt detects a different folder, and the second one the different store id.
    await expect(put()).rejects.toMatchObject({ code: 'store.changed' });
    expect(await stores.checkHealth('main')).toMatchObject({
      healthy: false,
      error: { code: 'store.changed' },
    });
    await rm(main.pathInFolder('store'));
    await rename(main.pathInFolder('away'), main.pathInFolder('store'));
    expect(await put()).toBe('created');
  });
});

describe('the health of a store', () => {
  it('is good if its root file is readable, and otherwise reports the error', async () => {
    await mkdir(main.pathInFolder('empty'));
    const stores = createPool(
      indexStoresByName(
        main.config('main'),
        main.config('gone', { url: main.pathInFolder('nowhere') }),
        main.config('empty', { url: main.pathInFolder('empty') }),
        main.config('s3', { url: 's3://bucket/x', kind: 's3' }),
      ),
    );
    expect(await stores.checkHealth('main')).toMatchObject({
      name: 'main',
      kind: 'local',
      healthy: true,
      error: undefined,
    });
    expect(await stores.checkHealth('gone')).toMatchObject({
      healthy: false,
      error: { code: 'storage.missing' },
    });
    expect(await stores.checkHealth('empty')).toMatchObject({
      healthy: false,
      error: { code: 'store.not-a-store' },
    });
    expect(await stores.checkHealth('s3')).toMatchObject({
      kind: 's3',
      healthy: false,
      error: { code: 'storage.wrong-region', advice: expect.stringContaining('?region=') as unknown },
    });
  });
});

describe('requests to a store', () => {
  it('are reported with their duration and any error', async () => {
    const stores = createPool(indexStoresByName(main.config('main')));
    const { storage } = await stores.openWithoutKey('main');
    requests.length = 0;
    await storage.put('clusters/x', Buffer.from('1'));
    await expect(storage.get('clusters/y')).rejects.toThrow();
    for await (const { name } of storage.list('')) if (name !== '') break;
    await expect(storage.stat('clusters/x', { signal: AbortSignal.abort() })).rejects.toThrow();
    expect(requests.map(({ store, operation }) => `${store} ${operation}`)).toEqual([
      'main put',
      'main get',
      'main list',
    ]);
    expect(requests.map(({ error }) => (error as { code: string } | undefined)?.code)).toEqual([
      undefined,
      'storage.not-found',
      undefined,
    ]);
    for (const { ms } of requests) expect(ms).toBeGreaterThanOrEqual(0);
  });

  it('fail after the pool was closed', async () => {
    const retries: RetriedFailure[] = [];
    const stores = createPool(indexStoresByName(main.config('main')), {
      onRetry: (_, failure) => retries.push(failure),
    });
    const { storage } = await stores.openWithoutKey('main');
    await stores.close();
    await expect(storage.stat('x')).rejects.toMatchObject({ code: 'storage.closed' });
    expect(retries).toEqual([]);
  });
});

describe('the cache of a remote store', () => {
  it('avoids repeated reads, also across processes, and is not used for local stores', async () => {
    const cache = { folder: main.pathInFolder('cache'), maxBytes: 1_000_000 };
    const named = async (kind: StoreConfig['kind']): Promise<string[]> => {
      const stores = createPool(
        indexStoresByName(main.config('main', { kind, writerKeyFile: main.pathInFolder('writer') })),
        {
          cache,
        },
      );
      const { store, ring } = await stores.open('main', 'read');
      requests.length = 0;
      expect(await readClusterDefinition(clusterByName(store, ring, 'prod'))).toMatchObject({
        definition: { a: 1 },
      });
      await stores.close();
      return requests.map(({ operation }) => operation);
    };
    const { store, ring } = await createPool(indexStoresByName(main.config('main'))).open('main', 'backup');
    await writeClusterDefinition(
      clusterByName(store, ring, 'prod'),
      'prod',
      { definition: { a: 1 } },
      new Date(),
    );
    await pool?.close();
    expect(await named('local')).toEqual(['list', 'get']);
    expect(await named('s3')).toEqual(['list', 'get']);
    expect(await named('s3')).toEqual(['list']);
    expect(await named('local')).toEqual(['list', 'get']);
    expect(warnings).toEqual([]);
  });
});
