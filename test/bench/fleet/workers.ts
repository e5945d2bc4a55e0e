/* Measures how the throughput grows with the snapshot workers, if each request to the store takes 100 ms. */
import { availableParallelism, cpus } from 'node:os';
import { startMinioBackend } from '../remote-places.ts';
import { numberOption, printMeasurement } from '../report.ts';
import { numberedNames, ServedFleet, WORKERS } from './served-fleet.ts';

const CLUSTERS = numberOption('clusters', 200);
const WORKER_COUNT = 4;

const bucket = await startMinioBackend();
const fleet = await ServedFleet.start({
  places: { main: { url: bucket.url('fleet', 'proxy') } },
  env: bucket.env,
});
try {
  await Promise.all((['api', ...WORKERS] as const).map((service) => fleet.run(service)));
  const clusters = numberedNames('cluster', CLUSTERS);
  await fleet.register(clusters);
  await fleet.backUp(clusters);
  await fleet.settle();
  bucket.proxy!.setLinkSpeed({ delayMs: 50 });
  console.log(`## Small backups with 100 ms of store latency, on ${availableParallelism()} cores`);
  const share = CLUSTERS / (WORKER_COUNT + 1);
  const one = await measureThroughput(clusters.slice(0, share));
  while (fleet.list('snapshot-worker').length < WORKER_COUNT) await fleet.run('snapshot-worker');
  // The new workers first compile their code.
  await fleet.backUp(clusters.slice(0, share), 16);
  printMeasurement(
    `throughput of ${WORKER_COUNT} snapshot workers / that of one`,
    (await measureThroughput(clusters.slice(share))) / one,
  );
} finally {
  await fleet.stop();
  await bucket.stop();
}

/** @returns backups per second */
async function measureThroughput(clusters: readonly string[]): Promise<number> {
  const sumIdleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const [startMs, idleMs] = [performance.now(), sumIdleMs()];
  await fleet.backUp(clusters, clusters.length);
  const ms = performance.now() - startMs;
  const busyPercent = 100 * (1 - (sumIdleMs() - idleMs) / cpus().length / ms);
  const throughput = clusters.length / (ms / 1000);
  console.log(
    `  ${fleet.list('snapshot-worker').length} snapshot workers: ${throughput.toFixed(2)} backups a second, with the cores ${Math.round(busyPercent)} % busy`,
  );
  return throughput;
}
