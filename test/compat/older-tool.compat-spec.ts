import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { backupCluster } from '@etcd-kloset/backup';
import {
  openSnapshot,
  planDataDirRestore,
  restoreToFile,
  readAlarmsAndAuthState,
} from '@etcd-kloset/restore';
import { describeWith, EtcdCluster, requireEtcd, RestoredEtcd } from '@etcd-kloset/testing';
import { makeTestStore } from '../e2e/support/test-store.ts';

const both = Promise.all([requireEtcd('3.6'), requireEtcd('3.7')]);

await describeWith(both, 'a snapshot of etcd 3.7', ([older]) => {
  it('is not restored with etcdutl 3.6, because etcd 3.6 could not start on the result', async () => {
    const at = await makeTestStore();
    const cluster = await EtcdCluster.start({ version: '3.7' });
    try {
      const connection = { endpoints: cluster.endpoints };
      const { id } = await backupCluster({ store: at.store, ring: at.owner, cluster: 'new', connection });
      const snapshot = await openSnapshot(at.store, at.owner, id);
      const { clusterVersion } = await readAlarmsAndAuthState(snapshot);
      expect(clusterVersion).toBe('3.7.0');

      const before = await readdir(at.folder);
      const dataDir = path.join(at.folder, 'data');
      const plan = planDataDirRestore(snapshot, { dataDir, etcdutl: older.etcdutl, clusterVersion });
      await expect(plan).rejects.toMatchObject({ code: 'restore.etcdutl-too-old' });
      expect(await readdir(at.folder)).toEqual(before);

      const file = path.join(at.folder, 'restored.db');
      await restoreToFile(snapshot, file);
      await expect(RestoredEtcd.fromFile(older, file)).rejects.toThrow();
    } finally {
      await cluster.stop();
      await at.remove();
    }
  });
});
