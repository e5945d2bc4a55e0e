/**
 * Compares the follower's CPU time with etcd's under `etcdctl check perf --load l`, and measures its peak memory. The
 * run includes an extra base snapshot, and ends with one deletion of all keys.
 *
 *   npm run bench -- load [PROGRAM of another build…]
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { EtcdCluster, requireEtcd, run } from '@etcd-kloset/testing';
import { printMeasurement } from './report.ts';

if (spawnSync(process.execPath, ['apps/cli/build.ts'], { stdio: 'inherit' }).status !== 0) process.exit(1);
const { etcdctl } = await requireEtcd('3.5', console.log);
for (const program of ['apps/cli/dist/etcd-kloset.js', ...process.argv.slice(2)]) await measure(program);

async function measure(program: string): Promise<void> {
  const etcd = await EtcdCluster.start({});
  const endpoints = ['--endpoints', etcd.endpoints[0]!];
  const [ownerKey, writerKey] = [path.join(etcd.folder, 'owner.key'), path.join(etcd.folder, 'writer.key')];
  const store = ['--store', path.join(etcd.folder, 'store')];
  await run(process.execPath, [program, 'init', ...store, '--generate-identity', ownerKey]);
  await run(process.execPath, [
    program,
    'keys',
    'writer',
    ...store,
    '--key-file',
    ownerKey,
    '--output',
    writerKey,
  ]);
  const words = ['follow', ...store, ...endpoints, '--cluster', 'prod', '--key-file', writerKey];
  const follower = spawn(process.execPath, [program, ...words], { stdio: 'inherit' });
  const exit = once(follower, 'exit');
  try {
    console.log(`\n## ${program}`);
    await sleep(5000);
    const pids = [follower.pid!, etcd.members[0]!.pid!];
    const ticksBefore = pids.map(readCpuTicks);
    const printUsage = (period: string): void => {
      const [followerTicks, etcdTicks] = pids.map((pid, index) => readCpuTicks(pid) - ticksBefore[index]!);
      const peakKilobytes = Number(
        /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${follower.pid!}/status`, 'utf8'))![1],
      );
      printMeasurement(`the follower's CPU time / etcd's, ${period}`, followerTicks! / etcdTicks!, 0.4);
      printMeasurement(`the follower's peak memory in MB, ${period}`, (peakKilobytes * 1024) / 1e6, 350);
    };
    // The check fails on a machine that is too slow for its 8,000 writes a second, and still reports the rate.
    const check = spawn(etcdctl, [...endpoints, 'check', 'perf', '--load', 'l'], {
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    const output = text(check.stdout);
    await sleep(60_000);
    printUsage('during the writes');
    console.log(`  ${/\d+ writes\/s/.exec(await output)![0]}`);
    await sleep(20_000);
    printUsage('including the deletion');
  } finally {
    follower.kill();
    await exit;
    await etcd.stop();
  }
}

function readCpuTicks(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
  return Number(fields[11]) + Number(fields[12]);
}
