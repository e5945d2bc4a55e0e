import { type MassDeletionPolicy } from '../change-log/mass-deletions.ts';
import { type RoutineDeletions } from '../change-log/routine-deletions.ts';
import { notDeletedError } from './prune-errors.ts';
import { type PruneRun } from './prune-run.ts';
import { isStoreFull } from '../markers/deferred-markers.ts';
import { formatPolicyDuration } from '../policy/compare-policies.ts';
import { recordPolicyOverride } from '../policy/overrides.ts';
import { DEFAULT_POLICY, withRoutineDeletions } from '../policy/protection-policy.ts';
import { getDeletionPolicy } from '../policy/read-policy.ts';
import { type HistoryReview } from '../retention/review-history.ts';
import { VIOLATION_ADVICE } from '../retention/violations.ts';

export interface PruneSettings {
  readonly review: HistoryReview;
  readonly keepChangeLogMs: number;
  readonly massDeletion: MassDeletionPolicy | undefined;
  readonly routineKeys: RoutineDeletions;
}

/** Combines a prune's options with the cluster's policy, and reports what the policy keeps the prune from doing. */
export async function choosePruneSettings(
  run: PruneRun,
  review: HistoryReview,
  now: Date,
): Promise<PruneSettings> {
  const { cluster, options } = run;
  const { stored, violations, isSuspended } = review;
  const policy = options.choosePolicy?.(cluster.id, stored) ?? getDeletionPolicy(stored);
  const massDeletion = options.massDeletion ?? policy?.massDeletion;
  const requestedMs = options.keepChangeLogMs ?? (policy ?? stored.policy ?? DEFAULT_POLICY).recoveryWindowMs;
  const minimumMs = cluster.ring.role === 'owner' ? 0 : (stored.layers.owner?.recoveryWindowMs ?? 0);
  if (violations.length > 0)
    run.recordFailure(
      notDeletedError(
        `nothing expires until the owner has settled a violation of the policy. ${violations[0]!.message.slice(0, -1)}`,
        VIOLATION_ADVICE,
      ),
    );
  else if (isSuspended)
    run.warnings.add('nothing expires, because only a key of the newest epoch can read the policy');
  if (requestedMs < minimumMs) {
    run.recordFailure(
      notDeletedError(
        `the change log was kept for ${formatPolicyDuration(minimumMs)}, as the owner's policy requires`,
        'Leave out --keep-change-log, or use the owner key.',
      ),
    );
    if (!options.dryRun && !violations.some(({ kind }) => kind === 'recovery-window'))
      await recordPolicyOverride(cluster, 'recovery-window').catch((error: unknown) => {
        if (!isStoreFull(error)) throw error;
      });
  }
  return {
    review,
    // A window that reaches back to 1970 lets nothing expire.
    keepChangeLogMs: isSuspended ? +now : Math.max(requestedMs, minimumMs),
    massDeletion,
    routineKeys: withRoutineDeletions(massDeletion ?? {}, options.routineKeys),
  };
}
