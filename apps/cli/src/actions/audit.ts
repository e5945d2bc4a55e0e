import {
  type ClusterAudit,
  CSV_HEADER,
  formatAuditAsCsv,
  readClusterAudit,
  resolveReportPeriod,
} from '@etcd-kloset/audit';
import {
  type Cluster,
  listClusters,
  mapReadableClusters,
  requireKnownClusterName,
  selectClusters,
} from '@etcd-kloset/kloset';
import { type auditOptions } from '../commands/audit.ts';
import { type Action } from '../commands/command.ts';
import { formatCountWithNoun, formatDuration, formatTime } from '../output/format.ts';
import { formatFields, formatTable } from '../output/table.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';

export const printAuditReport: Action<typeof auditOptions> = async (invocation) => {
  const { options, report } = invocation;
  if (options.csv === true && report.json)
    throw new UsageError('--csv and --json cannot be combined.', 'Give one of them.');
  const now = new Date();
  const period = resolveReportPeriod(options, now);
  const refusals: string[] = [];
  const clusters = await withStore(invocation, 'read', async (store, ring) => {
    await requireKnownClusterName(store, ring, options.cluster);
    const named = options.cluster === undefined ? await listClusters(store, ring) : [];
    const names = new Map(named.map(({ cluster, name }) => [cluster.id, name]));
    // A cluster whose name is unreadable is reported under its id.
    const getName = ({ id }: Cluster): string => options.cluster ?? names.get(id) ?? id;
    const audits = await mapReadableClusters(
      await selectClusters(store, ring, options.cluster),
      async (cluster) => [await readClusterAudit(cluster, getName(cluster), period, now)],
      (cluster, { message }) => {
        refusals.push(`the report lacks ${getName(cluster)}: ${message}`);
        return [];
      },
      4,
    );
    return audits.flat();
  });
  clusters.sort((a, b) => (a.cluster < b.cluster ? -1 : 1));
  if (clusters.length === 0) report.warn('the store has no clusters');
  if (options.csv === true)
    await report.printFormattedPieces([
      `${[CSV_HEADER, ...clusters.flatMap(formatAuditAsCsv)].join('\n')}\n`,
    ]);
  else
    report.answer({ clusters }, () =>
      [...(clusters.length > 1 ? [formatFleetTable(clusters)] : []), ...clusters.map(formatAudit)].join(
        '\n\n',
      ),
    );
  const incomplete = clusters.filter(({ unreadable }) => unreadable > 0);
  for (const { cluster, unreadable } of incomplete)
    report.warn(
      `the report of ${cluster} lacks ${formatCountWithNoun(unreadable, 'unreadable object')}. Use a current key, and run \`etcd-kloset check\``,
    );
  refusals.forEach(report.warn);
  return incomplete.length + refusals.length === 0 ? 0 : 1;
};

function formatFleetTable(audits: readonly ClusterAudit[]): string {
  return formatTable(
    ['CLUSTER', 'RPO MET', 'LONGEST GAP', 'TEST RESTORES', 'PROBLEMS'].map((title) => ({ title })),
    audits.map(
      ({ cluster, countedFrom, to, rpo, longestGap, testRestores, incidents, incidentsRecordedSince }) =>
        countedFrom === to
          ? [cluster, 'added later', '-', '-', '-']
          : [
              cluster,
              [
                rpo.metPercent === null ? '' : `${rpo.metPercent}%`,
                formatShares({ suspended: rpo.suspendedSeconds, unknown: rpo.unknownSeconds }),
              ]
                .filter((text) => text !== '')
                .join(', '),
              longestGap === null ? 'unknown' : formatSeconds(longestGap.seconds),
              testRestores.length === 0
                ? 'none'
                : `${testRestores.filter(({ result }) => result === 'passed').length} of ${testRestores.length} passed`,
              incidentsRecordedSince === null ? 'unknown' : String(incidents.length),
            ],
    ),
  );
}

function formatAudit(audit: ClusterAudit): string {
  if (audit.countedFrom === audit.to && audit.access.length === 0)
    return `${audit.cluster} had no backups before ${formatTime(audit.to)}`;
  const { rpo, longestGap, locks } = audit;
  const formatList = (lines: readonly string[], recordedSince: string | null = audit.from): string =>
    [
      ...((recordedSince ?? audit.to) <= audit.countedFrom
        ? []
        : [recordedSince === null ? 'unknown' : `unknown before ${formatTime(recordedSince)}`]),
      // An actor's text must not be able to pose as a further record.
      ...lines.map((line) => line.replaceAll('\n', ' ')),
    ].join('\n') || 'none';
  const rpoText = rpo.objectivesSeconds.map(formatSeconds).join(' and ') || 'not stored';
  const testRestores = audit.testRestores.map(
    ({ time, method, result, recoverySeconds }) =>
      `${formatTime(time)}  ${method}: ${result}${recoverySeconds === null ? '' : `, ${formatSeconds(recoverySeconds)}`}`,
  );
  const incidents = audit.incidents.map(
    ({ since, title, endedAt }) =>
      `${formatTime(since)}  ${title}, ${endedAt === null ? 'no end recorded' : `until ${formatTime(endedAt)}`}`,
  );
  const access = audit.access.map(
    ({ time, actor, action, detail }) => `${formatTime(time)}  ${actor}  ${action}: ${detail}`,
  );
  return [
    `${audit.cluster}, from ${formatTime(audit.countedFrom)} to ${formatTime(audit.to)}`,
    formatFields([
      [
        'RPO',
        `${rpoText}: ${formatShares({ met: rpo.metSeconds, missed: rpo.missedSeconds, suspended: rpo.suspendedSeconds, unknown: rpo.unknownSeconds })}`,
      ],
      [
        'longest gap',
        longestGap === null
          ? 'unknown'
          : `${longestGap.isExact ? '' : 'at most '}${formatSeconds(longestGap.seconds)}, from ${formatTime(longestGap.from)}`,
      ],
      ['locks', formatShares({ locked: locks.lockedSeconds, unknown: locks.unknownSeconds })],
      ['test restores', formatList(testRestores)],
      ['problems', formatList(incidents, audit.incidentsRecordedSince)],
      ['access', formatList(access, audit.accessRecordedSince)],
    ]),
  ].join('\n');
}

function formatShares(secondsByResult: Readonly<Record<string, number>>): string {
  return Object.entries(secondsByResult)
    .flatMap(([result, seconds]) => (seconds === 0 ? [] : `${result} for ${formatSeconds(seconds)}`))
    .join(', ');
}

function formatSeconds(seconds: number): string {
  return formatDuration(1000 * seconds);
}
