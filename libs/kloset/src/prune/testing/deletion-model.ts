/**
 * A model checker for the deletion protocol (docs/reference/store-format.md, "Deletion protocol"). The model
 * has one object, four snapshots that may need it, and every kind of actor that writes to a store. It
 * explores every interleaving of their steps, with any delay between them.
 *
 * A step is one request, or one decision based on a response. Times are ages by the store's clock, and a
 * request takes at most one unit.
 */

/** The safeguards of the protocol. A test turns each one off to show that it is necessary. */
interface Safeguards {
  /**
   * A record's objects are put on a deletion list before the record is deleted, and the newest list starts
   * the grace period.
   */
  readonly listsFirst: boolean;
  /** A prune announces itself and then lists the records again before it deletes an object. */
  readonly looksAgain: boolean;
  /**
   * The age of a listing is measured by the store's clock, because the local host may have been suspended.
   */
  readonly storeClock: boolean;
  /**
   * Before a copy writes its record, it restarts the grace period of the objects it reuses and waits for
   * running prunes.
   */
  readonly copySpares: boolean;
  /** A prune reads the markers again after its announcement, and pin and undo wait for running prunes. */
  readonly marksAgain: boolean;
  /** An obsolete deletion list is kept until no prune is running. */
  readonly listsStay: boolean;
}

export const ALL_SAFEGUARDS: Safeguards = {
  listsFirst: true,
  looksAgain: true,
  storeClock: true,
  copySpares: true,
  marksAgain: true,
  listsStay: true,
};

/** The actors in a scenario. Each one runs once. */
export interface Scenario {
  readonly backups?: 0 | 1 | 2;
  readonly prunes: 1 | 2;
  readonly copy?: boolean;
  readonly forget?: boolean;
  readonly undo?: boolean;
  readonly pin?: boolean;
}

/**
 * The durations of `Pace`, scaled down to the smallest values that keep their order. `LOOK` is the maximum
 * age of a listing that a deletion may rely on.
 */
const LOOK = 1;
const AT_WORK = 1;
const SETTLED = AT_WORK + 1;
const BACKUP = 3;
const GRACE = BACKUP + AT_WORK + LOOK + 1;
/**
 * The grace period of a list younger than this ends well after a copy that starts now has written its record.
 */
const YOUNG = GRACE - BACKUP - LOOK;
const NEVER = 99;

/** The snapshots that need the object, as bits: an existing one, a copied one, and two new backups. */
const [OLD, COPIED, FIRST, SECOND] = [1, 2, 4, 8];
const SNAPSHOTS = [OLD, COPIED, FIRST, SECOND];

/** A state is a byte array. These constants are its offsets. */
const OBJECT = 0;
/** The age of the list that started the object's grace period. */
const LIST = 1;
/** The age of the oldest list that names the object. */
const OLDEST = 2;
/** Age of the newest list, whatever it names. */
const NEWS = 3;
const RECORDS = 4;
const FORGOTTEN = 5;
const PINNED = 6;
/** Snapshots whose backup or copy was reported as successful. */
const ACKNOWLEDGED = 7;
/** Snapshots whose pin or undo was reported as successful. */
const STAYING = 8;
const FORGET = 9;
const BACKUPS = [10, 12];
const COPY = 14;
const UNDO = 16;
const PIN = 19;
const PRUNES = [22, 29];
const SIZE = 36;
/**
 * Offsets within an actor. Offset 0 is its next step, followed by its timer and the snapshots that it works
 * on.
 */
const [AGE, TARGET] = [1, 2];
/**
 * Further offsets within a prune: the records that it saw, the age of the list that it saw, the age of its
 * announcement, and the time since it saw no other prune running (plus 1).
 */
const [SEEN, SEEN_LIST, ANNOUNCED, IDLE] = [3, 4, 5, 6];
const DONE = 50;

type State = Buffer;
type Visit = (label: string, change: (next: State) => void) => void;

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
  backupStep(state, BACKUPS[0]!, FIRST, visit);
  backupStep(state, BACKUPS[1]!, SECOND, visit);
  (rule.copySpares ? copyStep : unsafeCopyStep)(state, visit);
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

/**
 * Models a backup in every release: it reuses the object if an existing record needs it, and commits within
 * `BACKUP`.
 */
function backupStep(state: State, actor: number, snapshot: number, visit: Visit): void {
  const name = `backup ${snapshot}`;
  if (state[actor] === 0 && state[RECORDS] !== 0 && state[OBJECT] === 1) {
    visit(`${name} begins`, (next) => next.set([1, 0], actor));
  } else if (state[actor] === 1 && state[actor + AGE]! <= BACKUP) {
    visit(`${name} puts its record and looks`, (next) => {
      next[RECORDS]! |= snapshot;
      if (next[OBJECT] === 1) next[ACKNOWLEDGED]! |= snapshot;
      next.set([DONE, 0], actor);
    });
  }
}

function copyStep(state: State, visit: Visit): void {
  const age = state[COPY + AGE]!;
  const copyMissingObject = (): void =>
    visit('copy carries what is not there', (next) => {
      if (next[OBJECT] === 0) next.set([1, NEVER], OBJECT);
      next[COPY] = 3;
    });
  const steps: Record<number, () => void> = {
    0: () =>
      visit('copy reads the lists', (next) => {
        const isOld = next[OLDEST] !== NEVER && next[OLDEST]! >= YOUNG;
        const isAtWork = next[NEWS]! < SETTLED;
        if (isOld) next[LIST] = next[NEWS] = 0;
        next.set([isOld && isAtWork ? 1 : 2, 0], COPY);
      }),
    1: () => (age < SETTLED ? undefined : copyMissingObject()),
    2: copyMissingObject,
    3: () =>
      age > BACKUP
        ? visit('copy begins anew', (next) => next.set([0, 0], COPY))
        : visit('copy puts the record', (next) => {
            next[RECORDS]! |= COPIED;
            next[COPY] = 4;
          }),
    4: () =>
      visit('copy looks', (next) => {
        if (next[OBJECT] === 1) next[ACKNOWLEDGED]! |= COPIED;
        next.set([DONE, 0], COPY);
      }),
  };
  if (state[COPY] !== 0 || (state[RECORDS]! & COPIED) === 0) steps[state[COPY]!]?.();
}

/**
 * Models a copy without the `copySpares` safeguard: it writes the record first and reads the lists
 * afterwards.
 */
function unsafeCopyStep(state: State, visit: Visit): void {
  const finishStep = (next: State): void => {
    if (next[OBJECT] === 1) next[ACKNOWLEDGED]! |= COPIED & next[RECORDS]!;
    next.set([DONE, 0], COPY);
  };
  const steps: Record<number, () => void> = {
    0: () =>
      visit('copy carries what is not there', (next) => {
        if (next[OBJECT] === 0) next.set([1, NEVER], OBJECT);
        next.set([1, 0], COPY);
      }),
    1: () =>
      visit('copy puts the record', (next) => {
        next[RECORDS]! |= COPIED;
        next[COPY] = 2;
      }),
    2: () =>
      visit('copy looks', (next) => {
        next[COPY] = next[OBJECT] === 1 ? 3 : DONE;
        next[COPY + AGE] = 0;
      }),
    3: () =>
      visit('copy reads the lists', (next) => {
        const isSpared = (next[RECORDS]! & OLD) !== 0;
        if (next[LIST] !== NEVER && next[LIST]! >= GRACE - SETTLED && !isSpared) next.set([4, 0], COPY);
        else {
          next[ACKNOWLEDGED]! |= COPIED & next[RECORDS]!;
          next.set([DONE, 0], COPY);
        }
      }),
    4: () => (state[COPY + AGE]! < SETTLED ? undefined : visit('copy looks again', finishStep)),
  };
  if (state[COPY] !== 0 || (state[RECORDS]! & COPIED) === 0) steps[state[COPY]!]?.();
}

/** Models `forget --undo` and `pin`. */
function undoOrPinStep(rule: Safeguards, state: State, actor: number, visit: Visit): void {
  const name = actor === UNDO ? 'undo' : 'pin';
  if (state[actor] === 0) {
    const open = state[RECORDS]! & (actor === UNDO ? state[FORGOTTEN]! : 15);
    for (const each of SNAPSHOTS) {
      if ((open & each) === 0) continue;
      visit(`${name} ${each}`, (next) => {
        if (actor === UNDO) next[FORGOTTEN]! &= ~each;
        else next[PINNED]! |= each;
        next.set([rule.marksAgain ? 1 : 3, 0, each], actor);
      });
    }
  } else if (state[actor] === 1) {
    visit(`${name} reads the lists`, (next) => {
      // The lists name the snapshots whose records are being deleted.
      const going = PRUNES.filter(
        (prune) => [3, 4].includes(next[prune]!) && (next[prune + TARGET]! & next[actor + TARGET]!) !== 0,
      );
      next.set([2, Math.min(SETTLED, ...going.map((prune) => next[prune + ANNOUNCED]!))], actor);
    });
  } else if (state[actor] === 3 || (state[actor] === 2 && state[actor + AGE]! >= SETTLED)) {
    visit(`${name} looks`, (next) => {
      next[STAYING]! |= next[actor + TARGET]! & next[RECORDS]! & ~next[FORGOTTEN]!;
      next.set([DONE, 0, 0], actor);
    });
  }
}

function pruneStep(rule: Safeguards, state: State, at: number, visit: Visit): void {
  const name = `prune ${PRUNES.indexOf(at) + 1}`;
  const [seen, target, age, announced] = [SEEN, TARGET, AGE, ANNOUNCED].map((each) => state[at + each]!);
  const step = (label: string, to: number, change?: (next: State) => void): void =>
    visit(`${name} ${label}`, (next) => {
      next[at] = to;
      change?.(next);
      if (to === DONE) next.fill(0, at + 1, at + 7);
    });
  const putOnDeletionList = (next: State): void => {
    if (rule.listsFirst || next[LIST] === NEVER) next[LIST] = 0;
    if (next[OLDEST] === NEVER) next[OLDEST] = 0;
    next[NEWS] = 0;
  };
  const announce = (): void =>
    step('announces the records that go', rule.marksAgain ? 3 : 4, (next) => {
      putOnDeletionList(next);
      next[at + ANNOUNCED] = 0;
      next[at + SEEN_LIST] = 0;
    });
  const readRecords = (): void =>
    step('looks at the records', 7, (next) => {
      next[at + SEEN] = next[RECORDS]!;
      next[at + AGE] = 0;
    });
  const finishStep = (): void =>
    step('lists what is not listed', DONE, (next) => {
      if (next[OBJECT] === 1 && next[at + SEEN] === 0 && next[at + SEEN_LIST] === NEVER)
        putOnDeletionList(next);
      // Remove obsolete lists, whose object is gone or needed again.
      const isRecent = next[at + IDLE]! > 0 && next[at + IDLE]! <= BACKUP + 1;
      if (isRecent && (next[OBJECT] === 0 || next[at + SEEN] !== 0)) {
        next[OLDEST] = next[LIST]! < GRACE ? next[LIST]! : NEVER;
        if (next[LIST] === GRACE) next[LIST] = NEVER;
      }
    });
  const isDue = seen === 0 && state[at + SEEN_LIST] !== NEVER && state[at + SEEN_LIST]! >= GRACE;
  const deleteObject = (): void => {
    if (!isDue) finishStep();
    else if (age! > LOOK) readRecords();
    else if (rule.looksAgain && announced! > AT_WORK) beginDeletion();
    else
      step('deletes the object', rule.listsStay ? DONE : 9, (next) => {
        next[OBJECT] = 0;
      });
  };
  const beginDeletion = (): void => {
    if (!isDue) finishStep();
    else if (!rule.looksAgain) deleteObject();
    else
      step('announces that it deletes', 6, (next) => {
        next[NEWS] = next[at + ANNOUNCED] = 0;
      });
  };
  const removeRecord = (): void => {
    const each = SNAPSHOTS.find((one) => (target! & one) !== 0);
    if (each === undefined) beginDeletion();
    else
      step(`removes ${each}`, 4, (next) => {
        for (const place of [RECORDS, FORGOTTEN, ACKNOWLEDGED, at + SEEN, at + TARGET]) next[place]! &= ~each;
      });
  };
  const steps: Record<number, () => void> = {
    // A listing is sorted by name, so the deletion lists come before the records.
    0: () =>
      step('sees the lists', 1, (next) => {
        next[at + SEEN_LIST] = next[LIST]!;
        next[at + IDLE] = Number(next[OLDEST] === GRACE && next[NEWS] === SETTLED);
      }),
    1: () =>
      step('sees the records', 2, (next) => {
        next[at + SEEN] = next[RECORDS]!;
        next[at + TARGET] = next[RECORDS]! & next[FORGOTTEN]! & ~next[PINNED]!;
        next[at + AGE] = 0;
      }),
    2: () => (target !== 0 && rule.listsFirst ? announce() : removeRecord()),
    3: () =>
      step('reads the marks again', 4, (next) => {
        next[at + TARGET]! &= next[FORGOTTEN]! & ~next[PINNED]!;
      }),
    4: () => (target !== 0 && rule.listsFirst && announced! > AT_WORK ? announce() : removeRecord()),
    6: readRecords,
    7: () => step('looks at the lists', 8, (next) => void (next[at + SEEN_LIST] = next[LIST]!)),
    8: deleteObject,
    9: () =>
      step('deletes the list', DONE, (next) => {
        if (next[OBJECT] === 0) next[LIST] = next[OLDEST] = NEVER;
      }),
  };
  steps[state[at]!]?.();
}
