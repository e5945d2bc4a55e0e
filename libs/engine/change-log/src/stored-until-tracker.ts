/** The time and revision up to which a store has every write to a cluster. */
export interface StoredUntil {
  /** Every write that was made by this time is stored. */
  readonly time: Date;
  /** Every revision up to this one is stored. */
  readonly revision: number;
}

/** Limits the memory during a long store outage. Beyond this, only the newest observation is kept. */
const MAX_OBSERVATIONS = 100;

/**
 * Works out up to when the store is complete, by comparing the cluster's revision over time with the stored
 * revision.
 */
export class StoredTimes {
  readonly #report: ((until: StoredUntil) => void) | undefined;
  #storedRevision: number | undefined;
  /** Observations of the cluster's revision that are not stored yet, oldest first. */
  #observed: StoredUntil[] = [];
  /** Counts the calls of `restartAt`, so that the result of an earlier call can be ignored. */
  #restartCount = 0;

  constructor(report: ((until: StoredUntil) => void) | undefined) {
    this.#report = report;
  }

  /** Starts again at a revision, which counts as stored once its base snapshot is. */
  restartAt(revision: number, hasBase: Promise<boolean>): void {
    const restartNumber = ++this.#restartCount;
    this.#storedRevision = undefined;
    this.#observed = [];
    void hasBase.then((baseExists) => {
      if (baseExists && restartNumber === this.#restartCount) this.recordStoredRevision(revision);
    });
  }

  recordStoredRevision(revision: number): void {
    this.#storedRevision = Math.max(this.#storedRevision ?? 0, revision);
    this.#reportStoredUntil();
  }

  /** Records that the cluster's revision was at most `revision` at `time`. */
  recordClusterRevision(revision: number, time: Date): void {
    if (this.#observed.at(-1)?.revision === revision || this.#observed.length === MAX_OBSERVATIONS)
      this.#observed.pop();
    this.#observed.push({ revision, time });
    this.#reportStoredUntil();
  }

  #reportStoredUntil(): void {
    const revision = this.#storedRevision;
    if (revision === undefined) return;
    const lastStoredObservation = this.#observed.findLast((observation) => observation.revision <= revision);
    if (lastStoredObservation === undefined) return;
    this.#observed = this.#observed.filter((observation) => observation.revision > revision);
    this.#report?.({ time: lastStoredObservation.time, revision });
  }
}
