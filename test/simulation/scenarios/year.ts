/* A year of ordinary operation with a replica. The seed chooses the day of each event. Nobody ever confirms anything. */
import { type ProtectionPolicy } from '@etcd-kloset/kloset';
import { reviewHistory } from '@etcd-kloset/retention';
import { noteRequestedBackup, pin, setPolicy } from '../operator.ts';
import { expectOnlyNeededKept } from '../oracle/nothing-else.ts';
import { countObjects, findGrowth, type ObjectCounts } from '../oracle/store-size.ts';
import { scheduler } from '../runtime/scheduler.ts';
import { Installation, POLICY } from './installation.ts';
import { DAY_MS, HOUR_MS, type Scenario, type Script, type SnapshotPoint } from './script.ts';

/** The first and the last days have the same policy and no events, so that the sizes of the stores can be compared. */
const QUIET_DAYS = 90;
const DAYS = 365;

const POLICIES: readonly ProtectionPolicy[] = [
  { ...POLICY, retention: { daily: 7, monthly: 6 }, recoveryWindowMs: 14 * DAY_MS },
  { ...POLICY, retention: { last: 4 }, recoveryWindowMs: 3 * DAY_MS },
  { ...POLICY, snapshotIntervalMs: 12 * HOUR_MS, retention: { last: 3, daily: 4 } },
  { ...POLICY, snapshotIntervalMs: 2 * DAY_MS },
];

export const YEAR: Readonly<Record<string, Scenario>> = { year: runYear };

async function runYear(script: Script): Promise<void> {
  const { world, primary } = script;
  const { random, stores } = world;
  const installation = new Installation(script);
  const { snapshots } = installation;
  let policy: ProtectionPolicy = POLICY;
  const changePolicy = (changed: ProtectionPolicy): Promise<void> =>
    world.instantly(() => setPolicy(world, (policy = changed)));
  const requestBackups = async (): Promise<void> => {
    for (let count = random.between(3, 10); count > 0; count--) {
      await script.write(1);
      snapshots.push(await script.backUp({ keepForMs: random.pick([7, 7, 30]) * DAY_MS }));
      noteRequestedBackup(world, snapshots.at(-1)!.summary);
    }
  };
  const events: (readonly [count: number, run: () => Promise<unknown>])[] = [
    [10, requestBackups],
    ...POLICIES.map((each) => [1, () => changePolicy(each)] as const),
    [
      4,
      () => world.instantly(() => pin(world, snapshots.at(-1)!.summary.id, random.between(5, 40) * DAY_MS)),
    ],
    [2, () => script.apply({ type: 'keys rotate' })],
    [1, () => script.apply({ type: 'move store' })],
    [
      3,
      () =>
        script.apply({
          type: 'recover',
          fromNewest: random.between(0, 1),
          hasNewId: random.oneIn(2),
          hasBump: true,
        }),
    ],
  ];
  const eventsByDay = Map.groupBy(
    events.flatMap(([count, run]) => Array<typeof run>(count).fill(run)),
    () => random.between(QUIET_DAYS + 1, DAYS - QUIET_DAYS),
  );
  const droppedSnapshots = new Set<SnapshotPoint>();
  let windowStartMs = 0;
  let settled: ObjectCounts[] = [];
  let afterLastDecision: ObjectCounts[] = [];

  await installation.setUp(policy);
  for (let day = 1; day <= DAYS; day++) {
    if (policy.snapshotIntervalMs! <= DAY_MS || day % 2 === 0) await installation.work();
    else await installation.waitForDay();
    for (const run of eventsByDay.get(day) ?? []) await run();
    if (day === DAYS - QUIET_DAYS) await changePolicy(POLICY);
    await script.apply({ type: 'replicate' });
    for (const store of [primary, stores.copy])
      await expectOnlyNeededKept(script, store, world.promises, () =>
        installation.maintainWithoutFailure(store),
      );

    // A stronger policy does not promise what an earlier one has let go.
    const kept = installation.listKeptSnapshots().filter((each) => !droppedSnapshots.has(each));
    for (const each of snapshots) if (!kept.includes(each)) droppedSnapshots.add(each);
    windowStartMs = Math.max(windowStartMs, scheduler.now - world.promises.windowMs);
    if (day % 15 === 0 || eventsByDay.has(day - 1)) {
      const [oldest, ...others] = installation.writes.filter(
        ({ createdAtMs }) => createdAtMs > windowStartMs,
      );
      for (const each of [primary, stores.copy]) {
        await script.expectListed(kept, each);
        await script.expectRestorable(
          `a promised point in ${each.name}`,
          [...random.sample(kept, 4), oldest!, ...random.sample(others, 2)],
          each.store,
          each.keys,
        );
        const { incidents } = await world.instantly(() => reviewHistory(each.cluster()));
        script.expect(incidents.length === 0, `${each.name} needs a confirmation: ${incidents[0]?.message}`);
      }
      await installation.expectNoAlarm();
    }
    if (day === QUIET_DAYS) settled = [primary, stores.copy].map(countObjects);
    // The first backup after a key rotation records the new epoch.
    if (day === DAYS - QUIET_DAYS + 1) afterLastDecision = [primary, stores.copy].map(countObjects);
    if (policy.snapshotIntervalMs! < DAY_MS) {
      await scheduler.sleep(policy.snapshotIntervalMs!);
      snapshots.push(await script.backUp());
    }
  }
  for (const [index, each] of [primary, stores.copy].entries()) {
    const growth = findGrowth(countObjects(each), settled[index]!, afterLastDecision[index]!);
    script.expect(growth.length === 0, `${each.name} has grown: ${growth.join(', ')}`);
  }
}
