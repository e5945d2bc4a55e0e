/** An object of the change log expires if its time is not needed and it has not arrived recently, or if it has no base snapshot. */
export interface NeededChangeLog {
  /** The earliest time in the id of a needed object. */
  readonly sinceMs: number;
  /** The later periods that are not needed, because they lie between a hold and the recovery window. Both ends are needed. */
  readonly gaps?: readonly { readonly afterMs: number; readonly beforeMs: number }[];
  /** Objects that arrived in this store since then stay, so that a late copy gets a whole recovery window. */
  readonly arrivedSinceMs: number;
  /** Objects that arrived before this time have no base snapshot. */
  readonly orphanedBeforeMs: number;
}

/** @param timeMs the time in the id of a change-log object */
export function isChangeLogNeededAt(
  { sinceMs, gaps = [] }: Pick<NeededChangeLog, 'sinceMs' | 'gaps'>,
  timeMs: number,
): boolean {
  return timeMs >= sinceMs && !gaps.some(({ afterMs, beforeMs }) => afterMs < timeMs && timeMs < beforeMs);
}
