/*
 * Compares the store of a busy cluster with the plan of `setup`. Months of its writes would take hours, so this has two parts.
 * A few real hours show the size of a snapshot and of an hour of change log. The real retention, prune and lock extension then
 * run daily on small objects in their place, and show how many of each the store keeps.
 */
/* eslint-disable @nx/enforce-module-boundaries -- The benchmark uses the estimate of `setup`, and the test cluster of retention. */
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { connectEtcd } from '@etcd-kloset/etcd';
import {
  chunkName,
  computeMaxReplayCost,
  DEFAULT_SETUP_POLICY,
  estimateReplayCost,
  findNewestSnapshot,
  type ProtectionPolicy,
  readSegmentOutlines,
  recordPolicy,
  recordTaskResult,
} from '@etcd-kloset/kloset';
import { type MemoryStorage } from '@etcd-kloset/kloset/testing';
import { EtcdCluster, fillEtcdWithKubeObjects, simulateHourOfKubeActivity } from '@etcd-kloset/testing';
import {
  type EtcdLoad,
  estimateStore,
  type StoreEstimate,
} from '../../../libs/control-plane/setup/src/store-growth.ts';
import { FollowedCluster } from '../../../libs/engine/retention/src/spec-support/followed-cluster.ts';
import { Followers } from './followers.ts';
import { HOSTS, HOUR_MS, Installation, LOCK_DAYS, MINUTE_MS } from './installation.ts';
import { type Log } from './measure-commands.ts';
import { priceRequests } from './meter.ts';

const POLICY: ProtectionPolicy = { ...DEFAULT_SETUP_POLICY, lock: { mode: 'compliance', days: LOCK_DAYS } };
/** One renewal of the locks, over which the results are averaged. */
const MEASURED_DAYS = 8;

interface RealHours {
  readonly load: EtcdLoad;
  readonly firstBytes: number;
  readonly bytesPerSnapshot: number;
  /** With the merged copies and the indexes, which the lock keeps too. */
  readonly logBytesPerHour: number;
  /** How many hours of changes a restore may replay. */
  readonly replayLimitHours: number;
}

interface Growth {
  readonly listed: number;
  readonly storedSnapshots: number;
  readonly logHours: number;
  /** For retention, prune and lock extension, in a month. */
  readonly dollars: number;
}

export async function measureGrowth(
  { megabytes, hours, days }: Readonly<Record<'megabytes' | 'hours' | 'days', number>>,
  log: Log,
): Promise<Growth & { readonly plan: StoreEstimate; readonly bytes: number }> {
  const real = await measureRealHours(megabytes, hours);
  log(JSON.stringify(real));
  const growth = await countKeptObjects(days, real.replayLimitHours);
  const bytes =
    real.firstBytes + growth.storedSnapshots * real.bytesPerSnapshot + growth.logHours * real.logBytesPerHour;
  const { databaseBytes, writes } = real.load;
  // The plan trusts only the average of a longer time.
  const load = {
    databaseBytes,
    writes: { count: 24 * writes!.count, bytes: 24 * writes!.bytes, uptimeMs: 24 * writes!.uptimeMs },
  };
  return { ...growth, bytes, plan: estimateStore(POLICY, load) };
}

function sumBytes({ objects }: MemoryStorage, prefix: string): number {
  return [...objects.values()].reduce(
    (sum, { name, bytes }) => sum + (name.startsWith(prefix) ? bytes.length : 0),
    0,
  );
}

async function measureRealHours(megabytes: number, hours: number): Promise<RealHours> {
  const etcd = await EtcdCluster.start({ flags: ['--unsafe-no-fsync', '--quota-backend-bytes=8000000000'] });
  const { address } = etcd.members[0]!;
  const [client, watchClient] = [await etcd.createClient(), await connectEtcd({ endpoints: [address] })];
  try {
    const state = await fillEtcdWithKubeObjects(client, { targetBytes: megabytes * 1e6 });
    const [member] = await watchClient.members();
    const before = (await watchClient.readWriteTotals(member!))!;
    const installation = new Installation(path.join(etcd.folder, 'hosts'), address);
    const { bucket, startMs } = installation;
    await installation.install(25);
    installation.advanceTo(startMs + 10_000);
    await installation.runUnit(HOSTS[0], 'backup');
    const firstBytes = sumBytes(bucket, 'clusters/');
    const base = (await findNewestSnapshot(installation.owner, () => true))!;
    const followers = new Followers(installation, client, watchClient, base);
    let minutes = 0;
    const endMinute = async (): Promise<void> => {
      installation.advanceTo(startMs + ++minutes * MINUTE_MS);
      await followers.runMinute(() => followers.receiveWrites());
    };
    // The load grants one lease in each of its minutes.
    const grantLease = client.grantLease.bind(client);
    client.grantLease = (...lease) => endMinute().then(() => grantLease(...lease));
    for (let hour = 1; hour <= hours; hour++) {
      await simulateHourOfKubeActivity(client, state);
      await followers.runMinute(() => followers.receiveWrites());
      installation.advanceTo(startMs + hour * HOUR_MS + 10_000);
      await installation.runUnit(HOSTS[0], 'backup');
    }
    const bytesPerSnapshot = (sumBytes(bucket, 'clusters/') - firstBytes) / hours;
    const replayCost = estimateReplayCost(await readSegmentOutlines(installation.owner, new Date(1)));
    installation.advanceTo(startMs + (hours + 3) * HOUR_MS);
    await installation.runOnHost(HOSTS[0], ['prune']);
    const after = (await watchClient.readWriteTotals(member!))!;
    return {
      load: {
        databaseBytes: (await watchClient.status(member!)).dbSizeInUse,
        writes: {
          count: after.count - before.count,
          bytes: after.bytes - before.bytes,
          uptimeMs: hours * HOUR_MS,
        },
      },
      firstBytes,
      bytesPerSnapshot,
      logBytesPerHour: sumBytes(bucket, 'followed/') / hours,
      replayLimitHours: (hours * computeMaxReplayCost(base)) / replayCost,
    };
  } finally {
    client.close();
    watchClient.close();
    await etcd.stop();
  }
}

/** The store begins with the monthly snapshots of the rest of a year. */
async function countKeptObjects(days: number, replayLimitHours: number): Promise<Growth> {
  const test = await FollowedCluster.create(LOCK_DAYS);
  const { storage, owner } = test;
  await recordPolicy(owner, POLICY);
  const backUp = async (): Promise<void> => {
    const digest = randomBytes(32).toString('hex');
    await storage.put(chunkName(owner.id, digest), Buffer.alloc(1));
    await test.backUp({}, [{ kind: 'chunk', digest, size: 1 }]);
  };
  for (let day = days; day < 365; day += 30) {
    await backUp();
    test.wait(30 * 24);
  }
  const count = (pattern: RegExp): number =>
    [...storage.objects.keys()].filter((name) => pattern.test(name)).length;
  const totals = { listed: 0, storedSnapshots: 0, logHours: 0, dollars: 0 };
  let minReplayLimitBytes: number | undefined;
  for (let day = 0; day < days; day++) {
    const share = day < days - MEASURED_DAYS ? 0 : 1 / MEASURED_DAYS;
    for (let hour = 0; hour < 24; hour++) {
      await backUp();
      test.wait(0.5);
      await test.follow();
      test.wait(0.5);
      if (hour !== 11 || share === 0) continue;
      // Halfway between two runs of maintenance, the store has its average size.
      totals.listed += share * (await test.listSnapshotIds()).length;
      totals.storedSnapshots += share * count(/\/chunks\//);
      totals.logHours += share * count(/^followed\/\w+\/\d/);
    }
    minReplayLimitBytes ??=
      replayLimitHours * estimateReplayCost((await readSegmentOutlines(owner, new Date(1))).slice(-1));
    storage.requests.length = 0;
    await test.extendLocks();
    await test.forget({ minReplayLimitBytes });
    await recordTaskResult(test.host, 'retention', {});
    const { stopped } = await test.prune();
    if (stopped !== undefined) throw stopped;
    totals.dollars += share * 30 * priceRequests(storage.requests);
  }
  return totals;
}
