import { visitPruneSteps } from './deletion-model-prunes.ts';
import {
  ACKNOWLEDGED,
  AGE,
  ANNOUNCED,
  AT_WORK,
  BACKUP,
  BACKUPS,
  COPIED,
  COPY,
  DATA_FLAG,
  DONE,
  FIRST,
  FORGET,
  FORGOTTEN,
  FULL,
  GRACE,
  IDLE,
  LIST,
  LOOK,
  NEVER,
  NEWS,
  OBJECT,
  OLD,
  OLDEST,
  PIN,
  PINNED,
  PRUNES,
  RECORDS,
  RECORD_FLAG,
  SECOND,
  SEEN_LIST,
  SETTLED,
  SIZE,
  SNAPSHOTS,
  STAYING,
  type Safeguards,
  type Scenario,
  type State,
  UNDO,
  type Visit,
  YOUNG,
} from './deletion-model-state.ts';
import {
  visitBackupSteps,
  visitCopySteps,
  visitUndoOrPinSteps,
  visitUnsafeCopySteps,
} from './deletion-model-writers.ts';

/**
 * A model checker for the deletion protocol (docs/reference/store-format.md, "Deletion protocol"). The model
 * has one object, four snapshots that may need it, and every kind of actor that writes to a store. It
 * explores every interleaving of their steps, with any delay between them.
 *
 * A step is one request, or one decision based on a response. Times are ages by the store's clock, and a
 * request takes at most one unit. Safety is checked after every step, and an actor need never take its next one, so
 * the search includes a crash of each actor at every point.
 */

/** A state and the step that led to it. */
interface Reached {
  readonly state: State;
  readonly label: string;
  readonly before: Reached | undefined;
}

/** @returns the steps that lead to data loss, if there are any, and the number of states explored */
export function searchForLoss(
  safeguards: Safeguards,
  scenario: Scenario,
): { readonly loss?: readonly string[]; readonly states: number } {
  const visitedStates = new StateSet();
  const unexploredNodes: Reached[] = [];
  const enqueueIfNew = (state: State, label: string, before: Reached | undefined): void => {
    sortSymmetricActors(state);
    if (visitedStates.add(state)) unexploredNodes.push({ state, label, before });
  };
  for (const [label, state] of initialStates(scenario)) enqueueIfNew(state, label, undefined);
  for (let node = unexploredNodes.pop(); node !== undefined; node = unexploredNodes.pop()) {
    const { state } = node;
    let lossStepLabel: string | undefined;
    visitNextStates(safeguards, state, (label, change) => {
      const next = Buffer.from(state);
      change(next);
      if (isDataLost(next)) lossStepLabel ??= label;
      else enqueueIfNew(next, label, node);
    });
    if (lossStepLabel === undefined) continue;
    const stepLabelsToLoss = [lossStepLabel];
    for (
      let ancestorNode: Reached | undefined = node;
      ancestorNode !== undefined;
      ancestorNode = ancestorNode.before
    )
      stepLabelsToLoss.unshift(ancestorNode.label);
    return { loss: stepLabelsToLoss, states: visitedStates.size };
  }
  return { states: visitedStates.size };
}

/**
 * A set of states, stored as 64-bit hashes. Among 100 million states, the chance of any collision is about
 * 0.1%.
 */
class StateSet {
  size = 0;
  #slots = new Uint32Array(2 * 2 ** 16);

  /** @returns whether it is new */
  add(state: State): boolean {
    let [hashA, hashB] = [0x811c9dc5, 0x9e3779b9];
    for (const byte of state) {
      hashA = Math.imul(hashA ^ byte, 0x01000193);
      hashB = Math.imul(hashB ^ byte, 0x85ebca6b);
      hashB ^= hashB >>> 15;
    }
    if (this.size * 3 > this.#slots.length) this.#grow();
    const isNew = this.#insertHashIfNew(hashA ^ (hashA >>> 13), hashB | 1);
    if (isNew) this.size++;
    return isNew;
  }

  #insertHashIfNew(hashA: number, hashB: number): boolean {
    const slots = this.#slots;
    const mask = slots.length / 2 - 1;
    for (let slot = (hashA ^ Math.imul(hashB, 0xc2b2ae35)) & mask; ; slot = (slot + 1) & mask) {
      if (slots[2 * slot + 1] === 0) {
        slots.set([hashA, hashB], 2 * slot);
        return true;
      }
      if (slots[2 * slot] === hashA >>> 0 && slots[2 * slot + 1] === hashB >>> 0) return false;
    }
  }

  #grow(): void {
    const oldSlots = this.#slots;
    this.#slots = new Uint32Array(2 * oldSlots.length);
    for (let slotOffset = 0; slotOffset < oldSlots.length; slotOffset += 2) {
      if (oldSlots[slotOffset + 1] !== 0)
        this.#insertHashIfNew(oldSlots[slotOffset]!, oldSlots[slotOffset + 1]!);
    }
  }
}

/** The two prunes are interchangeable, so sorting them merges symmetric states. */
function sortSymmetricActors(state: State): void {
  const [firstPruneOffset, secondPruneOffset] = PRUNES as [number, number];
  const pruneStateBytes = secondPruneOffset - firstPruneOffset;
  if (
    state.compare(
      state,
      secondPruneOffset,
      secondPruneOffset + pruneStateBytes,
      firstPruneOffset,
      secondPruneOffset,
    ) <= 0
  )
    return;
  const firstPruneState = Buffer.from(state.subarray(firstPruneOffset, secondPruneOffset));
  state.copyWithin(firstPruneOffset, secondPruneOffset, secondPruneOffset + pruneStateBytes);
  state.set(firstPruneState, secondPruneOffset);
}

/**
 * The safety property is violated: an acknowledged snapshot lacks the object, or a pinned or undone snapshot
 * is gone.
 */
function isDataLost(state: State): boolean {
  return (
    (state[OBJECT] === 0 && (state[RECORDS]! & state[ACKNOWLEDGED]!) !== 0) ||
    (state[STAYING]! & ~state[RECORDS]!) !== 0
  );
}

/**
 * The object always exists initially. The states vary in which record needs it and in the age of its deletion
 * list.
 */
function* initialStates(scenario: Scenario): Generator<[string, State]> {
  for (const recordsMask of [0, OLD, COPIED]) {
    for (const deletionListAge of [NEVER, YOUNG, GRACE]) {
      const state = Buffer.alloc(SIZE);
      state.set([1, deletionListAge, deletionListAge, SETTLED, recordsMask, 0, 0, recordsMask]);
      state.fill(SETTLED, RECORD_FLAG, FULL);
      state[FULL] = Number(scenario.full === true);
      const { backups = 0, prunes: pruneCount } = scenario;
      const absentActors = [
        ...(scenario.forget === true ? [] : [FORGET]),
        ...(scenario.copy === true ? [] : [COPY]),
        ...(scenario.undo === true ? [] : [UNDO]),
        ...(scenario.pin === true ? [] : [PIN]),
        ...BACKUPS.slice(backups),
        ...PRUNES.slice(pruneCount),
      ];
      for (const actorOffset of absentActors) state[actorOffset] = DONE;
      yield [
        `records ${recordsMask}, listed ${deletionListAge === NEVER ? 'never' : `${deletionListAge} ago`}`,
        state,
      ];
    }
  }
}

function visitNextStates(safeguards: Safeguards, state: State, visit: Visit): void {
  visitTimeSteps(safeguards, state, visit);
  if (state[FORGET] === 0) {
    for (const snapshotBit of SNAPSHOTS) {
      if ((state[RECORDS]! & snapshotBit) === 0 || (state[PINNED]! & snapshotBit) !== 0) continue;
      visit(`forget ${snapshotBit}`, (next) => {
        next[FORGOTTEN]! |= snapshotBit;
        next[STAYING]! &= ~snapshotBit;
        next[FORGET] = DONE;
      });
    }
  }
  for (const flagOffset of [RECORD_FLAG, DATA_FLAG]) {
    if (state[flagOffset] === NEVER)
      visit(
        'a flag is written again',
        (next) => void (next[flagOffset] = safeguards.newFlagCounts ? 0 : SETTLED),
      );
  }
  visitBackupSteps(safeguards, state, BACKUPS[0]!, FIRST, visit);
  visitBackupSteps(safeguards, state, BACKUPS[1]!, SECOND, visit);
  if (safeguards.copySpares) visitCopySteps(safeguards, state, visit);
  else visitUnsafeCopySteps(state, visit);
  visitUndoOrPinSteps(safeguards, state, UNDO, visit);
  visitUndoOrPinSteps(safeguards, state, PIN, visit);
  for (const pruneOffset of PRUNES) visitPruneSteps(safeguards, state, pruneOffset, visit);
}

function visitTimeSteps(safeguards: Safeguards, state: State, visit: Visit): void {
  const incrementAge = (next: State, fieldOffset: number, maxAge: number): void => {
    if (next[fieldOffset]! < maxAge) next[fieldOffset]!++;
  };
  const isActive = (actorOffset: number): boolean => state[actorOffset] !== 0 && state[actorOffset] !== DONE;
  const advanceTime = (next: State, suspendedPruneIndex: number): void => {
    incrementAge(next, LIST, GRACE);
    incrementAge(next, OLDEST, GRACE);
    incrementAge(next, NEWS, SETTLED);
    for (let fieldOffset = RECORD_FLAG; fieldOffset < FULL; fieldOffset++)
      incrementAge(next, fieldOffset, SETTLED);
    for (const actorOffset of [...BACKUPS, COPY, UNDO, PIN]) {
      if (isActive(actorOffset)) incrementAge(next, actorOffset + AGE, BACKUP + 1);
    }
    for (const [pruneIndex, pruneOffset] of PRUNES.entries()) {
      if (!isActive(pruneOffset)) continue;
      incrementAge(next, pruneOffset + SEEN_LIST, GRACE);
      if (next[pruneOffset + IDLE] !== 0) incrementAge(next, pruneOffset + IDLE, BACKUP + 2);
      if (suspendedPruneIndex === pruneIndex) continue;
      incrementAge(next, pruneOffset + AGE, LOOK + 1);
      incrementAge(next, pruneOffset + ANNOUNCED, AT_WORK + 1);
    }
  };
  visit('time passes', (next) => advanceTime(next, -1));
  if (safeguards.storeClock) return;
  for (const [pruneIndex, pruneOffset] of PRUNES.entries()) {
    if (isActive(pruneOffset))
      visit(`prune ${pruneIndex + 1} sleeps`, (next) => advanceTime(next, pruneIndex));
  }
}
