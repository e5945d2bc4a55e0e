/**
 * Compares hourly incremental snapshots and continuous backup with full snapshots. Each simulated hour has Kubernetes' twelve
 * compactions. Backups run in this process, as in a service.
 *
 *   npm run bench -- incremental [--hours=4] [--megabytes=400] [--etcd=3.5]
 */
import { spawn, spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import path from 'node:path';
import { connectEtcd, readRangeInPages } from '@etcd-kloset/etcd';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { backupCluster } from '@etcd-kloset/backup';
import {
  simulateHourOfKubeActivity,
  type ChurnReport,
  EtcdCluster,
  type EtcdVersion,
  fillEtcdWithKubeObjects,
  requireEtcd,
} from '@etcd-kloset/testing';
import { makeTestStore } from '../e2e/support/test-store.ts';
import { readCpuMs } from './etcd-burden.ts';
import { followDuring, type FollowerCost } from './follow-during.ts';
import { median } from './measured-run.ts';
import { formatMegabytes, numberOption, printMeasurement } from './report.ts';

const MEGABYTES = numberOption('megabytes', 400);
const DAILY = { fullEveryMs: 86_400_000 };
/** `setup` and the services also verify the change log if continuous backup is on. */
const DAILY_WITH_CHANGE_LOG = { ...DAILY, verifyChangeLog: true };

await measureIncrementalSnapshots(numberOption('hours', 4), String(numberOption('etcd', 3.5)) as EtcdVersion);

async function measureIncrementalSnapshots(count: number, version: EtcdVersion): Promise<void> {
  const tools = await requireEtcd(version, console.log);
  const at = await makeTestStore();
  const etcd = await EtcdCluster.start({ version, flags: ['--quota-backend-bytes=8000000000'] });
  const readEtcdCpuMs = (): number => readCpuMs(etcd.members[0]!.pid!);
  try {
    const client = await etcd.createClient();
    const state = await fillEtcdWithKubeObjects(client, { targetBytes: MEGABYTES * 1e6 });
    await simulateHourOfKubeActivity(client, state);
    const { dbSize } = await client.status();
    console.log(
      `\n## Hourly incremental snapshots of a database of ${formatMegabytes(dbSize)} in etcd ${version}`,
    );
    const save = (): Cost => {
      const file = path.join(at.folder, 'saved.db');
      rmSync(file, { force: true });
      const served = readEtcdCpuMs();
      const begun = performance.now();
      // The second line of `times` is the CPU time of the shell's children.
      const { stdout, status } = spawnSync(
        '/bin/sh',
        [
          '-c',
          '"$@" >/dev/null 2>&1 || exit 1; times',
          'sh',
          tools.etcdctl,
          '--endpoints',
          etcd.endpoints[0]!,
          'snapshot',
          'save',
          file,
        ],
        { encoding: 'utf8', env: { ...process.env, ETCDCTL_API: '3' } },
      );
      if (status !== 0) throw new Error('etcdctl snapshot save failed');
      const times = [...stdout.split('\n')[1]!.matchAll(/(\d+)m([\d.]+)s/g)];
      const own = times.reduce(
        (sum, [, minutes, seconds]) => sum + Number(minutes) * 60_000 + Number(seconds) * 1000,
        0,
      );
      return { ms: performance.now() - begun, own, served: readEtcdCpuMs() - served, received: dbSize };
    };
    const backUp = async (
      cluster: string,
      settings: Partial<typeof DAILY_WITH_CHANGE_LOG> = {},
    ): Promise<MadeCost> => {
      const [served, begun, before] = [readEtcdCpuMs(), performance.now(), process.cpuUsage()];
      const connection = { endpoints: etcd.endpoints };
      const summary = await backupCluster({
        store: at.store,
        ring: at.owner,
        cluster,
        connection,
        ...settings,
        warn: (sentence) => console.log(`  warning: ${sentence}`),
        stageDone: (stage, ms) => stages.push(`${stage} ${Math.round(ms)} ms`),
      });
      const ms = performance.now() - begun;
      const { user, system } = process.cpuUsage(before);
      return {
        ms,
        own: (user + system) / 1000,
        served: readEtcdCpuMs() - served,
        received: summary.bytes.stream,
        summary,
      };
    };
    let stages: string[] = [];
    // The first backups warm up the process.
    await backUp('followed', DAILY_WITH_CHANGE_LOG);
    await backUp('light', DAILY);
    await backUp('whole');
    const hours: {
      save: Cost;
      whole: MadeCost;
      light: MadeCost;
      withChangeLog: MadeCost;
      alone: EtcdRequestTimes;
      followed: FollowerCost;
    }[] = [];
    for (let hour = 1; hour <= count; hour++) {
      const followed = await followDuring(at, 'followed', etcd.endpoints, () =>
        simulateHourOfKubeActivity(client, state),
      );
      const saved = save();
      const alone = await measureEtcdRequests(etcd.endpoints);
      const whole = await backUp('whole');
      const withChangeLog = await backUp('followed', DAILY_WITH_CHANGE_LOG);
      stages = [];
      const light = await backUp('light', DAILY);
      console.log(
        `  ${hour}: etcdctl ${formatCost(saved)}\n     full        ${formatCost(whole)}\n     ${formatKind(withChangeLog)} ${formatCost(withChangeLog)}, with continuous backup\n     ${formatKind(light)} ${formatCost(light)}; ` +
          `${light.summary.rows.new} new rows; ${stages.join(', ')}\n     HashKV  ${Math.round(alone.hash)} ms, all keys ${Math.round(alone.list)} ms\n     continuous  ${formatMegabytes(followed.received)} in ` +
          `${followed.objects} objects of ${formatMegabytes(followed.sent)}: CPU ${Math.round(followed.own)} ms`,
      );
      hours.push({ save: saved, whole, light, withChangeLog, alone, followed });
    }
    const hourlyMedian = (of: (hour: (typeof hours)[number]) => number): number => median(hours.map(of));
    const ratio = (of: (cost: Cost) => number, than: 'save' | 'whole'): number =>
      median(hours.map((hour) => of(hour.light) / of(hour[than])));
    printMeasurement(
      'bytes from etcd / those of etcdctl snapshot save',
      ratio(({ received }) => received, 'save'),
    );
    printMeasurement(
      'time of an hourly backup / that of etcdctl snapshot save',
      ratio(({ ms }) => ms, 'save'),
      0.7,
    );
    printMeasurement(
      'the same with continuous backup',
      hourlyMedian((hour) => hour.withChangeLog.ms / hour.save.ms),
      0.7,
    );
    printMeasurement(
      'time of one HashKV / that of etcdctl snapshot save',
      hourlyMedian((hour) => hour.alone.hash / hour.save.ms),
    );
    printMeasurement(
      'time to list all keys / that of etcdctl snapshot save',
      hourlyMedian((hour) => hour.alone.list / hour.save.ms),
    );
    printMeasurement(
      'CPU time, ours / that of etcdctl snapshot save',
      ratio(({ own }) => own, 'save'),
    );
    printMeasurement(
      'CPU time, ours and etcd’s / that of etcdctl snapshot save',
      ratio(({ own, served }) => own + served, 'save'),
    );
    printMeasurement(
      'CPU time, ours and etcd’s / that of a full snapshot',
      ratio(({ own, served }) => own + served, 'whole'),
    );
    printMeasurement(
      'an hour of continuous backup / a full snapshot: CPU time',
      hourlyMedian(({ followed, whole }) => followed.own / whole.own),
    );
    printMeasurement(
      'bytes from etcd',
      hourlyMedian(({ followed, whole }) => followed.received / whole.received),
    );
    printMeasurement(
      'bytes to the store',
      hourlyMedian(({ followed, whole }) => followed.sent / whole.summary.bytes.added),
    );

    const costs: number[] = [];
    const simulateHour = async (): Promise<ChurnReport> => {
      const before = readEtcdCpuMs();
      const report = await simulateHourOfKubeActivity(client, state);
      costs.push(readEtcdCpuMs() - before);
      return report;
    };
    const ratios: number[] = [];
    for (let turn = 0; turn < count; turn++) {
      await followDuring(at, 'followed', etcd.endpoints, simulateHour);
      // An API server asks for the value before each change, too.
      const words = ['--endpoints', etcd.endpoints[0]!, 'watch', '', '--prefix', '--prev-kv'];
      const watcher = spawn(tools.etcdctl, words, { stdio: 'ignore' });
      await simulateHour().finally(() => watcher.kill());
      ratios.push(costs.at(-2)! / costs.at(-1)!);
      await backUp('followed', DAILY_WITH_CHANGE_LOG);
    }
    console.log(
      `  etcd’s CPU time for an hour, alternately with a follower and a watcher: ${costs.join(', ')} ms`,
    );
    printMeasurement('etcd with a follower / with an API server’s watch', median(ratios), 1);
  } finally {
    await etcd.stop();
    await at.remove();
  }
}

/** Milliseconds that etcd needs for the two requests of every incremental snapshot. It serves them one after the other. */
interface EtcdRequestTimes {
  readonly hash: number;
  readonly list: number;
}

async function measureEtcdRequests(endpoints: readonly string[]): Promise<EtcdRequestTimes> {
  const client = await connectEtcd({ endpoints });
  const [member] = await client.members();
  const begun = performance.now();
  await client.hashKV(member!, 0n);
  const hashed = performance.now();
  const pages = readRangeInPages({}, (part) => client.readKeysOnlyPage({ ...part, limit: 10_000 }));
  while ((await pages.next()).done !== true);
  client.close();
  return { hash: hashed - begun, list: performance.now() - hashed };
}

interface Cost {
  readonly ms: number;
  /** CPU time in milliseconds, without etcd's. */
  readonly own: number;
  /** etcd's CPU time in milliseconds. */
  readonly served: number;
  readonly received: number;
}

interface MadeCost extends Cost {
  readonly summary: SnapshotSummary;
}

function formatKind({ summary }: MadeCost): string {
  return summary.basis?.full === undefined ? 'FULL       ' : 'incremental';
}

function formatCost({ ms, own, served, received }: Cost): string {
  return `${Math.round(ms)} ms, CPU ${Math.round(own)} ms and ${Math.round(served)} ms of etcd, ${formatMegabytes(received)}`;
}
