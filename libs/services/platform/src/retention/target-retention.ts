import {
  chooseSnapshotsToKeep,
  parseIdTime,
  rankCompleteSnapshot,
  type RetentionRules,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';

/**
 * The snapshots that a replication target would keep if each had arrived on time. Replication copies these, and the
 * source's retention waits for them.
 *
 * @param ids the snapshots of both stores
 * @param findSummary a snapshot for which it returns undefined counts as verified
 */
export function predictTargetRetention(
  ids: readonly string[],
  rules: RetentionRules,
  findSummary: (id: string) => Pick<SnapshotSummary, 'proof' | 'lastUnambiguousId'> | undefined,
): Set<string> {
  const candidates = [...new Set(ids)].sort().map((id) => {
    const time = parseIdTime(id);
    return {
      id,
      time,
      arrived: time,
      retentionRank: rankCompleteSnapshot(findSummary(id) ?? { proof: 'proven' }),
    };
  });
  const newest = [candidates.at(-1), candidates.findLast(({ retentionRank }) => retentionRank === 2)];
  return new Set([
    ...chooseSnapshotsToKeep(candidates, rules).keys(),
    ...newest.flatMap((each) => each?.id ?? []),
  ]);
}
