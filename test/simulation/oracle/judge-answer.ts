/*
 * Judges one restore. The answer must be the model's state, an earlier state with a warning, or a refusal that names the true cause.
 * For `latest`, a warning excuses no earlier state, and a refusal offers a state that can be restored.
 * A restore point that is intact and unambiguous must be restored.
 */
import { isAncestorOrSelf, type State, stateAt } from '../model/etcd-model.ts';
import { scheduler } from '../runtime/scheduler.ts';
import { type Question, type Refused, type Restored } from './ask-product.ts';
import { type StoreFacts } from './store-facts.ts';

/** A write may reach the follower this long after it was made, so `--time` may omit it. It may never include a later write. */
const PRECISION_MS = 1000;

/** The most that a result may be older than its time: five seconds without an observation, and five for the watch's delay. */
const MAX_UNCERTAINTY_MS = 10_000;

const SNAPSHOT_OBJECTS = /\/(chunks|tables|snapshots)\//;

/** The warnings which say that the restored data comes from an imported file. They name that file. */
const FROM_IMPORT = /(?:is in|is taken from) the imported file/;
/** The warnings which say that the restored data may be another cluster's. */
const FROM_OTHER_CLUSTER =
  /another cluster (?:was also backed up|had its name)|may be from another cluster|may refer to two clusters/;
/** The warnings which say that a revision may come from another history than the current one. */
const FROM_OTHER_HISTORY =
  /no restore has undone|may have been undone|taken from an earlier one|clock had stopped|lost its data|may refer to two clusters|cannot be read/;

interface Expectation {
  /** Whether a state is the right answer. */
  readonly isRight: (state: State) => boolean;
  /** Whether a state is tolerable together with a warning. */
  readonly isEarlier: (state: State) => boolean;
  /** A refusal is wrong, because the store holds an answer. */
  readonly mustAnswer: boolean;
  /** The store may not show when the next write was made, so the product may refuse the time and offer the earlier state. */
  readonly mayBeUncertain?: boolean;
  /** The store may not show that the revision belongs to the current timeline, so the product may ask for a snapshot's name. */
  readonly mayBeAmbiguous?: boolean;
  /** An earlier state is wrong even with a warning. */
  readonly isTooEarly?: boolean;
}

/** What must be true for a message to be given, by the cause that it names. */
const CAUSES: readonly (readonly [RegExp, (facts: StoreFacts, question: Question) => boolean])[] = [
  [
    /may refer to two clusters:/,
    (facts) => facts.hasForeignBackup || (facts.hasDataLoss && facts.openDataLoss === undefined),
  ],
  [
    /imported file without any keys/,
    ({ pieces }) => pieces.some(({ kind, state }) => kind === 'import' && state.keys.size === 0),
  ],
  [
    /two clusters, or etcd may have lost its data/,
    (facts) => facts.hasForeignBackup || facts.hasApparentDataLoss,
  ],
  [/another cluster (was also backed up|had its name)/, (facts) => facts.hasForeignBackup],
  [/(?<!may have )lost its data/, (facts) => facts.hasApparentDataLoss],
  [/(before|after|by) (a|the) rollback|was rolled back/, (facts) => facts.hasRollback],
  [
    /is (corrupt|damaged)|was lost|lost or corrupt|permanently lost/,
    (facts) => facts.damagedObjects(/./).length > 0,
  ],
  [/the clocks disagreed/, ({ pieces }) => pieces.some(({ clockErrorMs = 0 }) => clockErrorMs > 0)],
  [/differs from etcd|does not match the hash|hold different data/, () => false],
  [
    /Without continuous backup/,
    ({ store }) => !store.storage.written.some(({ name }) => name.startsWith('followed/')),
  ],
  [
    /no snapshot or change was stored since/,
    ({ livePieces }, { time }) =>
      !livePieces.some(
        ({ isIntact, states }) =>
          isIntact && states.some(({ writtenAt }) => writtenAt > +time! + PRECISION_MS),
      ),
  ],
];

/** Yields the rules that the answer violates. */
export function* judgeAnswer(
  facts: StoreFacts,
  question: Question,
  answer: Restored | Refused,
): Generator<string> {
  const kind = question.time ? '--time' : question.revision ? '--revision' : 'latest';
  for (const message of 'refusal' in answer ? [answer.refusal] : answer.warnings)
    for (const [pattern, isTrue] of CAUSES)
      if (pattern.test(message) && !isTrue(facts, question))
        yield `a message names a false cause: ${pattern.source}`;
  const expected = expect(facts, question);
  const isLossOpen = facts.openDataLoss !== undefined && kind === 'latest' && !facts.hasForeignBackup;
  if ('refusal' in answer) {
    if (answer.code === 'crash') yield 'a restore crashes';
    else if (isLossOpen && !/lost its data/.test(answer.refusal) && !isExcused(facts, answer, kind))
      yield `${kind} does not name the data loss`;
    else if (
      expected.mustAnswer &&
      !(expected.mayBeUncertain === true && answer.code === 'moment.doubtful') &&
      !(expected.mayBeAmbiguous === true && answer.code === 'moment.ambiguous') &&
      !isExcused(facts, answer, kind)
    )
      yield `${kind} refuses an intact restore point`;
    if (
      kind === 'latest' &&
      /^(moment|snapshot)\.(ambiguous|doubtful)/.test(answer.code) &&
      answer.offered === undefined
    )
      yield 'a refusal of latest offers nothing';
    return;
  }
  const { states, warnings } = answer;
  yield* judgeData(facts, answer);
  if (isLossOpen && states.includes(facts.openDataLoss.state))
    yield `${kind} restores the snapshot after a data loss`;
  if (states.length === 0 || states.some(expected.isRight)) return;
  if (isAnnouncedImport(facts, question, answer)) return;
  if (states.every((state) => facts.isForeignState(state))) {
    const timeMs = question.time instanceof Date ? +question.time : Infinity;
    if (
      !facts.hasForeignOwner ||
      ![...facts.world.inventory.pieces.values()].some(
        ({ isForeign, startedAt }) => isForeign && startedAt! <= timeMs,
      )
    )
      yield `${kind} restores a cluster that did not have the name`;
    else if (facts.isNameContestedAt(timeMs) && !warnings.some((each) => FROM_OTHER_CLUSTER.test(each)))
      yield `${kind} restores the other cluster without a warning`;
    return;
  }
  if (question.time instanceof Date && states.some(expected.isEarlier))
    yield* judgeStatedUncertainty(facts, +question.time, answer);
  if (kind === 'latest') yield 'latest is not the newest stored write';
  else if (warnings.length === 0 && (answer.uncertaintyMs ?? 0) === 0)
    yield `${kind} restores a wrong state without a warning`;
  else if (!states.some(expected.isEarlier)) yield `${kind} restores a later state`;
  else if (kind === '--revision' && !warnings.some((each) => FROM_OTHER_HISTORY.test(each)))
    yield `${kind} restores an undone state, and no warning says so`;
  else if (expected.isTooEarly === true) yield `${kind} leaves out intact writes`;
}

function* judgeStatedUncertainty(
  facts: StoreFacts,
  timeMs: number,
  { states, warnings, uncertaintyMs = 0 }: Restored,
): Generator<string> {
  const isWarned = (pattern: RegExp): boolean => warnings.some((each) => pattern.test(each));
  const isWithinUncertainty = (state: State): boolean =>
    facts.hadState(state, timeMs - uncertaintyMs - PRECISION_MS, timeMs);
  if (!states.some(isWithinUncertainty) && !isWarned(/a restore in between could have undone/))
    yield '--time restores an older state than it says';
  if (uncertaintyMs > MAX_UNCERTAINTY_MS && !isWarned(/the follower has not stored that yet/))
    yield '--time accepts a state that may be much older';
}

/** Whether a warning names an imported file as the source, and that file holds the restored state. No import excuses a wrong time. */
function isAnnouncedImport(
  { pieces, newest, world }: StoreFacts,
  { time, revision }: Question,
  answer: Restored,
): boolean {
  // If the cluster has never stored a write, nothing can show that a file is from another one. See ../README.md.
  const isOnlyData = (importedAt: number): boolean =>
    [
      ...pieces,
      ...[...world.inventory.pieces.values()].filter(({ storedAt }) => storedAt! < importedAt),
    ].every(({ isForeign, state }) => isForeign || state.revision === 1);
  // If an undated file has a higher revision than the last backup, the store cannot show that the file is older. See ../README.md.
  const isAhead = (state: State): boolean => state.revision > (newest?.state.revision ?? Infinity);
  return pieces.some(
    ({ id, kind, state, storedAt, isUndated, isForeign }) =>
      kind === 'import' &&
      time === undefined &&
      (revision !== undefined || isOnlyData(storedAt!) || (isUndated && !isForeign && isAhead(state))) &&
      answer.states.includes(stateAt(state, revision ?? Infinity)) &&
      answer.warnings.some((each) => FROM_IMPORT.test(each) && each.includes(id)),
  );
}

/** Yields the rules that the point violates which a refusal has offered. */
export function* judgeOffer(
  facts: StoreFacts,
  question: Question,
  refusal: Refused,
  answer: Restored | Refused,
): Generator<string> {
  if ('refusal' in answer) {
    // A data loss can coincide with damage, whose own refusal then offers the last state before it.
    const isNextOffer = refusal.code === 'snapshot.ambiguous' && answer.offered !== undefined;
    // The refusal of a time reads no rows of the change log, so it cannot know of their damage before a check.
    const unreadObjects = question.time instanceof Date ? /./ : SNAPSHOT_OBJECTS;
    // A time that only a damaged snapshot holds has no intact point to offer.
    const isBaseDamaged =
      question.time instanceof Date &&
      answer.code.startsWith('object.') &&
      facts.damagedObjects(SNAPSHOT_OBJECTS).length > 0;
    // If every snapshot before a data loss is incomplete, the last one is still the best offer.
    const hasNoIntactBase =
      refusal.code === 'snapshot.ambiguous' &&
      answer.code === 'snapshot.incomplete' &&
      !facts.livePieces.some(
        ({ id, kind, isIntact }) => kind === 'snapshot' && isIntact && id < refusal.offered!.snapshot!,
      );
    if (!isNextOffer && !isBaseDamaged && !hasNoIntactBase && !facts.hasUncheckedDamage(unreadObjects))
      yield 'an offered restore point is refused';
    return;
  }
  yield* judgeData(facts, answer);
}

/** Judges the rows and the verdict of a restore, whatever was asked for. */
export function* judgeData(facts: StoreFacts, { states, verification }: Restored): Generator<string> {
  if (states.length === 0) yield 'a restore mixes two histories';
  else if (verification === 'mismatch') yield 'a correct restore is called a mismatch';
  else if (verification === 'verified' && !states.some((state) => isCoveredByHash(facts, state)))
    yield 'a restore is called verified without a hash';
}

export function isCoveredByHash({ world: { etcd, otherEtcd } }: StoreFacts, state: State): boolean {
  return [...etcd.hashes, ...otherEtcd.hashes].some(
    (hash) =>
      hash.state === state || (isAncestorOrSelf(state, hash.state) && hash.compactRevision <= state.revision),
  );
}

/** Whether a refusal is right although the store holds an answer. Whether its cause is true is judged separately. */
function isExcused(facts: StoreFacts, { code, refusal }: Refused, kind: string): boolean {
  if (/may refer to two clusters|lost its data/.test(refusal)) return kind !== '--time';
  if (/imported file without any keys/.test(refusal) && kind === 'latest') return true;
  // A follower that was reverted with etcd cannot date its writes, so the store cannot order the two histories.
  if (/clock had stopped/.test(refusal)) return facts.hasRollback;
  // The product cannot see how far a damaged object reached, nor can a copy that lacks it for that reason.
  if (code === 'moment.doubtful') {
    const sourcePieces = facts.world.inventory.list(facts.world.stores.primary);
    const namedPieces = sourcePieces.filter(({ id }) => refusal.includes(`${id} is missing`));
    return [...facts.pieces, ...namedPieces].some(({ isIntact }) => !isIntact);
  }
  if (!/^(object|seal|storage)\.|^snapshot\.incomplete/.test(code)) return false;
  // The product must use an older snapshot once the damage is known.
  return facts.hasUncheckedDamage(SNAPSHOT_OBJECTS);
}

function expect(facts: StoreFacts, { time, revision }: Question): Expectation {
  if (time instanceof Date) return expectAtTime(facts, time.getTime());
  const { pieces, newest, newestRestorable } = facts;
  const isEarlier = (state: State): boolean => facts.hadState(state, 0, scheduler.now);
  // An imported file is a right answer if it is at least as new as the other pieces, or if the store has no piece of the running cluster.
  const tips = pieces
    .filter(
      (piece) =>
        piece === newest ||
        newest === undefined ||
        (piece.kind === 'import' && !piece.isForeign && isNewerFile(piece, newest)),
    )
    .map(({ state }) => state);
  if (revision !== undefined)
    return {
      isRight: (state) => tips.some((tip) => stateAt(tip, revision) === state),
      isEarlier: (state) => state.revision === revision && isEarlier(state),
      mustAnswer:
        newest !== undefined &&
        !(facts.hasForeignOwner && pieces.some(({ kind, isForeign }) => kind === 'snapshot' && isForeign)) &&
        [...facts.restorableStates(newest.era)].some((state) => state.revision === revision),
      mayBeAmbiguous: newest !== undefined && isOnlyBeforeLateSegment(pieces, newest.era, revision),
    };
  return {
    isRight: (state) => tips.includes(state),
    isEarlier,
    mustAnswer: newestRestorable !== undefined && newestRestorable === newest!.state,
  };
}

/** Whether all intact pieces of an era that hold a revision were stored before a segment of an earlier era. See ../README.md. */
function isOnlyBeforeLateSegment(pieces: StoreFacts['pieces'], era: number, revision: number): boolean {
  const holders = pieces.filter(
    (piece) =>
      piece.era === era && piece.isIntact && piece.states.some((state) => state.revision === revision),
  );
  return pieces.some(
    (late) => late.kind === 'segment' && late.era < era && holders.every(({ id }) => id < late.id),
  );
}

function isNewerFile(file: StoreFacts['pieces'][number], newest: StoreFacts['pieces'][number]): boolean {
  return file.era > newest.era || (file.era === newest.era && file.state.revision >= newest.state.revision);
}

function expectAtTime(facts: StoreFacts, timeMs: number): Expectation {
  const { disk, era } = facts.periodAt(timeMs);
  const restorable = facts.restorableStates(era);
  const ofEra = facts.livePieces.filter((piece) => piece.era === era && piece.isIntact);
  const segments = ofEra.filter(({ kind }) => kind === 'segment');
  const isTimely = segments.some(({ timelyStates }) => timelyStates.includes(disk.state));
  // If the clocks of a host and the store disagree, the store cannot show which was right. Only the later time is certain.
  const isDated =
    isTimely ||
    ofEra.some(
      ({ kind, state, observedAt, clockErrorMs = 0 }) =>
        kind === 'snapshot' && state === disk.state && observedAt + clockErrorMs < timeMs - PRECISION_MS,
    );
  const hasNextWrite = segments.some(({ states }) =>
    states.some((state) => state.parent === disk.state && restorable.has(state)),
  );
  // The store does not record when an era ended, so its last stored write is the answer for every time up to the next era.
  // A damaged piece still shows that there were later writes.
  const lastOfEra = facts.livePieces.findLast((piece) => piece.era === era);
  const isBeforeDataLoss =
    facts.openDataLoss?.era === era + 1 &&
    ofEra.at(-1)?.state === disk.state &&
    lastOfEra?.state === disk.state;
  // A rollback to the first writes looks like a new installation that repeats them. See ../README.md.
  const isMistakenForDataLoss =
    facts.hasMistakableRollback && ofEra.some(({ hasWarned }) => hasWarned === true);
  // Alternating cluster ids look like a clone with the same name, so the product refuses every time on that timeline.
  const isMistakenForClone =
    facts.hasAlternatingClusterIds &&
    facts.livePieces.some(
      ({ hasWarned, state }) => hasWarned === true && isAncestorOrSelf(disk.state, state),
    );
  const isUnambiguous =
    !facts.hasForeignBackup &&
    !isMistakenForClone &&
    !isMistakenForDataLoss &&
    !(facts.hasDataLoss && facts.wasOvertaken(era)) &&
    !facts.isAfterDataLoss(disk.state, era) &&
    (!facts.hasDataLoss || (facts.openDataLoss?.era ?? -1) > era);
  const mustAnswer =
    restorable.has(disk.state) && isDated && isUnambiguous && (hasNextWrite || isBeforeDataLoss);
  return {
    isRight: (state) => facts.hadState(state, timeMs - PRECISION_MS, timeMs),
    isEarlier: (state) => facts.hadState(state, 0, timeMs),
    mustAnswer,
    mayBeUncertain: !segments.some(({ timelyStates }) =>
      timelyStates.some(({ parent }) => parent === disk.state),
    ),
    isTooEarly: mustAnswer && isTimely,
  };
}
