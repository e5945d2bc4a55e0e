import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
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
const sshEnvironment = installFakeSsh(folder, ['host']);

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

  let snapshot: string;
  let good: number;
  let mistake: number;

  beforeAll(async () => {
    await host.put('a', 'of the backup');
    const cluster = [...owner, '--cluster', 'prod', '--endpoints', host.endpoint];
    ({ snapshot } = await runJson<{ snapshot: string }>(['backup', ...cluster]));
    follower = startCommand(['follow', ...cluster, '--interval', '10s']);
    good = Number(await host.put('a', 'written since'));
    mistake = Number(await host.put('a', 'by mistake'));
    await waitForChangeLog(mistake);
    follower.process.kill('SIGTERM');
    expect((await follower.result).code).toBe(0);
  });

  it('restores only the snapshot for its id, and the newest stored write for `latest`', async () => {
    const named = await recover(snapshot);
    expect(named.stderr).toContain(`the store has later writes, up to revision ${mistake} `);
    expect([named.code, await host.get('a')]).toEqual([0, 'of the backup']);
    expect([(await recover('latest')).code, await host.get('a')]).toEqual([0, 'by mistake']);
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
        [QUESTION, '3'],
        [QUESTION, ''],
        ['Type yes: ', 'no'],
      ],
    );
    expect(output).toMatch(
      /1\. From this member[^]*Type 1 or 2[^]*Recovery of prod from a member's data[^]*Type yes: no/,
    );
    expect(output.match(/Diagnosis:/g)).toHaveLength(1);
  });

  async function loseData(): Promise<void> {
    execFileSync(path.join(host.root, 'bin/systemctl'), ['stop', 'etcd.service']);
    while (host.isRunning) await sleep(50);
    rmSync(path.join(host.root, 'var/lib/etcd/member'), { recursive: true, force: true });
  }

  needs(TERMINAL).it(
    'restores the newest stored write in a terminal, after etcd has lost its data',
    async () => {
      await loseData();
      const { code, output } = await runInTerminal(
        ['recover', ...owner, '--host-root', host.root],
        host.environment,
        [['Type yes: ', 'yes']],
      );
      expect(output.match(/Diagnosis:/g)).toHaveLength(1);
      expect(output).toContain('etcd-kloset recover latest --');
      expect({ code, output }).toMatchObject({ code: 0 });
      expect(await host.get('a')).toBe('by mistake');
    },
  );

  it('keeps the data of an undone recovery out of `latest`', async () => {
    const readLatest = async (): Promise<number> =>
      (
        await runJson<{ revision: number }>(
          ['recover', 'latest', ...owner, '--dry-run', '--host-root', host.root],
          host.environment,
        )
      ).revision;
    expect((await recover(snapshot)).code).toBe(0);
    await runJson(['backup', ...owner, '--cluster', 'prod', '--endpoints', host.endpoint]);
    expect(await readLatest()).toBeGreaterThan(mistake);
    expect([(await recover('--undo')).code, await host.get('a')]).toEqual([0, 'by mistake']);
    expect(await readLatest()).toBe(mistake);
  });

  it('refuses `latest` if the change log is corrupt, with a diagnosis and a command that works', async () => {
    await loseData();
    const changeLog = path.join(owner[1]!, 'followed');
    for (const entry of readdirSync(changeLog, { recursive: true, withFileTypes: true }))
      if (entry.isFile()) writeFileSync(path.join(entry.parentPath, entry.name), 'corrupt');
    const { code, stderr } = await recover();
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/Diagnosis:[^]*cannot be restored: .* is corrupt/),
    ]);
    const [, ...offered] = stderr.trim().split('\n').at(-1)!.trim().split(' ');
    expect([(await runCommand(offered, host.environment)).code, await host.get('a')]).toEqual([
      0,
      'of the backup',
    ]);
  });
});
