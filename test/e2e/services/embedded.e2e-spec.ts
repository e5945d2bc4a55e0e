import { once } from 'node:events';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { bodyOf } from '@etcd-kloset/client';
import {
  describeWith,
  EtcdCluster,
  reserveFreePorts,
  requireEtcd,
  requireRedis,
  RestoredEtcd,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { runJson } from '../support/command.ts';
import {
  type ApiAddress,
  backupThroughApi,
  callApi,
  clientOf,
  getJson,
} from '../support/services/api-calls.ts';

const folder = temporaryFolder();

await describeWith(requireEtcd('3.5'), 'the all-in-one process with its embedded Redis', (tools) => {
  let etcd: EtcdCluster;
  let port: number;
  let running: ChildProcess | undefined;
  let output = '';
  const reaper = startReaper('');
  const state = (name = ''): string => path.join(folder, 'etcd-kloset-data', name);

  /** Starts the process as `npm start` does, in the test's temporary folder. */
  async function start(...options: readonly string[]): Promise<ApiAddress> {
    output = '';
    const child = spawn(
      process.execPath,
      [
        path.resolve('apps/embedded/dist/main.js'),
        ...['--listen', `127.0.0.1:${port}`, '--cluster', 'mine'],
        ...['--endpoints', etcd.endpoints.join(), ...options],
      ],
      {
        cwd: folder,
        env: {
          PATH: process.env['PATH'],
          HOME: process.env['HOME'],
          NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
          ETCD_KLOSET_REDIS_SERVER: await requireRedis(),
          ETCD_KLOSET_OPS_PORT: '0',
        },
        stdio: ['ignore', 'ignore', 'pipe'],
      },
    );
    running = child;
    reaper.killOnExit(child.pid!);
    child.stderr.setEncoding('utf8').on('data', (piece: string) => (output += piece));
    while (!output.includes('etcd-kloset is running')) {
      // Wait for stderr to close rather than for the exit code, because the last output can arrive later.
      if (child.stderr.closed) throw new Error(`The process exited: ${output}`);
      await sleep(20);
    }
    return {
      apiUrl: /API +(\S+)\/v1/.exec(output)![1]!,
      apiKey: readFileSync(state('api-key'), 'utf8').trim(),
    };
  }
  async function end(signal: NodeJS.Signals): Promise<number | null> {
    const exit = once(running!, 'exit') as Promise<[number | null]>;
    running!.kill(signal);
    const [code] = await exit;
    reaper.unregisterProcess(running!.pid!);
    running = undefined;
    return code;
  }
  const redisPid = (): number =>
    (JSON.parse(readFileSync(state('redis.json'), 'utf8')) as { process: { pid: number } }).process.pid;
  const isAlive = (pid: number): boolean => existsSync(`/proc/${pid}`);

  beforeAll(async () => {
    [port] = (await reserveFreePorts(1)) as [number];
    etcd = await EtcdCluster.start();
    const client = await etcd.createClient();
    await client.txn(
      Array.from({ length: 100 }, (_, i) => ({
        key: `/registry/configmaps/default/c-${i}`,
        value: `value ${i}`,
      })),
    );
  });
  afterAll(async () => {
    if (running !== undefined) await end('SIGKILL');
    reaper.cancelCleanup();
    await etcd.stop();
  });

  it('backs up a cluster and serves the snapshot to a client that has only the URL and the API key', async () => {
    const api = await start();
    expect(output).toContain(api.apiKey);
    expect(output).toContain('KEEP A COPY OF IT');
    for (const name of ['api-key', 'identity.txt', 'writer.key']) {
      expect(statSync(state(name)).mode & 0o777).toBe(0o600);
    }
    const { items } = await bodyOf(clientOf(api).GET('/v1/clusters'));
    expect(items.map(({ name }) => name)).toEqual(['mine']);
    const { proof, revision } = await backupThroughApi(api, 'mine');
    expect(proof).toBe('proven');

    const file = path.join(folder, 'snapshot.db');
    const download = await callApi(api, 'GET', '/v1/snapshots/latest/download?cluster=mine');
    await writeFile(file, Buffer.from(await download.arrayBuffer()));
    const restored = await RestoredEtcd.fromFile(tools, file);
    const live = await (await etcd.createClient()).hashKV(BigInt(revision));
    expect((await restored.client.hashKV(BigInt(revision))).hash).toBe(live.hash);
    await restored.stop();
  });

  it('pins snapshots, prunes its store, and explains what retention keeps', async () => {
    const api: ApiAddress = {
      apiUrl: `http://127.0.0.1:${port}`,
      apiKey: readFileSync(state('api-key'), 'utf8').trim(),
    };
    const pin = await callApi(api, 'POST', '/v1/snapshots/latest/pin?cluster=mine', { body: {} });
    expect(await pin.json()).toEqual({ state: 'done' });
    const { items } = await getJson<{ items: unknown }>(api, '/v1/clusters/mine/retention');
    expect(items).toMatchObject([{ keep: true, reasons: expect.arrayContaining(['pinned']) as unknown }]);

    await callApi(api, 'POST', '/v1/stores/local/maintenance/prune');
    let prune: { state: string; last?: object };
    do {
      await sleep(50);
      ({ prune } = await getJson<{ prune: typeof prune }>(api, '/v1/stores/local/maintenance'));
    } while (prune.state !== 'idle');
    expect(prune.last).toMatchObject({ forgotten: 0, removed: 0, stopped: [] });
  });

  it('responds to the tour in docs/reference/api.md as documented', async () => {
    const [, tour = ''] = /## A tour[\s\S]*?```sh\n([\s\S]*?)```/.exec(
      readFileSync('docs/reference/api.md', 'utf8'),
    )!;
    const script = tour.replace('127.0.0.1:8080', `127.0.0.1:${port}`);
    const { stdout } = await promisify(execFile)('bash', ['-euo', 'pipefail', '-c', script], { cwd: folder });
    const answers = stdout
      .replaceAll(/\}\s*\{/g, '}\n{')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as unknown);
    expect(answers).toMatchObject([
      { key: { role: 'admin' } },
      { reachable: true, quorum: true, members: [{ status: { leads: true } }] },
      { joined: false, job: { cluster: 'mine', labels: { why: 'tour' } } },
      { items: [{ cluster: 'mine', labels: { why: 'tour' } }] },
      { cluster: 'mine', labels: { why: 'tour' } },
      { keys: 100 },
      { name: 'prod-1', origin: 'store', version: 1 },
      { items: [{ cluster: 'prod-1', jitterSeconds: 600, paused: false }] },
      { cluster: 'prod-1', paused: true, nextRuns: [] },
      { name: 'local', state: 'reachable' },
    ]);
    expect(statSync(path.join(folder, 'snapshot.db')).size).toBeGreaterThan(16_384);
  });

  it('leaves no Redis running when it is killed, and keeps its state after a restart', async () => {
    const pid = redisPid();
    await end('SIGKILL');
    while (isAlive(pid)) await sleep(20);
    const api = await start();
    // The API key is printed only on the first start.
    expect(output).not.toContain(api.apiKey);
    const jobs = await bodyOf(clientOf(api).GET('/v1/jobs'));
    expect(jobs.items).toMatchObject([{ state: 'committed' }, { state: 'committed' }]);
    expect(await backupThroughApi(api, 'mine')).toMatchObject({ proof: 'proven', rows: { new: 0 } });
    const store = ['--store', state('store'), '--key-file', state('identity.txt')];
    expect(await runJson(['check', '--read-data', ...store])).toMatchObject({ sound: true, snapshots: 3 });
  });

  it('refuses a second instance on the same folder, and shuts down cleanly together with Redis', async () => {
    const first = running!;
    const own = output;
    await expect(start()).rejects.toThrow(/is in use by another etcd-kloset, process \d+/);
    running = first;
    output = own;
    const pid = redisPid();
    expect(await end('SIGINT')).toBe(0);
    expect(isAlive(pid)).toBe(false);
    for (const left of ['lock', 'redis.json']) expect(existsSync(state(left))).toBe(false);
  });
});
