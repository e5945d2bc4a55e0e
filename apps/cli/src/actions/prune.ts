import {
  type KeyRing,
  listClusters,
  type PrunedCluster,
  requireKnownClusterName,
  type Store,
  type DeferredDeletions,
  type PolicyOverrides,
} from '@etcd-kloset/kloset';
import { type LostPeriod } from '@etcd-kloset/retention';
import { runPruneTask } from '@etcd-kloset/tasks';
import type { Action, ExitCode } from '../commands/command.ts';
import type { pruneOptions } from '../commands/forget.ts';
import { formatBytes, formatTime, formatCountWithNoun } from '../output/format.ts';
import { formatPruneReasons } from '../output/keep-reasons.ts';
import { type Report } from '../output/report.ts';
import { formatLostPeriodsOfCluster } from '../output/retention-preview.ts';
import { findOverruledWindows, requireConsentToOverrule } from '../store/overrule-policy.ts';
import { withStore } from '../store/with-store.ts';
import { toPolicyOverrides } from '../store/policy-overrides.ts';

export const prune: Action<typeof pruneOptions> = async (invocation) => {
  const { options, report } = invocation;
  return withStore(invocation, 'keep', async (store, ring) => {
    await requireKnownClusterName(store, ring, options.cluster);
    await requireConsentToOverrule(invocation, await findOverruledWindows(store, ring, options));
    const { document, lines, lostPeriodLines, exitCode } = await runPrune(
      store,
      ring,
      { ...options, overrides: toPolicyOverrides(invocation) },
      report,
      invocation.signal,
    );
    report.answer(document, () => [...lines, ...lostPeriodLines].join('\n'));
    return exitCode;
  });
};

export type PruneResult = Awaited<ReturnType<typeof runPrune>>;

/** Runs the prune and formats its result. Both `prune` and `forget --prune` use this. */
export async function runPrune(
  store: Store,
  ring: KeyRing,
  {
    cluster,
    dryRun,
    overrides,
  }: {
    readonly cluster: string | undefined;
    readonly dryRun: boolean | undefined;
    readonly overrides: PolicyOverrides;
  },
  report: Report,
  signal?: AbortSignal,
) {
  const lostPeriodsByClusterId = new Map<string, readonly LostPeriod[]>();
  const { clusters } = await runPruneTask(
    store,
    ring,
    {
      cluster,
      dryRun,
      overrides,
      signal,
      onLostPeriods: (id, periods) => lostPeriodsByClusterId.set(id, periods),
    },
    report.warn,
  );
  const namedClusters = await listClusters(store, ring);
  const clusterNamesById = new Map(namedClusters.map((each) => [each.cluster.id, each.name]));
  const getClusterName = ({ cluster: id }: PrunedCluster): string => clusterNamesById.get(id) ?? id;
  const getLostPeriods = ({ cluster: id }: PrunedCluster): readonly LostPeriod[] =>
    lostPeriodsByClusterId.get(id) ?? [];
  for (const prunedCluster of clusters) {
    for (const warning of prunedCluster.warnings)
      if (warning !== prunedCluster.stopped?.message) report.warn(warning);
    if (prunedCluster.stopped === undefined) continue;
    const { message, advice } = prunedCluster.stopped;
    report.warn(
      `${getClusterName(prunedCluster)} could not be pruned completely: ${message}. ${advice ?? ''}`.trim(),
    );
  }
  return {
    document: {
      dryRun: dryRun === true,
      clusters: clusters.map((each) => ({
        ...toPrunedDocument(each, getClusterName(each)),
        lostPeriods: getLostPeriods(each),
      })),
    },
    lines: clusters.flatMap((each) => formatClusterPruneResult(each, getClusterName(each), dryRun === true)),
    lostPeriodLines: (dryRun === true ? clusters : []).flatMap((each) =>
      formatLostPeriodsOfCluster(getClusterName(each), getLostPeriods(each)),
    ),
    exitCode: (clusters.some(({ stopped: stopError }) => stopError !== undefined)
      ? 1
      : 0) satisfies ExitCode as ExitCode,
  };
}

function toPrunedDocument(
  {
    removed: removedSnapshotIds,
    kept: keptForgottenSnapshots,
    followed: changeLogObjectCount,
    freed: freedObjectTotals,
    waiting: deferredDeletions,
    stopped: stopError,
    warnings,
  }: PrunedCluster,
  cluster: string,
) {
  return {
    cluster,
    removed: removedSnapshotIds,
    kept: keptForgottenSnapshots,
    followed: changeLogObjectCount,
    freed: freedObjectTotals,
    waiting: deferredDeletions.map(({ from: deletableFrom, ...each }) => ({
      ...each,
      from: deletableFrom?.toISOString() ?? null,
    })),
    stopped: stopError === undefined ? null : { code: stopError.code, message: stopError.message },
    warnings,
  };
}

const DEFERRAL_REASONS: Readonly<Record<DeferredDeletions['why'], string>> = {
  grace: 'until they have been unused for 48 hours',
  locked: 'until their lock expires (`locks extend` without a maintenance key also extends these locks)',
  'minimum-storage': 'until the minimum storage duration of their storage class ends',
};

function formatClusterPruneResult(
  {
    removed: removedSnapshotIds,
    kept: keptForgottenSnapshots,
    followed: changeLogObjectCount,
    freed: freedObjectTotals,
    waiting: deferredDeletions,
  }: PrunedCluster,
  name: string,
  dryRun: boolean,
): string[] {
  const dryRunPrefix = dryRun ? 'would be ' : '';
  return [
    `${name}: ${formatCountWithNoun(removedSnapshotIds.length, 'snapshot')} ${dryRunPrefix}removed, ${formatCountWithNoun(freedObjectTotals.objects, 'object')} (${formatBytes(freedObjectTotals.bytes)}) ${dryRunPrefix}freed`,
    ...(changeLogObjectCount === 0
      ? []
      : [`  including ${formatCountWithNoun(changeLogObjectCount, 'change-log object')}`]),
    ...deferredDeletions.map(
      ({ why: deferralReason, objects: objectCount, bytes, from: deletableFrom }) =>
        `  ${formatCountWithNoun(objectCount, 'object')} (${formatBytes(bytes)}) kept ${DEFERRAL_REASONS[deferralReason]}` +
        (deletableFrom === undefined ? '' : `; deletable from ${formatTime(deletableFrom.toISOString())}`),
    ),
    ...Array.from(
      Map.groupBy(keptForgottenSnapshots, ({ reasons }) => formatPruneReasons(reasons)),
      ([reasons, kept]) =>
        `  ${kept.length === 1 ? `${kept[0]!.snapshot} is` : `${kept.length} snapshots are`} forgotten but not deleted: ${reasons}`,
    ),
  ];
}
