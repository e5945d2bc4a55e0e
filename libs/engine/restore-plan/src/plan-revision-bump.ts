import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  type BumpChoices,
  computeSafeBump,
  findRevisionToExceed,
  listBumpWarnings,
  resolveRevisionBump,
} from '@etcd-kloset/restore';

export interface RevisionBumpChoices extends BumpChoices {
  /** A revision that the cluster has reached, although the store may not know of it. */
  readonly seenRevision?: number | undefined;
  /**
   * Set if `bumpRevision` comes from a recovery that has begun. The store's highest revision is then ignored, because
   * the store may already have a backup of the cluster that this recovery creates.
   */
  readonly isBumpFixed?: boolean | undefined;
}

export interface RevisionBump {
  /** What is added to the revision. By default only Kubernetes gets a bump. */
  readonly bumpRevision: number;
  /** The highest revision that clients may have seen. The store is not asked if there is no bump. */
  readonly highestRevision: number;
  readonly warnings: readonly string[];
}

/** @throws SnapshotOperationError `restore.bad-bump`; StorageError; the signal's reason */
export async function planRevisionBump(
  snapshot: Pick<OpenedSnapshot, 'cluster' | 'summary'>,
  choices: RevisionBumpChoices,
  signal?: AbortSignal,
): Promise<RevisionBump> {
  const { summary } = snapshot;
  const { seenRevision = 0, isBumpFixed = false } = choices;
  const highestStoredRevision = isBumpFixed ? 0 : await findRevisionToExceed(snapshot, choices, signal);
  const highestRevision = Math.max(seenRevision, highestStoredRevision);
  return {
    bumpRevision: resolveRevisionBump(summary, { ...choices, highestRevision }),
    highestRevision,
    warnings: listBumpWarnings(summary, choices, highestRevision).map((warning) =>
      isBumpFixed ? `${warning} in a new plan on the first host` : warning,
    ),
  };
}

export interface UndoBumpChoices {
  /** The revision of the data that the recovery moved aside. */
  readonly oldRevision: number;
  /** The highest revision that the recovered cluster has served. */
  readonly servedRevision: number;
  readonly recoveryBump: number;
  readonly requestedBump: number | undefined;
}

/** Returns the bump with which an undo restores the old data. By default there is one only if the recovery had one. */
export function planUndoBump({
  oldRevision,
  servedRevision,
  recoveryBump,
  requestedBump,
}: UndoBumpChoices): number {
  return requestedBump ?? (recoveryBump === 0 ? 0 : computeSafeBump(oldRevision, servedRevision));
}
