import { unpinSnapshot } from '@etcd-kloset/kloset';
import type { Action, ExitCode } from '../commands/command.ts';
import type { pinOptions } from '../commands/forget.ts';
import { formatTime } from '../output/format.ts';
import { noteFurtherRemovals } from '../output/retention-preview.ts';
import { findNamedSnapshot } from '@etcd-kloset/catalog';
import { pinSnapshot } from '@etcd-kloset/retention';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';

export const pin: Action<typeof pinOptions> = async (invocation) => {
  const { options, arguments: positional, report, signal } = invocation;
  if (options.undo === true) {
    if (options.until === undefined) return unpin(invocation);
    throw new UsageError('--undo and --until exclude each other.');
  }
  const [reference] = positional as [string];
  return withStore<ExitCode>(invocation, 'keep', async (store, ring) => {
    const { cluster, id } = await findNamedSnapshot(store, ring, reference, options.cluster);
    const lastExpiry = await pinSnapshot(cluster, id, { until: options.until, signal, onWait: report.note });
    const pinnedUntil = lastExpiry?.toISOString();
    if (pinnedUntil !== options.until?.toISOString())
      report.warn('the snapshot also has a longer pin, which only the owner key can shorten');
    report.done({ pinned: id, until: pinnedUntil ?? null }, () =>
      pinnedUntil === undefined ? `pinned ${id}` : `pinned ${id} until ${formatTime(pinnedUntil)}`,
    );
    return 0;
  });
};

const unpin: Action<typeof pinOptions> = async (invocation) => {
  const { options, arguments: positional, report } = invocation;
  const [reference] = positional as [string];
  return withStore<ExitCode>(invocation, 'keep', async (store, ring) => {
    ring.maintenancePrivateKey(ring.epoch);
    const { cluster, id } = await findNamedSnapshot(store, ring, reference, options.cluster);
    await noteFurtherRemovals(report, cluster, (simulated) => unpinSnapshot(simulated, id));
    await unpinSnapshot(cluster, id);
    // --json: with --undo
    report.done({ unpinned: id }, () => `unpinned ${id}: the retention rules apply to it again`);
    return 0;
  });
};
