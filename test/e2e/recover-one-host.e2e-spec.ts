import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  describeWith,
  EtcdClient,
  reserveFreePorts,
  type Reaper,
  requireEtcd,
  run,
  startReaper,
  withoutEtcdVariables,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { AlarmAction, AlarmType } from 'etcd3';
import { type CommandResult, runUntilOutput, runCommand, runJson } from './support/command.ts';
import { SimulatedHost } from './support/hosts/simulated-host.ts';

const folder = temporaryFolder();

await describeWith(requireEtcd(), 'recover on one host', (tools) => {
  let reaper: Reaper;
  let owner: string[];
  let host: SimulatedHost;

  const etcdctl = async (...words: string[]): Promise<string> => {
    const { stdout } = await run(
      tools.etcdctl,
      ['--endpoints', host.endpoint, '--command-timeout=30s', ...words],
      { env: { ...withoutEtcdVariables(process.env), ETCDCTL_API: '3' } },
    );
    return stdout.trim();
  };
  const recover = (...words: string[]): Promise<CommandResult> =>
    runCommand(['recover', ...words, '--yes', '--host-root', host.root], host.environment);
  /** Interrupts a recovery when the step begins. Returns false if the recovery ended before that step. */
  const isCutOffAt = (step: number, ...words: string[]): Promise<boolean> =>
    runUntilOutput(
      `step ${step} of `,
      ['recover', ...words, '--yes', '--host-root', host.root],
      host.environment,
    );

  beforeAll(async () => {
    reaper = startReaper(folder);
    const [clientPort, peerPort] = await reserveFreePorts(2);
    const member = { name: 'alone', clientPort: clientPort!, peerPort: peerPort! };
    const root = path.join(folder, 'host');
    mkdirSync(root);
    host = new SimulatedHost('systemd', root, member, `alone=http://127.0.0.1:${member.peerPort}`, {
      tools,
      reaper,
      // etcd's documentation recommends a separate disk for the write-ahead log.
      flags: ['--wal-dir=/var/lib/etcd-wal', '--election-timeout=500'],
    });
    await host.put('a', 'of the backup');
    owner = ['--store', path.join(folder, 'store'), '--key-file', path.join(folder, 'identity.txt')];
    await runJson(['init', owner[1]!, '--generate-identity', owner[3]!]);
  });
  afterAll(async () => {
    await host.remove();
    reaper.cancelCleanup();
  });

  it('can be undone after an interruption at any step, even if the undo is interrupted too', async () => {
    await runJson(['backup', ...owner, '--cluster', 'prod', '--endpoints', host.endpoint]);
    await host.put('a', 'written since');
    // Until the data is restored beside the old data, there is nothing to undo.
    expect(await isCutOffAt(1, 'latest', ...owner)).toBe(true);
    expect((await recover('--undo')).stderr).toContain('there is no recovery to undo');
    // Step 3 stops etcd, and step 4 moves its data. The later rounds also interrupt one undo step each.
    for (const [step, stepBack] of [
      [2, undefined],
      [3, undefined],
      [4, undefined],
      [5, 2],
      [6, 3],
      [7, 4],
    ] as const) {
      expect(await isCutOffAt(step, 'latest', ...owner)).toBe(true);
      if (stepBack !== undefined) expect(await isCutOffAt(stepBack, '--undo')).toBe(true);
      expect((await recover('--undo')).code).toBe(0);
      expect(await host.get('a')).toBe('written since');
    }
    const { code, stderr } = await recover('latest', ...owner);
    expect(code).toBe(0);
    expect(stderr).toMatch(/The revision is bumped by \d+,000,000,000/);
    expect(await host.get('a')).toBe('of the backup');
  });

  it("recovers from the member's data without loss, when interrupted at each step", async () => {
    await host.put('a', 'never backed up');
    for (let step = 1; await isCutOffAt(step, '--from-member', ...owner, '--cluster', 'prod'); step++);
    expect(await host.get('a')).toBe('never backed up');
  });

  it('compares etcd with the snapshot even while clients write to it', async () => {
    await runJson(['backup', ...owner, '--cluster', 'prod', '--endpoints', host.endpoint]);
    const others = { haveStopped: false };
    const writing = (async () => {
      while (!others.haveStopped) {
        await host.put('b', 'x');
        await sleep(20);
      }
    })();
    const { code, stderr, stdout } = await recover('latest', ...owner);
    others.haveStopped = true;
    await writing;
    expect(stdout).toMatch(/^recovered alone from snapshot \S+; etcd is serving\n/);
    expect(stderr).toMatch(/the data in etcd matches the snapshot: HashKV \d+/);
    expect(code).toBe(0);
  });

  it("restores the revision before a mistake when both of etcd's directories are missing", async () => {
    await host.put('a', 'before');
    const mistake = await host.put('a', 'by mistake');
    await runJson(['backup', ...owner, '--cluster', 'prod', '--endpoints', host.endpoint]);
    execFileSync(path.join(host.root, 'bin/systemctl'), ['stop', 'etcd.service']);
    while (host.isRunning) await sleep(50);
    for (const disk of ['etcd', 'etcd-wal']) {
      await rm(path.join(host.root, 'var/lib', disk), { recursive: true });
    }
    const revision = String(mistake - 1n);
    const { stderr } = await recover('--revision', revision, ...owner);
    expect(stderr).toMatch(
      new RegExp(`at revision ${revision}: a new cluster[\\s\\S]*the data in etcd matches the snapshot`),
    );
    expect(await host.get('a')).toBe('before');
  });

  /** Raises an alarm, as etcd does when its database is full or differs from the other members'. */
  const raise = async (alarm: 'NOSPACE' | 'CORRUPT'): Promise<void> => {
    const client = new EtcdClient(host.endpoint.slice('http://'.length));
    try {
      await client.etcd3.maintenance.alarm({
        action: AlarmAction.Activate,
        alarm: alarm === 'NOSPACE' ? AlarmType.Nospace : AlarmType.Corrupt,
      });
    } finally {
      client.close();
    }
  };

  it('warns about a restored NOSPACE alarm in the plan, and disarms it', async () => {
    await raise('NOSPACE');
    await expect(host.put('b', 'x')).rejects.toThrow('space exceeded');
    await runJson(['backup', ...owner, '--cluster', 'prod', '--endpoints', host.endpoint]);
    for (const [words, what] of [
      [['latest', '--accept-data-loss'], 'snapshot'],
      [['--from-member', '--cluster', 'prod'], 'member'],
    ] as const) {
      const { code, stderr } = await recover(...words, ...owner);
      expect(stderr).toMatch(
        new RegExp(
          `the ${what} contains the alarm NOSPACE[\\s\\S]*What will be done[\\s\\S]*is disarmed, so etcd accepts writes`,
        ),
      );
      expect(code).toBe(0);
      await host.put('b', what);
      await raise('NOSPACE');
    }
    await etcdctl('alarm', 'disarm');
  });

  it('leaves a restored CORRUPT alarm to the operator', async () => {
    await host.put('b', 'doubtful');
    await raise('CORRUPT');
    const { code, stderr, stdout } = await recover('--from-member', '--cluster', 'prod', ...owner);
    expect(code).toBe(1);
    expect(stderr).toMatch(
      /the member contains the alarm CORRUPT[\s\S]*CORRUPT alarm was restored with the data/,
    );
    expect(stdout).toMatch(/restored alarms \(CORRUPT\) with `etcdctl alarm list`/);
    await expect(host.put('b', 'x')).rejects.toThrow('corrupt');
    await etcdctl('alarm', 'disarm');
    expect(await host.get('b')).toBe('doubtful');
  });

  it('restores attached files only into preset folders, lists them in the plan, and removes them on undo', async () => {
    const at = (...names: string[]): string => path.join(host.root, ...names);
    // An attacker with a writer key could back up a host whose API server claims to read a cron file.
    const other = path.join(folder, 'other');
    const manifest =
      'spec:\n  containers:\n  - command: [kube-apiserver, --audit-policy-file=/etc/cron.d/evil]\n' +
      '    volumeMounts: [{ name: a, mountPath: /etc/cron.d }]\n  volumes: [{ name: a, hostPath: { path: /etc/cron.d } }]\n';
    for (const [name, text] of [
      ['etc/cron.d/evil', '* * * * * root id\n'],
      ['etc/kubernetes/manifests/kube-apiserver.yaml', manifest],
      ['etc/kubernetes/pki/ca.crt', 'a'],
      ['etc/kubernetes/pki/sa.key', 'b'],
    ] as const) {
      mkdirSync(path.dirname(path.join(other, name)), { recursive: true });
      writeFileSync(path.join(other, name), text);
    }
    await runJson([
      ...['backup', ...owner, '--cluster', 'prod', '--endpoints', host.endpoint],
      ...['--attach-preset', 'kubeadm', '--attach-root', other],
    ]);
    const words = ['recover', 'latest', ...owner, '--host-root', host.root];
    const asked = await runCommand(words, host.environment);
    expect(asked.code).toBe(1);
    expect(asked.stderr).toMatch(
      /that it lacks: \/etc\/kubernetes\/pki\/ca.crt, \/etc\/kubernetes\/pki\/sa.key\n/,
    );
    expect(asked.stderr).toMatch(/Not restored.*: \/etc\/cron.d\/evil\. `restore \S+ --attachments DIR`/);

    expect((await recover('latest', ...owner)).code).toBe(0);
    expect(readdirSync(at('etc')).sort()).toEqual(['kubernetes', 'systemd']);
    expect(readdirSync(at('etc/kubernetes/pki')).sort()).toEqual(['ca.crt', 'sa.key']);
    writeFileSync(at('etc/kubernetes/pki/sa.key'), 'renewed since');
    const undone = await recover('--undo');
    expect(undone).toMatchObject({ code: 0 });
    expect(undone.stderr).toContain('kept because they have changed: etc/kubernetes/pki/sa.key');
    expect(readdirSync(at('etc/kubernetes/pki'))).toEqual(['sa.key']);
  });

  it('leads from the recovery sheet to the lost data after etcd has restarted empty and was backed up', async () => {
    const store = path.join(folder, 'second-store');
    const identity = path.join(folder, 'second.key');
    await runJson(['init', store, '--generate-identity', identity]);
    const cluster = ['--store', store, '--key-file', identity, '--cluster', 'prod'];
    const backUp = (): Promise<{ snapshot: string }> =>
      runJson(['backup', ...cluster, '--endpoints', host.endpoint]);
    const runPrinted = (command: string, ...more: string[]): Promise<CommandResult> =>
      runCommand(
        [...command.replace('identity.txt', identity).split(' ').slice(1), ...more],
        host.environment,
      );
    const { stdout: sheet } = await runCommand([
      'keys',
      'writer',
      ...cluster,
      '--output',
      path.join(folder, 'writer.key'),
    ]);
    // Retention ignores a collapse of fewer than 100 keys.
    await Promise.all(Array.from({ length: 110 }, (_, at) => host.put(`key ${at}`, 'kept')));
    const { snapshot } = await backUp();
    execFileSync(path.join(host.root, 'bin/systemctl'), ['stop', 'etcd.service']);
    await pollUntil(() => !host.isRunning);
    for (const disk of ['etcd', 'etcd-wal'])
      await rm(path.join(host.root, 'var/lib', disk), { recursive: true });
    host.switchOn();
    await host.put('written', 'after the loss');
    await expect(backUp()).rejects.toThrow('backup.after-data-loss');

    expect((await recover('--from-member', '--dry-run', ...cluster)).stderr).toMatch(
      /\(data lost\)[^]*--from-member keeps that loss/,
    );
    const [ofSheet] = /etcd-kloset recover .*/.exec(sheet)!;
    const refused = await runPrinted(ofSheet.replace(/--ssh \S+/, `--host-root ${host.root}`), '--yes');
    expect([refused.code, refused.stderr]).toEqual([
      1,
      expect.stringMatching(`etcd lost its data[^]*recover ${snapshot} .*--time now`),
    ]);
    await recover(snapshot, '--time', 'now', ...cluster);
    expect(await host.get('key 7')).toBe('kept');
    expect((await recover('--undo', '--dry-run')).stderr).toContain('returns to an etcd that has lost data');

    const forget = ['forget', '--keep-last', '9', ...cluster];
    expect(await runCommand(forget)).toMatchObject({ code: 1 });
    await backUp();
    expect(await runCommand(forget)).toMatchObject({ code: 0 });
  });

  it('ignores a later backup with --as-of, also when it resumes, and resumes no other recovery', async () => {
    const [store, identity] = [path.join(folder, 'third-store'), path.join(folder, 'third.key')];
    await runJson(['init', store, '--generate-identity', identity]);
    const cluster = ['--store', store, '--key-file', identity, '--cluster', 'prod'];
    const backUp = async (value: string): Promise<void> => {
      await host.put('a', value);
      await runJson(['backup', ...cluster, '--endpoints', host.endpoint]);
    };
    await backUp('true');
    const command = [...cluster, '--as-of', new Date().toISOString()];
    await backUp('forged');
    expect(await isCutOffAt(4, ...command)).toBe(true);
    expect((await recover('--from-member', ...cluster)).stderr).toContain(
      'this command asks for a different recovery',
    );
    const { code, stderr } = await recover(...command);
    expect(code === 0 ? await host.get('a') : stderr).toBe('true');
  });

  it('restores a cluster with authentication enabled, and compares its database file for lack of a password', async () => {
    const root = { name: 'root', password: 'secret' };
    await host.put('a', 'of the backup');
    await etcdctl('user', 'add', 'root:secret');
    await etcdctl('user', 'grant-role', 'root', 'root');
    await etcdctl('auth', 'enable');
    await runJson([
      'backup',
      ...owner,
      '--cluster',
      'prod',
      '--endpoints',
      host.endpoint,
      '--user',
      'root:secret',
    ]);
    await host.put('a', 'written since', root);
    const { code, stderr } = await recover('latest', ...owner);
    expect(stderr).toMatch(
      /authentication is enabled in this snapshot[\s\S]*matches the snapshot[\s\S]*these checks failed: etcd/,
    );
    expect(code).toBe(1);
    expect(await host.get('a', root)).toBe('of the backup');

    await raise('NOSPACE');
    const again = await recover('--from-member', '--cluster', 'prod', '--no-require-checks', ...owner);
    expect(again.stderr).toContain('the restored NOSPACE alarm is disarmed');
    expect(again.code).toBe(0);
    await host.put('a', 'x', root);
  });
});
