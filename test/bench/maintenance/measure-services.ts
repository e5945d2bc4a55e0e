/* Runs the services on MinIO, behind a proxy that can add latency. */
import { type components } from '@etcd-kloset/client';
import { reserveFreePorts } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { callApi, getJson } from '../../e2e/support/services/api-calls.ts';
import { numberedNames, ServedFleet, WORKERS } from '../fleet/served-fleet.ts';
import { startMinioBackend } from '../remote-places.ts';
import { formatSeconds } from '../report.ts';

const ROUTE = '/v1/stores/main/maintenance';
const TASKS = ['prune', 'check'] as const;
const MIN_THROUGHPUT_RATIO = 1.8;
const SAMPLED_BACKUPS = 4;

/**
 * @param clusterCount 0 skips the measurement of the throughput
 * @returns the store requests that the workers make for a backup that is not a cluster's first
 */
export async function measureServices(clusterCount: number): Promise<number> {
  const bucket = await startMinioBackend();
  const fleet = await ServedFleet.start({
    places: { main: { url: bucket.url('fleet', 'proxy') } },
    env: bucket.env,
  });
  try {
    const ports = await reserveFreePorts(WORKERS.length);
    await Promise.all([
      fleet.run('api'),
      ...WORKERS.map((service, index) =>
        fleet.system.run(service, { ...bucket.env, ETCD_KLOSET_OPS_PORT: String(ports[index]!) }),
      ),
    ]);
    const clusters = numberedNames('cluster', Math.max(clusterCount, SAMPLED_BACKUPS));
    await fleet.register(clusters);
    await fleet.backUp(clusters);
    const requestsBefore = await countRequests(ports);
    await fleet.backUp(clusters.slice(0, SAMPLED_BACKUPS));
    const backupRequests = ((await countRequests(ports)) - requestsBefore) / SAMPLED_BACKUPS;
    if (clusterCount === 0) return backupRequests;

    console.log(`## A prune and a check of ${clusterCount} clusters, with 100 ms of store latency`);
    const durationsMs: number[] = [];
    for (const workerCount of [1, 2]) {
      bucket.proxy!.setLinkSpeed({ delayMs: 0 });
      await fleet.run('store-keeper');
      // The new worker first compiles its code, and each cluster has its first prune.
      await maintain(fleet);
      bucket.proxy!.setLinkSpeed({ delayMs: 50 });
      const startMs = performance.now();
      await maintain(fleet);
      durationsMs.push(performance.now() - startMs);
      console.log(`  ${workerCount} maintenance workers: ${formatSeconds(durationsMs.at(-1)!)}`);
    }
    const ratio = durationsMs[0]! / durationsMs[1]!;
    const verdict = ratio >= MIN_THROUGHPUT_RATIO ? 'met' : 'NOT MET';
    console.log(
      `  → throughput of two workers / that of one: ${ratio.toFixed(2)} (target: at least ${MIN_THROUGHPUT_RATIO}) ${verdict}`,
    );
    return backupRequests;
  } finally {
    await fleet.stop();
    await bucket.stop();
  }
}

/** @throws if a task fails */
async function maintain({ system }: ServedFleet): Promise<void> {
  for (const task of TASKS) await (await callApi(system, 'POST', `${ROUTE}/${task}`)).arrayBuffer();
  await pollUntil(async () => {
    const status = await getJson<components['schemas']['Maintenance']>(system, ROUTE);
    const [failure] = TASKS.flatMap((task) => status[task].failed ?? []);
    if (failure !== undefined) throw new Error(failure.message);
    return TASKS.every((task) => status[task].state === 'idle');
  });
}

/** Reading a bucket's clock takes no request. */
async function countRequests(ports: readonly number[]): Promise<number> {
  let count = 0;
  for (const port of ports) {
    const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    for (const [, labels, sample] of metrics.matchAll(/^kloset_store_request_seconds_count\{(.*)\} (\d+)/gm))
      if (!labels!.includes('"now"')) count += Number(sample);
  }
  return count;
}
