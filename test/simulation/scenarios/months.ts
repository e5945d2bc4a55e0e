/* Months of daily backups and maintenance. The seed chooses the days of a gap, a rollback, a key rotation and a deletion of all unlocked versions. */
import { ok } from 'node:assert';
import { type ProtectionPolicy, readPolicy, type Store, unpinSnapshot } from '@etcd-kloset/kloset';
import { createMemoryStorage } from '@etcd-kloset/kloset/testing';
import { forgetSnapshot, pinSnapshot, unforget } from '@etcd-kloset/retention';
import { scheduler } from '../runtime/scheduler.ts';
import { LOCK_DAYS } from '../world.ts';
import { Installation, POLICY } from './installation.ts';
import { DAY_MS, type RestorePoint, type Scenario, type Script } from './script.ts';

const LOCK_MS = LOCK_DAYS * DAY_MS;
/** An object may outlive its use by the lock period, the lock's margin and renewal, and prune's grace period. */
const MAX_LINGERING_MS = LOCK_MS + 14 * DAY_MS;

export const MONTHS: Readonly<Record<string, Scenario>> = {
  'months/routine': (script) => runMonths(script, POLICY, 90),
  /** The change log is needed for longer than its first locks last. */
  'months/long-window': (script) => runMonths(script, { ...POLICY, recoveryWindowMs: 40 * DAY_MS }, 62),
};

async function runMonths(script: Script, policy: ProtectionPolicy, days: number): Promise<void> {
  const { world, primary } = script;
  const installation = new Installation(script);
  const { snapshots } = installation;
  const [gapDay, rollbackDay, rotationDay] = Array.from({ length: 3 }, () =>
    world.random.between(5, days - 10),
  );
  const deletionDay = world.random.between(LOCK_DAYS + 5, days - 20);
  let reinstated: Reinstated | undefined;
  await installation.setUp(policy);
  for (let day = 1; day <= days; day++) {
    if (day === rollbackDay)
      await script.apply({ type: 'recover', fromNewest: 0, hasNewId: false, hasBump: true });
    if (day === gapDay || day === rollbackDay) await script.write(3);
    if (day === rotationDay) await script.apply({ type: 'keys rotate' });
    if (day === deletionDay) reinstated = deleteUnlockedVersions(script);
    await installation.work();
    if (day === 2) await reverseDecisions(script, installation);
    // The newest points are weakest now, because the locks that they rely on were extended a day ago.
    for (const point of [snapshots.at(-1)!, installation.writes.at(-1)!])
      await script.expectRestorable(
        'at the end of its lock period, a new point',
        [point],
        copyLockedVersions(script, point.createdAtMs + LOCK_MS),
      );
    await installation.maintainWithoutFailure();
    if (day % 10 === 0 || day === days) await expectPromisesKept(script, installation, policy);
  }
  expectExpiredDataGone(script, installation, policy, reinstated!);
  script.expect(
    primary.storage.written.some(({ name }) => name.includes('-checkpoint-')),
    'no prune has written a checkpoint',
  );
}

/** Forgotten snapshots that count again, because their markers were deleted. They are locked once more before retention forgets them. */
interface Reinstated {
  readonly names: readonly string[];
  readonly atMs: number;
}

function deleteUnlockedVersions({ primary: { storage } }: Script): Reinstated {
  const markers = [...storage.objects.keys()].filter((name) => name.includes('/forgotten/'));
  storage.deleteUnlocked();
  const deletedMarkers = markers.filter((name) => !storage.objects.has(name));
  return {
    names: deletedMarkers.map((name) => name.replace('/forgotten/', '/snapshots/')),
    atMs: scheduler.now,
  };
}

/** The owner reverses decisions whose markers are locked. Only the first snapshot stays pinned. */
function reverseDecisions(script: Script, { snapshots }: Installation): Promise<void> {
  const cluster = script.primary.cluster();
  const [firstId, secondId] = snapshots.map(({ summary }) => summary.id) as [string, string];
  return script.world.instantly(async () => {
    await pinSnapshot(cluster, firstId, { until: new Date(scheduler.now + DAY_MS) });
    await pinSnapshot(cluster, firstId);
    await pinSnapshot(cluster, secondId);
    await unpinSnapshot(cluster, secondId);
    await forgetSnapshot(cluster, secondId);
    await unforget(cluster, secondId);
    await script.expectListed(snapshots);
  });
}

async function expectPromisesKept(
  script: Script,
  installation: Installation,
  { recoveryWindowMs }: ProtectionPolicy,
): Promise<void> {
  const { world, primary } = script;
  const { snapshots, writes, protectedUntilMs } = installation;
  const kept = [snapshots[0]!, ...installation.listKeptSnapshots()];
  const sampleWithin = (periodMs: number): RestorePoint[] => {
    const [oldest, ...others] = writes.filter(({ createdAtMs }) => createdAtMs > scheduler.now - periodMs);
    return [oldest!, ...world.random.sample(others, 2)];
  };
  const inWindow = sampleWithin(recoveryWindowMs);
  await script.expectListed(kept);
  await script.expectRestorable('a point in the recovery window', inWindow);
  await installation.expectNoAlarm();

  script.expect(
    protectedUntilMs >= scheduler.now + LOCK_MS / 2,
    '"protected until" is less than half of the lock period ahead',
  );
  await script.expectRestorable(
    'before "protected until", a point in the recovery window',
    inWindow,
    copyLockedVersions(script, protectedUntilMs),
  );
  const store = copyLockedVersions(script, scheduler.now + LOCK_MS);
  await script.expectRestorable('within a lock period, a kept snapshot', kept, store);
  const { signer } = await world.instantly(() => readPolicy({ ...primary.cluster(), store }));
  script.expect(signer === 'owner', 'the policy can be deleted within a lock period');

  await script.expectRestorable(
    'without the unlocked versions, a point within the lock period',
    sampleWithin(LOCK_MS),
    copyLockedVersions(script, scheduler.now),
  );
}

function expectExpiredDataGone(
  script: Script,
  installation: Installation,
  { recoveryWindowMs }: ProtectionPolicy,
  reinstated: Reinstated,
): void {
  const { snapshots } = installation;
  const keptIds = [snapshots[0]!, ...installation.listKeptSnapshots()].map(({ summary }) => summary.id);
  // A daily base snapshot is needed until the next one has left the window.
  const usedForMs = (name: string): number =>
    recoveryWindowMs + (name.startsWith('followed/') ? 0 : 2 * DAY_MS);
  for (const { name, modified } of [...script.primary.storage.history.values()].flat())
    if (/^followed\/|\/snapshots\//.test(name) && !keptIds.some((id) => name.endsWith(id)))
      script.expect(
        (reinstated.names.includes(name) ? reinstated.atMs : +modified + usedForMs(name)) >
          scheduler.now - MAX_LINGERING_MS,
        `an expired object is still stored: ${name}`,
      );
}

/** Returns what is left of the store at a time, if maintenance stops now and every version is deleted as soon as its lock ends. */
function copyLockedVersions({ primary }: Script, timeMs: number): Store {
  const clock = { now: new Date() };
  const storage = createMemoryStorage({ clock });
  for (const { name, bytes, modified, lockedUntil = 0 } of [...primary.storage.history.values()]
    .flat()
    .reverse()) {
    clock.now = modified;
    if (+lockedUntil >= timeMs) storage.overwrite(name, bytes);
  }
  clock.now = new Date(timeMs);
  for (const name of primary.storage.objects.keys())
    if (/^(?:kloset\.json|keys\/)/.test(name))
      ok(storage.objects.has(name), `${name} can be deleted before the backups that need it`);
  return { ...primary.store, storage };
}
