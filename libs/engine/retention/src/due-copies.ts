import { DEFAULT_POLICY, type RetentionRules, type SnapshotSummary, parseIdTime } from '@etcd-kloset/kloset';
import { decideNeeded } from './decide-needed.ts';
import { type Decisions, toHistoryOfIds } from './history.ts';
import { findChangeLogStartByIds } from './base-snapshots.ts';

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
  /** Set if the cluster has a change log. Any snapshot in the window may be a base snapshot, so the target gets all of them. */
  readonly recoveryWindowMs?: number | undefined;
  readonly now?: Date;
}

/**
 * The snapshots that a target lacks, and would need if each had arrived on time. Replication copies these, and the
 * source's retention waits for them.
 *
 * @param rules the target's retention rules, or undefined if it keeps everything
 * @param findSummary a snapshot for which it returns undefined counts as verified and scheduled
 */
export function listDueCopies(
  sourceIds: readonly string[],
  targetIds: readonly string[],
  rules: RetentionRules | undefined,
  findSummary: (id: string) => SnapshotSummary | undefined,
  { pinnedIds = [], recoveryWindowMs, now = new Date() }: DueCopyOptions = {},
): Set<string> {
  const copiedIds = new Set(targetIds);
  const missingIds = sourceIds.filter((id) => !copiedIds.has(id));
  if (rules === undefined || missingIds.length === 0) return new Set(missingIds);
  const history = toHistoryOfIds([...missingIds, ...targetIds], findSummary);
  const { snapshots } = decideNeeded(history, { ...DEFAULT_POLICY, retention: rules }, NO_DECISIONS, now);
  const firstBaseMs =
    recoveryWindowMs === undefined ? Infinity : findChangeLogStartByIds(sourceIds, now, recoveryWindowMs);
  return new Set(
    missingIds.filter((id) => snapshots.has(id) || pinnedIds.includes(id) || +parseIdTime(id) >= firstBaseMs),
  );
}
