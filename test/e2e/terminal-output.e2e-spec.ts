/* Causes one incident after another, and reads the output in a terminal of 100 columns, as an operator would. */
import { execFileSync } from 'node:child_process';
import { cpSync, globSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  MinioServer,
  needs,
  type Reaper,
  requireEtcd,
  requireMinio,
  reserveFreePorts,
  run,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { PROGRAM, runCommand, runJson } from './support/command.ts';
import { installFakeSsh } from './support/hosts/fake-ssh.ts';
import { SimulatedHost } from './support/hosts/simulated-host.ts';
import { runInTerminal, TERMINAL } from './support/terminal.ts';
import { expectTranscript } from './support/transcript.ts';

const folder = temporaryFolder();
const HOSTS = '--ssh cp1,cp2,cp3 --host-root .';

await describeWith(
  Promise.all([requireEtcd(), requireMinio()]),
  'the output during an incident',
  ([tools, minioProgram]) => {
    let reaper: Reaper;
    let hosts: [SimulatedHost, SimulatedHost, SimulatedHost];
    let owner: Record<string, string>;

    const succeed = <Result>(line: string, variables = owner): Promise<Result> =>
      runJson(line.split(' '), variables);

    /** @returns the output with its whitespace and its continued lines joined, and as it was shown */
    async function show(
      line: string,
      expectedCode: number,
      variables = owner,
    ): Promise<{ text: string; screen: string }> {
      const { code, output } = await runInTerminal(line.split(' '), variables);
      expect({ code, output }).toMatchObject({ code: expectedCode });
      // No word is cut, so a long path can exceed the width.
      expect(output.split('\n').filter((each) => each.length > 100 && /\S +[^\s\\]/.test(each))).toEqual([]);
      return { text: output.replaceAll(/\s+(?:\\\s+)?/g, ' ').trim(), screen: output };
    }

    async function stop(host: SimulatedHost): Promise<void> {
      execFileSync(path.join(host.root, 'bin/systemctl'), ['stop', 'etcd.service']);
      await pollUntil(() => !host.isRunning);
    }

    function copyStore(name: string): Record<string, string> {
      cpSync(owner['ETCD_KLOSET_STORE']!, path.join(folder, name), { recursive: true });
      return {
        ...owner,
        ETCD_KLOSET_STORE: path.join(folder, name),
        ETCD_KLOSET_CACHE_DIR: path.join(folder, `${name}-cache`),
      };
    }

    beforeAll(async () => {
      reaper = startReaper(folder);
      const ports = await reserveFreePorts(6);
      const members = [0, 1, 2].map((at) => ({
        name: `cp${at + 1}`,
        clientPort: ports[2 * at]!,
        peerPort: ports[2 * at + 1]!,
      }));
      const peers = members.map(({ name, peerPort }) => `${name}=http://127.0.0.1:${peerPort}`).join(',');
      const options = { tools, reaper, flags: ['--backend-batch-limit=1'] };
      hosts = members.map(
        (member) => new SimulatedHost('systemd', path.join(folder, member.name), member, peers, options),
      ) as typeof hosts;
      owner = {
        ...installFakeSsh(folder, ['cp1', 'cp2', 'cp3']),
        ETCD_KLOSET_STORE: path.join(folder, 'store'),
        ETCD_KLOSET_CLUSTER: 'prod',
        ETCD_KLOSET_KEY_FILE: path.join(folder, 'identity.txt'),
        ETCDCTL_ENDPOINTS: hosts[0].endpoint,
      };
      await succeed(`init --generate-identity ${owner['ETCD_KLOSET_KEY_FILE']!}`);
      await hosts[0].put('/marker', 'true');
      await succeed('backup');
    });
    afterAll(async () => {
      await Promise.all(hosts.map((host) => host.remove()));
      reaper.cancelCleanup();
    });

    needs(TERMINAL).describe('in a terminal', () => {
      it('ends with the remedy for an overdue backup, and leaves a pipe all columns', async () => {
        await new Promise((resolve) => setTimeout(resolve, 1000));
        const { text } = await show('status --max-age 1s', 1);
        expect(text).toMatch(
          /^CLUSTER HEALTH NEWEST VERIFIED AGE LAST DRILL prod unhealthy .* CRITICAL: RPO missed \(prod\) .* Next: Take a backup/,
        );
        expect((await runCommand(['status'], owner)).stdout).toMatch(/AGE +STATE +NEWEST +PROOF/);
        for (const line of [
          'snapshots',
          'restore-points',
          'show latest',
          'audit',
          '--help',
          'recover --help',
        ])
          await show(line, 0);
        expect(JSON.parse((await runInTerminal(['snapshots', '--json'], owner)).output)).toHaveLength(1);
      });

      it('ends with the repair of a corrupt chunk', async () => {
        const variables = copyStore('disk-a');
        const [chunk] = globSync(`${folder}/disk-a/clusters/*/chunks/*`);
        const bytes = readFileSync(chunk!).reverse();
        rmSync(chunk!);
        writeFileSync(chunk!, bytes);
        expect((await show('check', 1, variables)).text).toMatch(
          /Next: 1\. Back up the cluster now.* 2\. Then repair .* plan first\.$/,
        );
      });

      it('groups the objects that were tampered with, and states once why a store is unavailable', async () => {
        const minio = await MinioServer.start(minioProgram);
        const variables = {
          ...owner,
          ...minio.credentials,
          AWS_EC2_METADATA_DISABLED: 'true',
          ETCD_KLOSET_CACHE_DIR: path.join(folder, 'bucket-cache'),
          ETCD_KLOSET_STORE: minio.url('backups', 'prod'),
        };
        try {
          await minio.makeBucket('backups', { objectLock: true });
          await succeed(`init --copy-keys-from ${owner['ETCD_KLOSET_STORE']!}`, variables);
          const snapshots: string[] = [];
          for (let count = 0; count < 3; count++)
            snapshots.push((await succeed<{ snapshot: string }>('backup', variables)).snapshot);
          const clusterId = path.basename(globSync(`${folder}/store/clusters/*`)[0]!);
          for (const id of snapshots.slice(1))
            await minio.request('DELETE', `/backups/prod/clusters/${clusterId}/snapshots/${id}`);
          const { text } = await show('check --quick', 1, variables);
          expect(text).toMatch(/deleted: 2 objects \(of prod\), such as .* Next: 1\. Revoke .* --as-of/);
          expect(text.split('--undelete')).toHaveLength(2);
          expect((await show(`recover latest ${HOSTS} --yes`, 1, variables)).text).toMatch(
            /Backups tampered with.* --as-of TIME/,
          );
        } finally {
          await minio.stop();
        }
        expect((await show('status --retry-timeout 1s', 1, variables)).text).toMatch(
          /etcd-kloset: Could not .*: it refuses connections\. \(Tried \d+ times?\.\) \([\d.:]+\) Check that the server is up[^.]*\.$/,
        );
      });

      it('breaks the command for a mass deletion so that it still runs', async () => {
        const variables = copyStore('disk-b');
        await hosts[0].withClient((client) =>
          Promise.all(Array.from({ length: 300 }, (_, at) => client.put(`/orders/${at}`, 'paid'))),
        );
        await succeed('backup', variables);
        await run(tools.etcdctl, ['--endpoints', hosts[0].endpoint, 'del', '--prefix', '/orders/']);
        await runCommand(['backup'], variables);
        const { screen } = await show('status', 1, variables);
        const [command] = /^ +etcd-kloset write-back (?:.*\\\n)+.*/m.exec(screen)!;
        await run(
          'bash',
          ['-c', `etcd-kloset() { ${process.execPath} ${PROGRAM} "$@" --yes; }\n${command}`],
          { env: variables },
        );
        expect(await hosts[0].get('/orders/299')).toBe('paid');
      });

      it('ends with the diagnosis of a corrupt member, which it states once', async () => {
        await stop(hosts[2]);
        truncateSync(path.join(hosts[2].root, 'var/lib/etcd/member/snap/db'), 100);
        await hosts[0].get('/marker');
        const { text } = await show(`recover latest ${HOSTS} --dry-run`, 0);
        expect(text).toMatch(
          /no restore is needed.* --rejoin cp3 .* Next: follow the steps of the diagnosis above\.$/,
        );
        expect(text.split('cannot be read')).toHaveLength(2);
        expect(text).not.toContain('What will be done');
      });

      it('recommends starting a stopped member after a lost quorum', async () => {
        await stop(hosts[1]);
        const { text } = await show(`recover ${HOSTS} --yes`, 1);
        expect(text).toMatch(
          /no quorum.* On cp2, start etcd again.* Next: follow the steps of the diagnosis/,
        );
        expect(text.split('etcd-kloset recover ')).toHaveLength(4);
      });

      it('offers the restore before the confirmation of a new cluster after a data loss', async () => {
        const variables = copyStore('disk-c');
        await stop(hosts[0]);
        for (const host of hosts) {
          rmSync(path.join(host.root, 'var/lib/etcd/member'), { recursive: true });
          host.switchOn();
        }
        await Promise.all(hosts.map((host) => host.get('/marker')));
        await runCommand(['backup'], variables);
        expect((await show('status', 1, variables)).text).toMatch(
          /etcd lost its data \(prod\).* Next[^:]*: Restore .* etcd-kloset recover .* etcd-kloset confirm .* --cluster prod$/,
        );
        const [before, after] = (await show('snapshots', 0, variables)).screen
          .trimEnd()
          .split('\n')
          .slice(-2);
        expect([before, after]).toEqual([
          expect.stringMatching(/ verified$/),
          expect.stringMatching(/ verified +lacks earlier data$/),
        ]);
      });
    });

    describe('of a recovery', () => {
      const recover = (line: string, variables: Record<string, string>): ReturnType<typeof runCommand> =>
        runCommand(`recover ${line} --host-root .`.split(' '), variables);

      it('is only a warning if the journal cannot be read', async () => {
        const variables = copyStore('disk-d');
        await succeed('policy set --keep-last 10 --yes', variables);
        for (const file of globSync(`${folder}/disk-d/journal/*/*`)) {
          rmSync(file);
          writeFileSync(file, 'rot');
        }
        const { code, stderr } = await recover('latest --ssh cp1,cp2,cp3 --yes', variables);
        expect([code, stderr]).toEqual([
          0,
          expect.stringContaining('it is unknown whether an intrusion alarm is open'),
        ]);
        expect(await hosts[0].get('/marker')).toBe('true');
      });

      it('recommends --as-of after a violation of the policy, and then leads back to no old host or key', async () => {
        const variables = copyStore('disk-e');
        const keyFile = path.join(folder, 'maintenance.key');
        await succeed('policy set --keep-last 10 --yes', variables);
        await succeed(`keys maintenance --output ${keyFile}`, variables);
        const [{ snapshot }] = await succeed<[{ snapshot: string }]>('snapshots', variables);
        const before = new Date().toISOString();
        await hosts[0].put('/marker', 'forged');
        await succeed('backup', variables);
        await runCommand(
          ['forget', snapshot, '--key-file', keyFile, '--cluster', 'prod', '--yes'],
          variables,
        );
        await Promise.all(hosts.map(stop));

        for (const source of ['latest', '--from-member', `--as-of ${new Date().toISOString()}`]) {
          const { code, stderr } = await recover(`${source} --ssh cp1,cp2,cp3 --yes`, variables);
          expect([code, stderr]).toEqual([
            1,
            expect.stringMatching(/may be forged.* Policy violated[^]*--as-of TIME/),
          ]);
        }
        const plan = await succeed<{ diagnosis: object[] }>(`recover latest ${HOSTS} --dry-run`, variables);
        expect(plan.diagnosis).toMatchObject([
          { problem: 'intrusion' },
          { problem: 'lost-quorum', steps: [] },
        ]);

        const { code, stdout, stderr } = await recover(
          `--ssh cp1 --as-of ${before} --drop-other-members --yes`,
          variables,
        );
        expect(code === 0 ? await hosts[0].get('/marker') : stderr + stdout).toBe('true');
        expect(stdout).toContain('Keep cp2 and cp3 off');
        expect(stderr + stdout).not.toMatch(/--rejoin|--undo|start etcd there|etcd-kloset setup/);
        expectTranscript('docs/after-an-intrusion.md', 'next', stdout);
      });
    });
  },
);
