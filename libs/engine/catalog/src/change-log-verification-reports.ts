import { verifyChangeLog } from '@etcd-kloset/change-log';
import { readNewestReports } from '@etcd-kloset/drill';
import {
  type Cluster,
  ignoreObjectError,
  listClusterObjects,
  type Marker,
  readTimelines,
  readSnapshotWithRepairs,
} from '@etcd-kloset/kloset';
import { type Verification } from '@etcd-kloset/snapshot-io';
import { type SnapshotCatalog } from './restore-point-catalog.ts';

/** The result of verifying the change log after a snapshot. Checks and drills store it in their signed reports. */
export interface ChangeLogReport extends Verification {
  readonly snapshot: string;
}

/**
 * Verifies the whole change log of a cluster against etcd's hashes. It needs the owner key.
 *
 * @returns one result for each base snapshot whose change log has hashes, oldest first
 * @throws StorageError; the signal's reason
 */
export async function verifyAllChangeLogs(
  cluster: Cluster,
  { intactSnapshots }: Pick<SnapshotCatalog, 'intactSnapshots'>,
  signal?: AbortSignal,
): Promise<readonly ChangeLogReport[]> {
  const { markers } = await listClusterObjects(cluster, signal);
  const reports: ChangeLogReport[] = [];
  for (const { snapshots, segments } of await readTimelines(cluster, intactSnapshots, signal)) {
    if (!segments.some(({ hashes }) => hashes !== undefined)) continue;
    for (const [index, { id }] of snapshots.entries()) {
      const verifyChangeLogAfterSnapshot = async (): Promise<Verification> =>
        verifyChangeLog({ cluster, ...(await readSnapshotWithRepairs({ cluster, id, markers })) }, segments, {
          upTo: snapshots[index + 1]?.revision,
          signal,
        });
      // Corrupt objects are ignored here, because the store check reports them separately.
      const result = await ignoreObjectError(verifyChangeLogAfterSnapshot(), signal);
      if (result !== undefined && result.status !== 'unverified') reports.push({ snapshot: id, ...result });
    }
  }
  return reports;
}

/** Reads the newest results that a check and a drill have stored. */
export async function readChangeLogReports(
  cluster: Cluster,
  reportIds: readonly string[],
): Promise<readonly ChangeLogReport[]> {
  const { check: checkReport, drill: drillReport } = await readNewestReports(cluster, reportIds, [
    'check',
    'drill',
  ]);
  return extractChangeLogReports([checkReport, drillReport]);
}

export function extractChangeLogReports(
  reports: readonly (Marker | undefined)[],
): readonly ChangeLogReport[] {
  return reports.flatMap((report) => (report?.['changeLog'] as ChangeLogReport | undefined) ?? []);
}
