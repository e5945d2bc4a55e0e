/**
 * Measures the list of `revert` for a period that consists of pod updates:
 *
 *   npm run bench -- revert-list [--megabytes=120] [--updates=20000]
 */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { EtcdCluster, fillEtcdWithKubeObjects, requireEtcd } from '@etcd-kloset/testing';
import { forEachConcurrently, pollUntil } from '@etcd-kloset/timing';
import { runAndMeasure } from './measured-run.ts';
import { numberOption, printMeasurement } from './report.ts';

const PROGRAM = path.resolve('apps/cli/dist/etcd-kloset.js');
const REPORT_USAGE =
  'data:text/javascript,process.on("exit", () => console.log(JSON.stringify(process.resourceUsage())))';

if (spawnSync(process.execPath, ['apps/cli/build.ts'], { stdio: 'inherit' }).status !== 0) process.exit(1);
await requireEtcd('3.5', console.log);
const etcd = await EtcdCluster.start();
const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-bench-'));
const keyFile = path.join(folder, 'owner.key');
const env = {
  ETCD_KLOSET_STORE: path.join(folder, 'store'),
  ETCD_KLOSET_CLUSTER: 'prod',
  ETCD_KLOSET_ENDPOINTS: etcd.endpoints.join(','),
};
const toArguments = (...words: string[]): string[] => [PROGRAM, ...words, '--key-file', keyFile];

try {
  const client = await etcd.createClient();
  await fillEtcdWithKubeObjects(client, { targetBytes: numberOption('megabytes', 120) * 1e6 });
  await runAndMeasure(process.execPath, [PROGRAM, 'init', '--generate-identity', keyFile], env);
  await runAndMeasure(process.execPath, toArguments('backup'), env);
  const follower = spawn(process.execPath, toArguments('follow', '--interval', '5s'), {
    env: { ...process.env, ...env },
    stdio: 'ignore',
  });
  const { kvs: pods } = await client.range('/registry/pods/', { rangeEnd: '/registry/pods0' });
  const updates = Array.from(
    { length: numberOption('updates', 20_000) },
    (_, index) => pods[index % pods.length]!,
  );
  await forEachConcurrently(updates, { atOnce: 32 }, async ({ key, value }) => {
    await client.put(key, value);
  });
  const revision = Number((await client.status()).revision);
  const hasStoredUpdates = async (): Promise<boolean> => {
    const { stdout } = await runAndMeasure(process.execPath, toArguments('restore-points', '--json'), env);
    return (JSON.parse(stdout) as { to: number }[]).some(({ to }) => to >= revision);
  };
  await pollUntil(hasStoredUpdates, {
    intervalMs: 3000,
    timeoutMs: 300_000,
    onTimeout: () => {
      throw new Error('The follower did not store the updates.');
    },
  }).finally(() => follower.kill());

  const { stdout } = await runAndMeasure(
    process.execPath,
    ['--import', REPORT_USAGE, ...toArguments('revert')],
    env,
  );
  const usage = JSON.parse(stdout.trim().split('\n').at(-1)!) as NodeJS.ResourceUsage;
  console.log(`${updates.length} updates of ${pods.length} pods`);
  printMeasurement('CPU time of the list, in seconds', (usage.userCPUTime + usage.systemCPUTime) / 1e6, 6);
  printMeasurement('memory of the list, in MB', usage.maxRSS / 1000, 500);
} finally {
  await etcd.stop();
  rmSync(folder, { recursive: true, force: true });
}
