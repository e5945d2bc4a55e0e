import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { type CommandResult, runCommand, type RunningCommand, startCommand } from './support/command.ts';
import { makeTestStore, type TestStore } from './support/test-store.ts';
import { expectTranscript } from './support/transcript.ts';

interface Status {
  readonly problems: readonly { code: string; cause: string; remedy: string }[];
  readonly clusters: readonly { followed: { revision: number } | null }[];
}

const keysIn = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`);

await describeWith(requireEtcd(), 'the message about a mass deletion', (tools) => {
  let at: TestStore;
  let etcd: EtcdCluster;
  let client: Awaited<ReturnType<EtcdCluster['createClient']>>;
  let follower: RunningCommand | undefined;
  let environment: NodeJS.ProcessEnv;
  let location: string[];

  beforeEach(async () => {
    [at, etcd] = await Promise.all([makeTestStore(), EtcdCluster.start()]);
    client = await etcd.createClient();
    const [key, store] = [path.join(at.folder, 'owner.key'), path.join(at.folder, 'my backups')];
    expect(await runCommand(['init', '--store', store, '--generate-identity', key])).toMatchObject({
      code: 0,
    });
    environment = { ETCD_KLOSET_KEY_FILE: key, ETCD_KLOSET_ENDPOINTS: etcd.endpoints.join(',') };
    location = ['--store', store, '--cluster', 'prod'];
  });
  afterEach(async () => {
    follower?.process.kill('SIGKILL');
    await follower?.result;
    await Promise.all([etcd.stop(), at.remove()]);
  });

  const run = (...words: string[]): Promise<CommandResult> =>
    runCommand([...words, ...location], environment);
  const put = (keys: readonly string[]) => client.txn(keys.map((key) => ({ key, value: key })));
  const dump = () => etcd.etcdctl(['get', '--prefix', '']);

  async function follow(): Promise<void> {
    expect(await run('backup')).toMatchObject({ code: 0 });
    follower = startCommand(['follow', '--interval', '1s', ...location], environment);
  }

  /** Waits until every write is stored. */
  async function listDeletions(...options: string[]): Promise<Status['problems']> {
    const revision = Number((await client.hashKV()).revision);
    const readStatus = async () => JSON.parse((await run('status', '--json', ...options)).stdout) as Status;
    while ((await readStatus()).clusters[0]!.followed?.revision !== revision) await sleep(300);
    // The last run may have searched for deletions just before the segment arrived.
    return (await readStatus()).problems.filter(({ code }) => code === 'etcd.mass-deletion');
  }

  /** Runs a command of a message with the words that a shell makes of it. */
  async function runPrinted(remedy: string, index: number, ...more: string[]): Promise<CommandResult> {
    const line = [...remedy.matchAll(/^ {2}etcd-kloset (.*)$/gm)][index]![1]!;
    const words = execFileSync('sh', ['-c', `printf '%s\\n' ${line}`], { encoding: 'utf8' }).split('\n');
    return runCommand([...words.slice(0, -1), ...more], environment, at.folder);
  }

  it('restores only a deleted prefix, which closes the problem', async () => {
    await put([...keysIn('/apisix/routes/', 40), ...keysIn('/app/', 80)]);
    await follow();
    await put(keysIn('/tokens/', 24));
    await etcd.etcdctl(['del', '--prefix', '/tokens/']);
    expect(await listDeletions()).toEqual([]);

    await etcd.etcdctl(['del', '--prefix', '/apisix/']);
    await client.put('/app/0', 'written later');
    const { cause, remedy } = (await listDeletions())[0]!;
    expect(cause).toBe('40 keys under /apisix/ were deleted after revision 4.');
    expect(remedy).not.toMatch(/kubectl|namespace|object/);
    expect(await listDeletions('--ignore-prefix', '/api*/')).toEqual([]);
    expect(await run('status', '--ignore-prefix', '/apisix')).toMatchObject({ code: 2 });

    const examples = { [pathToFileURL(location[1]!).href]: 'file:///srv/backups' };
    expectTranscript('docs/mass-deletions.md', 'message', `${cause}\n${remedy}`, examples);
    const { code, stdout, stderr } = await runPrinted(remedy, 0, '--yes');
    expect(code).toBe(0);
    expectTranscript('docs/mass-deletions.md', 'write-back', stderr + stdout, examples);
    expect((await client.range('/', { rangeEnd: '0' })).count).toBe(120);
    expect(JSON.stringify(await dump())).toContain('written later');
    expect(await listDeletions()).toEqual([]);
  });

  it('stays open while the keys exist again with other values, until a write-back overwrites them', async () => {
    const routes = keysIn('/apisix/routes/', 40);
    await put([...routes, ...keysIn('/app/', 80)]);
    await follow();
    await etcd.etcdctl(['del', '--prefix', '/apisix/']);
    await client.txn(routes.map((key, index) => ({ key, value: index < 5 ? key : '' })));
    const { remedy } = (await listDeletions())[0]!;
    await runPrinted(remedy, 0, '--yes');
    expect(await listDeletions()).toHaveLength(1);
    expect(await runPrinted(remedy, 0, '--overwrite', '--yes')).toMatchObject({ code: 0 });
    expect(await listDeletions()).toEqual([]);
  });

  it('stays open while a deleted key with a live lease is skipped', async () => {
    await put([...keysIn('/apisix/routes/', 40), ...keysIn('/app/', 80)]);
    await client.put('/apisix/routes/registered', 'node', await client.grantLease(3600));
    await follow();
    await etcd.etcdctl(['del', '--prefix', '/apisix/']);
    const { remedy } = (await listDeletions())[0]!;
    expect(await runPrinted(remedy, 0, '--yes')).toMatchObject({
      code: 5,
      stderr: expect.stringContaining('add --with-leases') as string,
    });
    expect(await listDeletions()).toHaveLength(1);
    expect(await runPrinted(remedy, 0, '--with-leases', '--yes')).toMatchObject({ code: 0 });
    expect(await listDeletions()).toEqual([]);
  });

  it('closes the problem without a follower, but only once one write-back has restored every key', async () => {
    await put([...keysIn('/apisix/routes/', 40), ...keysIn('/app/', 80)]);
    await follow();
    await etcd.etcdctl(['del', '--prefix', '/apisix/']);
    const { remedy } = (await listDeletions())[0]!;
    follower!.process.kill('SIGKILL');
    await follower!.result;
    const isOpen = async (): Promise<boolean> =>
      (await run('status', '--json')).stdout.includes('etcd.mass-deletion');

    const some = await run(
      'write-back',
      'latest',
      '/apisix/routes/1',
      '--prefix',
      '--revision',
      '2',
      '--yes',
    );
    expect([some.code, await isOpen()]).toEqual([0, true]);
    await etcd.etcdctl(['del', '--prefix', '/apisix/']);
    const all = await runPrinted(remedy, 0, '--yes');
    expect([all.code, await isOpen()]).toEqual([0, false]);
  });

  it('restores all six keys of an etcd that was never compacted, also after a backup of the empty etcd', async () => {
    const keys = [...keysIn('/service/pg/', 5), 'flag'];
    for (let round = 0; round < 100; round++) await put(keys);
    const before = await dump();
    await follow();
    await etcd.etcdctl(['del', '--prefix', '']);
    const { cause, remedy } = (await listDeletions())[0]!;
    expect(cause).toContain('lost most of its keys. 6 keys were deleted');
    await run('backup');
    expect(await runPrinted(remedy, 0, '--yes')).toMatchObject({ code: 0 });
    expect(await dump()).toEqual(before);
    expect(await listDeletions()).toEqual([]);
  });

  it.each([
    ['with continuous backup', true],
    ['between two snapshots', false],
  ])('closes a deletion %s once etcd runs on a restore from before it', async (_, isFollowed) => {
    await put(keysIn('/apisix/routes/', 60));
    const { snapshot: before } = JSON.parse((await run('backup', '--json')).stdout) as { snapshot: string };
    if (isFollowed) await follow();
    await etcd.etcdctl(['del', '--prefix', '/apisix/']);
    if (isFollowed) await listDeletions();
    follower?.process.kill('SIGTERM');
    await follower?.result;
    await run('backup');
    const [member] = etcd.members;
    const listCodes = async (): Promise<string[]> =>
      (JSON.parse((await run('status', '--json')).stdout) as Status).problems.map(({ code }) => code);
    const restoreAndBackUp = async (snapshot: string): Promise<void> => {
      await member!.stop();
      await member!.removeData();
      const target = ['--data-dir', member!.dataDir, '--etcdutl', tools.etcdutl!];
      expect(await run('restore', snapshot, ...target)).toMatchObject({ code: 0 });
      expect(await listCodes()).toContain('etcd.mass-deletion');
      await member!.start();
      expect(await run('backup')).toMatchObject({ code: 0 });
    };

    await restoreAndBackUp('latest');
    expect(await listCodes()).toContain('etcd.mass-deletion');
    await restoreAndBackUp(before);
    expect(await listCodes()).toEqual([]);
  });

  it('offers to revert a deleted namespace, and acknowledges the deletion', async () => {
    await put(keysIn('/app/', 10));
    for (const name of ['shop', 'blog']) {
      await client.put(
        `/registry/namespaces/${name}`,
        JSON.stringify({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } }),
      );
      await client.put(
        `/registry/configmaps/${name}/web`,
        JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'web', namespace: name } }),
      );
    }
    await follow();
    await client.txn([{ delete: '/registry/configmaps/shop/web' }, { delete: '/registry/namespaces/shop' }]);
    const { remedy } = (await listDeletions())[0]!;
    expect((await run('status')).stderr).toContain(remedy.replace(/\n */g, '\n  '));
    expect(remedy).toMatch(/^ {2}etcd-kloset revert 'deletion\/\S+' --store /m);
    // The command is complete, and only lacks a cluster. test/compat runs it against one.
    expect(await runPrinted(remedy, 0, '--kubeconfig', path.join(at.folder, 'none'))).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/kubeconfig .* does not exist/) as string,
    });
    expect((await run('revert')).stdout).toMatch(
      / namespace shop deleted, and 1 more\n {2}etcd-kloset revert \d+\.\.\d+ --scope namespace\/shop /,
    );
    expect(await runPrinted(remedy, 1, '--yes')).toMatchObject({ code: 0 });
    expect(await listDeletions()).toEqual([]);
  });
});
