import {
  ACKNOWLEDGED,
  AGE,
  ANNOUNCED,
  BACKUP,
  COPIED,
  COPY,
  DATA_FLAG,
  DONE,
  FORGOTTEN,
  FULL,
  GRACE,
  LIST,
  NEVER,
  NEWS,
  OBJECT,
  OLD,
  OLDEST,
  PINNED,
  PRUNES,
  RECORDS,
  RECORD_AGES,
  RECORD_FLAG,
  SETTLED,
  SNAPSHOTS,
  STAYING,
  type Safeguards,
  type State,
  TARGET,
  UNDO,
  type Visit,
  YOUNG,
} from './deletion-model-state.ts';

/**
 * Models a backup in every release: it reuses the object if an existing record needs it, and commits within
 * `BACKUP`.
 */
export function visitBackupSteps(
  safeguards: Safeguards,
  state: State,
  actor: number,
  snapshot: number,
  visit: Visit,
): void {
  const name = `backup ${snapshot}`;
  const hasOldEnoughRecord = (parent: number): boolean =>
    (state[RECORDS]! & parent) !== 0 && state[RECORD_AGES + SNAPSHOTS.indexOf(parent)]! >= SETTLED;
  const parent = state[actor + TARGET]!;
  if (state[actor] === 0 && state[OBJECT] === 1) {
    for (const each of SNAPSHOTS.filter((one) => (state[RECORDS]! & one) !== 0))
      visit(`${name} begins with ${each}`, (next) => next.set([1, 0, state[FULL] === 1 ? each : 0], actor));
  } else if (state[actor] === 1 && state[actor + AGE]! <= BACKUP) {
    visit(`${name} puts its record`, (next) => {
      putRecord(next, snapshot);
      next.set([VERIFY, 0, hasOldEnoughRecord(parent) ? parent : 0], actor);
      if (state[FULL] === 0) acknowledgeAndFinish(next, actor, snapshot);
    });
  } else if (state[actor] === VERIFY && (hasOldEnoughRecord(parent) || !safeguards.settledParent)) {
    visit(`${name} looks`, (next) => acknowledgeAndFinish(next, actor, snapshot));
  } else visitVerifySteps(safeguards, state, actor, snapshot, visit);
}

/** The steps of a backup or a copy after it has written its record. */
const [VERIFY, WAIT] = [20, 21];

function putRecord(next: State, snapshot: number): void {
  next[RECORDS]! |= snapshot;
  if (next[FULL] === 1) next[RECORD_AGES + SNAPSHOTS.indexOf(snapshot)] = 0;
}

function acknowledgeAndFinish(next: State, actor: number, snapshot: number): void {
  if (next[OBJECT] === 1) next[ACKNOWLEDGED]! |= snapshot & next[RECORDS]!;
  next.set(actor === COPY ? [DONE, 0] : [DONE, 0, 0], actor);
}

/** Models `waitForPrunesAndListObjects`. The actor's timer began when it wrote its record. */
function visitVerifySteps(
  safeguards: Safeguards,
  state: State,
  actor: number,
  snapshot: number,
  visit: Visit,
): void {
  const flagAge = state[DATA_FLAG] === NEVER ? 0 : state[DATA_FLAG]!;
  const age = state[actor + AGE]!;
  if (state[actor] === VERIFY && safeguards.dataFlag && flagAge < SETTLED)
    visit(`${snapshot} waits for the flag`, (next) => next.set([WAIT, Math.max(age, flagAge)], actor));
  else if (state[actor] === VERIFY || (state[actor] === WAIT && age >= SETTLED))
    visit(`${snapshot} looks`, (next) => acknowledgeAndFinish(next, actor, snapshot));
}

export function visitCopySteps(safeguards: Safeguards, state: State, visit: Visit): void {
  const age = state[COPY + AGE]!;
  const copyMissingObject = (): void =>
    visit('copy carries what is not there', (next) => {
      if (next[OBJECT] === 0) next.set([1, NEVER], OBJECT);
      next[COPY] = 3;
    });
  const steps: Record<number, () => void> = {
    0: () =>
      visit('copy reads the lists', (next) => {
        const hasOldDeletionList = next[OLDEST] !== NEVER && next[OLDEST]! >= YOUNG;
        const isPruneRunning = next[NEWS]! < SETTLED;
        if (hasOldDeletionList) next[LIST] = next[NEWS] = 0;
        next.set([hasOldDeletionList && isPruneRunning ? 1 : 2, 0], COPY);
      }),
    1: () => (age < SETTLED ? undefined : copyMissingObject()),
    2: copyMissingObject,
    3: () =>
      age > BACKUP
        ? visit('copy begins anew', (next) => next.set([0, 0], COPY))
        : visit('copy puts the record', (next) => {
            putRecord(next, COPIED);
            next.set([VERIFY, 0], COPY);
          }),
  };
  if (state[COPY] !== 0 || (state[RECORDS]! & COPIED) === 0) steps[state[COPY]!]?.();
  visitVerifySteps(safeguards, state, COPY, COPIED, visit);
}

/**
 * Models a copy without the `copySpares` safeguard: it writes the record first and reads the lists
 * afterwards.
 */
export function visitUnsafeCopySteps(state: State, visit: Visit): void {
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
        const isNeededByOldRecord = (next[RECORDS]! & OLD) !== 0;
        if (next[LIST] !== NEVER && next[LIST]! >= GRACE - SETTLED && !isNeededByOldRecord)
          next.set([4, 0], COPY);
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
export function visitUndoOrPinSteps(safeguards: Safeguards, state: State, actor: number, visit: Visit): void {
  const name = actor === UNDO ? 'undo' : 'pin';
  if (state[actor] === 0) {
    const eligibleSnapshotsMask = state[RECORDS]! & (actor === UNDO ? state[FORGOTTEN]! : 15);
    for (const each of SNAPSHOTS) {
      if ((eligibleSnapshotsMask & each) === 0) continue;
      visit(`${name} ${each}`, (next) => {
        if (actor === UNDO) next[FORGOTTEN]! &= ~each;
        else next[PINNED]! |= each;
        next.set([safeguards.marksAgain ? 1 : 3, 0, each], actor);
      });
    }
  } else if (state[actor] === 1) {
    visit(`${name} reads the lists`, (next) => {
      // The lists name the snapshots whose records are being deleted.
      const prunesDeletingTarget = PRUNES.filter(
        (prune) => [3, 4].includes(next[prune]!) && (next[prune + TARGET]! & next[actor + TARGET]!) !== 0,
      );
      const flagAge = next[RECORD_FLAG] === NEVER ? 0 : next[RECORD_FLAG]!;
      next.set(
        [
          2,
          Math.min(
            safeguards.recordFlag ? flagAge : SETTLED,
            ...prunesDeletingTarget.map((prune) => next[prune + ANNOUNCED]!),
          ),
        ],
        actor,
      );
    });
  } else if (state[actor] === 3 || (state[actor] === 2 && state[actor + AGE]! >= SETTLED)) {
    visit(`${name} looks`, (next) => {
      // A pin also keeps a snapshot that is forgotten.
      const forgottenAgain = actor === UNDO ? next[FORGOTTEN]! : 0;
      next[STAYING]! |= next[actor + TARGET]! & next[RECORDS]! & ~forgottenAgain;
      next.set([DONE, 0, 0], actor);
    });
  }
}
