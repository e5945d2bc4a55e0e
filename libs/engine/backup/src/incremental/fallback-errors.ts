/**
 * An incremental snapshot is not possible, so the whole database must be read. Only `readChanges` catches
 * this.
 */
export class FullSnapshotNeeded extends Error {
  /** Whether a healthy cluster can cause this, so that it deserves no warning. */
  readonly isRoutine: boolean;

  constructor(message: string, { isRoutine = false } = {}) {
    super(message);
    this.isRoutine = isRoutine;
  }
}

/** There is no usable parent. This is known before reading. */
export class NoUsableParent extends FullSnapshotNeeded {
  override readonly isRoutine = true;
}

/** The order of rows within their transactions was guessed, and the guess may be wrong. */
export class UnknownOrder extends FullSnapshotNeeded {}
