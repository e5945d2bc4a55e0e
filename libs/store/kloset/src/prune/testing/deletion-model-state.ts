/** The parameters and the state of the model in deletion-model.ts. */

/** The safeguards of the protocol. A test turns each one off to show that it is necessary. */
export interface Safeguards {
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
  /** Pin and undo wait if the idle flag for records is missing or new. */
  readonly recordFlag: boolean;
  /** A copy or a backup waits after its commit if the idle flag for data is missing or new. */
  readonly dataFlag: boolean;
  /** An idle flag that was written again counts as an announcement. */
  readonly newFlagCounts: boolean;
  /** A backup skips that wait only if its parent has existed long enough for every prune to see it. */
  readonly settledParent: boolean;
  /** A record is not deleted without a new list while an old list names its object. */
  readonly noOldList: boolean;
}

export const ALL_SAFEGUARDS: Safeguards = {
  listsFirst: true,
  looksAgain: true,
  storeClock: true,
  copySpares: true,
  marksAgain: true,
  listsStay: true,
  recordFlag: true,
  dataFlag: true,
  newFlagCounts: true,
  settledParent: true,
  noOldList: true,
};

/** The actors in a scenario. Each one runs once. */
export interface Scenario {
  readonly backups?: 0 | 1 | 2;
  readonly prunes: 1 | 2;
  readonly copy?: boolean;
  readonly forget?: boolean;
  readonly undo?: boolean;
  readonly pin?: boolean;
  /** Whether a prune may find the store full at any time, while the writes of other actors succeed. */
  readonly full?: boolean;
}

/**
 * The durations of `Pace`, scaled down to the smallest values that keep their order. `LOOK` is the maximum
 * age of a listing that a deletion may rely on.
 */
export const LOOK = 1;
export const AT_WORK = 1;
export const SETTLED = AT_WORK + 1;
export const BACKUP = 3;
export const GRACE = BACKUP + AT_WORK + LOOK + 1;
/**
 * The grace period of a list younger than this ends well after a copy that starts now has written its record.
 */
export const YOUNG = GRACE - BACKUP - LOOK;
export const NEVER = 99;

/** The snapshots that need the object, as bits: an existing one, a copied one, and two new backups. */
export const [OLD, COPIED, FIRST, SECOND] = [1, 2, 4, 8];
export const SNAPSHOTS = [OLD, COPIED, FIRST, SECOND];

/** A state is a byte array. These constants are its offsets. */
export const OBJECT = 0;
/** The age of the list that started the object's grace period. */
export const LIST = 1;
/** The age of the oldest list that names the object. */
export const OLDEST = 2;
/** Age of the newest list, whatever it names. */
export const NEWS = 3;
export const RECORDS = 4;
export const FORGOTTEN = 5;
export const PINNED = 6;
/** Snapshots whose backup or copy was reported as successful. */
export const ACKNOWLEDGED = 7;
/** Snapshots whose pin or undo was reported as successful. */
export const STAYING = 8;
export const FORGET = 9;
export const BACKUPS = [10, 13];
export const COPY = 16;
export const UNDO = 18;
export const PIN = 21;
export const PRUNES = [24, 31];
/** The age of each idle flag, or `NEVER` while it is missing. */
export const [RECORD_FLAG, DATA_FLAG] = [38, 39];
/** The age of each snapshot's record, in the order of `SNAPSHOTS`. Only scenarios with a full store track it. */
export const RECORD_AGES = 40;
/** Whether the scenario has a full store. */
export const FULL = 44;
export const SIZE = 45;
/**
 * Offsets within an actor. Offset 0 is its next step, followed by its timer and the snapshots that it works
 * on.
 */
export const [AGE, TARGET] = [1, 2];
/**
 * Further offsets within a prune: the records that it saw, the age of the list that it saw, the age of its
 * announcement, and the time since it saw no other prune running (plus 1).
 */
export const [SEEN, SEEN_LIST, ANNOUNCED, IDLE] = [3, 4, 5, 6];
export const DONE = 50;

export type State = Buffer;
export type Visit = (label: string, change: (next: State) => void) => void;
