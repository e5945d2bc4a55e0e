import { type ReadValue } from '@etcd-kloset/inspect';
import { getStringAtPath, type JsonObject, type ObjectKey } from '@etcd-kloset/kubernetes';
import {
  compareStep,
  describeStep,
  formatObjectName,
  hasWrites,
  type IncidentChanges,
  isWrite,
  type KubeApi,
  type Period,
  type RevertOutcome,
  type RevertPlan,
  type ScopeSelection,
  type Step,
} from '@etcd-kloset/revert';
import { formatCount, formatCountWithNoun, formatTime } from '../output/format.ts';
import { formatTable } from '../output/table.ts';
import { diffValueLines } from '../output/value-diff.ts';

export interface Revert {
  readonly api: Pick<KubeApi, 'server' | 'context'>;
  readonly period: Period;
  readonly incidentChanges: IncidentChanges;
  readonly plan: RevertPlan;
  /** Absent until the plan has been carried out. */
  readonly outcome?: RevertOutcome | undefined;
  readonly undoCommand?: string | undefined;
  /** The mistake may have gone on after the end of the backup. */
  readonly lacksNewestWrites: boolean;
  readonly showsDiff: boolean;
  /** A scope is reverted as a whole, so an object that the incident created and that stays is a difference. */
  readonly reportsKeptObjects: boolean;
  readonly related?: Pick<ScopeSelection, 'otherEntries' | 'commandForAll'> | undefined;
  /** A terminal gets each reason once, and a pipe gets one line for each object. */
  readonly isTerminal: boolean;
  readonly hasEncryptionConfig: boolean;
}

const ACTIONS: Readonly<Record<Step['action'], string>> = {
  create: 'restore',
  update: 'revert',
  finish: 'finish',
  bind: 'bind',
  delete: 'delete',
  keep: 'keep',
  none: 'none',
};

interface RemainingItem {
  readonly object: string;
  readonly reason: string;
}

function toItem(place: ObjectKey, reason: string): RemainingItem {
  return { object: formatObjectName(place), reason };
}

/** Lists what was lost while writing, for either the objects that were written or those that were not. */
function listWriteProblems({ plan, outcome }: Revert, isWritten: boolean): RemainingItem[] {
  return plan.steps
    .filter(({ change }) => outcome?.written.has(change) === isWritten)
    .flatMap(({ change }) =>
      Array.from(outcome!.problems.get(change) ?? [], (reason) => toItem(change.place, reason)),
    );
}

/** Lists the objects that may not return as they were. Before the writes, it lists those of the plan. */
function listDoubtful(revert: Revert): RemainingItem[] {
  const { plan, outcome } = revert;
  return [
    ...plan.steps
      .filter((step) => isWrite(step) && outcome?.written.has(step.change) !== false)
      .flatMap(({ change: { place, caveat } }) => (caveat === undefined ? [] : toItem(place, caveat))),
    ...listWriteProblems(revert, true),
  ];
}

function describeNewestWrites({ deletions, from, to, ranges, findWriteTime }: Period): RemainingItem {
  const last = ranges.at(-1)!.to;
  const advice =
    deletions === undefined
      ? `If the mistake had ended by then, give the range ${from}..${to} in place of the times. Otherwise take a backup first.`
      : 'Take a backup half a minute after the last deletion or later, and run this command again.';
  return {
    object: `the writes after revision ${last}`,
    reason: `The backup ends at ${formatTime(findWriteTime(last).toISOString())}, and the mistake may have gone on. ${advice}`,
  };
}

function listNotRestored(revert: Revert): RemainingItem[] {
  const keyAdvice = revert.hasEncryptionConfig
    ? 'Give the EncryptionConfiguration that the API server used when the value was written.'
    : 'Use --encryption-config FILE.';
  return [
    ...revert.incidentChanges.unreadable.map(({ place, problem }) =>
      toItem(place, problem.includes(' key "') ? `${problem} ${keyAdvice}` : problem),
    ),
    ...revert.plan.steps.flatMap(({ change, problems }) =>
      problems.map((reason) => toItem(change.place, reason)),
    ),
    ...revert.plan.steps
      .filter(({ action }) => action === 'keep' && revert.reportsKeptObjects)
      .map(({ change }) =>
        toItem(
          change.place,
          'It did not exist at the start of the period. If it is part of the mistake, --delete-created deletes it.',
        ),
      ),
    ...listWriteProblems(revert, false),
    ...Array.from(revert.outcome?.differences ?? [], ([{ place }, reason]) => toItem(place, reason)),
    ...(revert.lacksNewestWrites ? [describeNewestWrites(revert.period)] : []),
  ];
}

/** Lists what the revert does not restore, or restores only in part. */
export function listRemaining(revert: Revert): { object: string; reason: string }[] {
  return [...listNotRestored(revert), ...listDoubtful(revert)];
}

function formatRemaining(title: string, remaining: readonly RemainingItem[], revert: Revert): string[] {
  const lines = Array.from(
    Map.groupBy(remaining, (item) => (revert.isTerminal ? item.reason : item)).values(),
    (items) => `  ${items.map(({ object }) => object).join(', ')}: ${items[0]!.reason}`,
  );
  return lines.length === 0 ? [] : [title, ...lines];
}

const MAX_OTHER_ENTRIES = 10;

/** Kubernetes does not record which writes belong to one command, so only the user can tell whether these are part of the mistake. */
function formatOtherEntries({ related }: Revert): string[] {
  const { otherEntries = [], commandForAll } = related ?? {};
  if (otherEntries.length === 0) return [];
  const hiddenCount = otherEntries.length - MAX_OTHER_ENTRIES;
  const lines = [
    ...otherEntries
      .slice(0, MAX_OTHER_ENTRIES)
      .flatMap(({ time, scopes, summary, command }) => [
        `  ${formatTime(time)}  ${scopes.join(', ')}: ${summary}`,
        `    ${command}`,
      ]),
    ...(hiddenCount > 0 ? [`  and ${formatCount(hiddenCount)} more, which the list of changes has`] : []),
  ];
  return [
    "These other changes of the same time stay. They may be another team's work. If one is part of the mistake, run its command:",
    ...lines,
    ...(commandForAll === undefined
      ? []
      : ['Only if all of them are, run this command instead:', `  ${commandForAll}`]),
  ];
}

function formatCounts(
  steps: readonly Step[],
  words: readonly [create: string, update: string, remove: string],
): string {
  const count = (...actions: Step['action'][]): string =>
    formatCount(steps.filter(({ action }) => actions.includes(action)).length);
  return `${count('create')} ${words[0]}, ${count('update', 'finish', 'bind')} ${words[1]}, ${count('delete')} ${words[2]}`;
}

function toReadValue(object: JsonObject): ReadValue {
  const [apiVersion, kind] = [getStringAtPath(object, 'apiVersion'), getStringAtPath(object, 'kind')];
  return {
    bytes: new Uint8Array(),
    content: { is: 'object', object: { apiVersion, kind, object, encoding: 'json', unknownFields: [] } },
  };
}

/** The lines that start with a minus are live now, and those with a plus are written. */
function formatDiff(step: Step): string[] {
  const [live, intended] = compareStep(step).map((object) => object && toReadValue(object));
  return [
    `${ACTIONS[step.action]} ${formatObjectName(step.change.place)}`,
    ...diffValueLines(live, intended),
    '',
  ];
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
            ? ['created by the mistake; --delete-created deletes it']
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
    `  mistake   the ${period.deletions === undefined ? 'changes' : 'deletions'} in revisions ${period.from}..${period.to}, from ${formatTime(period.start.toISOString())} until ${formatTime(period.findWriteTime(period.to).toISOString())}`,
    `  cluster   ${api.server}, context ${api.context}`,
    ...(rows.length === 0
      ? []
      : [formatTable([{ title: 'ACTION' }, { title: 'OBJECT' }, { title: 'DETAILS' }], rows)]),
    ...(revert.showsDiff ? ['', ...plan.steps.filter(isWrite).flatMap(formatDiff)] : []),
    `${formatCounts(plan.steps, ['to restore', 'to revert', 'to delete'])}; ${formatCount(revertedCount)} already as before, ${formatCount(incidentChanges.routineCount)} left to controllers`,
    ...formatRemaining('Will be restored, but check:', listDoubtful(revert), revert),
    ...formatRemaining('Will not be reverted:', listNotRestored(revert), revert),
    ...formatOtherEntries(revert),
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
    ...formatRemaining('Restored, but check:', listDoubtful(revert), revert),
    ...formatRemaining('Not restored:', listNotRestored(revert), revert),
    ...formatOtherEntries(revert),
  ].join('\n');
}

/** The API server may have carried out requests whose answers did not arrive. */
export function formatInterruption(writtenCount: number, undoCommand: string | undefined): string {
  return [
    `The revert is not finished. The API server has confirmed writes to ${formatCountWithNoun(writtenCount, 'object')}. Run the same command again to finish it.`,
    ...(undoCommand === undefined
      ? []
      : ['To undo it instead, once the backup has it (the last writes may be missing):', `  ${undoCommand}`]),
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
  if ((revert.related?.otherEntries.length ?? 0) > 0)
    return 'Next: decide whether the other changes above are part of the mistake, and check that the application works.';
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
      diff: revert.showsDiff && isWrite(step) ? formatDiff(step).slice(1, -1) : undefined,
      written: isWrite(step) && outcome?.written.has(step.change) === true,
    })),
    retainedVolumes: plan.volumesToRetain.map(({ name }) => name),
    warnings: plan.warnings,
    remaining: listRemaining(revert),
    otherEntries: revert.related?.otherEntries ?? [],
    commandForAll: revert.related?.commandForAll ?? null,
    undo: undoCommand,
  };
}
