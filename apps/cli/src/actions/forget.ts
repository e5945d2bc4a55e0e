import { suggestCommand, isKlosetError } from '@etcd-kloset/errors';
import {
  withMarkersBufferedIfFull,
  withSharedChangeLogReads,
  findSnapshot,
  type KeyRing,
  mapReadableClusters,
  requireKnownClusterName,
  type RetentionRules,
  selectClusters,
  type Store,
  type Cluster,
  readClusterName,
  readPolicy,
} from '@etcd-kloset/kloset';
import { runRetentionTask } from '@etcd-kloset/tasks';
import {
  forgetSnapshot,
  type ForgetPlan,
  listUndoableSnapshots,
  planForget,
  unforget,
  requireForgettable,
  reviewHistory,
  VIOLATION_ADVICE,
  type Incident,
  type LostPeriod,
} from '@etcd-kloset/retention';
import { CliError, withAdvice } from '../cli-error.ts';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import { forgetOptions, retentionOptions, pinOptions } from '../commands/forget.ts';
import { type Options } from '../options/option.ts';
import { copyCommandLineOptionsExcept } from '../options/typed-options.ts';
import { formatTime, formatCountWithNoun } from '../output/format.ts';
import { KEEP_REASONS } from '../output/keep-reasons.ts';
import { formatLostPeriodsOfCluster, noteFurtherRemovals } from '../output/retention-preview.ts';
import { formatShellCommand } from '../output/shell-command.ts';
import { formatTable } from '../output/table.ts';
import { findOneCluster } from '../store/named-clusters.ts';
import {
  describeOverruledSnapshots,
  findOverruledWindows,
  type Overruling,
  requireConsentToOverrule,
} from '../store/overrule-policy.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';
import { PROGRAM } from '../version.ts';
import { PROOF_LABELS } from '../output/snapshot-text.ts';
import { type PruneResult, runPrune } from './prune.ts';
import { formatLabels } from './snapshots.ts';
import { parseRetentionRules } from '../store/retention-rules.ts';
import { toPolicyOverrides } from '../store/policy-overrides.ts';
import { formatCommand } from '../offered-command.ts';

type ForgetInvocation = Invocation<typeof forgetOptions>;

export const forget: Action<typeof forgetOptions> = async (invocation) => {
  const { options, arguments: snapshotReferences } = invocation;
  const rules = parseRetentionRules(options);
  if (snapshotReferences.length > 0 && rules !== undefined) {
    throw new UsageError('Snapshot ids and --keep options exclude each other.', 'Give either ids or rules.');
  }
  const undoesAll = snapshotReferences.length === 0 && options.undo === true;
  if (undoesAll && (rules !== undefined || options.cluster === undefined))
    throw new UsageError(
      '--undo needs the ids of the snapshots, or only --cluster.',
      'See `etcd-kloset snapshots --forgotten`.',
    );
  return withStore<ExitCode>(invocation, 'keep', async (openedStore, ring) => {
    const store =
      options.prune === true ? withMarkersBufferedIfFull(withSharedChangeLogReads(openedStore)) : openedStore;
    // Fails early with a writer key.
    ring.maintenancePrivateKey(ring.epoch);
    await requireKnownClusterName(store, ring, options.cluster);
    return snapshotReferences.length > 0 || undoesAll
      ? forgetById(invocation, store, ring)
      : forgetByRules(invocation, store, ring, rules);
  });
};

async function requireStoredPolicy(clusters: readonly Cluster[]): Promise<void> {
  const hasPolicy = async (cluster: Cluster): Promise<boolean> =>
    (await readPolicy(cluster)).policy !== undefined;
  if ((await mapReadableClusters(clusters, hasPolicy, () => true)).includes(true)) return;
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

/** Without ids, `--undo` means the snapshots that prune keeps because they were forgotten against the policy. */
async function findNamedSnapshots(
  { options, arguments: references }: ForgetInvocation,
  store: Store,
  ring: KeyRing,
): Promise<{ cluster: Cluster; id: string }[]> {
  if (references.length === 0) {
    const { cluster } = await findOneCluster(store, ring, options.cluster);
    return (await listUndoableSnapshots(cluster)).map((id) => ({ cluster, id }));
  }
  const snapshots = [];
  for (const reference of references)
    snapshots.push(await findSnapshot(store, ring, reference, options.cluster));
  return snapshots;
}

/** Validates all snapshots first, so that all are forgotten or none. */
async function previewForgetting(
  { options, words, report }: ForgetInvocation,
  cluster: Cluster,
  ids: readonly string[],
): Promise<{ overrulings: Overruling[]; lostPeriods: readonly LostPeriod[] }> {
  const overruledIds: string[] = [];
  let isViolation = false;
  for (const id of ids) {
    const effect = await requireForgettable(cluster, id).catch((error: unknown) => {
      if (!isKlosetError(error) || error.context['keepReason'] !== 'pinned') throw error;
      throw withAdvice(
        error,
        `Unpin it first:\n${formatCommand({ name: 'pin', options: pinOptions }, words, [id], ['--undo'])}`,
      );
    });
    if (effect.overrulesPolicy) overruledIds.push(id);
    if (effect.isViolation && options.dryRun === true) warnAboutProtectedSnapshots([id], report);
    isViolation ||= effect.isViolation;
  }
  const preview = await noteFurtherRemovals(report, cluster, (handle) => forgetAll(handle, ids), ids);
  const lostPeriods = preview?.lostPeriods ?? [];
  if (overruledIds.length === 0) return { overrulings: [], lostPeriods };
  const name = (await readClusterName(cluster)) ?? cluster.id;
  return { overrulings: [describeOverruledSnapshots(name, overruledIds, { isViolation })], lostPeriods };
}

async function forgetAll(cluster: Cluster, ids: readonly string[]): Promise<void> {
  for (const id of ids) await forgetSnapshot(cluster, id);
}

async function confirmOverrulings(
  invocation: ForgetInvocation,
  store: Store,
  ring: KeyRing,
  overrulings: readonly Overruling[],
): Promise<void> {
  const { options } = invocation;
  const windows = options.prune === true ? await findOverruledWindows(store, ring, options) : [];
  await requireConsentToOverrule(invocation, [...overrulings, ...windows]);
}

/** Call this after the prune, which has deleted the snapshots if the store is full. */
async function noteUndoCommand(
  { options, words, report }: ForgetInvocation,
  cluster: Cluster,
): Promise<void> {
  if (options.dryRun === true || (await listUndoableSnapshots(cluster)).length === 0) return;
  const omitted = [...Object.keys(retentionOptions), 'label', 'prune', 'yes'];
  const storeOptions = copyCommandLineOptionsExcept<Options>(forgetOptions, words, omitted);
  report.note(
    `to undo this within 48 hours, run: ${formatShellCommand([PROGRAM, 'forget', '--undo', ...storeOptions])}`,
  );
}

async function forgetById(invocation: ForgetInvocation, store: Store, ring: KeyRing): Promise<ExitCode> {
  const { options, sourceOf, report, signal } = invocation;
  const foundSnapshots = await findNamedSnapshots(invocation, store, ring);
  const groups = Array.from(
    Map.groupBy(foundSnapshots, ({ cluster }) => cluster.id).values(),
    (snapshots) => ({
      cluster: snapshots[0]!.cluster,
      ids: snapshots.map(({ id }) => id),
    }),
  );
  const isUndo = options.undo === true;
  const previews = [];
  for (const { cluster, ids } of isUndo ? [] : groups)
    previews.push(await previewForgetting(invocation, cluster, ids));
  const overrulings = previews.flatMap((each) => each.overrulings);
  const lostPeriods = previews.flatMap((each) => each.lostPeriods);
  if (!isUndo) await confirmOverrulings(invocation, store, ring, overrulings);
  for (const { cluster, ids } of options.dryRun === true ? [] : groups)
    await (isUndo ? unforget(cluster, ids, { signal, onWait: report.note }) : forgetAll(cluster, ids));
  const ids = foundSnapshots.map(({ id }) => id);
  let isViolated = false;
  for (const { cluster } of isUndo ? [] : groups)
    if (warnAboutViolations((await reviewHistory(cluster)).incidents, report)) isViolated = true;
  const pruneResult = isUndo
    ? undefined
    : await pruneIfRequested({ options, sourceOf }, store, ring, report, signal);
  if (overrulings.length > 0) await noteUndoCommand(invocation, groups[0]!.cluster);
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
        `${formatForgetVerb(isUndo, options.dryRun === true)}: ${ids.join(', ') || 'none'}`,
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
  invocation: ForgetInvocation,
  store: Store,
  ring: KeyRing,
  rules: RetentionRules | undefined,
): Promise<ExitCode> {
  const { options, sourceOf, report, signal } = invocation;
  const labels = Object.fromEntries(options.label);
  const clusters = await selectClusters(store, ring, options.cluster);
  if (rules === undefined) await requireStoredPolicy(clusters);
  const planOptions = {
    overrides: toPolicyOverrides({ options, sourceOf }),
    labels,
    isFollowedByPrune: options.prune,
    signal,
  };
  const skipCluster = (_: unknown, { message }: Error): ForgetPlan[] => {
    report.warn(`retention was not applied to one cluster: ${message}`);
    return [];
  };
  const plansByCluster = await mapReadableClusters(
    clusters,
    async (cluster) => [await planForget(cluster, planOptions)],
    skipCluster,
  );
  const plans = plansByCluster.flat();
  const areAllPlansUnobstructed =
    plansByCluster.length === plans.length &&
    plans.every(({ anomaly, unreadable }) => anomaly === undefined && unreadable.length === 0);
  if (
    options.label.length > 0 &&
    areAllPlansUnobstructed &&
    plans.every(({ decisions }) => decisions.length === 0)
  )
    throw new CliError('forget.no-match', `no snapshot has the labels ${formatLabels(labels)}`, {
      advice: '`etcd-kloset snapshots` shows the labels.',
    });
  const overrulingPlans = plans.filter(({ overruledIds }) => overruledIds.length > 0);
  const violatesPolicy = (plan: ForgetPlan): boolean =>
    overrulingPlans.includes(plan) && plan.stored.signer === 'owner' && ring.role !== 'owner';
  const overrulings = overrulingPlans.map((plan) =>
    describeOverruledSnapshots(getClusterName(plan), plan.overruledIds, {
      isViolation: violatesPolicy(plan),
      lostPeriods: plan.listLostPeriods(),
    }),
  );
  await confirmOverrulings(invocation, store, ring, overrulings);
  const forgottenIdsByPlan = new Map<ForgetPlan, readonly string[]>();
  const violatedPlans: ForgetPlan[] = [];
  const applyPlan = async (plan: ForgetPlan): Promise<ForgetPlan[]> => {
    forgottenIdsByPlan.set(
      plan,
      options.dryRun === true ? [] : await runRetentionTask(plan, report.warn, signal),
    );
    warnAboutPlan(plan, report);
    const overrulesOwner = violatesPolicy(plan);
    if (overrulesOwner && options.dryRun === true) warnAboutProtectedSnapshots(plan.overruledIds, report);
    const { incidents } = overrulesOwner ? await reviewHistory(plan.cluster) : plan;
    if (warnAboutViolations(incidents, report)) violatedPlans.push(plan);
    return [plan];
  };
  const appliedPlans = (await mapReadableClusters(plans, applyPlan, skipCluster)).flat();
  const pruneResult = await pruneIfRequested({ options, sourceOf }, store, ring, report, signal);
  for (const { cluster } of overrulingPlans) await noteUndoCommand(invocation, cluster);
  // --json: with --keep options
  report.answer(
    {
      dryRun: options.dryRun === true,
      clusters: appliedPlans.map((plan) => toForgetPlanDocument(plan, forgottenIdsByPlan.get(plan)!)),
      prune: pruneResult?.document ?? null,
    },
    () =>
      [
        formatDecisions(appliedPlans),
        ...(options.dryRun === true ? appliedPlans : []).flatMap((plan) =>
          formatLostPeriodsOfCluster(getClusterName(plan), plan.listLostPeriods()),
        ),
        formatSummary(appliedPlans, options.dryRun === true),
        ...(pruneResult?.lines ?? []),
      ].join('\n'),
    () => (pruneResult?.lines ?? []).join('\n'),
  );
  const isComplete = areAllPlansUnobstructed && appliedPlans.length === plans.length;
  return isComplete && violatedPlans.length === 0 ? (pruneResult?.exitCode ?? 0) : 1;
}

async function pruneIfRequested(
  { options, sourceOf }: Pick<ForgetInvocation, 'options' | 'sourceOf'>,
  store: Store,
  ring: KeyRing,
  report: ForgetInvocation['report'],
  signal: ForgetInvocation['signal'],
): Promise<PruneResult | undefined> {
  if (options.prune !== true) return undefined;
  const overrides = toPolicyOverrides({ options, sourceOf });
  return runPrune(store, ring, { ...options, overrides }, report, signal);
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
