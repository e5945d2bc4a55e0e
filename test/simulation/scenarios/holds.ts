/* Histories in which only a pin, a hold or the schedule keeps a restore point. */
import { DEFAULT_POLICY, type ProtectionPolicy } from '@etcd-kloset/kloset';
import { pinSnapshot, reviewHistory } from '@etcd-kloset/retention';
import { backUp } from '../commands.ts';
import { HostProcess } from '../model/host-process.ts';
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
        backUp(world, { isNewCluster: round === 0 }),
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
