/* Turns the measured costs into the cells of the two tables under "Sizing" in docs/services/operations.md. */
import { type Cost, sum } from './cost.ts';

/** Each cost is that of one cluster, except `idle`. A phase that has not run leaves its figures undefined. */
export interface Figures {
  earlyRegistrationMs?: number;
  firstBackup?: Cost;
  maintenance?: Cost;
  idle?: Cost;
  standbyCpuMs?: number;
  scrapeCpuMs?: number;
  backup?: Cost;
  replicatedBackup?: Cost;
  follow?: Cost;
  followedCount?: number;
}

const DAY_SECONDS = 86_400;
const HOUR_SECONDS = 3600;

export function printSizing(figures: Figures, clusterCount: number): void {
  const { firstBackup, maintenance, idle, backup, replicatedBackup, follow } = figures;
  const printRow = (work: string, everySeconds: number, cost: Cost, worker: string, base?: Cost): void => {
    const subtractBase = (read: (each: Cost) => number): number => read(cost) - (base ? read(base) : 0);
    const cores = subtractBase(({ cpuMs }) => sum(cpuMs)) / everySeconds;
    const millions = (subtractBase(({ requests }) => sum(requests)) * 30 * DAY_SECONDS) / everySeconds / 1000;
    const redisKib = subtractBase(({ redisGrowthBytes }) => redisGrowthBytes) / 1024;
    console.log(
      `  | ${work} | ${cores.toFixed(3)} | ${cost.peakMib[worker] ?? '?'} MiB (${worker}) | ${redisKib.toFixed(1)} KiB | ${millions.toFixed(1)} million |`,
    );
  };
  console.log(
    '## Sizing\n  | Work for 1,000 clusters | Cores | Peak memory of its worker | Redis for each run | Store requests a month |',
  );
  if (backup)
    printRow(
      'Hourly backups',
      HOUR_SECONDS,
      { ...backup, peakMib: (firstBackup ?? backup).peakMib },
      'snapshot-worker',
    );
  if (maintenance) printRow('Daily prune and check', DAY_SECONDS, maintenance, 'store-keeper');
  if (backup && replicatedBackup)
    printRow('Replication to one store', HOUR_SECONDS, replicatedBackup, 'storage-writer', backup);
  if (follow)
    printRow(`Continuous backup (${figures.followedCount!} on one follower)`, 60, follow, 'follower');
  if (idle === undefined || backup === undefined) return;
  const toCores = (services: readonly string[], extraMsPerMinute = 0): string =>
    services
      .map(
        (service) =>
          (idle.cpuMs[service] ?? 0) / idle.seconds +
          (clusterCount * (backup.cpuMs[service] ?? 0)) / HOUR_SECONDS +
          (clusterCount * (maintenance?.cpuMs[service] ?? 0)) / DAY_SECONDS,
      )
      .reduce((total, msPerSecond) => total + msPerSecond / 1000, extraMsPerMinute / 60_000)
      .toFixed(2);
  const toGib = (service: string): string =>
    `${(Math.max(...[firstBackup, maintenance, idle, backup].map((cost) => cost?.peakMib[service] ?? 0)) / 1024).toFixed(1)} GiB`;
  const scrapesMs = 2 * figures.scrapeCpuMs!;
  console.log(`
  | Clusters | ${clusterCount} |
  | Cores of the API's busiest replica | ${toCores(['api'], scrapesMs)} |
  | Memory of each replica of the API | ${toGib('api')} |
  | Cores of all workers together | ${toCores(['snapshot-worker', 'chunk-worker', 'storage-writer', 'store-keeper'])} |
  | Memory of each snapshot worker | ${toGib('snapshot-worker')} |
  | Cores of Redis | ${toCores(['redis'])} |
  Idle, the services make ${((sum(idle.requests) * 30 * DAY_SECONDS) / idle.seconds / 1e6).toFixed(1)} million store requests a month at the measured rate.`);
}
