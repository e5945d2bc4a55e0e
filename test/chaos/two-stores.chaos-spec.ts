import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describeError } from '@etcd-kloset/errors';
import {
  listClusterObjects,
  applyReplacementsToNeededObjects,
  readUnverifiedReplacements,
  type Store,
} from '@etcd-kloset/kloset';
import { describeWith, type EtcdClient, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { interceptStorage } from './support/intercept-storage.ts';
import { type Random, createSeededRandom } from '../e2e/support/random.ts';
import {
  backupOperation,
  checkOperation,
  copyOperation,
  damageRandomObject,
  forgetById,
  forgetByRules,
  pinOrUnpin,
  pruneOne,
  repairInRounds,
  rotateKeysOperation,
  undoForget,
} from './support/store-operations.ts';
import {
  Fault,
  type Known,
  assertInvariant,
  type Operation,
  otherStoreIndex,
  PACE,
  type Place,
  PLACES,
  type Side,
  TwoStores,
} from './support/two-stores.ts';

/** The duration of the test. Runs of several hours find bugs that the default misses. */
const SECONDS = Number(process.env['ETCD_KLOSET_SECONDS'] ?? 90);
const SEED = Number(process.env['ETCD_KLOSET_SEED'] ?? Math.floor(Math.random() * 2 ** 32));
/** The number of steps for each pair of stores. */
const STEPS = 40;
const HOUR = 3_600_000;

/** Applies random operations to a store and its replica. The same seed gives the same operations. */
class Life {
  readonly #two: TwoStores;
  readonly #chance: Random;
  readonly #etcd: EtcdCluster;
  readonly #client: EtcdClient;

  constructor(two: TwoStores, chance: Random, etcd: EtcdCluster, client: EtcdClient) {
    this.#two = two;
    this.#chance = chance;
    this.#etcd = etcd;
    this.#client = client;
  }

  async begin(): Promise<void> {
    await this.#write();
    await this.#do(backupOperation(this.#two, this.#etcd.endpoints));
    await this.#do(copyOperation(this.#two, 1));
  }

  async step(): Promise<void> {
    const chance = this.#chance;
    this.#pass(chance.pick([0.02, 1, 1, 1, 6, 25, 49, 49, 24 * 9]));
    if (chance.chance(0.6)) await this.#write();
    const way = chance.next();
    if (way < 0.35) return this.#doBoth();
    const operation = await this.#choose(chance.pick(PLACES));
    await (way < 0.5 ? this.#kill(operation) : this.#do(operation));
  }

  /** Repairs, checks and prunes both stores, and asserts that no unreferenced object remains. */
  async settle(): Promise<void> {
    for (let round = 0; round < 2; round++) {
      for (const at of PLACES) await this.#do(repairInRounds(this.#two, at, true));
    }
    for (const at of PLACES) {
      await this.#do(checkOperation(this.#two, at));
      await this.#do(forgetByRules(this.#two, at, { last: 1 }));
      for (let times = 0; times < 4; times++) {
        await this.#do(pruneOne(this.#two, at));
        this.#pass(49);
      }
      const cluster = this.#two.cluster(this.#two.sides[at].store);
      const { chunks, tables, snapshots } = await listClusterObjects(cluster);
      const replacements = await readUnverifiedReplacements(cluster);
      const needed = new Set<string>();
      for (const id of snapshots) {
        const { neededObjects, replaced } = applyReplacementsToNeededObjects(
          await this.#two.readNeededObjects(at, id),
          replacements,
        );
        for (const { digest } of [...neededObjects, ...replaced]) needed.add(digest);
      }
      const idle = [...chunks.keys(), ...tables.keys()].filter((digest) => !needed.has(digest));
      assertInvariant(
        idle.length === 0,
        `${idle.length} unreferenced objects remain in ${'AB'[at]!}: ${idle[0]}`,
      );
    }
  }

  #pass(hours: number): void {
    this.#two.advanceClock(hours * HOUR);
    this.#two.log.push(`${hours} h`);
  }

  async #write(): Promise<void> {
    const chance = this.#chance;
    for (let times = chance.pick([1, 2, 8]); times > 0; times--) {
      const keys = new Set(
        Array.from({ length: chance.pick([1, 5, 40]) }, () => Math.floor(chance.next() * 120)),
      );
      await this.#client.txn(
        [...keys].map((key) =>
          chance.chance(0.15)
            ? { delete: `k/${key}` }
            : { key: `k/${key}`, value: String(chance.next()).repeat(chance.pick([0, 1, 10, 200])) },
        ),
      );
    }
    const { revision, kvs } = await this.#client.range('\0', { rangeEnd: '\0' });
    this.#two.recordContent(Number(revision), kvs);
    if (chance.chance(0.2)) await this.#client.compact(revision, true);
  }

  /** Picks a random operation on the given store. */
  async #choose(at: Place): Promise<Operation> {
    const chance = this.#chance;
    const { snapshots } = this.#two.sides[at];
    const pick = (isMeant: (known: Known) => boolean = () => true): string | undefined =>
      chance.pick([...snapshots.keys()].sort().filter((id) => isMeant(snapshots.get(id)!)));
    const some = pick();
    const forgotten = pick(({ isForgotten }) => isForgotten);
    const theirs = chance.pick(
      [undefined, undefined, ...this.#two.sides[otherStoreIndex(at)].snapshots.keys()].sort(),
    );
    const rules = chance.pick([{ last: 2 }, { last: 4 }, { daily: 3 }, { hourly: 2, weekly: 2 }]);
    const operations: readonly (readonly [number, () => Operation | Promise<Operation>])[] = [
      [at === 0 ? 8 : 0, () => backupOperation(this.#two, this.#etcd.endpoints)],
      [5, () => copyOperation(this.#two, at, chance.chance(0.3) ? theirs : undefined)],
      [3, () => forgetByRules(this.#two, at, rules)],
      [4, () => pruneOne(this.#two, at)],
      [2, () => checkOperation(this.#two, at)],
      [3, () => repairInRounds(this.#two, at, chance.chance(0.5))],
      [at === 0 ? 0.5 : 0, () => rotateKeysOperation(this.#two)],
      ...(some === undefined
        ? []
        : ([
            [1, () => forgetById(this.#two, at, some)],
            [2, () => pinOrUnpin(this.#two, at, some)],
            [4, () => damageRandomObject(this.#two, chance, at, some)],
          ] as const)),
      ...(forgotten === undefined ? [] : ([[2, () => undoForget(this.#two, at, forgotten)]] as const)),
    ];
    let left = chance.next() * operations.reduce((sum, [weight]) => sum + weight, 0);
    return operations.find(([weight]) => (left -= weight) < 0)![1]();
  }

  async #do(operation: Operation): Promise<void> {
    this.#two.log.push(operation.text);
    try {
      await operation.run([this.#two.sides[0].store, this.#two.sides[1].store], true, () => undefined);
    } catch (error) {
      throw error instanceof Fault
        ? error
        : new Fault(`${operation.text} failed: ${describeError(error)}`, { cause: error });
    }
    await this.#two.verifyAgainstModel([operation]);
  }

  /** Picks the storage request at which an operation is interrupted. */
  #chooseRequest(): { readonly text: string; readonly isNow: (request: string) => boolean } {
    const isWrite = this.#chance.chance(0.5);
    // The distribution is logarithmic, so that early requests are picked more often.
    const number = Math.floor(2 ** this.#chance.between(0, isWrite ? 4 : 8));
    let made = 0;
    return {
      text: `${isWrite ? 'write' : 'request'} ${number}`,
      isNow: (request) => (!isWrite || request === 'put' || request === 'delete') && ++made === number,
    };
  }

  /** Simulates a crash: one storage request and all later ones fail, so the operation cannot clean up. */
  async #kill(operation: Operation): Promise<void> {
    const { text, isNow } = this.#chooseRequest();
    this.#two.log.push(`${operation.text}, killed at ${text}`);
    let isDead = false;
    await this.#tolerantly(operation, (request) => {
      isDead ||= isNow(request);
      return isDead ? Promise.reject(new Error('killed')) : Promise.resolve();
    });
    await this.#two.verifyAgainstModel([operation]);
  }

  /**
   * Pauses an operation at one of its requests until a second operation on the same store finishes or waits
   * for it.
   */
  async #doBoth(): Promise<void> {
    const chance = this.#chance;
    const at = chance.pick(PLACES);
    // Prefer prune, the only operation that deletes objects which others may rely on.
    const pair = [
      chance.chance(0.6) ? pruneOne(this.#two, at) : await this.#choose(at),
      await this.#choose(at),
    ];
    const [first, second] = (chance.chance(0.5) ? pair : pair.reverse()) as [Operation, Operation];
    // Skip key rotation, because objects written with a key that is revoked meanwhile may be rejected.
    if (pair.some(({ what }) => what === 'rotate')) return;
    const { text, isNow } = this.#chooseRequest();
    const hours = chance.pick([0, 0, 1, 20]);
    this.#two.log.push(`${first.text}, and at ${text}, ${hours} h later: ${second.text}`);
    const isWaited = Promise.withResolvers<undefined>();
    const hasEnded = Promise.withResolvers<undefined>();
    let mayGoOn: Promise<unknown> = Promise.resolve();
    let meanwhile: Promise<void> | undefined;
    const doSecond = (): Promise<void> =>
      this.#tolerantly(
        second,
        async () => {
          await mayGoOn;
        },
        () => {
          mayGoOn = hasEnded.promise;
          isWaited.resolve(undefined);
        },
      );
    await this.#tolerantly(first, async (request) => {
      if (meanwhile === undefined && isNow(request)) {
        // Do not advance the clock just before a delete: a prune that is paused there would still delete when
        // it resumes.
        if (request !== 'delete') this.#two.advanceClock(hours * HOUR);
        meanwhile = doSecond();
      }
      if (meanwhile !== undefined) await Promise.race([meanwhile, isWaited.promise]);
    });
    this.#two.advanceClock(PACE.deletionWindowMs);
    hasEnded.resolve(undefined);
    await meanwhile;
    await this.#two.verifyAgainstModel(meanwhile === undefined ? [first] : [first, second]);
  }

  /**
   * Runs an operation with interference. Its errors are logged and tolerated, but invariant violations are
   * not.
   */
  async #tolerantly(
    operation: Operation,
    before: (request: string) => Promise<void>,
    onWait = (): void => undefined,
  ): Promise<void> {
    const held = ({ store }: Side): Store => ({ ...store, storage: interceptStorage(store.storage, before) });
    try {
      await operation.run([held(this.#two.sides[0]), held(this.#two.sides[1])], false, onWait);
    } catch (error) {
      if (error instanceof Fault) throw error;
      this.#two.log.push(`  ${operation.what}: ${describeError(error)}`);
    }
  }
}

await describeWith(requireEtcd('3.5'), 'a store and its copy', () => {
  let folder: string;
  let etcd: EtcdCluster;

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-two-'));
    etcd = await EtcdCluster.start();
  });
  afterAll(async () => {
    await etcd.stop();
    await rm(folder, { recursive: true, force: true });
  });

  it(
    'keep every acknowledged snapshot under random operations in random order',
    async () => {
      const end = Date.now() + SECONDS * 1000;
      const client = await etcd.createClient();
      const faults: string[] = [];
      let steps = 0;
      for (let seed = SEED; Date.now() < end; seed++) {
        const two = await TwoStores.make(path.join(folder, String(seed)));
        const life = new Life(two, createSeededRandom(seed), etcd, client);
        try {
          await life.begin();
          for (let step = 0; step < STEPS; step++, steps++) await life.step();
          await life.settle();
        } catch (error) {
          faults.push(`ETCD_KLOSET_SEED=${seed}: ${(error as Error).message}`);
          console.error([faults.at(-1), ...two.log].join('\n'));
        }
        await two.close();
      }
      console.log(`${steps} steps`);
      expect(faults).toEqual([]);
    },
    (SECONDS + 600) * 1000,
  );
});
