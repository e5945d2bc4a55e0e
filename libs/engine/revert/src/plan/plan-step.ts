/* Decides what to do with one object. It is pure, so that a write can repeat the decision when the object has changed. */
import { isDeepStrictEqual } from 'node:util';
import {
  findRecreatingComponent,
  getAtPath,
  getStringAtPath,
  type JsonObject,
  LAST_APPLIED,
  type Recreatable,
  toManifest,
} from '@etcd-kloset/kubernetes';
import { buildPath, UNFINISHED_MANAGER } from '../cluster/kube-api.ts';
import { classifyChange, formatOwners, listLostFinalizers } from '../incident/classify-change.ts';
import { type ObjectChange } from '../incident/object-changes.ts';
import { type FieldEdit, formatFieldPath, listFieldEdits } from '../objects/field-edits.ts';
import { hasManager, managesField } from '../objects/field-managers.ts';
import { getFinalizers, getMetadata, isKind, isTerminating, toContent } from '../objects/object-fields.ts';
import { adviseOnTerminating } from './deletion-obstacles.ts';

export interface StepOptions {
  /** Also reverts what was changed again after the incident. */
  readonly overwriteConflicts: boolean;
  readonly deleteCreated: boolean;
  readonly recreate: readonly Recreatable[];
  /** The keys of the workloads whose autoscaler the incident created. Any other autoscaler keeps deciding on the replicas. */
  readonly keysWithNewAutoscaler?: ReadonlySet<string> | undefined;
}

/** A claim and a volume that must name each other. */
export interface Binding {
  /** `NAMESPACE/NAME` */
  readonly claim: string;
  readonly volume: string;
  /** The claim that the volume named when the plan was made, or an empty string. */
  readonly holder: string;
  /** The volume is only reserved for the claim's name, so that no other claim takes it. */
  readonly isOnlyReserved?: boolean;
}

export interface Step {
  readonly change: ObjectChange;
  readonly live: JsonObject | undefined;
  /**
   * - `finish`: an interrupted run has written the object, but not its owners and field managers.
   * - `bind`: only the binding of a claim and a volume must be repaired.
   * - `keep`: the incident created the object, and the user has not asked to delete it.
   * - `none`: there is nothing to write.
   */
  readonly action: 'create' | 'update' | 'finish' | 'bind' | 'delete' | 'keep' | 'none';
  readonly edits: readonly FieldEdit[];
  readonly restoresOwners: boolean;
  /** The incident replaced the object. If its old fields are immutable, the revert replaces it too. */
  readonly mayRecreate: boolean;
  /** If the object is deleted, its dependents stay. */
  readonly keepsDependents?: boolean | undefined;
  /** What the write does to the object's pods and other dependents. */
  readonly disruption?: string | undefined;
  readonly binding?: Binding | undefined;
  /** The fields that keep the value of a later change. */
  readonly conflicts: readonly string[];
  /** Sentences about the parts of the change that will not be reverted. */
  readonly problems: readonly string[];
}

export function isWrite({ action }: Step): boolean {
  return action !== 'keep' && action !== 'none';
}

export function mayDelete({ action, mayRecreate }: Step): boolean {
  return action === 'delete' || (action === 'update' && mayRecreate);
}

/** Returns a step that writes nothing. */
export function skipStep(
  { change, live }: Pick<Step, 'change' | 'live'>,
  ...problems: readonly string[]
): Step {
  return {
    change,
    live,
    action: 'none',
    edits: [],
    restoresOwners: false,
    mayRecreate: false,
    conflicts: [],
    problems,
  };
}

export function buildObjectPath({ place, before, after }: ObjectChange, isCollection = false): string {
  const apiVersion = getStringAtPath(toManifest((before ?? after)!).manifest, 'apiVersion');
  return buildPath(apiVersion, isCollection ? { ...place, name: undefined } : place);
}

export function planStep(change: ObjectChange, live: JsonObject | undefined, options: StepOptions): Step {
  const subject = { change, live };
  if (change.type === 'created') return planDeletion(change, live, options);
  if ((live === undefined || isTerminating(live)) && change.type === 'changed')
    return skipStep(subject, 'It was deleted after the mistake.');
  if (live === undefined)
    return isRunToCompletion(change.before!)
      ? skipStep(subject, 'It is a Pod that runs to completion, so restoring it would run it again.')
      : { ...skipStep(subject), action: 'create', restoresOwners: change.partOf === undefined };
  if (isTerminating(live)) return skipStep(subject, adviseOnTerminating('It', live));
  return planUpdate(change, live, options);
}

function isRunToCompletion(object: JsonObject): boolean {
  return (
    isKind(object, 'Pod') && ['Never', 'OnFailure'].includes(getStringAtPath(object, 'spec', 'restartPolicy'))
  );
}

function planUpdate(
  change: ObjectChange,
  live: JsonObject,
  { overwriteConflicts, recreate, keysWithNewAutoscaler }: StepOptions,
): Step {
  const before = change.before!;
  const isUnfinished = hasManager(live, (name) => name === UNFINISHED_MANAGER);
  const isDeletion = change.type === 'deleted';
  if (isDeletion && isUnfinished)
    return { ...skipStep({ change, live }), action: 'finish', restoresOwners: change.partOf === undefined };
  // The controller of its workload owns it now.
  if (change.partOf !== undefined) return skipStep({ change, live });
  // The deletion of its owner or its Namespace has spared this object.
  if (isDeletion && getMetadata(before, 'uid') === getMetadata(live, 'uid'))
    return skipStep({ change, live });
  // The state after the incident says nothing about an object that was created later in place of a deleted one.
  const after =
    !isDeletion || getMetadata(change.after, 'uid') === getMetadata(live, 'uid') ? change.after : undefined;
  if (after !== undefined && after['apiVersion'] !== before['apiVersion'])
    return skipStep(
      { change, live },
      'The mistake changed its API version, so its fields cannot be compared.',
    );
  // A controller's defaults are completed. What a user has created since is a decision that stays.
  const isUsersReplacement = after === undefined && findRecreatingComponent(live) === undefined;
  const mayRecreate =
    isDeletion && after !== undefined && !isKind(live, ...CONTAINERS) && !isRunToCompletion(live);
  const comparison = { hasAddresses: after !== undefined && !recreate.includes('addresses') };
  const liveContent = toContent(live, comparison);
  const differences = listFieldEdits(
    toContent(before, comparison),
    isUsersReplacement ? liveContent : after && toContent(after, comparison),
    liveContent,
  )
    .filter((edit) => !isDeletion || !(resumesJob(live, edit) || replacesPodCidr(live, edit)))
    .flatMap((edit) => {
      if (formatFieldPath(edit) !== 'spec.replicas' || !isAutoscaled(live)) return edit;
      return keysWithNewAutoscaler?.has(change.key) === true ? { ...edit, isConflict: false } : [];
    });
  // No option overrides a danger, so a dangerous field is not offered as a conflict.
  const dangers = differences.map((edit) => findDanger(change, live, edit, mayRecreate));
  const safeDifferences = differences.filter((_, index) => dangers[index] === undefined);
  const isConflict = (edit: FieldEdit): boolean =>
    !overwriteConflicts && (edit.isConflict || isUsersReplacement);
  const conflicts = safeDifferences.filter(isConflict).map(formatFieldPath);
  const edits = safeDifferences.filter((edit) => !isConflict(edit));
  const lostFinalizers =
    after === undefined
      ? []
      : listLostFinalizers(before, after).filter((name) => listLostFinalizers(before, live).includes(name));
  if (lostFinalizers.length > 0) {
    const liveValue = getFinalizers(live);
    edits.push({
      path: ['metadata', 'finalizers'],
      oldValue: [...liveValue, ...lostFinalizers],
      liveValue,
      isConflict: false,
    });
  }
  const lacksOwners =
    after !== undefined && ![formatOwners(after), formatOwners(live)].includes(formatOwners(before));
  const restoresOwners = lacksOwners && (overwriteConflicts || formatOwners(live) === formatOwners(after));
  if (lacksOwners && !restoresOwners) conflicts.push('metadata.ownerReferences');
  return {
    change,
    live,
    action: edits.length > 0 || restoresOwners ? 'update' : isUnfinished ? 'finish' : 'none',
    edits: edits.length === 0 ? [] : [...edits, ...listLastAppliedEdit(before, after, live)],
    restoresOwners,
    mayRecreate,
    conflicts,
    problems: [
      ...(conflicts.length === 0
        ? []
        : [
            `${isUsersReplacement ? 'It was created again, and differs in' : 'Later changes conflict in'} ${conflicts.join(', ')}. --overwrite-conflicts reverts them.`,
          ]),
      ...new Set(dangers.filter((danger) => danger !== undefined)),
    ],
  };
}

/** Whether a HorizontalPodAutoscaler was the last to set the replicas. */
export function isAutoscaled(live: JsonObject): boolean {
  // The same manager scales the ReplicaSets of a Deployment.
  return (
    !isKind(live, 'ReplicaSet.apps') && managesField(live, 'kube-controller-manager', ['spec', 'replicas'])
  );
}

/** A revert restores an unfinished Job as suspended, so that it does not run again. */
function resumesJob(live: JsonObject, edit: FieldEdit): boolean {
  return isKind(live, 'Job.batch') && formatFieldPath(edit) === 'spec.suspend' && edit.liveValue === true;
}

/** Kubernetes gives a Node that registers again another range, and never lets it change. */
function replacesPodCidr(live: JsonObject, edit: FieldEdit): boolean {
  return (
    isKind(live, 'Node') && formatFieldPath(edit).startsWith('spec.podCIDR') && edit.liveValue !== undefined
  );
}

/** The next `kubectl apply` compares its file with this annotation. A later apply has replaced it for good. */
function listLastAppliedEdit(
  before: JsonObject,
  after: JsonObject | undefined,
  live: JsonObject,
): FieldEdit[] {
  const path = ['metadata', 'annotations', LAST_APPLIED];
  const [oldValue, incidentValue, liveValue] = [before, after, live].map((object) =>
    getAtPath(object, ...path),
  );
  return oldValue !== liveValue && incidentValue === liveValue
    ? [{ path, oldValue, liveValue, isConflict: false }]
    : [];
}

/** Returns why a field must not get its old value. */
function findDanger(
  { type }: ObjectChange,
  live: JsonObject,
  edit: FieldEdit,
  mayRecreate: boolean,
): string | undefined {
  const field = formatFieldPath(edit);
  const scalingPolicy = 'spec.persistentVolumeClaimRetentionPolicy.whenScaled';
  const mayReleaseVolume = isKind(live, 'PersistentVolume')
    ? field === 'spec.persistentVolumeReclaimPolicy' && edit.oldValue !== 'Retain'
    : isKind(live, 'StatefulSet.apps') &&
      ((field === scalingPolicy && edit.oldValue === 'Delete') ||
        (field === 'spec.replicas' &&
          Number(edit.oldValue) < Number(edit.liveValue) &&
          getAtPath(live, ...scalingPolicy.split('.')) === 'Delete'));
  if (mayReleaseVolume) return `Reverting ${field} could erase a volume, so change it yourself.`;
  const isImmutable =
    isKind(live, 'Secret', 'ConfigMap') && live['immutable'] === true && edit.path[0] !== 'metadata';
  if (!isImmutable || mayRecreate) return undefined;
  return type === 'deleted'
    ? 'It was replaced, and is immutable. Delete it, and run this command again.'
    : 'It is immutable now, so export its old version and replace it yourself.';
}

/** Deleting one of these would take data with it that the incident did not create. */
const CONTAINERS = [
  'Namespace',
  'PersistentVolume',
  'PersistentVolumeClaim',
  'CustomResourceDefinition.apiextensions.k8s.io',
];

function planDeletion(change: ObjectChange, live: JsonObject | undefined, options: StepOptions): Step {
  const subject = { change, live };
  const isGone =
    live === undefined ||
    isTerminating(live) ||
    getMetadata(live, 'uid') !== getMetadata(change.after, 'uid');
  if (isGone) return skipStep(subject);
  if (!options.deleteCreated) return { ...skipStep(subject), action: 'keep' };
  if (isKind(live, ...CONTAINERS))
    return skipStep(subject, 'Deleting it could delete other data, so delete it yourself.');
  // The revert itself may have orphaned the object.
  const laterFields = classifyChange(change.after, live)?.fields ?? [];
  if (!options.overwriteConflicts && laterFields.some((field) => field !== 'metadata.ownerReferences'))
    return skipStep(subject, 'It was changed after the mistake. --overwrite-conflicts deletes it.');
  return { ...skipStep(subject), action: 'delete' };
}

/** Whether a step that was planned again still does what the user has confirmed. */
export function isSameWrite(planned: Step, current: Step): boolean {
  // A controller may have done a part of the work once its cause was reverted.
  const isPart =
    current.action === planned.action &&
    (planned.restoresOwners || !current.restoresOwners) &&
    current.conflicts.every((field) => planned.conflicts.includes(field)) &&
    current.edits.every((edit) => planned.edits.some((each) => isDeepStrictEqual(each, edit)));
  // A controller may create its default, such as a namespace's ServiceAccount, before the revert creates the old object.
  const completesDefault =
    planned.action === 'create' &&
    current.live !== undefined &&
    findRecreatingComponent(current.live) !== undefined;
  // An update that was answered with a timeout may have been carried out, so that only its second write remains.
  return completesDefault || current.action === 'finish' || isPart;
}
