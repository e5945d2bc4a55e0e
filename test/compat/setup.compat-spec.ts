import { hash } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  copyFileSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import { findCommands } from '@etcd-kloset/cli/testing';
import { buildS3Policy } from '@etcd-kloset/storage/s3-access';
import {
  describeWith,
  reserveFreePorts,
  MinioServer,
  type Reaper,
  requireEtcd,
  requireMinio,
  run,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { clockAheadEnvironment } from '../e2e/support/clock-ahead.ts';
import { type CommandResult, PROGRAM, runCommand, runJson, startCommand } from '../e2e/support/command.ts';
import { eventually } from '../e2e/support/eventually.ts';
import { installFakeSsh } from '../e2e/support/hosts/fake-ssh.ts';
import { installFakeSystemd } from '../e2e/support/hosts/fake-systemd.ts';
import { SimulatedHost } from '../e2e/support/hosts/simulated-host.ts';
import { startSingleHost } from '../e2e/support/hosts/single-host.ts';
import { WebhookReceiver } from '../e2e/support/services/webhook-receiver.ts';
import { expectTranscript } from '../e2e/support/transcript.ts';

const folder = temporaryFolder();
const ALL = ['--ssh', 'cp1,cp2,cp3', '--host-root', '.'];

await describeWith(Promise.all([requireEtcd(), requireMinio()]), 'setup --ssh', ([tools, minioProgram]) => {
  let reaper: Reaper;
  let minio: MinioServer;
  let receiver: WebhookReceiver;
  let hosts: [SimulatedHost, SimulatedHost, SimulatedHost];
  let writes: NodeJS.Timeout;
  const ssh = { ...installFakeSsh(folder), AWS_EC2_METADATA_DISABLED: 'true' };
  const setup = (...words: string[]): Promise<CommandResult> =>
    runCommand(['setup', ...ALL, ...words], { ...ssh, ...minio.credentials }, folder);
  const readFile = ({ root }: SimulatedHost, file: string): string =>
    readFileSync(path.join(root, file), 'utf8');
  const onHost = ({ root }: SimulatedHost): Record<string, string> => ({
    ETCD_KLOSET_HOST_CONFIG: path.join(root, 'etc/etcd-kloset'),
    ETCD_KLOSET_ATTACH_ROOT: root,
    AWS_EC2_METADATA_DISABLED: 'true',
  });
  const systemctl = ({ root }: SimulatedHost, ...words: string[]): Promise<unknown> =>
    run(path.join(root, 'bin/systemctl'), words);
  const listBodies = (route: string): string[] =>
    receiver.receivedAt(route).map(({ body }) => body.toString());
  const countSnapshots = async (): Promise<number> =>
    (await runJson<unknown[]>(['snapshots'], onHost(hosts[1]))).length;

  /** Creates a user with the policy that `setup` prints. @returns its key, as the AWS console's CSV file */
  async function addHostUser(name: string, deletes: boolean): Promise<string> {
    const keys = await minio.addUser(
      name,
      buildS3Policy(minio.url('locked', 'prod'), { locks: true, deletes }),
    );
    const text = `\ufeffAccess key ID,Secret access key\r\n${name},${keys.AWS_SECRET_ACCESS_KEY}\r\n`;
    writeFileSync(path.join(folder, name), text, { mode: 0o600 });
    return name;
  }

  function saveKey(name: string, variables: Readonly<Record<string, string>>): string {
    const lines = Object.entries(variables).map((pair) => `${pair.join('=')}\n`);
    writeFileSync(path.join(folder, name), lines.join(''), { mode: 0o600 });
    return name;
  }

  function watchFollowers(): void {
    for (const file of globSync(`${folder}/cp*/run/*.pid`))
      reaper.killOnExit(Number(readFileSync(file, 'utf8')));
  }

  beforeAll(async () => {
    reaper = startReaper(folder);
    [minio, receiver] = await Promise.all([
      MinioServer.start(minioProgram),
      WebhookReceiver.start(() => ({ status: 200 })),
    ]);
    await Promise.all([minio.makeBucket('plain'), minio.makeBucket('locked', { objectLock: true })]);
    const ports = await reserveFreePorts(6);
    const members = [0, 1, 2].map((at) => ({
      name: `cp${at + 1}`,
      clientPort: ports[2 * at]!,
      peerPort: ports[2 * at + 1]!,
    }));
    const peers = members.map(({ name, peerPort }) => `${name}=http://127.0.0.1:${peerPort}`).join(',');
    hosts = members.map(
      (member) =>
        new SimulatedHost('kubeadm', path.join(folder, member.name), member, peers, { tools, reaper }),
    ) as typeof hosts;
    for (const { root } of hosts) installFakeSystemd(root);
    await hosts[1].put('/marker', 'first');
    // Like Kubernetes, the cluster is never idle.
    writes = setInterval(() => void hosts[1].put('/tick', '').catch(() => undefined), 1000);
  });
  afterEach(watchFollowers);
  afterAll(async () => {
    clearInterval(writes);
    for (const host of hosts) await systemctl(host, 'stop', 'etcd-follow.service');
    await Promise.all([minio.stop(), receiver.stop(), ...hosts.map((host) => host.remove())]);
    reaper.cancelCleanup();
  });

  it("does not give the hosts this machine's access key, and says how to create theirs", async () => {
    const { code, stderr } = await setup('--store', minio.url('locked', 'prod'), '--yes');
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/create-access-key[^]*--host-credentials FILE[^]*arn:aws:s3:::locked\/prod/),
    ]);
    expect(globSync(['identity.txt', 'cp*/etc/etcd-kloset'], { cwd: folder })).toEqual([]);
  });

  it('gives the hosts no credentials that can delete unlocked backups, and prints the policy that they need', async () => {
    const words = ['--host-credentials', saveKey('root.env', minio.credentials), '--yes'];
    const { code, stderr } = await setup('--store', minio.url('plain', 'prod'), ...words);
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/not immutable[^]*--allow-delete[^]*arn:aws:s3:::plain\/prod/),
    ]);
    expect(globSync(['identity.txt', 'cp*/etc/etcd-kloset'], { cwd: folder })).toEqual([]);
  });

  it('needs the same consent for credentials that only the hosts can test', async () => {
    const { AWS_ACCESS_KEY_ID: AccessKeyId, AWS_SECRET_ACCESS_KEY: SecretAccessKey } = minio.credentials;
    writeFileSync(`${folder}/key.json`, JSON.stringify({ Version: 1, AccessKeyId, SecretAccessKey }));
    writeFileSync(`${folder}/process`, `[default]\ncredential_process = cat ${folder}/key.json\n`);
    const { code, stderr } = await setup(
      '--store',
      minio.url('plain', 'role'),
      '--host-credentials',
      'process',
      '--yes',
    );
    expect([code, stderr]).toEqual([1, expect.stringMatching(/testing the new settings[^]*--allow-delete/)]);
    expect(globSync('cp*/etc/etcd-kloset', { cwd: folder })).toEqual([]);
    rmSync(`${folder}/identity.txt`);
  });

  it('prints the policy without credentials', async () => {
    const store = minio.url('locked', 'prod');
    const { code, stdout, stderr } = await runCommand(['setup', '--print-policy', '--store', store], {
      ...ssh,
      HOME: folder,
    });
    expect([code, stderr]).toEqual([0, expect.stringContaining('assumes that the bucket has Object Lock')]);
    expect(JSON.parse(stdout)).toEqual(buildS3Policy(store, { locks: true, deletes: true }));
  });

  it('does not take a denied request for a bucket without Object Lock, and neither does init', async () => {
    const keys = await minio.addUser('narrow', {
      Version: '2012-10-17',
      Statement: [
        {
          Effect: 'Allow',
          Action: ['s3:ListBucket', 's3:GetObject', 's3:PutObject'],
          Resource: 'arn:aws:s3:::locked*',
        },
      ],
    });
    const store = minio.url('locked', 'narrow');
    const { code, stderr } = await runCommand(
      ['setup', ...ALL, '--store', store, '--yes'],
      { ...ssh, ...keys },
      folder,
    );
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(
        /lifecycle rules cannot be read[^]*unknown whether the bucket has Object Lock[^]*s3:GetBucketObjectLockConfiguration/,
      ),
    ]);
    expect(
      await runJson(['init', store, '--generate-identity', `${folder}/narrow.txt`], { ...ssh, ...keys }),
    ).toMatchObject({ locks: { enabled: null, versioned: null, enforced: null } });
  });

  it('refuses an old systemd', async () => {
    const file = path.join(hosts[1].root, 'run/systemd/version');
    writeFileSync(file, '239');
    const { code, stderr } = await setup('--store', minio.url('locked', 'prod'), '--yes');
    rmSync(file);
    expect([code, stderr]).toEqual([1, expect.stringContaining('cp2 has systemd 239')]);
  });

  it('protects three hosts with one snapshot and one follower, and adopts the installation of one', async () => {
    const store = minio.url('locked', 'prod');
    const slack = {
      name: 'slack',
      format: 'slack',
      url: `http://127.0.0.1:${receiver.port}/slack`,
      allowPrivate: true,
    };
    writeFileSync(path.join(folder, 'notify.yaml'), JSON.stringify({ webhooks: [slack] }));
    const ownLines = '# By hand\nETCD_KLOSET_LABEL=site=a\n';
    mkdirSync(path.join(hosts[2].root, 'etc/etcd-kloset'));
    writeFileSync(
      path.join(hosts[2].root, 'etc/etcd-kloset/backup.env'),
      `${ownLines}ETCD_KLOSET_STORE=${store}\n`,
    );
    const { code, stdout, stderr } = await setup(
      ...[
        '--store',
        store,
        '--host-credentials',
        await addHostUser('hosts', true),
        '--notify',
        'notify.yaml',
      ],
      ...['--heartbeat', `http://127.0.0.1:${receiver.port}/ping`, '--yes'],
    );
    expect({ code, stdout, stderr }).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(
        /ok +restore[^]*ok +protection +Object Lock in compliance mode/,
      ) as string,
      stderr: expect.stringMatching(/cp3 .*adopt its installation/) as string,
    });
    expect(await countSnapshots()).toBe(1);
    const roles = hosts.map((host) => readFile(host, 'run/etcd-follow.service.log').split('\n')[0]!).sort();
    expect(roles.join('\n')).toMatch(/^(cp\d) is the active host.*\nstanding by for \1\nstanding by for \1$/);
    expect(globSync('cp*/var/lib/etcd-kloset/program', { cwd: folder })).toEqual([]);
    expect(['/slack', '/ping/log', '/ping'].map((route) => listBodies(route).length)).toEqual([3, 3, 1]);
    expect(readFile(hosts[2], 'etc/etcd-kloset/backup.env')).toContain(ownLines);
    for (const host of hosts)
      expect(readFile(host, 'etc/etcd-kloset/backup.env')).not.toContain('ETCD_KLOSET_FULL_EVERY');
    const sheet = readFileSync(path.join(folder, 'recovery-sheet-prod.txt'), 'utf8');
    expect(sheet).toContain('recover --ssh cp1,cp2,cp3');
    expect(/etcd-kloset setup .*/.exec(sheet)![0]).not.toMatch(/--keep|--interval|lock=/);
    for (const [name, output] of Object.entries({ plan: stderr, result: stdout, sheet })) {
      expectTranscript('docs/getting-started.md', name, output, {
        [decodeURIComponent(store)]: 's3://etcd-backups/prod?region=eu-central-1',
        [folder]: '/home/ann',
        'hosts holds': 'hosts.json holds',
        '--host-credentials hosts': '--host-credentials hosts.json',
      });
    }
    expect(readFile(hosts[0], 'etc/etcd-kloset/keeper.key')).toContain('cluster "prod" only');
    const ownerKey = /^AGE-SECRET.*/m.exec(readFileSync(path.join(folder, 'identity.txt'), 'utf8'))![0];
    for (const file of globSync(`${folder}/cp*/etc/etcd-kloset/*`))
      expect(readFileSync(file, 'utf8')).not.toContain(ownerKey);
  });

  it('keeps the test object of a join, which other hosts may be reading at the same time', async () => {
    const results = await Promise.all(
      hosts.map((host) => startCommand(['run-unit', 'test-join'], onHost(host)).result),
    );
    expect(results.map(({ code }) => code)).toEqual([0, 0, 0]);
    expect(await minio.request('GET', '/locked/prod/.setup-probe/unlocked')).toBe('probe\n');
  });

  it("gives the hosts the pinned Node, and not the workstation's own", async () => {
    const ownNode = path.join(folder, 'node');
    copyFileSync(process.execPath, ownNode);
    appendFileSync(ownNode, 'another build');
    const { stdout, stderr } = await run(ownNode, [PROGRAM, 'setup', ...ALL, '--check'], { env: ssh });
    expect(stdout + stderr).not.toContain('another version than this machine');
  });

  describe('leaves every host as it was', () => {
    const readInstallations = (): string[] =>
      globSync(
        'cp*/{{etc/etcd-kloset,etc/systemd/system,opt/etcd-kloset}/{*,.*},opt/etcd-kloset/lib/etcd-kloset.js,run/{*.enabled,etcd-kloset-trial}}',
        { cwd: folder },
      )
        .sort()
        .map((name) => {
          const file = path.join(folder, name);
          return statSync(file).isFile() ? `${name} ${hash('sha256', readFileSync(file))}` : name;
        });
    const hook = path.join(folder, 'cp3/run/etcd-backup.service.before');
    const CHANGE = ['--host-credentials', 'others', '--yes'];
    let before: string[];

    beforeAll(async () => {
      await addHostUser('others', false);
      writeFileSync(path.join(folder, 'half'), '[hosts]\naws_access_key_id = id\n');
      writeFileSync(path.join(folder, 'empty'), '');
      appendFileSync(
        path.join(hosts[0].root, 'opt/etcd-kloset/lib/etcd-kloset.js'),
        '\n// an earlier version\n',
      );
      await systemctl(hosts[0], 'disable', 'etcd-kloset-maintenance.timer');
      before = readInstallations();
    });
    afterEach(() => rmSync(hook, { force: true }));

    it.each([
      ['half', 2, /secret access key is missing/],
      ['empty', 1, /test on cp1 failed[^]*No host was changed/],
    ])('if the credentials file is %s, and the hosts have no role', async (file, exitCode, message) => {
      const { code, stderr } = await setup('--host-credentials', file, '--yes');
      expect([code, stderr]).toEqual([exitCode, expect.stringMatching(message)]);
      expect(readInstallations()).toEqual(before);
    });

    it('if a new channel fails', async () => {
      const wrong = await WebhookReceiver.start(() => ({ status: 404 }));
      const { code, stderr } = await setup('--heartbeat', `http://127.0.0.1:${wrong.port}/typo`, '--yes');
      await wrong.stop();
      expect([code, stderr]).toEqual([1, expect.stringMatching(/answered 404[^]*No host was changed/)]);
      expect(readInstallations()).toEqual(before);
    });

    it("if the last host's unit fails", async () => {
      writeFileSync(hook, 'exit 1');
      const { code, stdout } = await setup(...CHANGE);
      expect([code, stdout]).toEqual([1, expect.stringMatching(/FAILED +backup[^]*was rolled back/)]);
      expect(readInstallations()).toEqual(before);
    });

    it.each(['SIGINT', 'SIGKILL'] as const)('after %s', async (signal) => {
      const command = startCommand(['setup', ...ALL, ...CHANGE], { ...ssh, ...minio.credentials }, folder);
      let during: string | undefined;
      command.process.stderr!.on('data', (text: Buffer | string) => {
        if (!String(text).includes('restoring the backup')) return;
        during = readFile(hosts[0], 'etc/etcd-kloset/aws');
        command.process.kill(signal);
      });
      await command.result;
      expect(during).toContain('others');
      // This run waits for the hosts' locks, which the agents hold until they have rolled back.
      expect((await setup()).stderr).toContain('the plan was not confirmed');
      expect(readInstallations()).toEqual(before);
      expect(await runJson(['backup'], onHost(hosts[0]))).toMatchObject({ proof: 'proven' });
    });
  });

  it('replaces the credentials, and takes retention from hosts that can no longer delete', async () => {
    const writerKey = readFile(hosts[0], 'etc/etcd-kloset/writer.key');
    const { code, stdout, stderr } = await setup(
      '--host-credentials',
      await addHostUser('appenders', false),
      '--yes',
    );
    expect({ code, stdout, stderr }).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/sent a test to slack and heartbeat[^]*setup --retention-only/) as string,
    });
    expect(readFile(hosts[0], 'etc/etcd-kloset/aws')).toContain('appenders');
    expect(readFile(hosts[0], 'etc/etcd-kloset/writer.key')).toBe(writerKey);
    expect(globSync(`${folder}/cp*/etc/etcd-kloset/keeper.key`)).toEqual([]);
    expect(await setup('--check')).toMatchObject({ code: 0 });

    const machine = path.join(folder, 'machine');
    for (const name of ['bin', 'etc/systemd/system', 'usr/local/bin'])
      mkdirSync(path.join(machine, name), { recursive: true });
    installFakeSystemd(machine);
    const command = findCommands(stdout).find(({ words }) => words.includes('--retention-only'))!;
    const words = [
      ...command.words.map((word) => word.replace('MACHINE', 'machine').replace('ACCESS_KEY_FILE', 'hosts')),
      '--host-root',
      '.',
      '--yes',
    ];
    expect(await runCommand(words, { ...ssh, ...minio.credentials }, folder)).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(
        /lock extension, retention and the check of the store succeeded/,
      ) as string,
    });
  });

  it.each(['--remove --yes', '--check', '--write-join-file trial.json'])(
    'refuses %s for the hosts of another cluster',
    async (words) => {
      const { code, stderr } = await setup('--cluster', 'trial', ...words.split(' '));
      expect([code, stderr]).toEqual([1, expect.stringContaining('cp1 has the cluster prod, not trial')]);
      expect(globSync(['cp*/etc/etcd-kloset/writer.key', 'trial.json'], { cwd: folder })).toHaveLength(3);
    },
  );

  describe('with a join file', () => {
    const join = (file: string): Promise<CommandResult> =>
      runCommand(
        ['setup', '--join', path.join(folder, file), '--host-root', hosts[2].root],
        hosts[2].environment,
        hosts[2].root,
      );
    const removeFromHost = (): Promise<CommandResult> =>
      runCommand(['setup', '--ssh', 'cp3', '--host-root', '.', '--remove', '--yes'], ssh, folder);
    const joinWithChange = (change: (text: string) => string): Promise<CommandResult> => {
      writeFileSync(`${folder}/changed.json`, change(readFileSync(`${folder}/join.json`, 'utf8')), {
        mode: 0o600,
      });
      return join('changed.json');
    };
    const withOutage = async (): Promise<(text: string) => string> => {
      const [closedPort] = await reserveFreePorts(1);
      return (text) => text.replace(/(endpoint=[^&]*?(?::|%3A))\d+/, `$1${closedPort!}`);
    };

    it('writes a private file, and replaces no other', async () => {
      expect(await setup('--write-join-file', 'identity.txt')).toMatchObject({ code: 2 });
      expect(await setup('--write-join-file', 'join.json')).toMatchObject({ code: 0 });
      expect(statSync(`${folder}/join.json`).mode & 0o777).toBe(0o600);
      expect(await removeFromHost()).toMatchObject({ code: 0 });
    });

    it('leaves no program on a removed host that the command still names', async () => {
      expect(await setup('--write-join-file', 'join.json')).toMatchObject({ code: 0 });
      expect(globSync('cp3/var/lib/etcd-kloset/program', { cwd: folder })).toEqual([]);
    });

    it.each<[string, (text: string) => string, RegExp]>([
      ['is truncated', (text) => text.slice(0, 200), /not a complete join file/],
      ['names a path', (text) => text.replace('"aws"', '"store-/../../aws"'), /not a complete join file/],
      ['lacks the writer key', (text) => text.replace(/"writer.key".*/, ''), /not a complete join file/],
      ['has revoked credentials', (text) => text.replace('appenders', 'revoked'), /No host was changed/],
    ])('installs nothing if the file %s', async (_fault, change, message) => {
      const { code, stderr } = await joinWithChange(change);
      expect([code === 0, stderr]).toEqual([false, expect.stringMatching(message)]);
      expect(globSync('cp3/etc/etcd-kloset', { cwd: folder })).toEqual([]);
    });

    it('refuses a file of another store than --store-id', async () => {
      const { code, stderr } = await setup('--join', 'join.json', '--store-id', '0'.repeat(32));
      expect([code, stderr]).toEqual([1, expect.stringContaining('the join file has the store id')]);
    });

    it('refuses a host of another etcd cluster', async () => {
      const other = await startSingleHost(path.join(folder, 'other'), tools);
      const words = ['setup', '--join', `${folder}/join.json`, '--host-root', other.host.root];
      const { code, stderr } = await runCommand(words, other.host.environment).finally(other.stop);
      expect([code, stderr]).toEqual([1, expect.stringContaining('belongs to another etcd cluster')]);
    });

    it('installs a new host during an outage of the store, and fails', async () => {
      const { code, stdout } = await joinWithChange(await withOutage());
      expect([code, stdout]).toEqual([1, expect.stringMatching(/FAILED +store[^]*The units are installed/)]);
    });

    it('blames a channel that is down, and not the store', async () => {
      const [closedPort] = await reserveFreePorts(1);
      const { code, stdout } = await joinWithChange((text) =>
        text.replace(`:${receiver.port}/ping`, `:${closedPort!}/ping`),
      );
      expect([code, stdout]).toEqual([1, expect.stringMatching(/ok +store[^]*FAILED +notify/)]);
    });

    it("installs the same units with the host's own member, also from a file that Windows has saved", async () => {
      expect(await joinWithChange((text) => `\ufeff${text.replaceAll('\n', '\r\n')}`)).toMatchObject({
        code: 0,
      });
      const { code, stdout } = await join('join.json');
      expect(code).toBe(0);
      expectTranscript('docs/hosts.md', 'join', stdout, { [hostname()]: 'cp4' });
      expect(readFile(hosts[2], 'etc/etcd-kloset/backup.env')).toContain(hosts[2].endpoint);
      expect(new Set(hosts.map((host) => readFile(host, 'etc/systemd/system/etcd-backup.timer'))).size).toBe(
        1,
      );
      expect(await runJson(['backup'], onHost(hosts[2]))).toMatchObject({ proof: 'proven' });
    });

    it('waits until a learner is promoted', async () => {
      const changeMember = async (...words: string[]): Promise<string> =>
        (await run(tools.etcdctl, ['--endpoints', hosts[1].endpoint, 'member', ...words])).stdout;
      const [clientPort, peerPort] = (await reserveFreePorts(2)) as [number, number];
      const output = await changeMember(
        'add',
        'cp4',
        '--learner',
        `--peer-urls=http://127.0.0.1:${peerPort}`,
      );
      const [, id, peers] = /Member +(\w+)[^]*INITIAL_CLUSTER="(.*)"/.exec(output)!;
      const member = { name: 'cp4', clientPort, peerPort };
      const flags = ['--initial-cluster-state=existing'];
      const host = new SimulatedHost('kubeadm', `${folder}/learner`, member, peers, { tools, reaper, flags });
      installFakeSystemd(host.root);
      const words = ['setup', '--host-root', host.root];
      try {
        await host.withClient((client) => client.status());
        const command = startCommand([...words, '--join', `${folder}/join.json`], host.environment);
        expect(String(await once(command.process.stderr!, 'data'))).toMatch(
          /waiting for etcd: .* is a learner/,
        );
        await eventually('the promotion', 60_000, () =>
          changeMember('promote', id!).then(() => undefined, String),
        );
        expect(await command.result).toMatchObject({ code: 0 });
      } finally {
        await runCommand([...words, '--remove', '--yes'], host.environment);
        await changeMember('remove', id!).finally(() => host.remove());
      }
    });
  });

  it('continues on another host after one is lost', async () => {
    process.kill(Number(readFile(hosts[0], 'run/etcd-follow.service.pid')), 'SIGKILL');
    await hosts[0].switchOff();
    for (const host of hosts) await systemctl(host, 'stop', 'etcd-follow.service');
    await hosts[1].put('/marker', 'after the loss');
    // For this standby host, the next segment of cp1 is overdue.
    const follower = startCommand(['run-unit', 'follow'], {
      ...onHost(hosts[1]),
      ...clockAheadEnvironment(180_000),
    });
    const words = [
      'get',
      'latest',
      '/marker',
      '--time',
      'now',
      '--key-command',
      `cat ${folder}/identity.txt`,
    ];
    await eventually('the marker in the change log', 120_000, async () => {
      const { stdout, stderr } = await runCommand(words, onHost(hosts[2]));
      return stdout.startsWith('after the loss') ? undefined : stderr;
    }).finally(() => follower.process.kill());
    expect((await follower.result).stderr).toMatch(/cp2 is the active host.*\nresuming/);
    expect(await runJson(['backup'], onHost(hosts[2]))).toMatchObject({ cluster: 'prod', proof: 'proven' });
  });

  it('writes the join file from another host if the first has no etcd', async () => {
    const { code, stdout } = await setup('--write-join-file', 'join.json', '--json');
    expect([code, JSON.parse(stdout)]).toEqual([0, { joinFile: 'join.json', host: 'cp2' }]);
  });

  it('sends one notification from all hosts when the backups have stopped, and fails the check', async () => {
    const [before, failedPings] = [listBodies('/slack').length, listBodies('/ping/fail').length];
    for (const host of hosts.slice(1)) {
      const environment = { ...onHost(host), STATE_DIRECTORY: host.root, ETCD_KLOSET_MAX_AGE: '1ms' };
      expect(await runCommand(['run-unit', 'status'], environment)).toMatchObject({ code: 0 });
    }
    expect(listBodies('/slack').slice(before)).toEqual([expect.stringContaining('RPO missed')]);
    expect(listBodies('/ping/fail')).toHaveLength(failedPings + 2);
    expect(await setup('--check')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/FAILED +hosts +cp1[^]*cp2: etcd-follow.service is not active/) as string,
    });
  });

  it('removes the installation and keeps the store, which survives the deletion of every object', async () => {
    expect(await setup('--remove', '--yes')).toMatchObject({ code: 0 });
    expect(
      globSync(
        'cp*/{etc/etcd-kloset,etc/systemd/system/etcd-*,opt/etcd-kloset,var/lib/etcd-kloset,run/*.enabled}',
        {
          cwd: folder,
        },
      ),
    ).toEqual([]);

    const listing = await minio.request('GET', '/locked?list-type=2&prefix=prod/');
    const keys = Array.from(listing.matchAll(/<Key>(.*?)<\/Key>/g), ([, key]) => key!);
    const owner = [
      '--store',
      minio.url('locked', 'prod'),
      '--cluster',
      'prod',
      '--key-file',
      `${folder}/identity.txt`,
    ];
    const restore = ['restore', 'latest', '--output', `${folder}/newest.db`];
    const newestSegment = keys.findLast((key) => key.startsWith('prod/followed/'))!;
    await minio.request('DELETE', `/locked/${newestSegment}`);
    expect((await runCommand([...restore, ...owner], minio.credentials)).stderr).toContain(
      `the backups were tampered with: ${newestSegment.replace('prod/', '')} was deleted`,
    );

    for (const key of keys) await minio.request('DELETE', `/locked/${key}`);
    await runCommand(['check', '--undelete', ...owner], minio.credentials);
    expect(await runCommand(['check', ...owner], minio.credentials)).toMatchObject({ code: 0 });
    expect(await minio.request('GET', '/locked?list-type=2&prefix=prod/')).toContain(newestSegment);
    expect(await runCommand(['get', 'latest', '/marker', ...owner], minio.credentials)).toMatchObject({
      code: 0,
      stdout: 'after the loss',
    });
  });

  it('adds a cluster to a shared store with only a writer key and the policy for that cluster', async () => {
    const store = ['--store', minio.url('locked', 'fleet')];
    const owner = [...store, '--key-file', `${folder}/fleet.txt`];
    await runJson(['init', ...store, '--generate-identity', `${folder}/fleet.txt`], minio.credentials);
    await runJson(['keys', 'writer', ...owner, '--output', `${folder}/fleet.key`], minio.credentials);
    await runJson(
      ['backup', ...owner, '--cluster', 'first', '--endpoints', hosts[1].endpoint],
      minio.credentials,
    );
    const words = ['setup', ...store, '--cluster', 'edge', '--key-file', `${folder}/fleet.key`];
    const keys = await minio.addUser('edge', await runJson<object>([...words, '--print-policy'], ssh));
    const target = [
      '--ssh',
      'cp3',
      '--host-root',
      '.',
      '--host-credentials',
      saveKey('edge.env', keys),
      '--yes',
    ];
    const { code, stdout, stderr } = await runCommand([...words, ...target], { ...ssh, ...keys }, folder);
    expect([code, stderr + stdout]).toEqual([0, expect.stringMatching(/ok +isolation[^]*edge is backed up/)]);
    expectTranscript('docs/stores/shared.md', 'setup', stdout, { 'cluster edge': 'cluster edge-1' });
    expect(readFile(hosts[2], 'etc/etcd-kloset/writer.key')).toContain('cluster "edge" only');
    // This machine has the hosts' access key, which an earlier release would have copied without being asked to.
    const writeJoinFile = (): Promise<CommandResult> =>
      runCommand(
        ['setup', ...target.slice(0, 4), '--write-join-file', 'edge.json'],
        { ...ssh, ...keys },
        folder,
      );
    expect(await writeJoinFile()).toMatchObject({ code: 0 });
    const settings = readFile(hosts[2], 'etc/etcd-kloset/setup.json').replace(
      '"hasChosenCredentials": true,',
      '',
    );
    writeFileSync(path.join(hosts[2].root, 'etc/etcd-kloset/setup.json'), settings);
    expect((await writeJoinFile()).stderr).toContain("cp3 has a copy of this machine's credentials");
    expect(globSync(`${folder}/cp3/etc/etcd-kloset/keeper.key`)).toEqual([]);
  });

  it('sets up the local host with a folder store, if the operator lets it delete', async () => {
    const words = [
      'setup',
      '--host-root',
      hosts[1].root,
      '--store',
      `${folder}/local`,
      '--allow-delete',
      '--yes',
    ];
    const setUpLocally = (...given: string[]): Promise<CommandResult> =>
      runCommand(given, hosts[1].environment, folder);
    expect(await setUpLocally(...words, '--keep-daily', '365', '--interval', '10s')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(
        /nobody is notified[^]*not immutable[^]*The cluster local is backed up/,
      ) as string,
    });
    // A host that has lost its settings returns to the stored policy.
    expect(await setUpLocally(...words.slice(0, 3), '--remove', '--yes')).toMatchObject({ code: 0 });
    expect((await setUpLocally(...words.slice(0, -1), '--cluster', 'local')).stderr).toMatch(
      /every 10s[^]*forget --keep-daily 365 --prune/,
    );
  });
});
