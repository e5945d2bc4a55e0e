import path from 'node:path';
import {
  describeWith,
  EtcdCluster,
  provideTool,
  requireEtcd,
  requireVersitygw,
  run,
  temporaryFolder,
  VersityServer,
} from '@etcd-kloset/testing';
import { PROGRAM } from '../e2e/support/command.ts';
import { listShellBlocks } from '../shipping/support/repository.ts';

const folder = temporaryFolder();
const RECIPE = listShellBlocks('docs/stores/create-bucket.md').find((block) => block.includes('versitygw'))!;

await describeWith(
  Promise.all([requireVersitygw(), provideTool('aws'), requireEtcd()]),
  'the recipe for a bucket on versitygw',
  ([versitygw, { programs }]) => {
    let server: VersityServer;
    let etcd: EtcdCluster;

    async function sh(commands: string): Promise<string> {
      const env = {
        ...process.env,
        ...server.credentials,
        PATH: [path.dirname(versitygw), path.dirname(programs['aws']!), process.env['PATH']].join(':'),
        HOME: folder,
      };
      const script = `etcd-kloset() { ${process.execPath} ${PROGRAM} "$@"; }
        ${commands.replaceAll('https://s3.example.com', server.endpoint)}`;
      return (await run('bash', ['-c', script], { cwd: folder, env })).stdout;
    }
    const asHosts = (commands: string): Promise<string> =>
      sh(`set -e; AWS_ACCESS_KEY_ID=$(jq -r .accessKey hosts.json) AWS_SECRET_ACCESS_KEY=$(jq -r .secretKey hosts.json)
        export ETCD_KLOSET_STORE='s3://etcd-backups/prod?endpoint=https://s3.example.com&lock=compliance:30d'
        ${commands}`);

    beforeAll(async () => {
      [server, etcd] = await Promise.all([VersityServer.start(versitygw), EtcdCluster.start()]);
      await etcd.etcdctl(['put', 'order', 'paid']);
    });
    afterAll(() => Promise.all([server.stop(), etcd.stop()]));

    it('gives a key that backs up, maintains and restores under a lock, also after a second run', async () => {
      await sh(`set -e\n${RECIPE}`);
      await sh(RECIPE);
      expect(await asHosts('etcd-kloset init --generate-identity identity.txt')).toMatch(
        /Object Lock +enforced \(tested\)/,
      );
      expect(
        await asHosts(`export ETCD_KLOSET_KEY_FILE=identity.txt ETCD_KLOSET_CLUSTER=prod
          etcd-kloset backup --endpoints ${etcd.endpoints[0]!}
          etcd-kloset locks extend; etcd-kloset prune; etcd-kloset check --read-data
          etcd-kloset get latest order`),
      ).toMatch(/paid$/);
    });

    it('narrows the key to one cluster, which still backs up', async () => {
      const lastCommands = RECIPE.slice(RECIPE.indexOf('etcd-kloset setup'));
      await sh(
        `set -eo pipefail\n${lastCommands.replace('--print-policy', '$& --cluster prod --key-file identity.txt')}`,
      );
      const backUp = (cluster: string): Promise<string> =>
        asHosts(
          `etcd-kloset backup --key-file identity.txt --cluster ${cluster} --endpoints ${etcd.endpoints[0]!}`,
        );
      await backUp('prod');
      await expect(backUp('other')).rejects.toThrow(/AccessDenied|denied/);
    });

    it('gives that key no access outside the store', async () => {
      await expect(
        asHosts(
          "etcd-kloset init 's3://etcd-backups/other?endpoint=https://s3.example.com' --generate-identity other.txt",
        ),
      ).rejects.toThrow(/AccessDenied|denied/);
    });
  },
);
