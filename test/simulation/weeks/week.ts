/* A week of routine work under the product's real backups, followers, retention and list of problems, followed by five losses. */
import { deepStrictEqual, ok } from 'node:assert';
import { readStoreStatus } from '@etcd-kloset/health';
import { DEFAULT_POLICY, recordPolicy, confirmIncidents } from '@etcd-kloset/kloset';
import { applyForgetPlan, planForget } from '@etcd-kloset/retention';
import { applyEvent } from '../apply-event.ts';
import { backUp, runCommand, startFollower } from '../commands.ts';
import { isAncestorOrSelf, type State } from '../model/etcd-model.ts';
import { describeAnswer, restore } from '../oracle/ask-product.ts';
import { scheduler } from '../runtime/scheduler.ts';
import { type World } from '../world.ts';
import { Client, ROUTINE_DELETIONS, type Workload } from './workloads.ts';
import { recordRestore } from '../operator.ts';

const HOUR_MS = 3_600_000;
/** The hours between two rounds. The schedule becomes slower after four days, and faster on the last day. */
const ROUND_HOURS = [...Array<number>(16).fill(6), ...Array<number>(6).fill(12), ...Array<number>(8).fill(1)];
/** The rounds that begin with a correct restore. */
const RESTORES = new Map([
  [6, { clusterId: 0xa1, bump: 1e9 }],
  [13, { clusterId: 0xc1, bump: 0 }],
]);

export class Week {
  readonly #world: World;
  readonly #workload: Workload;
  readonly #compacts: boolean;
  readonly #client: Client;

  constructor(world: World, workload: Workload, compacts: boolean) {
    this.#world = world;
    this.#workload = workload;
    this.#compacts = compacts;
    this.#client = new Client(world.etcd);
  }

  /** @throws AssertionError at the first wrong verdict */
  async run(): Promise<void> {
    await this.#world.createStores();
    this.#workload.install(this.#client);
    this.#workload.fill(this.#client);
    await this.#backUp();
    await this.#runRoutine();
    await this.#injectLosses();
    deepStrictEqual(this.#world.violations, []);
  }

  async #runRoutine(): Promise<void> {
    const { etcd, stores } = this.#world;
    let forgottenCount = 0;
    for (const [round, hours] of ROUND_HOURS.entries()) {
      if (hours !== ROUND_HOURS[round - 1]) await this.#recordSchedule(hours);
      await scheduler.sleep(hours * HOUR_MS);
      const rollback = RESTORES.get(round);
      const work = (): void => this.#workload.work(this.#client, round);
      if (rollback !== undefined) await this.#restore(etcd.periods.length - 8, rollback);
      await this.#follow(rollback === undefined ? 1 + Number(round % 4 === 0) : 0, work);
      await this.#backUp();
      // A reading finds the mass deletions of a whole day, so none is missed.
      if (round % 2 === 0 && rollback === undefined) continue;
      await this.#expectAlarms(`round ${round}`, []);
      await this.#world.instantly(async () => {
        const plan = await planForget(stores.primary.cluster(stores.primary.keys.keeper), {});
        deepStrictEqual(plan.anomaly, undefined);
        forgottenCount += (await applyForgetPlan(plan)).length;
      });
    }
    ok(forgottenCount > 0, 'Retention has removed nothing.');
  }

  /** Restores an earlier period, and records that as `recover` does. */
  async #restore(
    period: number,
    identity: { readonly clusterId: number; readonly bump: number },
  ): Promise<void> {
    const { etcd, inventory, stores } = this.#world;
    const { state } = etcd.periods[period]!.disk;
    const base = inventory
      .list(stores.primary)
      .findLast((each) => each.kind === 'snapshot' && isAncestorOrSelf(each.state, state))!;
    await this.#world.instantly(() => recordRestore(this.#world, base.id, state.revision));
    etcd.apply({ type: 'restore snapshot', period, ...identity });
  }

  async #recordSchedule(hours: number): Promise<void> {
    await this.#world.instantly(() =>
      recordPolicy(this.#world.stores.primary.cluster(), {
        ...DEFAULT_POLICY,
        snapshotIntervalMs: hours * HOUR_MS,
        retention: { last: 4, daily: 3 },
        massDeletion: { ...DEFAULT_POLICY.massDeletion, ...ROUTINE_DELETIONS },
      }),
    );
  }

  async #injectLosses(): Promise<void> {
    const { etcd, otherEtcd } = this.#world;
    const period = etcd.periods.length - 1;
    const deleteAll = (): void => this.#client.delete('');
    const reinstall = (): void => {
      etcd.apply({ type: 'wipe' });
      this.#workload.install(this.#client);
    };
    const losses = [
      ['a mistaken deletion', 'etcd.mass-deletion', 1, () => this.#client.delete(this.#workload.mistake)],
      ['the deletion of all keys with two followers', 'etcd.mass-deletion', 2, deleteAll],
      ['the deletion of all keys without a follower', 'etcd.mass-deletion', 0, deleteAll],
      ['a new installation on an empty disk', 'etcd.data-lost', 0, reinstall],
    ] as const;
    for (const [index, [name, code, followerCount, lose]] of losses.entries()) {
      await scheduler.sleep(12 * HOUR_MS);
      const { state } = etcd.disk;
      await this.#follow(followerCount, lose);
      await this.#backUp();
      await this.#expectAlarms(name, [code], state);
      await scheduler.sleep(12 * HOUR_MS);
      await this.#restore(period, { clusterId: 0xa1, bump: (index + 1) * 1e9 });
      await this.#backUp();
      await this.#expectAlarms(`the recovery from ${name}`, []);
    }
    this.#workload.install(new Client(otherEtcd));
    this.#workload.fill(new Client(otherEtcd));
    for (const days of [1, 8]) {
      await scheduler.sleep(days * 24 * HOUR_MS);
      await runCommand(this.#world, { type: 'backup of another cluster' });
      await this.#expectAlarms('a backup of another cluster', ['name.ambiguous']);
    }
  }

  /** Followers run only while the application writes, because their timers would take most of the test's time. */
  async #follow(followerCount: number, write: () => void): Promise<void> {
    for (let follower = 0; follower < followerCount; follower++)
      startFollower(this.#world, follower, 10 + follower);
    await scheduler.sleep(5000);
    write();
    await scheduler.sleep(12_000);
    for (let follower = 0; follower < followerCount; follower++)
      await applyEvent(this.#world, { type: 'stop follower', follower });
    await scheduler.sleep(5000);
  }

  async #backUp(): Promise<void> {
    const { etcd } = this.#world;
    const { state, compactRevision } = etcd.disk;
    if (this.#compacts && state.revision - 1 > compactRevision)
      etcd.apply({ type: 'compact', revision: state.revision - 1 });
    const { keys } = await this.#world.instantly(() => backUp(this.#world, { fullEveryMs: 24 * HOUR_MS }));
    deepStrictEqual(keys?.live, state.keys.size - Number(state.keys.has('')));
  }

  /** Expects exactly these problems about etcd's data, all critical and with the right restore point, and acknowledges them. */
  #expectAlarms(event: string, codes: readonly string[], stateBeforeLoss?: State): Promise<void> {
    const { primary } = this.#world.stores;
    return this.#world.instantly(async () => {
      const { problemList } = await readStoreStatus(primary.store, primary.keys.writer, {
        now: new Date(),
        overrides: { option: { massDeletion: ROUTINE_DELETIONS } },
      });
      const alarms = problemList.problems.filter(({ code }) => /^(?:etcd|name|policy)\./.test(code));
      deepStrictEqual(
        alarms.map(({ code, severity }) => [code, severity]),
        codes.map((code) => [code, 'critical']),
        `After ${event}, the alarms are ${JSON.stringify(alarms.map(({ cause }) => cause))}.`,
      );
      for (const { restorePoint } of alarms) {
        if (restorePoint === undefined) continue;
        const answer = await restore(this.#world, primary, restorePoint);
        ok(
          'states' in answer && answer.states.includes(stateBeforeLoss!),
          `After ${event}, the remedy gives ${describeAnswer(answer)}.`,
        );
      }
      const tokens = alarms.flatMap(({ acknowledgement }) => acknowledgement ?? []);
      if (tokens.length > 0) await confirmIncidents(primary.cluster(), tokens);
    });
  }
}
