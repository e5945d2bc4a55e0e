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
  actorOffset: number,
  snapshotBit: number,
  visit: Visit,
): void {
  const name = `backup ${snapshotBit}`;
  const hasOldEnoughRecord = (parentSnapshotBit: number): boolean =>
    (state[RECORDS]! & parentSnapshotBit) !== 0 &&
    state[RECORD_AGES + SNAPSHOTS.indexOf(parentSnapshotBit)]! >= SETTLED;
  const parent = state[actorOffset + TARGET]!;
  if (state[actorOffset] === 0 && state[OBJECT] === 1) {
    for (const candidateParentBit of SNAPSHOTS.filter((one) => (state[RECORDS]! & one) !== 0))
      visit(`${name} begins with ${candidateParentBit}`, (next) =>
        next.set([1, 0, state[FULL] === 1 ? candidateParentBit : 0], actorOffset),
      );
  } else if (state[actorOffset] === 1 && state[actorOffset + AGE]! <= BACKUP) {
    visit(`${name} puts its record`, (next) => {
      putRecord(next, snapshotBit);
      next.set([VERIFY, 0, hasOldEnoughRecord(parent) ? parent : 0], actorOffset);
      if (state[FULL] === 0) acknowledgeAndFinish(next, actorOffset, snapshotBit);
    });
  } else if (state[actorOffset] === VERIFY && (hasOldEnoughRecord(parent) || !safeguards.settledParent)) {
    visit(`${name} looks`, (next) => acknowledgeAndFinish(next, actorOffset, snapshotBit));
  } else visitVerifySteps(safeguards, state, actorOffset, snapshotBit, visit);
}

/** The steps of a backup or a copy after it has written its record. */
const [VERIFY, WAIT] = [20, 21];

function putRecord(next: State, snapshotBit: number): void {
  next[RECORDS]! |= snapshotBit;
  if (next[FULL] === 1) next[RECORD_AGES + SNAPSHOTS.indexOf(snapshotBit)] = 0;
}

function acknowledgeAndFinish(next: State, actorOffset: number, snapshotBit: number): void {
  if (next[OBJECT] === 1) next[ACKNOWLEDGED]! |= snapshotBit & next[RECORDS]!;
  next.set(actorOffset === COPY ? [DONE, 0] : [DONE, 0, 0], actorOffset);
}

/** Models `waitForPrunesAndListObjects`. The actor's timer began when it wrote its record. */
function visitVerifySteps(
  safeguards: Safeguards,
  state: State,
  actorOffset: number,
  snapshotBit: number,
  visit: Visit,
): void {
  const flagAge = state[DATA_FLAG] === NEVER ? 0 : state[DATA_FLAG]!;
  const ageSinceRecordWrite = state[actorOffset + AGE]!;
  if (state[actorOffset] === VERIFY && safeguards.dataFlag && flagAge < SETTLED)
    visit(`${snapshotBit} waits for the flag`, (next) =>
      next.set([WAIT, Math.max(ageSinceRecordWrite, flagAge)], actorOffset),
    );
  else if (state[actorOffset] === VERIFY || (state[actorOffset] === WAIT && ageSinceRecordWrite >= SETTLED))
    visit(`${snapshotBit} looks`, (next) => acknowledgeAndFinish(next, actorOffset, snapshotBit));
}

export function visitCopySteps(safeguards: Safeguards, state: State, visit: Visit): void {
  const copyAge = state[COPY + AGE]!;
  const copyMissingObject = (): void =>
    visit('copy carries what is not there', (next) => {
      if (next[OBJECT] === 0) next.set([1, NEVER], OBJECT);
      next[COPY] = 3;
    });
  const stepVisitorsByNumber: Record<number, () => void> = {
    0: () =>
      visit('copy reads the lists', (next) => {
        const hasOldDeletionList = next[OLDEST] !== NEVER && next[OLDEST]! >= YOUNG;
        const isPruneRunning = next[NEWS]! < SETTLED;
        if (hasOldDeletionList) next[LIST] = next[NEWS] = 0;
        next.set([hasOldDeletionList && isPruneRunning ? 1 : 2, 0], COPY);
      }),
    1: () => (copyAge < SETTLED ? undefined : copyMissingObject()),
    2: copyMissingObject,
    3: () =>
      copyAge > BACKUP
        ? visit('copy begins anew', (next) => next.set([0, 0], COPY))
        : visit('copy puts the record', (next) => {
            putRecord(next, COPIED);
            next.set([VERIFY, 0], COPY);
          }),
  };
  if (state[COPY] !== 0 || (state[RECORDS]! & COPIED) === 0) stepVisitorsByNumber[state[COPY]!]?.();
  visitVerifySteps(safeguards, state, COPY, COPIED, visit);
}

/**
 * Models a copy without the `copySpares` safeguard: it writes the record first and reads the lists
 * afterwards.
 */
export function visitUnsafeCopySteps(state: State, visit: Visit): void {
  const acknowledgeAndFinishCopy = (next: State): void => {
    if (next[OBJECT] === 1) next[ACKNOWLEDGED]! |= COPIED & next[RECORDS]!;
    next.set([DONE, 0], COPY);
  };
  const stepVisitorsByNumber: Record<number, () => void> = {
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
    4: () => (state[COPY + AGE]! < SETTLED ? undefined : visit('copy looks again', acknowledgeAndFinishCopy)),
  };
  if (state[COPY] !== 0 || (state[RECORDS]! & COPIED) === 0) stepVisitorsByNumber[state[COPY]!]?.();
}

/** Models `forget --undo` and `pin`. */
export function visitUndoOrPinSteps(
  safeguards: Safeguards,
  state: State,
  actorOffset: number,
  visit: Visit,
): void {
  const name = actorOffset === UNDO ? 'undo' : 'pin';
  if (state[actorOffset] === 0) {
    const eligibleSnapshotsMask = state[RECORDS]! & (actorOffset === UNDO ? state[FORGOTTEN]! : 15);
    for (const snapshotBit of SNAPSHOTS) {
      if ((eligibleSnapshotsMask & snapshotBit) === 0) continue;
      visit(`${name} ${snapshotBit}`, (next) => {
        if (actorOffset === UNDO) next[FORGOTTEN]! &= ~snapshotBit;
        else next[PINNED]! |= snapshotBit;
        next.set([safeguards.marksAgain ? 1 : 3, 0, snapshotBit], actorOffset);
      });
    }
  } else if (state[actorOffset] === 1) {
    visit(`${name} reads the lists`, (next) => {
      // The lists name the snapshots whose records are being deleted.
      const prunesDeletingTarget = PRUNES.filter(
        (prune) =>
          [3, 4].includes(next[prune]!) && (next[prune + TARGET]! & next[actorOffset + TARGET]!) !== 0,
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
        actorOffset,
      );
    });
  } else if (state[actorOffset] === 3 || (state[actorOffset] === 2 && state[actorOffset + AGE]! >= SETTLED)) {
    visit(`${name} looks`, (next) => {
      // A pin also keeps a snapshot that is forgotten.
      const forgottenAgainMask = actorOffset === UNDO ? next[FORGOTTEN]! : 0;
      next[STAYING]! |= next[actorOffset + TARGET]! & next[RECORDS]! & ~forgottenAgainMask;
      next.set([DONE, 0, 0], actorOffset);
    });
  }
}
