import {
  type CheckReport,
  readLastCheckReport,
  listClusterObjects,
  listClusters,
  openStore,
  readCheckReport,
  requireKnownClusterName,
} from '@etcd-kloset/kloset';
import { type checkOptions } from '../commands/check.ts';
import { type ExitCode, type Invocation } from '../commands/command.ts';
import { formatBytes, formatTime, formatCountWithNoun } from '../output/format.ts';
import { formatTable } from '../output/table.ts';
import { openGivenKey } from '../store/open-keys-from-options.ts';
import { withStorage } from '../store/with-storage.ts';
import { formatProblemLabel } from './check-advice.ts';

/** The check reports of one cluster, newest first. Empty if no check has saved one. */
interface Reports {
  readonly cluster: string;
  readonly reports: readonly CheckReport[];
}

/**
 * How many reports are shown with `--cluster`. Without it, only the newest report of each cluster is shown.
 */
const MAX_REPORTS_SHOWN = 10;

/**
 * Implements `check --last`: shows the saved reports without checking anything. The exit code is 1 if a
 * cluster's last check found damage.
 */
export async function showLastChecks(invocation: Invocation<typeof checkOptions>): Promise<ExitCode> {
  const { options, report, signal } = invocation;
  const clusters = await withStorage(
    options.store,
    { report, signal, retryTimeoutMs: options.retryTimeout, asOf: options.asOf },
    async (storage) => {
      const store = await openStore(storage, { onRecovered: () => undefined });
      const ring = await openGivenKey(store, 'read', { ...invocation, given: options });
      await requireKnownClusterName(store, ring, options.cluster);
      const requestedCluster = options.cluster?.normalize('NFC');
      const clusterReports: Reports[] = [];
      for (const { cluster, name } of await listClusters(store, ring)) {
        if (requestedCluster !== undefined && name.normalize('NFC') !== requestedCluster) continue;
        const lastReport = await readLastCheckReport(
          cluster,
          (await listClusterObjects(cluster, signal)).markers.report,
        );
        const reports = lastReport === undefined ? [] : [lastReport];
        if (requestedCluster !== undefined) {
          for (const id of lastReport?.earlier.slice(0, MAX_REPORTS_SHOWN - 1) ?? []) {
            const earlierReport = await readCheckReport(cluster, id);
            if (earlierReport !== undefined) reports.push(earlierReport);
          }
        }
        clusterReports.push({ cluster: name, reports });
      }
      return clusterReports;
    },
  );
  // --json: with --last
  report.answer(
    {
      clusters: clusters.map(({ cluster, reports }) => ({
        cluster,
        reports: reports.map(toCheckReportDocument),
      })),
    },
    () => formatCheckReports(clusters),
  );
  return clusters.some(({ reports }) => reports[0]?.sound === false) ? 1 : 0;
}

function toCheckReportDocument({
  id,
  time,
  sound: isIntact,
  problems: problemCount,
  found: reportedProblems,
  ...otherReportFields
}: CheckReport) {
  const {
    snapshots,
    incomplete,
    read: readObjectTotals,
    frozen,
    rows,
    allReadSince: allObjectsReadSinceTime,
  } = otherReportFields;
  return {
    report: id,
    time,
    sound: isIntact,
    problems: problemCount,
    found: reportedProblems,
    snapshots,
    incomplete,
    read: readObjectTotals,
    frozen,
    rows,
    allReadSince: allObjectsReadSinceTime ?? null,
  };
}

function formatCheckReports(clusters: readonly Reports[]): string {
  const reportedProblems = clusters.flatMap(({ reports: [newestReport] }) => newestReport?.found ?? []);
  return [
    formatTable(
      [
        { title: 'CLUSTER' },
        { title: 'CHECKED' },
        { title: 'RESULT' },
        { title: 'READ', right: true },
        { title: 'ALL READ SINCE' },
      ],
      clusters.flatMap(({ cluster, reports }) =>
        reports.length === 0
          ? [[cluster, 'never', '-', '-', '-']]
          : reports.map(
              ({
                time,
                sound: isIntact,
                problems: problemCount,
                read: readObjectTotals,
                allReadSince: allObjectsReadSinceTime,
              }) => [
                cluster,
                formatTime(time),
                isIntact ? 'intact' : formatCountWithNoun(problemCount, 'problem'),
                formatBytes(readObjectTotals.bytes),
                allObjectsReadSinceTime === undefined ? 'not yet' : formatTime(allObjectsReadSinceTime),
              ],
            ),
      ),
    ),
    ...reportedProblems.map(
      ({ object: objectName, problem: problemType, snapshots }) =>
        `${formatProblemLabel(problemType)}: ${objectName}, needed by ${formatCountWithNoun(snapshots, 'snapshot')}`,
    ),
  ].join('\n');
}
