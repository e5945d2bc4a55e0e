import { findForgottenSnapshots, type RedisHandle } from '@etcd-kloset/jobs/internal';
import {
  type Candidate,
  chooseSnapshotsToKeep,
  rankCompleteSnapshot,
  type RetentionRules,
  parseIdTime,
} from '@etcd-kloset/kloset';
import { type Configuration, selectRetentionRules } from '@etcd-kloset/platform';
import { type ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type StoreIndexService } from '../store-index/store-index.service.ts';
import { type ClusterSnapshots } from '../store-index/store-state.ts';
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
    const retainedIds = chooseRetainedIds(indexedCluster, targetSnapshots, rules);
    const retainedIdsByTarget =
      retentionCacheBySourceIds.get(indexedCluster.ids) ?? new Map<string, RetainedIds>();
    retentionCacheBySourceIds.set(
      indexedCluster.ids,
      retainedIdsByTarget.set(to, { inTarget: targetSnapshots?.ids, rules, kept: retainedIds }),
    );
    return retainedIds.has(snapshot);
  };
}

/** The snapshots that the target's retention policy would keep if the target had all of them. */
function chooseRetainedIds(
  source: ClusterSnapshots,
  target: ClusterSnapshots | undefined,
  rules: RetentionRules,
): ReadonlySet<string> {
  const idsInEitherStore = [...new Set([...source.ids, ...(target?.ids ?? [])])].sort();
  const candidates = idsInEitherStore.map((id): Candidate => {
    const time = parseIdTime(id);
    // The index has no proof for older snapshots, so they are assumed to be verified.
    const { proof = 'proven', insteadOf } = source.newest.get(id) ?? target?.newest.get(id) ?? {};
    return {
      id,
      time,
      arrived: time,
      retentionRank: rankCompleteSnapshot({ proof, lastUnambiguousId: insteadOf }),
    };
  });
  const alwaysKeptIds = [idsInEitherStore.at(-1), source.latest?.id, source.lastVerified?.id].filter(
    (id) => id !== undefined,
  );
  return new Set([...chooseSnapshotsToKeep(candidates, rules).keys(), ...alwaysKeptIds]);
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
