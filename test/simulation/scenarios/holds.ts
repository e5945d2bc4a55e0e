/* Histories in which only a pin, a hold or the schedule keeps a restore point. */
import {
  checkStore,
  confirmIncidents,
  DEFAULT_POLICY,
  parseIdTime,
  type ProtectionPolicy,
} from '@etcd-kloset/kloset';
import { pinSnapshot, previewRetention, reviewHistory } from '@etcd-kloset/retention';
import { backUp, confirmNewClusterAndBackUp } from '../commands.ts';
import { HostProcess } from '../model/host-process.ts';
import { listVisibleIds } from '../oracle/nothing-else.ts';
import { scheduler } from '../runtime/scheduler.ts';
import { Installation, POLICY } from './installation.ts';
import { DAY_MS, type Scenario, type Script } from './script.ts';

async function install(script: Script, policy: ProtectionPolicy): Promise<Installation> {
  const installation = new Installation(script);
  await installation.setUp(policy);
  for (let day = 1; day <= 3; day++) await installation.work();
  return installation;
}

/** Runs maintenance until the locks of everything that is not needed have ended. */
async function outlastLocks(installation: Installation, rounds = 4): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    await installation.work(14);
    await installation.maintain();
  }
}

export const HOLDS: Readonly<Record<string, Scenario>> = {
  /** The pin is older than the records of the journal. */
  async 'hold/old-pin'(script) {
    const installation = await install(script, { ...POLICY, retention: { last: 1 } });
    const [first, second] = installation.snapshots;
    const cluster = script.primary.cluster();
    // The second pin replaces the first, whose marker is locked.
    await script.world.instantly(() =>
      pinSnapshot(cluster, first!.summary.id, { until: new Date(scheduler.now + DAY_MS) }),
    );
    for (const each of [first!, second!])
      await script.world.instantly(() => pinSnapshot(cluster, each.summary.id));
    await installation.work(401);
    await installation.maintain();
    await outlastLocks(installation, 2);
    await script.expectListed([first!]);
    await script.expectRestorable('a pinned snapshot', [first!]);
  },

  /** The deletion takes too few of the keys to be an incident, so only its hold keeps the change log. */
  async 'hold/mass-deletion'(script) {
    const massDeletion = { ...DEFAULT_POLICY.massDeletion, minKeys: 10, hold: 90 * DAY_MS };
    const keys = Array.from({ length: 60 }, (_, index) => `/registry/secrets/shop/${index}`);
    script.world.etcd.apply({ type: 'transaction', changes: keys.map((key) => [key, 'value']) });
    const installation = await install(script, { ...POLICY, retention: { last: 1 }, massDeletion });
    await script.apply({ type: 'start follower', follower: 0, intervalSeconds: 10 });
    const points = await script.write(2);
    script.world.etcd.apply({ type: 'transaction', changes: keys.slice(0, 20).map((key) => [key, null]) });
    await script.write(1);
    await script.apply({ type: 'stop follower', follower: 0 });
    await installation.maintain();
    await outlastLocks(installation);
    await script.expectRestorable('the point before a mass deletion', points);
  },

  /** A host confirms the loss of most keys. That holds the window before it, and nothing of the later weeks. */
  async 'hold/closed'(script) {
    const { world, primary } = script;
    const keys = Array.from({ length: 60 }, (_, index) => `/registry/secrets/shop/${index}`);
    world.etcd.apply({ type: 'transaction', changes: keys.map((key) => [key, 'value']) });
    const installation = await install(script, { ...POLICY, retention: { last: 1 } });
    const [snapshots, writes] = [[...installation.snapshots], [...installation.writes]];
    world.etcd.apply({ type: 'transaction', changes: keys.map((key) => [key, null]) });
    await installation.work();
    const { incidents } = await world.instantly(() => reviewHistory(primary.cluster()));
    const ids = incidents.map(({ id }) => id);
    await world.instantly(() => confirmIncidents(primary.cluster(primary.keys.keeper), ids));
    // The follower runs through one backup of each round, so that a later segment continues an expired one.
    for (let round = 0; round < 10; round++) {
      await installation.waitForDay(6);
      await script.apply(
        { type: 'compact', keep: 1 },
        { type: 'start follower', follower: 0, intervalSeconds: 10 },
      );
      await script.write(2);
      await scheduler.sleep(6 * 60_000);
      await script.write(2);
      await script.apply({ type: 'compact', keep: 1 });
      await script.backUp();
      await script.write(2);
      await script.apply({ type: 'stop follower', follower: 0 }, { type: 'replicate' });
      for (const store of [primary, world.stores.copy]) await installation.maintainWithoutFailure(store);
    }
    await installation.expectNoAlarm();
    const heldUntilMs = installation.snapshots.at(-1)!.createdAtMs + DAY_MS;
    for (const store of [primary, world.stores.copy]) {
      await script.expectRestorable('a held point', [...snapshots, ...writes], store.store, store.keys);
      const { problems } = await world.instantly(() =>
        checkStore(store.store, { ring: store.keys.owner, readData: true }),
      );
      for (const { kind, message } of problems) script.expect(kind === 'key', `check fails: ${message}`);
      const isExpired = (id: string, days: number): boolean =>
        +parseIdTime(id) > heldUntilMs && +parseIdTime(id) < scheduler.now - days * DAY_MS;
      const expiredIds = [
        ...(await listVisibleIds(script, store)).filter((id) => isExpired(id, 13)),
        ...[...store.storage.objects.keys()].filter(
          (name) => /^followed\/\w+\/\d/.test(name) && isExpired(name.split('/')[2]!, 40),
        ),
      ];
      script.expect(
        expiredIds.length === 0,
        `the hold keeps later objects in ${store.name}: ${expiredIds.join(', ')}`,
      );
    }
    const listedIds = await listVisibleIds(script, primary);
    const { removedIds } = await world.instantly(() =>
      previewRetention(primary.cluster(), (simulated) => confirmIncidents(simulated, ids)),
    );
    await world.instantly(() => confirmIncidents(primary.cluster(), ids));
    await installation.waitForDay();
    await installation.maintainWithoutFailure();
    const remainingIds = await listVisibleIds(script, primary);
    script.expect(
      removedIds.length === snapshots.length + 1 &&
        removedIds.every((id) => listedIds.includes(id) && !remainingIds.includes(id)),
      `the confirmation was to remove ${removedIds.join(', ')}, and has left ${remainingIds.join(', ')}`,
    );
  },

  /** Scheduled snapshots would not have displaced the earlier ones yet, so a flood does not either. */
  async 'hold/flood'(script) {
    const installation = await install(script, { ...POLICY, retention: { last: 4 }, recoveryWindowMs: 0 });
    for (let count = 0; count < 24; count++) await script.backUp();
    await installation.maintainWithoutFailure();
    await installation.expectNoAlarm();
    await script.expectListed(installation.snapshots);
  },

  /** A host declares another cluster. That raises no alarm, but releases nothing. */
  async 'hold/new-cluster'(script) {
    const { world, primary } = script;
    const installation = await install(script, POLICY);
    const [snapshots, writes] = [installation.listKeptSnapshots(), [...installation.writes]];
    for (let round = 0; round < 5; round++) {
      await scheduler.spawn(new HostProcess(world.otherEtcd, world.random, 0), () =>
        round === 0 ? confirmNewClusterAndBackUp(world) : backUp(world, {}),
      );
      await installation.maintainWithoutFailure();
      await installation.expectNoAlarm();
      await installation.waitForDay(14);
    }
    await script.expectListed(snapshots);
    const question = (point: (typeof writes)[number]) => ({
      ...point,
      question: { ...installation.snapshots[1]!.question, ...point.question },
    });
    await script.expectRestorable('a held point', [...snapshots, question(writes[0]!)]);
    const { incidents } = await world.instantly(() => reviewHistory(primary.cluster()));
    script.expect(
      incidents.length === 1 && incidents[0]!.isSilenced,
      `the owner sees ${incidents.length} holds`,
    );
  },
};
