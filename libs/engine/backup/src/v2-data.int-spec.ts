import {
  describeWith,
  EtcdCluster,
  type EtcdClusterOptions,
  requireEtcd,
  run,
  testedEtcdVersions,
} from '@etcd-kloset/testing';
import { makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { backupCluster } from './backup.ts';

for (const version of testedEtcdVersions()) {
  await describeWith(requireEtcd(version), `a backup of etcd ${version}`, () => {
    let cluster: EtcdCluster;
    let test: TestStore;
    beforeAll(async () => {
      test = await makeTestStore();
    });
    afterAll(() => test.remove());
    afterEach(() => cluster.stop());

    const start = async (options: EtcdClusterOptions = {}): Promise<void> => {
      cluster = await EtcdCluster.start({ version, ...options });
    };

    /** Takes a backup and returns its warnings, which must match those in the record. */
    async function warnings(): Promise<readonly string[]> {
      const reported: string[] = [];
      const shown = cluster.clientCertificate;
      const summary = await backupCluster({
        store: test.cluster.store,
        ring: test.ring,
        cluster: `etcd ${cluster.endpoints[0]!}`,
        connection: {
          endpoints: cluster.endpoints,
          ...(shown && {
            tls: { caFile: cluster.certificates!.ca, certFile: shown.cert, keyFile: shown.key },
          }),
        },
        warn: (sentence) => reported.push(sentence),
      });
      expect(summary.warnings).toEqual(reported);
      expect(summary.proof).toBe('proven');
      return reported;
    }

    /** Runs etcdctl with the v2 API. */
    async function etcdctl2(...args: string[]): Promise<void> {
      const shown = cluster.clientCertificate;
      const files = shown && [
        ...['--ca-file', cluster.certificates!.ca],
        ...['--cert-file', shown.cert, '--key-file', shown.key],
      ];
      await run(
        cluster.tools.etcdctl,
        ['--no-sync', '--endpoints', cluster.endpoints[0]!, ...(files ?? []), ...args],
        { env: { PATH: process.env['PATH'], ETCDCTL_API: '2' } },
      );
    }

    it('does not mention the v2 API when it is disabled', async () => {
      await start();
      expect(await warnings()).toEqual([]);
    });

    if (version !== '3.4' && version !== '3.5') return;

    it.each<[string, EtcdClusterOptions]>([
      ['', {}],
      [' and certificates', { tls: 'mutual' }],
    ])('with the v2 API%s warns that v2 keys are not backed up, once there are any', async (_, options) => {
      await start({ flags: ['--enable-v2'], ...options });
      expect(await warnings()).toEqual([]);
      await etcdctl2('set', '/app/name', 'value');
      expect(await warnings()).toEqual([expect.stringContaining("has keys of etcd's v2 API")]);
    });

    it('also warns if v2 authentication hides the keys', async () => {
      await start({ flags: ['--enable-v2'] });
      await etcdctl2('user', 'add', 'root:secret');
      await etcdctl2('auth', 'enable');
      const root = ['--username', 'root:secret'];
      await etcdctl2(...root, 'role', 'revoke', 'guest', '--path', '/*', '--readwrite');
      expect(await warnings()).toEqual([expect.stringContaining("has users of etcd's v2 API")]);
    });
  });
}
