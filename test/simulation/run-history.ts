import { applyEvent, bootstrapCluster } from './apply-event.ts';
import { describeEvent, type HistoryEvent } from './events.ts';
import { expectRecovered } from './oracle/compare-with-model.ts';
import { expectShortReplay } from './oracle/short-replay.ts';
import { seedEntropy } from './runtime/replace-globals.ts';
import { scheduler } from './runtime/scheduler.ts';
import { clearCachedResults } from './runtime/speed-ups.ts';
import { World } from './world.ts';

export interface History {
  /** Decides the delays and the random numbers, and the settings of the {@link World}. */
  readonly seed: number;
  readonly isLocked: boolean;
  readonly events: readonly HistoryEvent[];
}

/** Runs a history, compares the result with the model, ends all faults, and requires that the product recovers by itself. */
export async function runHistory({ seed, isLocked, events }: History): Promise<World> {
  scheduler.reset();
  clearCachedResults();
  seedEntropy(seed);
  const world = new World(seed, isLocked);
  const reportRejection = (error: unknown): void =>
    world.report('an unhandled rejection would end a process', String((error as Error).stack));
  process.on('unhandledRejection', reportRejection);
  const apply = async (event: HistoryEvent): Promise<void> => {
    world.note(`${describeEvent(event)} [revision ${world.etcd.disk.state.revision}]`);
    await applyEvent(world, event);
    await scheduler.sleep(world.random.pick([0, 30, 400, 3000]));
  };
  const run = async (): Promise<void> => {
    await world.createStores();
    bootstrapCluster(world, world.otherEtcd);
    for (const event of events) await apply(event);
    for (const store of ['primary', 'copy', 'reencrypted'] as const)
      await apply({ type: 'compare with model', store, seed });
    await endFaults(world, apply);
    await expectRecovered(world);
    if (world.minReplayLimitBytes !== undefined) await expectShortReplay(world, apply);
  };
  await scheduler
    .run(run())
    .catch((error: unknown) =>
      world.report('the history cannot be completed', String((error as Error).stack)),
    );
  await scheduler.run(killProcesses(world));
  process.off('unhandledRejection', reportRejection);
  return world;
}

/** Ends the faults of hosts and networks. Damage to a store stays, and the next scheduled backup takes place. */
async function endFaults(world: World, apply: (event: HistoryEvent) => Promise<void>): Promise<void> {
  world.stores.primary.storage.unavailableUntil = 0;
  world.backupClockErrorMs = world.stores.primary.storage.clockErrorMs = scheduler.clockErrorMs = 0;
  for (const { process } of world.followers.values()) process.clockErrorMs = 0;
  await apply({ type: 'resume followers' });
  await apply({ type: 'start follower', follower: 0, intervalSeconds: 10 });
  await Promise.all(world.commands.values());
  await apply({ type: 'wait', seconds: 90 });
  await apply({ type: 'backup', incremental: false, verifyChangeLog: true, inBackground: false });
  await apply({ type: 'write', count: 2, everySeconds: 2, seed: 1 });
  // A follower may notice a key rotation only at its next upload. It then restarts, and needs another interval.
  await apply({ type: 'wait', seconds: world.stores.primary.keys.bundle.current > 1 ? 150 : 90 });
}

/** Lets the processes run to their end, so that they close their files and threads. */
export async function killProcesses({ followers, savedMachine, commands }: World): Promise<void> {
  for (const command of commands.keys()) command.kill();
  for (const follower of [...followers.values(), savedMachine?.follower]) follower?.process.kill();
  await scheduler.sleep(60_000);
}

/** Removes events for as long as the history still violates the rule. */
export async function shrinkHistory(history: History, rule: string): Promise<History> {
  let shortest = history;
  for (const size of [8, 4, 2, 1, 1]) {
    for (let end = shortest.events.length; end > 0; end -= size) {
      const events = shortest.events.toSpliced(Math.max(0, end - size), Math.min(size, end));
      const candidate = { ...history, events };
      if ((await runHistory(candidate)).violations.some((each) => each.rule === rule)) shortest = candidate;
    }
  }
  return shortest;
}
