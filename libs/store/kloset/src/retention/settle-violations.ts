/* The owner's decisions about snapshots that the policy keeps, and about what other keys have done against it. */
import { type Cluster } from '../cluster/cluster-folder.ts';
import { appendJournalEntry } from '../journal/journal.ts';
import { recordForgetting, recordUndoOfForgetting, unpinSnapshot } from '../markers/record-decisions.ts';
import { DECISION_ENTRY } from '../markers/snapshot-decisions.ts';
import { type PruneWaitOptions, requireSnapshotSurvivesPrune } from '../pending-deletion/concurrent-prune.ts';
import { AGREEMENT_ENTRY } from '../policy/overrides.ts';
import { signPolicyAgain } from '../policy/record-policy.ts';
import { type HistoryReview, reviewHistory } from './review-history.ts';
import { type PolicyViolation } from './violations.ts';
import { KlosetStoreError } from '../errors.ts';

/** Forgets snapshots. If the owner's policy keeps one of them, the journal records which key did it. */
export async function forgetUnderPolicy(
  cluster: Cluster,
  ids: readonly string[],
  { protectedIds, expiredIds }: HistoryReview,
  { cause, now, signal }: { cause: 'operator' | 'retention'; now: Date; signal?: AbortSignal | undefined },
): Promise<void> {
  const isAgainstPolicy = ids.some((id) => protectedIds.has(id));
  if (isAgainstPolicy && cluster.ring.role === 'owner') {
    // The rules would choose expired snapshots in the place of these, so the owner releases those too. The entry
    // precedes the markers, so that a monitor never sees them without it.
    await appendJournalEntry(cluster, DECISION_ENTRY, {
      action: 'forget',
      snapshots: [...ids, ...expiredIds],
    });
    await recordForgetting(cluster, ids, 'retention', now, signal);
  } else await recordForgetting(cluster, ids, isAgainstPolicy ? 'operator' : cause, now, signal);
}

export interface Settlement {
  readonly cluster: Cluster;
  readonly verdict: 'agree' | 'reverse';
  readonly review: HistoryReview;
  readonly reviewedUntil: Date;
  /** The ids of the snapshots that the settlement releases for deletion, restores and unpins. */
  readonly forget: readonly string[];
  readonly unforget: readonly string[];
  readonly unpin: readonly string[];
}

/** Plans how to close all open violations, without changing anything. @throws `key.needs-owner`; StorageError */
export async function planSettlement(cluster: Cluster, verdict: Settlement['verdict']): Promise<Settlement> {
  if (cluster.ring.role !== 'owner')
    throw new KlosetStoreError('key.needs-owner', 'only the owner can settle a violation of the policy', {
      advice: 'Give the owner key with --key-file or --passphrase-file.',
    });
  const review = await reviewHistory(cluster);
  const listSnapshots = (...kinds: PolicyViolation['kind'][]): string[] => [
    ...new Set(
      review.violations.filter(({ kind }) => kinds.includes(kind)).flatMap(({ snapshots }) => snapshots),
    ),
  ];
  const reviewedUntil = new Date(
    Math.max(review.lastArrivalMs, ...review.violations.map(({ time }) => +time)),
  );
  const plan = { cluster, verdict, review, reviewedUntil };
  if (verdict === 'agree')
    return { ...plan, forget: listSnapshots('forgotten'), unforget: [], unpin: listSnapshots('unpinned') };
  const forget = listSnapshots('flood', 'wrong-time', 'new-cluster');
  // The added snapshots may have displaced others, which the policy keeps again without them.
  const { violations } = await reviewHistory(cluster, { withoutIds: forget });
  const unforget = violations
    .filter(({ kind }) => kind === 'forgotten')
    .flatMap(({ snapshots }) => snapshots);
  return { ...plan, forget, unforget, unpin: [] };
}

/** What a key has done since the plan was made stays a violation. @throws StorageError */
export async function applySettlement(
  { cluster, verdict, review, reviewedUntil, forget, unforget, unpin }: Settlement,
  options?: PruneWaitOptions,
): Promise<void> {
  if (unforget.length > 0) await recordUndoOfForgetting(cluster, unforget);
  await recordForgetting(
    cluster,
    verdict === 'agree' && forget.length > 0 ? [...forget, ...review.expiredIds] : forget,
    'operator',
    new Date(),
  );
  for (const id of unpin) await unpinSnapshot(cluster, id);
  if (review.stored.rejected.length + review.stored.refused.length > 0)
    await signPolicyAgain(cluster, review.stored, { dropsWeakerLayers: true });
  await appendJournalEntry(cluster, AGREEMENT_ENTRY, {
    reviewedUntil: reviewedUntil.toISOString(),
    rejected: verdict === 'reverse' ? [...forget] : undefined,
  });
  for (const id of unforget) await requireSnapshotSurvivesPrune(cluster, id, options);
}
