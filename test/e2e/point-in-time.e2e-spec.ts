import { setTimeout as sleep } from 'node:timers/promises';
import { clusterByName, openCredentialFile, openStore, putSegment } from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { describeWith, requireEtcd, RestoredEtcd } from '@etcd-kloset/testing';
import { BackedUpCluster } from './support/backed-up-cluster.ts';

interface Restored {
  readonly file: string;
  readonly revision: number;
  readonly verification: string;
  readonly verifiedUpTo: number | null;
  readonly newerChanges: { readonly revision: number } | null;
}

/** Returns a time between the writes before and after the call. The margins cover the follower's delay on a busy machine. */
async function noteTime(): Promise<string> {
  await sleep(400);
  const time = new Date().toISOString();
  await sleep(20);
  return time;
}

await describeWith(requireEtcd(), 'point-in-time recovery', (tools) => {
  let prod: BackedUpCluster;
  beforeEach(async () => {
    prod = await BackedUpCluster.start();
  });
  afterEach(() => prod.stop());

  const put = async (value: string, key = 'k'): Promise<number> => Number(await prod.client.put(key, value));
  const valueAt = async (...point: string[]): Promise<string> => {
    const { code, stdout, stderr } = await prod.run('get', 'latest', 'k', ...point);
    return code === 0 ? stdout : stderr;
  };
  const restore = (...point: string[]): Promise<Restored> =>
    prod.json('restore', ...point, '--output', prod.newFile());

  it('keeps the histories before and after a rollback apart, although the cluster id stays the same', async () => {
    // A rollback with other tools that loses most of the data would be reported as a data loss.
    await put('x'.repeat(1000), 'kept');
    await put('first');
    const base = await prod.saveWithEtcdctl();
    await prod.startFollower();
    const reused = await put('wanted');
    const beforeRollback = await noteTime();
    for (const value of ['later 1', 'later 2', 'later 3']) await put(value);
    await noteTime();
    await prod.stopFollower();
    await prod.rollBack(base);
    for (let count = 1; count <= 3; count++) await put(`new ${count}`);
    await prod.backUp();

    const ranges =
      await prod.json<{ clusterId: string; snapshots: { snapshot: string }[] }[]>('restore-points');
    expect(ranges).toMatchObject([
      { timeline: 1, currentTimeline: false, to: reused + 3 },
      { timeline: 2, currentTimeline: true, to: reused + 2, clusterId: ranges[0]!.clusterId },
    ]);
    const old = ranges[0]!.snapshots[0]!.snapshot;
    expect(await valueAt('--time', beforeRollback)).toBe('wanted');
    expect(await valueAt('--time', 'now')).toBe('new 3');
    expect(await prod.run('get', 'latest', 'k', '--revision', String(reused))).toMatchObject({
      stdout: 'new 1',
      stderr: expect.stringContaining(`before the rollback, name snapshot ${old}`) as string,
    });
    expect(await valueAt('--revision', String(reused + 3))).toMatch(
      new RegExp(`only in the history before a rollback[^]*${old}`),
    );
    expect(await prod.json('restore-points', '--revision', String(reused))).toHaveLength(2);
    const { stdout: history } = await prod.run('log', 'k');
    for (const value of ['wanted', 'later 3', 'new 1']) expect(history).toContain(value);
  });

  it('detects a rollback from the Raft index when etcd has compacted the differing rows', async () => {
    await put('first');
    const base = await prod.saveWithEtcdctl();
    for (let count = 0; count < 3; count++) await prod.client.revokeLease(await prod.client.grantLease(60));
    for (let count = 0; count < 10; count++) await prod.client.delete('missing');
    await put('undone');
    await prod.backUp();
    await prod.rollBack(base);
    await put('new 1');
    await prod.client.compact(BigInt(await put('new 2')), true);
    // Nothing shows that the compacted rows continue the earlier snapshot.
    await expect(prod.backUp()).rejects.toThrow('backup.after-data-loss');
    expect(await prod.json('restore-points')).toMatchObject([{ timeline: 1 }, { timeline: 2 }]);
  });

  it('excludes a write made just after the time, and says how old the state can be while the follower was paused', async () => {
    await prod.startFollower();
    await put('good');
    const justBefore = await noteTime();
    await put('mistake');
    await noteTime();
    prod.follower!.process.kill('SIGSTOP');
    await sleep(600);
    await put('paused 1');
    const duringPause = await noteTime();
    await put('paused 2');
    await sleep(2000);
    prod.follower!.process.kill('SIGCONT');
    await prod.waitUntilStored();

    expect(await valueAt('--time', justBefore)).toBe('good');
    expect(await prod.run('get', 'latest', 'k', '--time', duringPause)).toMatchObject({
      stdout: 'mistake',
      stderr: expect.stringMatching(/or up to [1-4]\.\d s earlier, the cluster was at/) as string,
    });
  });

  it('always says that newer changes exist, and names the revision before the largest deletion', async () => {
    await put('first');
    const id = await prod.backUp();
    await prod.startFollower();
    for (const key of ['/t/a', '/t/b', '/t/c']) await put('v', key);
    await prod.client.delete('/t/a');
    const mistake = Number((await prod.client.delete('/t/', '/t0')).revision);
    const newest = await put('v', '/t/d');
    await noteTime();
    await prod.stopFollower();

    expect(await restore(id)).toMatchObject({ verification: 'verified', newerChanges: { revision: newest } });
    expect((await prod.run('restore', id, '--output', prod.newFile())).stderr).toContain(
      'the store has later writes',
    );
    expect(await restore('latest', '--time', 'now')).toMatchObject({ revision: newest, newerChanges: null });
    expect((await prod.run('restore-points', '/t/')).stdout).toContain(
      `removed 2 keys at revision ${mistake}. The state just before it is snapshot ${id} with --revision ${mistake - 1}`,
    );
  });

  it('restores leases with their granted TTL, and with the shortest one if they ended before it was recorded', async () => {
    await put('first');
    await prod.backUp();
    const unknown = [await prod.client.grantLease(500), await prod.client.grantLease(500)] as const;
    await prod.client.put('/registry/masterleases/10.0.0.1', 'v', unknown[0]);
    await prod.client.put('/lock', 'v', unknown[1]);
    const week = await prod.client.grantLease(604_800);
    const revision = await prod.client.put('/week', 'v', week);
    for (const lease of unknown) await prod.client.revokeLease(lease);
    await prod.startFollower();
    await prod.waitUntilStored();

    const file = prod.newFile();
    const { stderr } = await prod.run('restore', 'latest', '--revision', String(revision), '--output', file);
    expect(stderr).toMatch(/within seconds of its start: "\/registry\/masterleases\/10.0.0.1", "\/lock"/);
    const restored = await RestoredEtcd.fromFile(tools, file);
    try {
      const granted = async (lease: bigint): Promise<string> =>
        (await restored.client.etcd3.leaseClient.leaseTimeToLive({ ID: String(lease) })).grantedTTL;
      expect(await granted(week)).toBe('604800');
      while ((await restored.client.range('/lock')).count > 0) await sleep(100);
    } finally {
      await restored.stop();
    }
  });

  it("verifies restore points against the hashes of etcd's compactions, and raises an alarm on a mismatch", async () => {
    // Deleting a cluster's only key would be a mass deletion.
    for (const key of ['a', 'b']) await prod.client.put(key, 'stays');
    const base = await put('first');
    const id = await prod.backUp();
    const early = await put('early');
    await prod.client.delete('k');
    const compacted = await put('compacted');
    await prod.startFollower();
    await prod.waitUntilStored();
    await prod.client.compact(BigInt(compacted), true);
    // The follower looks for a compaction at most once in each interval, when a write arrives.
    await sleep(10_000);
    const tail = await put('tail');
    await prod.waitUntilStored();
    await prod.stopFollower();

    expect(await restore('latest', '--revision', String(early))).toMatchObject({
      verification: 'verified',
      verifiedUpTo: early,
    });
    expect(await restore('latest', '--time', 'now')).toMatchObject({
      verification: 'unverified',
      verifiedUpTo: compacted,
    });
    expect(await prod.json('restore-points')).toMatchObject([{ to: tail, verifiedUpTo: base }]);
    expect((await prod.run('check', '--read-data')).stdout).toContain(
      `after snapshot ${id} is verified up to revision ${compacted}`,
    );
    expect(await prod.json('restore-points')).toMatchObject([{ to: tail, verifiedUpTo: compacted }]);
    expect(await prod.json('status')).toMatchObject({ clusters: [{ verifiedUpTo: compacted }] });

    const storage = await openStorage(prod.store.folder);
    const store = await openStore(storage);
    const cluster = clusterByName(
      store,
      await openCredentialFile(store, prod.store.writerKeyFile, 'writer', () => undefined),
      'prod',
    );
    const [{ clusterId: etcdCluster }] = await prod.json<[{ clusterId: string }]>('restore-points');
    const hashes = [{ revision: tail, compactRevision: compacted, hash: 1, members: ['m1'] }];
    const noRows = { bytes: Buffer.of(), lengths: new Uint32Array(), tombstones: new Uint8Array() };
    await putSegment(
      cluster,
      { etcdCluster, timeline: 1, after: tail, to: tail, times: [], hashes },
      noRows,
      new Date(),
    );
    await storage.close();

    const mismatch = `does not match the hash of etcd member m1 at revision ${tail}`;
    expect(await prod.run('restore', 'latest', '--output', prod.newFile())).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(mismatch) as string,
    });
    expect(await restore(id, '--revision', String(tail))).toMatchObject({ verification: 'mismatch' });
    for (const command of [
      ['drill', '--etcd', tools.etcd, '--etcdutl', tools.etcdutl!],
      ['check', '--read-data'],
      ['status'],
    ]) {
      const { code, stdout, stderr } = await prod.run(...command);
      expect([command, code, stdout + stderr]).toEqual([command, 1, expect.stringContaining(mismatch)]);
    }
  });

  it('requests a hash at an interval from a cluster that never compacts', async () => {
    await put('first');
    await prod.startFollower(undefined, '--hash-interval', '10s');
    await sleep(10_000);
    const revision = await put('hashed');
    await sleep(1000);
    await put('tail');
    await noteTime();
    await prod.stopFollower();
    expect(await restore('latest', '--revision', String(revision))).toMatchObject({
      verification: 'verified',
    });
  });
});
