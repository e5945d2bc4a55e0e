import { setTimeout as sleep } from 'node:timers/promises';
import { followCluster, verifyChangeLog } from '@etcd-kloset/change-log';
import { listSegmentObjects, planReplay, readSegmentsAfter } from '@etcd-kloset/kloset';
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
    const client = await etcd.client();
    await client.put('first', '1');
    const base = await openSnapshot(cluster.store, ring, (await backUp()).id);
    const readReplay = async () =>
      planReplay(base.summary, Infinity, await readSegmentsAfter(cluster, base.summary));
    const verify = async () => verifyChangeLog(base, await readSegmentsAfter(cluster, base.summary), {});
    const stopping = new AbortController();
    const warnings: string[] = [];
    const ended = followCluster({
      inStore: (work) => work(cluster),
      connection,
      backUp,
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
      while ((await readReplay()).reached < revision) await sleep(100);
    } finally {
      stopping.abort();
      await ended;
    }
    const { segments, reached } = await readReplay();
    expect(reached).toBe(revision);
    expect(segments.length).toBeLessThan(4);
    expect(segments.filter(({ rows }) => rows.object.startsWith('0-recent/'))).toEqual([]);
    expect(await verify()).toMatchObject({ status: 'verified' });
    expect(warnings).toEqual([]);
  });
});
