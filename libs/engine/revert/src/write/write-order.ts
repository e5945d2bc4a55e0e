/* Puts causes before their effects. A controller would otherwise overwrite an object again as soon as it is restored. */
import { findWriters } from '../objects/field-managers.ts';
import {
  getMetadata,
  isContainer,
  isCustomResource,
  isKind,
  listOwnerUids,
} from '../objects/object-fields.ts';
import { ROLLING_KINDS } from '../objects/workloads.ts';
import { type Step } from '../plan/plan-step.ts';

/**
 * A cause is an object that the incident created or changed, and on which a controller acts: a custom resource, an
 * autoscaler, or the owner of another object in the plan. Its effects are what it owns, and what another manager wrote.
 *
 * @param steps the writes of a plan
 * @returns groups that are written one after another. Without effects, there is only one
 */
export function divideIntoStages(steps: readonly Step[]): Step[][] {
  const listOwners = ({ change }: Step): string[] => listOwnerUids(change.after ?? change.before);
  const ownerUids = new Set(steps.flatMap(listOwners));
  const causes = new Map(
    steps
      .filter(
        ({ action, change, live }) =>
          (action === 'update' || action === 'delete') &&
          (isCustomResource(change.place) ||
            isKind(live, 'HorizontalPodAutoscaler.autoscaling') ||
            ownerUids.has(getMetadata(live, 'uid'))),
      )
      .map((step) => [getMetadata(step.live, 'uid'), step]),
  );
  const countCausesAbove = (step: Step): number => {
    const chain = new Set([step]);
    for (const each of chain) for (const uid of listOwners(each)) chain.add(causes.get(uid) ?? each);
    return chain.size - 1;
  };
  const isCause = (step: Step): boolean => causes.get(getMetadata(step.live, 'uid')) === step;
  const firstWriters = new Set(
    [...causes.values()].filter((step) => countCausesAbove(step) === 0).flatMap(listWriters),
  );
  const isEffect = (step: Step): boolean =>
    causes.size > 0 &&
    !isCause(step) &&
    !isPrerequisite(step) &&
    (countCausesAbove(step) > 0 || listWriters(step).some((writer) => !firstWriters.has(writer)));
  const hasEffects = steps.some(isEffect);
  const getStage = (step: Step): number => {
    if (isCause(step)) return countCausesAbove(step);
    // A workload must not restart with a Secret that is not restored yet, or lose an object that it still uses.
    const followsEffects = step.action === 'delete' || isKind(step.change.before, ...ROLLING_KINDS);
    return isEffect(step) || (hasEffects && followsEffects) ? Infinity : 0;
  };
  return [...Map.groupBy(steps, getStage)].sort(([a], [b]) => a - b).map(([, stage]) => stage);
}

/** Nothing can be restored without these objects. */
function isPrerequisite({ change: { place, before } }: Step): boolean {
  return isContainer(place) || isKind(before, 'PersistentVolume', 'PersistentVolumeClaim');
}

/** A deletion has no manager, so the managers of the deleted object stand in. */
function listWriters({ change: { type, before, after } }: Step): string[] {
  return findWriters(type === 'changed' ? before : undefined, (after ?? before)!).map((name) =>
    name.toLowerCase(),
  );
}
