import { isDeepStrictEqual } from 'node:util';
import { formatCountWithNoun } from '@etcd-kloset/errors';
import {
  getStringAtPath,
  hideSecrets,
  type Json,
  type JsonObject,
  LAST_APPLIED,
  rankForApply,
  toJson,
} from '@etcd-kloset/kubernetes';
import { mapConcurrently } from '@etcd-kloset/timing';
import { findObject, type KubeApi, REQUESTS_AT_ONCE } from '../cluster/kube-api.ts';
import { type IncidentChanges, listRequiredObjects, type ObjectChange } from '../incident/object-changes.ts';
import { applyFieldEdits, type FieldEdit, formatFieldPath, getFieldValue } from '../objects/field-edits.ts';
import { hasManager } from '../objects/field-managers.ts';
import {
  formatContainerId,
  formatObjectName,
  getFields,
  getFinalizers,
  getList,
  getMetadata,
  isFinishedJob,
  isKind,
  isTerminating,
} from '../objects/object-fields.ts';
import { KubeStatusError } from '../revert-error.ts';
import { planBindings } from './bindings.ts';
import { describeDeletionObstacle } from './deletion-obstacles.ts';
import { planDisruptions } from './disruptions.ts';
import { keepHelmReleasesConsistent } from './helm-releases.ts';
import { listIgnoredDifferences } from './ignored-differences.ts';
import {
  type Binding,
  buildObjectPath,
  isWrite,
  planStep,
  skipStep,
  type Step,
  type StepOptions,
} from './plan-step.ts';
import { planRollouts } from './rollouts.ts';
import { listAddressNotices } from './service-addresses.ts';
import { keepServicesConnected } from './service-selectors.ts';
import { getReclaimPolicy, getVolumeName, planVolumes, type VolumePlan } from './volumes.ts';

interface PlanOptions extends StepOptions {
  /** The last revision before the incident. */
  readonly revisionBefore: number;
}

export interface RevertPlan extends VolumePlan {
  readonly options: PlanOptions;
  readonly warnings: readonly string[];
  /** By key, for the Services that may not keep their addresses. */
  readonly addressNotices: ReadonlyMap<string, string>;
  /** Argo CD or Flux, if it manages an object that the plan writes. */
  readonly gitOpsTool: string | undefined;
}

/** Compares each change with the live cluster. It only reads. @returns the steps in the order in which objects depend on each other */
export async function planRevert(
  api: KubeApi,
  { changes }: IncidentChanges,
  requestedOptions: PlanOptions,
): Promise<RevertPlan> {
  const options = { ...requestedOptions, keysWithNewAutoscaler: findKeysWithNewAutoscaler(changes) };
  const getRank = ({ before, after }: ObjectChange): number => rankForApply((before ?? after)!).rank;
  const independentSteps = await mapConcurrently(
    changes.toSorted((a, b) => getRank(a) - getRank(b)),
    REQUESTS_AT_ONCE,
    async (change) => {
      try {
        return planStep(change, await findObject(api, buildObjectPath(change)), options);
      } catch (error) {
        if (!(error instanceof KubeStatusError)) throw error;
        return skipStep({ change, live: undefined }, `It cannot be read: ${error.message}`);
      }
    },
  );
  const volumePlan = await planVolumes(
    api,
    await keepHelmReleasesConsistent(
      api,
      await keepServicesConnected(
        api,
        independentSteps.filter((step) => !isIntactClaim(step)),
      ),
      options.revisionBefore,
    ),
  );
  // An earlier run may have restored the claim already, which must not be bound to its erased volume now.
  const replacedVolumes = new Set(
    volumePlan.steps.flatMap(({ change, live }) =>
      options.recreate.includes('volumes') && getVolumeName(live) !== getVolumeName(change.before)
        ? getVolumeName(change.before)
        : [],
    ),
  );
  const possibleSteps = skipWhileRequiredObjectTerminates(volumePlan.steps).filter(
    ({ change, action }) =>
      action !== 'create' ||
      !isKind(change.before, 'PersistentVolume') ||
      !replacedVolumes.has(change.place.name!),
  );
  const bindingPlan = await planBindings(api, possibleSteps, options);
  const steps = planRollouts(await planDisruptions(api, bindingPlan.steps)).map(reportBlockedDeletion);
  const volumesToRetain = new Map(volumePlan.volumesToRetain.map((each) => [each.name, each]));
  for (const volume of bindingPlan.releasedVolumes) {
    const [name, policy] = [getMetadata(volume, 'name'), getReclaimPolicy(volume)];
    if (policy !== 'Retain') volumesToRetain.set(name, { name, policy, volume });
  }
  const writes = steps.filter(isWrite);
  const gitOpsTool = writes.flatMap(listVersions).map(findGitOpsTool).find(Boolean);
  const addressNotices = await listAddressNotices(api, options.recreate.includes('addresses') ? [] : steps);
  const warnings = [
    ...listWarnings(writes),
    ...listNamespaceWarnings(steps),
    ...listIgnoredDifferences(steps),
    ...volumePlan.volumesRetainedEarlier.map(
      (name) =>
        `an earlier run has set the reclaim policy of the volume ${name} to Retain. Set it back when its claim is restored and bound`,
    ),
  ];
  return {
    ...volumePlan,
    volumesToRetain: [...volumesToRetain.values()],
    steps,
    options,
    warnings,
    addressNotices,
    gitOpsTool,
  };
}

function isIntactClaim({ change, live }: Step): boolean {
  return (
    change.isOnlyNeeded === true &&
    !isTerminating(live) &&
    getMetadata(live, 'uid') === getMetadata(change.before, 'uid')
  );
}

function findKeysWithNewAutoscaler(changes: readonly ObjectChange[]): Set<string> {
  const targets = new Set(
    changes.flatMap(({ type, place, after }) =>
      type === 'created' && isKind(after, 'HorizontalPodAutoscaler.autoscaling')
        ? [
            place.namespace,
            ...['kind', 'name'].map((field) => getStringAtPath(after, 'spec', 'scaleTargetRef', field)),
          ].join()
        : [],
    ),
  );
  return new Set(
    changes.flatMap(({ key, place, before }) =>
      targets.has([place.namespace, getStringAtPath(before, 'kind'), place.name].join()) ? key : [],
    ),
  );
}

/** An object that the incident created is not gone while a finalizer holds it. */
function reportBlockedDeletion(step: Step): Step {
  const { change, live } = step;
  const isBlocked =
    change.type === 'created' &&
    getMetadata(live, 'uid') === getMetadata(change.after, 'uid') &&
    isTerminating(live) &&
    getFinalizers(live!).length > 0;
  return isBlocked ? skipStep(step, `It is still terminating. ${describeDeletionObstacle(live!)}`) : step;
}

/** The API server creates nothing in a terminating namespace, or for a terminating definition. */
function skipWhileRequiredObjectTerminates(steps: readonly Step[]): Step[] {
  const terminating = new Map(
    steps
      .filter(({ live }) => isTerminating(live))
      .map((step) => [formatContainerId(step.change.place), step]),
  );
  return steps.map((step) => {
    const required = step.action === 'create' ? listRequiredObjects(step.change) : [];
    const obstacle = required.map((name) => terminating.get(name)).find(Boolean);
    return obstacle === undefined
      ? step
      : skipStep(
          step,
          `Its ${getStringAtPath(obstacle.live, 'kind')} ${obstacle.change.place.name!} is terminating, and must be gone first.`,
        );
  });
}

export function hasWrites({ steps, volumesToRetain }: RevertPlan): boolean {
  return steps.some(isWrite) || volumesToRetain.length > 0;
}

function listVersions({ change, live }: Step): (JsonObject | undefined)[] {
  return [live, change.before, change.after];
}

function listWarnings(writes: readonly Step[]): string[] {
  const byReconciler = Map.groupBy(writes, (step) =>
    listVersions(step)
      .map((object) => findGitOpsTool(object) ?? findController(object))
      .find(Boolean),
  );
  const accountCount = writes.filter(
    ({ action, change }) => action === 'create' && isKind(change.before, 'ServiceAccount'),
  ).length;
  return [
    ...[...byReconciler].flatMap(([reconciler, steps]) =>
      reconciler === undefined
        ? []
        : `${reconciler} manages ${formatObjectName(steps[0]!.change.place)}${steps.length === 1 ? '' : ` and ${steps.length - 1} more`}, and will repeat the change unless you correct its source or suspend it first`,
    ),
    ...(accountCount === 0
      ? []
      : [
          `tokens that were issued for ${formatCountWithNoun(accountCount, 'deleted ServiceAccount')} stay invalid. Pods get new ones`,
        ]),
  ];
}

/** The deletions in other namespaces may be the intended work of another team, and are easy to miss in a long plan. */
function listNamespaceWarnings(steps: readonly Step[]): string[] {
  const deletions = steps.filter(({ change }) => change.type === 'deleted');
  const deletedNamespaces = deletions
    .filter(({ change }) => isKind(change.before, 'Namespace'))
    .map(({ change }) => change.place.name!);
  const otherNamespaces = new Set(
    deletions
      .filter(isWrite)
      .flatMap(({ change }) => change.place.namespace ?? [])
      .filter((name) => !deletedNamespaces.includes(name)),
  );
  return deletedNamespaces.length === 0 || otherNamespaces.size === 0
    ? []
    : [
        `the plan also restores objects in namespaces that were not deleted: ${[...otherNamespaces].sort().join(', ')}. If those deletions were intended, add -n ${deletedNamespaces.join(',')}`,
      ];
}

function findGitOpsTool(object: JsonObject | undefined): string | undefined {
  const names = ['labels', 'annotations'].flatMap((section) =>
    Object.keys(getFields(object, 'metadata', section)),
  );
  const isArgo = names.some((name) => /^argocd\.argoproj\.io\/(tracking-id|instance)$/.test(name));
  if (isArgo || hasManager(object, (name) => name.startsWith('argocd'))) return 'Argo CD';
  return names.some((name) => /^(kustomize|helm)\.toolkit\.fluxcd\.io\/name$/.test(name))
    ? 'Flux'
    : undefined;
}

function findController(object: JsonObject | undefined): string | undefined {
  const owner = getList(object, 'metadata', 'ownerReferences').find(({ controller }) => controller === true);
  // The owner of a deleted object is restored with it, and has no reason to delete it again.
  return owner === undefined || getMetadata(object, 'resourceVersion') === ''
    ? undefined
    : `The controller of its ${getStringAtPath(owner, 'kind')}`;
}

const MAX_VALUE_LENGTH = 60;
/** How much of two long values is shown before their first difference. */
const CONTEXT_LENGTH = 20;

/** Returns short lines about what a step writes. They never contain a secret value. */
export function describeStep(
  { change, live, action, edits, restoresOwners, mayRecreate, disruption, binding }: Step,
  plan: RevertPlan,
): string[] {
  const object = (change.before ?? change.after)!;
  if (action === 'finish') return ['an earlier run has not restored its owners and field managers'];
  if (action === 'create') {
    if (change.partOf !== undefined) return ['so that its workload has the pods that it had'];
    if (plan.addressNotices.has(change.key)) return [plan.addressNotices.get(change.key)!];
    if (isKind(object, 'Job.batch'))
      return [
        isFinishedJob(object)
          ? 'as finished, so that it does not run again'
          : 'suspended, so that it does not run again',
      ];
    if (getVolumeName(object) === '') return binding === undefined ? [] : [describeBinding(binding)];
    if (!plan.claimsWithoutVolume.has(change.key)) return [`bound to its volume ${getVolumeName(object)}`];
    return [
      plan.options.recreate.includes('volumes')
        ? 'with a new, empty volume'
        : `its volume ${getVolumeName(object)} was deleted; --recreate volumes gives it an empty one`,
    ];
  }
  const secretEdits = findSecretEdits(live ?? object, edits);
  const describeEdit = (edit: FieldEdit): string =>
    formatFieldPath(edit) + (secretEdits.has(edit) ? '' : `: ${formatValues(edit)}`);
  return [
    ...(action === 'update' && mayRecreate ? ['deleted and created again if a field is immutable'] : []),
    ...(disruption === undefined ? [] : [disruption]),
    ...(binding === undefined ? [] : [describeBinding(binding)]),
    ...edits.filter(({ path }) => path.at(-1) !== LAST_APPLIED).map(describeEdit),
    ...(action === 'update' && restoresOwners ? ['metadata.ownerReferences'] : []),
  ];
}

function describeBinding({ claim, volume, isOnlyReserved }: Binding): string {
  return `${isOnlyReserved === true ? 'reserves' : 'binds'} the volume ${volume} ${isOnlyReserved === true ? 'for' : 'to'} the claim ${claim} again`;
}

/** Only the object around a value shows whether it is secret, so both values of each edit are judged in their place. */
function findSecretEdits(live: JsonObject, edits: readonly FieldEdit[]): Set<FieldEdit> {
  const liveValues = edits.map((edit) => ({ ...edit, oldValue: edit.liveValue }));
  const sides = [liveValues, edits].map((values) => applyFieldEdits(live, values));
  const hiddenSides = hideSecrets(sides);
  return new Set(
    edits.filter((edit) =>
      sides.some(
        (side, index) =>
          !isDeepStrictEqual(getFieldValue(side, edit), getFieldValue(hiddenSides[index], edit)),
      ),
    ),
  );
}

/** Shortens long values to the part in which they begin to differ. */
function formatValues({ liveValue, oldValue }: FieldEdit): string {
  const format = (value: Json | undefined): string => (value === undefined ? 'absent' : toJson(value));
  const texts = [format(liveValue), format(oldValue)] as const;
  let sharedLength = 0;
  while (sharedLength < texts[0].length && texts[0][sharedLength] === texts[1][sharedLength]) sharedLength++;
  const isLong = texts.some((text) => text.length > MAX_VALUE_LENGTH);
  const start = isLong ? Math.max(0, sharedLength - CONTEXT_LENGTH) : 0;
  return texts
    .map((text) => (start === 0 ? text : `…${text.slice(start)}`))
    .map((text) => (text.length > MAX_VALUE_LENGTH ? `${text.slice(0, MAX_VALUE_LENGTH - 1)}…` : text))
    .join(' -> ');
}
