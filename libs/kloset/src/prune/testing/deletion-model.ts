import { pruneStep } from './deletion-model-prunes.ts';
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
import { backupStep, copyStep, undoOrPinStep, unsafeCopyStep } from './deletion-model-writers.ts';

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
  rule: Safeguards,
  cast: Scenario,
): { readonly loss?: readonly string[]; readonly states: number } {
  const known = new StateSet();
  const open: Reached[] = [];
  const add = (state: State, label: string, before: Reached | undefined): void => {
    sortSymmetricActors(state);
    if (known.add(state)) open.push({ state, label, before });
  };
  for (const [label, state] of initialStates(cast)) add(state, label, undefined);
  for (let at = open.pop(); at !== undefined; at = open.pop()) {
    const { state } = at;
    let loss: string | undefined;
    visitNextStates(rule, state, (label, change) => {
      const next = Buffer.from(state);
      change(next);
      if (isDataLost(next)) loss ??= label;
      else add(next, label, at);
    });
    if (loss === undefined) continue;
    const path = [loss];
    for (let each: Reached | undefined = at; each !== undefined; each = each.before) path.unshift(each.label);
    return { loss: path, states: known.size };
  }
  return { states: known.size };
}

/**
 * A set of states, stored as 64-bit hashes. Among 100 million states, the chance of any collision is about
 * 0.1%.
 */
class StateSet {
  size = 0;
  #places = new Uint32Array(2 * 2 ** 16);

  /** @returns whether it is new */
  add(state: State): boolean {
    let [one, other] = [0x811c9dc5, 0x9e3779b9];
    for (const byte of state) {
      one = Math.imul(one ^ byte, 0x01000193);
      other = Math.imul(other ^ byte, 0x85ebca6b);
      other ^= other >>> 15;
    }
    if (this.size * 3 > this.#places.length) this.#grow();
    const isNew = this.#put(one ^ (one >>> 13), other | 1);
    if (isNew) this.size++;
    return isNew;
  }

  #put(one: number, other: number): boolean {
    const places = this.#places;
    const mask = places.length / 2 - 1;
    for (let place = (one ^ Math.imul(other, 0xc2b2ae35)) & mask; ; place = (place + 1) & mask) {
      if (places[2 * place + 1] === 0) {
        places.set([one, other], 2 * place);
        return true;
      }
      if (places[2 * place] === one >>> 0 && places[2 * place + 1] === other >>> 0) return false;
    }
  }

  #grow(): void {
    const before = this.#places;
    this.#places = new Uint32Array(2 * before.length);
    for (let at = 0; at < before.length; at += 2) {
      if (before[at + 1] !== 0) this.#put(before[at]!, before[at + 1]!);
    }
  }
}

/** The two prunes are interchangeable, so sorting them merges symmetric states. */
function sortSymmetricActors(state: State): void {
  const [first, second] = PRUNES as [number, number];
  const size = second - first;
  if (state.compare(state, second, second + size, first, second) <= 0) return;
  const one = Buffer.from(state.subarray(first, second));
  state.copyWithin(first, second, second + size);
  state.set(one, second);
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
function* initialStates(cast: Scenario): Generator<[string, State]> {
  for (const records of [0, OLD, COPIED]) {
    for (const list of [NEVER, YOUNG, GRACE]) {
      const state = Buffer.alloc(SIZE);
      state.set([1, list, list, SETTLED, records, 0, 0, records]);
      state.fill(SETTLED, RECORD_FLAG, FULL);
      state[FULL] = Number(cast.full === true);
      const { backups = 0, prunes } = cast;
      const absent = [
        ...(cast.forget === true ? [] : [FORGET]),
        ...(cast.copy === true ? [] : [COPY]),
        ...(cast.undo === true ? [] : [UNDO]),
        ...(cast.pin === true ? [] : [PIN]),
        ...BACKUPS.slice(backups),
        ...PRUNES.slice(prunes),
      ];
      for (const actor of absent) state[actor] = DONE;
      yield [`records ${records}, listed ${list === NEVER ? 'never' : `${list} ago`}`, state];
    }
  }
}

function visitNextStates(rule: Safeguards, state: State, visit: Visit): void {
  timeStep(rule, state, visit);
  if (state[FORGET] === 0) {
    for (const each of SNAPSHOTS) {
      if ((state[RECORDS]! & each) === 0 || (state[PINNED]! & each) !== 0) continue;
      visit(`forget ${each}`, (next) => {
        next[FORGOTTEN]! |= each;
        next[STAYING]! &= ~each;
        next[FORGET] = DONE;
      });
    }
  }
  for (const flag of [RECORD_FLAG, DATA_FLAG]) {
    if (state[flag] === NEVER)
      visit('a flag is written again', (next) => void (next[flag] = rule.newFlagCounts ? 0 : SETTLED));
  }
  backupStep(rule, state, BACKUPS[0]!, FIRST, visit);
  backupStep(rule, state, BACKUPS[1]!, SECOND, visit);
  if (rule.copySpares) copyStep(rule, state, visit);
  else unsafeCopyStep(state, visit);
  undoOrPinStep(rule, state, UNDO, visit);
  undoOrPinStep(rule, state, PIN, visit);
  for (const prune of PRUNES) pruneStep(rule, state, prune, visit);
}

function timeStep(rule: Safeguards, state: State, visit: Visit): void {
  const incrementAge = (next: State, place: number, most: number): void => {
    if (next[place]! < most) next[place]!++;
  };
  const isActive = (actor: number): boolean => state[actor] !== 0 && state[actor] !== DONE;
  const advanceTime = (next: State, sleeping: number): void => {
    incrementAge(next, LIST, GRACE);
    incrementAge(next, OLDEST, GRACE);
    incrementAge(next, NEWS, SETTLED);
    for (let place = RECORD_FLAG; place < FULL; place++) incrementAge(next, place, SETTLED);
    for (const actor of [...BACKUPS, COPY, UNDO, PIN]) {
      if (isActive(actor)) incrementAge(next, actor + AGE, BACKUP + 1);
    }
    for (const [at, prune] of PRUNES.entries()) {
      if (!isActive(prune)) continue;
      incrementAge(next, prune + SEEN_LIST, GRACE);
      if (next[prune + IDLE] !== 0) incrementAge(next, prune + IDLE, BACKUP + 2);
      if (sleeping === at) continue;
      incrementAge(next, prune + AGE, LOOK + 1);
      incrementAge(next, prune + ANNOUNCED, AT_WORK + 1);
    }
  };
  visit('time passes', (next) => advanceTime(next, -1));
  if (rule.storeClock) return;
  for (const [at, prune] of PRUNES.entries()) {
    if (isActive(prune)) visit(`prune ${at + 1} sleeps`, (next) => advanceTime(next, at));
  }
}
