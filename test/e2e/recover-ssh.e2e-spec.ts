import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  isExtendedRun,
  reserveFreePorts,
  type Reaper,
  requireEtcd,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { type CommandResult, runUntilOutput, runCommand, runJson } from './support/command.ts';
import { installFakeSsh } from './support/hosts/fake-ssh.ts';
import { SimulatedHost } from './support/hosts/simulated-host.ts';

const folder = temporaryFolder();
const KEY = '/registry/configmaps/default/a';

await describeWith(requireEtcd(), 'recover --ssh', (tools) => {
  let reaper: Reaper;
  let owner: string[];
  let hosts: [SimulatedHost, SimulatedHost, SimulatedHost];
  // The first host gets a real copy of the program.
  const environment = installFakeSsh(folder, ['cp2', 'cp3']);
  const ALL = ['--ssh', 'cp1,cp2,cp3'];
  const words = (...more: string[]): string[] => ['recover', ...more, ...owner, '--host-root', '.'];
  const recover = (...more: string[]): Promise<CommandResult> => runCommand(words(...more), environment);
  const listData = (host: SimulatedHost): string[] => readdirSync(path.join(host.root, 'var/lib/etcd'));

  beforeAll(async () => {
    reaper = startReaper(folder);
    const ports = await reserveFreePorts(6);
    const members = [0, 1, 2].map((at) => ({
      name: `cp${at + 1}`,
      clientPort: ports[2 * at]!,
      peerPort: ports[2 * at + 1]!,
    }));
    const initialCluster = members
      .map(({ name, peerPort }) => `${name}=http://127.0.0.1:${peerPort}`)
      .join(',');
    hosts = members.map(
      (member, at) =>
        new SimulatedHost(
          at === 2 ? 'systemd' : 'kubeadm',
          path.join(folder, member.name),
          member,
          initialCluster,
          {
            tools,
            reaper,
            flags: ['--election-timeout=1000'],
          },
        ),
    ) as typeof hosts;
    // This host must get etcdutl from another host.
    rmSync(path.join(hosts[1].root, 'usr/local/bin/etcdutl'));
    owner = ['--store', path.join(folder, 'store'), '--key-file', path.join(folder, 'identity.txt')];
    await runJson(['init', owner[1]!, '--generate-identity', owner[3]!]);
    await hosts[0].put(KEY, 'backed up');
    await runJson(['backup', ...owner, '--cluster', 'prod', '--endpoints', hosts[0].endpoint]);
    await hosts[0].put(KEY, 'written since');
  });
  afterAll(async () => {
    await Promise.all(hosts.map((host) => host.remove()));
    reaper.cancelCleanup();
  });

  it.each([
    [['--ssh', ','], '--ssh names no host'],
    [['--ssh', 'cp1,cp1'], 'cp1 is named twice'],
    [['--ssh=-v'], 'is not an ssh destination'],
    [['--rejoin', 'cp1'], '--rejoin needs --ssh'],
    [[...ALL, '--name', 'cp1'], '--ssh and --name cannot be combined'],
    [['latest', '--check'], '--check takes no snapshot'],
  ])('refuses %j', async (given, message) => {
    expect(await recover(...given)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(message) as string,
    });
  });

  it('shows only the plan with --json, and names a host that it cannot reach', async () => {
    expect(await runJson(words('latest', '--ssh', 'cp1,cp2,cp3,gone'), environment)).toMatchObject({
      dryRun: true,
      hosts: [{ member: 'cp1' }, { member: 'cp2' }, { member: 'cp3' }],
      unreachable: [{ name: 'gone', reason: expect.stringContaining('No route to host') as string }],
    });
    expect(hosts.map(listData)).toEqual([['member'], ['member'], ['member']]);
  });

  it('blames a mistyped name before it asks to stop the member that still runs there', async () => {
    const { code, stderr } = await recover('latest', '--ssh', 'cp1,cp2,pc3', '--dry-run');
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(
        /cannot reach pc3 \(.*\), and etcd is running on cp3.*\n.* Check the host's name and the user/,
      ),
    ]);
  });

  it('changes no host when the preparation fails on one', async () => {
    const failing = path.join(folder, 'etcdutl');
    writeFileSync(
      failing,
      `#!/bin/sh\ncase "$*" in *--name=cp3*) echo 'Error: disk on fire' >&2; exit 1;; esac\nexec ${tools.etcdutl!} "$@"\n`,
      { mode: 0o755 },
    );
    const { code, stderr } = await recover('latest', ...ALL, '--etcdutl', failing, '--yes');
    expect([code, stderr]).toEqual([
      1,
      // The command names the snapshot, because `latest` may change before the next try.
      expect.stringMatching(
        /cp3: .*disk on fire[^]*\nNo host was stopped or changed.\nTo try again: etcd-kloset recover \d{8}t\S+ --ssh .*\n$/,
      ),
    ]);
    expect(hosts.map(listData)).toEqual([['member'], ['member'], ['member']]);
    expect(
      hosts.filter(({ root }) => existsSync(path.join(root, 'var/lib/etcd-kloset/recovery.json'))),
    ).toEqual([]);
    expect(await hosts[2].get(KEY)).toBe('written since');
  });

  // recover-one-host.e2e-spec.ts undoes an interruption at each step, and the next test undoes three hosts.
  if (isExtendedRun())
    it('undoes a recovery that was interrupted after the swap', async () => {
      expect(await runUntilOutput('step 6 of ', words('latest', ...ALL, '--yes'), environment)).toBe(true);
      expect((await recover('--from-member', ...ALL, '--yes')).stderr).toContain(
        'this command asks for a different recovery',
      );
      const undo = await recover('latest', ...ALL, '--yes', '--undo');
      expect(undo.code === 0 ? 'undone' : undo.stderr).toBe('undone');
      expect(await hosts[2].get(KEY)).toBe('written since');
    });

  it('resumes a recovery, and undoes it without lowering the revision', async () => {
    expect(await runUntilOutput('step 4 of ', words('latest', ...ALL, '--yes'), environment)).toBe(true);
    const withoutOne = await recover('latest', '--ssh', 'cp1,cp2', '--yes');
    expect([withoutOne.code, withoutOne.stderr]).toEqual([1, expect.stringContaining('it needs cp3')]);
    const { code, stdout } = await recover('latest', ...ALL, '--yes');
    expect([code, stdout]).toEqual([0, expect.stringMatching(/ok +etcd +3 members in cluster/)]);
    expect(await hosts[2].get(KEY)).toBe('backed up');

    const seen = await hosts[0].put('probe', '');
    expect(await runUntilOutput('step 3 of ', words(...ALL, '--undo', '--yes'), environment)).toBe(true);
    expect(await recover(...ALL, '--undo', '--yes')).toMatchObject({ code: 0 });
    expect(await hosts[1].get(KEY)).toBe('written since');
    expect(await hosts[1].put('probe', '')).toBeGreaterThan(seen);
  });

  it('recovers from the members without one host, which then rejoins despite an interruption', async () => {
    const [one, , three] = hosts;
    await three.switchOff();
    await one.put(KEY, 'missed by cp3');
    const command = ['--from-member', '--ssh', 'cp1,cp2', '--yes'];
    expect((await recover(...command)).stderr).toContain('cp3 would be left out');
    expect(await recover(...command, '--drop-other-members')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('--ssh cp1 --rejoin cp3') as string,
    });

    expect(await recover(...ALL, '--check', '--check-timeout', '1s')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/FAILED +etcd +cp3 is not a voting member/) as string,
    });

    three.switchOn();
    const rejoin = ['--ssh', 'cp1', '--rejoin', 'cp3', '--yes'];
    expect(await runUntilOutput('step 3 of ', words(...rejoin), environment)).toBe(true);
    expect(await recover(...rejoin)).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/ok +etcd +3 members/) as string,
    });
    expect(await three.get(KEY)).toBe('missed by cp3');
    expect((await recover(...ALL, '--undo', '--yes')).stderr).toContain(
      'cp3 joined the cluster after the recovery',
    );
  });

  // recover-one-host.e2e-spec.ts resumes a recovery with --as-of.
  if (isExtendedRun())
    it('ignores a later backup with --as-of, also when it resumes', async () => {
      const backUp = async (value: string): Promise<void> => {
        await hosts[0].put(KEY, value);
        await runJson(['backup', ...owner, '--cluster', 'prod', '--endpoints', hosts[0].endpoint]);
      };
      await backUp('true');
      const command = [...ALL, '--yes', '--as-of', new Date().toISOString()];
      await backUp('forged');
      expect(await runUntilOutput('step 4 of ', words(...command), environment)).toBe(true);
      const { code, stderr } = await recover(...command);
      expect(code === 0 ? await hosts[2].get(KEY) : stderr).toBe('true');
    });
});
