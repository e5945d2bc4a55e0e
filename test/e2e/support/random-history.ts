import { setTimeout as sleep } from 'node:timers/promises';
import { type BackedUpCluster } from './backed-up-cluster.ts';
import { clockAheadEnvironment } from './clock-ahead.ts';
import { type Random } from './random.ts';

/** The key that every revision writes. Its value is unique, so it identifies the state. */
const KEY = 'state';
/** The margin for the model's own times on a busy machine. */
const UNNOTICED_DELAY_MS = 2500;

/** The state of the cluster from the end of one write or rollback until the start of the next. */
interface State {
  readonly value: string;
  readonly revision: number;
  readonly fromMs: number;
  untilMs: number;
  /** The state that this one continues. */
  readonly previous: State | undefined;
}

/** The period from a rollback until the end of the next backup. */
interface Rollback {
  readonly fromMs: number;
  readonly untilMs: number;
  /** The values of the history that the rollback ended. */
  readonly earlierValues: readonly string[];
}

interface Range {
  readonly from: number;
  readonly to: number;
  readonly snapshots: readonly { readonly snapshot: string; readonly to: number }[];
}

/**
 * Applies random events to a real cluster and its follower, keeps an independent model, and compares restores
 * with it.
 */
export class RandomHistory {
  /** The events so far, for the failure message. */
  readonly steps: string[] = [];
  readonly #cluster: BackedUpCluster;
  readonly #random: Random;
  readonly #states: State[] = [];
  readonly #saved: { readonly file: string; readonly state: State }[] = [];
  readonly #rollbacks: Rollback[] = [];
  #token: string | undefined;

  constructor(cluster: BackedUpCluster, random: Random) {
    this.#cluster = cluster;
    this.#random = random;
  }

  /** Every kind of event happens once in each round, in random order. */
  async run(rounds: number): Promise<void> {
    const cluster = this.#cluster;
    // Rows that all timelines share show that a restored cluster is still the same one.
    await cluster.client.txn(
      Array.from({ length: 100 }, (_, index) => ({ key: `shared/${index}`, value: 'v' })),
    );
    await this.#write();
    await this.#save();
    await cluster.startFollower();
    const events: Record<string, () => Promise<unknown>> = {
      'back up': () => cluster.backUp(),
      save: () => this.#save(),
      pause: () => this.#pause(),
      kill: () => this.#restartFollower('SIGKILL', 0),
      'clock behind': () => this.#restartFollower('SIGTERM', -120_000),
      'clock ahead': () => this.#restartFollower('SIGTERM', 120_000),
      'roll back': () => this.#rollBack(this.#token),
      'roll back with a new id': () => this.#rollBack(`token-${this.steps.length}`),
    };
    for (let round = 0; round < rounds; round++) {
      const shuffled = Object.keys(events).map((name) => ({ name, rank: this.#random.next() }));
      for (const { name } of shuffled.sort((a, b) => a.rank - b.rank)) {
        await this.#write();
        this.steps.push(`${name} at revision ${this.#current.revision}`);
        await events[name]!();
      }
    }
    await this.#write();
    await this.#restartFollower('SIGTERM', 0);
    await sleep(UNNOTICED_DELAY_MS);
    await cluster.stopFollower();
  }

  /**
   * Queries random times and returns how many gave exactly the model's state. Every other answer must be a
   * refusal, or an earlier state that is no older than the command says.
   */
  async checkTimes(count: number): Promise<number> {
    let exact = 0;
    for (let done = 0; done < count; done++) {
      const state = this.#random.pick(this.#states.slice(1, -1));
      const timeMs = Math.floor(this.#random.between((state.fromMs + state.untilMs) / 2, state.untilMs - 2));
      const { code, stdout, stderr } = await this.#get('latest', '--time', new Date(timeMs).toISOString());
      const context = `at ${new Date(timeMs).toISOString()}, the model has ${state.value}: ${stdout}\n${stderr}`;
      if (code !== 0) {
        if (!/--revision (N|\d+)|name it instead/.test(stderr))
          throw new Error(`A refusal without a reason ${context}`);
        continue;
      }
      // The store cannot show when a rollback happened between the last stored write and the next backup.
      const warnsOfRollback = /had another history by/.test(stderr);
      const rollback = this.#rollbacks.find(({ fromMs, untilMs }) => fromMs <= timeMs && timeMs <= untilMs);
      if (warnsOfRollback && rollback?.earlierValues.includes(stdout) === true) continue;
      const statedMs = Number(/or up to ([\d.]+) s earlier/.exec(stderr)?.[1] ?? 0) * 1000;
      // The command may answer with a state of a few seconds earlier, and a rollback may have undone that state since.
      const wasCurrentInStatedPeriod = this.#states.some(
        ({ value, fromMs, untilMs }) => value === stdout && fromMs <= timeMs && untilMs >= timeMs - statedMs,
      );
      const ancestors = lineage(state);
      const found = ancestors.findIndex(({ value }) => value === stdout);
      if (found === -1 && wasCurrentInStatedPeriod) continue;
      const isExplained =
        found === 0 ||
        /the follower has not stored that yet/.test(stderr) ||
        (found > 0 && timeMs - ancestors[found - 1]!.fromMs < statedMs + UNNOTICED_DELAY_MS);
      if (found === -1 || !isExplained) throw new Error(`The wrong state ${context}`);
      if (found === 0) exact++;
    }
    return exact;
  }

  /** Everything that `restore-points` lists must be restorable, and each range must follow one history of the model. */
  async checkListedRanges(samples: number): Promise<void> {
    for (const { from, to, snapshots } of await this.#cluster.json<Range[]>('restore-points')) {
      const valueAt = async (revision: number): Promise<string> => {
        const base = snapshots.find((each) => each.to >= revision) ?? snapshots.at(-1)!;
        const { code, stdout, stderr } = await this.#get(base.snapshot, '--revision', String(revision));
        if (code !== 0)
          throw new Error(`Revision ${revision} of the range ${from} to ${to} is listed, but: ${stderr}`);
        return stdout;
      };
      const last = await valueAt(to);
      const history = lineage(this.#states.find(({ value, revision }) => value === last && revision === to)!);
      for (let done = 0; done < samples; done++) {
        const { revision, value } = this.#random.pick(history.filter((each) => each.revision >= from));
        if ((await valueAt(revision)) !== value)
          throw new Error(`Revision ${revision} of the range ${from} to ${to} is not ${value}`);
      }
    }
  }

  /** With `latest`, a revision must come from the current history, and `now` must be its last write. */
  async checkCurrentRevisions(count: number): Promise<void> {
    const history = lineage(this.#current);
    const wanted = Array.from({ length: count }, () => this.#random.pick(history));
    for (const [state, ...point] of [
      [this.#current, '--time', 'now'] as const,
      ...wanted.map((each) => [each, '--revision', String(each.revision)] as const),
    ]) {
      const { stdout, stderr } = await this.#get('latest', ...point);
      if (stdout !== state.value)
        throw new Error(`${point.join(' ')} gave ${stdout} instead of ${state.value}\n${stderr}`);
    }
  }

  get #current(): State {
    return this.#states.at(-1)!;
  }

  #get(snapshot: string, ...point: string[]): ReturnType<BackedUpCluster['run']> {
    return this.#cluster.run('get', snapshot, KEY, ...point);
  }

  async #write(): Promise<void> {
    for (let count = Math.ceil(this.#random.between(1, 4)); count > 0; count--) {
      const previous = this.#states.at(-1);
      const value = `write ${this.#states.length}`;
      if (previous !== undefined) previous.untilMs = Date.now();
      const revision = Number(await this.#cluster.client.put(KEY, value));
      this.#states.push({ value, revision, fromMs: Date.now(), untilMs: Infinity, previous });
      await sleep(this.#random.between(60, 200));
    }
  }

  async #save(): Promise<void> {
    this.#saved.push({ file: await this.#cluster.saveWithEtcdctl(), state: this.#current });
  }

  async #pause(): Promise<void> {
    const { process } = this.#cluster.follower!;
    process.kill('SIGSTOP');
    await this.#write();
    await sleep(UNNOTICED_DELAY_MS);
    process.kill('SIGCONT');
  }

  async #restartFollower(signal: NodeJS.Signals, clockOffsetMs: number): Promise<void> {
    await this.#cluster.stopFollower(signal);
    await this.#write();
    await this.#cluster.startFollower(clockAheadEnvironment(clockOffsetMs));
  }

  async #rollBack(token: string | undefined): Promise<void> {
    const { file, state } = this.#random.pick(this.#saved);
    await this.#cluster.stopFollower(this.#random.pick(['SIGTERM', 'SIGKILL'] as const));
    const fromMs = Date.now();
    this.#current.untilMs = fromMs;
    const earlierValues = lineage(this.#current).map(({ value }) => value);
    await this.#cluster.rollBack(file, token);
    this.#token = token;
    this.#states.push({ ...state, fromMs: Date.now(), untilMs: Infinity });
    await sleep(60);
    if (this.#random.chance(0.7)) await this.#write();
    // No restore was recorded, so the rollback needs a confirmation.
    await this.#cluster.backUpAndConfirm();
    this.#rollbacks.push({ fromMs, untilMs: Date.now(), earlierValues });
    await this.#cluster.startFollower();
  }
}

/** A state and all states that led to it, newest first. */
function lineage(state: State): State[] {
  const states: State[] = [];
  for (let each: State | undefined = state; each !== undefined; each = each.previous) states.push(each);
  return states;
}
