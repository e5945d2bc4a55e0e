/* What a watch does not show: that it has stalled, and that users have changed. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describeWith, requireEtcd, RestoredEtcd, run, TcpProxy } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { BackedUpCluster } from './support/backed-up-cluster.ts';
import { runCommand, startCommand } from './support/command.ts';

await describeWith(requireEtcd('3.5'), 'continuous backup', (tools) => {
  let prod: BackedUpCluster;
  beforeEach(async () => {
    prod = await BackedUpCluster.start();
    await prod.client.put('k', 'first');
    await prod.backUp();
  });
  afterEach(() => prod.stop());

  const follow = (endpoint: string, env: NodeJS.ProcessEnv = {}): void => {
    const store = [
      '--store',
      prod.store.folder,
      '--key-file',
      prod.store.writerKeyFile,
      '--cluster',
      prod.name,
    ];
    prod.follower = startCommand(
      ['follow', ...store, '--interval', '1s', '--endpoints', endpoint, '--only-endpoints'],
      env,
    );
  };
  const putAndWait = async (value: string): Promise<void> => {
    await prod.client.put('k', value);
    await prod.waitUntilStored();
  };

  it('refuses a time in a stall of its network, and prints a working command for each side', async () => {
    const network = await TcpProxy.start(Number(new URL(prod.etcd.endpoints[0]!).port));
    try {
      follow(`127.0.0.1:${network.port}`);
      await putAndWait('before');
      await putAndWait('watched');
      const beforeStall = new Date().toISOString();
      network.interruptNetwork('blackhole');
      await prod.client.put('k', 'in the stall');
      await sleep(5500);
      const time = new Date().toISOString();
      await network.endNetworkInterruption();
      await prod.waitUntilStored();

      const refused = await prod.run('get', 'latest', 'k', '--time', time);
      expect(refused).toMatchObject({ code: 1, stdout: '' });
      const values: string[] = [];
      for (const [, words] of refused.stderr.matchAll(/^ +etcd-kloset (get .*)$/gm))
        values.push((await runCommand(words!.split(' '))).stdout);
      expect(values).toEqual(['watched', 'in the stall']);

      expect(
        await prod.json('restore', 'latest', '--time', beforeStall, '--output', prod.newFile()),
      ).toMatchObject({
        uncertaintySeconds: expect.any(Number) as number,
      });
      expect(await prod.run('diff', 'latest', 'latest', '--time', time)).toMatchObject({
        stdout: expect.stringContaining('k') as string,
        stderr: expect.stringMatching(/warning: the state at .* is not known/) as string,
      });
      await prod.stopFollower();
      expect((await prod.run('restore', 'latest', '--output', prod.newFile())).stderr).toContain(
        'the follower was last seen at',
      );
    } finally {
      await network.close();
    }
  });

  it('fails status while it lacks the credentials to see changes of users', async () => {
    const endpoint = prod.etcd.endpoints[0]!;
    const waitForStatus = (code: number) =>
      pollUntil(async () => (await prod.run('status')).code === code, { intervalMs: 500 });
    follow(endpoint);
    await putAndWait('secret');
    for (const words of ['user add root:pw', 'user grant-role root root', 'auth enable'])
      await prod.etcd.etcdctl(words.split(' '));
    await waitForStatus(1);
    expect((await prod.run('status')).stderr).toContain('cannot back up changes of users');
    expect((await prod.stopFollower())?.stderr).toContain('changes of users and roles may be missing');
    follow(endpoint, { ETCD_KLOSET_USER: 'root', ETCD_KLOSET_PASSWORD: 'pw' });
    await waitForStatus(0);
  });

  it('takes one snapshot for a burst of changed users, and one for a change while it was stopped', async () => {
    const endpoint = prod.etcd.endpoints[0]!;
    const etcdctl = (words: string) => prod.etcd.etcdctl(words.split(' '));
    const countSnapshots = async (): Promise<number> => (await prod.json<unknown[]>('snapshots')).length;
    const waitForSnapshots = (count: number) =>
      pollUntil(async () => (await countSnapshots()) >= count, { intervalMs: 500 });
    follow(endpoint);
    await putAndWait('secret');
    for (const words of [
      'user add root:pw',
      'user grant-role root root',
      'user add ann:pw',
      'role add reader',
    ])
      await etcdctl(words);
    await waitForSnapshots(2);
    await prod.stopFollower();
    expect(await countSnapshots()).toBe(2);

    // Neither change raises etcd's revision.
    await etcdctl('user delete ann');
    await etcdctl('auth enable');
    follow(endpoint, { ETCD_KLOSET_USER: 'root', ETCD_KLOSET_PASSWORD: 'pw' });
    await waitForSnapshots(3);

    const times = (await prod.json<{ time: string }[]>('snapshots')).map(({ time }) => time).sort();
    for (const point of [[], ['--time', times.at(-1)!]]) {
      const file = prod.newFile();
      await prod.json('restore', 'latest', ...point, '--output', file);
      const restored = await RestoredEtcd.fromFile(tools, file);
      try {
        const ask = (...words: string[]) =>
          run(tools.etcdctl, ['--endpoints', restored.member.address, ...words]);
        await expect(ask('get', 'k')).rejects.toThrow('user name is empty');
        expect((await ask('--user', 'root:pw', 'user', 'list')).stdout).toBe('root\n');
      } finally {
        await restored.stop();
      }
    }
  });
});
