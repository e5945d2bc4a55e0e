/* Asks the product for restore points, for its catalog and for its verdict on health, and compares the answers with the model. */
import { readRestorePoints } from '@etcd-kloset/catalog';
import { readStoreStatus } from '@etcd-kloset/health';
import { type Random } from '../runtime/random.ts';
import { scheduler } from '../runtime/scheduler.ts';
import { CLUSTER_NAME, type SimulatedStore, type World } from '../world.ts';
import { describeAnswer, describeQuestion, type Question, restore } from './ask-product.ts';
import { type Piece } from './inventory.ts';
import { isCoveredByHash, judgeAnswer, judgeData, judgeOffer } from './judge-answer.ts';
import { StoreFacts } from './store-facts.ts';

const POLICY = { rpoMs: 26 * 3_600_000, maxLagMs: 3 * 60_000 };
/** A follower that has not been up to date for this long must have been noticed. */
const DEAD_FOLLOWER_MS = 10 * 60_000;

export function compareWithModel(world: World, store: SimulatedStore, random: Random): Promise<void> {
  return world.instantly(async () => {
    const facts = new StoreFacts(world, store);
    if (!facts.pieces.some(({ kind }) => kind !== 'segment')) return;
    if (!world.hadWrongStoreClock)
      for (const question of chooseQuestions(facts, random)) await askAndJudge(facts, question);
    await restoreListedPoints(facts, random);
    if (world.hadWrongStoreClock) return;
    const broken = findBrokenProtection(facts);
    if (broken !== undefined && (await readHealth(store)).status !== 'unhealthy')
      world.report(`the cluster is healthy although ${broken}`, store.name);
  });
}

export async function askAndJudge(facts: StoreFacts, question: Question): Promise<void> {
  const { world, store } = facts;
  const answer = await restore(world, store, question);
  for (const rule of judgeAnswer(facts, question, answer))
    world.report(rule, `${describeQuestion(question)} from ${store.name} gave ${describeAnswer(answer)}`);
  if (!('refusal' in answer) || answer.offered === undefined) return;
  const offeredAnswer = await restore(world, store, answer.offered);
  for (const rule of judgeOffer(facts, question, answer, offeredAnswer))
    world.report(
      rule,
      `${describeAnswer(answer)} Then ${describeQuestion(answer.offered)} from ${store.name} gave ${describeAnswer(offeredAnswer)}`,
    );
}

function chooseQuestions({ world: { etcd } }: StoreFacts, random: Random): Question[] {
  const periods = etcd.periods.map(({ since, disk, era }, index) => {
    const next = etcd.periods[index + 1];
    return {
      since,
      until: next?.since ?? scheduler.now,
      revision: disk.state.revision,
      endsEra: next?.era !== era,
    };
  });
  const lasting = periods.filter(({ since, until }) => until - since > 300);
  const times = [
    ...random.sample(lasting, 4),
    ...random.sample(
      lasting.filter(({ endsEra }) => endsEra),
      2,
    ),
  ];
  return [
    {},
    ...times.map(({ since, until }) => ({ time: new Date(random.between(since + 200, until - 100)) })),
    ...random.sample(periods, 2).map(({ revision }) => ({ revision })),
    // A restore that is slightly late shows only just before a write.
    ...times.slice(0, 1).map(({ until }) => ({ time: new Date(until - 100) })),
  ];
}

/** Everything that `restore-points` lists can be restored, and what it calls verified is covered by a hash. */
async function restoreListedPoints(facts: StoreFacts, random: Random): Promise<void> {
  const { world, store } = facts;
  const { ranges } = await readRestorePoints(store.cluster(store.keys.writer));
  for (const { from, to, verifiedUpTo, snapshots } of random.sample(ranges, 2)) {
    for (const revision of new Set([
      to,
      random.pick([from, random.between(from, to), verifiedUpTo ?? from]),
    ])) {
      const base =
        snapshots.find(
          (each) => each.compactRevision <= revision && revision <= Math.max(1, each.revision),
        ) ?? snapshots.findLast((each) => each.revision < revision);
      const question = { snapshot: base?.id ?? 'none', revision };
      const answer = await restore(world, store, question);
      const report = (rule: string): void =>
        world.report(rule, `${describeQuestion(question)} from ${store.name} gave ${describeAnswer(answer)}`);
      if (!('refusal' in answer)) {
        for (const rule of judgeData(facts, answer)) report(rule);
        if (revision === verifiedUpTo && !answer.states.some((state) => isCoveredByHash(facts, state)))
          report('a listed revision is called verified without a hash');
      } else if (!facts.hasUncheckedDamage(/./)) report('a listed restore point cannot be restored');
    }
  }
}

function findBrokenProtection(facts: StoreFacts): string | undefined {
  const { livePieces, newest, store, world } = facts;
  const base = livePieces.findLast(({ kind }) => kind === 'snapshot');
  if (facts.openDataLoss !== undefined && !mayImportHideLoss(facts, facts.openDataLoss))
    return 'etcd has lost its data';
  if (newest === undefined || base === undefined) return undefined;
  const isDamageKnown = !facts.hasUncheckedDamage(/./);
  if (isDamageKnown && newest.era === base.era && base.isIntact && facts.newestRestorable !== newest.state)
    return 'the newest stored write cannot be restored';
  if (base.isIntact && facts.hasHoleAfter(base) && livePieces.every(({ isIntact }) => isIntact))
    return 'the change log has a hole';
  const lastContact = Math.max(...store.storage.written.map(({ writtenAt }) => writtenAt));
  const isIdle = store === world.stores.primary && scheduler.now - lastContact > DEAD_FOLLOWER_MS;
  return isIdle && newest.state !== world.etcd.disk.state ? 'continuous backup has stopped' : undefined;
}

/** An import cannot see a loss whose snapshot is not stored yet, or that precedes another cluster's backup. See ../README.md. */
function mayImportHideLoss({ pieces, hasForeignBackup }: StoreFacts, loss: Piece): boolean {
  return pieces.some(
    ({ kind, startedAt, storedAt }) =>
      kind === 'import' && storedAt! > loss.observedAt && (hasForeignBackup || startedAt! < loss.storedAt!),
  );
}

async function readHealth({ store, keys }: SimulatedStore) {
  const {
    clusters: [state],
  } = await readStoreStatus(store, keys.writer, {
    cluster: CLUSTER_NAME,
    now: new Date(),
    overrides: { option: POLICY },
  });
  return state!.health;
}

/** A snapshot keeps its wrong time after the clock was corrected, so this warning stays true. */
const MISDATED_SNAPSHOT_WARNING = /has a later time, but was taken first|so a clock was (probably )?wrong/;

/** Once the faults have ended, the current state must be restorable without a warning, and the idle cluster must be healthy. */
export async function expectRecovered(world: World): Promise<void> {
  const { primary } = world.stores;
  await scheduler.sleep(world.random.pick([0, 0, DEAD_FOLLOWER_MS]));
  const facts = new StoreFacts(world, primary);
  // A backup reuses corrupt chunks until a check has found them.
  if (facts.hasForeignBackup || facts.hasDataLoss || facts.hasUncheckedDamage(/\/(chunks|tables)\//)) return;
  // The operator must confirm a rollback that looks like a data loss.
  const mayNeedConfirmation =
    facts.hasApparentDataLoss &&
    !facts.livePieces.some(
      ({ id, era }) => era === world.etcd.period.era && world.declaredSnapshotIds.has(id),
    );
  await world.instantly(async () => {
    for (const time of [undefined, new Date(scheduler.now - 10_000)] as const) {
      const answer = await restore(world, primary, { time });
      if ('refusal' in answer && /lost its data/.test(answer.refusal) && mayNeedConfirmation) continue;
      const isExact = !('refusal' in answer) && answer.states.includes(world.etcd.disk.state);
      const isExpectedWarning = (warning: string): boolean =>
        world.hadWrongStoreClock && MISDATED_SNAPSHOT_WARNING.test(warning);
      if (!isExact || (time === undefined && !answer.warnings.every(isExpectedWarning)))
        world.report(
          `${time === undefined ? 'latest' : 'a recent time'} fails after the faults have ended`,
          describeAnswer(answer),
        );
    }
    const codes = (await readHealth(primary)).problems
      .map(({ code }) => code)
      .filter((code) => code.startsWith('change-log.'));
    if (codes.length > 0)
      world.report(`the cluster stays unhealthy after the faults have ended: ${codes.join(', ')}`, '');
  });
}
