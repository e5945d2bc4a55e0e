import { type ErrorContext } from '@etcd-kloset/errors';
import {
  type DecidePrune,
  formatPolicyDuration,
  isChangeLogNeededAt,
  isObjectError,
  type KeyRing,
  KlosetStoreError,
  listObsoleteConfigNames,
  parseIdTime,
  type PruneOptions,
  type PruneReport,
  pruneStore,
  type Store,
  type ClusterOverrides,
  resolveClusterPolicy,
} from '@etcd-kloset/kloset';
import { type Needed } from './decide-needed.ts';
import { type RetentionPolicy } from './history.ts';
import { listLostPeriods, listRestorePointsWith, type LostPeriod } from './lost-periods.ts';
import { recordOverride } from './overrides.ts';
import {
  type ClusterState,
  readClusterState,
  readNeeded,
  withChangeLog,
  withMassDeletions,
} from './read-history.ts';
import { withoutNewerEpochs } from './review.ts';
import { VIOLATION_ADVICE } from './violations.ts';

export interface RetentionPruneOptions extends PruneOptions {
  readonly overrides?: ClusterOverrides | undefined;
  /** Receives the periods that can be restored now, but not once this prune's deletions are complete. */
  readonly onLostPeriods?: ((clusterId: string, periods: readonly LostPeriod[]) => void) | undefined;
}

/**
 * Deletes the forgotten snapshots and the objects that no promised restore point needs. It is safe to run at any time,
 * concurrently with any other operation or prune, and to interrupt.
 *
 * @throws KlosetStoreError `key.needs-keeper`; StorageError if the storage is unavailable; the signal's reason
 */
export function prune(
  store: Store,
  ring: KeyRing,
  options: RetentionPruneOptions = {},
): Promise<PruneReport> {
  const { signal, dryRun = false } = options;
  const decide: DecidePrune = async (cluster, { listing, history, hasChangeLog, isStoreFull }, now) => {
    let state: ClusterState = await readClusterState(cluster, { listing, records: history, signal });
    const { stored } = state.decisions;
    const effective = resolveClusterPolicy(cluster, stored, options.overrides);
    const policy = effective.findUndeletable(now);
    const failures: KlosetStoreError[] = [];
    const fail = (message: string, advice: string | undefined, context?: ErrorContext): void =>
      void failures.push(new KlosetStoreError('prune.not-deleted', message, { advice, context }));
    let isChangeLogKnown = true;
    try {
      if (hasChangeLog)
        state = await withMassDeletions(await withChangeLog(state, signal), policy, now, signal);
    } catch (error) {
      // Storage permissions that were set up before the change log existed may not cover its prefix.
      if (!isObjectError(error)) throw error;
      isChangeLogKnown = false;
      fail(`the change log could not be listed: ${error.message.replace(/\.$/, '')}`, error.advice);
    }
    const undeletable = await readNeeded(state, policy, now);
    // Backups cannot wait for space until a decision can no longer be undone.
    const { promised, overruledWindowMs } = effective;
    const minimum =
      overruledWindowMs === undefined
        ? await readMinimumIfSmaller(state, { policy, needed: undeletable }, promised, now)
        : await readNeeded(state, promised, now);
    const needed = minimum !== undefined && (await isStoreFull()) ? minimum : undeletable;
    const isRetained = (id: string): boolean => needed.snapshots.has(id) || !state.deletableIds.has(id);
    options.onLostPeriods?.(
      cluster.id,
      listLostPeriods(
        listRestorePointsWith(state.history, () => true),
        listRestorePointsWith(state.history, isRetained, [needed.changeLog]),
      ),
    );
    const violations = withoutNewerEpochs(cluster, stored, needed.incidents).filter(
      ({ isViolation }) => isViolation,
    );
    const holdsForgotten = [...state.deletableIds].some((id) => needed.snapshots.get(id)?.includes('held'));
    if (violations.length > 0)
      fail(
        `the earlier restore points are held until the owner has settled a violation of the policy. ${violations[0]!.message.slice(0, -1)}`,
        VIOLATION_ADVICE,
        { isViolation: true },
      );
    if (effective.isWindowRefused) {
      fail(
        `the change log was kept for ${formatPolicyDuration(policy.recoveryWindowMs)}, as the owner's policy requires`,
        'Leave out --keep-change-log, or use the owner key.',
      );
      if (!dryRun && !violations.some(({ kind }) => kind === 'recovery-window'))
        await recordOverride(cluster, { kind: 'recovery-window' });
    }
    if (overruledWindowMs !== undefined && needed !== minimum)
      fail(
        `the change log was kept for ${formatPolicyDuration(overruledWindowMs)}, as the stored policy requires while the store is not full`,
        'Leave out --keep-change-log, or shorten the recovery window with `etcd-kloset policy set`.',
      );
    return {
      snapshots: needed.snapshots,
      changeLog: isChangeLogKnown
        ? needed.changeLog
        : { sinceMs: -Infinity, arrivedSinceMs: -Infinity, orphanedBeforeMs: -Infinity },
      expiredConfigNames: await listObsoleteConfigNames(
        cluster,
        listing.configs,
        state.journal,
        needed.isClusterExpired,
      ),
      lockDays: effective.policy.lock?.days,
      failures,
      warnings: [
        ...(stored.rejected.length > 0 && violations.length === 0
          ? ['nothing expires, because only a key of the newest epoch can read the policy']
          : []),
        ...needed.incidents.flatMap(({ isViolation, isSilenced, message }) =>
          isViolation || isSilenced || !holdsForgotten
            ? []
            : `the earlier restore points are held: ${message}`,
        ),
      ],
    };
  };
  return pruneStore(store, ring, decide, options);
}

/** Returns what the current promise alone needs, if that would let the prune delete more. */
async function readMinimumIfSmaller(
  state: ClusterState,
  { policy, needed }: { readonly policy: RetentionPolicy; readonly needed: Needed },
  promised: RetentionPolicy,
  now: Date,
): Promise<Needed | undefined> {
  const keptIds = [...state.deletableIds].filter((id) => needed.snapshots.has(id));
  const hasLongerWindow =
    policy.recoveryWindowMs > promised.recoveryWindowMs || policy.beforeFirstPolicy !== undefined;
  if (keptIds.length === 0 && !hasLongerWindow) return undefined;
  const minimum = await readNeeded(state, promised, now);
  const isSmaller =
    keptIds.some((id) => !minimum.snapshots.has(id)) ||
    (state.segments ?? [])
      .map(({ id }) => +parseIdTime(id))
      .some(
        (timeMs) =>
          isChangeLogNeededAt(needed.changeLog, timeMs) && !isChangeLogNeededAt(minimum.changeLog, timeMs),
      );
  return isSmaller ? minimum : undefined;
}
