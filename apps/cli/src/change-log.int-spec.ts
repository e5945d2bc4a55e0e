import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import {
  clusterByName,
  ensureClusterConfigObject,
  changeLogObjectName,
  newTimestampedId,
  putSegment,
  type Cluster,
} from '@etcd-kloset/kloset';
import { newStore, putRecord } from '@etcd-kloset/kloset/testing';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import { runCommandLine } from './run.ts';

describe('the change log', () => {
  let folder: string;
  let storage: Storage;
  let cluster: Cluster;
  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-followed-'));
    storage = await openStorage(path.join(folder, 'store'), { create: true });
    const { store, ring } = await newStore(storage);
    writeFileSync(path.join(folder, 'passphrase'), 'open sesame');
    cluster = clusterByName(store, ring, 'prod');
    await ensureClusterConfigObject(cluster, 'prod', [], new Date());
  });
  afterAll(async () => {
    await storage.close();
    rmSync(folder, { recursive: true, force: true });
  });

  async function kloset(...words: string[]): Promise<string> {
    const [stdout, stderr] = [new PassThrough(), new PassThrough()];
    const { signal } = new AbortController();
    const where = [
      '--store',
      path.join(folder, 'store'),
      '--passphrase-file',
      path.join(folder, 'passphrase'),
    ];
    await runCommandLine([...words, ...where], { stdout, stderr, environment: {}, signal });
    return readText(stdout.end());
  }
  const follow = (after: number, to: number, time: Date): Promise<string> =>
    putSegment(
      cluster,
      { etcdCluster: 'cdf818194e3a8c32', after, to, times: [[to, Math.floor(time.getTime() / 1000)]] },
      { bytes: Buffer.of(), lengths: new Uint32Array(), tombstones: new Uint8Array() },
      time,
    );

  it('without a snapshot is no restore point for status, but is checked by check and deleted by prune', async () => {
    await follow(5, 7, new Date(Date.now() - 120_000));
    await follow(9, 11, new Date(Date.now() - 60_000));
    expect(JSON.parse(await kloset('status', '--json'))).toMatchObject({ clusters: [{ followed: null }] });
    expect(await kloset('check')).toMatch(
      /\n1 gap in the change log, the last one after revision 7 up to 9; the revisions in a gap cannot be restored\n(.*\n)*the store is intact\n/,
    );
    const bad = changeLogObjectName(cluster.id, '20261124t193145123z-9f86d081');
    await storage.put(bad, Buffer.from('damaged'));
    expect(await kloset('check')).toMatch(
      new RegExp(`corrupt: ${bad} (.*\\n)*  1. The revisions in the damaged change-log segments .*repair`),
    );
    await storage.delete(bad);
    expect(await kloset('prune')).toMatch(/^prod: 0 snapshots removed, 0 objects/);
    const all = /^prod: .*, 2 objects .* would be freed\n  including 2 change-log objects\n$/;
    expect(await kloset('prune', '--keep-change-log', '0', '--dry-run')).toMatch(all);
    expect(await kloset('prune', '--keep-change-log', '0', '--json')).toContain('"followed":2');
  });

  it('has the period that would be lost printed by each dry run', async () => {
    const [first, second] = ['2026-01-01T00:00:00.000Z', '2026-01-02T00:00:00.000Z'];
    const ids = [first, second].map((time) => newTimestampedId(new Date(time)));
    for (const [index, time] of [first, second].entries()) {
      const revision = 20 + 10 * index;
      const etcd = { clusterId: 'cdf818194e3a8c32', members: [], alarms: [] };
      const summary = { id: ids[index]!, cluster: 'prod', time, revision, compactRevision: revision, etcd };
      await putRecord(cluster, { ...summary, source: 'cluster', buckets: [] });
    }
    await follow(20, 30, new Date('2026-01-01T12:00Z'));
    const lostPeriods = [{ from: first, until: second }];
    for (const words of [['prune'], ['forget', '--keep-last', '1', '--prune']]) {
      const dryRun = [...words, '--keep-change-log', '0', '--dry-run'];
      expect(await kloset(...dryRun)).toContain(
        'prod: THIS ENDS point-in-time recovery for 1 period:\n  2026-01-01 00:00:00Z to 2026-01-02 00:00:00Z\n',
      );
      expect(JSON.parse(await kloset(...dryRun, '--json'))).toMatchObject({ clusters: [{ lostPeriods }] });
    }
  });
});
