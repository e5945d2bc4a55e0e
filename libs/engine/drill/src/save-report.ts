import { type Cluster, isObjectError, listClusterObjects, putReport } from '@etcd-kloset/kloset';
import { version } from '@etcd-kloset/snapshot-io';
import { type DrillReport, isDrillReport, readNewestReports } from './drill-report.ts';

type Warn = (sentence: string) => void;

/** Stores the report. A failure is only a warning, so that a read-only user still gets the result. */
export function saveReport(
  cluster: Cluster,
  report: DrillReport,
  now: Date,
  warn: Warn,
): Promise<string | undefined> {
  return putReport(cluster, { ...report, tool: `etcd-kloset ${version}` }, now).catch((error: unknown) => {
    if (!isObjectError(error)) throw error;
    warn(`the result of this drill could not be saved in the store: ${error.message}`);
    return undefined;
  });
}

/**
 * Records a test restore that `drillSnapshot` did not run. Readers use only the newest report, so this one repeats the
 * earlier findings that it did not test again, and a restored file never replaces a failure.
 *
 * @returns the id of the report, or undefined if none was stored
 */
export async function recordTestRestore(
  cluster: Cluster,
  result: Omit<DrillReport, 'type'>,
  warn: Warn,
): Promise<string | undefined> {
  const { markers } = await listClusterObjects(cluster);
  const { drill } = await readNewestReports(cluster, markers.report, ['drill']);
  const previous = drill !== undefined && isDrillReport(drill) ? drill : undefined;
  if (result.method === 'file' && previous?.passed === false) return undefined;
  const report = { type: 'drill', ...result, changeLog: previous?.['changeLog'] } as const;
  return saveReport(cluster, report, new Date(), warn);
}
