import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { clusterByName, listSegmentObjects, putSegment } from '@etcd-kloset/kloset';
import { joinSegmentsNow } from '@etcd-kloset/kloset/testing';
import { backupCluster } from '@etcd-kloset/backup';
import { EtcdCluster, needs, requireEtcd, RestoredEtcd, run } from '@etcd-kloset/testing';
import { makeTestStore, type TestStore } from '../e2e/support/test-store.ts';
import { buildEarlierRelease } from './support/earlier-release.ts';

/**
 * The last commit without a change log, and the last one without joined segments and incremental snapshots.
 */
const BEFORE = ['f7ee213e', 'a04feeb7'];

for (const release of BEFORE) {
  const before = await buildEarlierRelease(release);
  const suite = needs({ description: 'the full Git history', isMet: before !== undefined }).describe;

  suite(`the CLI of ${release}, with a store that has a change log`, () => {
    let at: TestStore;
    let etcd: EtcdCluster;
    const file = (name: string): string => path.join(at.folder, name);
    beforeAll(async () => {
      at = await makeTestStore();
      await writeFile(file('passphrase'), 'open sesame');
      etcd = await EtcdCluster.start();
    });
    afterAll(async () => {
      await etcd.stop();
      await at.remove();
    });

    const program = path.join(before ?? '', 'apps/cli/src/main.ts');
    async function older<Answer>(...words: string[]): Promise<Answer> {
      const { stdout } = await run(process.execPath, [program, ...words, '--json']);
      return JSON.parse(stdout) as Answer;
    }

    it('lists, backs up, checks, copies and prunes as before, and leaves the change log untouched', async () => {
      const store = ['--store', at.storeFolder, '--passphrase-file', file('passphrase')];
      const backUp = (): Promise<{ snapshot: string }> =>
        older('backup', ...store, '--cluster', 'prod', '--endpoints', etcd.endpoints.join(','));
      const first = await backUp();
      const cluster = clusterByName(at.store, at.owner, 'prod');
      const noRows = { bytes: Buffer.of(), lengths: new Uint32Array(), tombstones: new Uint8Array() };
      const segment = { etcdCluster: 'cdf818194e3a8c32', after: 1, to: 1, times: [] };
      const time = new Date();
      const follow = (): Promise<string> => putSegment(cluster, segment, noRows, time);
      await Promise.all([follow(), follow()]);
      await joinSegmentsNow(cluster);
      await follow();
      const there = await listSegmentObjects(cluster);
      expect(there).toHaveLength(2);

      const second = await backUp();
      const ids = [first, second].map(({ snapshot }) => snapshot);
      const listed = await older<{ snapshot: string }[]>('snapshots', ...store);
      expect(listed.map(({ snapshot }) => snapshot)).toEqual(ids);
      expect(await older('check', ...store, '--read-data')).toMatchObject({ sound: true, snapshots: 2 });
      await older('init', file('copy'), '--like', at.storeFolder);
      expect(await older('copy', '--from', at.storeFolder, '--to', file('copy'))).toMatchObject({
        snapshots: ids.map((snapshot) => ({ snapshot, state: 'copied' })),
      });
      await older('forget', first.snapshot, ...store);
      expect(await older('prune', ...store)).toMatchObject({ clusters: [{ removed: [first.snapshot] }] });
      expect(await older('status', ...store)).toMatchObject({ ok: true });
      expect(await listSegmentObjects(cluster)).toEqual(there);
    });

    it('restores an incremental snapshot, and deduplicates a new backup against it', async () => {
      const tools = await requireEtcd();
      const words = ['--store', at.storeFolder, '--passphrase-file', file('passphrase')];
      const client = await etcd.createClient();
      const backUp = () =>
        backupCluster({
          store: at.store,
          ring: at.owner,
          cluster: 'light',
          fullEveryMs: 86_400_000,
          connection: { endpoints: etcd.endpoints },
        });
      for (let i = 0; i < 100; i++) await client.put(`key-${i}`, `value ${i}`);
      await backUp();
      for (let i = 0; i < 50; i++) await client.put(`key-${i * 2}`, 'newer', await client.grantLease(600));
      await client.compact(await client.put('key-1', 'compacted up to here'), true);
      await client.put('key-2', 'the last one');
      const incremental = await backUp();
      expect(incremental.basis?.full).toBeDefined();

      const live = await client.hashKV();
      await older('restore', incremental.id, ...words, '--output', file('light.db'));
      const restored = await RestoredEtcd.fromFile(tools, file('light.db'));
      try {
        // An incremental snapshot's history begins at the first revision after the compaction.
        const compactRevision = live.compactRevision + 1n;
        expect(await restored.client.hashKV()).toMatchObject({ hash: live.hash, compactRevision });
      } finally {
        await restored.stop();
      }
      expect(await older('check', ...words, '--read-data')).toMatchObject({ sound: true });
      const next = await older<{ parent: string; rows: { new: number } }>(
        ...['backup', ...words, '--cluster', 'light', '--endpoints', etcd.endpoints.join(',')],
      );
      // The one new row is the version that was overwritten at exactly that revision.
      expect(next).toMatchObject({ parent: incremental.id, rows: { new: 1 } });
    });
  });
}
