import { type ObjectKey } from '@etcd-kloset/kubernetes';
import {
  describeStep,
  formatObjectName,
  hasWrites,
  type IncidentChanges,
  isWrite,
  type KubeApi,
  type Period,
  type RevertOutcome,
  type RevertPlan,
  type Step,
} from '@etcd-kloset/revert';
import { formatCount, formatCountWithNoun, formatTime } from '../output/format.ts';
import { formatTable } from '../output/table.ts';

export interface Revert {
  readonly api: Pick<KubeApi, 'server' | 'context'>;
  readonly period: Period;
  readonly incidentChanges: IncidentChanges;
  readonly plan: RevertPlan;
  /** Absent until the plan has been carried out. */
  readonly outcome?: RevertOutcome | undefined;
  readonly undoCommand?: string | undefined;
  /** A terminal gets each reason once, and a pipe gets one line for each object. */
  readonly isTerminal: boolean;
}

const ACTIONS: Readonly<Record<Step['action'], string>> = {
  create: 'restore',
  update: 'revert',
  finish: 'finish',
  delete: 'delete',
  keep: 'keep',
  none: 'none',
};

/** Lists what the revert does not restore. */
export function listRemaining({
  incidentChanges,
  plan,
  outcome,
}: Revert): { object: string; reason: string }[] {
  const toItem = (place: ObjectKey, reason: string) => ({ object: formatObjectName(place), reason });
  return [
    ...incidentChanges.unreadable.map(({ place, problem }) =>
      toItem(place, problem.includes(' key "') ? `${problem} Use --encryption-config FILE.` : problem),
    ),
    ...plan.steps.flatMap(({ change, problems }) =>
      [...problems, ...(outcome?.problems.get(change) ?? [])].map((reason) => toItem(change.place, reason)),
    ),
  ];
}

function formatRemaining(title: string, revert: Revert): string[] {
  const remaining = listRemaining(revert);
  const lines = Array.from(
    Map.groupBy(remaining, (item) => (revert.isTerminal ? item.reason : item)).values(),
    (items) => `  ${items.map(({ object }) => object).join(', ')}: ${items[0]!.reason}`,
  );
  return lines.length === 0 ? [] : [title, ...lines];
}

function formatCounts(
  steps: readonly Step[],
  words: readonly [create: string, update: string, remove: string],
): string {
  const count = (...actions: Step['action'][]): string =>
    formatCount(steps.filter(({ action }) => actions.includes(action)).length);
  return `${count('create')} ${words[0]}, ${count('update', 'finish')} ${words[1]}, ${count('delete')} ${words[2]}`;
}

export function formatPlan(revert: Revert): string {
  const { api, period, incidentChanges, plan } = revert;
  const rows = [
    ...plan.volumesToRetain.map(({ name }) => [
      'protect',
      `persistentvolumes ${name}`,
      'sets the reclaim policy Retain',
    ]),
    ...plan.steps
      .filter(({ action }) => action !== 'none')
      .flatMap((step) => {
        const [detail = '', ...more] =
          step.action === 'keep'
            ? ['created by the incident; --delete-created deletes it']
            : describeStep(step, plan);
        return [
          [ACTIONS[step.action], formatObjectName(step.change.place), detail],
          ...more.map((line) => ['', '', line]),
        ];
      }),
  ];
  const revertedCount = plan.steps.filter(
    ({ action, problems }) => action === 'none' && problems.length === 0,
  ).length;
  return [
    `  incident  the ${period.deletions === undefined ? 'changes' : 'deletions'} in revisions ${period.from}..${period.to}, until ${formatTime(period.findWriteTime(period.to).toISOString())}`,
    `  cluster   ${api.server}, context ${api.context}`,
    ...(rows.length === 0
      ? []
      : [formatTable([{ title: 'ACTION' }, { title: 'OBJECT' }, { title: 'DETAILS' }], rows)]),
    `${formatCounts(plan.steps, ['to restore', 'to revert', 'to delete'])}; ${formatCount(revertedCount)} already as before, ${formatCount(incidentChanges.routineCount)} left to controllers`,
    ...formatRemaining('Will not be reverted:', revert),
  ].join('\n');
}

export function formatOutcome(revert: Revert): string {
  const { plan, outcome, undoCommand } = revert;
  const written = plan.steps.filter(({ change }) => outcome!.written.has(change));
  return [
    `${formatCountWithNoun(written.length, 'object')} written: ${formatCounts(written, ['restored', 'reverted', 'deleted'])}`,
    ...plan.volumesToRetain.map(
      ({ name, policy }) =>
        `The volume ${name} now has the reclaim policy Retain. Set it back to ${policy} when its claim is restored and bound.`,
    ),
    ...(undoCommand === undefined
      ? []
      : ['To undo this revert, once the backup has it:', `  ${undoCommand}`]),
    ...formatRemaining('Not restored:', revert),
  ].join('\n');
}

export function formatNextStep(revert: Revert): string {
  const { plan, outcome } = revert;
  if (outcome === undefined && hasWrites(plan))
    return 'Next: if this plan is right, run the command again without --dry-run.';
  if (listRemaining(revert).length > 0)
    return 'Next: decide about each object above. If you remove an obstacle, run the command again.';
  if (plan.gitOpsTool !== undefined)
    return `Next: correct the source from which ${plan.gitOpsTool} deploys, or it will repeat the change.`;
  return 'Next: check that the application works.';
}

export function toRevertDocument(revert: Revert) {
  const { api, period, plan, outcome, undoCommand = null } = revert;
  return {
    server: api.server,
    from: period.from,
    to: period.to,
    objects: plan.steps.map((step) => ({
      object: formatObjectName(step.change.place),
      change: step.change.type,
      action: ACTIONS[step.action],
      details: describeStep(step, plan),
      written: isWrite(step) && outcome?.written.has(step.change) === true,
    })),
    retainedVolumes: plan.volumesToRetain.map(({ name }) => name),
    warnings: plan.warnings,
    remaining: listRemaining(revert),
    undo: undoCommand,
  };
}
