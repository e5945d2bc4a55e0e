/**
 * Measures the API with many clusters that back themselves up. Each has the snapshots that the default retention leaves
 * of 30 days, and stores a segment every minute and a snapshot every hour. Its retention runs once a day. The hours and days
 * of the clusters are spread evenly.
 */
import { mkdirSync, readFileSync, renameSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type components } from '@etcd-kloset/client';
import { putReport } from '@etcd-kloset/kloset';
import { SyntheticCluster } from '@etcd-kloset/kloset/testing';
import { planForget } from '@etcd-kloset/retention';
import { type Storage } from '@etcd-kloset/storage';
import { runPruneTask, runRetentionTask } from '@etcd-kloset/tasks';
import { requireChromium, requireRedis } from '@etcd-kloset/testing';
import { openBrowser, openConsole, signIn } from '../../console/support/browser.ts';
import { openAsOwner } from '../../e2e/support/open-as-owner.ts';
import { getJson } from '../../e2e/support/services/api-calls.ts';
import { TestSystem } from '../../e2e/support/services/test-system.ts';
import { median } from '../measured-run.ts';
import { numberOption, printMeasurement } from '../report.ts';
import { secondsUntilShown } from '../time-to-first-row.ts';

const CLUSTERS = numberOption('clusters', 1000);
const LOG_MINUTES = numberOption('log-minutes', 20);
const MINUTES = numberOption('minutes', 6);
const MINUTE_MS = 60_000;
/** `api.resources.limits.memory` in the chart. */
const MEMORY_LIMIT_MIB = 1536;

const system = await TestSystem.start({ redisServer: await requireRedis(), stores: ['main'] });
try {
  await measure(await generateClusters());
} finally {
  await system.stop();
}

async function generateClusters(): Promise<SyntheticCluster[]> {
  const { folder } = system.stores['main']!;
  const { store, ring } = await openAsOwner(system.stores['main']!);
  let clockMs: number | undefined;
  // The storage layer would flush each file, and could not backdate it.
  const put: Storage['put'] = (name, parts) => {
    const [temporary, file] = [path.join(system.folder, 'object'), path.join(folder, name)];
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(temporary, Buffer.concat([parts].flat()));
    if (clockMs !== undefined) utimesSync(temporary, clockMs / 1000, clockMs / 1000);
    renameSync(temporary, file);
    return Promise.resolve('created');
  };
  const opened = {
    ring,
    store: { ...store, storage: { ...store.storage, put, now: () => Promise.resolve(new Date()) } },
  };
  const clusters = Array.from(
    { length: CLUSTERS },
    (_, index) => new SyntheticCluster(opened, `cluster-${index}`),
  );
  const startMs = Date.now();
  for (const cluster of clusters) {
    await cluster.setUp();
    // The next snapshot is due in the cluster's minute of the hour.
    const ageMinutes = 60 - (clusters.indexOf(cluster) % 60);
    await cluster.backUpForAMonth(
      startMs - Math.max(ageMinutes, LOG_MINUTES + 1) * MINUTE_MS,
      (ms) => (clockMs = ms),
    );
    for (clockMs = startMs - LOG_MINUTES * MINUTE_MS; clockMs < startMs; clockMs += MINUTE_MS)
      await cluster.follow(clockMs);
    clockMs = undefined;
  }
  console.log(
    `${CLUSTERS} clusters that back themselves up, generated in ${Math.round((Date.now() - startMs) / 1000)} s`,
  );
  return clusters;
}

async function measure(clusters: readonly SyntheticCluster[]): Promise<void> {
  let [followedAtMs, minute] = [0, 0];
  const followUntil = async (isDone: () => Promise<boolean> | boolean): Promise<void> => {
    do {
      if (Date.now() - followedAtMs < MINUTE_MS) await sleep(5000);
      else {
        followedAtMs = Date.now();
        for (const cluster of clusters) await cluster.follow();
        await runDueTasks(clusters, minute++);
      }
    } while (!(await isDone()));
  };
  await followUntil(() => true);
  const startMs = Date.now();
  // Node sizes its heap at about half of a container's limit.
  const api = await system.run('api', { NODE_OPTIONS: `--max-old-space-size=${MEMORY_LIMIT_MIB / 2}` });
  await followUntil(async () => (await countClusters((status) => status !== 'unknown')) === CLUSTERS);
  printMeasurement('seconds from the first start until all clusters are read', (Date.now() - startMs) / 1000);
  const [requestsBefore, quietSinceMs] = [await countRequests(), Date.now()];
  if (!process.argv.includes('--no-browser')) await measureOverview();
  await followUntil(() => Date.now() - quietSinceMs >= MINUTES * MINUTE_MS);
  const requests = (await countRequests()) - requestsBefore;
  printMeasurement(
    'store requests per cluster and minute',
    requests / CLUSTERS / ((Date.now() - quietSinceMs) / MINUTE_MS),
    3,
  );
  printMeasurement('clusters that are not healthy', await countClusters((status) => status !== 'healthy'), 0);
  const peakKib = /^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${api.pid}/status`, 'latin1'))![1];
  printMeasurement('peak memory of the API, in MiB', Number(peakKib) / 1024, MEMORY_LIMIT_MIB);
}

/** In each minute, a sixtieth of the clusters takes a snapshot, and a 1,440th is maintained, but at least one. */
async function runDueTasks(clusters: readonly SyntheticCluster[], minute: number): Promise<void> {
  for (const [index, each] of clusters.entries()) {
    const { cluster } = each;
    if (index % 60 === minute % 60) await each.backUp();
    if (index % Math.min(1440, clusters.length) !== minute) continue;
    await runRetentionTask(await planForget(cluster), console.warn, new AbortController().signal);
    await runPruneTask(cluster.store, cluster.ring, { clusterIds: new Set([cluster.id]) }, console.warn);
    // The synthetic chunks hold no rows, so a real check would report them as damaged.
    await putReport(cluster, { type: 'check', sound: true }, new Date());
  }
}

async function measureOverview(): Promise<void> {
  const browser = await openBrowser(await requireChromium());
  try {
    const { page } = await openConsole(browser, system.apiUrl);
    await signIn(page, system.apiKey);
    const [context, address] = [page.context(), page.url()];
    await page.close();
    const seconds: number[] = [];
    while (seconds.length < 5) seconds.push(await secondsUntilShown(context, address));
    printMeasurement('overview, in seconds', median(seconds), 2);
  } finally {
    await browser.close();
  }
}

async function countClusters(matches: (healthStatus: string) => boolean): Promise<number> {
  const { items } = await getJson<components['schemas']['ClusterPage']>(system, '/v1/clusters?limit=1000');
  return items.filter(({ status }) => matches(status.health.status)).length;
}

async function countRequests(): Promise<number> {
  const response = await fetch(`${system.apiUrl}/metrics`, {
    headers: { authorization: `Bearer ${system.apiKey}` },
  });
  const samples = [...(await response.text()).matchAll(/^kloset_store_request_seconds_count\{.*\} (\d+)/gm)];
  if (samples.length === 0) throw new Error('The metrics count no requests.');
  return samples.reduce((sum, [, count]) => sum + Number(count), 0);
}
