import { once } from 'node:events';
import { globSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { describeWith, requireEtcd, temporaryFolder } from '@etcd-kloset/testing';
import { BackedUpCluster } from './support/backed-up-cluster.ts';
import { runWithClockAhead } from './support/clock-ahead.ts';
import { runCommand } from './support/command.ts';

const DAY_MS = 86_400_000;
const folder = temporaryFolder();
const onHost = { ETCD_KLOSET_HOST_CONFIG: folder, STATE_DIRECTORY: folder };

await describeWith(requireEtcd(), 'the reminder to test a restore', (tools) => {
  let cluster: BackedUpCluster;
  const requests: string[] = [];
  const receiver = createServer((request, response) => {
    void text(request).then((body) => {
      requests.push(`${request.url!} ${body}`);
      response.end();
    });
  });
  const listProblems = async (daysAhead = 0): Promise<string[]> => {
    const { stdout } = await runWithClockAhead(
      daysAhead * DAY_MS,
      ['status', '--json', '--max-age', '100d'],
      onHost,
    );
    return (JSON.parse(stdout) as { problems: { code: string }[] }).problems.map(({ code }) => code);
  };
  /** Only a recent snapshot exists, as under a short retention. */
  const dateFirstBackup = (daysAgo: number): void => {
    const time = new Date(Date.now() - daysAgo * DAY_MS);
    for (const file of globSync(`${cluster.store.folder}/clusters/*/config/*`)) utimesSync(file, time, time);
  };

  beforeAll(async () => {
    cluster = await BackedUpCluster.start();
    await cluster.etcd.etcdctl(['put', 'a', 'b']);
    await cluster.backUp();
    await once(receiver.listen(0, '127.0.0.1'), 'listening');
    const channels = ['slack', 'heartbeat'].map((format) => ({
      name: format,
      format,
      allowPrivate: true,
      timeout: 60_000,
      source: 'test',
      secrets: {
        url: `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/${format}`,
        signingSecrets: [],
        headers: {},
      },
    }));
    writeFileSync(
      path.join(folder, 'setup.json'),
      JSON.stringify({ role: 'member', name: 'cp1', retention: [], channels }),
    );
    writeFileSync(
      path.join(folder, 'backup.env'),
      `ETCD_KLOSET_STORE=${cluster.store.folder}\nETCD_KLOSET_CLUSTER=prod\nETCD_KLOSET_WRITER_KEY_FILE=${cluster.store.writerKeyFile}\n`,
    );
  });
  afterAll(async () => {
    receiver.close();
    await cluster.stop();
  });

  it('begins 90 days after the first backup, as a warning that names the commands', async () => {
    dateFirstBackup(89);
    expect(await listProblems()).toEqual([]);
    dateFirstBackup(91);
    expect(await runCommand(['status', '--quiet'], onHost)).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/No drill.*etcd-kloset drill.*recover --rehearse/) as string,
    });
  });

  it('reaches the channels, and leaves the heartbeat up', async () => {
    const words = [
      'run-unit',
      'status',
      '--store',
      cluster.store.folder,
      '--cluster',
      'prod',
      '--endpoints',
      cluster.etcd.endpoints.join(),
      '--key-file',
      cluster.store.writerKeyFile,
    ];
    expect(await runCommand(words, onHost)).toMatchObject({ code: 0 });
    expect(requests.toSorted()).toEqual([
      expect.stringMatching(/^\/heartbeat .*recover --rehearse/),
      expect.stringMatching(/^\/slack .*recover --rehearse/),
    ]);
  });

  it('is recorded as an incident by the unit', async () => {
    expect(await cluster.json('audit')).toMatchObject({
      clusters: [{ incidents: [{ code: 'drill.overdue', endedAt: null }] }],
    });
  });

  it('is readable over ssh with --compact, which a host suggests, while a pipe keeps its columns', async () => {
    const underSudo = { ...onHost, SUDO_USER: 'admin' };
    expect(await runCommand(['status'], underSudo)).toMatchObject({
      stdout: expect.stringMatching(
        /^CLUSTER +HEALTH +NEWEST VERIFIED +TIME +AGE +STATE +NEWEST +PROOF +LAST DRILL\n/,
      ) as string,
      stderr: expect.stringContaining('--compact') as string,
    });
    const { stdout, stderr } = await runCommand(['status', '--compact'], underSudo);
    expect(stdout).toMatch(/^CLUSTER +HEALTH +NEWEST VERIFIED +AGE +LAST DRILL\nprod .{1,90}\n$/);
    expect(stderr).toMatch(/WARNING: Drill overdue.*\nNext:/s);
  });

  it("is cleared for another 90 days by the message's command, as printed, on the workstation", async () => {
    const workstation = {
      XDG_STATE_HOME: path.join(folder, 'workstation'),
      ETCD_KLOSET_ETCD: tools.etcd,
      ETCD_KLOSET_ETCDUTL: tools.etcdutl!,
    };
    const { folder: store, identityFile } = cluster.store;
    await runCommand(
      ['clusters', 'add', '--store', store, '--cluster', 'prod', '--key-file', identityFile],
      workstation,
    );
    const printed = /`etcd-kloset (drill[^`]*)`/.exec(
      requests.find((each) => each.startsWith('/slack'))!,
    )![1]!;
    expect(await runCommand(printed.split(' '), workstation)).toMatchObject({ code: 0 });
    expect(await listProblems(89)).toEqual([]);
    expect(await listProblems(91)).toEqual(['drill.overdue']);
  });

  it('does not apply to a host that was configured by hand', async () => {
    rmSync(path.join(folder, 'setup.json'));
    expect(await listProblems(91)).toEqual([]);
  });
});
