import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  describeWith,
  reserveFreePorts,
  needs,
  type Reaper,
  requireEtcd,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import {
  type CommandResult,
  runCommand,
  runJson,
  type RunningCommand,
  startCommand,
} from './support/command.ts';
import { installFakeSsh } from './support/hosts/fake-ssh.ts';
import { SimulatedHost } from './support/hosts/simulated-host.ts';
import { TERMINAL, runInTerminal } from './support/terminal.ts';

const folder = temporaryFolder();
const sshEnvironment = installFakeSsh(folder);

await describeWith(requireEtcd(), 'recover to a restore point in the change log', (tools) => {
  let reaper: Reaper;
  let owner: string[];
  let host: SimulatedHost;
  let follower: RunningCommand | undefined;
  const recover = (...words: string[]): Promise<CommandResult> =>
    runCommand(['recover', ...words, ...owner, '--yes', '--host-root', host.root], host.environment);

  beforeAll(async () => {
    reaper = startReaper(folder);
    const [clientPort, peerPort] = await reserveFreePorts(2);
    const member = { name: 'alone', clientPort: clientPort!, peerPort: peerPort! };
    const root = path.join(folder, 'host');
    mkdirSync(root);
    host = new SimulatedHost('systemd', root, member, `alone=http://127.0.0.1:${member.peerPort}`, {
      tools,
      reaper,
    });
    owner = ['--store', path.join(folder, 'store'), '--key-file', path.join(folder, 'identity.txt')];
    await runJson(['init', owner[1]!, '--generate-identity', owner[3]!]);
  });
  afterAll(async () => {
    follower?.process.kill('SIGKILL');
    await host.remove();
    reaper.cancelCleanup();
  });

  async function waitForChangeLog(revision: number): Promise<void> {
    const end = Date.now() + 60_000;
    for (;;) {
      const points = await runJson<readonly { readonly to: number }[]>(['restore-points', ...owner]);
      if (points.some(({ to }) => to >= revision)) return;
      if (Date.now() > end) throw new Error('the change log did not reach the revision');
      await sleep(500);
    }
  }

  let good: number;
  let mistake: number;

  beforeAll(async () => {
    await host.put('a', 'of the backup');
    const cluster = [...owner, '--cluster', 'prod', '--endpoints', host.endpoint];
    await runJson(['backup', ...cluster]);
    follower = startCommand(['follow', ...cluster, '--interval', '10s']);
    good = Number(await host.put('a', 'written since'));
    mistake = Number(await host.put('a', 'by mistake'));
    await waitForChangeLog(mistake);
    follower.process.kill('SIGTERM');
    expect((await follower.result).code).toBe(0);
  });

  it('warns that the latest snapshot lacks newer changes, which --time now restores', async () => {
    const latest = await recover('latest');
    expect(latest.stderr).toMatch(
      new RegExp(`the change log has newer changes .* revision ${mistake} .* add --time now to include them`),
    );
    expect([latest.code, await host.get('a')]).toEqual([0, 'of the backup']);
    const now = await recover('--time', 'now');
    expect(now.stderr).not.toContain('the change log has newer changes');
    expect([now.code, await host.get('a')]).toEqual([0, 'by mistake']);
  });

  it.each([
    ['on the host', () => ['--host-root', host.root]],
    ['over ssh', () => ['--ssh', 'host', '--host-root', '.']],
  ])("shows a restore point's own verification in the plan %s", async (_, where) => {
    const words = ['recover', '--revision', String(good), ...owner, ...where(), '--dry-run', '--json'];
    const { stdout, stderr } = await runCommand(words, sshEnvironment);
    const warning = `revision ${good} is unverified, because no hash from etcd covers it`;
    expect(stderr).toMatch(
      new RegExp(`warning: ${warning}[^]*Restore point: revision ${good} of \\S+ \\S+Z, unverified`),
    );
    expect(JSON.parse(stdout)).toMatchObject({
      verification: 'unverified',
      warnings: expect.arrayContaining([expect.stringContaining(warning)]) as unknown,
    });
  });

  it('restores the revision before a mistake, which is in no snapshot', async () => {
    const { code, stderr } = await recover('--revision', String(good));
    expect(stderr).toMatch(/the data in etcd matches the snapshot: HashKV \d+/);
    expect([code, await host.get('a')]).toEqual([0, 'written since']);
  });

  const QUESTION = 'Recover from (1 or 2) [1]: ';

  needs(TERMINAL).it('offers no default that would roll back a serving cluster', async () => {
    // Below the revision of the restore point, the cluster would count as having lost data.
    for (const value of ['later', 'still later']) await host.put('a', value);
    const { code, output } = await runInTerminal(
      ['recover', ...owner, '--host-root', host.root],
      host.environment,
    );
    expect([code, output]).toEqual([1, expect.stringMatching(/this cluster is serving[^]*To roll it back/)]);
  });

  needs(TERMINAL).it("asks once after a lost quorum, and its default keeps the member's writes", async () => {
    await host.stopUnit();
    const { output } = await runInTerminal(
      ['recover', ...owner, '--host-root', host.root],
      host.environment,
      [
        ['Recover from (1, 2 or 3) [1]: ', ''],
        ['Type yes: ', 'no'],
      ],
    );
    expect(output).toMatch(/1\. From this member[^]*Recovery of prod from a member's data[^]*Type yes: no/);
    expect(output.match(/Diagnosis:/g)).toHaveLength(1);
  });

  needs(TERMINAL).describe('in a terminal, after etcd has lost its data', () => {
    const answer = (choice: string): ReturnType<typeof runInTerminal> =>
      runInTerminal(['recover', ...owner, '--host-root', host.root], host.environment, [
        [QUESTION, choice],
        ['Type yes: ', 'yes'],
      ]);
    const dataDir = (): string => path.join(host.root, 'var/lib/etcd/member');

    beforeEach(async () => {
      execFileSync(path.join(host.root, 'bin/systemctl'), ['stop', 'etcd.service']);
      while (host.isRunning) await sleep(50);
      rmSync(dataDir(), { recursive: true, force: true });
    });

    it.each([
      ['', 'the newest stored write', 'by mistake'],
      ['2', 'the latest snapshot', 'of the backup'],
    ])('the answer "%s" restores %s', async (choice, _, value) => {
      const { code, output } = await answer(choice);
      expect(output).toMatch(
        new RegExp(`1\\. From the newest stored write: revision ${mistake} [^]*\\n2\\. From snapshot`),
      );
      expect(output.match(/Diagnosis:/g)).toHaveLength(1);
      expect(output).toMatch(/recover \d{8}t\S+ --time now /);
      expect({ code, output }).toMatchObject({ code: 0 });
      expect(await host.get('a')).toBe(value);
    });

    it('any other answer is asked for again, and changes nothing', async () => {
      const { code, output } = await runInTerminal(
        ['recover', ...owner, '--host-root', host.root],
        host.environment,
        [
          [QUESTION, '3'],
          [QUESTION, '2'],
          ['Type yes: ', 'no'],
        ],
      );
      expect([code, output]).toEqual([1, expect.stringMatching(/Type 1 or 2[^]*the plan was not confirmed/)]);
      expect(existsSync(dataDir())).toBe(false);
    });
  });
});
