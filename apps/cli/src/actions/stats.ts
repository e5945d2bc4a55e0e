import { requireKnownClusterName } from '@etcd-kloset/kloset';
import { measureStoreSizes, type Sizes } from '@etcd-kloset/inspect';
import { type Action } from '../commands/command.ts';
import { type snapshotsOptions } from '../commands/snapshots.ts';
import { formatBytes, formatCount, formatRatio } from '../output/format.ts';
import { formatTable } from '../output/table.ts';
import { withStore } from '../store/with-store.ts';
import { warnOfUnreadableSnapshots } from './report-unreadable.ts';

export const printStoreSizes: Action<typeof snapshotsOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const { clusters, total, unreadable } = await withStore(invocation, 'read', async (store, ring) => {
    await requireKnownClusterName(store, ring, options.cluster);
    return measureStoreSizes(store, ring, { cluster: options.cluster, signal });
  });
  // --json: with --sizes
  report.answer(
    {
      clusters: clusters.map(({ cluster, ...sizes }) => ({ cluster, ...toSizesDocument(sizes) })),
      total: toSizesDocument(total),
    },
    () =>
      formatTable(
        [
          { title: 'CLUSTER' },
          { title: 'SNAPSHOTS', right: true },
          { title: 'DATABASES', right: true },
          { title: 'STORED', right: true },
          { title: 'RATIO', right: true },
          { title: 'OBJECTS', right: true },
        ],
        [
          ...clusters.map(({ cluster, ...sizes }) => [cluster, ...formatSizeCells(sizes)]),
          ['total', ...formatSizeCells(total)],
        ],
      ),
  );
  return warnOfUnreadableSnapshots(unreadable, report);
};

function toSizesDocument({ snapshots, streamed: streamedBytes, kept: storedBytes, objects }: Sizes) {
  return {
    snapshots,
    bytes: { streamed: streamedBytes, kept: storedBytes },
    ratio: storedBytes === 0 ? null : streamedBytes / storedBytes,
    objects,
  };
}

function formatSizeCells({
  snapshots,
  streamed: streamedBytes,
  kept: storedBytes,
  objects,
}: Sizes): string[] {
  return [
    formatCount(snapshots),
    formatBytes(streamedBytes),
    formatBytes(storedBytes),
    formatRatio(storedBytes, streamedBytes),
    formatCount(objects),
  ];
}
