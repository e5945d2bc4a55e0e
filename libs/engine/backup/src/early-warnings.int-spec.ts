import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { describeWith, EtcdCluster, requireEtcd, testedEtcdVersions } from '@etcd-kloset/testing';
import { backupCluster } from './backup.ts';

const QUOTA_BYTES = 4_000_000;

for (const version of testedEtcdVersions()) {
  await describeWith(requireEtcd(version), `a backup of etcd ${version}`, () => {
    let etcd: EtcdCluster;
    let test: TestStore;
    beforeAll(async () => {
      test = await makeTestStore();
      etcd = await EtcdCluster.start({
        version,
        tls: 'mutual',
        flags: [`--quota-backend-bytes=${QUOTA_BYTES}`, '--backend-batch-limit=1'],
      });
    });
    afterAll(() => Promise.all([etcd.stop(), test.remove()]));

    const backUp = () => {
      const { cert: certFile, key: keyFile } = etcd.clientCertificate!;
      return backupCluster({
        store: test.cluster.store,
        ring: test.ring,
        cluster: 'prod',
        connection: { endpoints: etcd.endpoints, tls: { caFile: etcd.certificates!.ca, certFile, keyFile } },
        fullEveryMs: 86_400_000,
      });
    };

    it('records when its client certificate expires', async () => {
      const { validToDate } = new X509Certificate(await readFile(etcd.clientCertificate!.cert));
      expect((await backUp()).etcd.certificateExpiresAt).toBe(validToDate.toISOString());
    });

    it('records the quota, and near it the largest prefixes without any object name', async () => {
      const small = (await backUp()).etcd.database;
      expect(small).toMatchObject({ quotaBytes: QUOTA_BYTES });
      expect(small?.largestPrefixes).toBeUndefined();
      const client = await etcd.createClient();
      const fill = async (prefix: string, count: number) => {
        for (let index = 0; index < count; index++)
          await client.txn([{ key: `${prefix}${index}`, value: 'x'.repeat(10_000) }]);
      };
      await fill('/registry/events/shop/e', 150);
      await fill('/registry/example.com/widgets/shop/w', 90);
      await fill('/app/private/k', 50);
      while ((await client.status()).dbSize < 0.82 * QUOTA_BYTES) await fill('name', 1);
      const largestPrefixes = [
        { prefix: '/registry/events/', bytes: expect.closeTo(1_500_000, -5) as number },
        { prefix: '/registry/example.com/widgets/', bytes: expect.closeTo(900_000, -5) as number },
        { prefix: '/app/', bytes: expect.closeTo(500_000, -5) as number },
      ];
      expect((await backUp()).etcd.database).toMatchObject({ largestPrefixes });
      await client.txn([{ key: '/app/small', value: 'x' }]);
      const incremental = await backUp();
      expect(incremental.basis?.full).toBeDefined();
      expect(incremental.etcd.database).toMatchObject({ largestPrefixes });
    });

    it('records the newest version of the API servers, also in an incremental snapshot', async () => {
      const client = await etcd.createClient();
      const upgrade = async (host: string, kubernetesVersion: string): Promise<unknown[]> => {
        const pod = `k8s\0image: example.net/kube-apiserver:v${kubernetesVersion}`;
        await client.txn([{ key: `/registry/pods/kube-system/kube-apiserver-${host}`, value: pod }]);
        const { kubernetes, basis } = await backUp();
        return [kubernetes?.version, basis?.full !== undefined];
      };
      expect((await upgrade('cp1', '1.34.9'))[0]).toBe('1.34.9');
      expect(await upgrade('cp2', '1.34.10')).toEqual(['1.34.10', true]);
    });
  });
}
