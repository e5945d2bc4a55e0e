import { hash } from 'node:crypto';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { describeError } from '@etcd-kloset/errors';
import {
  chunkName,
  type Cluster,
  clusterByName,
  type KeyRing,
  listClusterObjects,
  type NeededObject,
  type DeletionTimings,
  readRecordWithoutDecrypting,
  readSnapshotDecisions,
  type Store,
  tableName,
} from '@etcd-kloset/kloset';
import { withTestClock, newStore, type TestClock } from '@etcd-kloset/kloset/testing';
import { viewFile } from '@etcd-kloset/inspect';
import { createStoreWithCopiedKeys } from '@etcd-kloset/replication';
import { openSnapshot, restoreToFile } from '@etcd-kloset/restore';
import { openStorage } from '@etcd-kloset/storage';
import { type KeyValue } from '@etcd-kloset/testing';

const HOUR = 3_600_000;
/**
 * The test clock does not advance during an operation, so an operation that waits for a prune never times
 * out.
 */
export const PACE: DeletionTimings = {
  graceMs: 48 * HOUR,
  maxBackupMs: 24 * HOUR,
  maxListingAgeMs: 10,
  deletionWindowMs: 30,
};

export type Place = 0 | 1;
export const PLACES = [0, 1] as const;
export const otherStoreIndex = (place: Place): Place => (place === 0 ? 1 : 0);
export type Stores = readonly [Store, Store];

export interface Known {
  isForgotten: boolean;
  isPinned: boolean;
}

/** The model of one store's expected state. */
export interface Side {
  readonly store: Store;
  /** The snapshots in the store. The next prune may delete a forgotten one, unless it is pinned. */
  readonly snapshots: Map<string, Known>;
  /** The snapshots that an operation has tried to unpin. A copy takes that decision to the other store. */
  readonly unpinnedIds: Set<string>;
  /** The snapshots that must restore correctly. Only deliberate damage removes one from this set. */
  readonly whole: Set<string>;
  /** The names of deliberately damaged objects that are not yet intact again. */
  readonly damaged: Set<string>;
  /**
   * Whether a check or repair has seen all damage (`isNoted`), and whether a repair has handled it
   * (`isRepaired`).
   */
  isNoted: boolean;
  isRepaired: boolean;
}

export interface Operation {
  readonly what:
    'backup' | 'copy' | 'forget' | 'undo' | 'pin' | 'prune' | 'check' | 'repair' | 'rotate' | 'damage';
  readonly text: string;
  /** The store that the operation changes. */
  readonly at: Place;
  /**
   * Runs the operation.
   *
   * @param isAlone true if nothing interferes, in which case the operation must succeed
   * @param onWait called when the operation waits for a prune to finish
   */
  run(stores: Stores, isAlone: boolean, onWait: () => void): Promise<void>;
}

/** A violation of an invariant. */
export class Fault extends Error {}

export function assertInvariant(holds: boolean, otherwise: string): asserts holds {
  if (!holds) throw new Fault(otherwise);
}

/** A store and its replica, with a model of the invariants that must hold after any operation. */
export class TwoStores {
  /** The snapshots that an operation has tried to pin in either store. */
  readonly everPinnedIds = new Set<string>();
  readonly log: string[] = [];
  readonly clock: TestClock;
  readonly folder: string;
  readonly sides: readonly [Side, Side];
  ring: KeyRing;
  /** The current revision of the backed-up cluster. */
  revision = 0;
  /** The cluster's keys and values, by revision. */
  readonly #held = new Map<number, string>();
  /** The SHA-256 of each snapshot's restored file, recorded once its content has been verified. */
  readonly #files = new Map<string, string>();
  readonly #needs = new Map<string, readonly NeededObject[]>();

  private constructor(folder: string, stores: Stores, ring: KeyRing, clock: TestClock) {
    const createSide = (of: Store): Side => ({
      store: { ...of, pace: PACE },
      snapshots: new Map(),
      unpinnedIds: new Set(),
      whole: new Set(),
      damaged: new Set(),
      isNoted: true,
      isRepaired: true,
    });
    this.folder = folder;
    this.sides = [createSide(stores[0]), createSide(stores[1])];
    this.ring = ring;
    this.clock = clock;
  }

  static async make(folder: string): Promise<TwoStores> {
    const clock = { now: new Date() };
    const open = async (name: string) =>
      withTestClock(await openStorage(path.join(folder, name), { create: true }), clock);
    const { store, ring } = await newStore(await open('a'));
    const { store: copy } = await createStoreWithCopiedKeys(await open('b'), store, () => undefined);
    return new TwoStores(folder, [store, copy], ring, clock);
  }

  async close(): Promise<void> {
    for (const { store } of this.sides) await store.storage.close();
    await rm(this.folder, { recursive: true });
  }

  /** Advances the test clock. */
  advanceClock(ms: number): void {
    this.clock.now = new Date(this.clock.now.getTime() + ms);
  }

  /** Records the cluster's content at a new revision. */
  recordContent(revision: number, keys: readonly KeyValue[]): void {
    this.revision = revision;
    const lines = keys.map((kv) =>
      formatContentLine(kv.key, kv.createRevision, kv.modRevision, kv.version, kv.value),
    );
    this.#held.set(revision, lines.join('\n'));
  }

  cluster(store: Store): Cluster {
    return clusterByName(store, this.ring, 'prod');
  }

  async readNeededObjects(at: Place, id: string): Promise<readonly NeededObject[]> {
    const known =
      this.#needs.get(id) ??
      (await readRecordWithoutDecrypting(this.cluster(this.sides[at].store), id)).neededObjects;
    this.#needs.set(id, known);
    return known;
  }

  /** Returns a predicate that tells whether the store holds an intact copy of an object. */
  async createIntactCheck(at: Place): Promise<(need: NeededObject) => boolean> {
    const { store, damaged } = this.sides[at];
    const { id } = this.cluster(store);
    const { chunks, tables } = await listClusterObjects({ store, id });
    const corruptDigests = new Set<string>();
    for (const name of damaged) {
      const digest = path.basename(name);
      if (!chunks.has(digest) && !tables.has(digest)) continue;
      if (hash('sha256', await store.storage.get(name)) === digest) damaged.delete(name);
      else corruptDigests.add(digest);
    }
    return ({ kind, digest }) =>
      (kind === 'chunk' ? chunks : tables).has(digest) && !corruptDigests.has(digest);
  }

  /**
   * Verifies both stores against the model, and updates the model.
   *
   * @param done the operations since the last call, whether they succeeded or not
   */
  async verifyAgainstModel(done: readonly Operation[]): Promise<void> {
    for (const at of PLACES) {
      const side = this.sides[at];
      const ranOperation = (...whats: readonly Operation['what'][]): boolean =>
        done.some((operation) => operation.at === at && whats.includes(operation.what));
      const listing = await listClusterObjects(this.cluster(side.store));
      const { snapshots, markers } = listing;
      const { pins } = await readSnapshotDecisions(this.cluster(side.store), listing, { isForRemoval: true });
      const mayHaveCopiedPin = (id: string): boolean => ranOperation('copy') && this.everPinnedIds.has(id);
      for (const id of snapshots) {
        if (side.snapshots.has(id)) continue;
        assertInvariant(
          ranOperation('backup', 'copy'),
          `${id} appeared without a backup or copy in ${'AB'[at]!}`,
        );

        side.snapshots.set(id, { isForgotten: markers.forgotten.includes(id), isPinned: false });
      }
      const isIntact = await this.createIntactCheck(at);
      const isDamaged = ({ digest }: NeededObject): boolean =>
        [...side.damaged].some((name) => name.endsWith(digest));
      for (const [id, known] of side.snapshots) {
        const where = `${id} in ${'AB'[at]!}`;
        if (!snapshots.includes(id)) {
          const mayBeUnpinned =
            !known.isPinned || (ranOperation('copy') && this.sides[otherStoreIndex(at)].unpinnedIds.has(id));
          assertInvariant(known.isForgotten && mayBeUnpinned && ranOperation('prune'), `${where} is gone`);
          side.snapshots.delete(id);
          side.whole.delete(id);
          continue;
        }
        const [isForgotten, isPinned] = [markers.forgotten.includes(id), pins.has(id)];
        assertInvariant(
          known.isForgotten || !isForgotten || ranOperation('forget'),
          `${where} was forgotten without a forget operation`,
        );
        assertInvariant(
          known.isPinned === isPinned || ranOperation('pin') || mayHaveCopiedPin(id),
          `${where} is ${isPinned ? '' : 'not '}pinned`,
        );
        Object.assign(known, { isForgotten, isPinned });
        const needs = await this.readNeededObjects(at, id);
        if (ranOperation('copy')) {
          // An object that is damaged in the source cannot have been copied.
          const isInOther = await this.createIntactCheck(otherStoreIndex(at));
          for (const need of needs)
            if (!isIntact(need) && !isInOther(need))
              side.damaged.add(neededObjectName(this.cluster(side.store).id, need));
        }
        const lost = needs.find((need) => !isIntact(need) && !isDamaged(need));
        assertInvariant(lost === undefined, `${where} has lost ${lost?.kind} ${lost?.digest}`);
        const hasAll = needs.every(isIntact);
        if (hasAll) side.whole.add(id);
        const isWhole = side.whole.has(id);
        if (!isWhole && (!side.isRepaired || markers.incomplete.includes(id))) continue;
        // Skip a repeated restore: only a copy or a repair can change how a snapshot is read.
        if (hasAll && this.#files.has(id) && !ranOperation('copy', 'repair')) continue;
        await this.#restore(at, id);
        side.whole.add(id);
      }
    }
  }

  /** Restores a snapshot and compares it with the cluster's content at that revision. */
  async #restore(at: Place, id: string): Promise<void> {
    const file = path.join(this.folder, `${id}.db`);
    const where = `${id} in ${'AB'[at]!}`;
    try {
      const snapshot = await openSnapshot(this.sides[at].store, this.ring, id);
      const { sha256 } = await restoreToFile(snapshot, file);
      if (!this.#files.has(id)) {
        assertInvariant(
          (await readFileContent(file)) === this.#held.get(snapshot.summary.revision),
          `${where} restores to different keys`,
        );
        this.#files.set(id, sha256);
      }
      assertInvariant(sha256 === this.#files.get(id), `${where} restores to a different file than before`);
    } catch (error) {
      throw error instanceof Fault
        ? error
        : new Fault(`${where} does not restore: ${describeError(error)}`, { cause: error });
    } finally {
      await rm(file, { force: true });
    }
  }
}

export function neededObjectName(
  cluster: string,
  { kind, digest }: Pick<NeededObject, 'kind' | 'digest'>,
): string {
  return (kind === 'chunk' ? chunkName : tableName)(cluster, digest);
}

function formatContentLine(key: Uint8Array, ...values: readonly (bigint | number | Uint8Array)[]): string {
  return [key, ...values]
    .map((value) => (value instanceof Uint8Array ? Buffer.from(value).toString('latin1') : value))
    .join(' ');
}

async function readFileContent(file: string): Promise<string> {
  const view = await viewFile(file);
  const lines: string[] = [];
  for await (const entries of view.entries()) {
    const values: Uint8Array[] = [];
    await view.readValues(entries, (at, value) => void (values[at] = Buffer.from(value)));
    lines.push(
      ...entries.map((entry, at) =>
        formatContentLine(entry.key, entry.createRevision, entry.modRevision, entry.version, values[at]!),
      ),
    );
  }
  await view.close();
  return lines.join('\n');
}
