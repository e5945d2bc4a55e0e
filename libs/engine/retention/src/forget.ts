/*
 * `forget` makes the list of snapshots match the policy: it hides those that are not needed, and shows those that are needed
 * again. It deletes nothing.
 */
import {
  announceChange,
  type Cluster,
  ensurePruneFence,
  getDeletionPolicy,
  keepsAtLeastAsMuch,
  listWitnessedPolicyIds,
  putPolicyWitness,
  recordForgetting,
  recordUndoOfForgetting,
  type SnapshotSummary,
  type StoredPolicy,
  validateRetentionRules,
  type ClusterOverrides,
  resolveClusterPolicy,
} from '@etcd-kloset/kloset';
import { readAwaitedSnapshots } from './awaited-copies.ts';
import { type KeepReason, type Needed } from './decide-needed.ts';
import { hasLabels, type HistorySnapshot } from './history.ts';
import { type Incident } from './incident.ts';
import { listLostPeriods, listRestorePointsWith, type LostPeriod } from './lost-periods.ts';
import { recordOverride } from './overrides.ts';
import { readClusterState, readNeeded, withChangeLog, withMassDeletions } from './read-history.ts';
import { isDisputed, releaseSnapshots } from './release-snapshots.ts';
import { findAnomaly, type RetentionAnomaly, withoutNewerEpochs } from './review.ts';

export interface ForgetOptions {
  readonly overrides?: ClusterOverrides | undefined;
  /** Returns the ids of snapshots that still have to be copied to another store. Default: those that the services have recorded. */
  readonly findAwaitedIds?:
    | ((
        summaries: ReadonlyMap<string, SnapshotSummary>,
        expiringIds: readonly string[],
      ) => Promise<ReadonlySet<string>>)
    | undefined;
  /** Only snapshots with these labels are considered. Default: all. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Set if a prune with the same overrides follows. Only then is the recovery window of a cluster without a policy known. */
  readonly isFollowedByPrune?: boolean | undefined;
  /** See `decideNeeded`. */
  readonly minReplayLimitBytes?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface ForgetDecision {
  readonly snapshot: SnapshotSummary;
  readonly keep: boolean;
  /** Why the snapshot is kept. Empty if it is to be forgotten. */
  readonly reasons: readonly KeepReason[];
}

export interface ForgetPlan {
  readonly cluster: Cluster;
  readonly stored: StoredPolicy;
  /** Oldest first. Snapshots that are forgotten and stay so are omitted. */
  readonly decisions: readonly ForgetDecision[];
  /** The forgotten snapshots that the policy needs again. */
  readonly revivedIds: readonly string[];
  /** The snapshots that the given rules forget although the policy keeps them. */
  readonly overruledIds: readonly string[];
  /** What the policy needs, regardless of the given rules. */
  readonly needed: Needed;
  /** Returns the periods that can be restored now, but not after this plan and a prune with the same recovery window. */
  readonly listLostPeriods: () => LostPeriod[];
  readonly incidents: readonly Incident[];
  readonly anomaly: RetentionAnomaly | undefined;
  /** Ids of unreadable records, which are kept. */
  readonly unreadable: readonly string[];
}

/**
 * Applies the retention rules to a cluster without changing anything.
 *
 * @throws KlosetStoreError `retention.bad-rules`; StorageError
 */
export async function planForget(cluster: Cluster, options: ForgetOptions = {}): Promise<ForgetPlan> {
  const { labels, signal, minReplayLimitBytes } = options;
  const read = await withChangeLog(await readClusterState(cluster, { signal }), signal);
  const { stored } = read.decisions;
  const now = await cluster.store.storage.now().catch(() => new Date());
  const { promised: policy, listed, findSource } = resolveClusterPolicy(cluster, stored, options.overrides);
  const rules = listed.retention;
  if (rules !== undefined) validateRetentionRules(rules);
  const state = await withMassDeletions(read, policy, now, signal);
  const promised = await readNeeded(state, policy, now, minReplayLimitBytes);
  const isNeededAgain = ({ id, state }: HistorySnapshot): boolean =>
    state === 'expired' &&
    !isDisputed(promised, id) &&
    promised.snapshots.get(id)?.some((reason) => !['held', 'policy', 'newest'].includes(reason)) === true;
  const afterRevival = state.history.snapshots.map((each): HistorySnapshot =>
    isNeededAgain(each) ? { ...each, state: 'listed' } : each,
  );
  const snapshots = afterRevival.filter((each) => each.state === 'listed');
  // Without a policy, a separate prune may keep any part of the change log.
  const isWindowKnown =
    getDeletionPolicy(stored) !== undefined ||
    options.isFollowedByPrune === true ||
    !['default', 'writer'].includes(findSource('recoveryWindowMs'));
  const listedPolicy = { ...listed, labels, ...(!isWindowKnown && { recoveryWindowMs: Infinity }) };
  // The rules that a user names select from the list, so they bring no forgotten snapshot back.
  const isOverridden =
    rules !== policy.retention ||
    listed.snapshotIntervalMs !== policy.snapshotIntervalMs ||
    Object.keys(labels ?? {}).length > 0;
  const listedState = {
    ...state,
    history: { ...state.history, snapshots: isOverridden ? snapshots : afterRevival },
  };
  const isDecided = !isOverridden && isWindowKnown && !state.history.snapshots.some(isNeededAgain);
  let kept = isDecided ? promised : await readNeeded(listedState, listedPolicy, now, minReplayLimitBytes);
  // Only options overrule the policy, because nobody confirms what a variable does in a scheduled run.
  const followsPolicy =
    findSource('retention') !== 'option' ||
    rules === undefined ||
    policy.retention === undefined ||
    keepsAtLeastAsMuch(rules, policy.retention);
  const getReasons = (id: string): readonly KeepReason[] => {
    const reasons = promised.snapshots.get(id) ?? [];
    const isPromised = reasons.includes('held') || (followsPolicy && reasons.some(isPromise));
    return kept.snapshots.get(id) ?? (isPromised ? [reasons.includes('held') ? 'held' : 'policy'] : []);
  };
  const expiringIds = snapshots.map(({ id }) => id).filter((id) => getReasons(id).length === 0);
  const summaries = new Map(
    snapshots.flatMap(({ id, summary }) => (summary === undefined ? [] : [[id, summary] as const])),
  );
  const awaitedIds =
    expiringIds.length === 0
      ? new Set<string>()
      : await (options.findAwaitedIds?.(summaries, expiringIds) ?? readAwaitedSnapshots(state));
  if (awaitedIds.size > 0)
    kept = await readNeeded(
      { ...listedState, decisions: { ...state.decisions, awaitedIds } },
      listedPolicy,
      now,
      minReplayLimitBytes,
    );

  const decisions = snapshots
    .filter((each) => hasLabels(each, labels))
    .flatMap(({ id, summary }) =>
      summary === undefined
        ? []
        : { snapshot: summary, keep: getReasons(id).length > 0, reasons: getReasons(id) },
    );
  const incidents = withoutNewerEpochs(cluster, stored, promised.incidents);
  const listIds = (matches: (snapshot: HistorySnapshot) => boolean): string[] =>
    state.history.snapshots.filter(matches).map(({ id }) => id);
  const revivedIds = listIds((each) => isNeededAgain(each) && getReasons(each.id).length > 0);
  const overruledIds = decisions.flatMap(({ snapshot: { id }, keep }) =>
    !keep && promised.snapshots.get(id)?.some(isPromise) === true ? id : [],
  );
  // A restore also finds a forgotten base snapshot, and prune keeps those that the policy needs.
  const isNeeded = (id: string): boolean => promised.snapshots.has(id);
  const staysRestorable = (id: string): boolean =>
    getReasons(id).length > 0 || (isNeeded(id) && !overruledIds.includes(id));
  return {
    cluster,
    stored,
    decisions,
    revivedIds,
    overruledIds,
    needed: promised,
    listLostPeriods: () =>
      listLostPeriods(
        listRestorePointsWith(state.history, (id) => summaries.has(id) || isNeeded(id)),
        listRestorePointsWith(state.history, staysRestorable, [promised.changeLog, kept.changeLog]),
      ),
    incidents,
    anomaly: findAnomaly(incidents),
    unreadable: listIds(({ state, isUnreadable }) => state === 'listed' && isUnreadable === true),
  };
}

/** A second call may choose other base snapshots, and without rules a snapshot is kept only until `forget` gets some. */
function isPromise(reason: KeepReason): boolean {
  return reason !== 'followed' && reason !== 'policy';
}

/**
 * Writes the markers and entries of a plan. `unforget` undoes this until prune has deleted the snapshots.
 *
 * @returns the ids of the newly forgotten snapshots
 * @throws `key.needs-keeper`; StorageError
 */
export async function applyForgetPlan(
  plan: ForgetPlan,
  now = new Date(),
  signal?: AbortSignal,
): Promise<string[]> {
  const { cluster, stored, revivedIds, overruledIds, incidents } = plan;
  if (incidents.length > 0) await ensurePruneFence(cluster);
  await witnessPolicyOfOlderRelease(cluster, stored);
  for (const { id, message, snapshots } of incidents)
    if (id.startsWith('forgotten/'))
      await recordOverride(cluster, { kind: 'forgotten', snapshots: [...snapshots], message });
  await recordUndoOfForgetting(cluster, revivedIds, 'retention');
  const ids = plan.decisions.filter(({ keep }) => !keep).map(({ snapshot }) => snapshot.id);
  await recordForgetting(
    cluster,
    ids.filter((id) => !overruledIds.includes(id)),
    'retention',
    now,
    signal,
  );
  // This comes last, because it also releases the expired snapshots that the rules would choose in place of these.
  await forgetAgainstPolicy(plan, overruledIds, now, { ignoresRecentPolicies: true, signal });
  if (ids.length + revivedIds.length > 0) await announceChange(cluster, 'changed');
  return ids;
}

/** Forgets snapshots that the policy keeps. That releases them if the key may weaken the policy, and is a violation otherwise. */
export async function forgetAgainstPolicy(
  { cluster, stored }: Pick<ForgetPlan, 'cluster' | 'stored'>,
  ids: readonly string[],
  now: Date,
  options: Parameters<typeof releaseSnapshots>[3] = {},
): Promise<void> {
  if (ids.length === 0) return;
  if (stored.signer !== 'owner' || cluster.ring.role === 'owner')
    return releaseSnapshots(cluster, ids, now, options);
  await recordOverride(cluster, { kind: 'forgotten', snapshots: [...ids] });
  await recordForgetting(cluster, ids, 'operator', now, options.signal);
}

async function witnessPolicyOfOlderRelease(cluster: Cluster, { history }: StoredPolicy): Promise<void> {
  const witnessedIds = history.length === 0 ? [] : await listWitnessedPolicyIds(cluster);
  for (const { id } of history) if (!witnessedIds.includes(id)) await putPolicyWitness(cluster, id);
}

/**
 * Shows the forgotten snapshots that the stored policy needs, for example after the correction of a mistaken one.
 *
 * @returns their ids
 * @throws `key.needs-keeper`; StorageError
 */
export async function reviveNeededSnapshots(cluster: Cluster): Promise<readonly string[]> {
  const { revivedIds } = await planForget(cluster);
  await recordUndoOfForgetting(cluster, revivedIds, 'retention');
  if (revivedIds.length > 0) await announceChange(cluster, 'changed');
  return revivedIds;
}
