import { jest } from '@jest/globals';
import { followCluster } from '@etcd-kloset/change-log';
import {
  changeLogObjectName,
  EXTRA_BASE_FULL_EVERY_MS,
  EXTRA_BASE_LABELS,
  KlosetStoreError,
  listSnapshots,
  readSegmentsAfterSnapshot,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { describeWith, type EtcdClient, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { createLimiter, pollUntil } from '@etcd-kloset/timing';
import { backupCluster } from '../backup.ts';
import { type BackupOptions } from '../draft-snapshot.ts';

/** Each write counts about 10 kB towards the limit, so the tenth exceeds it. */
const VALUE = 'x'.repeat(10_000);
const LIMIT_BYTES = 100_000;

await describeWith(requireEtcd(), 'extra base snapshots', () => {
  let etcd: EtcdCluster;
  let writer: EtcdClient;
  let test: TestStore;
  let stop: () => Promise<void>;
  let first: SnapshotSummary;
  let warnings: string[];

  beforeEach(async () => {
    [etcd, test] = await Promise.all([EtcdCluster.start(), makeTestStore()]);
    writer = await etcd.createClient();
    warnings = [];
    await writer.put('first', '1');
    first = await backUp({ verifyChangeLog: true });
  });
  afterEach(async () => {
    await stop();
    await Promise.all([etcd.stop(), test.remove()]);
  });

  function backUp(options: Partial<BackupOptions>): Promise<SnapshotSummary> {
    const { ring, cluster } = test;
    const connection = { endpoints: etcd.endpoints };
    return backupCluster({ store: cluster.store, ring, cluster: 'prod', connection, ...options });
  }

  const takeExtraBase = (signal: AbortSignal): Promise<SnapshotSummary> =>
    backUp({ labels: EXTRA_BASE_LABELS, fullEveryMs: EXTRA_BASE_FULL_EVERY_MS, signal });

  function follow(
    take: (signal: AbortSignal) => Promise<unknown>,
    limitConcurrency?: ReturnType<typeof createLimiter>,
  ): void {
    const stopping = new AbortController();
    const ended = followCluster({
      withStoredCluster: (work) => work(test.cluster),
      connection: { endpoints: etcd.endpoints },
      takeFullSnapshot: () => backUp({}),
      extraBases: { takeSnapshot: take, limitConcurrency, minReplayLimitBytes: LIMIT_BYTES },
      everyMs: 20,
      signal: stopping.signal,
      warn: (sentence) => warnings.push(sentence),
    });
    stop = () => {
      stopping.abort();
      return ended;
    };
  }

  /** Each write gets a segment of its own. */
  async function writeAndWaitUntilStored(count: number): Promise<void> {
    for (let index = 0; index < count; index++) {
      const revision = Number(await writer.put('key', VALUE));
      await pollUntil(async () =>
        (await readSegmentsAfterSnapshot(test.cluster, first)).some(({ to }) => to >= revision),
      );
    }
  }

  it('are incremental, count the changes from before a restart, and are at least ten minutes apart', async () => {
    const take = jest.fn(takeExtraBase);
    follow(take);
    await writeAndWaitUntilStored(7);
    await stop();
    expect(take).not.toHaveBeenCalled();
    follow(take);
    await writeAndWaitUntilStored(5);
    await pollUntil(() => take.mock.results.length > 0);
    await take.mock.results[0]!.value;
    await writeAndWaitUntilStored(20);
    const [, ...extras] = (await listSnapshots([test.cluster])).snapshots.map(({ summary }) => summary);
    expect(extras).toMatchObject([{ labels: EXTRA_BASE_LABELS, proof: 'proven', basis: { full: first.id } }]);
    expect(take).toHaveBeenCalledTimes(1);
  });

  it('are not taken while scheduled backups keep the replay short', async () => {
    const take = jest.fn(takeExtraBase);
    follow(take);
    for (let backup = 0; backup < 3; backup++) {
      await writeAndWaitUntilStored(7);
      await backUp({ verifyChangeLog: true });
    }
    expect(take).not.toHaveBeenCalled();
  });

  it('wait for the snapshots of other clusters, and are skipped if a backup was taken meanwhile', async () => {
    const [limiter, otherCluster] = [createLimiter(1), Promise.withResolvers<undefined>()];
    void limiter(() => otherCluster.promise);
    const [take, limit] = [jest.fn(takeExtraBase), jest.fn(limiter)];
    follow(take, limit as typeof limiter);
    while (limit.mock.calls.length === 0) await writeAndWaitUntilStored(1);
    await backUp({ verifyChangeLog: true });
    otherCluster.resolve(undefined);
    await limit.mock.results[0]!.value;
    expect(take).not.toHaveBeenCalled();
    while (take.mock.calls.length === 0) await writeAndWaitUntilStored(1);
  });

  it('are taken if a lost segment cuts the newest changes off from their base', async () => {
    const take = jest.fn(takeExtraBase);
    follow(take);
    await writeAndWaitUntilStored(4);
    const [lostSegment] = (await readSegmentsAfterSnapshot(test.cluster, first)).filter(({ to }) => to === 3);
    await test.storage.delete(changeLogObjectName(test.cluster.id, lostSegment!.id));
    await writeAndWaitUntilStored(9);
    await pollUntil(() => take.mock.calls.length > 0);
  });

  it('do not stop continuous backup when they hang or fail', async () => {
    const snapshot = Promise.withResolvers<never>();
    const take = jest.fn(() => snapshot.promise);
    follow(take);
    while (take.mock.calls.length === 0) await writeAndWaitUntilStored(1);
    await writeAndWaitUntilStored(2);
    snapshot.reject(new KlosetStoreError('object.missing', 'the parent is gone'));
    await writeAndWaitUntilStored(12);
    expect(take).toHaveBeenCalledTimes(1);
    expect(warnings).toEqual([
      expect.stringMatching(/^no extra base snapshot was taken.*the parent is gone/),
    ]);
  });
});
