import {
  listPrefixChanges,
  type PrefixChanges,
  getRangeEndTime,
  readRestorePoints,
  type RestorePointCatalog,
  type RestorePoints,
} from '@etcd-kloset/catalog';
import { ChangeLogVersions, formatKey, decodeLatin1, listCandidateKeysForName } from '@etcd-kloset/inspect';
import { type Cluster, requireKnownClusterName, selectClusters } from '@etcd-kloset/kloset';
import { getRevisionRange } from '@etcd-kloset/restore';
import { listKubernetesKeyPrefixes } from '@etcd-kloset/snapshot-io';
import { type Action } from '../commands/command.ts';
import { PARTIAL_SUCCESS } from '../commands/exit-codes.ts';
import { type restorePointsOptions } from '../commands/restore-points.ts';
import { allowYoungGenerationGrowth } from '../gc-tuning.ts';
import { formatCount, formatTime, formatCountWithNoun } from '../output/format.ts';
import { formatTable, formatTableWithin } from '../output/table.ts';
import { parsePrefixArgument } from '../store/prefix-argument.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';
import {
  formatTimeline,
  printRevisionLookup,
  printTimeLookup,
  type RestorePointsInvocation,
} from './restore-points-lookup.ts';
import { warnOfTamperedBackups, warnOfUnreadableSnapshots } from './report-unreadable.ts';

type ClusterCatalog = RestorePointCatalog & { readonly cluster: Cluster };

export const printRestorePoints: Action<typeof restorePointsOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const { at, revision } = options;
  if (at !== undefined && revision !== undefined)
    throw new UsageError('--at and --revision exclude each other.', 'Give one of them.');
  const prefix = parsePrefixArgument(invocation);
  allowYoungGenerationGrowth();
  return withStore(invocation, prefix === undefined ? 'read' : 'decrypt', async (store, ring) => {
    const tamperingExitCode = await warnOfTamperedBackups(
      { store, ring, cluster: options.cluster, time: at ?? (revision === undefined ? 'now' : undefined) },
      report,
    );
    await requireKnownClusterName(store, ring, options.cluster);
    const clusterCatalogs: ClusterCatalog[] = [];
    for (const cluster of await selectClusters(store, ring, options.cluster))
      clusterCatalogs.push({ cluster, ...(await readRestorePoints(cluster, signal)) });
    clusterCatalogs.flatMap(({ warnings }) => warnings).forEach(report.warn);
    const shouldListPrefixChanges = at === undefined && revision === undefined && prefix !== undefined;
    // An incomplete snapshot cannot be restored, but it still shows changes.
    const nonEmptyCatalogs = clusterCatalogs
      .filter(
        ({ validSnapshots, intactSnapshots }) =>
          (shouldListPrefixChanges ? validSnapshots : intactSnapshots).length > 0,
      )
      .sort((a, b) => (a.validSnapshots[0]!.cluster < b.validSnapshots[0]!.cluster ? -1 : 1));
    if (nonEmptyCatalogs.length === 0) report.note('there are no restorable snapshots');
    let isComplete = true;
    if (at !== undefined) printTimeLookup(nonEmptyCatalogs, at, invocation);
    else if (revision !== undefined) printRevisionLookup(nonEmptyCatalogs, revision, invocation);
    else if (prefix !== undefined)
      isComplete = await printChangesUnderPrefix(nonEmptyCatalogs, prefix, invocation);
    else
      printRestorableRanges(
        nonEmptyCatalogs.flatMap(({ ranges }) => ranges),
        invocation,
      );
    return (
      warnOfUnreadableSnapshots(
        clusterCatalogs.flatMap(({ unreadable }) => unreadable),
        report,
      ) ||
      tamperingExitCode ||
      (isComplete ? 0 : PARTIAL_SUCCESS)
    );
  });
};

/** @returns whether all of the change log could be read */
async function printChangesUnderPrefix(
  catalogs: readonly ClusterCatalog[],
  prefix: Uint8Array,
  { arguments: [prefixArgument], options, report, signal }: RestorePointsInvocation,
): Promise<boolean> {
  const changesPerPeriod: PrefixChanges[] = [];
  const unreadableSegmentIds: string[] = [];
  for (const { cluster, validSnapshots } of catalogs) {
    const changeLog = await ChangeLogVersions.read(cluster, validSnapshots, signal);
    const kubernetesSnapshot = validSnapshots.findLast(({ kubernetes }) => (kubernetes?.keys ?? 0) > 0);
    const keysOfKubectlName = await listCandidateKeysForName(prefixArgument!, {
      prefixes:
        kubernetesSnapshot === undefined || options.prefix === true
          ? []
          : listKubernetesKeyPrefixes(kubernetesSnapshot),
      loadCustomResources: () => Promise.resolve([]),
    });
    const foldersOfKind = keysOfKubectlName.filter((key) => key.endsWith('/')).map((key) => Buffer.from(key));
    for (const candidatePrefix of [prefix, ...foldersOfKind]) {
      const earlierCount = changesPerPeriod.length;
      for await (const periodChanges of listPrefixChanges(
        { cluster, summaries: validSnapshots, changeLog, signal },
        candidatePrefix,
      ))
        changesPerPeriod.push(periodChanges);
      if (changesPerPeriod.length > earlierCount) break;
    }
    unreadableSegmentIds.push(...changeLog.unreadableSegmentIds);
  }
  for (const id of unreadableSegmentIds)
    report.warn(`changes may be missing, because change-log segment ${id} cannot be read`);
  if (changesPerPeriod.length === 0)
    report.note(`no key under ${formatKey(decodeLatin1(prefix))} was changed`);
  const periodDocuments = changesPerPeriod.map(
    ({ summary, after = null, until: time, largestDeletion, ...counts }) => ({
      cluster: summary.cluster,
      snapshot: summary.id,
      after,
      time,
      ...counts,
      largestDeletion:
        largestDeletion === undefined
          ? null
          : { ...largestDeletion, revisionBefore: largestDeletion.revision - 1 },
    }),
  );
  const formatRows = (): string =>
    formatTable(
      [
        { title: 'CLUSTER' },
        { title: 'AFTER' },
        { title: 'UNTIL' },
        { title: 'FROM REVISION', right: true },
        { title: 'TO REVISION', right: true },
        { title: 'WRITTEN', right: true },
        { title: 'DELETED', right: true },
        { title: 'SNAPSHOT' },
      ],
      changesPerPeriod.map(({ summary, after, until, from, to, written, deleted }) => [
        summary.cluster,
        after === undefined ? '-' : formatTime(after),
        formatTime(until),
        ...[from, to, written, deleted].map(formatCount),
        summary.id,
      ]),
    );
  report.answer(periodDocuments, () =>
    changesPerPeriod.length === 0 ? '' : formatRows() + describeLargestDeletion(changesPerPeriod),
  );
  return unreadableSegmentIds.length === 0;
}

/** Of several equally large deletions, the newest one is most likely the one that the user is looking for. */
function describeLargestDeletion(changes: readonly PrefixChanges[]): string {
  const { largestDeletion, summary } = changes
    .toSorted((a, b) => (a.largestDeletion?.keys ?? 0) - (b.largestDeletion?.keys ?? 0))
    .at(-1)!;
  if (largestDeletion === undefined) return '';
  const { revision, keys: deletedKeyCount } = largestDeletion;
  // Kubernetes deletes one key in each revision, so no deletion is larger than another.
  if (deletedKeyCount === 1 && changes.reduce((sum, { deleted }) => sum + deleted, 0) > 1) {
    const busiest = changes.toSorted((a, b) => a.deleted - b.deleted).at(-1)!;
    return `\n\nThe keys were deleted one at a time. The period with the most deletions has ${formatCount(busiest.deleted)}, and the state before the first of them is snapshot ${busiest.summary.id} with --revision ${busiest.largestDeletion!.revision - 1}.`;
  }
  return `\n\nThe largest deletion removed ${formatCountWithNoun(deletedKeyCount, 'key')} at revision ${formatCount(revision)}. The state just before it is snapshot ${summary.id} with --revision ${revision - 1}.`;
}

function printRestorableRanges(ranges: readonly RestorePoints[], { report }: RestorePointsInvocation): void {
  const formatRows = (): string =>
    formatTableWithin(
      report.tableWidth,
      ['SNAPSHOTS', 'VERIFIED UP TO', 'LAST SNAPSHOT'],
      [
        { title: 'CLUSTER' },
        { title: 'TIMELINE' },
        { title: 'FROM REVISION', right: true },
        { title: 'TO REVISION', right: true },
        { title: 'VERIFIED UP TO', right: true },
        { title: 'BEGINS AFTER' },
        { title: 'ENDS' },
        { title: 'SNAPSHOTS', right: true },
        { title: 'LAST SNAPSHOT' },
      ],
      ranges.map((range) => [
        range.snapshots[0]!.cluster,
        formatTimeline(range.timeline.number, range.isCurrentTimeline),
        formatCount(range.from),
        formatCount(range.to),
        range.verifiedUpTo === undefined ? '-' : formatCount(range.verifiedUpTo),
        range.previous === undefined ? '-' : formatTime(range.previous.time),
        formatTime(getRangeEndTime(range)),
        formatCount(range.snapshots.length),
        range.snapshots.at(-1)!.id,
      ]),
    );
  report.answer(ranges.map(toRangeDocument), () => (ranges.length === 0 ? '' : formatRows()));
}

function toRangeDocument(range: RestorePoints) {
  const {
    from,
    to,
    snapshots,
    previous: snapshotBeforeRange,
    timeline,
    isCurrentTimeline,
    verifiedUpTo = null,
  } = range;
  const lastSnapshot = snapshots.at(-1)!;
  return {
    cluster: lastSnapshot.cluster,
    clusterId: lastSnapshot.etcd.clusterId ?? null,
    timeline: timeline.number,
    currentTimeline: isCurrentTimeline,
    from,
    to,
    verifiedUpTo,
    beginsAfter: snapshotBeforeRange?.time ?? null,
    ends: getRangeEndTime(range),
    snapshots: snapshots.map((summary) => ({
      snapshot: summary.id,
      time: summary.time,
      ...getRevisionRange(summary),
    })),
  };
}
