import { describeError, isKlosetError } from '@etcd-kloset/errors';
import {
  checkStore,
  listClusterObjects,
  decryptMasterKeysAsOwner,
  createOwnerRing,
  planRepair,
  readSnapshot,
  repair,
  type RetentionRules,
  rotateKeys,
  unpinSnapshot,
  confirmIncidents,
} from '@etcd-kloset/kloset';
import { backupCluster } from '@etcd-kloset/backup';
import { copyKeyFiles, copyPlannedSnapshots, planCopy } from '@etcd-kloset/replication';
import {
  applyForgetPlan,
  forgetSnapshot,
  pinSnapshot,
  planForget,
  prune,
  unforget,
  reviewHistory,
} from '@etcd-kloset/retention';
import { type Random } from '../../e2e/support/random.ts';
import {
  assertInvariant,
  neededObjectName,
  type Operation,
  otherStoreIndex,
  type Place,
  type TwoStores,
} from './two-stores.ts';

/** More rounds than any repair has needed so far. */
const MOST_ROUNDS = 10;

export function backupOperation(two: TwoStores, endpoints: readonly string[]): Operation {
  const [side] = two.sides;
  return {
    what: 'backup',
    text: 'backup',
    at: 0,
    run: async ([store], isAlone) => {
      const { id, revision } = await backupCluster({
        store,
        ring: two.ring,
        cluster: 'prod',
        connection: { endpoints },
        now: () => two.clock.now,
      });
      assertInvariant(
        revision === two.revision,
        `the backup has revision ${revision} instead of ${two.revision}`,
      );
      side.snapshots.set(id, { isForgotten: false, isPinned: false });
      two.log.push(`  ${id}`);
      if (isAlone && side.isNoted) side.whole.add(id);
    },
  };
}

export function copyOperation(two: TwoStores, to: Place, only?: string): Operation {
  const from = otherStoreIndex(to);
  return {
    what: 'copy',
    text: `copy ${only ?? 'all'} from ${'AB'[from]!}`,
    at: to,
    run: async (stores, isAlone, onWait) => {
      const [source, target] = [two.sides[from], two.sides[to]];
      const cluster = two.cluster(source.store);
      const ids = only === undefined ? (await listClusterObjects(cluster)).snapshots : [only];
      const plan = await planCopy(stores[from], stores[to], cluster.id, ids);
      await copyKeyFiles(stores[from], stores[to]);
      const warnings: string[] = [];
      const warn = (sentence: string): void => {
        warnings.push(sentence);
        if (sentence.startsWith('a prune is running')) onWait();
      };
      const { copied, failed } = await copyPlannedSnapshots(stores[from], stores[to], plan, { warn });
      for (const { snapshot, error } of isAlone && target.isRepaired ? [...plan.failed, ...failed] : [])
        assertInvariant(
          !source.whole.has(snapshot),
          `${snapshot} is intact but was not copied: ${describeError(error)}`,
        );
      for (const id of copied) {
        if (target.snapshots.has(id)) continue;
        const isForgotten = warnings.some((sentence) => sentence.includes(id));
        target.snapshots.set(id, { isForgotten, isPinned: false });
      }
      if (!isAlone) return;
      const isIntact = await two.createIntactCheck(to);
      const { chunks, tables } = await listClusterObjects(two.cluster(target.store));
      for (const id of [...plan.present, ...copied]) {
        // A copy does not read objects that the target already has with the right size, so they may be
        // corrupt.
        const isCorrupt = (await two.readNeededObjects(from, id)).some(
          (need) => !isIntact(need) && (chunks.has(need.digest) || tables.has(need.digest)),
        );
        if (source.whole.has(id) && !isCorrupt) target.whole.add(id);
      }
    },
  };
}

export function forgetByRules(two: TwoStores, at: Place, rules: RetentionRules): Operation {
  return {
    what: 'forget',
    text: `forget ${JSON.stringify(rules)} in ${'AB'[at]!}`,
    at,
    run: async (stores, isAlone) => {
      const cluster = two.cluster(stores[at]);
      const { incidents } = await reviewHistory(cluster);
      if (incidents.length > 0)
        await confirmIncidents(
          cluster,
          incidents.map(({ id }) => id),
        );
      for (const id of await applyForgetPlan(
        await planForget(cluster, { overrides: { option: { retention: rules } } }),
        two.clock.now,
      )) {
        const known = two.sides[at].snapshots.get(id)!;
        assertInvariant(!isAlone || !known.isPinned, `${id} was forgotten although it is pinned`);
        known.isForgotten = true;
      }
    },
  };
}

export function forgetById(two: TwoStores, at: Place, id: string): Operation {
  return {
    what: 'forget',
    text: `forget ${id} in ${'AB'[at]!}`,
    at,
    run: async (stores) => {
      try {
        await forgetSnapshot(two.cluster(stores[at]), id, two.clock.now);
        two.sides[at].snapshots.get(id)!.isForgotten = true;
      } catch (error) {
        if (!isKlosetError(error) || error.code !== 'snapshot.stays') throw error;
      }
    },
  };
}

export function undoForget(two: TwoStores, at: Place, id: string): Operation {
  return {
    what: 'undo',
    text: `forget --undo ${id} in ${'AB'[at]!}`,
    at,
    run: async (stores, _, onWait) => {
      await unforget(two.cluster(stores[at]), id, { onWait });
      two.sides[at].snapshots.get(id)!.isForgotten = false;
    },
  };
}

export function pinOrUnpin(two: TwoStores, at: Place, id: string): Operation {
  const known = two.sides[at].snapshots.get(id)!;
  const isPinned = !known.isPinned;
  return {
    what: 'pin',
    text: `${isPinned ? 'pin' : 'unpin'} ${id} in ${'AB'[at]!}`,
    at,
    run: async (stores, _, onWait) => {
      const cluster = two.cluster(stores[at]);
      (isPinned ? two.everPinnedIds : two.sides[at].unpinnedIds).add(id);
      if (isPinned) await pinSnapshot(cluster, id, { onWait }, two.clock.now);
      else await unpinSnapshot(cluster, id);
      known.isPinned = isPinned;
    },
  };
}

export function pruneOne(two: TwoStores, at: Place): Operation {
  return {
    what: 'prune',
    text: `prune ${'AB'[at]!}`,
    at,
    run: async (stores, isAlone) => {
      const { clusters } = await prune(stores[at], two.ring, { now: () => two.clock.now });
      const stopped = clusters.find((each) => each.stopped !== undefined)?.stopped;
      // The random schedule can stop retention, and a deletion can outlast the shortened time limit.
      if (stopped === undefined || stopped.code === 'prune.not-deleted') return;
      if (isAlone && two.sides[at].isRepaired) throw stopped;
    },
  };
}

export function checkOperation(two: TwoStores, at: Place): Operation {
  return {
    what: 'check',
    text: `check ${'AB'[at]!}`,
    at,
    run: async (stores, isAlone) => {
      const side = two.sides[at];
      const { problems } = await checkStore(stores[at], {
        ring: two.ring,
        readData: true,
        now: () => two.clock.now,
      });
      const [problem] = problems;
      assertInvariant(
        !isAlone || !side.isRepaired || problem === undefined,
        `${problem?.object}: ${problem?.message}`,
      );
      if (isAlone) side.isNoted = true;
    },
  };
}

/** Plans and repairs repeatedly until nothing is left to do, as the `repair` command does. */
export function repairInRounds(two: TwoStores, at: Place, isFromOther: boolean): Operation {
  const other = otherStoreIndex(at);
  return {
    what: 'repair',
    text: `repair ${'AB'[at]!}${isFromOther ? ` --from ${'AB'[other]!}` : ''}`,
    at,
    run: async (stores, isAlone) => {
      const side = two.sides[at];
      const intactChecks = [
        await two.createIntactCheck(at),
        ...(isFromOther ? [await two.createIntactCheck(other)] : []),
      ];
      const from = isFromOther ? stores[other] : undefined;
      const now = () => two.clock.now;
      let left = 0;
      for (let round = 1; ; round++) {
        const plan = await planRepair(stores[at], two.ring, { from, readAll: round === 1, now });
        left = plan.left.length;
        if (plan.steps.length === 0) break;
        assertInvariant(
          !isAlone || round <= MOST_ROUNDS,
          `the repair does not terminate: ${JSON.stringify(plan.steps[0]?.do)}`,
        );
        const { failed } = await repair(plan, { from, now });
        if (failed[0] !== undefined) throw failed[0].error;
      }
      if (!isAlone) return;
      side.isNoted = true;
      side.isRepaired = left === 0;
      for (const id of side.snapshots.keys()) {
        const needs = await two.readNeededObjects(at, id);
        if (needs.every((need) => intactChecks.some((isIntact) => isIntact(need)))) side.whole.add(id);
      }
    },
  };
}

export function rotateKeysOperation(two: TwoStores): Operation {
  return {
    what: 'rotate',
    text: 'rotate the keys',
    at: 0,
    run: async ([store]) => {
      const secrets = { identities: [], passphrases: ['open sesame'] };
      const bundle = await decryptMasterKeysAsOwner(store, secrets);
      two.ring = createOwnerRing(await rotateKeys(store, bundle));
    },
  };
}

/** Deletes, corrupts or truncates an object that a snapshot needs. */
export async function damageRandomObject(
  two: TwoStores,
  chance: Random,
  at: Place,
  id: string,
): Promise<Operation> {
  const side = two.sides[at];
  const cluster = two.cluster(side.store);
  const { snapshotMap } = await readSnapshot(cluster, id);
  // Pick by position, which the seed reproduces. The digests differ in every run.
  const { kind, of, digest } = chance.pick([
    ...snapshotMap.tables.map((table) => ({ ...table, kind: 'table' as const, of: 'a table' })),
    ...snapshotMap.rowChunks.map((chunk) => ({ ...chunk, kind: 'chunk' as const, of: 'rows' })),
    ...snapshotMap.bucketChunks.map((chunk) => ({ ...chunk, kind: 'chunk' as const, of: 'buckets' })),
  ]);
  const name = neededObjectName(cluster.id, { kind, digest });
  const how = chance.pick(['delete', 'delete', 'spoil', 'cut off'] as const);
  return {
    what: 'damage',
    text: `${how} ${of} of ${id} in ${'AB'[at]!}`,
    at,
    run: async () => {
      const { storage } = side.store;
      if ((await storage.stat(name)) === undefined) return;
      const bytes = await storage.get(name);
      await storage.delete(name);
      bytes[bytes.length >> 1]! ^= 1;
      if (how !== 'delete') await storage.put(name, how === 'spoil' ? bytes : bytes.subarray(0, 100));
      side.damaged.add(name);
      side.isRepaired = false;
      side.isNoted &&= how === 'delete';
      // The damaged object may also be a replacement object that other snapshots depend on.
      const isIntact = await two.createIntactCheck(at);
      for (const each of side.whole)
        if (!(await two.readNeededObjects(at, each)).every(isIntact)) side.whole.delete(each);
    },
  };
}
