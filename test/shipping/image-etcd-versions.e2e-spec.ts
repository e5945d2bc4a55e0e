import { once } from 'node:events';
import { createReadStream, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { type FillVolumeTask } from '@etcd-kloset/kubernetes';
import { describeWith, ETCD_VERSIONS, EtcdCluster, requireEtcd, temporaryFolder } from '@etcd-kloset/testing';
import { runCommand } from '../e2e/support/command.ts';
import { listEtcdPrograms } from './support/etcd-programs.ts';

const folder = temporaryFolder();

await describeWith(listEtcdPrograms('all'), "the CLI with only the image's etcd programs", (programs) => {
  const bin = path.join(folder, 'bin');
  const store = ['--store', 'store', '--key-file', 'owner.key'];
  const runCli = async (...args: string[]): Promise<unknown> => {
    const env = { PATH: bin, HOME: folder, TMPDIR: folder };
    const { code, stdout, stderr } = await runCommand(args, env, folder);
    if (code !== 0) throw new Error(stderr);
    return args.includes('--json') ? JSON.parse(stdout) : stdout;
  };

  beforeAll(async () => {
    mkdirSync(bin);
    for (const [name, file] of programs) symlinkSync(file, path.join(bin, name));
    await runCli('init', 'store', '--generate-identity', 'owner.key');
  });

  it("has the same programs in the drill worker's own image", async () => {
    expect(await listEtcdPrograms('drill-worker')).toEqual(programs);
  });

  describe.each(ETCD_VERSIONS)('for a backup of etcd %s', (version) => {
    const scope = [...store, '--cluster', `etcd-${version}`];
    let cluster: EtcdCluster;

    beforeAll(async () => {
      cluster = await EtcdCluster.start({ version });
      await cluster.etcdctl(['put', 'key', 'value']);
      await runCli('backup', ...scope, '--endpoints', cluster.endpoints.join(','));
    });
    afterAll(() => cluster.stop());

    it('passes a drill', async () => {
      const tools = await requireEtcd(version === '3.4' ? '3.6' : version);
      expect(await runCli('drill', 'latest', ...scope, '--json')).toMatchObject({
        drills: [{ passed: true, keys: 1, etcd: tools.version }],
      });
    });

    it('restores a data directory with the program of that release', async () => {
      const tools = await requireEtcd(version);
      const target = ['--data-dir', `data-${version}`, '--bump-revision', '0'];
      expect(await runCli('restore', 'latest', ...scope, ...target, '--json')).toMatchObject({
        etcdutl: { version: tools.version },
      });
    });

    it('fills the volume of a RestoreRun with the program of that release', async () => {
      const file = path.join(cluster.folder, 'download.db');
      await runCli('restore', 'latest', ...scope, '--output', file);
      await using api = createServer((_, response) => createReadStream(file).pipe(response)).listen(
        0,
        '127.0.0.1',
      );
      await once(api, 'listening');
      const ticketFile = path.join(cluster.folder, 'ticket');
      writeFileSync(ticketFile, 'ticket');
      const apiUrl = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
      const task: FillVolumeTask = {
        task: 'fill-volume',
        source: { apiUrl, ticketFile, scratchFolder: cluster.folder },
        etcd: { endpoints: cluster.endpoints },
        dataDir: path.join(cluster.folder, 'volume'),
        name: 'one',
        initialCluster: 'one=http://127.0.0.1:2380',
        initialClusterToken: 'restored',
        bumpRevision: 1000,
        shareFiles: false,
      };
      const tools = await requireEtcd(version);
      expect(await runCli('restore-job', JSON.stringify(task))).toContain(
        `${tools.version} created the data directory`,
      );
    });
  });
});
