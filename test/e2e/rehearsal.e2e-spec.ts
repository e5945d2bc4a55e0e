import { spawnSync } from 'node:child_process';
import { chmodSync, copyFileSync, globSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  EtcdClient,
  EtcdCluster,
  MinioServer,
  needs,
  requireEtcd,
  requireMinio,
  ROOT,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { BackedUpCluster } from './support/backed-up-cluster.ts';
import { clockAheadEnvironment } from './support/clock-ahead.ts';
import {
  type CommandResult,
  runCommand,
  runJson,
  type RunningCommand,
  startCommand,
} from './support/command.ts';
import { createStoreDamager } from './support/damage.ts';
import { eventually } from './support/eventually.ts';

const spare = temporaryFolder();
const namespaces = {
  description: 'the permission to create namespaces',
  isMet: spawnSync('unshare', ['--net', '--pid', '--mount-proc', '--fork', 'true']).status === 0,
};

function endsWith(code: number, message: string): Partial<CommandResult> {
  return { code, stderr: expect.stringContaining(message) as string };
}

await describeWith(
  Promise.all([requireEtcd(), requireMinio()]),
  'recover --rehearse',
  ([tools, minioProgram]) => {
    let cluster: BackedUpCluster;
    const REHEARSE = ['recover', '--rehearse', '--yes', '--host-root', spare];
    const listOwnerOptions = (): string[] => [
      '--store',
      cluster.store.folder,
      '--key-file',
      cluster.store.identityFile,
      '--cluster',
      'prod',
    ];
    const start = (...more: string[]): RunningCommand =>
      startCommand([...REHEARSE, ...listOwnerOptions(), ...more]);
    const readLastDrill = async (): Promise<unknown> =>
      (JSON.parse((await cluster.run('status', '--json')).stdout) as { clusters: { drill: unknown }[] })
        .clusters[0]!.drill;
    const listTraces = (): string[] => readdirSync(path.join(spare, 'var/lib'));

    beforeAll(async () => {
      cluster = await BackedUpCluster.start();
      for (const value of ['first', 'second']) await cluster.etcd.etcdctl(['put', 'a', value]);
      await cluster.backUp();
      mkdirSync(path.join(spare, 'bin'));
      for (const program of [tools.etcd, tools.etcdutl!]) {
        const copy = path.join(spare, 'bin', path.basename(program));
        copyFileSync(program, copy);
        chmodSync(copy, 0o755);
      }
    });
    afterAll(() => cluster.stop());

    it.each([
      [['--undo'], 2, '--rehearse and --undo cannot be combined'],
      [['--from-member'], 2, '--rehearse and --from-member cannot be combined'],
      [['--distribution', 'k3s'], 1, 'restores etcd with its own procedure'],
    ])('refuses %j', async (given, code, message) => {
      expect(await cluster.run(...REHEARSE, ...given)).toMatchObject(endsWith(code, message));
    });

    it('refuses a host whose kubelet has pods', async () => {
      mkdirSync(path.join(spare, 'var/lib/kubelet/pods/one'), { recursive: true });
      const result = await cluster.run(...REHEARSE);
      rmSync(path.join(spare, 'var/lib/kubelet'), { recursive: true });
      expect(result).toMatchObject(endsWith(1, 'is not a spare'));
      expect(await readLastDrill()).toBeNull();
    });

    it('starts nothing outside a sandbox', async () => {
      expect(await startCommand(['rehearsal-sandbox']).result).toMatchObject(endsWith(2, 'not isolated'));
    });

    needs('root', namespaces, { program: 'ip' }).describe('without Kubernetes', () => {
      it('removes its data when it is killed', async () => {
        const running = start();
        running.process.stderr!.on('data', (data: Buffer) => {
          if (data.includes('starting etcd')) running.process.kill('SIGKILL');
        });
        expect(await running.result).toMatchObject({ code: undefined });
        await eventually('the removal', 60_000, () => Promise.resolve(listTraces()[0]));
      });

      it('restores an earlier revision, records it, and removes what a power cut has left', async () => {
        mkdirSync(path.join(spare, 'var/lib/etcd-kloset/rehearsal-abcdef/etcd'), { recursive: true });
        const { stdout } = await start('latest', '--revision', '2', '--json').result;
        expect(JSON.parse(stdout)).toMatchObject({ rehearsal: 'passed', restoredRevision: 2 });
        expect(await readLastDrill()).toMatchObject({ passed: true });
        expect(listTraces()).toEqual([]);
      });

      it('records a corrupt backup as a failure', async () => {
        const damager = createStoreDamager(cluster.store.folder);
        for (const chunk of globSync('clusters/*/chunks/*', { cwd: cluster.store.folder }))
          await damager.change(chunk, (bytes) => bytes.fill(0, bytes.length - 8));
        const result = await start().result.finally(() => damager.undo());
        expect(result).toMatchObject({
          code: 1,
          stdout: expect.stringContaining('failed: rehearsal') as string,
        });
        expect(await readLastDrill()).toMatchObject({ passed: false });
        expect(listTraces()).toEqual([]);
      });

      it("needs neither etcd's password nor write access, and says that it could not record the result", async () => {
        const [minio, etcd] = await Promise.all([
          MinioServer.start(minioProgram),
          EtcdCluster.start({ auth: true }),
        ]);
        try {
          await minio.request('PUT', '/backups');
          const [store, keyFile] = [minio.url('backups', 'etcd'), cluster.newFile()];
          const options = ['--store', store, '--key-file', keyFile, '--cluster', 'prod'];
          await runJson(['init', store, '--generate-identity', keyFile], { ...minio.credentials });
          await runJson(['backup', ...options, '--endpoints', etcd.endpoints[0]!], {
            ...minio.credentials,
            ETCDCTL_USER: `${ROOT.name}:${ROOT.password}`,
          });
          const reader = await minio.addUser('reader', {
            Version: '2012-10-17',
            Statement: [{ Effect: 'Allow', Action: ['s3:Get*', 's3:List*'], Resource: ['arn:aws:s3:::*'] }],
          });
          expect(await startCommand([...REHEARSE, ...options], { ...reader }).result).toMatchObject(
            endsWith(0, 'the result is not recorded'),
          );
        } finally {
          await Promise.all([minio.stop(), etcd.stop()]);
        }
      });

      it('ends expired leases as a recovery does', async () => {
        const client = new EtcdClient(new URL(cluster.etcd.endpoints[0]!).host);
        await client.put('lock', 'held', await client.grantLease(100));
        client.close();
        await cluster.backUp();
        const result = await startCommand(
          [...REHEARSE, ...listOwnerOptions()],
          clockAheadEnvironment(100_000),
        ).result;
        expect(result).toMatchObject(endsWith(0, 'which removes 1 key ("lock")'));
        expect(result.stdout).toContain('the data matches the backup');
      });
    });

    it("refuses a backup of Kubernetes without the control plane's files", async () => {
      for (const key of ['namespaces/default', 'namespaces/kube-system'])
        await cluster.etcd.etcdctl(['put', `/registry/${key}`, 'value']);
      await cluster.backUp();
      expect(await runCommand([...REHEARSE, ...listOwnerOptions()])).toMatchObject(
        endsWith(1, "no snapshot has the API server's manifest"),
      );
    });
  },
);
