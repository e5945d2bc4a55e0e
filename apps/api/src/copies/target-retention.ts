import { findForgottenSnapshots, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type RetentionRules } from '@etcd-kloset/kloset';
import { type Configuration, selectRetentionRules, predictTargetRetention } from '@etcd-kloset/platform';
import { type ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type StoreIndexService } from '../store-index/store-index.service.ts';
import { type Replication, type SourceSnapshot } from './replication-targets.ts';

/** Whether the target's retention policy would keep a snapshot. If not, copying it would be wasted work. */
export type IsWorthCopying = (
  replication: Replication,
  snapshot: Pick<SourceSnapshot, 'folder' | 'snapshot'>,
) => boolean;

interface RetainedIds {
  readonly inTarget: readonly string[] | undefined;
  readonly rules: RetentionRules;
  readonly kept: ReadonlySet<string>;
}

export function createTargetRetentionCheck(
  config: Pick<Configuration, 'stores'>,
  clusterAccess: Pick<ClusterAccessService, 'listLastKnown'>,
  storeIndex: Pick<StoreIndexService, 'get'>,
): IsWorthCopying {
  // The array of ids keeps its identity until a snapshot is added or removed, so it works as a cache key.
  const retentionCacheBySourceIds = new WeakMap<readonly string[], Map<string, RetainedIds>>();
  return ({ from, to }, { folder, snapshot }) => {
    const indexedCluster = storeIndex.get(from)?.clustersByFolder.get(folder);
    if (indexedCluster === undefined) return true;
    const rules = selectRetentionRules(
      config,
      to,
      clusterAccess.listLastKnown().find(({ name }) => name === indexedCluster.cluster),
    );
    if (rules === undefined) return true;
    const targetSnapshots = storeIndex.get(to)?.clustersByFolder.get(folder);
    const cacheEntry = retentionCacheBySourceIds.get(indexedCluster.ids)?.get(to);
    if (
      cacheEntry !== undefined &&
      cacheEntry.inTarget === targetSnapshots?.ids &&
      cacheEntry.rules === rules
    ) {
      return cacheEntry.kept.has(snapshot);
    }
    const retainedIds = predictTargetRetention(
      [...indexedCluster.ids, ...(targetSnapshots?.ids ?? [])],
      rules,
      (id) => {
        const indexed = indexedCluster.newest.get(id) ?? targetSnapshots?.newest.get(id);
        return indexed && { proof: indexed.proof, lastUnambiguousId: indexed.insteadOf };
      },
    );
    for (const each of [
      indexedCluster.latest,
      [...indexedCluster.newest.values()].findLast(({ proof }) => proof === 'proven'),
    ])
      if (each) retainedIds.add(each.id);
    const retainedIdsByTarget =
      retentionCacheBySourceIds.get(indexedCluster.ids) ?? new Map<string, RetainedIds>();
    retentionCacheBySourceIds.set(
      indexedCluster.ids,
      retainedIdsByTarget.set(to, { inTarget: targetSnapshots?.ids, rules, kept: retainedIds }),
    );
    return retainedIds.has(snapshot);
  };
}

/** Drops the snapshots that the target's retention has already removed. */
export async function excludeForgottenSnapshots(
  redis: RedisHandle,
  to: string,
  snapshots: readonly SourceSnapshot[],
): Promise<SourceSnapshot[]> {
  const remainingSnapshots: SourceSnapshot[] = [];
  for (const [folder, folderSnapshots] of Map.groupBy(snapshots, (each) => each.folder)) {
    const ids = folderSnapshots.map(({ snapshot }) => snapshot);
    const forgottenIds = await findForgottenSnapshots(redis, to, folder, ids);
    remainingSnapshots.push(...folderSnapshots.filter(({ snapshot }) => !forgottenIds.has(snapshot)));
  }
  return remainingSnapshots.sort((a, b) => (a.snapshot < b.snapshot ? 1 : -1));
}
