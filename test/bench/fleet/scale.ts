/*
 * Registers, backs up and maintains a large fleet of clusters that share one small etcd, restarts the API, and measures the
 * figures of "Sizing" in docs/services/operations.md. Each phase needs only the folder that the earlier ones have left.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { bodyOf } from '@etcd-kloset/client';
import {
  type CloudEvent,
  copiesQueue,
  keys,
  lastEventId,
  queueDepths,
  readEvents,
} from '@etcd-kloset/jobs/internal';
import { clusterByName, clusterPrefix, listJournal } from '@etcd-kloset/kloset';
import { reserveFreePorts } from '@etcd-kloset/testing';
import { mapConcurrently, MINUTE_MS } from '@etcd-kloset/timing';
import { openAsOwner } from '../../e2e/support/open-as-owner.ts';
import { callApi, clientOf } from '../../e2e/support/services/api-calls.ts';
import { triggerSchedules } from '../../e2e/support/services/trigger-schedules.ts';
import { median } from '../measured-run.ts';
import { numberOption, printMeasurement, textOption } from '../report.ts';
import { type Cost, divideCost, measureCost, printCost, printRedisMemory, readCpuMs, sum } from './cost.ts';
import { KeptInstallation } from './kept-installation.ts';
import { adviseLimits, type Pod } from './pod.ts';
import { numberedNames, RARELY, WORKERS } from './served-fleet.ts';
import { type Figures, printSizing } from './sizing.ts';

const CLUSTERS = numberOption('clusters', 1000);
const SAMPLE = Math.min(CLUSTERS, numberOption('sample', 100));
const NAMES = numberedNames('cluster', CLUSTERS);
/** The chart's ServiceMonitor scrapes at this interval. */
const SCRAPE_MS = 30_000;
/** A phase fails if it makes no progress for this long. */
const STALL_MS = 4 * MINUTE_MS;
/** A new or changed definition causes a prune and a record of its policy within this time, which are no recurring cost. */
const SETTLE_MS = 2 * MINUTE_MS;

const PHASES = { register, backup, maintenance, restart, idle, hourly, replication, follow };

const selectedPhases = textOption('phases')?.split(',') ?? Object.keys(PHASES);
if (!selectedPhases.every((name) => Object.hasOwn(PHASES, name)))
  throw new Error(`--phases must be a list of ${Object.keys(PHASES).join(', ')}.`);
const folder = path.resolve(textOption('folder') ?? mkdtempSync(path.join(tmpdir(), 'etcd-kloset-fleet-')));
mkdirSync(folder, { recursive: true });
const figuresFile = path.join(folder, 'figures.json');
const figures = (existsSync(figuresFile) ? JSON.parse(readFileSync(figuresFile, 'utf8')) : {}) as Figures;
const installation = await KeptInstallation.open(folder, adviseLimits(CLUSTERS));
try {
  for (const [name, run] of Object.entries(PHASES).filter(([each]) => selectedPhases.includes(each)))
    await runPhase(name, run);
  printSizing(figures, CLUSTERS);
} finally {
  await installation.close();
  if (textOption('folder') === undefined) rmSync(folder, { recursive: true });
}

async function runPhase(name: string, run: () => Promise<void>): Promise<void> {
  console.log(
    `## ${name}, with ${CLUSTERS} clusters, after ${(performance.now() / MINUTE_MS).toFixed(1)} min`,
  );
  const messageCount = installation.slack.received.length;
  try {
    await Promise.all(
      (['api', 'follower', ...WORKERS] as const).map((service) => installation.scale(service, 1)),
    );
    await run();
    await printRedisMemory(installation);
  } catch (error) {
    console.log('  THE PHASE HAS FAILED:', error);
    process.exitCode = 1;
  }
  writeFileSync(figuresFile, JSON.stringify(figures));
  for (const { body } of installation.slack.received.slice(messageCount).slice(0, 10))
    console.log(`  Slack got: ${(JSON.parse(body.toString()) as { text: string }).text}`);
  for (const pod of installation.list()) pod.takePeakMib();
  const violations = installation.pods.flatMap((pod) =>
    Array.from(pod.violations, (each) => `  ${pod.service}: ${each}`),
  );
  for (const pod of installation.pods) pod.violations.clear();
  printMeasurement("violations of the chart's probes and of the memory limits", violations.length, 0);
  for (const violation of violations) console.log(violation);
}

/** Registers the fleet. The CPU time is that of all services and Redis, around the 100th cluster and at the end. */
async function register(): Promise<void> {
  const batchSize = Math.min(20, Math.floor(CLUSTERS / 20));
  const measure = async (names: readonly string[]): Promise<number> => {
    const costs: number[] = [];
    for (let offset = 0; offset < names.length; offset += batchSize) {
      const before = sum(await readCpuMs(installation));
      for (const name of names.slice(offset, offset + batchSize)) await putCluster(name);
      // The replicas read the events of the registrations in batches.
      await sleep(400);
      costs.push((sum(await readCpuMs(installation)) - before) / batchSize);
    }
    // The median leaves out the batches into which a periodic round has fallen.
    return median(costs);
  };
  const { client, prefix } = installation.redis;
  const earlierCount = await client.hlen(keys.registry(prefix));
  // The services first compile their code, which would flatter the ratio.
  for (let count = 0; count < 10 * batchSize; count++) await putCluster(NAMES[0]!);
  const measuredCount = 7 * batchSize;
  const firstEnd = batchSize + measuredCount;
  if (earlierCount === 0) {
    await mapConcurrently(NAMES.slice(0, batchSize), 4, putCluster);
    figures.earlyRegistrationMs = await measure(NAMES.slice(batchSize, firstEnd));
  }
  await mapConcurrently(NAMES.slice(Math.max(firstEnd, earlierCount - 8), -measuredCount), 8, putCluster);
  // A repeated phase registers further clusters, so that they are new.
  const lastNames =
    earlierCount < CLUSTERS
      ? NAMES.slice(-measuredCount)
      : numberedNames(`later-${earlierCount}`, measuredCount);
  await waitUntilQuiet();
  const lateMs = await measure(lastNames);
  printMeasurement(
    `ms of CPU time to register one of the clusters ${batchSize + 1} to ${firstEnd}`,
    figures.earlyRegistrationMs!,
  );
  printMeasurement('ms of CPU time to register one of the last clusters', lateMs);
  printMeasurement(
    'CPU time to register a late cluster / an early one',
    lateMs / figures.earlyRegistrationMs!,
    1.5,
  );
}

/** All clusters become due at once. */
async function backup(): Promise<void> {
  await installation.scale('snapshot-worker', 2);
  figures.firstBackup = divideCost(await measureCost(installation, () => backUp(NAMES)), CLUSTERS, undefined);
  printCost('the first backup of a cluster, including the idle work', figures.firstBackup);
}

async function maintenance(): Promise<void> {
  const { client, prefix } = installation.redis;
  const tasks = ['prune', 'check'] as const;
  const jobCount = tasks.length * CLUSTERS;
  const countQueuedJobs = async (): Promise<number> => Number(await client.get(`${prefix}:tasks.main:id`));
  const earlierJobCount = await countQueuedJobs();
  for (const task of tasks) await callApi(installation.api, 'POST', `/v1/stores/main/maintenance/${task}`);
  const countStartedTasks = async (): Promise<number> => {
    const status = await bodyOf(
      clientOf(installation.api).GET('/v1/stores/{store}/maintenance', {
        params: { path: { store: 'main' } },
      }),
    );
    if (tasks.every((task) => status[task].state === 'idle')) return jobCount;
    return Math.min(jobCount - 1, (await countQueuedJobs()) - earlierJobCount);
  };
  await installation.scale('store-keeper', 2);
  const total = await measureCost(installation, () =>
    waitFor('tasks started', jobCount, countStartedTasks, 3000),
  );
  await installation.scale('store-keeper', 1);
  figures.maintenance = divideCost(total, CLUSTERS, undefined);
  printCost('the first prune and check of a cluster, including the idle work', figures.maintenance);
  const { store, ring } = await openAsOwner(installation.stores.main);
  const hasResults = await mapConcurrently(NAMES, 8, async (name) => {
    const cluster = clusterByName(store, ring, name);
    // A check that passes stores a report, and no journal entry.
    const reportsFolder = path.join(installation.stores.main.folder, clusterPrefix(cluster.id), 'reports');
    return existsSync(reportsFolder) && (await listJournal(cluster)).some(({ type }) => type === 'prune');
  });
  await store.storage.close();
  printMeasurement(
    'clusters without a stored result of both tasks',
    hasResults.filter((each) => !each).length,
    0,
  );
}

/** A backup fails while the API is down. The API is watched until the work of its start is over. */
async function restart(): Promise<void> {
  const { client, prefix } = installation.redis;
  const cluster = `broken-${randomUUID().slice(0, 8)}`;
  const params = { path: { cluster } };
  await putCluster(cluster, { endpoints: [`http://127.0.0.1:${(await reserveFreePorts(1))[0]!}`] });
  const { job } = await bodyOf(clientOf(installation.api).POST('/v1/clusters/{cluster}/backups', { params }));
  await installation.scale('api', 0);
  await waitFor('backups failed', 1, async () =>
    Number((await client.zscore(`${prefix}:backups.main:failed`, job.id)) !== null),
  );
  const startMs = performance.now();
  const api = await installation.launch('api');
  const watching = new AbortController();
  const silence = measureLongestSilence(api, watching.signal);
  try {
    await api.started;
    const listing = callApi(installation.api, 'GET', '/v1/clusters?limit=100').then(
      () =>
        console.log(
          `  the first list of clusters arrived after ${((performance.now() - startMs) / 1000).toFixed(1)} s`,
        ),
      (error: unknown) => console.log('  THE FIRST LIST OF CLUSTERS HAS FAILED:', String(error)),
    );
    const scrapes = repeat(() => api.scrape(), SCRAPE_MS, watching.signal);
    const findAlarm = () => installation.slack.received.find(({ body }) => body.includes(cluster));
    await waitFor('alarms received', 1, () => Promise.resolve(Number(findAlarm() !== undefined)));
    printMeasurement(
      'seconds from the start until a new failure reaches its channel',
      (findAlarm()!.at - startMs) / 1000,
      30,
    );
    // The notifier reads all policies a minute after its start.
    await sleep(Math.max(0, startMs + 70_000 - performance.now()));
    await waitUntilQuiet();
    watching.abort();
    await Promise.all([listing, scrapes]);
  } finally {
    watching.abort();
    const { ms, cpuMs } = await silence;
    printMeasurement('longest time without an answer during the start, in seconds', ms / 1000, 1);
    printMeasurement('longest time without an answer, in seconds of CPU time', cpuMs / 1000);
  }
  console.log(
    `  the start took ${Math.round((performance.now() - startMs) / 1000)} s, ${Math.round(api.process.cpuSeconds())} s of CPU time and ${api.takePeakMib()} MiB`,
  );
  await bodyOf(clientOf(installation.api).DELETE('/v1/clusters/{cluster}', { params }));
}

async function measureLongestSilence(api: Pod, signal: AbortSignal): Promise<{ ms: number; cpuMs: number }> {
  const longest = { ms: 0, cpuMs: 0 };
  let last: typeof longest | undefined;
  await repeat(
    async () => {
      if (!(await api.answers('/healthz', 120))) return;
      const now = { ms: performance.now(), cpuMs: api.readMainThreadMs() };
      for (const field of ['ms', 'cpuMs'] as const)
        longest[field] = Math.max(longest[field], now[field] - (last ?? now)[field]);
      last = now;
    },
    40,
    signal,
  );
  return longest;
}

/** Compares two replicas of the API, and measures the idle work that the later phases subtract. */
async function idle(): Promise<void> {
  await installation.scale('api', 2);
  const replicas = installation.list('api');
  const measure = async (action: (pod: Pod) => Promise<unknown>): Promise<[number, number]> => {
    const before = replicas.map(({ process }) => process.cpuSeconds());
    await Promise.all(replicas.map(action));
    return replicas.map(({ process }, index) => process.cpuSeconds() - before[index]!) as [number, number];
  };
  const standbyClient = clientOf({ ...installation.api, apiUrl: replicas[1]!.apiUrl });
  await waitFor('stores read by the standby replica', 1, async () => {
    const params = { path: { store: 'main' } };
    return Number((await bodyOf(standbyClient.GET('/v1/stores/{store}', { params }))).sizes !== undefined);
  });
  await sleep(SETTLE_MS);
  await waitUntilQuiet();
  let [notifier, standby] = [0, 0];
  const total = await measureCost(installation, async () => {
    [notifier, standby] = await measure(() => sleep(MINUTE_MS));
  });
  figures.idle = { ...total, cpuMs: { ...total.cpuMs, api: notifier * 1000 } };
  figures.standbyCpuMs = standby * 1000;
  printCost('an idle minute, without the standby replica', figures.idle);
  printMeasurement('seconds of CPU time of the standby replica in that minute', standby);
  printMeasurement("idle CPU time of the standby replica / the notifier's", standby / notifier, 0.25);
  const [, scrapeSeconds] = await measure(async (pod) => pod === replicas[1] && pod.scrape());
  figures.scrapeCpuMs = scrapeSeconds * 1000;
  printMeasurement('seconds of CPU time for a scrape of /metrics', scrapeSeconds);
  const scrapesSeconds = (scrapeSeconds * MINUTE_MS) / SCRAPE_MS;
  printMeasurement(
    'the same ratio if both replicas are scraped every 30 s',
    (standby + scrapesSeconds) / (notifier + scrapesSeconds),
  );
  printMeasurement(
    'clusters without a sample of kloset_cluster_healthy on the standby replica',
    Math.max(
      0,
      CLUSTERS -
        ((await replicas[1]!.scrape()).match(/^kloset_cluster_healthy\{cluster="cluster-/gm)?.length ?? 0),
    ),
    0,
  );
}

async function hourly(): Promise<void> {
  figures.backup = await measureLaterBackups(NAMES.slice(0, SAMPLE), () => Promise.resolve());
  printCost('a later backup of a cluster', figures.backup);
}

async function replication(): Promise<void> {
  const names = numberedNames('replicated', SAMPLE);
  const waitForCopies = (): Promise<void> =>
    waitFor('queues of copies emptied', 1, async () => {
      const [depth] = await queueDepths(installation.redis, [copiesQueue({ store: 'copy', kind: 'local' })]);
      if (depth!.failed > 0) throw new Error('A copy has failed.');
      return Number(depth!.waiting + depth!.active + depth!.delayed === 0);
    });
  await mapConcurrently(names, 4, (name) => putCluster(name, { store: 'sampled' }));
  await backUp(names);
  await waitForCopies();
  await sleep(SETTLE_MS);
  figures.replicatedBackup = await measureLaterBackups(names, waitForCopies);
  printCost('a later backup of a cluster, with its replication', figures.replicatedBackup);
}

async function measureLaterBackups(names: readonly string[], finish: () => Promise<void>): Promise<Cost> {
  await changeEtcd();
  // A whole minute has the same rounds as the idle one, and includes the notifier's reading of the new snapshots.
  const total = await measureCost(installation, () =>
    Promise.all([backUp(names).then(finish), sleep(MINUTE_MS)]),
  );
  return divideCost(total, names.length, figures.idle);
}

/** The sample's etcd gets a write every second, and each cluster stores a segment every minute. */
async function follow(): Promise<void> {
  const names = NAMES.slice(0, SAMPLE);
  const writing = new AbortController();
  const writes = repeat(changeEtcd, 1000, writing.signal);
  const { client, prefix } = installation.redis;
  try {
    await mapConcurrently(names, 4, (name) => putCluster(name, { followSeconds: 60 }));
    await waitFor(
      'clusters followed',
      SAMPLE,
      async () =>
        (await client.hkeys(keys.kept(prefix, 'main'))).filter((field) => field.startsWith('followed '))
          .length,
    );
    await sleep(SETTLE_MS);
    figures.follow = divideCost(
      await measureCost(installation, () => sleep(MINUTE_MS)),
      SAMPLE,
      figures.idle,
    );
    figures.followedCount = SAMPLE;
    printCost(`a minute of continuous backup of one of ${SAMPLE} clusters`, figures.follow);
  } finally {
    writing.abort();
    await writes;
    await mapConcurrently(names, 4, (name) => putCluster(name));
  }
}

async function putCluster(cluster: string, settings: object = {}): Promise<void> {
  const body = {
    store: 'main',
    endpoints: [installation.endpoint],
    schedule: RARELY,
    labels: { team: 'bench' },
    ...settings,
  };
  await bodyOf(
    clientOf(installation.api).PUT('/v1/clusters/{cluster}', { params: { path: { cluster } }, body }),
  );
}

async function changeEtcd(): Promise<void> {
  await installation.etcd.put('/registry/configmaps/bench/changed', randomUUID());
}

/** Makes the clusters' schedules due, and waits until each has a new verified backup. */
async function backUp(names: readonly string[]): Promise<void> {
  const { redis } = installation;
  const waiting = new Set(names);
  const reading = new AbortController();
  const events = readEvents(redis, { from: await lastEventId(redis), signal: reading.signal, pauseMs: 500 });
  const reader = (async (): Promise<void> => {
    for await (const { event } of events) {
      if (event.type === 'backup.failed') console.log('  a backup has failed:', JSON.stringify(event.data));
      if (event.type !== 'backup.committed') continue;
      const { cluster, result } = (event as CloudEvent<'backup.committed'>).data;
      if (result.proof === 'proven') waiting.delete(cluster);
    }
  })().catch(
    (error: unknown) => reading.signal.aborted || console.log('  the events cannot be read:', error),
  );
  try {
    await triggerSchedules(redis, names);
    await waitFor('clusters backed up', names.length, () => Promise.resolve(names.length - waiting.size));
  } finally {
    reading.abort();
    await reader;
  }
}

/** Waits until a count reaches its total, and prints the progress once a minute. */
async function waitFor(
  what: string,
  total: number,
  readCount: () => Promise<number>,
  intervalMs = 500,
): Promise<void> {
  let [lastCount, changedAtMs, printedAtMs] = [0, performance.now(), performance.now()];
  for (let count = await readCount(); count < total; count = await readCount()) {
    if (count !== lastCount) [lastCount, changedAtMs] = [count, performance.now()];
    if (performance.now() - changedAtMs > STALL_MS) throw new Error(`Only ${count} of ${total} ${what}.`);
    if (performance.now() - printedAtMs > MINUTE_MS) {
      console.log(`  ${count} of ${total} ${what}`);
      printedAtMs = performance.now();
    }
    await sleep(intervalMs);
  }
  if (total > 1) console.log(`  all ${total} ${what}`);
}

/** Waits until no replica of the API is busy, which it is during its start and with a backlog. */
async function waitUntilQuiet(): Promise<void> {
  const windowMs = Math.min(10_000, 1000 + CLUSTERS);
  const replicas = installation.list('api');
  await waitFor(
    'quiet periods',
    1,
    async () => {
      const before = replicas.map((pod) => pod.readMainThreadMs());
      await sleep(windowMs);
      return Number(replicas.every((pod, index) => pod.readMainThreadMs() - before[index]! < 0.6 * windowMs));
    },
    0,
  );
}

async function repeat(action: () => Promise<unknown>, pauseMs: number, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await action().catch((error: unknown) => console.log('  a repeated request has failed:', String(error)));
    await sleep(pauseMs, undefined, { signal }).catch(() => undefined);
  }
}
