import { type ChangeLogReport, readSnapshotCatalog, verifyAllChangeLogs } from '@etcd-kloset/catalog';
import {
  ignoreObjectError,
  type KeyRing,
  listClusters,
  listClustersWithChangeLog,
} from '@etcd-kloset/kloset';
import { type Storage } from '@etcd-kloset/storage';
import { type checkOptions } from '../commands/check.ts';
import { type Invocation } from '../commands/command.ts';
import { formatCount } from '../output/format.ts';

/** With `--read-data`, compares the change logs with etcd's hashes. Returns the results by cluster id. */
export async function verifyChangeLogs(
  storage: Storage,
  ring: KeyRing | undefined,
  { options, signal }: Invocation<typeof checkOptions>,
): Promise<ReadonlyMap<string, readonly ChangeLogReport[]>> {
  const reportsByClusterId = new Map<string, readonly ChangeLogReport[]>();
  if (ring === undefined || options.readData !== true) return reportsByClusterId;
  const clusterIdsWithChangeLog = await listClustersWithChangeLog({ storage });
  if (clusterIdsWithChangeLog === undefined || clusterIdsWithChangeLog.size === 0) return reportsByClusterId;
  // Unreadable objects are ignored here, because the check itself reports them.
  const clusters = await ignoreObjectError(
    listClusters({ storage, id: ring.store, created: '' }, ring),
    signal,
  );
  for (const { name, cluster } of clusters ?? []) {
    const isSelected = options.cluster === undefined || [name, cluster.id].includes(options.cluster);
    if (!isSelected || !clusterIdsWithChangeLog.has(cluster.id)) continue;
    const runVerification = async (): Promise<readonly ChangeLogReport[]> =>
      verifyAllChangeLogs(cluster, await readSnapshotCatalog(cluster), signal);
    reportsByClusterId.set(cluster.id, (await ignoreObjectError(runVerification(), signal)) ?? []);
  }
  return reportsByClusterId;
}

export function describeChangeLogResult({ snapshot, status, verifiedUpTo }: ChangeLogReport): string {
  const verificationText =
    verifiedUpTo === undefined
      ? 'is not verified'
      : `is verified up to revision ${formatCount(verifiedUpTo)}`;
  return `The change log after snapshot ${snapshot} ${verificationText}${status === 'mismatch' ? ", and then differs from etcd's hash" : ''}.`;
}
