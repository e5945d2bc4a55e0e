import { type EtcdClient, type RankedMember, type V2Data } from '@etcd-kloset/etcd';
import { countLossOfMostKeys, type KeyCensus, type SnapshotSummary } from '@etcd-kloset/kloset';
import { type Observer } from '@etcd-kloset/snapshot-io';

/**
 * Warns if the database has lost most of its keys. A compaction at the wrong revision can leave an
 * apparently healthy etcd with almost no keys (etcd issue 22376). The backup still succeeds.
 */
export function warnIfMostKeysAreGone(
  { warn }: Observer,
  parent: SnapshotSummary | undefined,
  keys: KeyCensus | undefined,
): void {
  const loss = keys && countLossOfMostKeys(parent?.keys, keys);
  if (loss === undefined) return;
  warn?.(
    `the database holds ${loss.keysAfter} keys; the previous snapshot had ${loss.keysBefore}. Unless they were deleted on purpose, keep the older snapshots`,
  );
}

/**
 * Warns if the cluster id has changed or the revision has gone back, because the name may refer to the wrong
 * cluster.
 */
export function warnIfOtherCluster(
  { warn }: Observer,
  facts: { readonly clusterName: string } & Pick<SnapshotSummary, 'source' | 'etcd'>,
  parent: SnapshotSummary | undefined,
  { revision }: Pick<SnapshotSummary, 'revision'>,
): void {
  const previousClusterId = parent?.etcd.clusterId;
  const currentClusterId = facts.etcd.clusterId;
  if (
    previousClusterId !== undefined &&
    currentClusterId !== undefined &&
    previousClusterId !== currentClusterId
  ) {
    warn?.(
      `the cluster ${facts.clusterName} has a different id than in the previous snapshot (it was ${previousClusterId} and is now ${currentClusterId}): it was restored or rebuilt, or this is another cluster`,
    );
  }
  if (parent?.source === 'cluster' && facts.source === 'cluster' && revision < parent.revision) {
    warn?.(
      `the revision went back from ${parent.revision} to ${revision} since the previous snapshot: the cluster was restored or rebuilt, or this is another cluster`,
    );
  }
}

export type FoundV2Data = Exclude<V2Data, 'none'>;

const V2_ADVICE =
  'A snapshot contains only the keys of the v3 API. Back up the v2 data with "etcdutl backup" (3.5) or "ETCDCTL_API=2 etcdctl backup" (3.4), or migrate it to v3';

/**
 * Finds out whether the cluster has data in etcd's old v2 API, which a snapshot does not contain. It
 * never throws, because a failed check must not prevent a backup.
 */
export async function findV2Data(
  client: Pick<EtcdClient, 'checkV2Data'>,
  { member, status }: RankedMember,
): Promise<FoundV2Data | undefined> {
  // etcd 3.6 has removed the v2 API.
  if (!/^3\.[0-5]\./.test(status?.version ?? '')) return undefined;
  let v2DataKind: V2Data = 'none';
  try {
    v2DataKind = await client.checkV2Data(member);
  } catch {
    // Ignore the error. If the member has a real problem, reading its snapshot stream will report it.
  }
  return v2DataKind === 'none' ? undefined : v2DataKind;
}

export function formatV2DataWarning(v2DataKind: FoundV2Data): string {
  const description =
    v2DataKind === 'keys'
      ? "the cluster has keys of etcd's v2 API, which are not in this snapshot"
      : "the cluster has users of etcd's v2 API, and possibly keys: none of them is in this snapshot";
  return `${description}. ${V2_ADVICE}`;
}
