/* Weeks of ordinary work under random policies, with a replica that gets each decision late. Both directions of each promise are judged. */
import { type ProtectionPolicy, recordPolicy } from '@etcd-kloset/kloset';
import {
  applyForgetPlan,
  planForget,
  previewRetention,
  reviewHistory,
  reviveNeededSnapshots,
} from '@etcd-kloset/retention';
import { noteRequestedBackup, pin, setPolicy } from '../operator.ts';
import { expectOnlyNeededKept, listVisibleIds } from '../oracle/nothing-else.ts';
import { drawPolicy } from '../random-policy.ts';
import { scheduler } from '../runtime/scheduler.ts';
import { Installation, POLICY } from './installation.ts';
import { DAY_MS, HOUR_MS, type Scenario, type Script } from './script.ts';

const DAYS = 28;
const DAYS_PER_POLICY = 5;

export const POLICIES: Readonly<Record<string, Scenario>> = {
  'policies/locked': (script) => runPolicies(script, true),
  /** Only here does a prune delete at the very edge of the window. */
  'policies/unlocked': (script) => runPolicies(script, false),

  /** The replica forgets snapshots under the old policy, after the owner has strengthened it at the source. */
  async 'policies/late'(script) {
    const { world } = script;
    const replica = world.stores.copy;
    const installation = new Installation(script);
    await installation.setUp({ ...POLICY, retention: { last: 1 }, recoveryWindowMs: 0 });
    for (let day = 0; day < 4; day++) {
      await installation.work();
      await script.apply({ type: 'replicate' });
    }
    await installation.waitForDay();
    await world.instantly(() => setPolicy(world, { ...POLICY, retention: { daily: 30 } }));
    await scheduler.sleep(2 * HOUR_MS);
    const before = await listVisibleIds(script, replica);
    await installation.maintainWithoutFailure(replica);
    script.expect(
      (await listVisibleIds(script, replica)).length < before.length,
      'the replica has forgotten nothing',
    );
    await installation.waitForDay();
    await script.apply({ type: 'replicate' });
    const { incidents } = await world.instantly(() => reviewHistory(replica.cluster()));
    script.expect(incidents.length === 0, `the replica needs a confirmation: ${incidents[0]?.message}`);
  },
};

async function runPolicies(script: Script, isLocked: boolean): Promise<void> {
  const { world, primary } = script;
  const { random, stores, promises } = world;
  const installation = new Installation(script);
  const { snapshots, writes } = installation;
  const draw = (): ProtectionPolicy => ({ ...drawPolicy(random), ...(!isLocked && { lock: undefined }) });
  const backUp = async (): Promise<void> => {
    // Only the previous snapshot and the change log lead to these writes.
    writes.push(...(await script.writeWithFollower(3)));
    await scheduler.sleep(10 * 60_000);
    await script.apply({ type: 'compact', keep: 1 });
    snapshots.push(await script.backUp());
  };
  for (let day = 0; day < 4; day++) await installation.work();
  let policy = draw();
  await changePolicy(script, policy);
  let replica = { promises: promises.copy(), copiedAtMs: 0 };
  let windowStartMs = 0;

  for (let day = 0; day < DAYS; day++) {
    if (day > 0) {
      await installation.waitForDay();
      await backUp();
    }
    if (day % 4 === 2) {
      await script.write(1);
      snapshots.push(await script.backUp({ keepForMs: random.pick([40, 200]) * HOUR_MS }));
      noteRequestedBackup(world, snapshots.at(-1)!.summary);
    }
    if (day % 9 === 3)
      await world.instantly(() =>
        pin(world, snapshots.at(-1)!.summary.id, random.between(2, 9) * DAY_MS - HOUR_MS),
      );
    const hasNewPolicy = day > 0 && day % DAYS_PER_POLICY === 0;
    if (hasNewPolicy) await changePolicy(script, (policy = draw()));
    // The replica always runs its maintenance once more under the old policy.
    if (day === 0 || (!hasNewPolicy && (day % DAYS_PER_POLICY === 2 || random.oneIn(2)))) {
      await script.apply({ type: 'replicate' });
      replica = { promises: promises.copy(), copiedAtMs: scheduler.now };
    }
    await scheduler.sleep(2 * HOUR_MS);

    // A longer window does not promise what a shorter one has let go.
    windowStartMs = Math.max(windowStartMs, scheduler.now - policy.recoveryWindowMs);
    for (const [store, known] of [
      [primary, { promises, copiedAtMs: Infinity }],
      [stores.copy, replica],
    ] as const) {
      const { incidents } = await world.instantly(() => reviewHistory(store.cluster()));
      script.expect(incidents.length === 0, `${store.name} needs a confirmation: ${incidents[0]?.message}`);
      await expectOnlyNeededKept(script, store, known.promises, () =>
        installation.maintainWithoutFailure(store),
      );
      // The replica may have applied a short window for longer than the source.
      const startMs =
        store === primary
          ? windowStartMs
          : Math.max(
              windowStartMs,
              ...promises.policies.slice(-2).map(({ windowMs }) => scheduler.now - windowMs),
            );
      const inWindow = writes.filter(
        ({ createdAtMs }) => createdAtMs > startMs && createdAtMs < known.copiedAtMs,
      );
      const listedIds = await listVisibleIds(script, store);
      await script.expectRestorable(
        `a promised point in ${store.name}`,
        [
          ...inWindow.slice(0, 1),
          ...inWindow.slice(-1),
          ...random.sample(
            snapshots.filter(({ summary }) => listedIds.includes(summary.id)),
            1,
          ),
        ],
        store.store,
        store.keys,
      );
    }
    if (policy.snapshotIntervalMs! < DAY_MS) {
      await scheduler.sleep(10 * HOUR_MS);
      await backUp();
    }
  }
}

/** Changes the policy as `policy set` does, and requires that retention then does what the plan has said. */
async function changePolicy(script: Script, policy: ProtectionPolicy): Promise<void> {
  const { world, primary } = script;
  const before = await listVisibleIds(script, primary);
  const { snapshots, removedIds, dueIds, revivedIds } = await world.instantly(async () => {
    const preview = await previewRetention(primary.cluster(), (simulated) => recordPolicy(simulated, policy));
    await setPolicy(world, policy);
    await reviveNeededSnapshots(primary.cluster());
    await applyForgetPlan(await planForget(primary.cluster(primary.keys.keeper)));
    return preview;
  });
  const planned = [...before.filter((id) => ![...removedIds, ...dueIds].includes(id)), ...revivedIds].sort();
  const listed = await listVisibleIds(script, primary);
  script.expect(
    snapshots === before.length && planned.join() === listed.join(),
    `the plan left ${planned.join(', ')}, but retention left ${listed.join(', ')}`,
  );
}
