import {
  ACKNOWLEDGED,
  AGE,
  ANNOUNCED,
  AT_WORK,
  BACKUP,
  DATA_FLAG,
  DONE,
  FORGOTTEN,
  FULL,
  GRACE,
  IDLE,
  LIST,
  LOOK,
  NEVER,
  NEWS,
  OBJECT,
  OLDEST,
  PINNED,
  PRUNES,
  RECORDS,
  RECORD_FLAG,
  SEEN,
  SEEN_LIST,
  SETTLED,
  SNAPSHOTS,
  type Safeguards,
  type State,
  TARGET,
  type Visit,
  YOUNG,
} from './deletion-model-state.ts';

/** Models a prune. */
export function pruneStep(rule: Safeguards, state: State, at: number, visit: Visit): void {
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
  const deleteFlag = (flag: number, to: number): void =>
    step(`deletes flag ${flag}`, to, (next) => {
      next[flag] = NEVER;
      next[at + ANNOUNCED] = 0;
    });
  const beginDeletion = (): void => {
    // The model omits the rule that spares the objects of recent parents, because safety does not depend on it.
    if (state[FULL] === 1 && seen === 0 && state[OBJECT] === 1) deleteFlag(DATA_FLAG, 13);
    if (!isDue) finishStep();
    else if (!rule.looksAgain) deleteObject();
    else
      step('announces that it deletes', 6, (next) => {
        next[NEWS] = next[at + ANNOUNCED] = 0;
      });
  };
  const removeRecord = (to = 4): void => {
    const each = SNAPSHOTS.find((one) => (target! & one) !== 0);
    if (each === undefined) beginDeletion();
    else
      step(`removes ${each}`, to, (next) => {
        for (const place of [RECORDS, FORGOTTEN, ACKNOWLEDGED, at + SEEN, at + TARGET]) next[place]! &= ~each;
      });
  };
  const announceRecords = (): void => {
    announce();
    if (state[FULL] === 1) deleteFlag(RECORD_FLAG, 10);
  };
  const readMarkers = (to: number): void =>
    step('reads the marks again', to, (next) => {
      next[at + TARGET]! &= next[FORGOTTEN]! & ~next[PINNED]!;
    });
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
    2: () => (target !== 0 && rule.listsFirst ? announceRecords() : removeRecord()),
    3: () => readMarkers(4),
    4: () => (target !== 0 && rule.listsFirst && announced! > AT_WORK ? announceRecords() : removeRecord()),
    6: readRecords,
    7: () => step('looks at the lists', 8, (next) => void (next[at + SEEN_LIST] = next[LIST]!)),
    8: deleteObject,
    9: () =>
      step('deletes the list', DONE, (next) => {
        if (next[OBJECT] === 0) next[LIST] = next[OLDEST] = NEVER;
      }),
    // The remaining steps follow the deletion of an idle flag.
    10: () =>
      step('looks for old lists', 11, (next) => {
        if (rule.noOldList && next[LIST] !== NEVER && next[LIST]! >= YOUNG - AT_WORK) next[at + TARGET] = 0;
      }),
    11: () => readMarkers(12),
    12: () => (target !== 0 && announced! > AT_WORK ? announceRecords() : removeRecord(12)),
    13: () => step('looks at the records', 14, (next) => void (next[at + SEEN] = next[RECORDS]!)),
    14: () =>
      seen !== 0 || announced! > AT_WORK
        ? beginDeletion()
        : step('deletes the object early', DONE, (next) => void (next[OBJECT] = 0)),
  };
  steps[state[at]!]?.();
}
