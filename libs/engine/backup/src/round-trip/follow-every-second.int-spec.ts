import { setTimeout as sleep } from 'node:timers/promises';
import { followCluster, verifyChangeLog } from '@etcd-kloset/change-log';
import { listSegmentObjects, planReplay, readSegmentsAfterSnapshot } from '@etcd-kloset/kloset';
import { openSnapshot } from '@etcd-kloset/restore';
import { makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { backupCluster } from '../backup.ts';

await describeWith(requireEtcd(), 'continuous backup with an interval of one second', () => {
  let etcd: EtcdCluster;
  let test: TestStore;

  beforeEach(async () => {
    [etcd, test] = await Promise.all([EtcdCluster.start(), makeTestStore()]);
  });
  afterEach(() => Promise.all([etcd.stop(), test.remove()]));

  it("stores recent segments and then their roll-up, and both match etcd's hashes", async () => {
    const { cluster, ring } = test;
    const connection = { endpoints: etcd.endpoints };
    const backUp = () => backupCluster({ store: cluster.store, ring, cluster: 'prod', connection });
    const client = await etcd.createClient();
    await client.put('first', '1');
    const base = await openSnapshot(cluster.store, ring, (await backUp()).id);
    const readReplay = async () =>
      planReplay(base.summary, Infinity, await readSegmentsAfterSnapshot(cluster, base.summary));
    const verify = async () =>
      verifyChangeLog(base, await readSegmentsAfterSnapshot(cluster, base.summary), {});
    const stopping = new AbortController();
    const warnings: string[] = [];
    const ended = followCluster({
      withStoredCluster: (work) => work(cluster),
      connection,
      takeFullSnapshot: backUp,
      everyMs: 1000,
      hashIntervalMs: 500,
      signal: stopping.signal,
      warn: (sentence) => warnings.push(sentence),
    });
    let revision = base.summary.revision;
    try {
      while ((await readReplay()).segments.length < 4 || (await verify()).status === 'unverified') {
        await client.put(`key ${revision % 5}`, `value ${++revision}`);
        await sleep(200);
      }
      expect((await listSegmentObjects(cluster)).at(-1)!.id).toMatch(/^0-recent\//);
      expect(await verify()).toMatchObject({ status: 'verified' });
      while ((await readReplay()).reachedRevision < revision) await sleep(100);
    } finally {
      stopping.abort();
      await ended;
    }
    const { segments, reachedRevision } = await readReplay();
    expect(reachedRevision).toBe(revision);
    expect(segments.length).toBeLessThan(4);
    expect(segments.filter(({ chunkLocation }) => chunkLocation.object.startsWith('0-recent/'))).toEqual([]);
    expect(await verify()).toMatchObject({ status: 'verified' });
    expect(warnings).toEqual([]);
  });

  it('verifies the changes after an incremental snapshot that follows a compaction', async () => {
    const { cluster, ring } = test;
    const connection = { endpoints: etcd.endpoints };
    const backUp = () =>
      backupCluster({ store: cluster.store, ring, cluster: 'prod', connection, fullEveryMs: 3_600_000 });
    const client = await etcd.createClient();
    await client.put('first', '1');
    await backUp();
    for (let revision = 3; revision <= 12; revision++) await client.put(`key ${revision % 5}`, `${revision}`);
    await client.compact(8n, true);
    const base = await openSnapshot(cluster.store, ring, (await backUp()).id);
    expect(base.summary).toMatchObject({ compactRevision: 9, hashKV: [{ compactRevision: 8 }] });
    await client.put('first', '2');
    const stopping = new AbortController();
    const ended = followCluster({
      withStoredCluster: (work) => work(cluster),
      connection,
      takeFullSnapshot: backUp,
      everyMs: 200,
      hashIntervalMs: 200,
      signal: stopping.signal,
    });
    const readSegments = () => readSegmentsAfterSnapshot(cluster, base.summary);
    try {
      while (!(await readSegments()).some(({ hashes }) => hashes?.some(({ revision }) => revision > 12))) {
        await client.put('first', 'later');
        await sleep(200);
      }
    } finally {
      stopping.abort();
      await ended;
    }
    expect(await verifyChangeLog(base, await readSegments(), {})).toMatchObject({ status: 'verified' });
  });
});
