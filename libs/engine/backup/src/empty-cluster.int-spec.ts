import { execFileSync } from 'node:child_process';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { backupCluster } from './backup.ts';
import { type BackupOptions } from './draft-snapshot.ts';

await describeWith(requireEtcd('3.5'), 'a cluster that has never been written to', () => {
  let cluster: EtcdCluster;
  let test: TestStore;
  beforeEach(async () => {
    cluster = await EtcdCluster.start();
    test = await makeTestStore();
  });
  afterEach(async () => {
    await cluster.stop();
    await test.remove();
  });

  const backup = (more: Partial<BackupOptions> = {}) =>
    backupCluster({
      store: test.cluster.store,
      ring: test.ring,
      cluster: 'prod',
      connection: { endpoints: cluster.endpoints },
      ...more,
    });
  const provenWithoutRows = { proof: 'proven', encoding: 'rows', rows: { total: 0, new: 0 } };

  it('is backed up and verified at revision 1, with no rows', async () => {
    expect(await backup()).toMatchObject(provenWithoutRows);
  });

  it('is verified as empty even if its first row is written during the backup', async () => {
    let isWritten = false;
    const summary = await backup({
      progress: ({ stage }) => {
        if (stage !== 'stream' || isWritten) return;
        // The synchronous call keeps this process from requesting a hash before the write.
        execFileSync(cluster.tools.etcdctl, ['--endpoints', cluster.endpoints[0]!, 'put', 'first', 'row']);
        isWritten = true;
      },
    });
    expect(isWritten).toBe(true);
    expect(summary).toMatchObject(provenWithoutRows);
  });
});
