import { type Cluster } from '../cluster/cluster-folder.ts';
import { MASS_DELETION_LOOKBACK_MS, type MassDeletionPolicy, readMassDeletions } from './mass-deletions.ts';

export interface RecoveryWindow {
  /** The current time, by the store's clock. */
  readonly now: Date;
  readonly keepMs: number;
  /** When the oldest remaining snapshot was taken. Undefined if that is unknown. */
  readonly oldestSnapshotTime: Date | undefined;
  /** When each possible base snapshot was taken, oldest first. */
  readonly baseSnapshotTimes: readonly Date[];
}

/**
 * Extends the recovery window back to the oldest mass deletion that is on hold. Retention keeps a base snapshot for all stored
 * segments, so this preserves the restore point before the deletion. The window also covers the minutes that the detection reads,
 * so that the next prune finds the same deletion. A window of zero is a request to delete everything, and is not extended.
 *
 * @throws StorageError, so that nothing is deleted while the holds are unknown
 */
export async function extendWindowForMassDeletions(
  cluster: Cluster,
  window: RecoveryWindow,
  policy: MassDeletionPolicy | undefined,
  signal: AbortSignal | undefined,
): Promise<RecoveryWindow> {
  const { now, keepMs } = window;
  if (policy === undefined || keepMs === 0 || policy.hold <= keepMs) return window;
  const [oldestMassDeletion] = await readMassDeletions(cluster, policy, new Date(+now - policy.hold), signal);
  return oldestMassDeletion === undefined
    ? window
    : { ...window, keepMs: Math.max(keepMs, +now - +oldestMassDeletion.since + MASS_DELETION_LOOKBACK_MS) };
}
