import { chmod, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  checkStore,
  chunkName,
  type Cluster,
  clusterByName,
  listJournal,
  readSnapshot,
  readTaskResults,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { StorageError } from '@etcd-kloset/storage';
import { describeWith, EtcdCluster, type EtcdClient, requireEtcd } from '@etcd-kloset/testing';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';
import { jest } from '@jest/globals';
import { backupCluster } from '../backup.ts';
import { type BackupOptions } from '../draft-snapshot.ts';
import { isReadBackDue } from './read-back-parent.ts';

it.each([
  [1, [24, 48]],
  [6, [24, 48]],
  [9, [18, 36]],
  [24, [24, 48]],
])('backups every %i hours read the objects back at the hours %j', (intervalHours, expectedHours) => {
  const atHour = (hour: number): string => new Date(hour * HOUR_MS).toISOString();
  const readHours = [0];
  for (let hour = intervalHours; hour <= 48; hour += intervalHours) {
    const parent = { readBackAt: atHour(readHours.at(-1)!), time: atHour(hour - intervalHours) };
    if (isReadBackDue(parent, new Date(hour * HOUR_MS))) readHours.push(hour);
  }
  expect(readHours.slice(1)).toEqual(expectedHours);
});

await describeWith(requireEtcd('3.5'), 'the first backup after a day', () => {
  let etcd: EtcdCluster;
  let client: EtcdClient;
  let test: TestStore;
  let cluster: Cluster;
  let yesterday: SnapshotSummary;
  let chunk: string;
  let chunkReads: number;
  let refusal: StorageError | undefined;
  beforeAll(async () => {
    etcd = await EtcdCluster.start();
    client = await etcd.createClient();
    for (let i = 0; i < 20; i++) await client.put(`/k/${i}`, `value ${i} `.repeat(30));
  });
  afterAll(() => etcd.stop());
  beforeEach(async () => {
    test = await makeTestStore();
    cluster = clusterByName(test.cluster.store, test.ring, 'prod');
    const now = (): Date => new Date(Date.now() - DAY_MS);
    const clock = jest.spyOn(test.storage, 'now').mockImplementation(() => Promise.resolve(now()));
    yesterday = await backUp({ now });
    clock.mockRestore();
    chunk = chunkName(cluster.id, await readFirstChunkDigest(yesterday));
    [chunkReads, refusal] = [0, undefined];
    const get = test.storage.get.bind(test.storage);
    jest.spyOn(test.storage, 'get').mockImplementation((name, ...rest) => {
      if (name !== chunk) return get(name, ...rest);
      chunkReads++;
      return refusal === undefined ? get(name, ...rest) : Promise.reject(refusal);
    });
  });
  afterEach(() => test.remove());

  async function backUp(options: Partial<BackupOptions> = {}): Promise<SnapshotSummary> {
    await client.put('/k/0', 'a change');
    return backupCluster({
      store: cluster.store,
      ring: test.ring,
      cluster: 'prod',
      connection: { endpoints: etcd.endpoints },
      fullEveryMs: 7 * DAY_MS,
      ...options,
    });
  }
  const readFirstChunkDigest = async ({ id }: SnapshotSummary): Promise<string> =>
    (await readSnapshot(cluster, id)).snapshotMap.rowChunks[0]!.digest;
  const readCheckFailure = async () =>
    (await readTaskResults(cluster, await listJournal(cluster))).check?.body.failure?.code;

  it('reads the chunks that it reuses, and the next backups do not', async () => {
    const { basis, warnings } = await backUp();
    expect([basis?.full, warnings, chunkReads]).toEqual([yesterday.id, [], 1]);
    await backUp();
    await backUp({ fullEveryMs: undefined });
    expect(chunkReads).toBe(1);
  });

  it.each([
    ['full', undefined],
    ['incremental', 7 * DAY_MS],
  ])('stores a corrupt chunk again if it was to be %s, and records the damage', async (_, fullEveryMs) => {
    const file = path.join(test.folder, chunk);
    const bytes = await readFile(file);
    bytes[200]! ^= 1;
    await chmod(file, 0o644);
    await writeFile(file, bytes);
    const { proof, rows } = await backUp({ fullEveryMs });
    expect([proof, rows.new, chunkReads]).toEqual(['proven', rows.total, 1]);
    expect(await readCheckFailure()).toBe('store.damaged');
    await backUp({ fullEveryMs });
    const { problems } = await checkStore(test, { ring: test.ring, reads: 'none' });
    expect(problems).toMatchObject([{ object: chunk, neededBy: [yesterday.id] }]);
  });

  it('stores a chunk again that it may not read, and records no damage', async () => {
    refusal = new StorageError('storage.denied', 'Access is denied.');
    const { rows, warnings } = await backUp();
    expect([rows.new, await readCheckFailure()]).toEqual([rows.total, undefined]);
    expect(warnings).toContainEqual(expect.stringContaining('may not read 1 object'));
  });

  it('reuses a chunk in a cold storage class without reading it', async () => {
    const list = test.storage.list.bind(test.storage);
    jest.spyOn(test.storage, 'list').mockImplementation(async function* (prefix, options) {
      for await (const object of list(prefix, options))
        yield object.name === chunk ? { ...object, storageClass: 'GLACIER_IR' } : object;
    });
    expect([(await backUp()).basis?.full, chunkReads]).toEqual([yesterday.id, 0]);
  });

  it('downloads nothing if it cannot read etcd', async () => {
    const failure = new Error('There is no disk space.');
    await expect(backUp({ beforeReading: () => Promise.reject(failure) })).rejects.toBe(failure);
    expect(chunkReads).toBe(0);
  });
});
