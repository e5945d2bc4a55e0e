/* The first of the two writes to an object: its creation, its changed fields, or its deletion. */
import { getAtPath, type JsonObject, LAST_APPLIED, toManifest } from '@etcd-kloset/kubernetes';
import { findObject, UNFINISHED_MANAGER } from '../cluster/kube-api.ts';
import { applyFieldEdits } from '../objects/field-edits.ts';
import { withManager } from '../objects/field-managers.ts';
import {
  getFields,
  getList,
  getMetadata,
  isKind,
  withFields,
  withoutFields,
} from '../objects/object-fields.ts';
import { buildObjectPath, isSameWrite, planStep, type Step } from '../plan/plan-step.ts';
import { getVolumeName, REPLACE_VOLUME_ADVICE } from '../plan/volumes.ts';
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
      return { step, object: await sendStep(context, step) };
    } catch (error) {
      const isGone = hasStatus(error, 404) && step.action !== 'create';
      if ((!hasStatus(error, 409) && !isGone) || attempt === MAX_ATTEMPTS) throw error;
    }
    step = planStep(planned.change, await findObject(api, buildObjectPath(planned.change)), plan.options);
    const isAlreadyDone = step.action === 'none' && step.problems.length === 0;
    if (!isAlreadyDone && !isSameWrite(planned, step)) throw changedSincePlanError();
    for (const problem of step.problems)
      if (!planned.problems.includes(problem)) context.reportLoss(planned, problem);
  }
}

async function sendStep(context: WriteContext, step: Step): Promise<JsonObject | undefined> {
  const { api } = context;
  const { change, live, action, edits } = step;
  const path = buildObjectPath(change);
  if (action === 'create') return createObject(context, step);
  if (action === 'delete') {
    const preconditions = {
      uid: getMetadata(live, 'uid'),
      resourceVersion: getMetadata(live, 'resourceVersion'),
    };
    await api.request('DELETE', path, { preconditions, propagationPolicy: 'Background' });
    return undefined;
  }
  if (action !== 'update') return live;
  const edited = withManager(applyFieldEdits(live!, edits), UNFINISHED_MANAGER);
  return api.request('PUT', `${path}?fieldManager=${UNFINISHED_MANAGER}`, edited);
}

async function createObject(context: WriteContext, step: Step): Promise<JsonObject> {
  const { api, plan, missing, reportLoss } = context;
  const { key, place, unknownFields } = step.change;
  const before = step.change.before!;
  const isClaimOfNamespace = ({ change }: Step): boolean =>
    change.place.namespace === place.namespace && isKind(change.before, 'PersistentVolumeClaim');
  if (isKind(before, 'StatefulSet.apps') && [...missing].some(isClaimOfNamespace))
    throw new RevertError(
      'revert.waiting',
      'It would create empty volumes, because a claim in its namespace is not restored yet.',
    );
  const lacksVolume = plan.claimsWithoutVolume.has(key);
  const recreate = plan.options.recreate.filter((what) => what !== 'volumes' || lacksVolume);
  const create = (object: JsonObject): Promise<JsonObject> =>
    api.request(
      'POST',
      `${buildObjectPath(step.change, true)}?fieldManager=${UNFINISHED_MANAGER}`,
      withManager(object, UNFINISHED_MANAGER),
    );
  const object = buildRestoredObject(before, toManifest(before, { recreate }).manifest);
  const keepsAddresses = isKind(before, 'Service') && !recreate.includes('addresses');
  // A load balancer outside the cluster knows the node ports, which a manifest omits.
  let sent = keepsAddresses ? { ...object, spec: getFields(before, 'spec') } : object;
  let created: JsonObject | undefined;
  while (created === undefined) {
    try {
      created = await create(sent);
    } catch (error) {
      const freed =
        isKind(before, 'Service') && hasStatus(error, 422)
          ? withoutRejectedAddress(sent, error.message)
          : undefined;
      if (freed === undefined) throw error;
      // The address of a Service that exists again is taken too, which is an ordinary conflict.
      if ((await findObject(api, buildObjectPath(step.change))) !== undefined) throw changedSincePlanError();
      sent = freed;
    }
  }
  if (keepsAddresses && sent['spec'] !== before['spec'])
    reportLoss(step, 'Its old cluster IP or node port is taken, so it has a new one.');
  if (lacksVolume)
    reportLoss(
      step,
      `Its volume ${getVolumeName(before)} was deleted, and a backup of etcd does not have its contents. ${recreate.includes('volumes') ? 'It gets an empty one.' : `Check that the storage still exists. If it does not, ${REPLACE_VOLUME_ADVICE}`}`,
    );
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
