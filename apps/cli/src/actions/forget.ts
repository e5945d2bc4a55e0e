import { suggestCommand } from '@etcd-kloset/errors';
import {
  withMarkersBufferedIfFull,
  withSharedChangeLogReads,
  findSnapshot,
  type KeyRing,
  requireKnownClusterName,
  type RetentionRules,
  selectClusters,
  type Store,
  type Cluster,
  readPolicy,
} from '@etcd-kloset/kloset';
import { runRetentionTask } from '@etcd-kloset/tasks';
import {
  forgetSnapshot,
  type ForgetPlan,
  planForget,
  unforget,
  requireForgettable,
  reviewHistory,
  VIOLATION_ADVICE,
  type Incident,
  type LostPeriod,
} from '@etcd-kloset/retention';
import { CliError } from '../cli-error.ts';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import type { forgetOptions } from '../commands/forget.ts';
import { formatTime, formatCountWithNoun } from '../output/format.ts';
import { KEEP_REASONS } from '../output/keep-reasons.ts';
import { formatLostPeriodsOfCluster, noteFurtherRemovals } from '../output/retention-preview.ts';
import { formatTable } from '../output/table.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';
import { PROOF_LABELS } from '../output/snapshot-text.ts';
import { type PruneResult, runPrune } from './prune.ts';
import { formatLabels } from './snapshots.ts';
import { parseRetentionRules } from '../store/retention-rules.ts';
import { toPolicyOverrides } from '../store/policy-overrides.ts';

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

/** @returns whether one of the incidents is a violation */
function warnAboutViolations(incidents: readonly Incident[], report: ForgetInvocation['report']): boolean {
  const violations = incidents.filter(({ isViolation }) => isViolation);
  for (const { message } of violations)
    report.warn(
      `the earlier restore points are held until the owner has settled a violation of the policy. ${message} ${VIOLATION_ADVICE}`,
    );
  return violations.length > 0;
}

/** Tells a dry run that only the owner may forget these snapshots. */
function warnAboutProtectedSnapshots(ids: readonly string[], report: ForgetInvocation['report']): void {
  const subject = ids.length === 1 ? ids[0]! : formatCountWithNoun(ids.length, 'snapshot');
  report.warn(`forgetting ${subject} would violate the owner's policy, unless you use the owner key`);
}

async function forgetById(
  { options, sourceOf, arguments: snapshotReferences, report, signal }: ForgetInvocation,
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
    for (const { cluster, id } of foundSnapshots)
      if ((await requireForgettable(cluster, id)).isViolation && options.dryRun === true)
        warnAboutProtectedSnapshots([id], report);
  const lostPeriods: LostPeriod[] = [];
  for (const snapshots of Map.groupBy(foundSnapshots, ({ cluster }) => cluster.id).values()) {
    const { cluster } = snapshots[0]!;
    const namedIds = snapshots.map(({ id }) => id);
    const forgetNamed = async (handle: Cluster): Promise<void> => {
      for (const id of namedIds) await forgetSnapshot(handle, id);
    };
    const preview = isUndo ? undefined : await noteFurtherRemovals(report, cluster, forgetNamed, namedIds);
    lostPeriods.push(...(preview?.lostPeriods ?? []));
    if (options.dryRun === true) continue;
    await (isUndo ? unforget(cluster, namedIds, { signal, onWait: report.note }) : forgetNamed(cluster));
  }
  const ids = foundSnapshots.map(({ id }) => id);
  let isViolated = false;
  for (const cluster of isUndo
    ? []
    : new Map(foundSnapshots.map((each) => [each.cluster.id, each.cluster])).values())
    if (warnAboutViolations((await reviewHistory(cluster)).incidents, report)) isViolated = true;
  const pruneResult = isUndo
    ? undefined
    : await pruneIfRequested({ options, sourceOf }, store, ring, report, signal);
  // --json: with snapshot ids
  report.done(
    {
      dryRun: options.dryRun === true,
      ...(isUndo ? { remembered: ids } : { forgotten: ids }),
      lostPeriods,
      prune: pruneResult?.document ?? null,
    },
    () =>
      [
        `${formatForgetVerb(isUndo, options.dryRun === true)}: ${ids.join(', ')}`,
        ...(options.dryRun === true && pruneResult !== undefined
          ? ['prune would remove the snapshots to be forgotten too. The following figures omit them:']
          : []),
        ...(pruneResult?.lines ?? []),
        ...(pruneResult?.lostPeriodLines ?? []),
      ].join('\n'),
  );
  return isViolated ? 1 : (pruneResult?.exitCode ?? 0);
}

function formatForgetVerb(isUndo: boolean, dryRun: boolean): string {
  const outcomeText = isUndo ? 'no longer forgotten' : 'forgotten';
  return dryRun ? `nothing was changed; these would be ${outcomeText}` : outcomeText;
}

async function forgetByRules(
  { options, sourceOf, report, signal }: ForgetInvocation,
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
      overrides: toPolicyOverrides({ options, sourceOf }),
      labels,
      isFollowedByPrune: options.prune,
      signal,
    };
    plans.push(await planForget(cluster, forgetOptions));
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
  let isViolated = false;
  for (const plan of plans) {
    forgottenIdsByPlan.set(
      plan,
      options.dryRun === true ? [] : await runRetentionTask(plan, report.warn, signal),
    );
    warnAboutPlan(plan, report);
    const overrulesOwner =
      plan.overruledIds.length > 0 && plan.stored.signer === 'owner' && ring.role !== 'owner';
    if (overrulesOwner && options.dryRun === true) warnAboutProtectedSnapshots(plan.overruledIds, report);
    const { incidents } = overrulesOwner ? await reviewHistory(plan.cluster) : plan;
    if (warnAboutViolations(incidents, report)) isViolated = true;
  }
  const pruneResult = await pruneIfRequested({ options, sourceOf }, store, ring, report, signal);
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
        ...(options.dryRun === true ? plans : []).flatMap((plan) =>
          formatLostPeriodsOfCluster(getClusterName(plan), plan.listLostPeriods()),
        ),
        formatSummary(plans, options.dryRun === true),
        ...(pruneResult?.lines ?? []),
      ].join('\n'),
    () => (pruneResult?.lines ?? []).join('\n'),
  );
  return areAllPlansUnobstructed && !isViolated ? (pruneResult?.exitCode ?? 0) : 1;
}

async function pruneIfRequested(
  { options, sourceOf }: Pick<ForgetInvocation, 'options' | 'sourceOf'>,
  store: Store,
  ring: KeyRing,
  report: ForgetInvocation['report'],
  signal: ForgetInvocation['signal'],
): Promise<PruneResult | undefined> {
  if (options.prune !== true) return undefined;
  return runPrune(
    store,
    ring,
    {
      ...options,
      overrides: toPolicyOverrides({ options, sourceOf }),
      skipsPolicyGrace: parseRetentionRules(options) !== undefined,
    },
    report,
    signal,
  );
}

function getClusterName({ decisions, cluster }: ForgetPlan): string {
  return decisions.at(-1)?.snapshot.cluster ?? cluster.id;
}

function warnAboutPlan(plan: ForgetPlan, report: ForgetInvocation['report']): void {
  const { incidents, revivedIds, unreadable } = plan;
  const name = getClusterName(plan);
  for (const id of unreadable)
    report.warn(`snapshot ${id} cannot be read, so it is kept. See \`etcd-kloset check\``);
  if (revivedIds.length > 0)
    report.note(
      `the policy of ${name} needs ${formatCountWithNoun(revivedIds.length, 'forgotten snapshot')} again`,
    );
  for (const { id, message, isSilenced, needsOwner } of incidents.filter(({ isViolation }) => !isViolation)) {
    const advice = `run \`${suggestCommand('confirm', [id], { cluster: name })}\`${needsOwner ? ' with the owner key' : ''}`;
    const sentence = `the earlier restore points of ${name} are held: ${message}. If you need nothing more from them, ${advice}`;
    if (isSilenced) report.note(sentence);
    else report.warn(sentence);
  }
}

function toForgetPlanDocument(plan: ForgetPlan, forgotten: readonly string[]) {
  const { anomaly, unreadable, decisions } = plan;
  return {
    cluster: getClusterName(plan),
    stopped: anomaly ?? null,
    forgotten,
    unreadable,
    lostPeriods: plan.listLostPeriods(),
    snapshots: decisions.map(({ snapshot, keep, reasons }) => ({
      snapshot: snapshot.id,
      time: snapshot.time,
      proof: snapshot.proof,
      keep,
      reasons,
    })),
  };
}

function formatDecisions(plans: readonly ForgetPlan[]): string {
  const rows = plans.flatMap(({ decisions }) =>
    decisions.map(({ snapshot: { id, cluster, time, proof }, keep, reasons }) => [
      id,
      cluster,
      formatTime(time),
      PROOF_LABELS[proof],
      keep ? 'keep' : 'forget',
      keep ? reasons.map((reason) => KEEP_REASONS[reason]).join(', ') : 'no rule keeps it',
    ]),
  );
  if (rows.length === 0) return 'there are no snapshots';
  const tableColumns = ['SNAPSHOT', 'CLUSTER', 'TIME', 'PROOF', 'ACTION', 'REASON'].map((title) => ({
    title,
  }));
  return formatTable(tableColumns, rows);
}

function formatSummary(plans: readonly ForgetPlan[], dryRun: boolean): string {
  const isKeptFlags = plans.flatMap(({ decisions }) => decisions.map(({ keep }) => keep));
  const forgottenCount = isKeptFlags.filter((keep) => !keep).length;
  const keptText = formatCountWithNoun(isKeptFlags.length - forgottenCount, 'snapshot');
  return dryRun
    ? `would keep ${keptText} and forget ${forgottenCount}; nothing was changed`
    : `kept ${keptText}, forgot ${forgottenCount}`;
}
