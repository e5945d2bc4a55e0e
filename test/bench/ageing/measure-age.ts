/* Ages an installation, and measures its units and the commands of an operator. */
import path from 'node:path';
import { connectEtcd } from '@etcd-kloset/etcd';
import { findNewestSnapshot } from '@etcd-kloset/kloset';
import { EtcdCluster } from '@etcd-kloset/testing';
import { Followers, KEY_COUNT, writeKey } from './followers.ts';
import { DayGenerator, writeDailyEntries } from './generate-day.ts';
import { DAY_MS, HOSTS, HOUR_MS, Installation, MINUTE_MS } from './installation.ts';
import { DAILY_TASKS, formatCounts, priceRequests, type Usage } from './meter.ts';

export interface AgeingOptions {
  readonly days: number;
  /** How long the status units run. The result is scaled to a month. */
  readonly minutes: number;
  /** The number of segments in each hour of the generated days. */
  readonly oldSegments: number;
  /** The number of days before the measured one on which the backup, follow and maintenance units really run. */
  readonly realDays: number;
  readonly hostFiles: number;
  readonly log: (line: string) => void;
}

export interface AgeingResult {
  /** For a month of 30 days. */
  readonly units: Record<
    string,
    { readonly requests: number; readonly dollars: number; readonly bytes: number }
  >;
  readonly restoreRequests: readonly number[];
  readonly statusRequests: readonly number[];
  readonly versions: number;
}

/** Prune has deleted the hourly snapshots and the change log of all earlier days. */
const FULL_RATE_DAYS = 36;
/** Each host lists everything after the daily maintenance, and once more when that listing has become too old. */
const FULL_ROUNDS_PER_DAY = 2;

/** This replaces the process's clock, so it can be called only once. */
export async function measureAge(options: AgeingOptions): Promise<AgeingResult> {
  const etcd = await EtcdCluster.start({ flags: ['--unsafe-no-fsync'] });
  const { address } = etcd.members[0]!;
  const [client, watchClient] = [await etcd.createClient(), await connectEtcd({ endpoints: [address] })];
  try {
    const installation = new Installation(path.join(etcd.folder, 'hosts'), address);
    await installation.install(options.hostFiles);
    await Promise.all(Array.from({ length: KEY_COUNT }, (_, number) => writeKey(client, number)));
    installation.advanceTo(installation.startMs + 10_000);
    await installation.runUnit(HOSTS[0], 'backup');
    const base = (await findNewestSnapshot(installation.owner, () => true))!;
    const followers = new Followers(installation, client, watchClient, base);
    await passDays(installation, followers, options);
    return await measureDay(installation, followers, options);
  } finally {
    client.close();
    watchClient.close();
    await etcd.stop();
  }
}

async function passDays(
  installation: Installation,
  followers: Followers,
  { days, realDays, oldSegments, log }: AgeingOptions,
): Promise<void> {
  const generator = new DayGenerator(installation, followers);
  for (let day = 0; day < days; day++) {
    const dayMs = installation.startMs + day * DAY_MS;
    const daysLeft = days - day;
    if (daysLeft > FULL_RATE_DAYS) {
      // Only weekly and monthly snapshots remain of these days, so the units run once a week.
      installation.advanceTo(dayMs + 2 * HOUR_MS);
      if (day % 7 === 0) {
        await followers.runMinute();
        await followers.compact();
        await installation.runUnit(HOSTS[0], 'backup');
        await installation.runUnit(HOSTS[0], 'maintenance');
      } else await writeDailyEntries(installation.owner);
      if (day % 56 === 0) log(`versions on day ${day}: ${formatCounts(listVersions(installation, 0))}`);
      continue;
    }
    if (daysLeft > realDays) {
      await generator.generate(dayMs, oldSegments);
      if (daysLeft % 7 === 0) await installation.runOnHost(HOSTS[0], ['locks', 'extend']);
    } else {
      await runMinutes(installation, followers, dayMs, 160);
      await installation.runUnit(HOSTS[0], 'maintenance');
      await runMinutes(installation, followers, dayMs + 160 * MINUTE_MS, 1280);
    }
    if (daysLeft <= realDays + 1)
      log(
        `written on a ${daysLeft > realDays ? 'generated' : 'real'} day: ${formatCounts(listVersions(installation, dayMs))}`,
      );
  }
}

/** @param monitor runs when the status timer fires. Without it, only the first host's backup timer fires */
async function runMinutes(
  installation: Installation,
  followers: Followers,
  fromMs: number,
  count: number,
  monitor?: (host: string, minute: number) => Promise<unknown>,
): Promise<void> {
  for (let minuteMs = fromMs; minuteMs < fromMs + count * MINUTE_MS; minuteMs += MINUTE_MS) {
    const minute = new Date(minuteMs).getUTCMinutes();
    installation.advanceTo(minuteMs + 10_000);
    if (minute === 0 && minuteMs > installation.startMs) await followers.compact();
    if (minute === 0 || (monitor !== undefined && (minute === 10 || minute === 20)))
      await installation.runUnit(HOSTS[minute / 10]!, 'backup');
    installation.advanceTo(minuteMs + 30_000);
    await monitor?.(HOSTS[minute % HOSTS.length]!, minute);
    installation.advanceTo(minuteMs + 50_000);
    await followers.runMinute();
  }
}

async function measureDay(
  installation: Installation,
  followers: Followers,
  { days, minutes, log }: AgeingOptions,
): Promise<AgeingResult> {
  const { meter } = installation;
  let timeMs = installation.startMs + days * DAY_MS;
  const run = async (count: number, monitor?: Parameters<typeof runMinutes>[4]): Promise<void> => {
    await runMinutes(installation, followers, timeMs, count, monitor);
    timeMs += count * MINUTE_MS;
  };
  const runStatusUnit = (host: string): Promise<string> => installation.runUnit(host, 'status');
  const units: AgeingResult['units'] = {};
  const record = (unit: string, { requests, bytes }: Usage, timesPerDay: number): void => {
    const factor = 30 * timesPerDay;
    units[unit] = {
      requests: requests.length * factor,
      dollars: priceRequests(requests) * factor,
      bytes: bytes * factor,
    };
    log(
      `${unit} ($${units[unit].dollars.toFixed(3)}, ${units[unit].bytes.toFixed(0)} bytes): ${formatCounts(requests)}`,
    );
  };

  // The first rounds fill the hosts' caches.
  await run(157);
  await run(HOSTS.length, runStatusUnit);
  meter.usageByUnit.clear();
  await installation.runUnit(HOSTS[0], 'maintenance');
  await run(HOSTS.length, runStatusUnit);
  for (const [unit, usage] of meter.usageByUnit) if (DAILY_TASKS.includes(unit)) record(unit, usage, 1);
  record('status, full rounds', meter.usageByUnit.get('status')!, FULL_ROUNDS_PER_DAY);
  // Each of the other hosts finds nothing due, except that it extends the locks itself once a week.
  meter.usageByUnit.clear();
  await installation.runUnit(HOSTS[1], 'maintenance');
  record('other hosts', meter.usageByUnit.get(DAILY_TASKS[0]!)!, 2 / 7);
  await run(HOSTS.length, runStatusUnit);

  meter.usageByUnit.clear();
  const statusRequests: number[] = [];
  await run(minutes, async (host, minute) => {
    await runStatusUnit(host);
    // The number of segments and indexes to read is lowest just after an hour, and highest just before.
    if (![2, 22, 59].includes(minute)) return;
    const { requests } = await meter.measure(() => installation.runOnHost(host, ['status', '--no-cache']));
    statusRequests.push(requests.length);
    log(`status at minute ${minute}: ${formatCounts(requests)}`);
  });
  for (const [unit, usage] of meter.usageByUnit) record(unit, usage, 1440 / minutes);
  const versions = listVersions(installation, 0);
  log(`versions: ${formatCounts(versions)}`);
  return {
    units,
    statusRequests,
    versions: versions.length,
    restoreRequests: await measureRestores(installation, days, log),
  };
}

/** The points lie shortly before a daily snapshot, where the replay is longest. A lock keeps the change log for 30 days. */
async function measureRestores(
  installation: Installation,
  days: number,
  log: AgeingOptions['log'],
): Promise<number[]> {
  const times = [6, 29]
    .filter((daysAgo) => daysAgo < days)
    .map((daysAgo) => installation.startMs + (days - daysAgo) * DAY_MS - 210 * MINUTE_MS)
    .concat(Date.now() - 50 * MINUTE_MS)
    .map((timeMs) => new Date(timeMs).toISOString());
  const { revision } = (await findNewestSnapshot(installation.owner, () => true))!;
  const counts: number[] = [];
  for (const point of [
    [],
    ...['now', ...times].map((time) => ['--time', time]),
    ['--revision', String(revision - 5)],
  ]) {
    const file = path.join(installation.folder, `restored-${counts.length}.db`);
    const { requests } = await installation.meter.measure(() =>
      installation.runAsOwner(['restore', 'latest', ...point, '-o', file]),
    );
    counts.push(requests.filter((request) => !/^get .*\/chunks\//.test(request)).length);
    log(`restore ${point.join(' ')}: ${formatCounts(requests)}`);
  }
  return counts;
}

/** Returns an object's name once for each of its versions and delete markers. */
function listVersions({ bucket }: Installation, sinceMs: number): string[] {
  return [...bucket.history.values()]
    .flat()
    .flatMap(({ name, modified }) => (+modified >= sinceMs ? name : []));
}
