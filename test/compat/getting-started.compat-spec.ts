import { readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  MinioServer,
  provideTool,
  requireEtcd,
  requireMinio,
  run,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { PROGRAM } from '../e2e/support/command.ts';
import { installFakeSsh } from '../e2e/support/hosts/fake-ssh.ts';
import { type SingleHost, startSingleHost } from '../e2e/support/hosts/single-host.ts';

const folder = temporaryFolder();
const PAGE = readFileSync(path.resolve(import.meta.dirname, '../../docs/stores/create-bucket.md'), 'utf8');
const BLOCKS = Array.from(PAGE.matchAll(/```sh\n([^`]*)```/g), ([, block]) => block!);

await describeWith(
  Promise.all([requireEtcd(), requireMinio(), provideTool('mc')]),
  '"Create a bucket" on an empty MinIO',
  ([tools, minioProgram, mc]) => {
    let minio: MinioServer;
    let cp1: SingleHost;
    const ssh = installFakeSsh(folder);

    /** Runs commands of the page for the trial bucket, and returns their output. */
    async function runScript(commands: string): Promise<string> {
      const script = commands
        .replaceAll('region=eu-central-1', 'endpoint=https://minio.example.com')
        .replaceAll('https://minio.example.com', minio.endpoint)
        .replaceAll(/etcd-backups|etcd-hosts/g, 'etcd-trial')
        .replaceAll('--ssh cp1,cp2,cp3', '--ssh cp1 --host-root . --yes')
        .replace('--remove', '--remove --host-root . --yes');
      const programs = `etcd-kloset() { ${process.execPath} ${PROGRAM} "$@"; }; mc() { ${mc.programs['mc']!} "$@"; }`;
      const env = { ...ssh, ...minio.credentials, HOME: folder, AWS_EC2_METADATA_DISABLED: 'true' };
      return (await run('bash', ['-ec', `${programs}\n${script}`], { cwd: folder, env })).stdout;
    }
    const runBlock = (words: string): Promise<string> =>
      runScript(BLOCKS.find((each) => each.includes(words))!);

    beforeAll(async () => {
      [minio, cp1] = await Promise.all([MinioServer.start(minioProgram), startSingleHost(folder, tools)]);
    });
    afterAll(() => Promise.all([cp1.stop(), minio.stop()]));

    it('creates a locked bucket and a private key file, with which a trial succeeds', async () => {
      await runBlock('mc mb');
      expect(statSync(path.join(folder, 'hosts.json')).mode & 0o077).toBe(0);
      expect(await runBlock('lock=governance:1d')).toMatch(
        /ok +protection +Object Lock in governance mode: for 1 day/,
      );
    });

    it('remembers the cluster, so that its name is enough for a recovery in any folder', async () => {
      await runScript('cd /; etcd-kloset setup --cluster trial --check --host-root .');
      const plan = await runScript('cd /; etcd-kloset recover latest --cluster trial --json --host-root .');
      expect(JSON.parse(plan)).toMatchObject({ dryRun: true, hosts: [{ member: 'cp1' }] });
    });

    it('shows when its locks expire', async () => {
      expect(await runScript('etcd-kloset locks list --cluster trial')).toContain('the first lock expires');
    });

    it('has a line on the recovery sheet that makes another machine remember the same', async () => {
      const sheet = readFileSync(path.join(folder, 'recovery-sheet-trial.txt'), 'utf8');
      const list = 'etcd-kloset clusters list --json';
      const line = /etcd-kloset clusters add .*/.exec(sheet)![0].replace(' --ssh', ' --quiet --ssh');
      expect(await runScript(`export XDG_STATE_HOME=${folder}/other; ${line}; ${list}`)).toBe(
        await runScript(list),
      );
    });

    it('ends the trial, and deletes its bucket at once', async () => {
      await runScript(/End the trial with `([^`]*)` and `([^`]*)`/.exec(PAGE)!.slice(1).join('\n'));
      await runBlock('mc rb');
      expect(await minio.request('GET', '/')).toContain('<Buckets></Buckets>');
    });
  },
);
