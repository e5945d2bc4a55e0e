import { rm } from 'node:fs/promises';
import path from 'node:path';
import { chunkName } from '@etcd-kloset/kloset';
import { openSnapshot } from '@etcd-kloset/restore';
import { describeWith, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { call } from './spec-support/call.ts';
import { putRecords } from './spec-support/put-records.ts';
import { useBackedUpEtcd } from './spec-support/use-backed-up-etcd.ts';

await describeWith(Promise.all([requireRedis(), requireEtcd()]), 'the restore plan', ([program]) => {
  /** The snapshot at revision 3, which has one chunk for each write. */
  let snapshot: string;
  let verified: string;
  const system = useBackedUpEtcd(program, async ({ etcd, store }) => {
    for (const key of ['first', 'second']) {
      await etcd.etcdctl(['put', key, 'value']);
      snapshot = await store.backUp('prod', etcd.endpoints);
    }
    const source = { clusterId: 'c1', timeline: 1, members: [], alarms: [] };
    const [older] = await putRecords(store, 'corrupt-member', [
      { time: new Date(Date.now() - 60_000), etcd: source },
      { time: new Date(), proof: 'mismatch', revision: 9, etcd: source },
    ]);
    verified = older!;
    return {};
  });

  it('offers the older verified snapshot if the members have contradicted the latest one', async () => {
    const params = { cluster: 'corrupt-member' };
    const { body } = await call(system.api, 'resolveRestorePoint', 409, { params });
    expect([body.code, body.restorePoint]).toEqual(['moment.doubtful', { snapshot: verified }]);
    const offered = await call(system.api, 'resolveRestorePoint', 200, { params, query: body.restorePoint });
    expect(offered.body).toMatchObject({ snapshot: verified, verified: true });
  });

  it('refuses a restore point that needs a lost chunk, and plans an earlier one that does not', async () => {
    const { store, ring } = await system.api.boot.stores.open('main', 'read');
    const { cluster, snapshotMap } = await openSnapshot(store, ring, snapshot, 'prod');
    await rm(path.join(system.store.url, chunkName(cluster.id, snapshotMap.rowChunks.at(-1)!.digest)));
    const at = (revision: number) => ({ params: { snapshot }, query: { cluster: 'prod', revision } });

    expect((await call(system.api, 'readRestorePlan', 200, at(2))).body.warnings).toEqual([]);
    expect((await call(system.api, 'readRestorePlan', 409, at(3))).body.code).toBe('snapshot.incomplete');
    const preview = async (revision: number) =>
      (await call(system.api, 'readRecovery', 200, at(revision))).body.warnings;
    expect(await preview(2)).toEqual([expect.stringContaining('only if it does not need them')]);
    expect(await preview(3)).toEqual([expect.stringContaining('cannot be restored from this store')]);
  });
});
