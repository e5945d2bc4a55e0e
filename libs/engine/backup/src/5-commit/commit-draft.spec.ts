import {
  checkStore,
  clusterByName,
  ensureClusterConfigObject,
  listClusterObjects,
  openStore,
  createOwnerRing,
  addEpoch,
  readSummary,
  rotateKeys,
  snapshotRecordName,
  type Cluster,
} from '@etcd-kloset/kloset';
import { withTestClock } from '@etcd-kloset/kloset/testing';
import { openStorage } from '@etcd-kloset/storage';
import { WorkerThreads } from '@etcd-kloset/snapshot-io';
import {
  bindStorageMethods,
  Crash,
  buildEtcdFile,
  createCrashingStorage,
  makeTestStore,
  ScratchFolder,
  type TestStore,
  withStorage,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import { decodeDraft, encodeDraft } from './draft-codec.ts';
import { type SnapshotDraft } from '../4-store/snapshot-draft.ts';
import { draftFile, FACTS, STARTED_AT, TAKEN_AT } from '../spec-support/drafted-file.ts';
import { createStagingSink, type StagedSink } from '../spec-support/staged-sink.ts';
import { commitDraft } from './commit-draft.ts';

let scratch: ScratchFolder;
/** `packers` have the spool file, and `workers` store the chunks that they have packed. */
let packers: WorkerThreads;
let workers: WorkerThreads;
let test: TestStore;
beforeAll(() => {
  scratch = new ScratchFolder();
  packers = new WorkerThreads(1);
  workers = new WorkerThreads(1);
});
beforeEach(async () => (test = await makeTestStore()));
afterEach(() => test.remove());
afterAll(async () => {
  await Promise.all([packers.close(), workers.close()]);
  scratch.remove();
});

const makeWrites = (count: number, from = 10): Write[] =>
  Array.from({ length: count }, (_, i) => ({ main: from + i, key: `/k/${i % 50}`, value: `v${i}` }));
const now = () => new Date(TAKEN_AT.getTime() + 60_000);
/** Sets the store's clock to the tests' fixed time. By default it is this machine's clock. */
const withClock = (cluster: Cluster): Cluster =>
  withStorage(cluster, withTestClock(cluster.store.storage, { now: now() }));

interface Drafted {
  readonly draft: SnapshotDraft;
  readonly sink: StagedSink;
}

/** Each snapshot is taken one second after the previous one, because snapshots sort by time. */
let taken = 0;
beforeEach(() => (taken = 0));

/** Drafts a snapshot with all its chunks in staging, and then stores them unless `store` is false. */
async function draft(writes: readonly Write[], { store = true } = {}): Promise<Drafted> {
  const sink = createStagingSink(test.cluster, packers, { workers });
  const made = await draftFile(test.cluster, scratch, buildEtcdFile(writes), sink, {
    facts: { ...FACTS, time: new Date(TAKEN_AT.getTime() + taken++ * 1000) },
  });
  if (store) await sink.storeAll();
  return { draft: made.draft, sink };
}
/** Encodes and decodes the draft, as happens when another machine commits it. */
const moved = ({ draft: made }: Drafted): SnapshotDraft => decodeDraft(encodeDraft(made));
const commit = (drafted: Drafted, cluster: Cluster = withClock(test.cluster)) =>
  commitDraft(cluster, moved(drafted), (sequence) => drafted.sink.storedOf(sequence), { now });

async function expectIntact(readData = true): Promise<void> {
  const { problems } = await checkStore(test.cluster.store, { ring: test.ring, readData });
  expect(problems).toEqual([]);
}

describe('a committed draft', () => {
  it('becomes the snapshot that was read, with chunks that other workers stored', async () => {
    const drafted = await draft(makeWrites(9000));
    expect(drafted.draft.sections.map(({ stored }) => stored)).toEqual([undefined, undefined]);
    const summary = await commit(drafted);
    expect(summary).toMatchObject({
      cluster: 'prod',
      time: TAKEN_AT.toISOString(),
      rows: { total: 9000, new: 9000 },
      chunks: { new: 3, total: 3 },
      labels: { env: 'test' },
      durationMs: now().getTime() - STARTED_AT.getTime(),
    });
    expect(await readSummary(test.cluster, summary.id)).toEqual(summary);
    const { bytes, configs, snapshots } = await listClusterObjects(test.cluster);
    expect(configs).toEqual(['00000001']);
    expect(snapshots).toEqual([summary.id]);
    // The size includes the record, give or take its own digits, but not the cluster's configuration.
    const config = (await test.storage.get(`clusters/${test.cluster.id}/config/00000001`)).length;
    expect(Math.abs(bytes - config - summary.bytes.added)).toBeLessThan(16);
    await expectIntact();
  });

  it('can be committed again anywhere, and returns the existing record', async () => {
    const drafted = await draft(makeWrites(2000));
    const summary = await commit(drafted);
    const before = await listClusterObjects(test.cluster);
    const later = new Date(now().getTime() + 3_600_000);
    const again = await commitDraft(withClock(test.cluster), moved(drafted), () => undefined, {
      now: () => later,
    });
    expect(again).toEqual(summary);
    expect(await listClusterObjects(test.cluster)).toEqual(before);
  });

  it('gives one record and the same summary when two workers commit it at once', async () => {
    const drafted = await draft(makeWrites(2000));
    const [one, other] = await Promise.all([commit(drafted), commit(drafted)]);
    expect(one).toEqual(other);
    expect((await listClusterObjects(test.cluster)).snapshots).toEqual([one.id]);
    expect(await readSummary(test.cluster, one.id)).toEqual(one);
    await expectIntact();
  });

  it('has no negative duration on a machine whose clock is slightly behind', async () => {
    const drafted = await draft(makeWrites(10));
    const behind = new Date(STARTED_AT.getTime() - 1000);
    const cluster = withStorage(test.cluster, {
      ...bindStorageMethods(test.storage),
      now: () => Promise.resolve(behind),
    });
    const summary = await commitDraft(cluster, drafted.draft, (n) => drafted.sink.storedOf(n), {
      now: () => behind,
    });
    expect(summary.durationMs).toBe(0);
    expect(await readSummary(test.cluster, summary.id)).toEqual(summary);
  });

  it('reuses the chunks of the previous snapshot', async () => {
    await commit(await draft(makeWrites(3000)));
    const chunks = (await listClusterObjects(test.cluster)).chunks.size;
    const second = await draft([...makeWrites(3000).slice(100), ...makeWrites(20, 5000)]);
    expect(second.draft.rowChunks).toHaveLength(1);
    const summary = await commit(second);
    expect(summary.rows).toEqual({ total: 2920, new: 20 });
    // One chunk for the new rows, and one for the buckets.
    expect((await listClusterObjects(test.cluster)).chunks.size).toBe(chunks + 2);
    const third = await draft([...makeWrites(3000).slice(100), ...makeWrites(20, 5000)]);
    expect(third.draft.sections).toEqual([]);
    expect(await commit(third)).toMatchObject({ rows: { total: 2920, new: 0 }, parent: summary.id });
    await expectIntact();
  });

  it('rewrites a corrupt cluster configuration, and records a warning', async () => {
    await ensureClusterConfigObject(test.cluster, 'prod', [], now());
    const drafted = await draft(makeWrites(10));
    const broken = { ...drafted, draft: { ...drafted.draft, newestConfig: '00000002' } };
    await test.storage.put(`clusters/${test.cluster.id}/config/00000002`, Buffer.from('not sealed'));
    const summary = await commit(broken);
    expect(summary.warnings).toEqual([expect.stringContaining('configuration 2 of cluster prod is damaged')]);
    expect((await listClusterObjects(test.cluster)).configs).toHaveLength(3);
  });
});

it('a commit that crashes at any request is completed by the next one, giving one intact snapshot', async () => {
  // Start with seven small snapshots, so that the eighth also has to merge their tables.
  const hour = (k: number): Write[] => makeWrites(40, 10 + k * 100);
  const all: Write[] = [];
  for (let k = 0; k < 7; k++) {
    all.push(...hour(k));
    await commit(await draft(all));
  }
  all.push(...hour(7));
  const drafted = await draft(all);
  const { id } = drafted.draft.summary;
  const before = (await listClusterObjects(test.cluster)).snapshots;
  const points: string[] = [];
  for (let request = 1; ; request++) {
    // A crash before a request leaves the same state as a crash after the previous one.
    const { storage, requests } = createCrashingStorage(
      withClock(test.cluster).store.storage,
      request,
      'after',
    );
    const crashing = await Promise.allSettled([commit(drafted, withStorage(test.cluster, storage))]);
    if (crashing[0].status === 'fulfilled') break;
    expect(crashing[0].reason).toBeInstanceOf(Crash);
    points.push(requests[request - 1]!.replaceAll(/[0-9a-f]{32,}|[0-9]{8}t.*/g, '…'));

    // Simulate another machine, with its own connection to the store and a decoded draft.
    const elsewhere = await openStorage(test.folder);
    const cluster = clusterByName(await openStore(elsewhere), test.ring, 'prod');
    const summary = await commit(drafted, withClock(cluster));
    expect(summary).toMatchObject({ id, rows: { total: all.length, new: 40 } });
    expect(await readSummary(test.cluster, id)).toEqual(summary);
    expect((await listClusterObjects(test.cluster)).snapshots).toEqual([...before, id]);
    await elsewhere.close();
    await expectIntact(request === 1);
    // Remove the record for the next round.
    await test.storage.delete(snapshotRecordName(test.cluster.id, id));
  }
  expect((await listClusterObjects(test.cluster)).snapshots).toEqual([...before, id]);
  expect(new Set(points)).toEqual(
    new Set([
      'get clusters/…/snapshots/…',
      'get clusters/…/tables/…',
      'put clusters/…/tables/…',
      'get clusters/…/config/00000001',
      'now',
      'put clusters/…/snapshots/…',
      'list clusters/…/',
    ]),
  );
});

describe('a draft is not committed', () => {
  it('while the result of one chunk is unknown, and nothing is written', async () => {
    const drafted = await draft(makeWrites(9000), { store: false });
    await drafted.sink.store(1);
    const before = await listClusterObjects(test.cluster);
    await expect(commit(drafted)).rejects.toMatchObject({
      code: 'draft.chunk-missing',
      retryable: true,
      context: { sequence: 0 },
    });
    expect(await listClusterObjects(test.cluster)).toEqual(before);
    await drafted.sink.storeAll();
    await commit(drafted);
    await expectIntact();
  });

  it('when a chunk that was reported as stored is missing', async () => {
    const drafted = await draft(makeWrites(9000));
    const { digest } = drafted.sink.storedOf(1)!;
    await test.storage.delete(`clusters/${test.cluster.id}/chunks/${digest}`);
    await expect(commit(drafted)).rejects.toMatchObject({ code: 'store.incomplete', retryable: true });
    // A second attempt fails too, although the record now exists.
    await expect(commit(drafted)).rejects.toMatchObject({ code: 'store.incomplete' });
  });

  it('when the keys have been rotated in the meantime', async () => {
    const drafted = await draft(makeWrites(10));
    const rotated = createOwnerRing(addEpoch(test.bundle));
    const cluster = clusterByName(test.cluster.store, rotated, 'prod');
    await expect(commit(drafted, cluster)).rejects.toMatchObject({ code: 'draft.stale', retryable: true });
    expect((await listClusterObjects(test.cluster)).snapshots).toEqual([]);
  });

  it('when its key epoch ended long before the commit', async () => {
    const drafted = await draft(makeWrites(10));
    const begun = {
      ...drafted,
      draft: { ...drafted.draft, startedAt: new Date(now().getTime() - 2 * 3_600_000) },
    };
    const rotatedAt = (minutesAgo: number) =>
      rotateKeys(
        {
          ...test.cluster.store,
          storage: {
            ...bindStorageMethods(test.storage),
            now: () => Promise.resolve(new Date(now().getTime() - minutesAgo * 60_000)),
          },
        },
        test.bundle,
      );
    await commit(await draft([]));
    await rotatedAt(50);
    await expect(commit(begun)).rejects.toMatchObject({ code: 'key.ended' });
  });

  it('into another cluster or another store', async () => {
    const drafted = await draft(makeWrites(10));
    const other = clusterByName(test.cluster.store, test.ring, 'test');
    await expect(commit(drafted, other)).rejects.toMatchObject({ code: 'key.wrong-cluster' });
    const elsewhere = await makeTestStore();
    await expect(commit(drafted, elsewhere.cluster)).rejects.toMatchObject({ code: 'key.wrong-store' });
    await elsewhere.remove();
  });

  it('when it started more than a day ago', async () => {
    const drafted = await draft(makeWrites(10));
    const old = { ...drafted.draft, startedAt: new Date(now().getTime() - 25 * 3_600_000) };
    await expect(commit({ ...drafted, draft: old })).rejects.toMatchObject({ code: 'store.backup-too-long' });
  });

  it('when it is aborted at any request, and throws the abort reason', async () => {
    const reason = new Error('told to stop');
    const drafted = await draft(makeWrites(10));
    const stored = (sequence: number) => drafted.sink.storedOf(sequence);
    const aborted = { now, signal: AbortSignal.abort(reason) };
    await expect(commitDraft(withClock(test.cluster), drafted.draft, stored, aborted)).rejects.toBe(reason);

    for (const method of ['put', 'get', 'now'] as const) {
      const controller = new AbortController();
      const asked = Promise.withResolvers<undefined>();
      const never = (signal?: AbortSignal): Promise<never> =>
        new Promise((_, reject) => {
          signal?.addEventListener('abort', () => {
            reject(signal.reason as Error);
          });
          asked.resolve(undefined);
        });
      const hanging = withStorage(test.cluster, {
        ...withClock(test.cluster).store.storage,
        ...(method === 'put' ? { put: (_n, _p, options) => never(options?.signal) } : {}),
        ...(method === 'get' ? { get: (_n, _r, options) => never(options?.signal) } : {}),
        ...(method === 'now' ? { now: () => never() } : {}),
      });
      const committing = commitDraft(hanging, drafted.draft, stored, { now, signal: controller.signal });
      committing.catch(() => undefined);
      await asked.promise;
      controller.abort(reason);
      await expect(committing).rejects.toBe(reason);
    }
    expect((await listClusterObjects(test.cluster)).snapshots).toEqual([]);
  });
});
