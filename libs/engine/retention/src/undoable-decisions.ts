/* A user's decision to give up a snapshot takes effect only after a delay, like a weaker policy. */
import { isAboutPin } from '@etcd-kloset/kloset';
import { type Decisions, type History } from './history.ts';

/**
 * Returns the history and the pins as they would be without the releases and the unpinning since a time. The snapshots
 * that the owner has rejected as forged stay released.
 *
 * @returns undefined if there were no such decisions
 */
export function withoutDecisionsSince(
  since: Date,
  history: History,
  { entriesBySnapshot, confirmations }: Decisions,
): { readonly history: History; readonly unpinnedIds: readonly string[] } | undefined {
  const rejectedIds = new Set(confirmations.flatMap(({ rejected = [] }) => rejected));
  const isRecent = (id: string, action: 'forget' | 'unpin'): boolean => {
    const entry = entriesBySnapshot
      .get(id)
      ?.findLast(({ body }) => isAboutPin(body) === (action === 'unpin'));
    return entry?.body.action === action && entry.time > since && !rejectedIds.has(id);
  };
  const releasedIds = new Set(
    history.snapshots.flatMap(({ id, state }) => (state === 'released' && isRecent(id, 'forget') ? id : [])),
  );
  const unpinnedIds = history.snapshots.flatMap(({ id, state }) =>
    state !== 'listed' && isRecent(id, 'unpin') ? id : [],
  );
  if (releasedIds.size + unpinnedIds.length === 0) return undefined;
  const snapshots = history.snapshots.map((each) =>
    releasedIds.has(each.id) ? { ...each, state: 'expired' as const } : each,
  );
  return { history: { ...history, snapshots }, unpinnedIds };
}
