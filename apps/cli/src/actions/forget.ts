import {
  acceptSnapshotAnomalies,
  withMarkersBufferedIfFull,
  withSharedChangeLogReads,
  findSnapshot,
  forgetSnapshot,
  type ForgetPlan,
  type KeepReason,
  type KeyRing,
  planForget,
  unforget,
  requireKnownClusterName,
  requireForgettable,
  type RetentionRules,
  selectClusters,
  type Store,
  type Cluster,
  readPolicy,
  reviewHistory,
  VIOLATION_ADVICE,
} from '@etcd-kloset/kloset';
import { runRetentionTask } from '@etcd-kloset/tasks';
import { CliError } from '../cli-error.ts';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import type { forgetOptions } from '../commands/forget.ts';
import { formatTime, formatCountWithNoun } from '../output/format.ts';
import { formatTable } from '../output/table.ts';
import { toRoutineDeletions } from '../store/routine-deletions.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';
import { PROOF_LABELS } from '../output/snapshot-text.ts';
import { type PruneDocument, runPrune } from './prune.ts';
import { formatLabels } from './snapshots.ts';
import { parseRetentionRules } from '../store/retention-rules.ts';

type ForgetInvocation = Invocation<typeof forgetOptions>;

export const forget: Action<typeof forgetOptions> = async (invocation) => {
  const { options, arguments: snapshotReferences } = invocation;
  const rules = parseRetentionRules(options);
  if (snapshotReferences.length > 0 && rules !== undefined) {
    throw new UsageError('Snapshot ids and --keep options exclude each other.', 'Give either ids or rules.');
  }
  if (snapshotReferences.length === 0 && options.undo === true)
    throw new UsageError(
      '--undo needs the ids of the snapshots.',
      'See `etcd-kloset snapshots --forgotten`.',
    );
  return withStore<ExitCode>(invocation, 'keep', async (openedStore, ring) => {
    const store =
      options.prune === true ? withMarkersBufferedIfFull(withSharedChangeLogReads(openedStore)) : openedStore;
    // Fails early with a writer key.
    ring.maintenancePrivateKey(ring.epoch);
    await requireKnownClusterName(store, ring, options.cluster);
    return snapshotReferences.length > 0
      ? forgetById(invocation, store, ring)
      : forgetByRules(invocation, store, ring, rules);
  });
};

async function requireStoredPolicy(clusters: readonly Cluster[]): Promise<void> {
  for (const cluster of clusters) if ((await readPolicy(cluster)).policy !== undefined) return;
  throw new UsageError(
    'No rule says which snapshots to keep.',
    'Give a retention rule, such as --keep-daily 14, or store one with `etcd-kloset policy set`.',
  );
}

/** @returns whether one of the clusters has an open violation */
async function warnAboutViolations(
  clusters: readonly Cluster[],
  report: ForgetInvocation['report'],
): Promise<boolean> {
  let isViolated = false;
  for (const cluster of new Map(clusters.map((each) => [each.id, each])).values())
    for (const { message } of (await reviewHistory(cluster)).violations) {
      report.warn(
        `nothing is deleted until the owner has settled a violation of the policy. ${message} ${VIOLATION_ADVICE}`,
      );
      isViolated = true;
    }
  return isViolated;
}

/** Tells a dry run which of the snapshots only the owner may forget. */
async function warnAboutProtectedSnapshots(
  cluster: Cluster,
  ids: readonly string[],
  report: ForgetInvocation['report'],
): Promise<void> {
  if (cluster.ring.role === 'owner' || ids.length === 0) return;
  const { protectedIds } = await reviewHistory(cluster);
  const keptIds = ids.filter((id) => protectedIds.has(id));
  if (keptIds.length === 0) return;
  const subject = keptIds.length === 1 ? keptIds[0]! : formatCountWithNoun(keptIds.length, 'snapshot');
  report.warn(`forgetting ${subject} would violate the owner's policy, unless you use the owner key`);
}

async function forgetById(
  { options, arguments: snapshotReferences, report, signal }: ForgetInvocation,
  store: Store,
  ring: KeyRing,
): Promise<ExitCode> {
  const foundSnapshots = [];
  for (const reference of snapshotReferences)
    foundSnapshots.push(await findSnapshot(store, ring, reference, options.cluster));
  const isUndo = options.undo === true;
  // Several snapshots are validated first, so that all are forgotten or none. Forgetting a single one
  // validates it anyway.
  const shouldValidateFirst = !isUndo && (options.dryRun === true || foundSnapshots.length > 1);
  if (shouldValidateFirst)
    for (const { cluster, id } of foundSnapshots) await requireForgettable(cluster, id);
  if (!isUndo && options.dryRun === true)
    for (const { cluster, id } of foundSnapshots) await warnAboutProtectedSnapshots(cluster, [id], report);
  const snapshotsByCluster = Map.groupBy(
    options.dryRun === true ? [] : foundSnapshots,
    ({ cluster }) => cluster.id,
  );
  for (const snapshots of snapshotsByCluster.values()) {
    const { cluster } = snapshots[0]!;
    if (isUndo)
      await unforget(
        cluster,
        snapshots.map(({ id }) => id),
        { signal, onWait: report.note },
      );
    else for (const { id } of snapshots) await forgetSnapshot(cluster, id);
  }
  const ids = foundSnapshots.map(({ id }) => id);
  const isViolated =
    !isUndo &&
    (await warnAboutViolations(
      foundSnapshots.map(({ cluster }) => cluster),
      report,
    ));
  const pruneResult = isUndo ? undefined : await pruneIfRequested(options, store, ring, report, signal);
  // --json: with snapshot ids
  report.done(
    {
      dryRun: options.dryRun === true,
      ...(isUndo ? { remembered: ids } : { forgotten: ids }),
      prune: pruneResult?.document ?? null,
    },
    () =>
      [
        `${formatForgetVerb(isUndo, options.dryRun === true)}: ${ids.join(', ')}`,
        ...(options.dryRun === true && pruneResult !== undefined
          ? ['prune would remove the snapshots to be forgotten too. The following figures omit them:']
          : []),
        ...(pruneResult?.lines ?? []),
      ].join('\n'),
  );
  return isViolated ? 1 : (pruneResult?.exitCode ?? 0);
}

function formatForgetVerb(isUndo: boolean, dryRun: boolean): string {
  const outcomeText = isUndo ? 'no longer forgotten' : 'forgotten';
  return dryRun ? `nothing was changed; these would be ${outcomeText}` : outcomeText;
}

async function forgetByRules(
  { options, report, signal }: ForgetInvocation,
  store: Store,
  ring: KeyRing,
  rules: RetentionRules | undefined,
): Promise<ExitCode> {
  const labels = Object.fromEntries(options.label);
  const plans: ForgetPlan[] = [];
  const clusters = await selectClusters(store, ring, options.cluster);
  if (rules === undefined) await requireStoredPolicy(clusters);
  for (const cluster of clusters) {
    const forgetOptions = {
      rules,
      every: options.backupInterval,
      labels,
      signal,
      routineKeys: toRoutineDeletions(options),
    };
    const initialPlan = await planForget(cluster, forgetOptions);
    if (initialPlan.anomaly === undefined || options.accept !== true) {
      plans.push(initialPlan);
      continue;
    }
    const history = { ...initialPlan.current!, every: options.backupInterval ?? initialPlan.current!.every };
    if (options.dryRun !== true) await acceptSnapshotAnomalies(cluster, history, new Date());
    plans.push(await planForget(cluster, { ...forgetOptions, assumeAccepted: history }));
  }
  const areAllPlansUnobstructed = plans.every(
    ({ anomaly, unreadable }) => anomaly === undefined && unreadable.length === 0,
  );
  if (
    options.label.length > 0 &&
    areAllPlansUnobstructed &&
    plans.every(({ decisions }) => decisions.length === 0)
  )
    throw new CliError('forget.no-match', `no snapshot has the labels ${formatLabels(labels)}`, {
      advice: '`etcd-kloset snapshots` shows the labels.',
    });
  const forgottenIdsByPlan = new Map<ForgetPlan, readonly string[]>();
  for (const plan of plans) {
    forgottenIdsByPlan.set(
      plan,
      options.dryRun === true ? [] : await runRetentionTask(plan, report.warn, signal),
    );
    warnAboutPlan(plan, report);
    if (options.dryRun === true && plan.anomaly === undefined) {
      const ids = plan.decisions.filter(({ keep }) => !keep).map(({ snapshot }) => snapshot.id);
      await warnAboutProtectedSnapshots(plan.cluster, ids, report);
    }
  }
  const plansAgainstPolicy = plans.filter(
    ({ review, decisions }) =>
      review.isSuspended ||
      decisions.some(({ snapshot, keep }) => !keep && review.protectedIds.has(snapshot.id)),
  );
  const isViolated = await warnAboutViolations(
    plansAgainstPolicy.map(({ cluster }) => cluster),
    report,
  );
  const pruneResult = await pruneIfRequested(options, store, ring, report, signal);
  // --json: with --keep options
  report.answer(
    {
      dryRun: options.dryRun === true,
      clusters: plans.map((plan) => toForgetPlanDocument(plan, forgottenIdsByPlan.get(plan)!)),
      prune: pruneResult?.document ?? null,
    },
    () =>
      [
        formatDecisions(plans),
        formatSummary(plans, options.dryRun === true),
        ...(pruneResult?.lines ?? []),
      ].join('\n'),
    () => (pruneResult?.lines ?? []).join('\n'),
  );
  return areAllPlansUnobstructed && !isViolated ? (pruneResult?.exitCode ?? 0) : 1;
}

async function pruneIfRequested(
  { prune, ...options }: ForgetInvocation['options'],
  store: Store,
  ring: KeyRing,
  report: ForgetInvocation['report'],
  signal: ForgetInvocation['signal'],
): Promise<{ document: PruneDocument; lines: readonly string[]; exitCode: ExitCode } | undefined> {
  if (prune !== true) return undefined;
  return runPrune(store, ring, options, report, signal);
}

function getClusterName({ decisions, cluster }: ForgetPlan): string {
  return decisions.at(-1)?.snapshot.cluster ?? cluster.id;
}

function warnAboutPlan(plan: ForgetPlan, report: ForgetInvocation['report']): void {
  const { anomaly, unreadable } = plan;
  for (const id of unreadable)
    report.warn(`snapshot ${id} cannot be read, so it is kept. See \`etcd-kloset check\``);
  if (anomaly === undefined) return;
  report.warn(
    `no snapshot of ${getClusterName(plan)} is forgotten: ${anomaly.message}. Review these snapshots; if they are as expected, run this command again with --accept`,
  );
}

function toForgetPlanDocument(plan: ForgetPlan, forgotten: readonly string[]) {
  const { anomaly, unreadable, decisions } = plan;
  return {
    cluster: getClusterName(plan),
    stopped: anomaly ?? null,
    forgotten,
    unreadable,
    snapshots: decisions.map(({ snapshot, keep, reasons }) => ({
      snapshot: snapshot.id,
      time: snapshot.time,
      proof: snapshot.proof,
      keep,
      reasons,
    })),
  };
}

const REASONS: Readonly<Record<KeepReason, string>> = {
  last: 'last',
  within: 'within --keep-within',
  hourly: 'hourly',
  daily: 'daily',
  weekly: 'weekly',
  monthly: 'monthly',
  yearly: 'yearly',
  'close-together': 'unscheduled',
  newest: 'newest',
  'newest-proven': 'newest verified',
  pinned: 'pinned',
  'not-copied': 'not copied yet',
  followed: 'base of the change log',
  'host-files': 'newest host files',
  'ended-keys': 'made with a replaced key',
  policy: "the owner's policy",
  unreadable: 'unreadable',
};

function formatDecisions(plans: readonly ForgetPlan[]): string {
  const rows = plans.flatMap(({ decisions, anomaly }) =>
    decisions.map(({ snapshot: { id, cluster, time, proof }, keep, reasons }) => [
      id,
      cluster,
      formatTime(time),
      PROOF_LABELS[proof],
      keep || anomaly !== undefined ? 'keep' : 'forget',
      keep
        ? reasons.map((reason) => REASONS[reason]).join(', ')
        : anomaly === undefined
          ? 'no rule keeps it'
          : 'stopped by a safety check',
    ]),
  );
  if (rows.length === 0) return 'there are no snapshots';
  const tableColumns = ['SNAPSHOT', 'CLUSTER', 'TIME', 'PROOF', 'ACTION', 'REASON'].map((title) => ({
    title,
  }));
  return formatTable(tableColumns, rows);
}

function formatSummary(plans: readonly ForgetPlan[], dryRun: boolean): string {
  const isKeptFlags = plans.flatMap(({ decisions, anomaly }) =>
    decisions.map(({ keep }) => keep || anomaly !== undefined),
  );
  const forgottenCount = isKeptFlags.filter((keep) => !keep).length;
  const keptText = formatCountWithNoun(isKeptFlags.length - forgottenCount, 'snapshot');
  return dryRun
    ? `would keep ${keptText} and forget ${forgottenCount}; nothing was changed`
    : `kept ${keptText}, forgot ${forgottenCount}`;
}
