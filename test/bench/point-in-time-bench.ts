/**
 * Compares a verified point-in-time restore with a restore of its base snapshot, one hour and a day after the snapshot.
 *
 *   npm run bench -- point-in-time [--hours=24] [--megabytes=400] [--rounds=9]
 */
import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { backupCluster } from '@etcd-kloset/backup';
import { churnKubeHour, EtcdCluster, fillKube, requireEtcd } from '@etcd-kloset/testing';
import { makeTestStore } from '../e2e/support/test-store.ts';
import { followDuring } from './follow-during.ts';
import { runAndMeasure, median } from './measured-run.ts';
import { formatMegabytes, numberOption, printMeasurement, formatSeconds } from './report.ts';

const CLUSTER = 'bench';

if (spawnSync(process.execPath, ['apps/cli/build.ts'], { stdio: 'inherit' }).status !== 0) process.exit(1);
const tools = await requireEtcd('3.5', console.log);
const at = await makeTestStore();
const etcd = await EtcdCluster.start({ flags: ['--quota-backend-bytes=8000000000'] });
try {
  const client = await etcd.client();
  const state = await fillKube(client, { targetBytes: numberOption('megabytes', 400) * 1e6 });
  await churnKubeHour(client, state);
  const { endpoints } = etcd;
  await backupCluster({ store: at.store, ring: at.owner, cluster: CLUSTER, connection: { endpoints } });
  console.log(
    `\n## Point-in-time restores of a database of ${formatMegabytes((await client.status()).dbSize)}`,
  );
  const hours = numberOption('hours', 24);
  for (let hour = 1; hour <= hours; hour++) {
    const isMeasured = hour === 1 || hour === hours;
    await followDuring(at, CLUSTER, endpoints, async () => {
      const report = await churnKubeHour(client, state);
      let { revision } = report;
      // The follower collects the hash of the last compaction when it receives a write.
      for (let count = 0; isMeasured && count < 5; count++) {
        await sleep(500);
        revision = await client.put('tick', String(count));
      }
      return { ...report, revision };
    });
    if (isMeasured) await compareRestores(hour);
  }
} finally {
  await etcd.stop();
  await at.remove();
}

/** Alternates between restoring the snapshot and restoring the newest verified revision. */
async function compareRestores(hour: number): Promise<void> {
  const [output, passphrase] = [path.join(at.folder, 'restored'), path.join(at.folder, 'passphrase')];
  // A test store's passphrase has no key stretching, so it unlocks as fast as an identity.
  writeFileSync(passphrase, 'open sesame', { mode: 0o600 });
  const restore = async (...options: readonly string[]): ReturnType<typeof runAndMeasure> => {
    const run = await runAndMeasure(process.execPath, [
      ...['apps/cli/dist/etcd-kloset.js', 'restore', 'latest', '--json', '--no-cache'],
      ...['--store', at.storeFolder, '--cluster', CLUSTER, '--passphrase-file', passphrase, ...options],
    ]);
    rmSync(output, { recursive: true });
    return run;
  };
  const newest = await restore('--output', output, '--time', 'now');
  const { revision: end, verifiedUpTo: revision } = JSON.parse(newest.stdout) as Record<
    'revision' | 'verifiedUpTo',
    number
  >;
  console.log(`  hour ${hour}: restoring revision ${revision}; the change log ends at ${end}`);
  for (const [where, target] of [
    ['a file', ['--output', output]],
    ['a data directory', ['--data-dir', output, '--etcdutl', tools.etcdutl ?? tools.etcdctl]],
  ] as const) {
    const [snapshots, points]: [number[], number[]] = [[], []];
    for (let round = 0; round < numberOption('rounds', 9); round++) {
      snapshots.push((await restore(...target)).ms);
      const { ms, stdout } = await restore(...target, '--revision', String(revision));
      const { verification } = JSON.parse(stdout) as { verification: string };
      if (verification !== 'verified') throw new Error(`revision ${revision} is ${verification}`);
      points.push(ms);
    }
    const [snapshot, point] = [median(snapshots), median(points)];
    console.log(
      `  to ${where}: the snapshot in ${formatSeconds(snapshot)}, the restore point in ${formatSeconds(point)}`,
    );
    printMeasurement(
      `a restore point in hour ${hour} / its snapshot`,
      point / snapshot,
      hour === 1 ? 1.5 : undefined,
    );
  }
}
