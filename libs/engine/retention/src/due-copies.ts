import {
  type SnapshotSummary,
  parseIdTime,
  type Cluster,
  type ClusterListing,
  type RetentionValues,
} from '@etcd-kloset/kloset';
import { decideNeeded, haveBackupsExpired } from './decide-needed.ts';
import { type Decisions, toHistoryOfIds } from './history.ts';
import { findChangeLogStartByIds } from './base-snapshots.ts';
import { readClusterState, readNeeded, withChangeLog, withMassDeletions } from './read-history.ts';

/** Applies a target's policy to the source's history, with its pins, holds and change log. @throws StorageError */
export async function readSnapshotsNeededBy(
  source: Cluster,
  policy: RetentionValues,
  now: Date,
  options: { readonly listing: ClusterListing; readonly signal?: AbortSignal | undefined },
): Promise<Record<'neededIds' | 'listedIds', ReadonlySet<string>>> {
  const read = await withChangeLog(await readClusterState(source, options), options.signal);
  const { snapshots } = await readNeeded(
    await withMassDeletions(read, policy, now, options.signal),
    policy,
    now,
  );
  return {
    neededIds: new Set(snapshots.keys()),
    listedIds: new Set(read.history.snapshots.flatMap(({ id, state }) => (state === 'listed' ? id : []))),
  };
}

const NO_DECISIONS: Decisions = {
  stored: {
    policy: undefined,
    signer: undefined,
    layers: {},
    isReplica: true,
    history: [],
    refused: [],
    rejected: [],
  },
  pins: new Map(),
  entriesBySnapshot: new Map(),
  forgottenMarkers: new Map(),
  forgottenAt: new Map(),
  confirmations: [],
  overrides: [],
  awaitedIds: new Set(),
};

interface DueCopyOptions {
  readonly pinnedIds?: readonly string[];
  /** With a change log, any snapshot in the window may be a base snapshot, so the target gets all of them. */
  readonly hasChangeLog?: boolean;
  /** Whether an incident holds restore points, which the target then needs too. */
  readonly isHeld?: boolean;
  /** Set for a retired cluster. See `readExpiryStart`. */
  readonly expiryStartsAt?: Date | undefined;
  readonly now?: Date;
}

/**
 * The listed snapshots that a target lacks, and would need if each had arrived on time. The services replicate these, and the
 * source's retention waits for them. It makes no request, so it returns more than {@link readSnapshotsNeededBy} when in doubt.
 *
 * @param policy that of the target
 * @param findSummary a snapshot for which it returns undefined counts as verified and scheduled
 */
export function listDueCopies(
  sourceIds: readonly string[],
  targetIds: readonly string[],
  policy: RetentionValues,
  findSummary: (id: string) => SnapshotSummary | undefined,
  {
    pinnedIds = [],
    hasChangeLog = false,
    isHeld = false,
    expiryStartsAt,
    now = new Date(),
  }: DueCopyOptions = {},
): Set<string> {
  const copiedIds = new Set(targetIds);
  const missingIds = sourceIds.filter((id) => !copiedIds.has(id));
  const isExpired = haveBackupsExpired({ expiryStartsAt }, policy, now);
  if ((policy.retention === undefined && !isExpired) || isHeld || missingIds.length === 0)
    return new Set(missingIds);
  const history = { ...toHistoryOfIds([...missingIds, ...targetIds], findSummary), expiryStartsAt };
  const { snapshots } = decideNeeded(history, policy, NO_DECISIONS, now);
  const firstBaseMs =
    hasChangeLog && !isExpired ? findChangeLogStartByIds(sourceIds, now, policy.recoveryWindowMs) : Infinity;
  return new Set(
    missingIds.filter((id) => snapshots.has(id) || pinnedIds.includes(id) || +parseIdTime(id) >= firstBaseMs),
  );
}
