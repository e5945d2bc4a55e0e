import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { runWithClockAhead } from './support/clock-ahead.ts';
import { runJson } from './support/command.ts';

const runAfter = (seconds: number, words: readonly string[], env?: NodeJS.ProcessEnv) =>
  runWithClockAhead(seconds * 1000, words, env);

interface Restored {
  readonly otherMembers: readonly { readonly command: string }[];
}

await describeWith(requireEtcd('3.5'), 'restore --data-dir', (tools) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-leases-'));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  const at = (name: string): string => path.join(folder, name);
  const owner = ['--store', at('store'), '--key-file', at('me.key'), '--cluster', 'prod'];
  const restore = (dataDir: string): string[] => [
    'restore',
    'latest',
    ...owner,
    '--data-dir',
    dataDir,
    '--etcdutl',
    tools.etcdutl!,
  ];
  const initialCluster = 'm1=http://127.0.0.1:11,m2=http://127.0.0.1:12';
  const restoreMember = (dataDir: string, name: string, ...more: string[]): string[] => [
    ...restore(at(dataDir)),
    ...['--name', name, '--initial-cluster', initialCluster, ...more],
  ];
  const listKeys = (dataDir: string): string[] => {
    const database = readFileSync(at(`${dataDir}/member/snap/db`));
    return ['/short-lock', '/long-lock', '/config'].filter((key) => database.includes(key));
  };
  /** Runs a printed command, whose words need no quotes here. */
  const runPrinted = (command: string, seconds: number) =>
    runAfter(seconds, command.split(' ').slice(1), { ETCD_KLOSET_ETCDUTL: tools.etcdutl! });

  beforeAll(async () => {
    const cluster = await EtcdCluster.start();
    try {
      const client = await cluster.createClient();
      await client.put('/short-lock', 'held', await client.grantLease(500));
      await client.put('/long-lock', 'held', await client.grantLease(5000));
      await client.put('/config', 'value');
      const source = ['--endpoints', cluster.endpoints.join()];
      await runJson(['init', at('store'), '--generate-identity', at('me.key')]);
      await runJson(['backup', ...owner, ...source]);
    } finally {
      await cluster.stop();
    }
  });

  it('bumps the revision of any cluster and ends expired leases, unless the options say otherwise', async () => {
    const { stdout, stderr } = await runAfter(1000, [...restore(at('ended')), '--json']);
    expect(JSON.parse(stdout)).toMatchObject({ bumpRevision: 1_000_000_000, warnings: [] });
    expect(stderr).toContain('which removes 1 key ("/short-lock")');
    expect(listKeys('ended')).toEqual(['/long-lock', '/config']);
    const exact = [...restore(at('exact')), '--keep-leases', '--bump-revision', '0', '--json'];
    expect(JSON.parse((await runAfter(1000, exact)).stdout)).toMatchObject({ bumpRevision: 0 });
    expect(listKeys('exact')).toEqual(['/short-lock', '/long-lock', '/config']);
  });

  it('gives a member the same keys if a lease expires before its command is run', async () => {
    const first = await runAfter(1000, restoreMember('timely', 'm1', '--json'));
    const { command } = (JSON.parse(first.stdout) as Restored).otherMembers[0]!;
    const late = command.replace(at('timely'), at('late'));
    expect(await runPrinted(late, 10_000)).toMatchObject({ code: 0 });
    expect(listKeys('timely')).toEqual(['/long-lock', '/config']);
    expect(listKeys('late')).toEqual(listKeys('timely'));
    expect(await runPrinted(`${late} --keep-leases`, 10_000)).toMatchObject({ code: 2 });
  });

  it("accepts the user's own token only if the result cannot change with time", async () => {
    const token = ['--initial-cluster-token', 'own'];
    expect(await runAfter(10_000, restoreMember('own', 'm1', ...token))).toMatchObject({ code: 0 });
    expect(listKeys('own')).toEqual(['/config']);
    const refused = await runAfter(1000, restoreMember('early', 'm1', ...token));
    expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('"/long-lock"') as string });
    const command = /On this member: (.*)/.exec(refused.stderr)![1]!;
    expect(await runPrinted(command, 10_000)).toMatchObject({ code: 0 });
    expect(listKeys('early')).toEqual(['/long-lock', '/config']);
  });
});
