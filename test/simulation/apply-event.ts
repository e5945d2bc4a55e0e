/* Carries out the events that happen to etcd, to hosts and to stores. The product's commands are in commands.ts. */
import { runCommand, startFollower } from './commands.ts';
import { type EventOf, type HistoryEvent } from './events.ts';
import { type Change, type EtcdModel, type Operation } from './model/etcd-model.ts';
import { compareWithModel } from './oracle/compare-with-model.ts';
import { Random } from './runtime/random.ts';
import { scheduler } from './runtime/scheduler.ts';
import { type World } from './world.ts';
import { moveStore, recordRestore } from './operator.ts';
import { type OperatorEventOf } from './operator-events.ts';
import { StoreFacts } from './oracle/store-facts.ts';

/** There are only a few keys, so that two histories often delete the same key at the same revision. */
const KEYS = ['a', 'b', 'c', 'd', 'e'].map((name) => `/registry/configmaps/shop/${name}`);
const REVISION_BUMP = 1000;

export async function applyEvent(world: World, event: HistoryEvent): Promise<void> {
  const { etcd, followers } = world;
  const process = 'follower' in event ? followers.get(event.follower)?.process : undefined;
  switch (event.type) {
    case 'write':
      return write(world, event);
    case 'renew Kubernetes leases':
      return renewLeases(etcd, event.count);
    case 'compact': {
      const revision = etcd.disk.state.revision - event.keep;
      if (revision > Math.max(1, etcd.disk.compactRevision)) etcd.apply({ type: 'compact', revision });
      return;
    }
    case 'wait':
      return scheduler.sleep(event.seconds * 1000);
    case 'suspend all hosts': {
      const running = [...followers.values()].map((each) => each.process).filter(({ isPaused }) => !isPaused);
      for (const each of running) each.isPaused = true;
      await scheduler.sleep(event.seconds * 1000);
      for (const each of running) scheduler.resume(each);
      return;
    }
    case 'restart etcd':
      return restartEtcd(etcd, event.downSeconds, { type: 'restart' });
    case 'lose all data':
      return restartEtcd(etcd, event.downSeconds, { type: 'wipe' });
    case 'roll back':
      return restartEtcd(etcd, event.downSeconds, chooseRollback(etcd, event));
    case 'recover':
      return recover(world, event);
    case 'move store':
      // The users of a store are stopped for a move, and started again with the new address.
      await Promise.all(world.commands.values());
      for (const each of [...followers.values(), world.savedMachine?.follower]) each?.process.kill();
      followers.clear();
      world.savedMachine = undefined;
      return world.instantly(() => moveStore(world));
    case 'set store clock': {
      const setError = (errorMs: number): void => {
        world.stores.primary.storage.clockErrorMs = errorMs;
        scheduler.clockErrorMs = event.isShared ? errorMs : 0;
      };
      world.hadWrongStoreClock = true;
      setError(event.errorSeconds * 1000);
      scheduler.after(event.forSeconds * 1000, () => setError(0));
      return;
    }
    case 'save machine':
      saveMachine(world);
      return;
    case 'revert machine':
      return revertMachine(world, event);
    case 'start follower':
      if (process === undefined) startFollower(world, event.follower, event.intervalSeconds);
      return;
    case 'stop follower':
      if (process?.isPaused !== false) return;
      process.stop.abort();
      scheduler.after(30_000, () => process.kill());
      followers.delete(event.follower);
      return;
    case 'kill follower':
      process?.kill();
      followers.delete(event.follower);
      return;
    case 'pause follower':
      if (process !== undefined) process.isPaused = true;
      return;
    case 'cut follower from etcd':
      if (process !== undefined) process.isCutFromEtcd = true;
      return;
    case 'resume followers':
      for (const each of followers.values()) {
        each.process.isCutFromEtcd = false;
        scheduler.resume(each.process);
      }
      return;
    case 'set follower clock':
      if (process !== undefined) process.clockErrorMs = event.errorSeconds * 1000;
      return;
    case 'set backup clock':
      world.backupClockErrorMs = event.errorSeconds * 1000;
      return;
    case 'store outage':
      world.stores.primary.storage.unavailableUntil = scheduler.now + event.seconds * 1000;
      return;
    case 'damage':
      damageObject(world, event);
      return;
    case 'kill commands':
      for (const command of world.commands.keys()) command.kill();
      return;
    case 'compare with model':
      return compareWithModel(world, world.stores[event.store], new Random(event.seed));
    default:
      return runCommand(world, event);
  }
}

/** Writes what a new control plane writes first. These keys are never changed. */
export function bootstrapCluster(world: World, etcd: EtcdModel): void {
  for (const key of ['kube-system', 'default', 'shop'].map((name) => `/registry/namespaces/${name}`))
    if (!etcd.disk.state.keys.has(key))
      etcd.apply({ type: 'transaction', changes: [[key, createNamespaceValue(world)]] });
}

function createNamespaceValue(world: World): string {
  const serial = String(++world.writes);
  return world.hasUids ? `{"uid":"${serial.padStart(8, '0')}-0000-4000-8000-000000000000"}` : `uid ${serial}`;
}

async function write(world: World, { count, everySeconds, seed }: EventOf<'write'>): Promise<void> {
  const { etcd } = world;
  const random = new Random(seed);
  if (!etcd.disk.state.keys.has('/registry/namespaces/shop')) bootstrapCluster(world, etcd);
  const change = (key: string): Change => [key, random.oneIn(4) ? null : `value ${++world.writes}`];
  for (let index = 0; index < count; index++) {
    const kind = random.pick(['single', 'single', 'single', 'single', 'transaction', 'lease']);
    const [lease] = etcd.disk.leases;
    if (kind === 'lease' && lease !== undefined) etcd.apply({ type: 'revoke', lease });
    else if (kind === 'lease') {
      const granted = ++world.writes;
      etcd.apply({ type: 'grant', lease: granted });
      etcd.apply({
        type: 'transaction',
        changes: random.sample(KEYS, 2).map((key) => [key, `value ${granted}`, granted]),
      });
    } else
      etcd.apply({
        type: 'transaction',
        changes: random.sample(KEYS, kind === 'single' ? 1 : 3).map(change),
      });
    await scheduler.sleep(everySeconds * 1000);
  }
}

async function renewLeases(etcd: EtcdModel, count: number): Promise<void> {
  for (let index = 0; index < count; index++) {
    const spec = { renewTime: new Date(scheduler.now).toISOString() };
    const lease = JSON.stringify({
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: { name: 'scheduler' },
      spec,
    });
    etcd.apply({ type: 'transaction', changes: [['/registry/leases/kube-system/scheduler', lease]] });
    await scheduler.sleep(2000);
  }
}

async function restartEtcd(etcd: EtcdModel, downSeconds: number, operation: Operation): Promise<void> {
  etcd.isRunning = false;
  etcd.closeWatches();
  await scheduler.sleep(downSeconds * 1000);
  etcd.apply(operation);
  etcd.isRunning = true;
}

/** Restores one of the stored snapshots, as `recover` does. */
async function recover(
  world: World,
  { fromNewest, hasNewId, hasBump }: OperatorEventOf<'recover'>,
): Promise<void> {
  const { etcd } = world;
  const { livePieces } = new StoreFacts(world, world.stores.primary);
  const snapshot = livePieces
    .filter(({ kind, isIntact }) => kind === 'snapshot' && isIntact)
    .at(-1 - fromNewest);
  if (snapshot === undefined) return;
  const isRecorded = await world.instantly(() => recordRestore(world, snapshot.id));
  const period = etcd.periods.findLastIndex(
    ({ disk, since }) => disk.state === snapshot.state && since <= snapshot.observedAt,
  );
  const clusterId = hasNewId ? 0xc00 + etcd.period.era : etcd.disk.clusterId;
  await restartEtcd(etcd, 20, {
    type: 'restore snapshot',
    period,
    clusterId,
    bump: hasBump ? REVISION_BUMP : 0,
  });
  if (isRecorded) world.recordedEras.add(etcd.period.era);
}

/** The earlier state may itself have been undone, so a rollback can also undo a rollback. */
function chooseRollback(etcd: EtcdModel, { stepsBack, from }: EventOf<'roll back'>): Operation {
  const period = Math.max(0, etcd.periods.length - 1 - stepsBack);
  if (from === 'disk') return { type: 'restore disk', period };
  const clusterId = from.includes('new id') ? 0xc00 + etcd.period.era : etcd.disk.clusterId;
  return { type: 'restore snapshot', period, clusterId, bump: from.includes('bump') ? REVISION_BUMP : 0 };
}

/** The memory of a process cannot be copied, so the follower is frozen, and a new follower represents the machine that keeps running. */
function saveMachine(world: World): void {
  const follower = world.followers.get(0);
  if (follower === undefined || follower.process.isPaused) return;
  world.savedMachine?.follower.process.kill();
  world.savedMachine = { follower, period: world.etcd.periods.length - 1, at: scheduler.now };
  follower.process.isPaused = true;
  for (const watcher of follower.process.watchers)
    if (!world.etcd.watchers.delete(watcher)) follower.process.watchers.delete(watcher);
  startFollower(world, 0, follower.intervalSeconds);
}

/** The follower's watch is still open afterwards, and neither of its clocks shows that time has passed. */
async function revertMachine(world: World, event: EventOf<'revert machine'>): Promise<void> {
  const { savedMachine, etcd, followers } = world;
  if (savedMachine === undefined) return;
  const { follower, period, at } = savedMachine;
  const { process } = follower;
  world.savedMachine = undefined;
  followers.get(0)?.process.kill();
  await restartEtcd(etcd, 10, { type: 'restore disk', period });
  for (const watcher of process.watchers) etcd.watchers.add(watcher);
  process.frozenMs += scheduler.now - at;
  process.clockErrorMs -= scheduler.now - at;
  scheduler.after(event.correctClockAfterSeconds * 1000, () => (process.clockErrorMs = 0));
  followers.set(0, follower);
  scheduler.resume(process);
}

function damageObject(world: World, { store, object: folder, fromNewest, how }: EventOf<'damage'>): void {
  const { storage } = world.stores[store];
  const isCandidate = (name: string): boolean =>
    (folder as string) === 'ordinary segments'
      ? /^followed\/\w+\/[^/]+$/.test(name)
      : name.split('/').includes(folder);
  const candidates = [...storage.objects.values()].filter(({ name }) => isCandidate(name)).reverse();
  const object = candidates[fromNewest % candidates.length];
  if (object === undefined) return;
  world.note(`  damaged ${object.name}`);
  object.damagedAt = scheduler.now;
  const bytes = (object.bytes = Buffer.from(object.original));
  if (how === 'lose') storage.lose(object.name);
  else if (how === 'truncate') object.bytes = bytes.subarray(0, -50);
  else bytes[how === 'flip early byte' ? 40 : bytes.length - 50]! ^= 1;
}
