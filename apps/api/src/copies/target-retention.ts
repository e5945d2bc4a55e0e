import { isDeepStrictEqual } from 'node:util';
import { findForgottenSnapshots, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type RetentionValues } from '@etcd-kloset/kloset';
import { type Configuration, resolveTargetPolicy } from '@etcd-kloset/platform';
import { haveBackupsExpired, listDueCopies } from '@etcd-kloset/retention';
import { type ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type StoreIndexService } from '../store-index/store-index.service.ts';
import { type Replication, type SourceSnapshot } from './replication-targets.ts';
import { type ReadingsService } from '../store-index/readings.service.ts';

/** Whether the copy of a snapshot is due, according to the index of both stores. */
export type IsCopyDue = (
  replication: Replication,
  snapshot: Pick<SourceSnapshot, 'folder' | 'snapshot'>,
) => boolean;

interface DueCopies {
  readonly targetIds: readonly string[] | undefined;
  readonly policy: RetentionValues;
  readonly isHeld: boolean;
  readonly isExpired: boolean;
  readonly ids: ReadonlySet<string>;
}

export function createDueCopyCheck(
  config: Pick<Configuration, 'stores'>,
  clusterAccess: Pick<ClusterAccessService, 'getLastKnown'>,
  storeIndex: Pick<StoreIndexService, 'get'>,
  readings: Pick<ReadingsService, 'get'>,
): IsCopyDue {
  // The array of ids changes with each reading, so it works as a cache key.
  const cache = new WeakMap<readonly string[], Map<string, DueCopies>>();
  return ({ from, to }, { folder, snapshot }) => {
    const [source, target] = [from, to].map((store) => storeIndex.get(store)?.clustersByFolder.get(folder));
    if (target?.forgottenIds.includes(snapshot) === true) return false;
    if (source === undefined) return true;
    const definition = clusterAccess.getLastKnown(source.cluster);
    const { stored } = readings.get({ name: source.cluster, store: from }).reading ?? {};
    const policy = resolveTargetPolicy(config, to, definition, stored ?? {});
    const isExpired = haveBackupsExpired(stored ?? {}, policy, new Date());
    if (snapshot === source.latest?.id && !isExpired) return true;
    const { holds = [], policyViolations = [] } = stored?.operations ?? {};
    const isHeld = holds.length + policyViolations.length > 0;
    let due = cache.get(source.ids)?.get(to);
    if (
      due === undefined ||
      due.targetIds !== target?.ids ||
      due.isHeld !== isHeld ||
      due.isExpired !== isExpired ||
      !isDeepStrictEqual(due.policy, policy)
    ) {
      const ids = listDueCopies(
        source.ids,
        target?.ids ?? [],
        policy,
        (id) => source.newest.get(id) ?? target?.newest.get(id),
        {
          pinnedIds: source.pinnedIds,
          hasChangeLog: stored?.changeLog !== undefined,
          isHeld,
          expiryStartsAt: stored?.expiryStartsAt,
        },
      );
      due = { targetIds: target?.ids, policy, isHeld, isExpired, ids };
      cache.set(source.ids, new Map(cache.get(source.ids)).set(to, due));
    }
    return due.ids.has(snapshot);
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
