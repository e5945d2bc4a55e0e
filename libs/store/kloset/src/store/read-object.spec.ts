import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { withRequestCounts, type ObjectVersion, type Storage, StorageError } from '@etcd-kloset/storage';
import { flipBit } from '../check/testing/damage.ts';
import { sampleRows } from '../check/testing/plain-rows.ts';
import { putSnapshot, type SnapshotParts } from '../check/testing/put-snapshot.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { createDiskCache } from '../cache/disk-cache.ts';
import {
  chunkName,
  clusterConfigObjectName,
  snapshotRecordName,
  STORE_FILE,
  tableName,
} from '../format/object-names.ts';
import { createOwnerRing } from '../keys/master-bundle.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { createMemoryStorage, type MemoryStorage } from '../testing/memory-storage.ts';
import {
  type Cluster,
  readEncryptedChunk,
  readSnapshot,
  readSummary,
  readTable,
} from '../cluster/cluster-folder.ts';
import { readClusterConfigObject } from '../cluster/cluster-config.ts';
import { findSnapshot } from '../snapshots/snapshots.ts';
import { findIntactVersion, withMemoryBudget } from './read-object.ts';
import { decryptMasterKeysAsOwner, readKeyFiles } from '../key-management/open-keys.ts';
import { openStore } from '../open/open-store.ts';
import { type RecoveredObject, type Store } from './store.ts';

const MIB = 1024 * 1024;

const settled = () => new Promise((resolve) => setImmediate(resolve));

describe('the memory budget for a store’s objects', () => {
  it('limits the bytes in use and admits requests in order', async () => {
    const { begun, start } = starter();
    const a = start('s', 40, 'a');
    const b = start('s', 30, 'b');
    const c = start('s', 20, 'c');
    await settled();
    expect(begun).toEqual(['a']);
    a.end();
    expect(await a.work).toBe('a');
    await settled();
    expect(begun).toEqual(['a', 'b', 'c']);
    b.end();
    c.end();
    await Promise.all([b.work, c.work]);
  });

  it('runs an oversized request alone, and does not delay small objects or other stores', async () => {
    const { begun, start } = starter();
    const large = start('s', 1000, 'large');
    const next = start('s', 2, 'next');
    const others = [start('s', 1, 'small'), start('other', 60, 'other')];
    await settled();
    expect(begun).toEqual(['small', 'large', 'other']);
    large.end();
    await large.work;
    await settled();
    expect(begun).toContain('next');
    for (const each of [next, ...others]) each.end();
    await Promise.all([next.work, ...others.map(({ work }) => work)]);
  });

  it('is released if the work fails', async () => {
    const fail = () => withMemoryBudget('s', 64 * MIB, () => Promise.reject(new Error('no')));
    await expect(fail()).rejects.toThrow('no');
    await expect(fail()).rejects.toThrow('no');
  });
});

let test: TestStore & { readonly storage: MemoryStorage };

let parts: SnapshotParts;

let recovered: RecoveredObject[];

let cluster: Cluster;

beforeEach(async () => {
  test = await makeTestStore(() => createMemoryStorage());
  parts = await putSnapshot(test, {
    cluster: 'prod',
    chunks: [sampleRows(2, 20)],
    time: new Date('2026-01-01T00:00:00Z'),
  });
  recovered = [];
  cluster = withRecovery(test.store);
});

afterEach(() => test.remove());

const withRecovery = (store: Store): Cluster => ({
  ...parts.cluster,
  store: { ...store, onRecovered: (found) => recovered.push(found) },
});

const need = (kind: 'chunk' | 'table'): string => parts.needs.find((each) => each.kind === kind)!.digest;

const record = (): string => snapshotRecordName(cluster.id, parts.summary.id);

const corrupt = async (name: string): Promise<void> =>
  void test.storage.overwrite(name, flipBit(await test.storage.get(name), 60));

describe('an object that was overwritten or deleted in a versioned bucket', () => {
  it('is read from its older version, and the recovery is reported', async () => {
    await corrupt(chunkName(cluster.id, need('chunk')));
    test.storage.hide(tableName(cluster.id, need('table')));
    await corrupt(record());
    await corrupt(clusterConfigObjectName(cluster.id, 1));
    await readEncryptedChunk(cluster, need('chunk'));
    await readTable(cluster, need('table'));
    await readSnapshot(cluster, parts.summary.id);
    expect((await readClusterConfigObject(cluster, '00000001')).name).toBe('prod');
    expect(recovered.map(({ name, was }) => `${was} ${name.split('/')[2]!}`)).toEqual([
      'overwritten chunks',
      'deleted tables',
      'overwritten snapshots',
      'overwritten config',
    ]);
  });

  it('is not recovered unless the store was opened with onRecovered', async () => {
    await corrupt(chunkName(cluster.id, need('chunk')));
    test.storage.hide(tableName(cluster.id, need('table')));
    expect(await captureErrorCode(() => readEncryptedChunk(parts.cluster, need('chunk')))).toBe(
      'object.rotten',
    );
    expect(await captureErrorCode(() => readTable(parts.cluster, need('table')))).toBe('object.missing');
    expect(test.storage.requests.filter((request) => request.startsWith('get-version'))).toEqual([]);
  });

  it('holds only one large older version in memory at a time', async () => {
    let held = 0;
    let mostHeld = 0;
    const { versions } = test.storage;
    const storage: Storage = {
      ...test.storage,
      versions: {
        ...versions!,
        async get(...asked) {
          mostHeld = Math.max(mostHeld, ++held);
          await new Promise((resolve) => setImmediate(resolve));
          held--;
          return versions!.get(...asked);
        },
      },
    };
    await corrupt(record());
    const reader = withRecovery({ ...test.store, storage });
    const read = await Promise.all(Array.from({ length: 8 }, () => readSummary(reader, parts.summary.id)));
    expect(read.map(({ cluster: name }) => name)).toEqual(Array(8).fill('prod'));
    expect(mostHeld).toBe(1);
  });

  it('is recovered if it was overwritten with a valid record of another snapshot', async () => {
    const later = await putSnapshot(test, {
      cluster: 'prod',
      chunks: [],
      kept: parts,
      time: new Date('2026-01-01T01:00:00Z'),
    });
    test.storage.overwrite(
      record(),
      await test.storage.get(snapshotRecordName(cluster.id, later.summary.id)),
    );
    expect(await captureErrorCode(() => readSummary(parts.cluster, parts.summary.id))).toBe(
      'seal.does-not-open',
    );
    expect((await readSummary(cluster, parts.summary.id)).id).toBe(parts.summary.id);
  });

  it.each(['storage.io', 'storage.denied', 'storage.frozen'] as const)(
    'is recovered if the newer version cannot be read: %s',
    async (refusal) => {
      const names = [STORE_FILE, record(), chunkName(cluster.id, need('chunk'))];
      for (const name of names) test.storage.overwrite(name, Buffer.from('of no use'), refusal);
      expect(await captureErrorCode(() => openStore(test.storage))).toBe(refusal);
      await openStore(test.storage, { onRecovered: (found) => recovered.push(found) });
      await readSnapshot(cluster, parts.summary.id);
      await readEncryptedChunk(cluster, need('chunk'));
      expect(recovered.map(({ name, was }) => [name, was])).toEqual(
        names.map((name) => [name, 'overwritten']),
      );
      // If no version is intact, the error of the current version is reported.
      await test.storage.delete(record());
      await test.storage.put(record(), Buffer.from('rot'));
      test.storage.overwrite(record(), Buffer.from('more'), refusal);
      expect(await captureErrorCode(() => readSnapshot(cluster, parts.summary.id))).toBe(refusal);
    },
  );

  it('is reported with thaw advice if its older version is in cold storage', async () => {
    const name = chunkName(cluster.id, need('chunk'));
    const frozen = test.storage.objects.get(name)!;
    frozen.readError = 'storage.frozen';
    for (const [tamper, code] of [
      [() => overwriteFrozen(name), 'object.rotten'],
      [() => test.storage.hide(name), 'object.missing'],
    ] as const) {
      await tamper();
      await expect(readEncryptedChunk(cluster, need('chunk'))).rejects.toMatchObject({
        code,
        message: expect.stringMatching(
          String.raw`\. Its older version ${frozen.version} of ${frozen.modified.toISOString()} exists, but is in cold storage\.$`,
        ) as string,
        advice: `Thaw ${frozen.version}.`,
      });
    }
  });
  const overwriteFrozen = (name: string): unknown => test.storage.overwrite(name, Buffer.from('junk'));

  it('is recovered if it is kloset.json or a key file', async () => {
    const [key] = await readKeyFiles(test.storage);
    test.storage.overwrite(STORE_FILE, Buffer.from('{}'));
    test.storage.overwrite(`keys/${key!.name}`, Buffer.from('junk'));
    expect(await captureErrorCode(() => openStore(test.storage))).toBe('object.rotten');
    const onRecovered = (found: RecoveredObject): void => void recovered.push(found);
    expect((await openStore(test.storage, { onRecovered })).id).toBe(test.store.id);
    expect(await readKeyFiles(test.storage, undefined, onRecovered)).toEqual([key]);
    expect((await readKeyFiles(test.storage))[0]!.bytes).toEqual(Buffer.from('junk'));
    expect(recovered).toHaveLength(2);
  });

  it('does not block the other key files if it is an unreadable key file', async () => {
    const [key] = await readKeyFiles(test.storage);
    const name = 'keys/a-0123456789abcdef.age';
    await test.storage.put(name, Buffer.from('x'));
    test.storage.overwrite(name, Buffer.from('x'), 'storage.frozen');
    const secrets = { identities: [], passphrases: ['open sesame'] };
    expect((await decryptMasterKeysAsOwner(cluster.store, secrets)).store).toBe(test.store.id);
    await test.storage.delete(`keys/${key!.name}`);
    expect(await captureErrorCode(() => decryptMasterKeysAsOwner(cluster.store, secrets))).toBe(
      'storage.frozen',
    );
  });

  it('is found by its full id if it is a deleted snapshot record', async () => {
    test.storage.hide(record());
    const find = (id: string, store: Store) => findSnapshot(store, test.ring, id, 'prod');
    expect(await captureErrorCode(() => find(parts.summary.id, test.store))).toBe('snapshot.none');
    expect(await captureErrorCode(() => find('latest', cluster.store))).toBe('snapshot.none');
    expect((await find(parts.summary.id, cluster.store)).id).toBe(parts.summary.id);
    const other = '20250101t000000000z-00000000';
    expect(await captureErrorCode(() => find(other, cluster.store))).toBe('snapshot.none');
  });

  it('can be recovered even if every object in the store was deleted', async () => {
    const names: string[] = [];
    for await (const { name } of test.storage.list('')) names.push(name);
    for (const name of names) test.storage.hide(name);
    expect(await captureErrorCode(() => openStore(test.storage))).toBe('store.not-a-store');
    const onRecovered = (found: RecoveredObject): void => void recovered.push(found);
    const store = await openStore(test.storage, { onRecovered });
    const bundle = await decryptMasterKeysAsOwner(store, { identities: [], passphrases: ['open sesame'] });
    const found = await findSnapshot(store, createOwnerRing(bundle), parts.summary.id, 'prod');
    expect((await readSnapshot(found.cluster, found.id)).summary.id).toBe(parts.summary.id);
    await readEncryptedChunk(found.cluster, need('chunk'));
    expect(recovered.every(({ was }) => was === 'deleted')).toBe(true);
  });

  it('fails with the error of the current version if no version is intact', async () => {
    const name = chunkName(cluster.id, need('chunk'));
    await test.storage.delete(name);
    await test.storage.put(name, Buffer.from('rot'));
    test.storage.overwrite(name, Buffer.from('more rot'));
    expect(await captureErrorCode(() => readEncryptedChunk(cluster, need('chunk')))).toBe('object.rotten');
    expect(recovered).toEqual([]);
  });

  it('is found among many versions, and only 16 versions are tried', async () => {
    const name = chunkName(cluster.id, need('chunk'));
    const size = (await test.storage.get(name)).length;
    for (let i = 0; i < 1000; i++) test.storage.overwrite(name, Buffer.alloc(size, i % 7));
    await readEncryptedChunk(cluster, need('chunk'));
    expect(test.storage.requests.filter((request) => request.startsWith('get-version'))).toHaveLength(1);

    const reads: string[] = [];
    const hostile: Storage = {
      ...test.storage,
      versions: {
        list: () =>
          Promise.resolve(
            Array.from({ length: 50_000 }, (_, i): ObjectVersion => ({
              version: `v${i}`,
              size: 4,
              modified: new Date(0),
              isCurrent: false,
            })),
          ),
        get: (_, version) => {
          reads.push(version);
          return Promise.resolve(Buffer.from('junk'));
        },
      },
    };
    expect(await captureErrorCode(() => readEncryptedChunk(withRecoveryOn(hostile), need('chunk')))).toBe(
      'object.rotten',
    );
    expect(reads).toHaveLength(16);
  });

  it('is not fetched from older versions that exceed its size limit', async () => {
    const name = chunkName(cluster.id, need('chunk'));
    await corrupt(name);
    const fits = { maxBytes: 10 };
    expect(await findIntactVersion(test.storage, name, () => true, fits)).toBeUndefined();
    expect(test.storage.requests.filter((request) => request.startsWith('get-version'))).toEqual([]);
  });

  it('fails with its own error if listing versions is denied', async () => {
    const denied = (): never => {
      throw new StorageError('storage.denied', 'access is denied');
    };
    await corrupt(chunkName(cluster.id, need('chunk')));
    const shy = withRecoveryOn({ ...test.storage, versions: { list: denied, get: denied } });
    expect(await captureErrorCode(() => readEncryptedChunk(shy, need('chunk')))).toBe('object.rotten');
  });

  const withRecoveryOn = (storage: Storage): Cluster => withRecovery({ ...test.store, storage });
});

describe('an object in the cache', () => {
  let folder: string;
  beforeEach(async () => (folder = await mkdtemp(path.join(tmpdir(), 'kloset-cache-'))));
  afterEach(() => rm(folder, { recursive: true }));

  const cached = () => {
    const storage = withRequestCounts(test.storage);
    const warnings: string[] = [];
    const cache = createDiskCache(test.store.id, { folder, warn: (sentence) => warnings.push(sentence) });
    return { storage, cache, cluster: { ...parts.cluster, store: { ...test.store, storage, cache } } };
  };

  it('is read from the store only once', async () => {
    const first = cached();
    await readSnapshot(first.cluster, parts.summary.id);
    await readTable(first.cluster, need('table'));
    expect(first.storage.counts.get).toBe(2);
    const second = cached();
    expect((await readSummary(second.cluster, parts.summary.id)).cluster).toBe('prod');
    await readTable(second.cluster, need('table'));
    expect(second.storage.counts.get).toBe(0);
  });

  it.each(['junk', 'a bit of it'])(
    'is replaced from the store if the cached entry is corrupt: %s',
    async (with_) => {
      const names = [record(), tableName(cluster.id, need('table')), clusterConfigObjectName(cluster.id, 1)];
      const { cache, storage, cluster: own } = cached();
      for (const name of names) {
        const intactBytes = await test.storage.get(name);
        await cache.put(name, with_ === 'junk' ? Buffer.from('junk') : flipBit(intactBytes, 50));
      }
      await readSnapshot(own, parts.summary.id);
      await readTable(own, need('table'));
      await readClusterConfigObject(own, '00000001');
      expect(storage.counts.get).toBe(3);
      // The corrupt entries have been replaced.
      await readSnapshot(own, parts.summary.id);
      expect(storage.counts.get).toBe(3);
    },
  );

  it('is read from the store if the cached entry is a valid record of another snapshot', async () => {
    const later = await putSnapshot(test, {
      cluster: 'prod',
      chunks: [],
      kept: parts,
      time: new Date('2026-01-01T01:00:00Z'),
    });
    const { cache, cluster: own } = cached();
    await cache.put(record(), await test.storage.get(snapshotRecordName(cluster.id, later.summary.id)));
    expect((await readSummary(own, parts.summary.id)).id).toBe(parts.summary.id);
  });

  it('is cached in its encrypted form', async () => {
    const { cluster: own, cache } = cached();
    await readSnapshot(own, parts.summary.id);
    expect(await cache.get(record())).toEqual(await test.storage.get(record()));
  });
});

/** Starts tasks that finish on request, and records the order in which they began. */
function starter() {
  const begun: string[] = [];
  const start = (url: string, mebibytes: number, name: string) => {
    const { promise: end, resolve } = Promise.withResolvers<string>();
    const work = withMemoryBudget(url, mebibytes * MIB, () => (begun.push(name), end));
    return { work, end: () => resolve(name) };
  };
  return { begun, start };
}
