/**
 * Measures the cost of following many clusters, the loss in a crash, and the pause when a member freezes.
 * A value of 0 for `--clusters`, `--kills` or `--freezes` skips that part.
 *
 *   npm run bench -- follow [--clusters=300] [--etcds=10] [--members=1] [--interval=60] [--minutes=3] [--writes=2]
 *     [--kills=50] [--freezes=6] [--megabytes=400]
 */
import { spawnSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { lastRuns } from '@etcd-kloset/jobs/internal';
import { EtcdCluster, fillEtcdWithKubeObjects, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { TestSystem } from '../e2e/support/services/test-system.ts';
import { measureFreezes, measureKills } from './follow-faults.ts';
import { formatMegabytes, numberOption, printMeasurement } from './report.ts';

const OTHERS = ['api', 'snapshot-worker', 'chunk-worker', 'storage-writer'] as const;

for (const program of [['apps/cli/build.ts'], ['tools/build-services.ts', ...OTHERS, 'follower']])
  if (spawnSync(process.execPath, program, { stdio: 'inherit' }).status !== 0) process.exit(1);
await requireEtcd('3.5', console.log);
const [kills, freezes] = [numberOption('kills', 50), numberOption('freezes', 6)];
if (kills > 0) await measureKills(kills, numberOption('megabytes', 400));
if (freezes > 0) await measureFreezes(freezes, numberOption('megabytes', 400));
if (numberOption('clusters', 300) > 0) await followManyClusters();

/** Measures one follower process with many clusters. A few etcds stand in for them, each under many names. */
async function followManyClusters(): Promise<void> {
  const [clusters, count] = [numberOption('clusters', 300), numberOption('etcds', 10)];
  const [minutes, writes] = [numberOption('minutes', 3), numberOption('writes', 2)];
  const redisServer = await requireRedis(console.log);
  const members = numberOption('members', 1);
  const etcds = await Promise.all(Array.from({ length: count }, () => EtcdCluster.start({ members })));
  const names = Array.from({ length: clusters }, (_, index) => `cluster-${index}`);
  const clusterDefinition = (index: number) => ({
    store: 'main',
    endpoints: [...etcds[index % count]!.endpoints],
    follow: `${numberOption('interval', 60)}s`,
  });
  const system = await TestSystem.start({
    redisServer,
    stores: ['main'],
    redisOptions: { args: ['--appendfsync', 'everysec'] },
    configuration: {
      clusters: Object.fromEntries(names.map((name, index) => [name, clusterDefinition(index)])),
    },
  });
  const writing = new AbortController();
  try {
    console.log(`\n## ${clusters} clusters, followed by one process`);
    const clients = await Promise.all(etcds.map((etcd) => etcd.createClient()));
    for (const client of clients) await fillEtcdWithKubeObjects(client, { targetBytes: 1024 * 1024 });
    await system.runAll(OTHERS);
    // As V8 chooses it in a container of 512 MB.
    const follower = await system.run('follower', { NODE_OPTIONS: '--max-old-space-size=256' });
    console.log(`  none yet: ${formatMegabytes(follower.rss())}`);
    const readFollowerLags = async (): Promise<number[]> =>
      [...(await lastRuns(system.redis, 'main')).followed.values()].map(
        ({ until }) => (Date.now() - Date.parse(until)) / 1000,
      );
    const begun = performance.now();
    await pollUntil(async () => (await readFollowerLags()).length >= clusters, { intervalMs: 1000 });
    console.log(
      `  all begun after ${((performance.now() - begun) / 1000).toFixed(0)} s: ${formatMegabytes(follower.rss())}`,
    );
    const written = clients.map(async (client, each) => {
      for (let i = 0; !writing.signal.aborted; i++) {
        await client.put(`/registry/leases/bench/${i % 100}`, `${each} ${i} ${'x'.repeat(500)}`);
        await sleep(1000 / writes);
      }
    });
    for (let minute = 1; minute <= minutes; minute++) {
      const cpu = follower.cpuSeconds();
      await sleep(60_000);
      const busy = ((follower.cpuSeconds() - cpu) / 60) * 100;
      const behind = Math.max(...(await readFollowerLags())).toFixed(0);
      console.log(
        `  ${minute} min: ${formatMegabytes(follower.rss())}, ${busy.toFixed(0)} % of a processor, the last one ${behind} s behind`,
      );
    }
    writing.abort();
    await Promise.all(written);
    printMeasurement('peak memory / 512 MB', follower.peakRss() / 512e6, 1);
  } finally {
    writing.abort();
    await system.stop();
    await Promise.all(etcds.map((etcd) => etcd.stop()));
  }
}
