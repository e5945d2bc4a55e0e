import { StorageError } from '@etcd-kloset/storage';
import { jest } from '@jest/globals';
import { listSegmentObjects } from '../change-log/list-change-log.ts';
import { readExpiredBeforeMs } from '../change-log/lost-ends.ts';
import {
  batchPrefix,
  INDEX_FOLDER,
  newIndexId,
  parseBatchFromRecentId,
  rollUpId,
} from '../format/change-log-names.ts';
import { changeLogObjectName, newTimestampedId, snapshotRecordName } from '../format/object-names.ts';
import { addEpoch, createOwnerRing } from '../keys/master-bundle.ts';
import { joinOldSegments } from './join-segments.ts';
import { type NeededChangeLog } from '../change-log/needed-change-log.ts';
import { atHour, hourToMs, KEEP_CHANGE_LOG, StoreToPrune, TICK } from './testing/store-to-prune.ts';

let store: StoreToPrune;
beforeEach(async () => {
  store = await StoreToPrune.create();
});

const EXPIRE_ALL = { changeLog: { ...KEEP_CHANGE_LOG, orphanedBeforeMs: Infinity } };
const idAt = (hour: number): string => newTimestampedId(atHour(hour));
const denied = new StorageError('storage.denied', 'Access is denied.', { advice: 'Allow it.' });
const listRemaining = (ids: readonly string[]): number[] =>
  ids.flatMap((id, index) => (store.has(id) ? index : []));

async function followAt(...hours: number[]): Promise<string[]> {
  const ids: string[] = [];
  for (const hour of hours) ids.push(await store.at(hour).follow());
  return ids;
}

describe('a segment expires', () => {
  it.each<[string, Partial<NeededChangeLog>, number[]]>([
    ['only before the first needed time', { sinceMs: hourToMs(2), arrivedSinceMs: Infinity }, [1, 2]],
    ['a millisecond before it', { sinceMs: hourToMs(2 + TICK), arrivedSinceMs: Infinity }, [2]],
    [
      'only if it has arrived by the start of the window',
      { sinceMs: Infinity, arrivedSinceMs: hourToMs(2 - TICK) },
      [1, 2],
    ],
    ['if it arrived at that start', { sinceMs: Infinity, arrivedSinceMs: hourToMs(2) }, [2]],
    ['if it arrived when there was no base snapshot', { orphanedBeforeMs: hourToMs(2) }, [2]],
    ['not if it arrived later', { orphanedBeforeMs: hourToMs(2 - TICK) }, [1, 2]],
  ])('%s', async (_, limits, remaining) => {
    const ids = await followAt(1, 2, 3);
    const { followed, freed } = await store.at(9).prune({ changeLog: { ...KEEP_CHANGE_LOG, ...limits } });
    expect([listRemaining(ids), followed, freed.objects]).toEqual([
      remaining,
      3 - remaining.length,
      3 - remaining.length,
    ]);
  });

  it('strictly inside each gap between two holds and the window, and never because a later gap has', async () => {
    const ids = await followAt(1, 2, 4, 4 + TICK, 6 - TICK, 6, 8, 10, 12);
    const gaps = [
      { afterMs: hourToMs(4), beforeMs: hourToMs(6) },
      { afterMs: hourToMs(8), beforeMs: hourToMs(12) },
    ];
    const { followed } = await store
      .at(12.5)
      .prune({ changeLog: { ...KEEP_CHANGE_LOG, sinceMs: hourToMs(2), arrivedSinceMs: Infinity, gaps } });
    expect([listRemaining(ids), followed]).toEqual([[1, 2, 5, 6, 8], 4]);
  });

  it('with a later one although it arrived late, so that the change log gets no hole', async () => {
    const ids = [...(await followAt(1, 3)), await store.at(8).follow(idAt(2)), await store.follow(idAt(3))];
    await store
      .at(8.5)
      .prune({ changeLog: { ...KEEP_CHANGE_LOG, sinceMs: Infinity, arrivedSinceMs: hourToMs(5) } });
    expect(listRemaining(ids)).toEqual([3]);
  });

  it('not because a wrong clock has dated an expired one after it', async () => {
    const ids = [await store.at(1).follow(idAt(900)), ...(await followAt(6))];
    await store.prune({ changeLog: { ...KEEP_CHANGE_LOG, orphanedBeforeMs: hourToMs(5) } });
    expect(listRemaining(ids)).toEqual([1]);
  });

  it('not as an orphan while its base snapshot can be undeleted', async () => {
    store = await StoreToPrune.create({ isVersioned: true });
    const [hidden] = [await store.backUp(), await store.at(1).backUp()];
    const ids = await followAt(2, 4);
    store.storage.hide(snapshotRecordName(store.cluster.id, hidden));
    await store.prune({
      changeLog: { sinceMs: hourToMs(3), arrivedSinceMs: Infinity, orphanedBeforeMs: Infinity },
    });
    expect(listRemaining(ids)).toEqual([1]);
  });

  it('after the journal has recorded the time of the first one that remains', async () => {
    await followAt(1, 2, 3, 4);
    await store.at(9).prune({ changeLog: { ...KEEP_CHANGE_LOG, orphanedBeforeMs: hourToMs(2) } });
    expect(await readExpiredBeforeMs(store.cluster)).toBe(hourToMs(3));
  });

  it('in a dry run only by the count, and nothing is merged', async () => {
    await followAt(1, 5, 5.1);
    const before = store.list('');
    const { followed } = await store
      .at(9)
      .prune({ changeLog: { ...KEEP_CHANGE_LOG, orphanedBeforeMs: hourToMs(1) } }, { dryRun: true });
    expect([followed, store.list('')]).toEqual([1, before]);
  });
});

describe('an expired segment with a lock', () => {
  const NOW = 200;

  // The limit is the period, the margin of two days, and two renewals of a week.
  it.each([
    [undefined, 1 + 2 + 14],
    [5, 5 + 2 + 14],
  ])(
    "keeps the later ones, unless it outlasts the policy's period of %s days by far",
    async (lockDays, limitDays) => {
      store = await StoreToPrune.create({ lockDays: 1 });
      const ids = await followAt(...Array.from({ length: 20 }, (_, hour) => hour));
      for (const [untilHour, remaining] of [
        [NOW + 24 * limitDays, [17, 18, 19]],
        [NOW + 24 * limitDays + TICK, [17]],
      ] as const) {
        store.lock(ids[17]!, untilHour);
        const { waiting } = await store.at(NOW).prune({ ...EXPIRE_ALL, lockDays });
        expect([listRemaining(ids), waiting]).toMatchObject([
          remaining,
          [{ why: 'locked', objects: remaining.length, from: atHour(untilHour) }],
        ]);
      }
    },
  );

  it('is found among the first, the last and the latest upload of its hour, whose other segments need no request', async () => {
    for (const [lockedIndex, remaining] of [
      [undefined, []],
      [0, [0, 1, 2, 3, 4, 5]],
      [2, [2, 3, 4, 5]],
      [5, [5]],
    ] as const) {
      store = await StoreToPrune.create({ lockDays: 1 });
      const ids = await followAt(1, 1.1, 1.3, 1.4, 1.5);
      ids.splice(2, 0, await store.at(3).follow(idAt(1.2)));
      if (lockedIndex !== undefined) store.lock(ids[lockedIndex]!, NOW + 1);
      store.storage.requests.length = 0;
      await store.at(NOW).prune(EXPIRE_ALL);
      expect(listRemaining(ids)).toEqual(remaining);
      const lockReads = store.storage.requests.filter((request) => request.startsWith('stat followed/'));
      expect(lockReads).toHaveLength(lockedIndex === undefined ? 3 : 3 + ids.length);
    }
  });

  it('that was set by hand inside an hour stays, and is reported as waiting', async () => {
    store = await StoreToPrune.create({ lockDays: 1 });
    const ids = await followAt(1, 1.1, 1.2);
    store.lock(ids[1]!, 9000);
    const { waiting, stopped } = await store.at(NOW).prune(EXPIRE_ALL);
    expect([listRemaining(ids), waiting, stopped]).toMatchObject([
      [1],
      [{ why: 'locked', objects: 1, from: atHour(9000) }],
      undefined,
    ]);
  });

  it("is compared with the store's own lock if only the bucket has a period", async () => {
    store = await StoreToPrune.create({ lockDays: 1 });
    const ids = await followAt(1, 2);
    Object.defineProperty(store.storage.lock, 'requestedTerms', { value: undefined });
    store.lock('kloset.json', 1000);
    for (const [untilHour, remaining] of [
      [1000 + 24 * 14, [0, 1]],
      [1000 + 24 * 14 + TICK, [0]],
    ] as const) {
      store.lock(ids[0]!, untilHour);
      await store.at(NOW).prune(EXPIRE_ALL);
      expect(listRemaining(ids)).toEqual(remaining);
    }
  });

  it.each([
    [new StorageError('storage.locked', 'It is locked.'), [{ why: 'locked', objects: 20 }]],
    [denied, []],
  ])('that refuses a whole batch ends the deletions: %s', async (error, waiting) => {
    await followAt(...Array.from({ length: 20 }, (_, hour) => hour));
    let attempts = 0;
    store.intercept = (request) =>
      request.startsWith('delete followed/') && ++attempts > 0 ? error : undefined;
    expect(await store.prune(EXPIRE_ALL)).toMatchObject({ followed: 0, waiting });
    expect(attempts).toBe(16);
  });
});

it('a versioned bucket loses all versions of many expired segments, with one listing for those that have only one', async () => {
  store = await StoreToPrune.create({ isVersioned: true });
  const names = (await followAt(...Array.from({ length: 34 }, (_, hour) => hour))).map((id) =>
    changeLogObjectName(store.cluster.id, id),
  );
  store.storage.overwrite(names[3]!, store.storage.objects.get(names[3]!)!.bytes);
  const { bytes } = store.storage.objects.get(names[20]!)!;
  store.storage.lose(names[20]!);
  store.storage.hide(names[20]!);
  store.storage.overwrite(names[20]!, bytes);
  store.storage.requests.length = 0;
  expect((await store.prune(EXPIRE_ALL)).followed).toBe(34);
  expect(names.filter((name) => store.storage.history.has(name))).toEqual([]);
  expect(store.storage.requests.filter((request) => request.startsWith('list-versions followed/'))).toEqual(
    [changeLogObjectName(store.cluster.id, ''), names[3]!, names[20]!].map((name) => `list-versions ${name}`),
  );
});

it('the versions of expired segments are listed without those of a long change log', async () => {
  store = await StoreToPrune.create({ isVersioned: true });
  await followAt(...Array.from({ length: 30 }, (_, hour) => hour));
  const listHistory = jest.spyOn(store.storage.versions!, 'history');
  await store.prune({ changeLog: { ...KEEP_CHANGE_LOG, orphanedBeforeMs: hourToMs(15) } });
  expect(await listHistory.mock.results.at(-1)!.value).toHaveLength(16 + 4);
});

describe('an index', () => {
  async function putIndex(fromHour: number, untilHour: number): Promise<string> {
    const id = newIndexId({ fromMs: hourToMs(fromHour), untilMs: hourToMs(untilHour) });
    await store.storage.put(changeLogObjectName(store.cluster.id, id), Buffer.of(0));
    return id;
  }

  it('is deleted when no segment of its period is left', async () => {
    await followAt(2, 2.5);
    const ids = [await putIndex(1, 2), await putIndex(2, 2.25)];
    expect([(await store.prune()).followed, listRemaining(ids)]).toEqual([0, [1]]);
    await store.prune(EXPIRE_ALL);
    expect(store.list('followed/')).toEqual([]);
  });

  it('is deleted an hour after a longer one has superseded it', async () => {
    await followAt(1);
    const ids = [await putIndex(1, 1.25)];
    store.at(2);
    ids.push(await putIndex(1, 2));
    await store.at(3 - TICK).prune();
    expect(listRemaining(ids)).toEqual([0, 1]);
    await store.at(3).prune();
    expect(listRemaining(ids)).not.toContain(0);
  });

  it('is written for the segments that remain', async () => {
    await followAt(...Array.from({ length: 10 }, (_, hour) => hour));
    await store.at(30).prune();
    expect(store.has(INDEX_FOLDER)).toBe(true);
  });
});

describe('recent segments', () => {
  /** Stores a series with one batch of two segments, and then its roll-up. */
  async function followSeries(hour: number, hasRollUp = true): Promise<{ recent: string; rollUp: string }> {
    const prefix = batchPrefix({ series: idAt(hour), number: 0 });
    await store.at(hour).follow(prefix + idAt(hour));
    const lastId = await store.at(hour + 0.1).follow(prefix + idAt(hour + 0.1));
    const rollUp = rollUpId(prefix + lastId.slice(-28), true);
    if (hasRollUp) await store.follow(rollUp);
    return { recent: prefix, rollUp };
  }

  it('are deleted an hour after their roll-up, and are not merged meanwhile', async () => {
    const { recent, rollUp } = await followSeries(1);
    await store.at(2.1 - TICK).prune();
    expect(store.list(recent)).toHaveLength(2);
    await store.at(2.1).prune();
    expect([store.has(recent), store.has(rollUp), store.has('-joined')]).toEqual([false, true, false]);
  });

  it.each(['missing', 'corrupt'])(
    'are merged before they are deleted if their roll-up is %s',
    async (state) => {
      const { recent, rollUp } = await followSeries(1, state === 'corrupt');
      store.corrupt(rollUp);
      await store.at(3).prune();
      expect([store.list(recent).length, store.has('-joined')]).toEqual([2, true]);
      await store.at(4).prune();
      expect(store.has(recent)).toBe(false);
    },
  );

  it('are merged if only an earlier batch of their series has a roll-up', async () => {
    const { recent } = await followSeries(1);
    const laterBatch = batchPrefix({ ...parseBatchFromRecentId(recent), number: 1 });
    for (const hour of [1.2, 1.3]) await store.at(hour).follow(laterBatch + idAt(hour));
    await store.at(3).prune();
    expect([store.has(recent), store.list(laterBatch).length, store.has('-joined')]).toEqual([
      false,
      2,
      true,
    ]);
  });

  it('that cannot be deleted keep their roll-up as a single object, and the later series too', async () => {
    const earlier = await followAt(0, 0.1);
    const series = [await followSeries(1.5), await followSeries(3)];
    await followAt(1.9, 3.5);
    store.intercept = (request) =>
      request.startsWith('delete') && request.includes(series[0]!.recent) ? denied : undefined;
    for (const hour of [5, 6]) await store.at(hour).prune();
    expect(series.flatMap(({ recent, rollUp }) => [store.list(recent).length, store.has(rollUp)])).toEqual([
      2,
      true,
      2,
      true,
    ]);
    expect(listRemaining(earlier)).toEqual([]);
    store.intercept = () => undefined;
    await store.prune();
    expect(store.list('followed/').filter((name) => !/-joined$|0-index/.test(name))).toEqual([]);
  });

  it('are deleted if their roll-up is only left in a merged object from the next hour of the series', async () => {
    const prefix = batchPrefix({ series: idAt(0.5), number: 0 });
    const recentId = prefix + idAt(1.2);
    await store.at(1.2).follow(rollUpId(recentId, true));
    await followAt(1.9);
    for (const hour of [3, 4]) await store.at(hour).prune();
    await store.follow(recentId);
    await store.prune();
    expect([store.has(prefix), store.list('-joined').length]).toEqual([false, 1]);
  });
});

describe('the segments of an hour', () => {
  it('are merged when the newest is an hour old, and deleted when the merged object is', async () => {
    const ids = await followAt(1, 1.5);
    const states: [number, number][] = [];
    for (const hour of [2.5 - TICK, 2.5, 3.5 - TICK, 3.5]) {
      await store.at(hour).prune();
      states.push([store.list('-joined').length, listRemaining(ids).length]);
    }
    expect(states).toEqual([
      [0, 2],
      [1, 2],
      [1, 2],
      [1, 0],
    ]);
  });

  it('are not read again while their lock is certain to keep them, unless one has arrived since', async () => {
    store = await StoreToPrune.create({ lockDays: 1 });
    await followAt(1, 1.5);
    await store.at(3).prune();
    const readsMerged = async (hour: number): Promise<boolean> => {
      const listed = await listSegmentObjects(store.cluster);
      store.storage.requests.length = 0;
      await joinOldSegments(store.cluster, listed, atHour(hour), undefined);
      return store.storage.requests.some((request) => /^get .*-joined$/.test(request));
    };
    expect([await readsMerged(25 - TICK), await readsMerged(25)]).toEqual([false, true]);
    await store.at(3).follow(idAt(1.2));
    expect(await readsMerged(10)).toBe(true);
  });

  it('include a lone one only if it needs the signature of a new key', async () => {
    await followAt(1);
    await store.at(3).prune();
    expect(store.has('-joined')).toBe(false);
    store.cluster = { ...store.cluster, ring: createOwnerRing(addEpoch(store.bundle, atHour(4))) };
    await followAt(4.5, 6);
    await store.at(9).prune();
    expect(store.list('-joined')).toEqual([expect.stringContaining('20260601t010000')]);
  });

  it('stay single with a warning if the merged object cannot be written, and an outage stops the prune', async () => {
    await followAt(1, 1.5);
    store.intercept = (request) => (/^put .*-joined$/.test(request) ? denied : undefined);
    expect(await store.at(3).prune()).toMatchObject({
      stopped: undefined,
      warnings: ['the change-log segments could not be merged: Access is denied.'],
    });
    const outage = new StorageError('storage.unreachable', 'No answer.', { retryable: true });
    store.intercept = (request) => (/^put .*-joined$/.test(request) ? outage : undefined);
    await expect(store.prune()).rejects.toBe(outage);
  });

  it('are not tried for deletion after those of an earlier hour were refused', async () => {
    const ids = await followAt(1, 1.5, 2, 2.5);
    await store.at(4).prune();
    store.intercept = (request) => (/^delete followed.*t01/.test(request) ? denied : undefined);
    await store.at(5).prune();
    expect(listRemaining(ids)).toEqual([0, 1, 2, 3]);
  });
});

it('a change log that may not be listed makes the prune incomplete', async () => {
  await followAt(1);
  store.intercept = (request) => (request.startsWith('list followed/') ? denied : undefined);
  expect((await store.prune()).stopped).toMatchObject({
    code: 'prune.not-deleted',
    message: 'the change log could not be listed: Access is denied',
    advice: 'Allow it.',
  });
});
