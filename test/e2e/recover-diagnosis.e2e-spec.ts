/* Breaks real clusters, compares the diagnosis with the fault, and runs the recommended commands as they are printed. */
import { execFileSync } from 'node:child_process';
import { globSync, mkdirSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  extendedCases,
  makeCertificates,
  needs,
  type Reaper,
  requireEtcd,
  reserveFreePorts,
  run,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { type CommandResult, runCommand, runJson } from './support/command.ts';
import { installFakeSsh } from './support/hosts/fake-ssh.ts';
import { installFakeSystemd } from './support/hosts/fake-systemd.ts';
import { SimulatedHost } from './support/hosts/simulated-host.ts';

interface Finding {
  readonly problem: string;
  readonly remedy: string;
  readonly steps: readonly { readonly command?: string }[];
}

type Fault = [
  fault: string,
  problem: string,
  remedy: string,
  size: number,
  value: string,
  breakCluster: () => Promise<unknown>,
];

const folder = temporaryFolder();
const environment = installFakeSsh(folder, ['cp1', 'cp2', 'cp3']);
const DATABASE = 'var/lib/etcd/member/snap/db';
const UNIT = 'etc/systemd/system/etcd.service';
const [OLD, NEW] = ['backed up', 'written after the backup'];

await describeWith(requireEtcd(), 'the diagnosis of recover', (tools) => {
  const owner = ['--store', path.join(folder, 'store'), '--key-file', path.join(folder, 'identity.txt')];
  let reaper: Reaper;
  let hosts: SimulatedHost[] = [];
  let first: SimulatedHost;
  let clusterCount = 0;

  const at = (file: string, host = first): string => path.join(host.root, file);
  const selectCluster = (): string[] => [...owner, '--cluster', `cluster-${clusterCount}`];
  const words = (...more: string[]): string[] => [
    ...['recover', ...more, ...selectCluster()],
    ...(hosts.length === 1 ? ['--host-root', first.root] : ['--ssh', 'cp1,cp2,cp3', '--host-root', '.']),
  ];
  const getEnvironment = (): Record<string, string> => (hosts.length === 1 ? first.environment : environment);
  const recover = (...more: string[]): Promise<CommandResult> => runCommand(words(...more), getEnvironment());
  const diagnose = async (): Promise<Finding[]> =>
    (await runJson<{ diagnosis: Finding[] }>(words('latest', '--dry-run'), getEnvironment())).diagnosis;
  const shell = (command: string): Promise<unknown> =>
    run('/bin/sh', ['-c', command], { env: { PATH: path.dirname(tools.etcdctl) } });
  const overSsh = (command: string): Promise<CommandResult> =>
    runCommand(['recover', ...command.split(' '), '--host-root', '.'], environment);

  function expectResult({ code, stdout, stderr }: CommandResult, expectedCode: number, output: RegExp): void {
    expect([code, stderr + stdout]).toEqual([expectedCode, expect.stringMatching(output)]);
  }

  async function startMembers(names: readonly string[]): Promise<SimulatedHost[]> {
    const ports = await reserveFreePorts(2 * names.length);
    const members = names.map((name, n) => ({
      name,
      clientPort: ports[2 * n]!,
      peerPort: ports[2 * n + 1]!,
    }));
    const peers = members.map(({ name, peerPort }) => `${name}=http://127.0.0.1:${peerPort}`).join(',');
    const flags = [
      `--election-timeout=${names.length === 1 ? 500 : 1000}`,
      '--quota-backend-bytes=4000000',
      '--backend-batch-limit=1',
    ];
    const started = members.map(
      (member) =>
        new SimulatedHost('systemd', path.join(folder, member.name), member, peers, { tools, reaper, flags }),
    );
    hosts.push(...started);
    return started;
  }

  async function startCluster(size: number): Promise<void> {
    clusterCount++;
    first = (await startMembers(['cp1', 'cp2', 'cp3'].slice(0, size)))[0]!;
    await first.put('other', 'key');
    await first.put('a', OLD);
    await runJson(['backup', ...selectCluster(), '--endpoints', first.endpoint]);
    await first.put('a', NEW);
    await first.put('other', 'write');
    await Promise.all(hosts.map((host) => host.get('a')));
  }

  async function stop(host: SimulatedHost): Promise<void> {
    execFileSync(at('bin/systemctl', host), ['stop', 'etcd.service']);
    await pollUntil(() => !host.isRunning);
  }

  async function truncateDatabase(host: SimulatedHost): Promise<void> {
    await stop(host);
    truncateSync(at(DATABASE, host), 100);
  }

  async function restartEmpty(): Promise<void> {
    await stop(first);
    rmSync(at('var/lib/etcd/member'), { recursive: true });
    first.switchOn();
    await first.get('a');
  }

  async function corruptLog(): Promise<void> {
    await stop(first);
    const file = globSync(at('var/lib/etcd/member/wal/*.wal'))[0]!;
    const bytes = readFileSync(file);
    bytes.write('rot', bytes.indexOf(OLD));
    writeFileSync(file, bytes);
  }

  async function corruptValue(): Promise<void> {
    await stop(first);
    writeFileSync(
      at(DATABASE),
      readFileSync(at(DATABASE), 'latin1').replaceAll(NEW, NEW.toUpperCase()),
      'latin1',
    );
    first.switchOn();
    expect(await first.get('a')).toBe(NEW.toUpperCase());
  }

  async function exceedQuota(): Promise<void> {
    const fill = async (): Promise<void> => {
      for (let n = 0; n < 100; n++) await first.put('large', 'x'.repeat(200_000));
    };
    await expect(fill()).rejects.toThrow('space exceeded');
  }

  function configure(variables: string, host = first): void {
    mkdirSync(at('etc/etcd-kloset', host), { recursive: true });
    writeFileSync(at('etc/etcd-kloset/backup.env', host), variables);
  }

  beforeAll(async () => {
    reaper = startReaper(folder);
    await runJson(['init', owner[1]!, '--generate-identity', owner[3]!]);
  });
  afterEach(async () => {
    await Promise.all(hosts.map((host) => host.remove()));
    for (const file of globSync(`${folder}/cp*/{etc,run,var/lib/etcd,var/lib/etcd-kloset/*.json}`))
      rmSync(file, { recursive: true });
    hosts = [];
  });
  afterAll(() => reaper.cancelCleanup());

  it.each<Fault>([
    ['a database at its quota', 'no-space', 'repair', 1, NEW, exceedQuota],
    [
      'one truncated database of three',
      'broken-member',
      'rejoin',
      3,
      NEW,
      () => truncateDatabase(hosts[2]!).then(() => first.get('a')),
    ],
    ['one altered database of three', 'broken-member', 'rejoin', 3, NEW, corruptValue],
    ['a corrupt write-ahead log', 'corrupt-log', 'member', 1, NEW, corruptLog],
    ['a truncated database', 'lost-data', 'snapshot', 1, OLD, () => truncateDatabase(first)],
    // diagnose-cluster.spec.ts tests these diagnoses, and choose-source-member.spec.ts tests whose data is used.
    ...extendedCases<Fault>([
      [
        'two truncated databases of three',
        'lost-quorum',
        'member',
        3,
        NEW,
        () => Promise.all(hosts.slice(1).map(truncateDatabase)),
      ],
      [
        'three stopped members, of which one is altered',
        'lost-quorum',
        'member',
        3,
        NEW,
        () => corruptValue().then(() => Promise.all(hosts.map(stop))),
      ],
      ['a stopped member with intact data', 'lost-quorum', 'member', 1, NEW, () => stop(first)],
      ['a member that has started empty', 'lost-data', 'snapshot', 1, OLD, restartEmpty],
      [
        'an emptied member that is stopped',
        'lost-data',
        'snapshot',
        1,
        OLD,
        () => restartEmpty().then(() => stop(first)),
      ],
    ]),
  ])('reports %s as %s, and its remedy (%s) works', async (_, problem, remedy, size, value, breakCluster) => {
    await startCluster(size);
    await breakCluster();
    const diagnosis = await diagnose();
    expect(diagnosis).toMatchObject([{ problem, remedy }]);
    if (remedy === 'repair' || remedy === 'rejoin')
      expectResult(await recover('latest', '--yes'), 1, /Diagnosis:[^]*add --accept-data-loss/);
    for (const { command = '' } of diagnosis[0]!.steps) {
      if (command.startsWith('etcdctl ')) await shell(command);
      if (command.startsWith('etcd-kloset '))
        expectResult(
          await runCommand([...command.split(' ').slice(1), '--yes'], getEnvironment()),
          0,
          /ok +etcd/,
        );
    }
    await first.put('writable', 'again');
    expect(await hosts.at(-1)!.get('a')).toBe(value);
    expect(await diagnose()).toEqual([]);
  });

  it('offers the snapshot before a member that was emptied and then written to', async () => {
    await startCluster(1);
    await restartEmpty();
    await first.put('written', 'after the loss');
    await stop(first);
    expectResult(
      await recover('--yes'),
      1,
      /Diagnosis:[^]*\n1\. From the newest stored write.*\(recommended\)\n.*\n2\. From this member/,
    );
    expectResult(
      await recover('--from-member', '--yes'),
      1,
      /from a member is not the remedy[^]*--accept-data-loss/,
    );
  });

  it('takes the members from the newest data, and says nothing of a member that was removed after the snapshot', async () => {
    await startCluster(3);
    const etcdctl = `etcdctl --endpoints ${first.endpoint}`;
    const { stdout: members } = (await shell(`${etcdctl} member list`)) as { stdout: string };
    const remove = `${etcdctl} member remove ${/^(\w+), started, cp3/m.exec(members)![1]!}`;
    await hosts[2]!.switchOff();
    // etcd refuses the change until the members have been connected for five seconds.
    await pollUntil(
      () =>
        shell(remove).then(
          () => true,
          () => false,
        ),
      { intervalMs: 500 },
    );
    await first.put('a', 'after the removal');
    await Promise.all(hosts.slice(0, 2).map(stop));

    const { code, stdout, stderr } = await overSsh(
      `--from-member --ssh cp1,cp2 --yes ${selectCluster().join(' ')}`,
    );
    expect([code, await first.get('a')]).toEqual([0, 'after the removal']);
    expect(stderr).toMatch(/1\. restore the attached files[^]*2\. stop etcd/);
    expect(stderr + stdout).not.toMatch(/cp3/);
  });

  it('is printed although the store is unavailable', async () => {
    await startCluster(1);
    await stop(first);
    const command = words('latest', '--dry-run').map((word) =>
      word === owner[1] ? `${word}-unmounted` : word,
    );
    expectResult(
      await runCommand(command, first.environment),
      1,
      /the store cannot be read[^]*etcd has no quorum/,
    );
  });

  it('names an expired certificate, refuses a restore with --yes alone, and fails the check', async () => {
    await startCluster(1);
    await stop(first);
    const pki = '/var/lib/etcd-pki';
    await makeCertificates(at(pki));
    const signExpired =
      'x509 -req -in server.csr -extfile server.ext -CA ca.crt -CAkey ca.key -set_serial 1 -days 0 -out server.crt';
    execFileSync('openssl', signExpired.split(' '), { cwd: at(pki), stdio: 'ignore' });
    const tlsFlags = `--cert-file=${pki}/server.crt --key-file=${pki}/server.key --trusted-ca-file=${pki}/ca.crt`;
    writeFileSync(
      at(UNIT),
      readFileSync(at(UNIT), 'utf8')
        .replaceAll('client-urls=http:', 'client-urls=https:')
        .replace('--name=', `${tlsFlags} --name=`),
    );
    first.switchOn();
    await pollUntil(() => first.log().includes('serving client traffic securely'));

    expect(await diagnose()).toMatchObject([{ problem: 'expired-certificate', remedy: 'repair' }]);
    expectResult(
      await recover('latest', '--yes'),
      1,
      /server.crt expired at .* A restore cannot repair that[^]*Nothing was changed/,
    );
    expectResult(
      await recover('latest', '--yes', '--accept-data-loss', '--require-checks'),
      1,
      /FAILED +etcd +\S+server.crt expired/,
    );
  });

  needs('mount').it('names a full disk', async () => {
    await startCluster(1);
    await stop(first);
    renameSync(at('var/lib/etcd/member'), at('run/member'));
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', at('var/lib/etcd')]);
    try {
      execFileSync('cp', ['-r', '--sparse=always', at('run/member'), at('var/lib/etcd')]);
      expectResult(
        await recover('latest', '--yes'),
        1,
        /Diagnosis:\n +The disk of .* is full[^]*enlarge the disk[^]*Nothing was changed/,
      );
    } finally {
      execFileSync('umount', ['-l', at('var/lib/etcd')]);
    }
  });

  it("uses the host's password, and neither passes the check nor empties a host without it", async () => {
    await startCluster(1);
    for (const command of ['user add root:secret', 'user grant-role root root', 'auth enable'])
      await shell(`etcdctl --endpoints ${first.endpoint} ${command}`);
    await runJson(['backup', ...selectCluster(), '--endpoints', first.endpoint, '--user', 'root:secret']);
    expectResult(await recover('--check'), 1, /FAILED +etcd +etcd could not be checked[^]*ETCDCTL_USER/);
    const credentials = 'ETCDCTL_USER=root\nETCD_KLOSET_PASSWORD_FILE=/etc/password\n';
    writeFileSync(at('etc/password'), 'secret\n', { mode: 0o600 });
    configure(credentials);
    expectResult(await recover('latest', '--yes', '--require-checks'), 0, /matches the snapshot[^]*ok +etcd/);

    const second = (await startMembers(['cp2']))[0]!;
    await second.get('a');
    configure('');
    expectResult(await overSsh('--ssh cp1 --rejoin cp2 --yes'), 1, /Nothing was changed. Set ETCDCTL_USER/);
    configure(credentials);
    expectResult(await overSsh('--ssh cp1 --rejoin cp2 --yes'), 0, /ok +etcd +2 members/);
  });

  it('does not advise replacing old members that serve newer writes, and does so only with consent', async () => {
    await startCluster(3);
    const old = hosts.slice(1);
    await Promise.all(hosts.map(stop));
    expectResult(
      await overSsh(`latest --ssh cp1 --drop-other-members --yes ${selectCluster().join(' ')}`),
      0,
      /ok +etcd/,
    );
    expect((await diagnose())[0]!.steps.flatMap(({ command }) => command ?? [])).toEqual([
      expect.stringContaining('--rejoin cp2,cp3'),
    ]);
    for (const host of old) host.switchOn();
    await Promise.all(old.map((host) => host.put('a', 'in use')));

    expect(await diagnose()).toMatchObject([{ problem: 'two-clusters', remedy: 'investigate' }]);
    const checked = await overSsh('--ssh cp1 --check');
    expectResult(checked, 1, /a second etcd cluster runs on cp2 and cp3/);
    expect(checked.stdout).not.toContain('--rejoin');
    const rejoin = '--ssh cp1 --rejoin cp2,cp3';
    expectResult(
      await overSsh(`${rejoin} --dry-run`),
      0,
      /cp2 serves another cluster that has a quorum and newer writes/,
    );
    expectResult(await overSsh(`${rejoin} --yes`), 1, /add --accept-data-loss/);
    expect(await old[0]!.get('a')).toBe('in use');
    expectResult(await overSsh(`${rejoin} --yes --accept-data-loss`), 0, /ok +etcd +3 members/);
    expect(await old[0]!.get('a')).toBe(OLD);
  });

  it('tells two members of one host apart, in setup too', async () => {
    await startCluster(1);
    const events = (await startMembers(['events']))[0]!;
    await events.get('a');
    const unit = readFileSync(at(UNIT, events), 'utf8');
    const unitFile = at('etc/systemd/system/etcd-events.service');
    writeFileSync(unitFile, unit);
    configure(`ETCDCTL_ENDPOINTS=${first.endpoint}\n`);
    installFakeSystemd(first.root);
    const onHost = (...more: string[]): Promise<CommandResult> =>
      runCommand([...more, '--host-root', first.root], first.environment, folder);
    // Without --yes, `setup` ends after its plan.
    const setup = (member: string): Promise<CommandResult> =>
      onHost('setup', ...selectCluster(), '--allow-delete', '--member', member);

    expectResult(
      await setup('etcd'),
      1,
      /does not back up the second etcd on this host, etcd-events.service/,
    );
    expectResult(
      await setup('etcd-events'),
      1,
      /lead to another etcd than etcd-events.service[^]*one etcd per host/,
    );
    expectResult(
      await onHost('recover', '--check', '--member', 'etcd-events'),
      0,
      /ok +etcd .* at revision 1\n/,
    );
    writeFileSync(unitFile, unit.replaceAll(events.endpoint, first.endpoint));
    expectResult(
      await onHost('recover', '--check', '--member', 'etcd-events'),
      1,
      /Another etcd than the member events answers/,
    );
  });
});
