/* The second write to an object. It can be repeated, and its last request removes the mark of an unfinished object. */
import { getAtPath, getStringAtPath, type JsonObject } from '@etcd-kloset/kubernetes';
import { UNFINISHED_MANAGER } from '../cluster/kube-api.ts';
import { findAdmissionRule } from '../objects/admission-rules.ts';
import { hasManager, returnFields } from '../objects/field-managers.ts';
import {
  getFields,
  getList,
  getMetadata,
  isFinishedJob,
  isKind,
  isTerminating,
  withFields,
} from '../objects/object-fields.ts';
import { buildObjectPath, type Step } from '../plan/plan-step.ts';
import { RevertError } from '../revert-error.ts';
import { bindVolume } from './bind-volume.ts';
import { editObject, MAX_ATTEMPTS, pause, RETRY_MS, type WriteContext } from './write-context.ts';

export async function finishObject(context: WriteContext, step: Step, written: JsonObject): Promise<void> {
  const { api } = context;
  if (step.binding !== undefined) await bindVolume(api, step.binding);
  const isUnfinished = hasManager(written, (name) => name === UNFINISHED_MANAGER);
  if (!isUnfinished && !step.restoresOwners) return;
  const before = step.change.before!;
  const path = buildObjectPath(step.change);
  const isRestored = step.change.type === 'deleted';
  const ownerReferences = step.restoresOwners ? await findOwnerReferences(context, step) : undefined;
  const isRestoredJob = isRestored && isKind(before, 'Job.batch');
  const object = isRestored ? await completeRestoredObject(context, step, written) : written;
  const wasSuspended = getAtPath(before, 'spec', 'suspend') === true;
  await editObject(api, path, object, (current) => {
    const finished = withFields(current, 'metadata', {
      managedFields: returnFields(current, UNFINISHED_MANAGER, before),
      ...(ownerReferences !== undefined && { ownerReferences }),
      ...(isRestoredJob && { labels: withGeneratedLabels(current, before) }),
    });
    // The Job controller ignores a finished Job, so only now can it be resumed.
    return isRestoredJob && isFinishedJob(current)
      ? withFields(finished, 'spec', { suspend: wasSuspended })
      : finished;
  });
  if (isRestoredJob && !isFinishedJob(before) && !wasSuspended)
    context.reportLoss(
      step,
      'It had not finished, and is suspended so that it does not run again. Set spec.suspend to false to run it.',
    );
}

/** Writes what the creation of an object cannot set, or what was suspended since. */
async function completeRestoredObject(
  context: WriteContext,
  { change, action }: Step,
  written: JsonObject,
): Promise<JsonObject> {
  const [before, path] = [change.before!, buildObjectPath(change)];
  const rule = findAdmissionRule(before);
  if (action !== 'update' && rule?.isSuspended(written) === true)
    return editObject(context.api, path, written, (live) => rule.reinstate(live, before), UNFINISHED_MANAGER);
  if (isKind(before, 'Job.batch') && isFinishedJob(before) && !isFinishedJob(written))
    return editObject(context.api, `${path}/status`, written, (job) => ({
      ...job,
      status: getFields(before, 'status'),
    }));
  const hasRevisionPart =
    isKind(before, 'StatefulSet.apps') &&
    context.plan.steps.some(
      ({ change: part }) => part.partOf === change.key && part.place.resource === 'controllerrevisions',
    );
  return hasRevisionPart ? restoreCurrentRevision(context, path, before) : written;
}

/**
 * A StatefulSet creates the pods below its partition from the revision that its status names. Its controller overwrites
 * the status while it adopts the pods, so the write is repeated until it has lasted.
 */
async function restoreCurrentRevision(
  { api, signal }: WriteContext,
  path: string,
  before: JsonObject,
): Promise<JsonObject> {
  const currentRevision = getStringAtPath(before, 'status', 'currentRevision');
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    await pause(RETRY_MS, signal);
    const live = await api.request('GET', path);
    if (getStringAtPath(live, 'status', 'currentRevision') === currentRevision) return live;
    await editObject(api, `${path}/status`, live, (set) => withFields(set, 'status', { currentRevision }));
  }
  throw new RevertError(
    'revert.changed',
    'Its controller has finished the rollout, so all its pods get the newest template.',
  );
}

/** A manifest omits the labels with a Job's name and UID, and the API server adds them again only to the template. */
function withGeneratedLabels(job: JsonObject, oldJob: JsonObject): JsonObject {
  const generated = Object.entries(getFields(job, 'spec', 'template', 'metadata', 'labels')).filter(
    ([name]) => getMetadata(oldJob, 'labels', name) !== '',
  );
  return { ...Object.fromEntries(generated), ...getFields(job, 'metadata', 'labels') };
}

/** The garbage collector deletes an object whose owner has another UID, so each reference gets the owner's current one. */
async function findOwnerReferences(
  { findOwner, missing, reportLoss }: WriteContext,
  step: Step,
): Promise<JsonObject[]> {
  const before = step.change.before!;
  const references: JsonObject[] = [];
  for (const reference of getList(before, 'metadata', 'ownerReferences')) {
    // The owner may be restored while it is looked up, so this must be known first.
    const isPending = [...missing].some(
      ({ change }) => getMetadata(change.before, 'uid') === reference['uid'],
    );
    const owner = await findOwner(reference, before);
    const name = `${getStringAtPath(reference, 'kind')}/${getStringAtPath(reference, 'name')}`;
    if (owner !== undefined && !isTerminating(owner))
      references.push({ ...reference, uid: getMetadata(owner, 'uid') });
    else if (isPending) throw new RevertError('revert.waiting', `Its owner ${name} must be restored first.`);
    else reportLoss(step, `Its owner ${name} no longer exists, so it was restored without that owner.`);
  }
  return references;
}
