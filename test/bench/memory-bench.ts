/**
 * Runs the services under the chart's memory limits, and reports their peak memory for each kind of work on a large database.
 * It fails if the work fails or the kernel kills a process.
 *
 *   npm run bench -- memory [--megabytes=2000] [--profile=all-in-one|separate]
 *
 * It needs root, cgroup v1, and disk space for five times the database.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { newApiKey } from '@etcd-kloset/platform';
import {
  simulateHourOfKubeActivity,
  EtcdCluster,
  fillEtcdWithKubeObjects,
  requireEtcd,
  requireRedis,
} from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { runJson } from '../e2e/support/command.ts';
import { type ProgramName, ServiceProcess } from '../e2e/support/services/service-process.ts';
import { storeArguments } from '../e2e/support/services/test-store.ts';
import { TestSystem } from '../e2e/support/services/test-system.ts';
import { MemoryLimit } from './memory-limit.ts';
import { CLUSTER, listWorkloads } from './memory-workloads.ts';
import { startVersityBackend } from './remote-places.ts';
import { formatMegabytes, numberOption } from './report.ts';

const MIB = 1024 * 1024;
/** The programs of each profile, with their sections in the chart's values. */
const PROFILES: Readonly<Record<string, Partial<Record<ProgramName, string>>>> = {
  'all-in-one': { embedded: 'allInOne' },
  separate: {
    api: 'api',
    'snapshot-worker': 'snapshotWorker',
    'chunk-worker': 'chunkWorker',
    'storage-writer': 'storageWriter',
    follower: 'follower',
    'store-keeper': 'maintenance',
    'drill-worker': 'drillWorker',
  },
};

interface PodValues {
  readonly resources: { readonly limits: { readonly memory: string } };
  readonly spoolSize: string;
  readonly concurrency?: number;
}

interface Pod {
  readonly name: string;
  readonly limit: MemoryLimit;
  readonly service: ServiceProcess;
}

const values = parse(readFileSync('charts/etcd-kloset/values.yaml', 'utf8')) as Record<string, PodValues>;
const apiKey = newApiKey('bench');
const chosen = process.argv.find((arg) => arg.startsWith('--profile='))?.split('=')[1];
if (chosen !== undefined && !(chosen in PROFILES)) throw new Error(`There is no profile "${chosen}".`);

if (spawnSync('npm', ['run', '--silent', 'build'], { stdio: 'inherit' }).status !== 0) process.exit(1);
const tools = await requireEtcd('3.5', console.log);
const redisServer = await requireRedis(console.log);
const s3 = await startVersityBackend();
const etcd = await EtcdCluster.start({ flags: ['--quota-backend-bytes=8000000000'] });
try {
  const client = await etcd.createClient();
  const state = await fillEtcdWithKubeObjects(client, { targetBytes: numberOption('megabytes', 2000) * 1e6 });
  for (const profile of chosen === undefined ? Object.keys(PROFILES) : [chosen]) {
    console.log(
      `\n## ${profile}: peak memory in MiB, database of ${formatMegabytes((await client.status()).dbSize)}`,
    );
    await measureProfile(profile, async () =>
      Number((await simulateHourOfKubeActivity(client, state)).revision),
    );
  }
} finally {
  await Promise.all([etcd.stop(), s3.stop()]);
}

async function measureProfile(profile: string, writeForAnHour: () => Promise<number>): Promise<void> {
  const system = await startSystem(profile);
  const pods: Pod[] = [];
  const printRow = (title: string, cells: readonly string[]): void =>
    console.log(`  ${title.padEnd(32)}${cells.map((cell) => cell.padStart(16)).join('')}`);
  const mebibytes = (bytes: number): string => (bytes / MIB).toFixed(0);
  try {
    const sections = Object.entries(PROFILES[profile]!);
    for (const [name, section] of sections)
      pods.push(startPod(system, name as ProgramName, values[section]!));
    await Promise.all(pods.map(({ service }) => service.waitForLogLine(({ msg }) => msg === 'Started.')));
    printRow('', [...pods.map(({ name }) => name), 'redis']);
    printRow(
      'limit',
      sections.map(([, section]) => values[section]!.resources.limits.memory),
    );
    // This rejects when a service exits, because the work would otherwise wait for it forever.
    const exited = Promise.race(pods.map(({ service }) => service.waitForLogLine(() => false)));
    exited.catch(() => undefined);
    for (const [title, work] of listWorkloads(
      { apiUrl: system.apiUrl, apiKey: apiKey.token },
      system.redis,
      writeForAnHour,
    )) {
      await Promise.race([work(), exited]).finally(() => {
        const killed = pods.find(({ limit }) => limit.wasExceeded);
        if (killed !== undefined) throw new Error(`${killed.name} exceeded its memory limit: ${title}.`);
      });
      const redisPeak = /^used_memory_peak:(\d+)/m.exec(await system.redis.client.info('memory'))![1]!;
      printRow(title, [...pods.map(({ limit }) => limit.takePeak()), Number(redisPeak)].map(mebibytes));
    }
    printRow(
      'in use afterwards',
      pods.map(({ limit }) => mebibytes(limit.used)),
    );
  } finally {
    await Promise.all(pods.map(({ service }) => service.stop()));
    await system.stop();
    for (const { limit } of pods) limit.remove();
  }
}

/** Creates a store on S3 that is replicated to a second one, and a cluster with continuous backup. */
async function startSystem(profile: string): Promise<TestSystem> {
  const maintenanceKeyFile = '${KEEPER_KEY}';
  // Nothing runs by schedule, and a check reads all data.
  const maintenance = { paused: true, checkWithin: '1d' };
  const system = await TestSystem.start({
    redisServer,
    redisOptions: { args: ['--appendfsync', 'everysec', '--maxmemory', '1gb'] },
    stores: ['main', 'copy'],
    env: s3.env,
    places: {
      main: {
        url: s3.url(profile, 'straight'),
        configuration: { maintenanceKeyFile, maintenance, replicateTo: ['copy'] },
      },
      copy: { url: s3.url(`${profile}-copy`, 'straight'), like: 'main', configuration: { maintenance } },
    },
    configuration: {
      api: { keys: [{ name: 'bench', role: ['admin', 'reader'], hash: apiKey.hash }] },
      clusters: { [CLUSTER]: { store: 'main', endpoints: [...etcd.endpoints], follow: '10s' } },
    },
  });
  const output = path.join(system.folder, 'keeper.key');
  await runJson(
    ['keys', 'maintenance', ...storeArguments(system.stores['main']!), '--output', output],
    s3.env,
  );
  return system;
}

function startPod(
  system: TestSystem,
  name: ProgramName,
  { resources, spoolSize, concurrency }: PodValues,
): Pod {
  const limit = new MemoryLimit(name, parseQuantity(resources.limits.memory));
  const env = {
    ...s3.env,
    // The drill worker needs etcd and etcdutl.
    PATH: [path.dirname(tools.etcd), process.env['PATH']].join(path.delimiter),
    KEEPER_KEY: path.join(system.folder, 'keeper.key'),
    ETCD_KLOSET_LOG_LEVEL: 'info',
    ETCD_KLOSET_LIMITS_CACHE_FOLDER: path.join(system.folder, `cache-${name}`),
    ETCD_KLOSET_LIMITS_SPOOL_BYTES: `${parseQuantity(spoolSize) / MIB}MiB`,
    ...(concurrency !== undefined && { ETCD_KLOSET_WORKERS_CHUNK_CONCURRENCY: String(concurrency) }),
    ...(name === 'embedded' && { ETCD_KLOSET_STATE: path.join(system.folder, 'state') }),
  };
  const service = new ServiceProcess(name, { configFile: system.configFile, env, launcher: limit.launcher });
  return { name: name === 'embedded' ? 'all-in-one' : name, limit, service };
}

function parseQuantity(quantity: string): number {
  const [, amount, unit] = /^(\d+)(Mi|Gi)$/.exec(quantity)!;
  return Number(amount) * (unit === 'Gi' ? 1024 * MIB : MIB);
}
