import { type Cluster, type Marker, readValidMarkers, listClusterObjects } from '@etcd-kloset/kloset';

/** The signed result that a drill stores. Only `type`, `snapshot` and `passed` are always present. */
export interface DrillReport {
  readonly type: 'drill';
  readonly snapshot: string;
  readonly passed: boolean;
  /** The snapshot lacks the cluster's earlier data, so the result does not show that this data can be restored. */
  readonly afterDataLoss?: true | undefined;
  /** Absent for `drill`. `file` means that a snapshot file was restored and verified, but that no etcd was started. */
  readonly method?: 'rehearsal' | 'file';
  /** The error code of a failed drill. */
  readonly code?: string | undefined;
  readonly message?: string | undefined;
  /** The output of a failed probe, encrypted for the owner key. See `decryptProbeOutput`. */
  readonly output?: string | undefined;
  readonly confirmedBy?: string | undefined;
  readonly revision?: number | undefined;
  readonly keys?: number | undefined;
  /** The time from the first request to the store until etcd served requests. */
  readonly recoveryMs?: number | undefined;
  /** Milliseconds by stage. */
  readonly stages?: Readonly<Record<string, number>> | undefined;
  readonly etcd?: string | undefined;
  readonly warnings?: readonly string[] | undefined;
  /**
   * Set if most keys had disappeared: the last snapshot that had them. The next drill compares against it
   * too.
   */
  readonly before?: { readonly snapshot: string; readonly keys: number } | undefined;
}

const AT_ONCE = 8;
/** Bounds the search, because each report costs a request. No store normally keeps this many. */
const MAX_REPORTS_READ = 512;

/**
 * Finds the newest report of each type that has a valid signature.
 *
 * @param ids the ids of all reports of the cluster
 */
export async function readNewestReports<Type extends string>(
  cluster: Cluster,
  ids: readonly string[],
  types: readonly Type[],
  isWanted: (report: Marker) => boolean = () => true,
): Promise<Partial<Record<Type, Marker>>> {
  const reportIdsNewestFirst = ids.toSorted().reverse().slice(0, MAX_REPORTS_READ);
  const newestReportByType: Partial<Record<Type, Marker>> = {};
  for (let offset = 0; offset < reportIdsNewestFirst.length; offset += AT_ONCE) {
    if (types.every((type) => newestReportByType[type] !== undefined)) break;
    const reportIdBatch = reportIdsNewestFirst.slice(offset, offset + AT_ONCE);
    for (const marker of (await readValidMarkers(cluster, 'report', reportIdBatch)).values()) {
      const type = types.find((each) => each === marker['type']);
      if (type !== undefined && isWanted(marker)) newestReportByType[type] ??= marker;
    }
  }
  return newestReportByType;
}

export function isDrillReport(marker: Marker): marker is Marker & DrillReport {
  return (
    marker['type'] === 'drill' &&
    typeof marker['snapshot'] === 'string' &&
    typeof marker['passed'] === 'boolean'
  );
}

/** Reads a cluster's newest drill reports, newest first. */
export async function listDrillReports(
  cluster: Cluster,
  limit: number,
): Promise<(Marker & DrillReport & { readonly id: string })[]> {
  const ids = (await listClusterObjects(cluster)).markers.report
    .toSorted()
    .reverse()
    .slice(0, MAX_REPORTS_READ);
  const reports = [];
  // Checks write reports too, so it is not known in advance how many must be read.
  for (let offset = 0; offset < ids.length && reports.length < limit; offset += AT_ONCE) {
    for (const [id, report] of await readValidMarkers(cluster, 'report', ids.slice(offset, offset + AT_ONCE)))
      if (isDrillReport(report)) reports.push({ ...report, id });
  }
  return reports.sort((a, b) => (a.id < b.id ? 1 : -1)).slice(0, limit);
}
