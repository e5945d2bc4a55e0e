import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import {
  describeWith,
  type EtcdClient,
  EtcdCluster,
  requireEtcd,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { runCommandLine } from '../run.ts';
import { findCommands } from '../testing/printed-commands.ts';

const folder = temporaryFolder();
const KEYS = ['/app/1', '/app/2', '/app/3', '/app/password'];

await describeWith(requireEtcd(), 'write-back into an etcd with the id of the backed-up cluster', () => {
  let etcd: EtcdCluster;
  let client: EtcdClient;
  let environment: Record<string, string>;
  let snapshot: string;

  /** Asserts the exit code, and returns all output. */
  async function run(code: number, ...words: readonly string[]): Promise<string> {
    const stream = new PassThrough();
    let output = '';
    stream.on('data', (chunk) => (output += String(chunk)));
    const { signal } = new AbortController();
    const actualCode = await runCommandLine(words, { stdout: stream, stderr: stream, environment, signal });
    expect(actualCode === code ? code : `${actualCode}: ${output}`).toBe(code);
    return output;
  }
  const writeBack = (code: number, ...words: string[]): Promise<string> =>
    run(code, 'write-back', snapshot, '/app/', '--overwrite', '--yes', ...words);
  const readPassword = async (): Promise<string | undefined> =>
    (await client.range('/app/password')).kvs[0]?.value.toString();

  async function putAll(keys: readonly string[], value: string): Promise<void> {
    for (const key of keys) await client.put(key, value);
  }

  /** An etcd with the same peer URL has the same cluster id. */
  async function replaceWithTwin(): Promise<void> {
    const member = etcd.members[0]!;
    await member.kill();
    await member.removeData();
    await member.start();
    client = await etcd.createClient();
  }

  async function compact(): Promise<void> {
    await client.compact(await client.put('/app/1', 'newer'), true);
  }

  beforeEach(async () => {
    etcd = await EtcdCluster.start();
    client = await etcd.createClient();
    const home = mkdtempSync(path.join(folder, 'home-'));
    const key = path.join(home, 'key');
    environment = {
      HOME: home,
      ETCD_KLOSET_STORE: path.join(home, 'store'),
      ETCD_KLOSET_KEY_FILE: key,
      ETCD_KLOSET_CLUSTER: 'prod',
      ETCDCTL_ENDPOINTS: etcd.endpoints.join(),
    };
    await run(0, 'init', '--generate-identity', key);
    await putAll(KEYS, 'prod');
    snapshot = /snapshot (\S+) of prod/.exec(await run(0, 'backup'))![1]!;
  });
  afterEach(() => etcd.stop());

  it.each([
    ['has the same keys with another history', ['/other/1', '/other/2', ...KEYS.slice(0, 3)], false],
    ['has only other keys', ['/other/1', '/other/2', '/other/3', '/other/4', '/other/5'], false],
    [
      'created its keys later, and has compacted',
      [...Array<string>(5).fill('/other'), ...KEYS.slice(0, 3)],
      true,
    ],
    ['is empty', [], false],
  ])('is refused if that etcd %s, until the printed command names it', async (_, keys, compacts) => {
    await replaceWithTwin();
    await putAll(keys, 'staging');
    if (compacts) await compact();
    const refusal = await writeBack(1);
    expect(refusal).toContain('it has the same id, but its keys have another history');
    expect(await readPassword()).toBeUndefined();
    expect(JSON.parse(await run(0, 'snapshots', '--json'))).toHaveLength(1);

    const { words } = findCommands(refusal).at(-1)!;
    await run(0, ...words);
    await run(0, ...words);
    expect(await readPassword()).toBe('prod');
  });

  it('needs no option after the application has created all keys again, even once etcd has compacted', async () => {
    await client.delete('/app/', '/app0');
    await putAll(KEYS, 'broken');
    await writeBack(0);
    expect(await readPassword()).toBe('prod');
    await compact();
    await writeBack(0);
  });

  it('is refused under the name of another cluster, until the etcd has been backed up under that name', async () => {
    await client.delete('/app/password');
    expect(await writeBack(1, '--target-cluster', 'staging')).toContain('it is prod, not staging');
    expect(await readPassword()).toBeUndefined();
    await run(0, 'backup', '--cluster', 'staging');
    await writeBack(0, '--target-cluster', 'staging');
    expect(await readPassword()).toBe('prod');
  });

  describe('if the store knows an etcd with an identical history as another cluster', () => {
    let staging: EtcdCluster;
    let stagingClient: EtcdClient;
    const readStagingPassword = async (): Promise<string | undefined> =>
      (await stagingClient.range('/app/password')).kvs[0]?.value.toString();

    beforeEach(async () => {
      staging = await EtcdCluster.start();
      stagingClient = await staging.createClient();
      for (const key of KEYS) await stagingClient.put(key, 'staging');
      await run(0, 'backup', '--cluster', 'staging', '--endpoints', staging.endpoints.join());
    });
    afterEach(() => staging.stop());

    it('writes into it only under that name, which the printed command gives', async () => {
      const endpoints = ['--endpoints', staging.endpoints.join()];
      for (const name of ['prod', 'test'])
        expect(await writeBack(1, ...endpoints, '--target-cluster', name)).toContain(
          `it is staging, not ${name}`,
        );
      const refusal = await writeBack(1, ...endpoints);
      expect(refusal).toContain('it is staging, not prod');
      expect(await readStagingPassword()).toBe('staging');

      await run(0, ...findCommands(refusal).at(-1)!.words);
      expect(await readStagingPassword()).toBe('prod');
    });

    it('does not write into the source under that name', async () => {
      await client.delete('/app/password');
      expect(await writeBack(1, '--target-cluster', 'staging')).toContain('it is prod, not staging');
      expect(await readPassword()).toBeUndefined();
    });
  });

  it('tells two clusters with one id and an identical history apart by their endpoints', async () => {
    await replaceWithTwin();
    await putAll(KEYS, 'staging');
    const endpoints = ['--endpoints', etcd.endpoints.join().replace('127.0.0.1', 'localhost')];
    await run(0, 'backup', '--cluster', 'staging', ...endpoints);
    expect(await writeBack(1, ...endpoints)).toContain('it is staging, not prod');
    expect(await readPassword()).toBe('staging');
    await writeBack(0, ...endpoints, '--target-cluster', 'prod');
  });
});
