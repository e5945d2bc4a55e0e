import { hash } from 'node:crypto';
import { chunkName, putMarkerUnlessValidExists } from '@etcd-kloset/kloset';
import {
  withRequestCounts,
  type ObjectVersion,
  type Storage,
  StorageError,
  withRetry,
} from '@etcd-kloset/storage';
import { makeTestStore, putSnapshotWithRandomChunks, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { withSimulatedColdStorage, type ColdStorage } from '../spec-support/cold-storage.ts';
import {
  AWS_LIST,
  listChunksToRequest,
  estimateThaw,
  getDefaultPriceList,
  parsePriceList,
} from './estimate.ts';
import { listChunksToRead, staysReadableDuringRestore, planThaw, type ThawPlan } from './thaw-plan.ts';
import { requestThawForPlan, waitUntilThawed } from './thaw.ts';

const HOUR = 3_600_000;
const WISH = { tier: 'standard', days: 3 } as const;

describe('retrieval from cold storage', () => {
  let test: TestStore;
  let cold: ColdStorage;
  let names: string[];
  const wanted = new Map<string, number | undefined>();
  let classes: (string | undefined)[];

  beforeEach(async () => {
    test = await makeTestStore();
    names = [];
    wanted.clear();
    for (let i = 0; i < 6; i++) {
      const bytes = Buffer.alloc(100 + i, i);
      const digest = hash('sha256', bytes, 'hex');
      const name = chunkName(test.cluster.id, digest);
      await test.storage.put(name, bytes);
      names.push(name);
      wanted.set(digest, i === 5 ? undefined : bytes.length);
    }
    classes = [undefined, 'GLACIER_IR', 'GLACIER', 'GLACIER', 'GLACIER', 'DEEP_ARCHIVE'];
    cold = withSimulatedColdStorage(test.storage, (name) => classes[names.indexOf(name)]);
  });
  afterEach(() => test.remove());

  const plan = (storage: Storage = cold.storage): Promise<ThawPlan> =>
    planThaw({ store: { ...test.cluster.store, storage }, id: test.cluster.id }, wanted);

  it('is planned with one listing and one status request per cold chunk', async () => {
    cold.states.set(names[3]!, { looksLeft: 9 });
    const until = new Date(Date.now() + 48 * HOUR);
    cold.states.set(names[4]!, { until });
    const counting = withRequestCounts(cold.storage);
    const found = await plan(counting);
    expect(found).toMatchObject({
      hot: { objects: 2, bytes: 201 },
      frozen: { objects: 2, bytes: 207 },
      thawing: { objects: 1, bytes: 103 },
      thawed: { objects: 1, bytes: 104, until },
      absent: [],
    });
    expect(counting.counts).toMatchObject({ list: 1, stat: 4, get: 0, thaw: 0 });
    expect(staysReadableDuringRestore(found)).toBe(false);
  });

  it('makes no request on a storage without cold classes', async () => {
    const counting = withRequestCounts(test.storage);
    const sizes = [...wanted].slice(0, 5) as [string, number][];
    const found = await planThaw(
      { store: { ...test.cluster.store, storage: counting }, id: test.cluster.id },
      new Map(sizes),
    );
    expect(found).toMatchObject({ hot: { objects: 5, bytes: 510 }, cold: [] });
    expect(staysReadableDuringRestore(found)).toBe(true);
    expect(Object.values(counting.counts).every((count) => count === 0)).toBe(true);
  });

  it('is estimated by class and tier, without a cost if a price is missing', async () => {
    const found = await plan();
    const estimate = estimateThaw(found, WISH, AWS_LIST);
    expect(estimate).toMatchObject({
      requests: 4,
      bytes: 102 + 103 + 104 + 105,
      usual: { leastMs: 3 * HOUR, mostMs: 12 * HOUR },
      refusedBy: [],
    });
    const gb = 2 ** 30;
    expect(estimate.cost!.requests).toBeCloseTo(3 * 0.00005 + 0.0001, 12);
    expect(estimate.cost!.retrieval).toBeCloseTo((309 * 0.01 + 105 * 0.02) / gb, 15);
    expect(estimate.cost!.copies).toBeCloseTo((414 * 0.023 * 3) / 30 / gb, 15);
    expect(estimate.cost!.reading).toBeCloseTo((101 * 0.03) / gb, 15);
    expect(estimate.cost!.prices).toEqual({ source: AWS_LIST.source, asOf: AWS_LIST.asOf });

    expect(estimateThaw(found, { ...WISH, tier: 'expedited' }, AWS_LIST)).toMatchObject({
      refusedBy: ['DEEP_ARCHIVE'],
      cost: undefined,
    });
    expect(estimateThaw(found, WISH, undefined)).toMatchObject({ requests: 4, cost: undefined });
    const { DEEP_ARCHIVE: _, ...others } = AWS_LIST.thaw;
    expect(estimateThaw(found, WISH, { ...AWS_LIST, thaw: others }).cost).toBeUndefined();
    classes[2] = 'SOME_CLASS';
    expect(estimateThaw(await plan(), WISH, AWS_LIST)).toMatchObject({ usual: undefined, cost: undefined });
  });

  it('takes longer on Azure for more data, because an account has an hourly limit', async () => {
    const found = await plan();
    const [chunk] = found.cold;
    const usual = (gigabytes: number) =>
      estimateThaw(
        {
          ...found,
          cold: Array.from({ length: gigabytes }, () => ({
            ...chunk!,
            storageClass: 'Archive',
            size: 2 ** 30,
          })),
        },
        { ...WISH, tier: 'expedited' },
        undefined,
      ).usual;
    expect(usual(10)).toEqual({ leastMs: 0, mostMs: HOUR });
    expect(usual(95)).toEqual({ leastMs: 0, mostMs: 10 * HOUR });
  });

  it('requests frozen chunks, and extends copies that would expire before the others are ready', async () => {
    cold.states.set(names[2]!, { until: new Date(Date.now() + 16 * HOUR) });
    cold.states.set(names[3]!, { until: new Date(Date.now() + 19 * HOUR) });
    const found = await plan();
    // The chunk in DEEP_ARCHIVE takes up to 12 hours, a restore up to 6.
    expect(listChunksToRequest(found, 'standard').map(({ name }) => name)).toEqual(
      [names[2]!, names[4]!, names[5]!].sort(),
    );
    expect(await requestThawForPlan(cold.storage, found, WISH)).toEqual({
      asked: 2,
      underWay: 0,
      readable: 1,
    });
    expect(cold.asked.every(({ wish }) => wish.tier === 'standard' && wish.days === 3)).toBe(true);
    expect((await plan()).frozen.objects).toBe(0);
    expect(estimateThaw(found, WISH, AWS_LIST).bytes).toBe(104 + 105);
  });

  it('in progress is sped up by a faster tier if the class has one, and is unaffected by other tiers', async () => {
    cold.looks = 99;
    await requestThawForPlan(cold.storage, await plan(), { ...WISH, tier: 'bulk' });
    cold.faster = 'expedited';
    expect(await requestThawForPlan(cold.storage, await plan(), { ...WISH, tier: 'bulk' })).toMatchObject({
      underWay: 0,
    });
    expect(await requestThawForPlan(cold.storage, await plan(), WISH)).toEqual({
      asked: 0,
      underWay: 4,
      readable: 0,
    });
    cold.asked.length = 0;
    // The fourth is in DEEP_ARCHIVE.
    expect(await requestThawForPlan(cold.storage, await plan(), { ...WISH, tier: 'expedited' })).toEqual({
      asked: 3,
      underWay: 0,
      readable: 0,
    });
    expect(cold.asked.map(({ name }) => name).sort()).toEqual(names.slice(2, 5).sort());
  });

  it('requests nothing when a class lacks the tier or a chunk is missing', async () => {
    const found = await plan();
    await expect(
      requestThawForPlan(cold.storage, found, { ...WISH, tier: 'expedited' }),
    ).rejects.toMatchObject({
      code: 'thaw.no-such-tier',
    });
    await test.storage.delete(names[0]!);
    const without = await plan();
    expect(without.absent).toEqual([names[0]]);
    await expect(requestThawForPlan(cold.storage, without, WISH)).rejects.toMatchObject({
      code: 'thaw.absent',
    });
    expect(cold.asked).toEqual([]);
  });

  it('is repeated only for frozen chunks until all are thawed', async () => {
    const soon = { until: new Date(Date.now() + HOUR) };
    cold.states.set(names[2]!, soon);
    await requestThawForPlan(cold.storage, await plan(), WISH);
    expect(cold.asked).toHaveLength(4);
    cold.states.set(names[2]!, soon);
    cold.states.delete(names[3]!);
    await requestThawForPlan(cold.storage, await plan(), WISH, { again: true });
    expect(cold.asked.slice(4).map(({ name }) => name)).toEqual([names[3]]);
    for (const name of names.slice(3)) cold.states.set(name, 'hot');
    await requestThawForPlan(cold.storage, await plan(), WISH, { again: true });
    expect(cold.asked.slice(5).map(({ name }) => name)).toEqual([names[2]]);
  });

  it('uses the older version of a chunk that was deleted or overwritten', async () => {
    const size = wanted.get(names[2]!.split('/').at(-1)!)!;
    const listed: ObjectVersion[] = [
      { version: 'junk', size, modified: new Date(), isCurrent: true },
      { version: 'of another size', size: 5, modified: new Date(0), isCurrent: false },
      { version: 'first', size, modified: new Date(0), isCurrent: false },
    ];
    const seen: (string | undefined)[] = [];
    const real = cold.storage.cold!;
    const storage: Storage = {
      ...cold.storage,
      versions: {
        list: (name) => Promise.resolve(name === names[2] ? listed : []),
        get: () => Promise.reject(new Error('nothing is read')),
      },
      cold: {
        ...real,
        getRetrievalState: (name, options) => {
          if (name !== names[2]) return real.getRetrievalState(name, options);
          seen.push(options?.version);
          return Promise.resolve({ state: 'frozen', storageClass: 'GLACIER' });
        },
        thaw: (name, wish, options) => {
          if (name === names[2]) seen.push(options?.version);
          return real.thaw(name, wish, options);
        },
      },
    };
    await test.storage.delete(names[2]!);
    const found = await plan(withRetry(storage));
    expect(found).toMatchObject({ frozen: { objects: 4 }, absent: [] });
    expect(await requestThawForPlan(withRetry(storage), found, WISH)).toMatchObject({ asked: 4 });
    expect(seen).toEqual(['first', 'first']);

    // This chunk has no older version.
    await test.storage.delete(names[0]!);
    expect((await plan(storage)).absent).toEqual([names[0]]);
  });

  it('waits until all chunks are readable, and requests expired copies again', async () => {
    const found = await plan();
    await requestThawForPlan(cold.storage, found, WISH);
    cold.states.delete(names[4]!);
    cold.states.set(names[2]!, { until: new Date(Date.now() + HOUR) });
    const reported: number[] = [];
    await waitUntilThawed(cold.storage, found, WISH, {
      firstPauseMs: 1,
      longestPauseMs: 2,
      progress: ({ objects, of, expected }) => {
        reported.push(objects);
        expect([of, expected]).toEqual([4, 414]);
      },
    });
    expect(reported[0]).toBe(0);
    expect(reported.at(-1)).toBe(4);
    expect(cold.asked.map(({ name }) => name).slice(4)).toEqual([names[4], names[2]]);
    expect(staysReadableDuringRestore(await plan())).toBe(true);
  });

  it('keeps waiting while the server is unavailable, and fails on a permanent error', async () => {
    const found = await plan();
    await requestThawForPlan(cold.storage, found, WISH);
    let looks = 0;
    const failing = (code: 'storage.unreachable' | 'storage.denied', times: number) => ({
      cold: {
        ...cold.storage.cold!,
        getRetrievalState: (name: string) => {
          if (++looks <= times)
            throw new StorageError(code, 'not now', { retryable: code === 'storage.unreachable' });
          return cold.storage.cold!.getRetrievalState(name);
        },
      },
    });
    const quick = { firstPauseMs: 1, longestPauseMs: 2 };
    await waitUntilThawed(failing('storage.unreachable', 9), found, WISH, quick);
    expect(staysReadableDuringRestore(await plan())).toBe(true);
    looks = 0;
    await expect(waitUntilThawed(failing('storage.denied', 1), found, WISH, quick)).rejects.toMatchObject({
      code: 'storage.denied',
    });
  });

  it('stops waiting when the signal is aborted', async () => {
    const found = await plan();
    const controller = new AbortController();
    const waiting = waitUntilThawed(cold.storage, found, WISH, {
      signal: controller.signal,
      firstPauseMs: 60_000,
      progress: () => {
        setImmediate(() => {
          controller.abort(new Error('enough'));
        });
      },
    });
    await expect(waiting).rejects.toThrow('enough');
  });
});

describe('a price list', () => {
  it('is built in only for AWS buckets', () => {
    expect(getDefaultPriceList('s3://bucket/prefix?region=eu-central-1')).toBe(AWS_LIST);
    expect(getDefaultPriceList('s3://bucket/prefix?endpoint=https://s3.example.com')).toBeUndefined();
    expect(getDefaultPriceList('/srv/backups')).toBeUndefined();
  });

  it('from the user is validated strictly', () => {
    expect(parsePriceList(JSON.stringify(AWS_LIST), 'prices.json')).toEqual(AWS_LIST);
    for (const wrong of [
      'no JSON',
      '[]',
      JSON.stringify({ ...AWS_LIST, currency: 3 }),
      JSON.stringify({ ...AWS_LIST, copyGbMonth: -1 }),
      JSON.stringify({ ...AWS_LIST, thaw: { GLACIER: { soon: { per1000Requests: 1, perGb: 1 } } } }),
      JSON.stringify({ ...AWS_LIST, read: { GLACIER_IR: 'much' } }),
    ]) {
      expect(() => parsePriceList(wrong, 'prices.json')).toThrow('price list prices.json cannot be used');
    }
  });
});

it('a retrieval requests the original chunk if it exists, and otherwise its replacement object', async () => {
  const test = await makeTestStore();
  try {
    const { id, needs } = await putSnapshotWithRandomChunks(test, '2026-11-24T19:00:00.000Z', 2);
    const [lost, left, table] = needs.map(({ digest, size }) => ({ digest, size }));
    const entry = { kind: 'chunk', chunk: left, table, rows: 1, plainBytes: 9, firstMain: 1, firstSub: 0 };
    await putMarkerUnlessValidExists(test.cluster, 'replaced', lost!.digest, entry, new Date());
    const { storage } = withSimulatedColdStorage(test.storage, () => 'GLACIER');
    const cold = { ...test.cluster, store: { ...test.cluster.store, storage } };
    expect([...(await listChunksToRead(cold, id)).keys()]).toEqual([lost!.digest, left!.digest]);
    await test.storage.delete(chunkName(test.cluster.id, lost!.digest));
    expect([...(await listChunksToRead(test.cluster, id)).keys()]).toEqual([left!.digest]);
  } finally {
    await test.remove();
  }
});
