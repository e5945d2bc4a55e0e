import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  checkStore,
  listClusterIds,
  listClusterObjects,
  readRecordWithoutDecrypting,
  type Store,
} from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { describeWith, EtcdCluster, requireEtcd, requireMinio, run, MinioServer } from '@etcd-kloset/testing';
import { buildEarlierRelease, EARLIER_NODE, PREVIOUS_RELEASE } from '../compat/support/earlier-release.ts';
import { runCommand } from '../e2e/support/command.ts';
import { createSeededRandom } from '../e2e/support/random.ts';

/** A round takes about two seconds. */
const ROUNDS = Number(process.env['ETCD_KLOSET_ROUNDS'] ?? 250);
const WORKS = ['backup', 'copy', 'copy', 'tidy', 'tidy', 'check'] as const;
/** The maximum duration of a backup: half of the prune grace period that the workers use. */
const BACKUP_MS = 10_000;

const minio = await requireMinio();

await describeWith(requireEtcd('3.5'), 'concurrent backups, copies, forget, prune and check', () => {
  const chance = createSeededRandom(Number(process.env['ETCD_KLOSET_SEED'] ?? 1));
  let folder: string;
  /**
   * The folder of the bundled worker. Unbundled, the short-lived workers would spend most of their time
   * starting.
   */
  let programs: string;
  let etcd: EtcdCluster;
  let server: MinioServer;
  let addresses: [string, string];
  let env: NodeJS.ProcessEnv;
  let release: string | undefined;
  /** The ids of the acknowledged snapshots in each store. */
  const acknowledged = [new Set<string>(), new Set<string>()] as const;
  const running = new Set<ChildProcess>();
  const failures: string[] = [];
  /** The number of objects that prune has deleted. */
  let freed = 0;

  beforeAll(async () => {
    release = await buildEarlierRelease(PREVIOUS_RELEASE);
    // Build inside the repository, so that the bundle can resolve its native dependency.
    programs = await mkdtemp(path.resolve('.cache/life-'));
    await run(process.execPath, ['apps/cli/build.ts', programs, 'life=test/chaos/support/life-main.ts']);
    folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-life-'));
    etcd = await EtcdCluster.start();
    server = await MinioServer.start(minio);
    await server.makeBucket('copies');
    addresses = [path.join(folder, 'store'), server.url('copies', 'etcd')];
    // Use an identity file, because deriving a key from a passphrase takes a second and the workers are
    // short-lived.
    const identity = path.join(folder, 'identity');
    env = { ...server.credentials, AWS_REGION: 'us-east-1', ETCD_KLOSET_KEY_FILE: identity };
    Object.assign(process.env, env);
    const made = await runCommand(['init', addresses[0], '--generate-identity', identity], env);
    expect([made.code, made.stderr]).toEqual([0, expect.any(String)]);
    const like = await runCommand(['init', addresses[1], '--copy-keys-from', addresses[0]], env);
    expect([like.code, like.stderr]).toEqual([0, expect.any(String)]);
  });
  afterAll(async () => {
    for (const child of running) child.kill('SIGKILL');
    await etcd.stop();
    await server.stop();
    await rm(folder, { recursive: true, force: true });
    await rm(programs, { recursive: true, force: true });
  });

  function start(
    words: readonly string[],
    onLine: (line: string) => void,
    node = process.execPath,
  ): ChildProcess {
    const child = spawn(node, words, {
      env: { PATH: process.env['PATH'], HOME: folder, XDG_STATE_HOME: path.join(folder, 'state'), ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    running.add(child);
    let stderr = '';
    child.stderr.on('data', (text: Buffer) => (stderr += text.toString()));
    createInterface(child.stdout).on('line', onLine);
    child.on('close', (code) => {
      running.delete(child);
      if (code !== null && code !== 0) failures.push(`${words[1]!} ended with ${code}: ${stderr}`);
    });
    return child;
  }

  function startWorker(work: string): ChildProcess {
    const words = [
      path.join(programs, 'life.js'),
      work,
      ...addresses,
      env['ETCD_KLOSET_KEY_FILE']!,
      etcd.endpoints[0]!,
    ];
    return start(words, (line) => {
      const [store, id] = line.split(' ') as [string, string];
      if (store === 'freed') freed += Number(id);
      else acknowledged[Number(store) as 0 | 1].add(id);
    });
  }

  /**
   * Runs a backup with the previous release. That release does not know the shortened grace period, so it is
   * killed at the time limit.
   */
  async function backUpWithPreviousRelease(): Promise<void> {
    const words = [
      ...[
        path.join(release!, 'apps/cli/src/main.ts'),
        'backup',
        '--store',
        addresses[0],
        '--cluster',
        'prod',
      ],
      ...['--endpoints', etcd.endpoints[0]!, '--json'],
    ];
    const acknowledge = (line: string): void => {
      acknowledged[0].add((JSON.parse(line) as { snapshot: string }).snapshot);
    };
    const child = start(words, acknowledge, EARLIER_NODE);
    const late = setTimeout(() => child.kill('SIGKILL'), BACKUP_MS);
    await new Promise((resolve) => child.once('close', resolve));
    clearTimeout(late);
  }

  /**
   * Asserts that every acknowledged snapshot still in a store has all its objects. Returns how many it
   * checked.
   */
  async function expectSnapshotsComplete(): Promise<number> {
    let whole = 0;
    for (const [at, address] of addresses.entries()) {
      const storage = await openStorage(address);
      const store: Store = { storage, id: '', created: '' };
      for (const id of await listClusterIds(store)) {
        const cluster = { store, id };
        const listing = await listClusterObjects(cluster);
        for (const snapshot of listing.snapshots.filter((each) => acknowledged[at as 0 | 1].has(each))) {
          const { neededObjects } = await readRecordWithoutDecrypting(cluster, snapshot);
          const missing = neededObjects.filter(
            ({ kind, digest, size }) => listing[kind === 'chunk' ? 'chunks' : 'tables'].get(digest) !== size,
          );
          expect({ address, snapshot, missing }).toEqual({ address, snapshot, missing: [] });
          whole++;
        }
      }
      await storage.close();
    }
    return whole;
  }

  it(
    `lose no object that a committed snapshot needs, in ${ROUNDS} rounds of kills and pauses`,
    async () => {
      const client = await etcd.createClient();
      const workers = WORKS.map((work) => ({ work, child: startWorker(work) }));
      let before: Promise<void> = Promise.resolve();
      let most = 0;
      for (let round = 0; round < ROUNDS; round++) {
        for (let key = 0; key < 20; key++) {
          await client.put(
            `/k/${Math.floor(chance.next() * 200)}`,
            `${round} ${String(chance.next()).repeat(50)}`,
          );
        }
        if (release !== undefined && round % 20 === 0) before = before.then(backUpWithPreviousRelease);
        await sleep(chance.between(300, 4000));
        const victim = chance.pick(workers);
        if (chance.chance(0.1)) {
          // Pause the worker for longer than a backup may take.
          victim.child.kill('SIGSTOP');
          const { child } = victim;
          setTimeout(() => child.kill('SIGCONT'), BACKUP_MS * 1.2);
        } else {
          victim.child.kill('SIGKILL');
          victim.child = startWorker(victim.work);
        }
        if (round % 25 === 24 || round === ROUNDS - 1) {
          await before;
          for (const { child } of workers) child.kill('SIGKILL');
          while (running.size > 0) await sleep(50);
          expect(failures).toEqual([]);
          most = Math.max(most, await expectSnapshotsComplete());
          for (const worker of workers) worker.child = startWorker(worker.work);
        }
      }
      expect(most).toBeGreaterThan(1);
      expect(freed).toBeGreaterThan(ROUNDS / 5);
      expect(acknowledged[0].size).toBeGreaterThan(ROUNDS / 20);
      for (const { child } of workers) child.kill('SIGKILL');
      const storage = await openStorage(addresses[0]);
      const { problems } = await checkStore({ storage });
      await storage.close();
      expect(problems.filter(({ neededBy }) => neededBy.some((id) => acknowledged[0].has(id)))).toEqual([]);
    },
    4 * 60 * 60_000,
  );
});
