/* The steps from which directed histories are written. The first broken promise throws an AssertionError. */
import { ok } from 'node:assert';
import { type BackupOptions } from '@etcd-kloset/backup';
import { readSnapshotCatalog } from '@etcd-kloset/catalog';
import { type SnapshotSummary, type Store } from '@etcd-kloset/kloset';
import { applyEvent, bootstrapCluster } from '../apply-event.ts';
import { backUp } from '../commands.ts';
import { describeEvent, type HistoryEvent } from '../events.ts';
import { type State } from '../model/etcd-model.ts';
import { describeAnswer, describeQuestion, type Question, restore } from '../oracle/ask-product.ts';
import { askAndJudge } from '../oracle/compare-with-model.ts';
import { StoreFacts } from '../oracle/store-facts.ts';
import { scheduler, START_MS } from '../runtime/scheduler.ts';
import { type SimulatedStore, type World } from '../world.ts';

export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;

export type Scenario = (script: Script) => Promise<void>;

/** A state that the product has stored, and the request that must restore it. */
export interface RestorePoint {
  readonly question: Question;
  readonly state: State;
  readonly createdAtMs: number;
}

export interface SnapshotPoint extends RestorePoint {
  readonly summary: SnapshotSummary;
}

export class Script {
  readonly world: World;
  readonly primary: SimulatedStore;

  constructor(world: World) {
    this.world = world;
    this.primary = world.stores.primary;
  }

  async play(scenario: Scenario): Promise<void> {
    const { world } = this;
    await world.createStores();
    for (const etcd of [world.etcd, world.otherEtcd]) bootstrapCluster(world, etcd);
    await scheduler.sleep(HOUR_MS);
    await scenario(this);
    this.#expectNoViolation();
  }

  async apply(...events: HistoryEvent[]): Promise<void> {
    for (const event of events) {
      this.world.note(describeEvent(event));
      await applyEvent(this.world, event);
      await scheduler.sleep(5000);
      this.#expectNoViolation();
    }
  }

  /** @returns a point in time after each write */
  async write(count: number): Promise<RestorePoint[]> {
    const { world } = this;
    const points: RestorePoint[] = [];
    while (points.length < count) {
      const serial = ++world.writes;
      world.etcd.apply({
        type: 'transaction',
        changes: [[`/registry/configmaps/shop/${serial % 3}`, `value ${serial}`]],
      });
      points.push({
        question: { time: new Date(scheduler.now + 1000) },
        state: world.etcd.disk.state,
        createdAtMs: scheduler.now,
      });
      await scheduler.sleep(11_000);
    }
    return points;
  }

  /** A follower runs only during the writes, because its timers would take most of the test's time. */
  async writeWithFollower(count: number): Promise<RestorePoint[]> {
    await this.apply({ type: 'start follower', follower: 0, intervalSeconds: 10 });
    const points = await this.write(count);
    await this.apply({ type: 'stop follower', follower: 0 });
    return points;
  }

  async backUp(options: Partial<BackupOptions> = {}): Promise<SnapshotPoint> {
    const summary = await this.world.instantly(() => backUp(this.world, options));
    const point = {
      summary,
      question: { snapshot: summary.id },
      state: this.world.etcd.disk.state,
      createdAtMs: scheduler.now,
    };
    await scheduler.sleep(5000);
    return point;
  }

  expect(isKept: boolean, brokenPromise: string): void {
    ok(isKept, `on day ${Math.floor((scheduler.now - START_MS) / DAY_MS)}, ${brokenPromise}`);
  }

  /** @param subject says what the points are, for the message of a failure */
  async expectRestorable(
    subject: string,
    points: readonly RestorePoint[],
    store: Store = this.primary.store,
    keys = this.primary.keys,
  ): Promise<void> {
    const { world } = this;
    for (const { question, state } of points) {
      const answer = await world.instantly(() => restore(world, { store, keys }, question));
      this.expect(
        'states' in answer && answer.states.includes(state),
        `${subject} is lost: ${describeQuestion(question)} gave ${describeAnswer(answer)}`,
      );
    }
  }

  async expectListed(snapshots: readonly SnapshotPoint[], store = this.primary): Promise<void> {
    const { intactSnapshots } = await this.world.instantly(() => readSnapshotCatalog(store.cluster()));
    for (const { summary } of snapshots)
      this.expect(
        intactSnapshots.some(({ id }) => id === summary.id),
        `a kept snapshot is not listed: ${summary.id}`,
      );
  }

  /** Lets the oracle of the random histories judge every revision, and the time just before every change. */
  async judgeAllAnswers(): Promise<void> {
    const { world, primary } = this;
    const { periods } = world.etcd;
    const facts = new StoreFacts(world, primary);
    const questions: Question[] = [
      {},
      ...Array.from(new Set(periods.map(({ disk }) => disk.state.revision)), (revision) => ({ revision })),
      ...periods.filter(({ since }) => since > START_MS).map(({ since }) => ({ time: new Date(since - 1) })),
    ];
    for (const question of questions) await world.instantly(() => askAndJudge(facts, question));
    this.#expectNoViolation();
  }

  #expectNoViolation(): void {
    for (const { rule, detail } of this.world.violations) this.expect(false, `${rule}: ${detail}`);
  }
}
