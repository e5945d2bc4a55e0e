/*
 * Measures what a requested backup, a restart of the API and an idle minute cost, while a fleet of registered clusters grows.
 * The services have their default configuration, and every backup goes through all workers.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { reportChangedCluster } from '@etcd-kloset/jobs/internal';
import { reserveFreePorts } from '@etcd-kloset/testing';
import { mapConcurrently, MINUTE_MS, pollUntil } from '@etcd-kloset/timing';
import { getJson } from '../../e2e/support/services/api-calls.ts';
import { triggerSchedules } from '../../e2e/support/services/trigger-schedules.ts';
import { WebhookReceiver } from '../../e2e/support/services/webhook-receiver.ts';
import { median } from '../measured-run.ts';
import { numberOption, printMeasurement, textOption } from '../report.ts';
import { addEarlierSnapshots } from './long-history.ts';
import { combineWork, numberedNames, ServedFleet, type Work, WORKERS } from './served-fleet.ts';

const CLUSTERS = numberOption('clusters', 200);
const LARGE_FLEET = numberOption('large-fleet', 2000);
const SNAPSHOTS = numberOption('snapshots', 500);
/** A replica reads all policies a minute after its start. That belongs to the work of the start. */
const FIRST_ROUNDS_MS = 90_000;
const MIB = 1024 * 1024;

const receiver = await WebhookReceiver.start(() => ({ status: 200 }));
const channel = {
  name: 'slack',
  format: 'slack',
  url: `http://127.0.0.1:${receiver.port}/`,
  allowPrivate: true,
} as const;
const fleet = await ServedFleet.start({
  release: textOption('release'),
  configuration: { webhooks: [channel] },
});
const closedEndpoints = [`http://127.0.0.1:${(await reserveFreePorts(1))[0]!}`];
const measured = numberedNames('cluster', CLUSTERS);
try {
  await Promise.all((['api', ...WORKERS] as const).map((service) => fleet.run(service)));
  console.log(`## ${CLUSTERS} new clusters and one replica`);
  await addClusters(measured, 'broken');
  const smallRestart = await measureRestart('broken-after-restart');
  await fleet.backUp(measured);
  const base = await measureBackups(measured);
  printMeasurement(
    "the API's CPU time / the snapshot worker's",
    base.apiCpuMs / base.snapshotWorkerCpuMs,
    0.3,
  );
  const compare = (work: Work): void => {
    printMeasurement(
      'store requests, relative to the first result',
      work.storeRequests / base.storeRequests,
      1.2,
    );
    printMeasurement(
      'Redis commands, relative to the first result',
      work.redisCommands / base.redisCommands,
      1.2,
    );
    printMeasurement(
      "the API's share of CPU time, relative to the first result",
      work.apiCpuMs / work.snapshotWorkerCpuMs / (base.apiCpuMs / base.snapshotWorkerCpuMs),
      1.2,
    );
  };

  console.log('## Three replicas');
  const replicas = await Promise.all([fleet.run('api'), fleet.run('api')]);
  await sleep(FIRST_ROUNDS_MS);
  await fleet.backUp(measured.slice(0, CLUSTERS / 2));
  compare(await measureBackups(measured));
  await Promise.all(replicas.map((replica) => replica.stop()));

  if (LARGE_FLEET > CLUSTERS) {
    console.log(`## ${LARGE_FLEET} clusters`);
    const added = numberedNames('added', LARGE_FLEET - CLUSTERS);
    await addClusters(added, 'also-broken');
    await fleet.backUp(added.slice(0, CLUSTERS));
    compare(await measureBackups(added.slice(0, CLUSTERS)));
    const largeRestart = await measureRestart('broken-after-second-restart');
    printMeasurement('jobs, relative to the first restart', largeRestart.jobs / smallRestart.jobs);
    for (const field of ['apiCpuMs', 'redisCommands', 'storeRequests'] as const)
      printMeasurement(
        `${field}, relative to the first restart`,
        largeRestart[field] / smallRestart[field],
        12,
      );
  }

  if (SNAPSHOTS > 0) {
    console.log(`## Clusters with ${SNAPSHOTS} snapshots`);
    const old = measured.slice(0, CLUSTERS / 2);
    await addEarlierSnapshots(fleet.system.stores['main']!, old, SNAPSHOTS);
    for (const name of old) await reportChangedCluster(fleet.system.redis, 'main', name);
    await fleet.backUp(old);
    // The API's one reading of the added records must not count as idle work.
    while ((await fleet.measure(() => fleet.settle())).storeRequests > old.length);
    compare(await measureBackups(old));
  }
  if (LARGE_FLEET > CLUSTERS) await measureUrgentRequest();
} finally {
  await fleet.stop();
  await receiver.stop();
}

/** Backs up each new cluster once. One backup in twenty of the job history is a failure. */
async function addClusters(names: readonly string[], brokenPrefix: string): Promise<void> {
  const broken = numberedNames(brokenPrefix, Math.ceil(names.length / 20));
  await fleet.register(names);
  await fleet.register(broken, closedEndpoints);
  const failures = await mapConcurrently(broken, 4, (name) => fleet.request(name));
  await fleet.backUp(names);
  await Promise.all(failures.map((backup) => fleet.events.waitFor(backup, 'failed')));
  await fleet.settle();
}

/** Returns the work for one backup, without what the services also do while they are idle. */
async function measureBackups(clusters: readonly string[]): Promise<Work> {
  await fleet.settle();
  const idle = await fleet.measure(() => sleep(MINUTE_MS));
  const total = await fleet.measure(async () => {
    const startMs = performance.now();
    await fleet.backUp(clusters);
    await fleet.settle();
    // The slowest recurring work happens once a minute.
    await sleep(MINUTE_MS - ((performance.now() - startMs) % MINUTE_MS));
  });
  const work = combineWork(total, idle, (all, part) => (all - (part * total.ms) / idle.ms) / clusters.length);
  console.log(`  an idle minute: ${formatWork(idle)}\n  one backup: ${formatWork(work)}`);
  const memory = fleet
    .list('api', ...WORKERS)
    .map((each) => `${each.service} ${Math.round(each.peakRss() / MIB)}`);
  console.log(`  peak memory in MiB: ${memory.join(', ')}`);
  const [backupBytes, readingBytes] = await Promise.all([
    measureKeys(['emitted:*', 'request:*']).then(
      async ({ bytes }) => bytes / (await measureKeys(['request:*'])).count,
    ),
    measureKeys(['schedule:reading/*']).then(({ bytes, count }) => bytes / count),
  ]);
  console.log(
    `  Redis uses ${Math.round((await fleet.readRedisInfo('used_memory')) / MIB)} MiB. It keeps ${Math.round(backupBytes)} bytes ` +
      `of each backup for up to eight days, and a reading has ${Math.round(readingBytes)} bytes`,
  );
  return work;
}

async function measureKeys(patterns: readonly string[]): Promise<{ count: number; bytes: number }> {
  const { client, prefix } = fleet.system.redis;
  const names = (await Promise.all(patterns.map((pattern) => client.keys(`${prefix}:${pattern}`)))).flat();
  const sizes = await Promise.all(names.map((name) => client.memory('USAGE', name)));
  return { count: names.length, bytes: sizes.reduce<number>((sum, size) => sum + (size ?? 0), 0) };
}

/** A backup fails while the API is down. The work is that of the first rounds after the start. */
async function measureRestart(brokenName: string): Promise<Work & { readonly jobs: number }> {
  const { client, prefix } = fleet.system.redis;
  await fleet.register([brokenName], closedEndpoints);
  const backup = await fleet.request(brokenName);
  await fleet.list('api')[0]!.stop();
  await pollUntil(async () => (await client.zscore(`${prefix}:backups.main:failed`, backup)) !== null, {
    intervalMs: 500,
  });
  const [messageCount, startMs] = [receiver.received.length, performance.now()];
  const findAlarm = () => receiver.received.slice(messageCount).find(({ body }) => body.includes(brokenName));
  const work = await fleet.measure(async () => {
    await fleet.run('api');
    await Promise.all([sleep(FIRST_ROUNDS_MS), pollUntil(findAlarm, { intervalMs: 500 })]);
  });
  const jobs =
    (await client.zcard(`${prefix}:backups.main:completed`)) +
    (await client.zcard(`${prefix}:backups.main:failed`));
  console.log(`  a restart with ${jobs} jobs: ${formatWork(work)}`);
  printMeasurement(
    'seconds from the start until the new failure reaches its channel',
    (findAlarm()!.at - startMs) / 1000,
    15,
  );
  printMeasurement('other messages', receiver.received.length - messageCount - 1, 0);
  return { ...work, jobs };
}

async function measureUrgentRequest(): Promise<void> {
  const dueCount = LARGE_FLEET / 2;
  console.log(`## Requests behind ${dueCount} due backups, a tenth of which do not answer`);
  const silentServer = createServer((socket) => socket.on('error', () => undefined).unref())
    .listen(0, '127.0.0.1')
    .unref();
  await once(silentServer, 'listening');
  const silent = numberedNames('silent', Math.ceil(dueCount / 10));
  await fleet.register(silent, [`http://127.0.0.1:${(silentServer.address() as AddressInfo).port}`]);
  const due = numberedNames('added', dueCount).map((name, index) =>
    index % 10 === 0 ? silent[index / 10]! : name,
  );
  // The workers are paused, so that all the backups are waiting when they resume.
  for (const worker of fleet.list('snapshot-worker')) worker.pause();
  await triggerSchedules(fleet.system.redis, due);
  await pollUntil(
    async () =>
      (await getJson<{ items: unknown[] }>(fleet.system, `/v1/clusters/${due.at(-1)!}/backups?state=queued`))
        .items.length > 0,
    { intervalMs: 1000 },
  );
  for (const worker of fleet.list('snapshot-worker')) worker.resume();
  const seconds: number[] = [];
  for (const cluster of measured.slice(-9)) {
    await sleep(3000);
    const startMs = performance.now();
    await fleet.events.waitFor(await fleet.request(cluster), 'started');
    seconds.push((performance.now() - startMs) / 1000);
  }
  printMeasurement('seconds until a request starts, median of nine', median(seconds));
  printMeasurement('seconds until a request starts, slowest', Math.max(...seconds), 3);
}

function formatWork(work: Work): string {
  return (
    `${work.storeRequests.toFixed(1)} store requests, ${Math.round(work.redisCommands)} Redis commands; CPU time in ms: ` +
    `API ${work.apiCpuMs.toFixed(1)}, snapshot worker ${work.snapshotWorkerCpuMs.toFixed(1)}, ` +
    `other workers ${work.otherWorkersCpuMs.toFixed(1)}, Redis ${work.redisCpuMs.toFixed(1)}`
  );
}
