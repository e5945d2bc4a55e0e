import { type LockState, type ObjectLock, type Storage, StorageError } from '@etcd-kloset/storage';
import {
  captureErrorCode,
  createMemoryStorage,
  makeTestStore,
  type MemoryStorage,
  putSnapshot,
  sampleRows,
  type SnapshotParts,
  type TestStore,
} from '@etcd-kloset/kloset/testing';
import {
  chunkName,
  encryptRecord,
  type ExtendedLocks,
  requireRequestedLocksEnforced,
  snapshotRecordName,
} from '@etcd-kloset/kloset';
import { extendLocks, summarizeObjectLocks } from './locks.ts';

const DAY = 86_400_000;
/** The test's clock starts after the modification times of all objects. */
const start = Date.UTC(2026, 5, 1);

let test: TestStore & { readonly storage: MemoryStorage };
let parts: SnapshotParts;
let locks: Map<string, LockState>;
let refuse: (name: string) => void;
let underWay: { now: number; most: number };

beforeEach(async () => {
  test = await makeTestStore(() => createMemoryStorage());
  parts = await putSnapshot(test, {
    cluster: 'prod',
    chunks: [sampleRows(2, 20)],
    time: new Date('2026-01-01T00:00:00Z'),
  });
  locks = new Map();
  refuse = () => undefined;
  underWay = { now: 0, most: 0 };
});
afterEach(() => test.remove());

const lock: ObjectLock = {
  requestTerms: () => undefined,
  requestedTerms: { mode: 'compliance', days: 30 },
  verifyEnforcement: () =>
    Promise.resolve({
      enabled: { answer: 'yes' },
      byDefault: undefined,
      versioned: { answer: 'yes' },
      enforced: true,
      reason: undefined,
    }),
  getLock: async (name) => {
    underWay.most = Math.max(underWay.most, ++underWay.now);
    await new Promise(setImmediate);
    underWay.now--;
    return locks.get(name);
  },
  extend: async (name, until) => {
    refuse(name);
    locks.set(name, { mode: 'compliance', until });
    return Promise.resolve();
  },
};
const storage = (): Storage => ({ ...test.storage, lock });
const extend = (afterDays: number, days = 30): Promise<ExtendedLocks> =>
  extendLocks({ storage: storage() }, { days, now: () => new Date(start + afterDays * DAY) });
const chunk = (): string =>
  chunkName(parts.cluster.id, parts.needs.find(({ kind }) => kind === 'chunk')!.digest);
const record = (): string => snapshotRecordName(parts.cluster.id, parts.summary.id);
const namesIn = async (): Promise<string[]> => {
  const names: string[] = [];
  for await (const { name } of test.storage.list('')) names.push(name);
  return names;
};

describe('extending locks', () => {
  it('locks everything that snapshots need, and extends the locks only before less than their period is left', async () => {
    const names = await namesIn();
    expect(await extend(0)).toMatchObject({ extended: names.length, enough: 0, before: { locked: 0 } });
    expect([...locks.keys()].sort()).toEqual(names.sort());
    expect(await extend(7)).toMatchObject({ extended: 0, enough: names.length });
    expect(await extend(8)).toMatchObject({ extended: names.length, enough: 0 });
    expect(locks.get(record())!.until!.getTime()).toBe(start + 47 * DAY);
    expect(underWay.most).toBeLessThanOrEqual(8);
  });

  it('does not lock objects that no snapshot needs', async () => {
    const orphan = chunkName(parts.cluster.id, 'e'.repeat(64));
    await test.storage.put(orphan, Buffer.from('x'));
    await extend(0);
    expect(locks.has(orphan)).toBe(false);
  });

  it('continues after an object cannot be locked, and reports it', async () => {
    refuse = (name) => {
      if (name === chunk()) throw new StorageError('storage.denied', 'access is denied');
    };
    const { extended, failed, reason } = await extend(0);
    expect(failed).toEqual({ count: 1, names: [chunk()] });
    expect(reason).toMatch(/access is denied/);
    expect(extended).toBe((await namesIn()).length - 1);
  });

  it('locks the current versions, and reports a failure, if it may not list older versions', async () => {
    const denied = new StorageError('storage.denied', 'the request needs s3:ListBucketVersions');
    const versions: Storage['versions'] = {
      ...test.storage.versions!,
      removed: (_prefix, options) => (options?.failIfDenied ? Promise.reject(denied) : Promise.resolve([])),
    };
    expect(await extendLocks({ storage: { ...storage(), versions } }, { days: 30 })).toMatchObject({
      extended: (await namesIn()).length,
      failed: { count: 1 },
      reason: denied.message,
    });
  });

  it('fails if the storage is unavailable, after pending requests have finished', async () => {
    refuse = () => {
      throw new StorageError('storage.unreachable', 'it is away', { retryable: true });
    };
    await expect(extend(0)).rejects.toThrow('it is away');
    expect(underWay.now).toBe(0);
  });

  it('reports missing objects and unreadable records', async () => {
    await test.storage.delete(chunk());
    await test.storage.delete(record());
    await test.storage.put(record(), Buffer.from('junk'));
    expect((await extend(0)).before).toMatchObject({
      unreadable: { names: [record()] },
      missing: { count: 0 },
    });
    const again = await putSnapshot(test, {
      cluster: 'prod',
      chunks: [],
      kept: parts,
      time: new Date('2026-01-01T01:00:00Z'),
    });
    expect(again.needs.map(({ digest }) => digest)).toContain(chunk().split('/').at(-1));
    expect((await extend(0)).before.missing.names).toEqual([chunk()]);
  });

  it.each(['deleted', 'overwritten', 'overwritten with another'])(
    'still locks the objects of a record that was %s',
    async (how) => {
      const names = await namesIn();
      const other = encryptRecord(
        test.ring,
        parts.cluster.id,
        parts.summary,
        { ...parts.map, rowChunks: [], bucketChunks: [], tables: [] },
        [],
      );
      if (how === 'deleted') test.storage.hide(record());
      else if (how === 'overwritten') test.storage.overwrite(record(), Buffer.from('junk'));
      else test.storage.overwrite(record(), Buffer.concat(other));
      const { before } = await extend(0);
      expect([...locks.keys()].sort()).toEqual(names.sort());
      expect(before.missing.count).toBe(0);
      if (how === 'deleted') expect(before.doubtful.names).toContain(record());
    },
  );

  it('still locks the objects of a cluster whose entire folder was deleted', async () => {
    const names = await namesIn();
    for (const name of names.filter((each) => each.startsWith('clusters/'))) test.storage.hide(name);
    await extend(0);
    expect([...locks.keys()].sort()).toEqual(names.sort());
  });

  it('still locks a chunk that was deleted in a versioned bucket', async () => {
    test.storage.hide(chunk());
    expect((await extend(0)).before.doubtful.names).toEqual([chunk()]);
    expect(locks.has(chunk())).toBe(true);
  });

  it('is not deceived by a long lock on a newer version that hides the object', async () => {
    await extend(0);
    test.storage.overwrite(record(), await test.storage.get(record()));
    locks.set(record(), { mode: 'compliance', until: new Date(start + 10_000 * DAY) });
    expect(await extend(1)).toMatchObject({ extended: 1 });
  });

  it('counts a legal hold as a lock, but adds a dated lock in case the hold is lifted', async () => {
    await extend(0);
    locks.set(chunk(), { mode: 'legal-hold', until: undefined });
    const survey = await summarizeObjectLocks({ storage: storage() }, { now: () => new Date(start) });
    expect(survey.unlocked.count).toBe(0);
    expect(await extend(1)).toMatchObject({ extended: 1 });
  });

  it.each(['event-hold', 'unknown'] as const)(
    'does not change a lock that has no end date: %s',
    async (mode) => {
      await extend(0);
      locks.set(chunk(), { mode, until: undefined });
      const survey = await summarizeObjectLocks({ storage: storage() }, { now: () => new Date(start) });
      expect(survey.unlocked.count).toBe(0);
      expect(survey.unknown.names).toEqual(mode === 'unknown' ? [chunk()] : []);
      expect(await extend(1)).toMatchObject({ extended: 0 });
    },
  );

  it('fails on a storage without object locks', async () => {
    expect(await captureErrorCode(() => summarizeObjectLocks({ storage: test.storage }))).toBe(
      'store.no-locks',
    );
  });
});

describe('the location of a new store', () => {
  const report = {
    enabled: { answer: 'yes' },
    byDefault: undefined,
    versioned: { answer: 'yes' },
    reason: 'it was removed',
  } as const;
  const place = (wanted: ObjectLock['requestedTerms']): Storage => ({
    ...test.storage,
    lock: { ...lock, requestedTerms: wanted },
  });

  it('is rejected only if its URL requests locks that are not enforced', async () => {
    const ask = (
      wanted: ObjectLock['requestedTerms'],
      enforced: boolean | undefined,
    ): Promise<string | undefined> =>
      captureErrorCode(() => {
        requireRequestedLocksEnforced(place(wanted), { ...report, enforced });
      });
    expect(await ask(lock.requestedTerms, false)).toBe('store.not-locked');
    expect(() => {
      requireRequestedLocksEnforced(place(lock.requestedTerms), { ...report, enforced: true });
      requireRequestedLocksEnforced(place(lock.requestedTerms), { ...report, enforced: undefined });
      requireRequestedLocksEnforced(place(undefined), { ...report, enforced: false });
    }).not.toThrow();
  });
});
