/**
 * Demonstrates the product on a real etcd: a backup through the services, continuous backup, a destructive mistake, a point-in-time
 * restore, and a comparison with the original. It leaves no files or processes behind.
 *
 *   npm run quickstart
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type EtcdClient,
  EtcdCluster,
  fillEtcdWithKubeObjects,
  requireAnyEtcd,
  requireRedis,
  RestoredEtcd,
  startReaper,
  ToolUnavailableError,
} from '@etcd-kloset/testing';
import { isUpToDate } from './build-freshness.ts';
import { backUpThroughServices, SERVICES_PROGRAM } from './quickstart-services.ts';

const ROOT = path.resolve(import.meta.dirname, '..');
const PROGRAM = path.join(ROOT, 'apps/cli/dist/etcd-kloset.js');
const NEW_KEYS = 100;
const FOLLOWER_TIMEOUT_MS = 120_000;

console.log('Getting etcd and Redis, and building etcd-kloset…');
const tools = await requireAnyEtcd(console.log).catch((error: unknown) => {
  if (!(error instanceof ToolUnavailableError)) throw error;
  console.error(`The quickstart needs etcd 3.4 to 3.7 with its tools on PATH, because ${error.reason}.`);
  process.exit(1);
});
const redisProgram = await requireRedis(console.log).catch((error: unknown) => {
  if (!(error instanceof ToolUnavailableError)) throw error;
  console.log(
    `The services need Redis, which is unavailable because ${error.reason}. The command line will run the same pipeline in one process.`,
  );
  return undefined;
});
if (!isUpToDate(PROGRAM)) runNode([path.join(ROOT, 'apps/cli/build.ts')], { cwd: ROOT });
if (redisProgram !== undefined && !isUpToDate(SERVICES_PROGRAM))
  runNode([path.join(ROOT, 'tools/build-services.ts'), 'embedded'], { cwd: ROOT });

const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-quickstart-'));
// The reaper cleans up even if this process is interrupted.
const reaper = startReaper(folder);
// The user's own settings must not redirect the demo to a real store or cluster.
const inherited = Object.entries(process.env).filter(([name]) => !/^(ETCD_KLOSET|ETCDCTL)_/.test(name));
const env: NodeJS.ProcessEnv = {
  ...Object.fromEntries(inherited),
  XDG_STATE_HOME: path.join(folder, 'state'),
  XDG_CACHE_HOME: path.join(folder, 'cache'),
};

let cluster: EtcdCluster | undefined;
let follower: ChildProcess | undefined;
try {
  printHeading(`1. Start etcd ${tools.version} with the data of a small Kubernetes cluster`);
  cluster = await EtcdCluster.start({ version: tools.minor });
  const client = await cluster.createClient();
  await fillEtcdWithKubeObjects(client, { targetBytes: 8_000_000 });
  console.log(`etcd has ${await countKeys(client)} keys.`);

  printHeading(
    `2. Create an encrypted store, and ${redisProgram === undefined ? 'take a snapshot' : 'request a backup from the services'}`,
  );
  runKloset('init backups --generate-identity owner.key --quiet');
  if (redisProgram !== undefined)
    await backUpThroughServices({ folder, env, endpoints: cluster.endpoints, redisProgram, reaper });
  setVariables({
    ETCD_KLOSET_STORE: 'backups',
    ETCD_KLOSET_CLUSTER: 'demo',
    ETCD_KLOSET_KEY_FILE: 'owner.key',
  });
  setVariables({ ETCDCTL_ENDPOINTS: cluster.endpoints.join(',') });
  if (redisProgram === undefined) console.log(runKloset('backup'));

  printHeading('3. Start continuous backup on the command line, which needs no services');
  follower = startInBackground('follow --interval 1s --hash-interval 10s --quiet');
  let revision = 0n;
  for (let i = 0; i < NEW_KEYS; i++) revision = await client.put(`/shop/orders/${i}`, `order ${i}`);
  const before = await describeState(client);
  console.log(
    `An application writes ${NEW_KEYS} keys that are not in the snapshot. etcd is now at revision ${revision}.`,
  );

  printHeading('4. Make a destructive mistake');
  const mistake = await client.delete('/', '0');
  console.log(`A client deletes all ${mistake.deleted} keys at revision ${mistake.revision}.`);
  console.log("Waiting until the change log has these writes, and etcd's hash of them…");
  await waitUntilVerified(follower, client, revision);
  await stopProcess(follower);

  printHeading('5. Restore to the revision just before the mistake');
  // The advice after the first paragraph is about the members of a real cluster.
  console.log(runKloset(`restore latest --revision ${revision} --output snapshot.db`).split('\n\n')[0]);

  printHeading('6. Start a new etcd from the restored file, and compare');
  const restored = await RestoredEtcd.fromFile(tools, path.join(folder, 'snapshot.db'));
  const after = await describeState(restored.client).finally(() => restored.stop());
  console.log(`before the mistake  ${before}`);
  console.log(`after the mistake   ${await countKeys(client)} keys`);
  console.log(`restored            ${after}`);
  if (after !== before) throw new Error('the restored etcd differs from the original');
  console.log(
    `\nThe restore is verified: the new etcd is identical, including the ${NEW_KEYS} keys written after the snapshot.`,
  );
  console.log('To protect a fleet or one cluster, follow its path in docs/README.md.');
} finally {
  if (follower !== undefined) await stopProcess(follower);
  await cluster?.stop();
  rmSync(folder, { recursive: true, force: true });
  reaper.cancelCleanup();
}

function printHeading(title: string): void {
  console.log(`\n── ${title}`);
}

function setVariables(variables: Readonly<Record<string, string>>): void {
  Object.assign(env, variables);
  console.log(
    `$ export ${Object.entries(variables)
      .map(([name, value]) => `${name}=${value}`)
      .join(' ')}`,
  );
}

/** Shows a command line, runs it, and returns its standard output. */
function runKloset(line: string): string {
  console.log(`$ etcd-kloset ${line}`);
  return runNode([PROGRAM, ...line.split(' ')], { cwd: folder, env });
}

/** Returns the standard output of a script. Its standard error goes to the terminal. */
function runNode(
  args: readonly string[],
  options: { readonly cwd: string; readonly env?: NodeJS.ProcessEnv },
): string {
  const { status, signal, stdout } = spawnSync(process.execPath, args, {
    ...options,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  if (status !== 0) throw new Error(`${args.join(' ')} exited with ${status ?? signal}`);
  return stdout.trimEnd();
}

function startInBackground(line: string): ChildProcess {
  console.log(`$ etcd-kloset ${line} &`);
  const child = spawn(process.execPath, [PROGRAM, ...line.split(' ')], {
    cwd: folder,
    env,
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  reaper.killOnExit(child.pid!);
  child.on('exit', () => reaper.unregisterProcess(child.pid!));
  return child;
}

function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null;
}

async function stopProcess(child: ChildProcess): Promise<void> {
  if (!isRunning(child)) return;
  child.kill('SIGTERM');
  await once(child, 'exit');
}

/** Waits until a restore of the revision is verified by a hash from etcd. */
async function waitUntilVerified(child: ChildProcess, client: EtcdClient, revision: bigint): Promise<void> {
  const deadline = Date.now() + FOLLOWER_TIMEOUT_MS;
  const args = [
    PROGRAM,
    'restore',
    'latest',
    '--revision',
    String(revision),
    '--output',
    'trial.db',
    '--json',
  ];
  let lastOutput = '';
  while (isRunning(child) && Date.now() < deadline) {
    // Like Kubernetes, the cluster is never idle, so the follower keeps storing segments and their hashes.
    await client.put('heartbeat', '');
    await sleep(2000);
    rmSync(path.join(folder, 'trial.db'), { force: true });
    // The restore fails until the follower has stored the revision.
    const { status, stdout, stderr } = spawnSync(process.execPath, args, {
      cwd: folder,
      env,
      encoding: 'utf8',
    });
    if (status === 0 && (JSON.parse(stdout) as { verification: string }).verification === 'verified') return;
    lastOutput = stderr;
  }
  throw new Error(`continuous backup did not store and verify revision ${revision}\n${lastOutput}`);
}

async function countKeys(client: EtcdClient): Promise<number> {
  return (await client.range('/', { rangeEnd: '0', countOnly: true })).count;
}

/** Summarizes the current keys, with etcd's own hash over all of them. */
async function describeState(client: EtcdClient): Promise<string> {
  return `${await countKeys(client)} keys, HashKV ${(await client.hashKV()).hash}`;
}
