/* The first of the two writes to an object: its creation, its changed fields, or its deletion. */
import { setTimeout as sleep } from 'node:timers/promises';
import { getAtPath, type JsonObject, LAST_APPLIED, toManifest } from '@etcd-kloset/kubernetes';
import { findObject, UNFINISHED_MANAGER } from '../cluster/kube-api.ts';
import { applyFieldEdits, formatFieldPath } from '../objects/field-edits.ts';
import { hasManager, withManager } from '../objects/field-managers.ts';
import {
  getFields,
  getList,
  getMetadata,
  isKind,
  isTerminating,
  withFields,
  withoutFields,
} from '../objects/object-fields.ts';
import { adviseOnTerminating } from '../plan/deletion-obstacles.ts';
import { buildObjectPath, isSameWrite, planStep, type Step } from '../plan/plan-step.ts';
import { describeDeletedVolume, getVolumeName } from '../plan/volumes.ts';
import { hasStatus, RevertError } from '../revert-error.ts';
import { changedSincePlanError, MAX_ATTEMPTS, type WriteContext } from './write-context.ts';

/** A step as it was carried out, with the object that resulted. */
export interface WrittenStep {
  readonly step: Step;
  readonly object: JsonObject | undefined;
}

/** If the object has changed since the plan, the write is repeated only if planning it again gives the same step. */
export async function writeObject(context: WriteContext, planned: Step): Promise<WrittenStep> {
  const { api, plan } = context;
  for (let [step, attempt] = [planned, 1]; ; attempt++) {
    try {
      return await sendStep(context, step);
    } catch (error) {
      const isGone = hasStatus(error, 404) && step.action !== 'create';
      if ((!hasStatus(error, 409) && !isGone) || attempt === MAX_ATTEMPTS) throw error;
    }
    step = planStep(planned.change, await findObject(api, buildObjectPath(planned.change)), plan.options);
    const { mayRecreate, keepsDependents, binding } = planned;
    step = { ...step, mayRecreate, keepsDependents, binding };
    const isAlreadyDone = step.action === 'none' && step.problems.length === 0;
    if (!isAlreadyDone && !isSameWrite(planned, step)) throw changedSincePlanError();
    for (const problem of step.problems)
      if (!planned.problems.includes(problem)) context.reportLoss(planned, problem);
  }
}

async function sendStep(context: WriteContext, step: Step): Promise<WrittenStep> {
  const { change, live, action, edits } = step;
  if (action === 'create' || edits.some((edit) => formatFieldPath(edit) === 'spec.replicas'))
    requireClaims(context, step);
  if (action === 'create') {
    requireRolloutParts(context, step);
    return { step, object: await createObject(context, step, change.before!) };
  }
  if (action === 'delete') await deleteObject(context, step);
  if (action !== 'update') return { step, object: live };
  const edited = applyFieldEdits(live!, edits);
  try {
    const path = `${buildObjectPath(change)}?fieldManager=${UNFINISHED_MANAGER}`;
    return { step, object: await sendWithFreeAddresses(context, step, edited, 'PUT', path) };
  } catch (error) {
    if (!hasStatus(error, 422) || !step.mayRecreate) throw error;
    return { step: { ...step, restoresOwners: true }, object: await recreateObject(context, step, edited) };
  }
}

/** A StatefulSet creates an empty volume for each claim that it misses. */
function requireClaims({ missing }: WriteContext, { change: { before, place } }: Step): void {
  if (!isKind(before, 'StatefulSet.apps')) return;
  const claims = [...missing]
    .filter(
      ({ change }) =>
        change.place.namespace === place.namespace && isKind(change.before, 'PersistentVolumeClaim'),
    )
    .map(({ change }) => change.place.name!);
  if (claims.length > 0)
    throw new RevertError(
      'revert.waiting',
      `It could create empty volumes, so these claims must be restored first: ${claims.join(', ')}.`,
    );
}

/** A workload replaces each missing part with pods of its newest template. */
function requireRolloutParts({ missing }: WriteContext, { change: { key } }: Step): void {
  const names = [...missing].flatMap(({ change }) => (change.partOf === key ? change.place.name! : []));
  if (names.length > 0)
    throw new RevertError(
      'revert.waiting',
      `It would not get the pods that it had, so these objects must be restored first: ${names.join(', ')}.`,
    );
}

async function deleteObject({ api }: WriteContext, { change, live, keepsDependents }: Step): Promise<void> {
  const preconditions = {
    uid: getMetadata(live, 'uid'),
    resourceVersion: getMetadata(live, 'resourceVersion'),
  };
  const propagationPolicy = keepsDependents === true ? 'Orphan' : 'Background';
  await api.request('DELETE', buildObjectPath(change), { preconditions, propagationPolicy });
}

const FINALIZER_WAIT_MS = 60_000;

/** Does what `kubectl replace --force` does, after a dry run has shown that the API server accepts the object. */
async function recreateObject(context: WriteContext, step: Step, object: JsonObject): Promise<JsonObject> {
  const { api } = context;
  const { manifest } = toManifest(object, { recreate: ['addresses'] });
  await api
    .request('POST', `${buildObjectPath(step.change, true)}?dryRun=All`, manifest)
    .catch((error: unknown) => {
      const isOwnAddress = hasStatus(error, 422) && error.message.includes('already allocated');
      if (!hasStatus(error, 409) && !isOwnAddress) throw error;
    });
  await deleteObject(context, step);
  const deadline = Date.now() + FINALIZER_WAIT_MS;
  for (;;) {
    const live = await findObject(api, buildObjectPath(step.change));
    if (!isTerminating(live)) return createObject(context, step, object);
    if (Date.now() >= deadline)
      throw new RevertError('revert.changed', adviseOnTerminating('It had to be replaced, and', live!));
    await sleep(500);
  }
}

/** Sends an object. A Service goes without the addresses that another one has taken. */
async function sendWithFreeAddresses(
  context: WriteContext,
  step: Step,
  object: JsonObject,
  method: 'POST' | 'PUT',
  path: string,
): Promise<JsonObject> {
  const { api, reportLoss } = context;
  try {
    return await api.request(method, path, withManager(object, UNFINISHED_MANAGER));
  } catch (error) {
    const freed =
      isKind(object, 'Service') && hasStatus(error, 422)
        ? withoutRejectedAddress(object, error.message)
        : undefined;
    // The address of a Service that exists again is taken too, which is an ordinary conflict.
    if (method === 'POST' && (freed !== undefined || hasStatus(error, 409))) {
      const existing = await findObject(api, buildObjectPath(step.change));
      // The API server may have carried out an earlier request that it answered with a timeout.
      if (hasManager(existing, (name) => name === UNFINISHED_MANAGER)) return existing!;
      if (existing !== undefined && freed !== undefined) throw changedSincePlanError();
    }
    if (freed === undefined) throw error;
    const written = await sendWithFreeAddresses(context, step, freed, method, path);
    reportLoss(step, 'Its old cluster IP or node port is taken, so it has a new one.');
    return written;
  }
}

async function createObject(context: WriteContext, step: Step, before: JsonObject): Promise<JsonObject> {
  const { plan, reportLoss } = context;
  const { key, unknownFields } = step.change;
  const lacksVolume = plan.claimsWithoutVolume.has(key);
  const recreate = plan.options.recreate.filter((what) => what !== 'volumes' || lacksVolume);
  const object = buildRestoredObject(before, toManifest(before, { recreate }).manifest);
  const keepsAddresses = isKind(before, 'Service') && !recreate.includes('addresses');
  // A load balancer outside the cluster knows the node ports, which a manifest omits.
  const sent = keepsAddresses ? { ...object, spec: getFields(before, 'spec') } : object;
  const path = `${buildObjectPath(step.change, true)}?fieldManager=${UNFINISHED_MANAGER}`;
  const created = await sendWithFreeAddresses(context, step, sent, 'POST', path);
  if (lacksVolume)
    reportLoss(step, describeDeletedVolume(getVolumeName(before), recreate.includes('volumes')));
  if (before['type'] === 'kubernetes.io/service-account-token')
    reportLoss(step, 'It has a new token, which its clients need.');
  if (unknownFields.length > 0)
    reportLoss(step, `This release cannot decode its fields ${unknownFields.join(', ')}.`);
  return created;
}

function buildRestoredObject(before: JsonObject, manifest: JsonObject): JsonObject {
  const lastApplied = getAtPath(before, 'metadata', 'annotations', LAST_APPLIED);
  const object =
    lastApplied === undefined
      ? manifest
      : withFields(manifest, 'metadata', {
          annotations: { ...getFields(manifest, 'metadata', 'annotations'), [LAST_APPLIED]: lastApplied },
        });
  return isKind(before, 'Job.batch') ? withFields(object, 'spec', { suspend: true }) : object;
}

/** @returns undefined if the API server has not rejected an address that the Service still asks for */
function withoutRejectedAddress(service: JsonObject, message: string): JsonObject | undefined {
  const spec = getFields(service, 'spec');
  if (message.includes('failed to allocate IP') && spec['clusterIP'] !== undefined)
    return { ...service, spec: withoutFields(spec, 'clusterIP', 'clusterIPs') };
  const ports = getList(spec, 'ports');
  if (!/nodeport/i.test(message) || !ports.some(({ nodePort }) => nodePort !== undefined)) return undefined;
  return {
    ...service,
    spec: {
      ...withoutFields(spec, 'healthCheckNodePort'),
      ports: ports.map((port) => withoutFields(port, 'nodePort')),
    },
  };
}
