import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeWith, type EtcdClient, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { runAndMeasure } from '../bench/measured-run.ts';
import { PROGRAM, runCommand, runJson, startCommand } from '../e2e/support/command.ts';
import { MIB } from '../e2e/support/peak-memory.ts';

const KEYS = 100_000;
const IN_ONE = 125;
const ROUNDS = 3;
/** A backup of this cluster takes 230 MiB, and `write-back` keeps a few hundred bytes per key. */
const MOST = 380 * MIB;
const TENANT = '/tenant-a/';

const keyFor = (at: number): string => `${TENANT}${String(at).padStart(7, '0')}`;

await describeWith(requireEtcd('3.5'), 'a tenant of 100,000 keys', () => {
  let folder: string;
  let cluster: EtcdCluster;
  let client: EtcdClient;
  let env: NodeJS.ProcessEnv;
  /** The revision before the bad writes. */
  let revision: bigint;
  let source: string;

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-tenant-'));
    cluster = await EtcdCluster.start();
    client = await cluster.createClient();
    const [store, identity] = [path.join(folder, 'store'), path.join(folder, 'identity')];
    env = {
      ETCD_KLOSET_STORE: store,
      ETCD_KLOSET_KEY_FILE: identity,
      ETCD_KLOSET_CLUSTER: 'shared',
      ETCDCTL_ENDPOINTS: cluster.endpoints.join(','),
    };
    expect((await runCommand(['init', store, '--generate-identity', identity])).code).toBe(0);
    await putAll('good');
    ({ revision } = await client.range(TENANT));
    await spoil();
    ({ snapshot: source } = await runJson<{ snapshot: string }>(['backup'], env));
  }, 300_000);
  afterAll(async () => {
    await cluster.stop();
    await rm(folder, { recursive: true, force: true });
  });

  async function putAll(value: string): Promise<void> {
    for (let at = 0; at < KEYS; at += IN_ONE) {
      const keys = Array.from({ length: IN_ONE }, (_, i) => keyFor(at + i));
      await client.txn(keys.map((key) => ({ key, value: `${value} ${key} ${'x'.repeat(200)}` })));
    }
  }
  async function spoil(): Promise<void> {
    await putAll('bad');
    await client.delete(keyFor(KEYS / 2));
    await client.delete(keyFor(KEYS * 0.7), keyFor(KEYS * 0.8));
    await client.put(`${TENANT}other`, 'bad');
  }
  async function keysAt(at?: bigint): Promise<Map<string, string>> {
    const found = new Map<string, string>();
    for (let from = TENANT; ;) {
      const { kvs } = await client.range(from, { rangeEnd: '/tenant-a0', revision: at, limit: 10_000 });
      for (const { key, value } of kvs) found.set(String(key), String(value));
      if (kvs.length < 10_000) return found;
      from = `${String(kvs.at(-1)!.key)}\0`;
    }
  }
  const words = (): string[] => [
    ...['write-back', source, '--prefix', TENANT, '--revision', `${revision}`],
    ...['--overwrite', '--delete-extra', '--yes'],
  ];

  it('is restored in place by write-back with bounded memory', async () => {
    const { peakRss, ms } = await runAndMeasure(process.execPath, [PROGRAM, ...words()], env);
    process.stderr.write(`${Math.round(peakRss / MIB)} MiB, ${Math.round(ms / 1000)} s\n`);
    expect(await keysAt()).toEqual(await keysAt(revision));
    expect(peakRss).toBeLessThan(MOST);
  }, 300_000);

  it(`is restored by a write-back that is killed ${ROUNDS} times, and writes by other clients are kept`, async () => {
    await spoil();
    const expected = await keysAt(revision);
    ({ snapshot: source } = await runJson<{ snapshot: string }>(['backup'], env));
    let resumeOption: string[] = [];
    const revisionNow = async (): Promise<bigint> =>
      (await client.range(TENANT, { countOnly: true })).revision;
    for (let round = 0; round < ROUNDS; round++) {
      const before = await revisionNow();
      const running = startCommand([...words(), ...resumeOption], env);
      while ((await revisionNow()) === before) await sleep(5);
      await sleep(Math.random() * 500);
      running.process.kill('SIGKILL');
      expect((await running.result).code).toBe(undefined);
      if (resumeOption.length === 0) {
        const { stderr } = await runCommand([...words(), '--dry-run'], env);
        resumeOption = /--resume \S+/.exec(stderr)![0].split(' ');
      }
      const key = keyFor(Math.floor(Math.random() * KEYS));
      await client.put(key, 'theirs');
      expected.set(key, 'theirs');
    }
    const { code, stdout } = await runCommand([...words(), ...resumeOption], env);
    expect([code, stdout]).toEqual([5, expect.stringContaining('changed by another client') as string]);
    expect(await keysAt()).toEqual(expected);
  }, 600_000);
});
