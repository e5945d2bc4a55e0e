import { findDataLoss } from '@etcd-kloset/change-log';
import { createOwnerRing, recordAccess } from '@etcd-kloset/kloset';
import { openSnapshot } from '@etcd-kloset/restore';
import { bindStorageMethods, makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { type Storage } from '@etcd-kloset/storage';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { backupCluster } from './backup.ts';
import { type BackupOptions } from './draft-snapshot.ts';

await describeWith(requireEtcd(), 'a data loss', () => {
  let etcd: EtcdCluster;
  let test: TestStore;
  beforeEach(async () => {
    [etcd, test] = await Promise.all([EtcdCluster.start(), makeTestStore()]);
  });
  afterEach(() => Promise.all([etcd.stop(), test.remove()]));

  function backUp(options: Partial<BackupOptions> = {}): ReturnType<typeof backupCluster> {
    const connection = { endpoints: etcd.endpoints };
    return backupCluster({
      store: test.cluster.store,
      ring: test.ring,
      cluster: 'prod',
      connection,
      ...options,
    });
  }

  /** Starts a backup that reads etcd, but cannot write to the store until the returned function is called. */
  async function startSlowBackup({ canList = false } = {}): Promise<() => ReturnType<typeof backupCluster>> {
    const [storeAvailable, etcdRead] = [
      Promise.withResolvers<undefined>(),
      Promise.withResolvers<undefined>(),
    ];
    const storage: Storage = {
      ...bindStorageMethods(test.storage),
      async *list(...args) {
        if (!canList) await storeAvailable.promise;
        yield* test.storage.list(...args);
      },
      put: (...args) => storeAvailable.promise.then(() => test.storage.put(...args)),
    };
    const backup = backUp({
      store: { ...test.cluster.store, storage },
      stageDone: (stage) => stage === 'prove' && etcdRead.resolve(undefined),
    });
    await Promise.race([etcdRead.promise, backup]);
    return () => {
      storeAvailable.resolve(undefined);
      return backup;
    };
  }

  async function loseData(): Promise<void> {
    const member = etcd.members[0]!;
    await member.kill();
    await member.removeData();
    await member.start();
  }

  describe('while a backup waits for the store', () => {
    it('is still reported after that backup has finished', async () => {
      await etcd.etcdctl(['put', 'first', '1']);
      await backUp();
      await etcd.etcdctl(['put', 'second', '2']);
      const finishSlowBackup = await startSlowBackup();
      await loseData();
      const afterLoss = await backUp();
      const beforeLoss = await finishSlowBackup();
      expect(beforeLoss).toMatchObject({ revision: 3, parent: afterLoss.id, etcd: { timeline: 1 } });
      await expect(
        openSnapshot(test.cluster.store, createOwnerRing(test.bundle), 'latest', 'prod'),
      ).rejects.toMatchObject({
        code: 'snapshot.ambiguous',
        message: expect.stringContaining(`Snapshot ${afterLoss.id} was taken after the loss`) as string,
      });
    });

    it('is recovered from that backup, because it has the last write before the loss', async () => {
      await etcd.etcdctl(['put', 'first', '1']);
      await backUp();
      await etcd.etcdctl(['put', 'second', '2']);
      const finishSlowBackup = await startSlowBackup({ canList: true });
      await loseData();
      const afterLoss = await backUp();
      const { id } = await finishSlowBackup();
      expect(await findDataLoss(test.cluster, afterLoss)).toMatchObject({
        lastWrite: { snapshot: id, revision: 3 },
      });
      expect((await backUp()).warnings).toContainEqual(expect.stringContaining(`etcd-kloset recover ${id}`));
    });

    it('is detected by the next backup if the slow backup was the first with any data', async () => {
      await etcd.etcdctl(['put', 'first', '1']);
      const finishSlowBackup = await startSlowBackup();
      await loseData();
      await backUp();
      const beforeLoss = await finishSlowBackup();
      expect(await backUp()).toMatchObject({ lastUnambiguousId: beforeLoss.id });
    });

    it('is detected by the next backup if the store had only a snapshot of the empty cluster', async () => {
      await backUp();
      await etcd.etcdctl(['put', 'first', '1']);
      const finishSlowBackup = await startSlowBackup({ canList: true });
      await loseData();
      await backUp();
      const beforeLoss = await finishSlowBackup();
      expect(await backUp()).toMatchObject({ lastUnambiguousId: beforeLoss.id });
    });
  });

  it.each([
    ['is reported if the first write differs from a recorded restore', 'of a new installation', true, true],
    ['is reported if the first write is the same, but no restore was recorded', 'the first', false, true],
    ['is not reported if the data continues a recorded restore', 'the first', true, false],
  ])('after a compaction %s', async (_, value, isRecorded, isLoss) => {
    const writer = await etcd.createClient();
    await writer.put('a', 'the first');
    const { id: snapshot, revision } = await backUp();
    await writer.put('a', 'the second');
    await writer.compact(await writer.put('a', 'the third'), true);
    const compacted = await backUp();
    if (isRecorded)
      await recordAccess(
        test.cluster,
        { action: 'restore', detail: '', snapshot, revision },
        { warn: () => undefined },
      );
    await loseData();
    await writer.put('a', value);
    await writer.put('a', 'a later one');
    const expected = isLoss ? compacted.id : undefined;
    expect((await backUp()).lastUnambiguousId).toBe(expected);
    // After these compactions, a backup can no longer compare the first write. It must still give the same result.
    for (const later of ['1', '2', '3']) await writer.compact(await writer.put('a', later), true);
    expect((await backUp()).lastUnambiguousId).toBe(expected);
  });
});
