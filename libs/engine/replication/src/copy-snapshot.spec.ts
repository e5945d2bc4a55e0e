import {
  chunkName,
  clusterConfigObjectName,
  changeLogObjectName,
  markerName,
  damageNoteName,
  putSegment,
  putDamageNote,
  type Store,
  writeClusterDefinition,
} from '@etcd-kloset/kloset';
import { type Storage } from '@etcd-kloset/storage';
import {
  bindStorageMethods,
  CONFIG,
  Crash,
  createCrashingStorage,
  makeTestStore,
  putSnapshotWithRandomChunks,
  type PutSnapshot,
} from '@etcd-kloset/snapshot-io/testing';
import { makeCopiedStores, readAllObjects, type CopiedStores } from './spec-support/copied-stores.ts';
import { copySnapshot, type CopyProgress } from './copy-snapshot.ts';

let stores: CopiedStores;
let first: PutSnapshot;
let second: PutSnapshot;
beforeEach(async () => {
  stores = await makeCopiedStores();
  first = await putSnapshotWithRandomChunks(stores.test, '2026-11-24T19:00:00.000Z', 5);
  second = await putSnapshotWithRandomChunks(
    stores.test,
    '2026-11-24T20:00:00.000Z',
    1,
    first.needs.slice(0, 3),
  );
});
afterEach(() => stores.remove());

const place = ({ id }: PutSnapshot) => ({ cluster: stores.test.cluster.id, snapshot: id });
const copy = (snapshot: PutSnapshot, to: Store = stores.to, from: Store = stores.from) =>
  copySnapshot(from, to, place(snapshot));
const namesIn = async (store: Store) => [...(await readAllObjects(store.storage)).keys()];
const over = (store: Store, changes: Partial<Storage>): Store => ({
  ...store,
  storage: { ...bindStorageMethods(store.storage), ...changes },
});

/** Replaces an object with modified bytes. */
async function spoil(store: Store, name: string, change: (bytes: Buffer) => Buffer): Promise<void> {
  const bytes = change(await store.storage.get(name));
  await store.storage.delete(name);
  await store.storage.put(name, bytes);
}
const flipped = (bytes: Buffer): Buffer => (bytes.writeUInt8(bytes[50]! ^ 1, 50), bytes);

describe('copying a snapshot', () => {
  it('produces identical objects in the target, and stores the record last', async () => {
    const puts: string[] = [];
    const to = over(stores.to, {
      put: (name, parts) => (puts.push(name), stores.to.storage.put(name, parts)),
    });
    const copied = await copy(first, to);
    expect(copied).toEqual({ objects: 7, bytes: expect.any(Number) as number, present: 0 });
    expect(puts.at(-1)).toBe(first.names.at(-1));
    const there = await readAllObjects(stores.to.storage);
    const here = await readAllObjects(stores.from.storage);
    for (const name of [...first.names, clusterConfigObjectName(stores.test.cluster.id, CONFIG)]) {
      expect(there.get(name)).toBe(here.get(name));
    }
  });

  it('also copies the change log of its cluster', async () => {
    const noRows = { bytes: Buffer.of(), lengths: new Uint32Array(), tombstones: new Uint8Array() };
    const stretch = { etcdCluster: 'cdf818194e3a8c32', after: 1, to: 1, times: [] };
    const id = await putSegment(stores.test.cluster, stretch, noRows, new Date());
    expect(await copy(first)).toMatchObject({ objects: 8, present: 0 });
    expect(await namesIn(stores.to)).toContain(changeLogObjectName(stores.test.cluster.id, id));
    expect(await copy(first)).toMatchObject({ objects: 0 });
  });

  it('copies only needed objects that the target lacks', async () => {
    await copy(first);
    expect(await namesIn(stores.to)).not.toContain(second.names.at(-1));
    expect(await copy(second)).toMatchObject({ objects: 3, present: 3 });
    let puts = 0;
    const to = over(stores.to, { put: (...args) => (puts++, stores.to.storage.put(...args)) });
    expect(await copy(second, to)).toEqual({ objects: 0, bytes: 0, present: 6 });
    expect(puts).toBe(0);
  });

  it('reports its progress', async () => {
    const reported: CopyProgress[] = [];
    const { objects, bytes } = await copySnapshot(stores.from, stores.to, place(first), {
      progress: (progress) => reported.push(progress),
    });
    expect(reported.map((each) => each.objects)).toEqual([1, 2, 3, 4, 5, 6, 7]);
    expect(new Set(reported.map(({ expectedBytes }) => expectedBytes))).toEqual(new Set([bytes]));
    expect(reported.at(-1)).toEqual({ objects, bytes, expectedBytes: bytes });
  });

  it('warns if the target has a leftover marker that the snapshot is forgotten', async () => {
    const { id } = stores.test.cluster;
    await stores.to.storage.put(markerName(id, 'forgotten', first.id), Buffer.from('a mark'));
    const warnings: string[] = [];
    const warn = (sentence: string): void => void warnings.push(sentence);
    await copySnapshot(stores.from, stores.to, place(first), { warn });
    expect(warnings).toEqual([expect.stringContaining(`forget --undo ${first.id}`)]);
    await copySnapshot(stores.from, stores.to, place(second), { warn });
    expect(warnings).toHaveLength(1);
  });

  it('does not copy notes, because they describe the objects of one store', async () => {
    const { cluster } = stores.test;
    const note = await putDamageNote(
      cluster,
      { type: 'damaged', objects: [first.needs[0]!.digest] },
      new Date(),
    );
    await copy(first);
    expect(await namesIn(stores.to)).not.toContain(damageNoteName(cluster.id, note));
  });

  it('skips a corrupt configuration with a warning', async () => {
    await spoil(stores.from, clusterConfigObjectName(stores.test.cluster.id, CONFIG), flipped);
    const warnings: string[] = [];
    await copySnapshot(stores.from, stores.to, place(first), { warn: (sentence) => warnings.push(sentence) });
    expect(warnings).toEqual([expect.stringMatching(/config\/00000001 is damaged/)]);
    expect(await namesIn(stores.to)).toEqual(expect.arrayContaining([...first.names]));
  });

  it('does not return a configuration that the target has deleted as obsolete', async () => {
    const { cluster } = stores.test;
    await writeClusterDefinition(cluster, cluster.name!, { definition: {} }, new Date());
    await copy(first);
    const obsoleteName = clusterConfigObjectName(cluster.id, CONFIG);
    await stores.to.storage.delete(obsoleteName);
    await copy(second);
    expect(await namesIn(stores.to)).not.toContain(obsoleteName);
  });

  it('completes on the next call after a crash at any request', async () => {
    // A crash before a request leaves the same state as a crash after the previous one.
    const { requests } = await crashAt(1000, 'after');
    for (let at = 1; at <= requests.length; at++) {
      await emptyTarget();
      const crashed = await crashAt(at, 'after');
      expect(crashed.outcome).toBeInstanceOf(Crash);
      const hasRecord = (await namesIn(stores.to)).includes(first.names.at(-1)!);
      if (hasRecord) expect(await namesIn(stores.to)).toEqual(expect.arrayContaining([...first.names]));
      const { objects, present } = await copy(first);
      expect(objects + present).toBe(7);
      expect(await namesIn(stores.to)).toEqual(expect.arrayContaining([...first.names]));
    }
  });

  it('stops with the reason of the signal', async () => {
    const controller = new AbortController();
    const copying = copySnapshot(stores.from, stores.to, place(first), {
      signal: controller.signal,
      progress: () => controller.abort(new Error('enough')),
    });
    await expect(copying).rejects.toThrow('enough');
    expect(await namesIn(stores.to)).not.toContain(first.names.at(-1));
  });
});

describe('a copy fails', () => {
  it('and names the object if one is corrupt in the source', async () => {
    const name = chunkName(stores.test.cluster.id, first.needs[0]!.digest);
    await spoil(stores.from, name, flipped);
    await expect(copy(first)).rejects.toMatchObject({
      code: 'object.rotten',
      message: expect.stringContaining(name) as string,
    });
    expect(await namesIn(stores.to)).not.toContain(name);
    expect(await namesIn(stores.to)).not.toContain(first.names.at(-1));
  });

  it('if an object is missing or the record is corrupt', async () => {
    const [name] = first.names;
    await stores.from.storage.delete(name!);
    await expect(copy(first)).rejects.toMatchObject({ code: 'object.missing' });
    await spoil(stores.from, second.names.at(-1)!, flipped);
    await expect(copy(second)).rejects.toMatchObject({ code: 'object.rotten' });
    await expect(copy({ ...second, id: '20261124t200000000z-0000000b' })).rejects.toMatchObject({
      code: 'object.missing',
    });
    expect((await namesIn(stores.to)).filter((each) => each.includes('/snapshots/'))).toEqual([]);
  });

  it('if an uploaded object is missing from the final listing', async () => {
    const [lost] = first.names;
    const to = over(stores.to, {
      put: (name, parts) => (name === lost ? Promise.resolve('created') : stores.to.storage.put(name, parts)),
    });
    await expect(copy(first, to)).rejects.toMatchObject({ code: 'store.incomplete' });
    expect(await copy(first)).toMatchObject({ objects: 1 });
  });

  it('and names the object if one is corrupt in the target, without replacing it', async () => {
    await copy(first);
    const [chunk] = first.names;
    await spoil(stores.to, chunk!, (bytes) => bytes.subarray(1));
    await expect(copy(first)).rejects.toMatchObject({
      code: 'copy.target-damaged',
      context: { object: chunk },
    });
    await stores.to.storage.delete(chunk!);
    await spoil(stores.to, first.names.at(-1)!, flipped);
    await expect(copy(first)).rejects.toMatchObject({ code: 'copy.target-damaged' });
  });

  it('if the target has a different record under the same id', async () => {
    await copy(first);
    const sound = await stores.from.storage.get(second.names.at(-1)!);
    await spoil(stores.to, first.names.at(-1)!, () => sound);
    await expect(copy(first)).rejects.toMatchObject({ code: 'copy.other-record' });
  });

  it('between stores with different keys', async () => {
    const other = await makeTestStore();
    await expect(copy(first, other.cluster.store)).rejects.toMatchObject({
      code: 'copy.other-keys',
      advice: expect.stringMatching(/init NEW --copy-keys-from/) as string,
    });
    await other.remove();
  });
});

async function emptyTarget(): Promise<void> {
  for (const name of await namesIn(stores.to)) {
    if (name.startsWith('clusters/')) await stores.to.storage.delete(name);
  }
}

async function crashAt(at: number, when: 'before' | 'after') {
  const { storage, requests } = createCrashingStorage(stores.to.storage, at, when);
  const outcome = await copy(first, { ...stores.to, storage }).catch((error: unknown) => error);
  return { outcome, requests };
}
