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
export function visitPruneSteps(
  safeguards: Safeguards,
  state: State,
  actorOffset: number,
  visit: Visit,
): void {
  const actorLabel = `prune ${PRUNES.indexOf(actorOffset) + 1}`;
  const [seenRecordsMask, recordsToDeleteMask, listingAge, announcementAge] = [
    SEEN,
    TARGET,
    AGE,
    ANNOUNCED,
  ].map((each) => state[actorOffset + each]!);
  const visitStep = (label: string, nextStep: number, change?: (next: State) => void): void =>
    visit(`${actorLabel} ${label}`, (next) => {
      next[actorOffset] = nextStep;
      change?.(next);
      if (nextStep === DONE) next.fill(0, actorOffset + 1, actorOffset + 7);
    });
  const putOnDeletionList = (next: State): void => {
    if (safeguards.listsFirst || next[LIST] === NEVER) next[LIST] = 0;
    if (next[OLDEST] === NEVER) next[OLDEST] = 0;
    next[NEWS] = 0;
  };
  const announceWithDeletionList = (): void =>
    visitStep('announces the records that go', safeguards.marksAgain ? 3 : 4, (next) => {
      putOnDeletionList(next);
      next[actorOffset + ANNOUNCED] = 0;
      next[actorOffset + SEEN_LIST] = 0;
    });
  const readRecords = (): void =>
    visitStep('looks at the records', 7, (next) => {
      next[actorOffset + SEEN] = next[RECORDS]!;
      next[actorOffset + AGE] = 0;
    });
  const updateListsAndFinish = (): void =>
    visitStep('lists what is not listed', DONE, (next) => {
      if (next[OBJECT] === 1 && next[actorOffset + SEEN] === 0 && next[actorOffset + SEEN_LIST] === NEVER)
        putOnDeletionList(next);
      // Remove obsolete lists, whose object is gone or needed again.
      const canDeleteObsoleteLists = next[actorOffset + IDLE]! > 0 && next[actorOffset + IDLE]! <= BACKUP + 1;
      if (canDeleteObsoleteLists && (next[OBJECT] === 0 || next[actorOffset + SEEN] !== 0)) {
        next[OLDEST] = next[LIST]! < GRACE ? next[LIST]! : NEVER;
        if (next[LIST] === GRACE) next[LIST] = NEVER;
      }
    });
  const isObjectDueForDeletion =
    seenRecordsMask === 0 &&
    state[actorOffset + SEEN_LIST] !== NEVER &&
    state[actorOffset + SEEN_LIST]! >= GRACE;
  const deleteObject = (): void => {
    if (!isObjectDueForDeletion) updateListsAndFinish();
    else if (listingAge! > LOOK) readRecords();
    else if (safeguards.looksAgain && announcementAge! > AT_WORK) beginObjectDeletion();
    else
      visitStep('deletes the object', safeguards.listsStay ? DONE : 9, (next) => {
        next[OBJECT] = 0;
      });
  };
  const deleteFlag = (flag: number, nextStep: number): void =>
    visitStep(`deletes flag ${flag}`, nextStep, (next) => {
      next[flag] = NEVER;
      next[actorOffset + ANNOUNCED] = 0;
    });
  const beginObjectDeletion = (): void => {
    // The model omits the rule that spares the objects of recent parents, because safety does not depend on it.
    if (state[FULL] === 1 && seenRecordsMask === 0 && state[OBJECT] === 1) deleteFlag(DATA_FLAG, 13);
    if (!isObjectDueForDeletion) updateListsAndFinish();
    else if (!safeguards.looksAgain) deleteObject();
    else
      visitStep('announces that it deletes', 6, (next) => {
        next[NEWS] = next[actorOffset + ANNOUNCED] = 0;
      });
  };
  const removeRecord = (nextStep = 4): void => {
    const snapshotBit = SNAPSHOTS.find((one) => (recordsToDeleteMask! & one) !== 0);
    if (snapshotBit === undefined) beginObjectDeletion();
    else
      visitStep(`removes ${snapshotBit}`, nextStep, (next) => {
        for (const fieldOffset of [
          RECORDS,
          FORGOTTEN,
          ACKNOWLEDGED,
          actorOffset + SEEN,
          actorOffset + TARGET,
        ])
          next[fieldOffset]! &= ~snapshotBit;
      });
  };
  const announceRecordDeletions = (): void => {
    announceWithDeletionList();
    if (state[FULL] === 1) deleteFlag(RECORD_FLAG, 10);
  };
  const readMarkers = (nextStep: number): void =>
    visitStep('reads the marks again', nextStep, (next) => {
      next[actorOffset + TARGET]! &= next[FORGOTTEN]! & ~next[PINNED]!;
    });
  const stepVisitorsByNumber: Record<number, () => void> = {
    // A listing is sorted by name, so the deletion lists come before the records.
    0: () =>
      visitStep('sees the lists', 1, (next) => {
        next[actorOffset + SEEN_LIST] = next[LIST]!;
        next[actorOffset + IDLE] = Number(next[OLDEST] === GRACE && next[NEWS] === SETTLED);
      }),
    1: () =>
      visitStep('sees the records', 2, (next) => {
        next[actorOffset + SEEN] = next[RECORDS]!;
        next[actorOffset + TARGET] = next[RECORDS]! & next[FORGOTTEN]! & ~next[PINNED]!;
        next[actorOffset + AGE] = 0;
      }),
    2: () =>
      recordsToDeleteMask !== 0 && safeguards.listsFirst ? announceRecordDeletions() : removeRecord(),
    3: () => readMarkers(4),
    4: () =>
      recordsToDeleteMask !== 0 && safeguards.listsFirst && announcementAge! > AT_WORK
        ? announceRecordDeletions()
        : removeRecord(),
    6: readRecords,
    7: () => visitStep('looks at the lists', 8, (next) => void (next[actorOffset + SEEN_LIST] = next[LIST]!)),
    8: deleteObject,
    9: () =>
      visitStep('deletes the list', DONE, (next) => {
        if (next[OBJECT] === 0) next[LIST] = next[OLDEST] = NEVER;
      }),
    // The remaining steps follow the deletion of an idle flag.
    10: () =>
      visitStep('looks for old lists', 11, (next) => {
        if (safeguards.noOldList && next[LIST] !== NEVER && next[LIST]! >= YOUNG - AT_WORK)
          next[actorOffset + TARGET] = 0;
      }),
    11: () => readMarkers(12),
    12: () =>
      recordsToDeleteMask !== 0 && announcementAge! > AT_WORK ? announceRecordDeletions() : removeRecord(12),
    13: () =>
      visitStep('looks at the records', 14, (next) => void (next[actorOffset + SEEN] = next[RECORDS]!)),
    14: () =>
      seenRecordsMask !== 0 || announcementAge! > AT_WORK
        ? beginObjectDeletion()
        : visitStep('deletes the object early', DONE, (next) => void (next[OBJECT] = 0)),
  };
  stepVisitorsByNumber[state[actorOffset]!]?.();
}
