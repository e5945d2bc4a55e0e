/* Decides whether a workload can return with the pods that it had, and says so where it cannot. */
import { getAtPath } from '@etcd-kloset/kubernetes';
import { applyFieldEdits, formatFieldPath } from '../objects/field-edits.ts';
import { isKind, isTerminating } from '../objects/object-fields.ts';
import { countUpdatedPods, hasUnfinishedRollout, isPaused, updatesOnDelete } from '../objects/workloads.ts';
import { rollsOut } from './disruptions.ts';
import { skipStep, type Step } from './plan-step.ts';

/** The parts of a rollout return only together with their workload, and the workload only together with them. */
export function planRollouts(steps: readonly Step[]): Step[] {
  const partsByWorkload = Map.groupBy(steps, ({ change }) => change.partOf);
  const planned = steps.map((step) => {
    const parts = partsByWorkload.get(step.change.key) ?? [];
    const obstacle = parts.find(({ problems }) => problems.length > 0);
    if (step.action === 'create' && obstacle !== undefined)
      return skipStep(
        step,
        `It would not get the pods that it had, so ${obstacle.change.place.name!} must be restored first.`,
      );
    const lacksParts =
      step.live !== undefined && !isTerminating(step.live) && parts.some(({ action }) => action === 'create');
    const problem = lacksParts
      ? 'It exists again without the pods of its unfinished rollout, so check which template its pods have.'
      : findWrongPods(step);
    return problem === undefined ? step : { ...step, problems: [...step.problems, problem] };
  });
  const createdKeys = new Set(
    planned.flatMap(({ action, change }) => (action === 'create' ? change.key : [])),
  );
  return planned.filter(
    ({ action, change: { partOf } }) =>
      action !== 'create' || partOf === undefined || createdKeys.has(partOf),
  );
}

/** Reverting the fields of a workload does not always revert its pods. */
function findWrongPods(step: Step): string | undefined {
  const { change, live, edits } = step;
  if (step.action !== 'update') return undefined;
  const startsPods =
    Number(getAtPath(live, 'spec', 'replicas')) === 0 &&
    edits.some((edit) => formatFieldPath(edit) === 'spec.replicas');
  if (startsPods && hasUnfinishedRollout(change.before))
    return 'Its rollout had not finished, and Kubernetes may give all its new pods the newest template.';
  if (!rollsOut(step) || countUpdatedPods(live) === 0) return undefined;
  const reverted = applyFieldEdits(live!, edits);
  if (isPaused(reverted)) return 'It is paused, so its pods keep the wrong template until you resume it.';
  return isKind(reverted, 'DaemonSet.apps') && updatesOnDelete(reverted)
    ? 'Its update strategy is OnDelete, so its pods keep the wrong template until you delete them.'
    : undefined;
}
