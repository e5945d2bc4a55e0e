import { formatCountWithNoun } from '@etcd-kloset/errors';
import {
  type Cluster,
  DEFAULT_POLICY,
  listPolicyChanges,
  parseIdTime,
  type PolicyChange,
  type ProtectionPolicy,
} from '@etcd-kloset/kloset';
import { KEEP_ALL } from './applied-policy.ts';
import { type Needed } from './decide-needed.ts';
import { readClusterState, readNeeded, withChangeLog } from './read-history.ts';

export interface PolicyPreview {
  /** It is empty for a cluster's first policy. */
  readonly changes: readonly PolicyChange[];
  readonly snapshots: number;
  /** How many of them retention removes under the new policy, although the earlier one keeps them. */
  readonly removes: number;
  readonly removedIds: readonly string[];
  /** The forgotten snapshots that the new policy keeps. */
  readonly revivedIds: readonly string[];
  /** The earliest time that point-in-time recovery is promised to reach, RFC 3339. It is null without a change log. */
  readonly earliestPointInTime: { readonly before: string | null; readonly after: string | null };
}

/** Compares what two policies keep. @throws StorageError */
export async function previewPolicy(
  cluster: Cluster,
  before: ProtectionPolicy | undefined,
  after: ProtectionPolicy,
): Promise<PolicyPreview> {
  const read = await withChangeLog(await readClusterState(cluster));
  // The new policy takes the place of any unreadable one.
  const state = {
    ...read,
    decisions: { ...read.decisions, stored: { ...read.decisions.stored, rejected: [] } },
  };
  const { history } = state;
  const now = await cluster.store.storage.now();
  const decide = (policy: ProtectionPolicy): Promise<Needed> =>
    readNeeded(state, { ...policy, retention: policy.retention ?? KEEP_ALL }, now);
  const [neededBefore, neededAfter] = [await decide(before ?? DEFAULT_POLICY), await decide(after)];
  const listIds = (requestedState: 'listed' | 'expired', needed: Needed): string[] =>
    history.snapshots.flatMap(({ id, state }) =>
      state === requestedState && needed.snapshots.has(id) ? id : [],
    );
  const keptIds = listIds('listed', neededBefore);
  const removedIds = keptIds.filter((id) => !neededAfter.snapshots.has(id));
  return {
    changes: before === undefined ? [] : listPolicyChanges(before, after),
    snapshots: keptIds.length,
    removes: removedIds.length,
    removedIds,
    revivedIds: (after.retention ?? before?.retention) === undefined ? [] : listIds('expired', neededAfter),
    earliestPointInTime: {
      before: findEarliestPointInTime(neededBefore),
      after: findEarliestPointInTime(neededAfter),
    },
  };
}

function findEarliestPointInTime(needed: Needed): string | null {
  const timesMs = needed.listRestorePoints().flatMap(({ from, to, timeline }) => {
    const first = timeline.segments.find(
      (each) => each.to > each.after && each.to >= from && each.after < to,
    );
    return first === undefined ? [] : +parseIdTime(first.id);
  });
  return timesMs.length === 0 ? null : new Date(Math.min(...timesMs)).toISOString();
}

const MAX_LISTED_SNAPSHOTS = 10;

export function formatPolicyPreview({
  changes,
  snapshots,
  removedIds,
  revivedIds,
  earliestPointInTime: { before, after },
}: PolicyPreview): string[] {
  const formatTime = (time: string | null): string =>
    time === null ? 'none' : `${time.slice(0, 19).replace('T', ' ')}Z`;
  const omittedCount = removedIds.length - MAX_LISTED_SNAPSHOTS;
  return [
    ...changes.map(({ setting, from, to }) => `${setting}: ${from} -> ${to}`),
    ...((before ?? after) === null
      ? []
      : [
          `earliest point in time: ${formatTime(before)}${before === after ? ', unchanged' : ` -> ${formatTime(after)}`}`,
        ]),
    ...(revivedIds.length === 0
      ? []
      : [`this restores ${formatCountWithNoun(revivedIds.length, 'forgotten snapshot')}`]),
    removedIds.length === 0
      ? 'this removes no snapshot'
      : `THIS REMOVES ${removedIds.length} of ${formatCountWithNoun(snapshots, 'snapshot')} when retention runs next:`,
    ...removedIds.slice(0, MAX_LISTED_SNAPSHOTS).map((id) => `  ${id}`),
    ...(omittedCount > 0 ? [`  and ${omittedCount} more, up to ${removedIds.at(-1)!}`] : []),
  ];
}
