import { StorageError } from '@etcd-kloset/storage';
import { putReplacementMarker } from '../damage/replaced-object-markers.ts';
import { KlosetStoreError } from '../errors.ts';
import { clusterPrefix, snapshotRecordName, tableName } from '../format/object-names.ts';
import { addEpoch, createOwnerRing } from '../keys/master-bundle.ts';
import { recordPin } from '../markers/record-decisions.ts';
import { putDeletionList, restartGracePeriod } from '../pending-deletion/deletion-lists.ts';
import { ObjectDeleter } from './object-deleter.ts';
import { atHour, StoreToPrune, TICK } from './testing/store-to-prune.ts';

let store: StoreToPrune;
beforeEach(async () => {
  store = await StoreToPrune.create();
});

const containing = (text: string): string => expect.stringContaining(text) as string;
const denied = new StorageError('storage.denied', 'Access is denied. Really.', { advice: 'Allow it.' });
const full = new StorageError('storage.full', 'The disk is full.');
const failOn = (pattern: RegExp, error: StorageError): void =>
  void (store.intercept = (request) => (pattern.test(request) ? error : undefined));
const range = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

/** Stores and forgets a snapshot with the chunks 1 and 2, and keeps a later one with the chunks 2 and 3. */
async function forgetOne(): Promise<string> {
  const id = await store.backUp(1, 2);
  await store.at(1).backUp(2, 3);
  await store.forget(id);
  return id;
}

describe('a forgotten snapshot', () => {
  it('loses its record at once, and its own chunks after exactly 48 hours', async () => {
    const id = await forgetOne();
    const grace = [{ why: 'grace', objects: 1, bytes: 10, from: atHour(50) }];
    expect(await store.at(2).prune({}, { dryRun: true })).toMatchObject({ removed: [id], waiting: grace });
    expect(await store.prune()).toMatchObject({
      cluster: store.cluster.id,
      removed: [id],
      kept: [],
      freed: { objects: 1 },
      waiting: grace,
      warnings: [],
    });
    expect([store.has(id), store.list('/doomed/2').length]).toEqual([false, 1]);
    expect((await store.at(50 - TICK).prune()).waiting).toEqual(grace);
    const before = store.list('');
    expect([(await store.at(50).prune({}, { dryRun: true })).freed, store.list('')]).toEqual([
      { objects: 1, bytes: 10 },
      before,
    ]);
    expect([(await store.prune()).freed, store.listChunks()]).toEqual([{ objects: 1, bytes: 10 }, [2, 3]]);
  });

  it("stays for the decision's reasons, and for a pin that arrives after the announcement", async () => {
    const id = await forgetOne();
    expect(await store.prune({ snapshots: new Map([[id, ['held']]]) })).toMatchObject({
      removed: [],
      kept: [{ snapshot: id, reasons: ['held'] }],
    });
    store.intercept = (request) => {
      if (!/^put .*doomed/.test(request)) return undefined;
      store.intercept = () => undefined;
      return recordPin(store.cluster, id, undefined, store.clock.now).then(() => undefined);
    };
    expect(await store.prune()).toMatchObject({ removed: [], kept: [{ snapshot: id, reasons: ['pinned'] }] });
  });

  it('stays if an unreadable journal entry may have pinned it', async () => {
    const id = await forgetOne();
    await recordPin(store.cluster, id, undefined, store.clock.now);
    store.corrupt('journal/');
    store.storage.lose(store.list('/pinned/')[0]!);
    expect(await store.prune()).toMatchObject({
      removed: [],
      stopped: {
        code: 'prune.not-deleted',
        message: containing('may have pinned them'),
        advice: containing('snapshots --forgotten'),
      },
    });
  });

  it('stays, with an error, if a retired key has forgotten it', async () => {
    const ids = [await store.backUp(), await store.at(1).backUp()];
    await store.at(9).forget(...ids);
    store.cluster = { ...store.cluster, ring: createOwnerRing(addEpoch(store.bundle, atHour(2))) };
    const { stopped, removed } = await store.prune();
    expect([removed, stopped]).toMatchObject([
      [],
      { code: 'key.ended', advice: containing('keys maintenance'), context: { snapshot: ids[0] } },
    ]);
    expect(stopped!.message).toBe(
      `snapshot ${ids[0]!} and 1 more was forgotten with a retired maintenance key and is therefore kept`,
    );
  });

  it('is not announced while its record is locked, and its chunks wait for their own locks', async () => {
    store = await StoreToPrune.create({ lockDays: 1 });
    const id = await forgetOne();
    expect((await store.prune()).waiting).toContainEqual(
      expect.objectContaining({ why: 'locked', from: atHour(72) }),
    );
    expect([store.has(`snapshots/${id}`), store.has('/doomed/2')]).toEqual([true, false]);
    store.lock('/chunks/', 500);
    await store.at(100).prune();
    expect((await store.at(200).prune()).waiting).toEqual([
      { why: 'locked', objects: 1, bytes: 10, from: atHour(500) },
    ]);
  });

  it('is one of many, which are all deleted in batches and reported in order', async () => {
    const ids: string[] = [];
    for (const number of range(20)) ids.push(await store.at(number / 100).backUp(number));
    await store.forget(...ids);
    expect(await store.at(1).prune()).toMatchObject({
      removed: ids,
      freed: { objects: 20 },
      stopped: undefined,
    });
    expect([(await store.at(49).prune()).freed.objects, store.listChunks()]).toEqual([20, []]);
  });

  it.each([
    [3 / 60, 1],
    [3 / 60 + TICK, 0],
  ])('is deleted only within three minutes of the announcement: %f h', async (delay, count) => {
    await forgetOne();
    let hour = 1;
    store.intercept = (request) => {
      if (/^put .*doomed/.test(request)) store.at((hour += delay));
      return undefined;
    };
    const { removed, stopped } = await store.prune();
    expect(removed).toHaveLength(count);
    expect(
      stopped && [stopped.code, stopped.retryable, stopped.context, stopped.message, stopped.advice],
    ).toEqual(
      count === 1
        ? undefined
        : [
            'prune.too-slow',
            true,
            { cluster: store.cluster.id },
            containing('too slowly'),
            containing('prune again'),
          ],
    );
  });
});

describe('a chunk that no record needs', () => {
  it('is scheduled for deletion when it is exactly a day old', async () => {
    await store.putChunk(1);
    expect([(await store.at(24 - TICK).prune()).waiting, store.has('/doomed/2')]).toEqual([[], false]);
    expect([(await store.at(24).prune({}, { dryRun: true })).waiting.length, store.has('/doomed/2')]).toEqual(
      [1, false],
    );
    expect((await store.prune()).waiting).toEqual([
      { why: 'grace', objects: 1, bytes: 10, from: atHour(72) },
    ]);
  });

  it('stays until the minimum duration of its storage class has been paid', async () => {
    await store.putChunk(1);
    await store.at(24).prune();
    const list = store.storage.list.bind(store.storage);
    store.storage.list = async function* (...args) {
      for await (const object of list(...args)) yield { ...object, storageClass: 'STANDARD_IA' };
    };
    expect((await store.at(720 - TICK).prune()).waiting).toEqual([
      { why: 'minimum-storage', objects: 1, bytes: 10, from: atHour(720) },
    ]);
    expect((await store.at(720).prune()).freed.objects).toBe(1);
  });

  it.each<[string, () => Promise<unknown>]>([
    ['a backup needs it again', () => store.backUp(1)],
    [
      'its grace period starts again',
      async () => restartGracePeriod(store.cluster, [await store.putChunk(1)], store.clock.now),
    ],
  ])('stays if %s just before its deletion', async (_, interfere) => {
    await Promise.all([1, 2].map((number) => store.putChunk(number)));
    await store.at(24).prune();
    store.intercept = (request) => {
      if (!/^put .*doomed/.test(request)) return undefined;
      store.intercept = () => undefined;
      return interfere().then(() => undefined);
    };
    expect([(await store.at(72).prune()).stopped, store.listChunks()]).toEqual([undefined, [1]]);
  });

  it.each(['missing', 'corrupt', 'in cold storage'])(
    'stays as the replacement of one that is %s, until the last snapshot is deleted',
    async (state) => {
      const id = await store.backUp(1);
      const table = { digest: 'a'.repeat(64), size: 5 };
      await store.storage.put(tableName(store.cluster.id, table.digest), Buffer.alloc(5));
      const [lost, chunk] = [await store.putChunk(1), await store.putChunk(2)];
      await putReplacementMarker(
        store.cluster,
        lost.digest,
        { kind: 'chunk', chunk, table, rows: 1, plainBytes: 1, firstMain: 1, firstSub: 0 },
        store.clock.now,
      );
      const [name] = store.list('/chunks/');
      if (state === 'missing') store.storage.lose(name!);
      if (state === 'in cold storage') store.storage.objects.get(name!)!.readError = 'storage.frozen';
      for (const hour of [24, 72])
        expect(await store.at(hour).prune()).toMatchObject({ stopped: undefined, waiting: [] });
      expect(store.has('/replaced/')).toBe(true);
      await store.forget(id);
      for (const hour of [73, 121, 122]) await store.at(hour).prune();
      expect([store.listChunks(), store.has('/tables/'), store.has('/replaced/')]).toEqual([
        [],
        false,
        false,
      ]);
    },
  );
});

describe('a deletion list', () => {
  it('stays for 48 hours, while one of its chunks is pending, and while another prune may be running', async () => {
    const pending = await store.putChunk(1);
    await store.backUp(2);
    await putDeletionList(
      store.at(1).cluster,
      [await store.putChunk(2), { ...pending, digest: 'f'.repeat(64) }],
      atHour(1),
    );
    await putDeletionList(store.at(2).cluster, [pending], atHour(2));
    const count = async (hour: number): Promise<number> => (
      await store.at(hour).prune(),
      store.list('/doomed/20260601').length
    );
    expect([await count(49 - TICK), await count(49)]).toEqual([2, 1]);
    failOn(/^delete .*chunks/, denied);
    expect([await count(50), await count(51)]).toEqual([1, 1]);
    store.storage.lose(store.list('/chunks/')[0]!);
    expect([await count(51 + 5 / 60 - TICK), await count(51 + 5 / 60)]).toEqual([1, 0]);
  });

  it('does not apply to a chunk that was uploaded again', async () => {
    await putDeletionList(store.cluster, [await store.putChunk(1)], atHour(0));
    await store.at(48).prune();
    expect([store.has('/doomed/20260601'), store.listChunks()]).toEqual([false, [1]]);
  });

  it('that is corrupt is ignored with a warning', async () => {
    await putDeletionList(store.cluster, [await store.putChunk(1)], atHour(0));
    store.corrupt('/doomed/2');
    expect((await store.prune()).warnings).toEqual([containing(' is ignored: ')]);
  });
});

describe('a prune that cannot finish', () => {
  it.each([
    [['x'], '/x)'],
    [['x', 'y'], '/x and 1 more)'],
  ])('names the unknown objects %j', async (names, text) => {
    for (const name of names) await store.storage.put(clusterPrefix(store.cluster.id) + name, Buffer.of(0));
    expect((await store.prune()).stopped).toMatchObject({
      code: 'prune.unknown-names',
      message: containing(text),
      advice: containing('newest'),
    });
  });

  it.each([
    [1, ' cannot be read'],
    [2, ' and 1 more cannot be read'],
  ])('names the first of %i unreadable records', async (count, text) => {
    const ids: string[] = [];
    for (const hour of range(count)) ids.push(await store.at(hour).backUp());
    store.corrupt('/snapshots/');
    expect((await store.prune()).stopped).toMatchObject({
      code: 'prune.unreadable',
      message: containing(ids[0]! + text),
      advice: containing('repair'),
    });
  });

  it('says that objects are missing, unless a second listing shows them', async () => {
    await store.backUp(1);
    store.storage.lose(store.list('/chunks/')[0]!);
    expect((await store.prune()).stopped).toMatchObject({
      code: 'prune.incomplete',
      message: containing('are missing'),
      advice: containing('repair'),
      context: { cluster: store.cluster.id },
    });
    store.intercept = (request) =>
      request.startsWith('get ') ? store.putChunk(1).then(() => undefined) : undefined;
    expect((await store.prune()).stopped).toBeUndefined();
  });

  it('reports its first failure, warns about all, and lets only another kind of error replace it', async () => {
    const failures = ['first', 'second'].map((message) => new KlosetStoreError('prune.unreadable', message));
    expect(await store.prune({ failures, warnings: ['third'] })).toMatchObject({
      stopped: failures[0],
      warnings: ['first', 'second', 'third'],
    });
    await store.backUp();
    store.corrupt('/snapshots/');
    expect(await store.prune({ failures })).toMatchObject({
      stopped: failures[0],
      warnings: ['first', 'second', containing('cannot be read')],
    });
    expect(
      (await store.prune({ failures: [new KlosetStoreError('key.ended', 'other')] })).stopped!.code,
    ).toBe('prune.unreadable');
  });

  it('names an object that it may not delete, with the advice of the storage', async () => {
    const id = await forgetOne();
    failOn(/^delete .*snapshots/, denied);
    const message = `${snapshotRecordName(store.cluster.id, id)} could not be removed: Access is denied. Really`;
    expect(await store.prune()).toMatchObject({
      removed: [],
      freed: { objects: 0 },
      stopped: { message, advice: 'Allow it.' },
    });
    expect(store.has(`forgotten/${id}`)).toBe(true);
  });

  it('explains a full store that an older version has left without idle flags', async () => {
    await forgetOne();
    for (const name of store.list('/doomed/')) store.storage.lose(name);
    failOn(/^put /, full);
    expect((await store.prune()).stopped).toMatchObject({
      code: 'prune.store-full',
      message: 'the store is full, and prune cannot announce its deletions: The disk is full',
      advice: containing('--keep-change-log 0'),
    });
  });

  it('keeps the objects of a hidden record with a warning, and ignores other hidden objects', async () => {
    store = await StoreToPrune.create({ isVersioned: true });
    const name = snapshotRecordName(store.cluster.id, await store.backUp(1));
    await store.putChunk(2);
    for (const hidden of [name, store.list('/chunks/')[1]!]) store.storage.hide(hidden);
    expect(await store.at(99).prune()).toMatchObject({
      stopped: undefined,
      waiting: [],
      warnings: [containing(`${name} was deleted outside of prune`)],
    });
  });

  it('stops at once when it is cancelled', async () => {
    const id = await forgetOne();
    const controller = new AbortController();
    store.intercept = (request) => {
      if (/^put .*doomed/.test(request)) controller.abort(new Error('cancelled'));
      return undefined;
    };
    await expect(store.prune({}, { signal: controller.signal })).rejects.toThrow('cancelled');
    expect(store.has(`snapshots/${id}`)).toBe(true);
  });
});

describe('a full store', () => {
  it.each([
    [24 - TICK, [1, 2]],
    [24 + TICK, [2]],
  ])('deletes an unneeded chunk without a grace period only after a day: %f h', async (hour, remaining) => {
    await store.putChunk(1);
    await store.at(-30).backUp(2);
    failOn(/^put .*space-probe/, full);
    await store.at(hour).prune();
    expect([store.listChunks(), store.has('space-probe')]).toEqual([remaining, false]);
  });

  it('reports the chunks that a running backup may use, and that it still rejects writes', async () => {
    await Promise.all(range(20).map((number) => store.putChunk(number)));
    await store.at(29).putChunk(21);
    failOn(/^put /, full);
    const { waiting, warnings, freed } = await store.at(30).prune();
    expect([store.listChunks(), freed.objects, waiting]).toEqual([
      [21],
      20,
      [{ why: 'grace', objects: 1, bytes: 10, from: atHour(54) }],
    ]);
    expect(warnings).toContainEqual(containing('still rejects writes'));
  });

  it('is not assumed if the test write is only denied, or succeeds', async () => {
    await store.putChunk(1);
    await store.at(30).prune();
    expect(store.has('space-probe')).toBe(false);
    failOn(/^put .*space-probe/, denied);
    expect([(await store.prune()).stopped, store.listChunks()]).toEqual([undefined, [1]]);
  });
});

it('postponed deletions add up by reason, from the earliest known time', () => {
  const deleter = new ObjectDeleter(
    store.cluster.store,
    { dryRun: false, signal: undefined },
    () => undefined,
  );
  for (const hour of [undefined, 5, 3, 4, undefined])
    deleter.recordPostponed('locked', [{ size: 1 }, { size: 2 }], hour === undefined ? hour : atHour(hour));
  deleter.recordPostponed('grace', [{ size: 1 }], undefined);
  deleter.recordPostponed('minimum-storage', [], undefined);
  deleter.clearPostponed('grace');
  expect(deleter.waiting).toEqual([{ why: 'locked', objects: 10, bytes: 15, from: atHour(3) }]);
});

it('a lock that only the deletion reveals is a wait, and no failure', async () => {
  await forgetOne();
  failOn(
    /^delete .*snapshots/,
    new StorageError('storage.locked', 'It is locked.', { context: { until: atHour(9).toISOString() } }),
  );
  const bytes = store.storage.objects.get(store.list('/snapshots/')[0]!)!.bytes.length;
  expect(await store.prune()).toMatchObject({
    stopped: undefined,
    waiting: [{ why: 'locked', objects: 1, bytes, from: atHour(9) }],
  });
});

describe('many deletions in a versioned bucket', () => {
  let ids: string[];
  const listOwnListings = (): string[] =>
    store.storage.requests
      .splice(0)
      .filter((request) => /^list-versions .*\/(snapshots|forgotten|chunks)\/./.test(request));

  beforeEach(async () => {
    store = await StoreToPrune.create({ isVersioned: true });
    ids = [];
    for (const number of range(20)) ids.push(await store.at(number).backUp(number));
    await store.at(21).backUp(21);
    await store.forget(...ids);
  });

  it('leave no version, and only an object with several needs its own listing', async () => {
    const [record, chunk] = [store.list(`snapshots/${ids[3]!}`)[0]!, store.list('/chunks/')[5]!];
    for (const name of [record, chunk]) store.storage.overwrite(name, store.storage.objects.get(name)!.bytes);
    expect((await store.at(22).prune()).removed).toEqual(ids);
    expect(listOwnListings()).toEqual([`list-versions ${record}`]);
    await store.at(70).prune();
    expect(listOwnListings()).toEqual([`list-versions ${chunk}`]);
    expect(
      [...store.storage.history.keys()].filter((name) => /\/(snapshots|forgotten|chunks)\//.test(name)),
    ).toHaveLength(2);
  });

  it('keep the chunks of a record that was written again after its version was listed', async () => {
    const record = snapshotRecordName(store.cluster.id, ids[0]!);
    const { bytes } = store.storage.objects.get(record)!;
    store.intercept = (request) => {
      if (!/^put .*\/doomed\//.test(request)) return undefined;
      store.storage.lose(record);
      store.storage.overwrite(record, bytes);
      store.intercept = () => undefined;
      return undefined;
    };
    for (const hour of [21, 70, 120]) await store.at(hour).prune();
    expect([store.has(record), store.listChunks()]).toEqual([true, [1, 21]]);
  });
});

describe('the locks of the forgotten records of one day', () => {
  let ids: string[];
  beforeEach(async () => {
    store = await StoreToPrune.create({ lockDays: 1 });
    ids = [];
    for (let hour = 0; hour < 6; hour++) ids.push(await store.at(hour).backUp(hour));
    await store.forget(...ids);
  });

  it('are read only for the first and the last record while those are locked', async () => {
    const { removed, waiting } = await store.at(30).prune();
    expect(removed).toEqual([]);
    expect(waiting).toMatchObject([{ why: 'locked', objects: 6, from: atHour(72) }]);
    expect(store.storage.requests.filter((each) => /^stat .*\/snapshots\//.test(each))).toHaveLength(2);
  });

  it.each([
    ['the first has an unusually long lock', { 0: 9000, 5: 200 }],
    ['only the first is locked', { 0: 200 }],
    ['only the last is locked', { 5: 200 }],
    ['one between them is locked', { 3: 200 }],
  ])('keep no other record if %s', async (_, locks) => {
    for (const [index, untilHour] of Object.entries(locks)) store.lock(ids[Number(index)]!, untilHour);
    expect((await store.at(100).prune()).removed).toEqual(ids.filter((_id, index) => !(index in locks)));
  });
});
