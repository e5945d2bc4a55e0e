/**
 * An incremental snapshot is not possible, so the whole database must be read. Only `readChanges` catches
 * this.
 */
export class FullSnapshotNeeded extends Error {}

/** There is no usable parent. This is expected and known before reading, so it causes no warning. */
export class NoUsableParent extends FullSnapshotNeeded {}

/** The order of rows within their transactions was guessed, and the guess may be wrong. */
export class UnknownOrder extends FullSnapshotNeeded {}
