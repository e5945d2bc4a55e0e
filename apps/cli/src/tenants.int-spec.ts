import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  describeWith,
  type EtcdClient,
  EtcdCluster,
  requireEtcd,
  RestoredEtcd,
  run,
  TcpProxy,
} from '@etcd-kloset/testing';
import { buildProgram, type Program } from './testing/program.ts';

const KEYS = 20_000;
const A = '/tenant-a/';
/** Shares the prefix `/tenant-a` with tenant A. */
const B = '/tenant-ab/';

const keyFor = (tenant: string, at: number): string => `${tenant}registry/${String(at).padStart(6, '0')}`;

await describeWith(requireEtcd(), 'one tenant of a shared etcd', (tools) => {
  let program: Program;
  let folder: string;
  let cluster: EtcdCluster;
  let etcd: EtcdClient;
  let owner: string[];
  let live: string[];
  /** The revision before tenant A's keys were damaged. */
  let revision: bigint;
  let stopWriting: () => Promise<readonly bigint[]>;

  /** Returns what `etcdctl get --prefix` would print at a revision. */
  async function keysBelow(client: EtcdClient, prefix: string, at?: bigint): Promise<readonly string[]> {
    const { kvs } = await client.range(prefix, { rangeEnd: `${prefix.slice(0, -1)}0`, revision: at });
    return kvs.map(({ key, value }) => `${String(key)} = ${String(value)}`);
  }
  async function putMany(
    tenant: string,
    value: string,
    [from, to]: readonly [number, number],
  ): Promise<void> {
    for (let at = from; at < to; at += 128) {
      const keys = Array.from({ length: Math.min(128, to - at) }, (_, i) => keyFor(tenant, at + i));
      await etcd.txn(keys.map((key) => ({ key, value: `${value} of ${key}` })));
    }
  }
  /** Writes to tenant B continuously. @returns a function that stops and returns the written revisions */
  function keepWriting(): () => Promise<readonly bigint[]> {
    const end = new AbortController();
    const writing = (async () => {
      const written: bigint[] = [];
      for (let at = 0; !end.signal.aborted; at++) {
        written.push(await etcd.put(keyFor(B, at % 50), `write ${at}`));
        await sleep(20);
      }
      return written;
    })();
    return () => {
      end.abort();
      return writing;
    };
  }

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'cli-tenants-'));
    [program, cluster] = await Promise.all([buildProgram(), EtcdCluster.start()]);
    etcd = await cluster.createClient();
    const identity = path.join(folder, 'me.key');
    await program.runAndParseJson(['init', path.join(folder, 'store'), '--generate-identity', identity]);
    owner = ['--store', path.join(folder, 'store'), '--key-file', identity, '--cluster', 'shared'];
    live = [...owner, '--endpoints', cluster.endpoints.join(',')];
    await cluster.etcdctl(['user', 'add', 'tenant-b', '--new-user-password', 'secret of b']);
    stopWriting = keepWriting();
    await putMany(A, 'good', [0, KEYS]);
    ({ revision } = await etcd.range('/'));
    await etcd.delete(keyFor(A, 0), keyFor(A, KEYS / 2));
    await putMany(A, 'bad', [KEYS / 2, KEYS + 500]);
    await program.runAndParseJson(['backup', ...live]);
  });
  afterAll(async () => {
    await stopWriting();
    program.removeTemporaryBuild();
    await cluster.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it('is restored at a revision as a separate cluster', async () => {
    const file = path.join(folder, 'tenant-a.db');
    const wanted = ['latest', '--prefix', A, '--revision', `${revision}`];
    expect(await program.runAndParseJson(['restore', ...wanted, ...owner, '--output', file])).toMatchObject({
      prefix: A,
      keys: KEYS,
      restoredRevision: Number(revision),
    });
    const restored = await RestoredEtcd.fromFile(tools, file);
    try {
      const all = await restored.client.range('\0', { rangeEnd: '\0', countOnly: true });
      expect([all.count, all.revision]).toEqual([KEYS, revision]);
      expect(await keysBelow(restored.client, A)).toEqual(await keysBelow(etcd, A, revision));
      const { stdout } = await run(tools.etcdctl, ['--endpoints', restored.member.address, 'user', 'list']);
      expect(stdout).toBe('');
    } finally {
      await restored.stop();
    }
  });

  it('has its own list of changes in `restore-points`', async () => {
    const [change, ...others] = await program.runAndParseJson<readonly Record<string, unknown>[]>([
      'restore-points',
      A,
      ...owner,
    ]);
    expect(others).toEqual([]);
    expect(change).toMatchObject({ written: 2 * KEYS - KEYS / 2 + 500, deleted: KEYS / 2 });
    const { stdout } = await program.run(['restore-points', A, '--revision', `${revision}`, ...owner]);
    expect(stdout).toContain(` ${A} --revision ${revision} `);
  });

  it('is not confused with a tenant whose name starts the same way', async () => {
    const ls = async (...words: readonly string[]): Promise<readonly string[]> =>
      (
        await program.runAndParseJson<readonly Record<string, string>[]>(['ls', 'latest', ...words, ...owner])
      ).map(({ prefix, key }) => (prefix ?? key)!);
    expect(await ls('--prefix', '/tenant-a')).toEqual([A, B]);
    const own = await ls('/tenant-a');
    expect(own.filter((key) => !key.startsWith(A))).toEqual([]);
    expect(own).toHaveLength(KEYS / 2 + 500);
    const file = path.join(folder, 'none.db');
    expect(await program.run(['restore', 'latest', '/tenant', ...owner, '--output', file])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('no key begins with /tenant/ in snapshot') as string,
    });
  });

  it('is rolled back in place across an interruption, while other tenants write', async () => {
    const past = await keysBelow(etcd, A, revision);
    const all = ['--prefix', A, '--revision', `${revision}`, '--overwrite', '--delete-extra', '--yes'];
    const proxy = await TcpProxy.start(Number(new URL(cluster.endpoints[0]!).port));
    const through = [...owner, '--endpoints', `127.0.0.1:${proxy.port}`, '--only-endpoints'];
    let child: ChildProcess | undefined;
    const ended = program.run(['write-back', 'latest', ...all, ...through], {
      onStart: (started) => (child = started),
      onStderr: (text) => {
        if (text.includes('backing the cluster up')) proxy.setLinkSpeed({ delayMs: 5 });
      },
    });
    // Deleted keys are recreated last.
    const isBegun = async (): Promise<boolean> => (await etcd.range(keyFor(A, 100))).kvs.length > 0;
    while (!(await isBegun())) await sleep(5);
    child!.kill('SIGINT');
    const { code, stderr } = await ended;
    proxy.setLinkSpeed({ delayMs: 0 });
    expect(code).toBe(130);
    expect(await keysBelow(etcd, A)).not.toEqual(past);

    // Change both keys that were already written back and keys that were not.
    const theirs = [keyFor(A, 5), keyFor(A, KEYS - 5), keyFor(A, KEYS + 1000)];
    for (const key of theirs) await etcd.put(key, 'theirs');
    const [, goOn] = /To resume:\n +etcd-kloset (.*)/.exec(stderr)!;
    const { stdout, ...rest } = await program.run(goOn!.split(' '));
    expect(rest.code).toBe(5);
    expect(stdout).toMatch(
      /3 keys skipped, changed by another client in the meantime:\n(  \/tenant-a\/.*\n){3}/,
    );
    await proxy.close();
    const expected = new Map(past.map((line) => [line.split(' = ')[0]!, line]));
    for (const key of theirs) expected.set(key, `${key} = theirs`);
    expect(await keysBelow(etcd, A)).toEqual([...expected.values()]);

    // A new write-back without --resume overwrites those keys too.
    await program.runAndParseJson(['write-back', 'latest', ...all, ...live]);
    expect(await keysBelow(etcd, A)).toEqual(past);
  });

  it('has lost no write of the other tenant', async () => {
    const written = await stopWriting();
    const words = ['watch', '--prefix', B, '--rev', `${written[0]}`, '--endpoints', cluster.endpoints[0]!];
    const watch = spawn(tools.etcdctl, words, { stdio: ['ignore', 'pipe', 'inherit'], timeout: 60_000 });
    const found: string[] = [];
    for await (const line of createInterface({ input: watch.stdout })) {
      if (line.startsWith('DELETE') || line.startsWith('write ')) found.push(line);
      if (found.length >= written.length) watch.kill();
    }
    expect(found).toEqual(written.map((_, at) => `write ${at}`));
    const { revision: last } = await etcd.range(B);
    const { kvs } = await etcd.range(keyFor(B, (written.length - 1) % 50), { revision: last });
    expect(kvs[0]!.modRevision).toBe(written.at(-1));
  });
});
