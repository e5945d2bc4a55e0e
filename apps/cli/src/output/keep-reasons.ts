import { mapCountRules } from '@etcd-kloset/kloset/policy-settings';
import { type KeepReason } from '@etcd-kloset/retention';

export const KEEP_REASONS: Readonly<Record<KeepReason, string>> = {
  ...mapCountRules((rule) => rule),
  within: 'within --keep-within',
  requested: 'requested',
  held: 'held by an incident',
  future: 'dated in the future',
  newest: 'newest',
  'newest-proven': 'newest verified',
  pinned: 'pinned',
  'not-copied': 'not copied yet',
  followed: 'base of the change log',
  'host-files': 'newest host files',
  'ended-keys': 'made with a replaced key',
  policy: 'the policy',
  undoable: 'kept for 48 hours, so that the decision can be undone',
  unreadable: 'unreadable',
};

const RECENT_POLICY = 'kept by a policy that applied within the last 48 hours';

/** `forget` applies the current policy, but `prune` also waits for the rules of the recent ones. */
const PRUNE_REASONS: Readonly<Record<string, string>> = {
  ...KEEP_REASONS,
  ...mapCountRules(() => RECENT_POLICY),
  within: RECENT_POLICY,
  policy: 'the first policy is less than 48 hours old, or the policy cannot be read',
};

/** Says why `prune` has not deleted a forgotten snapshot. */
export function formatPruneReasons(reasons: readonly string[]): string {
  return [...new Set(reasons.map((reason) => PRUNE_REASONS[reason] ?? reason))].join(', ');
}
