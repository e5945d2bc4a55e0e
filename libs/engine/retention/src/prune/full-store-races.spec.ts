import { type Storage, StorageError } from '@etcd-kloset/storage';
import {
  deletionListName,
  FLAG_BASELINE,
  IDLE_FLAGS,
  makeTestStore,
  putSnapshot,
  type SnapshotParts,
  type TestClock,
  type TestStore,
  withTestClock,
  writeMissingIdleFlags,
} from '@etcd-kloset/kloset/testing';
import {
  type Cluster,
  clusterByName,
  type ClusterListing,
  listClusterObjects,
  snapshotRecordName,
  waitForPrunesAndListObjects,
} from '@etcd-kloset/kloset';
import { prune } from '../prune.ts';
import { forgetSnapshot, pinSnapshot, unforget } from '../pin-or-forget-one.ts';

const HOUR_MS = 3_600_000;
/** The store's clock stands still during a race, so a wait can be short. */
const pace = { graceMs: 48 * HOUR_MS, maxBackupMs: 24 * HOUR_MS, maxListingAgeMs: 5, deletionWindowMs: 20 };

let test: TestStore;
let cluster: Cluster;
let clock: TestClock;
/** A forgotten snapshot that shares no data with `newest`. */
let old: SnapshotParts;
let newest: SnapshotParts;

async function backUp(main: number, kept?: SnapshotParts): Promise<SnapshotParts> {
  const chunks = [[{ main, key: `key-${main}`, value: 'value' }]];
  return putSnapshot(test, { cluster: 'prod', chunks, time: clock.now, kept });
}

function advance(ms: number): void {
  clock.now = new Date(+clock.now + ms);
}

beforeEach(async () => {
  clock = { now: new Date('2026-06-01T00:00:00Z') };
  test = await makeTestStore((storage) => withTestClock(storage, clock));
  cluster = clusterByName({ ...test.store, pace }, test.ring, 'prod');
  await writeMissingIdleFlags(cluster, new Map());
  old = await backUp(1);
  advance(HOUR_MS);
  newest = await backUp(2);
  advance(25 * HOUR_MS);
  await forgetSnapshot(cluster, old.summary.id, clock.now);
});
afterEach(() => test.remove());

function isComplete(
  { snapshots, chunks, tables }: ClusterListing,
  { summary, needs }: SnapshotParts,
): boolean {
  return (
    snapshots.includes(summary.id) && needs.every(({ digest }) => chunks.has(digest) || tables.has(digest))
  );
}

/** An operation that needs `old`. It returns the snapshot for which it reports success, if it does. */
type Operation = (folder: Cluster, onWait: () => void) => Promise<SnapshotParts | undefined>;

/** Writes a snapshot that reuses the data of `old`, and verifies it as a backup and a copy do. */
const commit =
  (isBackup: boolean): Operation =>
  async (folder, onWait) => {
    const snapshot = await backUp(3, old);
    const backup = isBackup ? { parent: old.summary.id } : undefined;
    const listing = await waitForPrunesAndListObjects(folder, new Map([[snapshot.summary.id, clock.now]]), {
      onWait,
      backup,
    });
    return isComplete(listing, snapshot) ? snapshot : undefined;
  };

const OPERATIONS: Readonly<Record<string, Operation>> = {
  'a pin': (folder, onWait) => pinSnapshot(folder, old.summary.id, { onWait }).then(() => old, notFound),
  'an undo': (folder, onWait) => unforget(folder, old.summary.id, { onWait }).then(() => old, notFound),
  'a copy': commit(false),
  'an import': commit(true),
};

function notFound(error: unknown): undefined {
  expect(error).toMatchObject({ code: 'snapshot.not-found' });
}

/**
 * Runs the operation just before the prune's first deletion in `subfolder` arrives, and kills the prune right after
 * `deletions` of them. If the operation waits, it continues only after that.
 *
 * @returns the snapshot for which the operation reported success
 */
async function race(
  operation: Operation,
  subfolder: string,
  deletions: number,
  isFlagRewritten: boolean,
): ReturnType<Operation> {
  const [waiting, killed] = [Promise.withResolvers<undefined>(), Promise.withResolvers<undefined>()];
  let pause = Promise.resolve(undefined);
  const paused: Storage = {
    ...test.storage,
    stat: (name) => pause.then(() => test.storage.stat(name)),
    async *list(prefix) {
      await pause;
      yield* test.storage.list(prefix);
    },
  };
  let outcome: ReturnType<Operation> | undefined;
  const start = async (): ReturnType<Operation> => {
    if (isFlagRewritten) await writeMissingIdleFlags(cluster, new Map());
    return operation({ ...cluster, store: { ...cluster.store, storage: paused } }, () => {
      pause = killed.promise;
      waiting.resolve(undefined);
    });
  };
  let left = deletions;
  const full: Storage = {
    ...test.storage,
    put: () => Promise.reject(new StorageError('storage.full', 'Full.')),
    async delete(name) {
      if (name.includes(subfolder)) await Promise.race([(outcome ??= start()), waiting.promise]);
      if (outcome !== undefined && left <= 0) throw new Error('killed');
      if (name.includes(subfolder)) left--;
      await test.storage.delete(name);
    },
  };
  await prune({ ...cluster.store, storage: full }, test.ring).catch((error: unknown) => {
    expect(error).toEqual(new Error('killed'));
  });
  killed.resolve(undefined);
  expect(outcome).toBeDefined();
  return outcome;
}

describe.each(Object.entries(OPERATIONS))(
  '%s that races with the prune of a full store',
  (name, operation) => {
    const needsRecord = name === 'a pin' || name === 'an undo';
    const subfolder = needsRecord ? '/snapshots/' : '/chunks/';

    it('succeeds, and keeps its snapshot, if it comes before the announcement', async () => {
      const snapshot = await race(operation, IDLE_FLAGS[needsRecord ? 'records' : 'data'], Infinity, false);
      expect(isComplete(await listClusterObjects(cluster), snapshot!)).toBe(true);
    });

    it.each([
      ['is killed after one deletion', 1, false],
      ['finishes', Infinity, false],
      ['finishes, although another process has written the flag again', Infinity, true],
    ])(
      'fails if it comes after the announcement and the prune %s',
      async (_end, deletions, isFlagRewritten) => {
        expect(await race(operation, subfolder, deletions, isFlagRewritten)).toBeUndefined();
      },
    );

    if (needsRecord) {
      it('succeeds if it comes after the announcement and the prune is killed before it deletes', async () => {
        const snapshot = await race(operation, subfolder, 0, false);
        expect(isComplete(await listClusterObjects(cluster), snapshot!)).toBe(true);
      });
    }
  },
);

it('a pin does not wait in a store whose idle flags were copied just after their baseline', async () => {
  for (const id of [FLAG_BASELINE, ...Object.values(IDLE_FLAGS)]) {
    const name = deletionListName(cluster.id, id);
    const bytes = await test.storage.get(name);
    await test.storage.delete(name);
    await test.storage.put(name, bytes);
    advance(1);
  }
  const waited: string[] = [];
  await pinSnapshot(cluster, old.summary.id, { onWait: (sentence) => waited.push(sentence) });
  expect(waited).toEqual([]);
});

describe('after a prune has deleted the idle flag for data, a commit', () => {
  beforeEach(() => test.storage.delete(deletionListName(cluster.id, IDLE_FLAGS.data)));

  async function waits(
    parent: SnapshotParts | undefined,
    isBackup: boolean,
    durationMs = 0,
  ): Promise<boolean> {
    const since = new Date(+clock.now - durationMs);
    const { summary } = await backUp(9, parent);
    const waited: string[] = [];
    await waitForPrunesAndListObjects(cluster, new Map([[summary.id, since]]), {
      backup: isBackup ? { parent: parent?.summary.id } : undefined,
      onWait: (sentence) => waited.push(sentence),
    });
    return waited.length > 0;
  }

  it('of a backup does not wait if its parent is old, or if it has none', async () => {
    expect([await waits(newest, true), await waits(undefined, true)]).toEqual([false, false]);
  });

  it('of a backup waits if its parent has just arrived', async () => {
    expect(await waits(await backUp(3), true)).toBe(true);
  });

  it('of a backup waits if its parent has been deleted', async () => {
    await test.storage.delete(snapshotRecordName(cluster.id, newest.summary.id));
    expect(await waits(newest, true)).toBe(true);
  });

  it('of a backup waits if its own objects may be old enough to be deleted', async () => {
    expect(await waits(newest, true, 23 * HOUR_MS)).toBe(true);
  });

  it('of a copy waits until the flag has been written again and has settled', async () => {
    expect(await waits(newest, false)).toBe(true);
    await writeMissingIdleFlags(cluster, new Map());
    expect(await waits(newest, false)).toBe(true);
    advance(pace.deletionWindowMs);
    expect(await waits(newest, false)).toBe(false);
  });
});
