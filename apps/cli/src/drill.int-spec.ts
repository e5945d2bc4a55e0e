import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeWith, EtcdCluster, provideTool, requireEtcd, run } from '@etcd-kloset/testing';
import { buildProgram, type Program } from './testing/program.ts';

const tools = Promise.all([requireEtcd(), provideTool('promtool')]);

await describeWith(tools, 'drill', ([etcd, { programs }]) => {
  let program: Program;
  let folder: string;
  let owner: string[];
  /** The options for a second store. */
  let other: string[];
  const at = (name: string): string => path.join(folder, name);

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-drill-spec-'));
    mkdirSync(at('temporary'));
    const [built, cluster] = await Promise.all([buildProgram(), EtcdCluster.start()]);
    program = built;
    try {
      await program.runAndParseJson(['init', at('store'), '--generate-identity', at('me.key')]);
      owner = ['--store', at('store'), '--key-file', at('me.key')];
      await cluster.etcdctl(['put', 'app/a', '1']);
      for (const name of ['one', 'two']) {
        const [endpoint] = cluster.endpoints as [string];
        await program.runAndParseJson(['backup', ...owner, '--cluster', name, '--endpoints', endpoint]);
      }
      const [endpoint] = cluster.endpoints as [string];
      await program.runAndParseJson(['init', at('other'), '--generate-identity', at('other.key')]);
      other = ['--store', at('other'), '--key-file', at('other.key')];
      await program.runAndParseJson(['backup', ...other, '--cluster', 'mixed', '--endpoints', endpoint]);
      await cluster.etcdctl(['del', '', '--from-key']);
      await program.runAndParseJson(['backup', ...other, '--cluster', 'emptied', '--endpoints', endpoint]);
    } finally {
      await cluster.stop();
    }
  });
  afterAll(() => {
    program.removeTemporaryBuild();
    rmSync(folder, { recursive: true, force: true });
  });

  const drill = (...more: string[]): string[] => drillIn(owner, ...more);
  const drillIn = (store: readonly string[], ...more: string[]): string[] => [
    ...['drill', ...store, '--temp-dir', at('temporary'), '--etcd', etcd.etcd, '--etcdutl', etcd.etcdutl!],
    ...more,
  ];

  it('drills every cluster, and `status` shows the result', async () => {
    const status = ['status', ...owner, '--max-age', '1h', '--require-drill', '1d'];
    const before = await program.run([...status, '--json']);
    expect(before).toMatchObject({ code: 1, stderr: expect.stringMatching(/one: No drill/) as string });

    const { ok, drills } = await program.runAndParseJson<{ ok: boolean; drills: object[] }>(drill());
    expect(ok).toBe(true);
    expect(drills).toMatchObject(
      ['one', 'two'].map((cluster) => ({ cluster, passed: true, keys: 1, confirmedBy: 'members' })),
    );
    const after = await program.run([...status, '--textfile', at('kloset.prom')]);
    expect(after).toMatchObject({ code: 0, stderr: '' });
    expect(after.stdout).toMatch(/LAST DRILL\none .* passed /);
    const unfollowed = await program.run([...status, '--max-lag', '1h']);
    expect(unfollowed).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/one: Continuous backup has stored nothing/) as string,
    });
    const late = await program.run([...status, '--warn-age', '0s']);
    expect(late).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/It will be too old at .+Z\./) as string,
    });
    await run(programs['promtool']!, ['check', 'metrics'], { input: readFileSync(at('kloset.prom')) });
  });

  it('reports why a drill failed, with the output of the probe', async () => {
    const ended = await program.run(drill('--cluster', 'one', '--probe', 'echo no pods; false'));
    expect(ended.code).toBe(1);
    expect(ended.stdout).toMatch(/^FAILED: drill of one with [\s\S]*exit code 1[\s\S]* no pods\n/);
  });

  it('warns every time that a cluster is empty', async () => {
    for (const _ of ['the first time', 'and again'])
      expect(await program.run(drillIn(other, '--cluster', 'emptied'))).toMatchObject({
        code: 0,
        stderr: expect.stringContaining('warning: the snapshot has no keys') as string,
      });
  });

  it('refuses an ambiguous cluster name, like all commands that read a snapshot', async () => {
    const cluster = await EtcdCluster.start({ members: 3 });
    let id: string;
    try {
      await cluster.etcdctl(['put', 'app/b', '1']);
      await Promise.all(cluster.members.slice(1).map((member) => member.kill()));
      const words = ['backup', ...other, '--cluster', 'mixed', '--endpoints', cluster.endpoints[0]!];
      const { code, stdout } = await program.run([...words, '--json']);
      expect(code).toBe(3);
      ({ snapshot: id } = JSON.parse(stdout) as { snapshot: string });
    } finally {
      await cluster.stop();
    }
    const mixed = [...other, '--cluster', 'mixed'];
    for (const words of [
      drillIn(other, 'latest', '--cluster', 'mixed'),
      ...[
        ['ls', 'latest'],
        ['get', 'latest', 'app/b'],
        ['find', 'latest', 'app'],
        ['diff', 'latest', 'latest'],
      ],
      ['export', 'latest', '-o', at('exported')],
    ])
      expect(await program.run([...words, ...(words[0] === 'drill' ? [] : mixed)])).toMatchObject({
        code: words[0] === 'diff' ? 2 : 1,
        stderr: expect.stringMatching(
          /mixed may refer to two clusters.*\nName the snapshot that you mean/,
        ) as string,
      });
    for (const words of [['log', 'app/b'], ['restore-points']])
      expect(await program.run([...words, ...mixed])).toMatchObject({
        code: 0,
        stderr: expect.stringContaining('warning: mixed may refer to two clusters') as string,
      });
    // An explicit id is not ambiguous. Only one of three members confirmed this snapshot.
    const { stdout, stderr } = await program.run(drillIn(other, id, '--cluster', 'mixed'));
    expect(stdout).toMatch(/as one member had them; the snapshot is unverified \(.*1 of 3/);
    expect(stderr).toContain('mixed may refer to two clusters');
  });

  it.each(['SIGTERM', 'SIGKILL'] as const)('leaves nothing behind after %s', async (signal) => {
    const reported = at(`processes-${signal}`);
    const listProcesses = 'for each in /proc/[0-9]*; do [ $each/cwd -ef . ] && echo $each/cwd; done';
    const probe = `${listProcesses} > ${reported}.new; mv ${reported}.new ${reported} && sleep 600`;
    const ended = program.run(drill('latest', '--cluster', 'one', '--no-record', '--probe', probe), {
      onStart: (child) => void until(() => existsSync(reported)).then(() => child.kill(signal)),
    });
    expect((await ended).code).toBe(signal === 'SIGTERM' ? 143 : null);
    await until(() => readdirSync(at('temporary')).length === 0);
    // etcd and the probe work in the drill's folder.
    const workingDirectories = readFileSync(reported, 'utf8').trim().split('\n');
    expect(workingDirectories).toHaveLength(2);
    await until(() => !workingDirectories.some(existsSync));
  });
});

async function until(isSo: () => boolean): Promise<void> {
  while (!isSo()) await sleep(20);
}
