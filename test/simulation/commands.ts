/* Runs the product's commands, by calling its libraries as the command line does. */
import { Readable } from 'node:stream';
import { backupCluster, type BackupOptions, importFile } from '@etcd-kloset/backup';
import { readSnapshotCatalog, verifyAllChangeLogs } from '@etcd-kloset/catalog';
import { followCluster } from '@etcd-kloset/change-log';
import {
  buildNewClusterIncidentId,
  checkStore,
  confirmIncidents,
  findNewestSnapshot,
  EXTRA_BASE_FULL_EVERY_MS,
  EXTRA_BASE_LABELS,
  ignoreObjectError,
  listClusterObjects,
  planRepair,
  repair,
  readSnapshotWithRepairs,
  rotateKeys,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import {
  copyChangeLog,
  copyJournal,
  copyKeyFiles,
  copyPlannedSnapshots,
  planCopy,
  reencryptChangeLog,
  reencryptSnapshot,
  rethrowUnlessSnapshotError,
} from '@etcd-kloset/replication';
import { applyForgetPlan, planForget, prune } from '@etcd-kloset/retention';
import { type EventOf, type HistoryEvent } from './events.ts';
import { snapshotFile } from './model/etcd-model.ts';
import { HostProcess } from './model/host-process.ts';
import {
  expectCheckResult,
  expectCopied,
  expectPromisesKept,
  expectRepaired,
  expectRightVerdict,
  expectWindowKept,
  findPromisedWindowMs,
} from './oracle/command-results.ts';
import { scheduler } from './runtime/scheduler.ts';
import { CLUSTER_NAME, Keys, type World } from './world.ts';
import { maintain, noteRequestedBackup, pin, setPolicy, toPolicy } from './operator.ts';

const CONNECTION = { endpoints: ['etcd.invalid:2379'] };
const LATENCY_MS = 20;
const BACKGROUND_LATENCY_MS = 1500;
/** A failed follower is started again after this time, with the current key. */
const RESTART_MS = 15_000;
const REPAIR_ROUNDS = 4;

export function startFollower(world: World, number: number, intervalSeconds: number): void {
  const { primary } = world.stores;
  const process = new HostProcess(world.etcd, world.random, LATENCY_MS);
  const { signal } = process.stop;
  const log = (line: string): void => world.note(`  follower ${number}: ${line}`);
  const follow = (): Promise<void> => {
    const ring = primary.keys.writer;
    return followCluster({
      connection: CONNECTION,
      withStoredCluster: (work) => work(primary.cluster(ring)),
      takeFullSnapshot: () => backUp(world, { ring, signal }),
      extraBases: {
        takeSnapshot: (stopSignal) =>
          backUp(world, {
            ring,
            signal: stopSignal,
            labels: EXTRA_BASE_LABELS,
            fullEveryMs: EXTRA_BASE_FULL_EVERY_MS,
          }),
        minIntervalMs: 30_000,
        minReplayLimitBytes: world.minReplayLimitBytes,
      },
      everyMs: intervalSeconds * 1000,
      hashIntervalMs: 120_000,
      // The model never has two etcds behind one address.
      endpointCheckIntervalMs: Infinity,
      signal,
      note: log,
      warn: log,
    });
  };
  const supervise = async (): Promise<void> => {
    while (!signal.aborted) {
      await world.run(`follower ${number}`, process, follow);
      await scheduler.sleep(RESTART_MS);
    }
  };
  world.followers.set(number, { process, intervalSeconds, ended: scheduler.spawn(process, supervise) });
}

export async function runCommand(world: World, event: HistoryEvent): Promise<void> {
  const inBackground = 'inBackground' in event && event.inBackground;
  const etcd = event.type === 'backup of another cluster' ? world.otherEtcd : world.etcd;
  const process = new HostProcess(etcd, world.random, inBackground ? BACKGROUND_LATENCY_MS : LATENCY_MS);
  if (event.type.startsWith('backup')) process.clockErrorMs = world.backupClockErrorMs;
  world.startedCommands++;
  const ended = world
    .run(event.type, process, () => execute(world, event))
    .then(() => world.commands.delete(process));
  world.commands.set(process, ended);
  if (!inBackground) await ended;
}

async function execute(world: World, event: HistoryEvent): Promise<unknown> {
  const { primary, copy } = world.stores;
  switch (event.type) {
    case 'backup':
      return backUp(world, {
        fullEveryMs: event.incremental ? 86_400_000 : undefined,
        verifyChangeLog: event.verifyChangeLog,
      });
    case 'confirm a new cluster':
      return world.declaredSnapshotIds.add((await confirmNewClusterAndBackUp(world)).id);
    case 'backup of another cluster':
      return backUp(world, {});
    case 'import':
      return importSnapshotFile(world, event);
    case 'forget': {
      const store = world.stores[event.store];
      return expectWindowKept(world, store, findPromisedWindowMs(world), async () =>
        applyForgetPlan(
          await planForget(store.cluster(), {
            overrides: { option: { retention: { last: event.last } } },
            minReplayLimitBytes: world.minReplayLimitBytes,
          }),
        ),
      );
    }
    case 'prune': {
      const [store, keepChangeLogMs] = [world.stores[event.store], event.keepSeconds * 1000];
      return expectWindowKept(world, store, keepChangeLogMs, () =>
        prune(store.store, store.keys.owner, {
          overrides: { option: { recoveryWindowMs: keepChangeLogMs } },
        }),
      );
    }
    case 'policy set':
      return setPolicy(world, toPolicy(event), event.isDelegated).finally(
        () => (world.decidedAt = scheduler.now),
      );
    case 'request backups':
      for (let count = 0; count < event.count; count++)
        noteRequestedBackup(world, await backUp(world, { keepForMs: event.keepSeconds * 1000 }));
      return;
    case 'pin': {
      const id = (await listKeptSnapshots(world)).at(-1 - event.fromNewest);
      return id && pin(world, id, event.seconds * 1000).finally(() => (world.decidedAt = scheduler.now));
    }
    case 'maintain':
      if (world.promises.policies.length === 0) return;
      return expectPromisesKept(world, world.stores[event.store], () =>
        maintain(world, world.stores[event.store]),
      );
    case 'replicate':
      return copyWithSameKeys(world);
    case 'copy':
      return event.reencrypt ? copyReencrypted(world) : copyWithSameKeys(world);
    case 'keys rotate': {
      // The encryption of key files uses Node's thread pool.
      const rotation = world.instantly(() => rotateKeys(primary.store, primary.keys.bundle));
      primary.keys = copy.keys = new Keys(await scheduler.withoutTime(rotation));
      world.rotations.push({
        atMs: scheduler.now,
        datedAtMs: Date.parse(primary.keys.bundle.epochs.at(-1)!.created),
      });
      return world.instantly(() => Promise.all([primary.openKeys(), copy.openKeys()]));
    }
    case 'check':
      return check(world, event);
    case 'repair':
      return repairPrimary(world, event);
    default:
      throw new Error(`${event.type} is not a command.`);
  }
}

export async function backUp(world: World, options: Partial<BackupOptions>): Promise<SnapshotSummary> {
  const { store, keys } = world.stores.primary;
  const warn = (line: string): void => world.note(`  backup: ${line}`);
  const summary = await backupCluster({
    store,
    ring: keys.writer,
    cluster: CLUSTER_NAME,
    connection: CONNECTION,
    warn,
    ...options,
  });
  expectRightVerdict(world, summary);
  return summary;
}

/** Confirms with the writer key that the name belongs to the etcd that is backed up next. */
export async function confirmNewClusterAndBackUp(world: World): Promise<SnapshotSummary> {
  const { primary } = world.stores;
  const cluster = primary.cluster(primary.keys.writer);
  const newest = await findNewestSnapshot(cluster, ({ source }) => source === 'cluster');
  world.wasNewClusterConfirmed = true;
  if (newest !== undefined)
    await confirmIncidents(cluster, [buildNewClusterIncidentId(newest.lastUnambiguousId ?? newest.id)]);
  return backUp(world, {});
}

/** An undated file counts as taken now, like one that was just downloaded. */
function importSnapshotFile(world: World, { stepsBack, file }: EventOf<'import'>): Promise<SnapshotSummary> {
  const { store, keys } = world.stores.primary;
  const { periods } = file === 'of another cluster' ? world.otherEtcd : world.etcd;
  const index = Math.max(0, periods.length - 1 - stepsBack);
  const { disk, era, since } = periods[file === 'of another cluster' ? periods.length - 1 : index]!;
  const savedAt = Math.floor((since + (periods[index + 1]?.since ?? scheduler.now)) / 2);
  HostProcess.current.observations.push({ state: disk.state, era, at: savedAt, disk });
  world.imports.set(HostProcess.current, { disk, isDated: file === 'dated' });
  return importFile({
    store,
    ring: keys.writer,
    cluster: CLUSTER_NAME,
    file: 'snapshot.db',
    input: Readable.from([snapshotFile(disk)]),
    time: new Date(file === 'dated' ? savedAt : scheduler.now),
  });
}

async function listKeptSnapshots({ stores: { primary } }: World): Promise<string[]> {
  const { snapshots, markers } = await listClusterObjects(primary.cluster());
  return snapshots.filter((id) => !markers.forgotten.includes(id));
}

function copyWithSameKeys(world: World): Promise<void> {
  const { primary, copy } = world.stores;
  const { id: cluster } = primary.cluster();
  return expectCopied(world, copy, async (warn) => {
    const startedAt = scheduler.now;
    const plan = await planCopy(primary.store, copy.store, cluster, await listKeptSnapshots(world));
    await copyKeyFiles(primary.store, copy.store, undefined, 'epochs');
    await world.instantly(() => copy.openKeys());
    const { failed } = await copyPlannedSnapshots(primary.store, copy.store, plan, { warn });
    for (const { snapshot } of [...plan.failed, ...failed]) warn(`${snapshot} was not copied`);
    const snapshots = [...plan.listing.snapshots, ...plan.missing];
    if (await copyJournal(primary.store, copy.store, cluster, { warn })) copy.copiedAt = startedAt;
    await copyChangeLog(primary.store, copy.store, { cluster, snapshots }, { warn });
  });
}

function copyReencrypted(world: World): Promise<void> {
  const { primary, reencrypted: target } = world.stores;
  const cluster = primary.cluster();
  return expectCopied(world, target, async (warn) => {
    const { markers } = await listClusterObjects(cluster);
    for (const id of await listKeptSnapshots(world)) {
      try {
        const snapshot = { cluster, ...(await readSnapshotWithRepairs({ cluster, id, markers })) };
        await reencryptSnapshot({ snapshot, to: target.store, ring: target.keys.writer });
      } catch (error) {
        rethrowUnlessSnapshotError(error);
        warn(`${id} was not copied`);
      }
    }
    const { snapshots } = await listClusterObjects(target.cluster());
    await reencryptChangeLog(cluster, target.cluster(target.keys.writer), snapshots, { warn });
  });
}

function check(world: World, { store: name, readData }: EventOf<'check'>): Promise<void> {
  const store = world.stores[name];
  const cluster = store.cluster();
  return expectCheckResult(world, store, async () => {
    const verify = async () => verifyAllChangeLogs(cluster, await readSnapshotCatalog(cluster));
    const changeLogResults = new Map([[cluster.id, (readData && (await ignoreObjectError(verify()))) || []]]);
    return checkStore(store.store, { ring: store.keys.owner, readData, changeLogResults, report: true });
  });
}

function repairPrimary(world: World, { fromCopy }: EventOf<'repair'>): Promise<void> {
  const { primary, copy } = world.stores;
  const from = fromCopy ? copy.store : undefined;
  return expectRepaired(world, fromCopy, async () => {
    for (let round = 1; round <= REPAIR_ROUNDS; round++) {
      const plan = await planRepair(primary.store, primary.keys.owner, { from, readAll: round === 1 });
      for (const step of plan.steps) world.note(`  repair: ${step.do} ${step.object}`);
      await repair(plan, { from });
      if (plan.steps.length === 0) return;
    }
  });
}
