import {
  type ListedSnapshot,
  listSnapshots,
  requireKnownClusterName,
  selectClusters,
} from '@etcd-kloset/kloset';
import { type Action } from '../commands/command.ts';
import { type snapshotsOptions } from '../commands/snapshots.ts';
import { allowYoungGenerationGrowth } from '../gc-tuning.ts';
import { toSnapshotDocument } from '../output/snapshot-json.ts';
import { formatBytes, formatCount, formatTime } from '../output/format.ts';
import { formatTableWithin } from '../output/table.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';
import { printStoreSizes } from './stats.ts';
import { warnOfTamperedBackups, warnOfUnreadableSnapshots } from './report-unreadable.ts';
import { PROOF_LABELS } from '../output/snapshot-text.ts';
import { buildRevokedKeyFinding } from '@etcd-kloset/health';

export const printSnapshotList: Action<typeof snapshotsOptions> = async (invocation) => {
  const { options, report } = invocation;
  if (options.sizes === true) {
    if (options.label.length === 0 && options.forgotten !== true) return printStoreSizes(invocation);
    throw new UsageError(
      '--sizes counts all snapshots of a cluster, and cannot be combined with --label or --forgotten.',
    );
  }
  allowYoungGenerationGrowth();
  const {
    listed: listedSnapshots,
    unreadable,
    tamperingExitCode,
  } = await withStore(invocation, 'read', async (store, ring) => {
    const tamperingExitCode = await warnOfTamperedBackups(
      { store, ring, cluster: options.cluster, includesChangeLog: false },
      report,
    );
    await requireKnownClusterName(store, ring, options.cluster);
    const clusters = await selectClusters(store, ring, options.cluster);
    const list = await listSnapshots(clusters, options.forgotten === true ? 'forgotten' : 'kept');
    return { listed: list.snapshots, unreadable: list.unreadable, tamperingExitCode };
  });
  const matchingSnapshots = listedSnapshots.filter(({ summary: { labels } }) =>
    options.label.every(([key, value]) => labels[key] === value),
  );
  const revokedKeySnapshots = matchingSnapshots
    .filter((each) => each.late === 'after')
    .map(({ summary }) => summary);
  for (const [cluster, clusterSnapshots] of Map.groupBy(revokedKeySnapshots, (summary) => summary.cluster)) {
    const ids = clusterSnapshots.map(({ id }) => id);
    const { cause, remedy } = buildRevokedKeyFinding(ids);
    report.warn(`${cluster}: ${cause} ${remedy}`);
  }
  if (matchingSnapshots.length === 0) {
    const labelFilterSuffix =
      options.label.length === 0 ? '' : ` with ${formatLabels(Object.fromEntries(options.label))}`;
    report.note(
      `there are no ${options.forgotten === true ? 'forgotten ' : ''}snapshots${labelFilterSuffix}`,
    );
  }
  report.answer(
    matchingSnapshots.map((each) => ({
      ...toSnapshotDocument(each.summary),
      endedKeys: each.late === 'after',
      pinned: each.isPinned,
      incomplete: each.isIncomplete,
    })),
    () => (matchingSnapshots.length === 0 ? '' : formatSnapshotTable(matchingSnapshots, report.tableWidth)),
  );
  return warnOfUnreadableSnapshots(unreadable, report) || tamperingExitCode;
};

function formatSnapshotTable(snapshots: readonly ListedSnapshot[], width: number | undefined): string {
  const hasLabels = snapshots.some(({ summary: { labels } }) => Object.keys(labels).length > 0);
  const hasSnapshotFlags = snapshots.some((each) => formatSnapshotFlags(each) !== '');
  return formatTableWithin(
    width,
    ['NEW', 'ROWS', 'ADDED', 'SIZE'],
    [
      { title: 'SNAPSHOT' },
      { title: 'CLUSTER' },
      { title: 'TIME' },
      { title: 'REVISION', right: true },
      { title: 'ROWS', right: true },
      { title: 'NEW', right: true },
      { title: 'SIZE', right: true },
      { title: 'ADDED', right: true },
      { title: 'PROOF' },
      ...(hasSnapshotFlags ? [{ title: 'STATE' }] : []),
      ...(hasLabels ? [{ title: 'LABELS' }] : []),
    ],
    snapshots.map((snapshot) => {
      const { summary } = snapshot;
      return [
        summary.id,
        summary.cluster,
        formatTime(summary.time),
        formatCount(summary.revision),
        formatCount(summary.rows.total),
        formatCount(summary.rows.new),
        formatBytes(summary.stream.bytes),
        formatBytes(summary.bytes.added),
        PROOF_LABELS[summary.proof],
        ...(hasSnapshotFlags ? [formatSnapshotFlags(snapshot)] : []),
        ...(hasLabels ? [formatLabels(summary.labels)] : []),
      ];
    }),
  );
}

function formatSnapshotFlags({ summary, isPinned, isIncomplete }: ListedSnapshot): string {
  return [
    ...(isPinned ? ['pinned'] : []),
    ...(isIncomplete ? ['incomplete'] : []),
    ...(summary.lastUnambiguousId === undefined ? [] : ['lacks earlier data']),
  ].join(', ');
}

export function formatLabels(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(' ');
}
