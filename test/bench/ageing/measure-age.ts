/* Ages an installation, and measures its units and the commands of an operator. */
import path from 'node:path';
import { connectEtcd } from '@etcd-kloset/etcd';
import { findNewestSnapshot } from '@etcd-kloset/kloset';
import { EtcdCluster } from '@etcd-kloset/testing';
import { Followers, KEY_COUNT, writeKey } from './followers.ts';
import { DayGenerator } from './generate-day.ts';
import { DAY_MS, HOSTS, Installation, LOCK_DAYS, MINUTE_MS } from './installation.ts';
import { type Log, measureRestores, measureStatus } from './measure-commands.ts';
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
  /** The file that receives the aged bucket. */
  readonly saveTo: string | undefined;
  readonly log: Log;
}

export interface AgeingResult {
  /** For a month of 30 days. */
  readonly units: Record<
    string,
    { readonly requests: number; readonly dollars: number; readonly bytes: number }
  >;
  readonly restoreRequests: Record<string, number>;
  readonly statusRequests: readonly number[];
  readonly versions: number;
  /** How many versions the last 24 hours added, and how many the measured prune deleted. */
  readonly turnover: { readonly added: number; readonly deleted: number };
}

/** Prune has deleted the segments, and the hourly snapshots, of the days before these. */
const KEPT_DAYS = { segments: 34, snapshots: 43 };
/** The active host lists everything during the daily maintenance and after it. A standby host does so once. */
const FULL_ROUNDS_PER_DAY = 2;
/** The standby hosts monitor this often. */
const STANDBY_MINUTES = 10;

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
    const statusRequests = await passDays(installation, followers, options);
    const routine = await measureDay(installation, followers, options);
    if (options.saveTo !== undefined) installation.save(options.saveTo);
    statusRequests.push(await measureStatus(installation, options.log));
    return { ...routine, statusRequests, restoreRequests: await measureRestores(installation, options.log) };
  } finally {
    client.close();
    watchClient.close();
    await etcd.stop();
  }
}

/** @returns the requests of `status` late on the real days, when it has the most indexes and segments to read */
async function passDays(
  installation: Installation,
  followers: Followers,
  { days, realDays, oldSegments, log }: AgeingOptions,
): Promise<number[]> {
  const generator = new DayGenerator(installation, followers);
  const statusRequests: number[] = [];
  for (let day = 0; day < days; day++) {
    const dayMs = installation.startMs + day * DAY_MS;
    const daysLeft = days - day;
    // Prune deletes chunks two days after their records, so the measured run needs one before that.
    if (daysLeft === 2 && days > KEPT_DAYS.snapshots)
      await installation.runOnHost(HOSTS[0], ['prune'], {
        ETCD_KLOSET_CACHE_DIR: path.join(installation.folder, HOSTS[0], 'maintenance/cache'),
      });
    if (daysLeft > KEPT_DAYS.snapshots) await generator.generateExpiredDay(dayMs, daysLeft);
    else if (daysLeft > realDays)
      await generator.generate(dayMs, daysLeft > KEPT_DAYS.segments ? 0 : oldSegments);
    else {
      await runMinutes(installation, followers, dayMs, 160);
      await installation.runUnit(HOSTS[0], 'maintenance');
      await runMinutes(installation, followers, dayMs + 160 * MINUTE_MS, 1279);
      statusRequests.push(await measureStatus(installation, log));
      await runMinutes(installation, followers, dayMs + DAY_MS - MINUTE_MS, 1);
    }
    if (daysLeft <= realDays + 1)
      log(
        `written on a ${daysLeft > realDays ? 'generated' : 'real'} day: ${formatCounts(listVersions(installation, dayMs))}`,
      );
  }
  spreadRenewals(installation);
  return statusRequests;
}

/** The first real lock extension has renewed all old objects at once. Daily runs would renew an eighth of them each. */
function spreadRenewals({ bucket }: Installation): void {
  const dueMs = Date.now() + (LOCK_DAYS + 1) * DAY_MS;
  const renewed = [...bucket.objects.values()].filter(
    ({ modified, lockedUntil }) => +modified < Date.now() - 10 * DAY_MS && +lockedUntil! > dueMs,
  );
  for (const [index, version] of renewed.entries())
    version.lockedUntil = new Date(dueMs + (index % 8) * DAY_MS);
}

/** @param monitor has the round of one host. Without it, only the active host's backups run */
async function runMinutes(
  installation: Installation,
  followers: Followers,
  fromMs: number,
  count: number,
  monitor?: (host: string) => Promise<unknown>,
): Promise<void> {
  for (let minuteMs = fromMs; minuteMs < fromMs + count * MINUTE_MS; minuteMs += MINUTE_MS) {
    const minute = new Date(minuteMs).getUTCMinutes();
    installation.advanceTo(minuteMs + 10_000);
    if (minute === 0 && minuteMs > installation.startMs) await followers.compact();
    if (minute === 0) await installation.runUnit(HOSTS[0], 'backup');
    if (minute === 10 && monitor !== undefined)
      for (const host of HOSTS) await installation.runUnit(host, 'backup');
    installation.advanceTo(minuteMs + 30_000);
    for (const host of HOSTS) await monitor?.(host);
    installation.advanceTo(minuteMs + 50_000);
    await followers.runMinute();
  }
}

async function measureDay(
  installation: Installation,
  followers: Followers,
  { days, minutes, log }: AgeingOptions,
): Promise<Pick<AgeingResult, 'units' | 'versions' | 'turnover'>> {
  const { meter } = installation;
  let timeMs = installation.startMs + days * DAY_MS;
  const run = async (count: number, monitor?: Parameters<typeof runMinutes>[4]): Promise<void> => {
    await runMinutes(installation, followers, timeMs, count, monitor);
    timeMs += count * MINUTE_MS;
  };
  const runRound = (host: string): Promise<string> => installation.runUnit(host, 'follow');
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
  await run(160 - STANDBY_MINUTES);
  // Once a day, the backup unit of each host reads the policy.
  meter.usageByUnit.clear();
  for (const host of HOSTS.slice(1)) await installation.runUnit(host, 'backup');
  record('backup, policy', meter.usageByUnit.get('backup')!, HOSTS.length / 2);
  await run(STANDBY_MINUTES, runRound);
  meter.usageByUnit.clear();
  const versionsBefore = listVersions(installation, 0);
  await installation.runUnit(HOSTS[0], 'maintenance');
  const deleted = versionsBefore.filter((name) => !installation.bucket.history.has(name));
  log(`deleted: ${formatCounts(deleted)}`);
  await run(1, runRound);
  for (const [unit, usage] of meter.usageByUnit) if (DAILY_TASKS.includes(unit)) record(unit, usage, 1);
  record('status, full rounds', meter.usageByUnit.get('status')!, FULL_ROUNDS_PER_DAY);
  record('standby, full rounds', meter.usageByUnit.get('standby')!, 1);
  // Each of the other hosts finds nothing due, except that it reads all locks itself once a week.
  const lockExtension = meter.usageByUnit.get(DAILY_TASKS[0]!)!;
  const reads = lockExtension.requests.filter((request) => !/^(lock |list-versions .*[^/]$)/.test(request));
  record('locks, other hosts', { ...lockExtension, requests: reads }, 2 / 7);

  meter.usageByUnit.clear();
  await run(minutes, runRound);
  for (const [unit, usage] of meter.usageByUnit) record(unit, usage, 1440 / minutes);
  const versions = listVersions(installation, 0);
  log(`versions: ${formatCounts(versions)}`);
  const added = listVersions(installation, Date.now() - DAY_MS).length;
  return { units, versions: versions.length, turnover: { added, deleted: deleted.length } };
}

/** Returns an object's name once for each of its versions and delete markers. */
function listVersions({ bucket }: Installation, sinceMs: number): string[] {
  return [...bucket.history.values()]
    .flat()
    .flatMap(({ name, modified }) => (+modified >= sinceMs ? name : []));
}
