/* A cluster under a policy that the owner has signed, and a host that runs the due tasks of the product's task table. */
import { readStoreStatus } from '@etcd-kloset/health';
import { checkStore, DEFAULT_POLICY, type ProtectionPolicy } from '@etcd-kloset/kloset';
import {
  type MaintenanceTask,
  readTaskSchedule,
  runLockTask,
  runPruneTask,
  runRetentionTask,
  TASKS,
} from '@etcd-kloset/tasks';
import { planForget } from '@etcd-kloset/retention';
import { scheduler } from '../runtime/scheduler.ts';
import { setPolicy } from '../operator.ts';
import { LOCK_DAYS, type SimulatedStore } from '../world.ts';
import { DAY_MS, HOUR_MS, type RestorePoint, type Script, type SnapshotPoint } from './script.ts';

export const POLICY = {
  ...DEFAULT_POLICY,
  snapshotIntervalMs: DAY_MS,
  retention: { daily: 3, monthly: 3 },
  lock: { mode: 'compliance', days: LOCK_DAYS },
  checkEveryMs: 7 * DAY_MS,
} as const satisfies ProtectionPolicy;

export class Installation {
  readonly snapshots: SnapshotPoint[] = [];
  /** The points in time that a follower has stored. */
  readonly writes: RestorePoint[] = [];
  /** What the last extension of the locks has promised. */
  protectedUntilMs = 0;
  readonly #script: Script;
  readonly #extendedLocksAtMs = new Map<SimulatedStore, number>();

  constructor(script: Script) {
    this.#script = script;
  }

  async setUp(policy: ProtectionPolicy): Promise<void> {
    const { world } = this.#script;
    this.snapshots.push(await this.#script.backUp());
    await world.instantly(() => setPolicy(world, policy));
  }

  waitForDay(daysLater = 1): Promise<void> {
    return scheduler.sleep(daysLater * DAY_MS - (scheduler.now % DAY_MS) + HOUR_MS);
  }

  /** Waits for a later day, and then backs up and writes. etcd compacts first, so that only the change log holds a day's first write. */
  async work(daysLater = 1): Promise<void> {
    const script = this.#script;
    await this.waitForDay(daysLater);
    await script.apply({ type: 'compact', keep: 1 });
    this.snapshots.push(await script.backUp({ fullEveryMs: 7 * DAY_MS }));
    this.writes.push(...(await script.writeWithFollower(3)));
  }

  /** @returns the failures and warnings of the due tasks */
  maintain(target = this.#script.primary): Promise<string[]> {
    const { world } = this.#script;
    return world.instantly(async () => {
      const { isDue } = await readTaskSchedule(target.cluster(target.keys.keeper), {
        looksEveryMs: DAY_MS,
        extendedLocksAtMs: this.#extendedLocksAtMs.get(target) ?? 0,
      });
      const failures: string[] = [];
      for (const task of Object.keys(TASKS) as (keyof typeof TASKS)[]) {
        if (task === 'snapshot' || task === 'replication' || task === 'drill' || !(await isDue(task)))
          continue;
        if (task === 'locks' && target.storage.lock === undefined) continue;
        await this.#runTask(target, task, (failure) => {
          if (failure !== undefined) failures.push(`${task}: ${failure}`);
        });
        await scheduler.sleep(1000);
      }
      world.note(`maintenance: ${failures.join(' ') || 'no failure'}`);
      return failures;
    });
  }

  async maintainWithoutFailure(target?: SimulatedStore): Promise<void> {
    const failures = await this.maintain(target);
    this.#script.expect(failures.length === 0, `maintenance fails: ${failures.join(' ')}`);
  }

  /** Runs a task with the weakest key that the table allows. */
  async #runTask(
    target: SimulatedStore,
    task: Exclude<MaintenanceTask, 'replication' | 'drill'>,
    report: (failure: string | undefined) => void,
  ): Promise<void> {
    const cluster = target.cluster(target.keys[TASKS[task].key]);
    const { store, ring, id } = cluster;
    switch (task) {
      case 'locks': {
        const until = (await runLockTask(store, { ring, cluster: id }, report)).protectedUntil.get(id);
        if (until === undefined) report('a needed object is not locked');
        this.protectedUntilMs = +(until ?? 0);
        this.#extendedLocksAtMs.set(target, scheduler.now);
        return;
      }
      case 'retention': {
        const plan = await planForget(cluster, {});
        await runRetentionTask(plan, report, new AbortController().signal);
        report(plan.anomaly?.message);
        return;
      }
      case 'prune':
        report((await runPruneTask(store, ring, {}, report)).clusters[0]!.stopped?.message);
        return;
      case 'check': {
        // Only a maintenance key can store the report. The simulation's key file is a placeholder.
        const { problems } = await checkStore(store, { ring: target.keys.keeper, report: true });
        for (const { kind, message } of problems) if (kind !== 'key') report(message);
      }
    }
  }

  /** Returns the critical problems that a host's monitor reports. The scenarios stop their follower on purpose every day. */
  async readAlarms(): Promise<{ code: string; cause: string }[]> {
    const { world, primary } = this.#script;
    const { problemList } = await world.instantly(() =>
      readStoreStatus(primary.store, primary.keys.writer, { now: new Date() }),
    );
    return problemList.problems
      .filter(({ severity, incident = '' }) => severity === 'critical' && !incident.startsWith('follower/'))
      .map(({ code, cause }) => ({ code, cause }));
  }

  /** Only a key rotation that no backup has followed yet is an alarm. */
  async expectNoAlarm(): Promise<void> {
    const rotatedAtMs = this.#script.world.rotations.at(-1)?.atMs ?? -Infinity;
    const mayUseRetiredKey = rotatedAtMs >= this.snapshots.at(-1)!.createdAtMs;
    const alarms = (await this.readAlarms()).filter(
      ({ code }) => !(mayUseRetiredKey && code === 'key.expiring'),
    );
    this.#script.expect(alarms.length === 0, `there is a false alarm: ${JSON.stringify(alarms)}`);
  }

  /** Returns the snapshots that the current policy, a pin or a request keeps. */
  listKeptSnapshots(): SnapshotPoint[] {
    const taken = this.snapshots.map(({ summary, createdAtMs }) => ({ id: summary.id, timeMs: createdAtMs }));
    const ids = this.#script.world.promises.listSnapshotIds(taken);
    return this.snapshots.filter(({ summary }) => ids.has(summary.id));
  }
}
