/* Reads the objects again after the writes. An API server may accept a request and drop a part of it, and a controller may reverse it. */
import { isDeepStrictEqual } from 'node:util';
import { getAtPath, type JsonObject, LAST_APPLIED } from '@etcd-kloset/kubernetes';
import { forEachConcurrently } from '@etcd-kloset/timing';
import { findObject, type KubeApi, REQUESTS_AT_ONCE } from '../cluster/kube-api.ts';
import { formatOwners } from '../incident/classify-change.ts';
import { type ObjectChange } from '../incident/object-changes.ts';
import { applyFieldEdits, type FieldEdit, formatFieldPath } from '../objects/field-edits.ts';
import { getMetadata, isTerminating, withFields } from '../objects/object-fields.ts';
import { describeDeletionObstacle } from '../plan/deletion-obstacles.ts';
import { buildObjectPath, planStep, type Step } from '../plan/plan-step.ts';
import { KubeStatusError } from '../revert-error.ts';
import { findBindingFault } from './bind-volume.ts';
import { pause, type WriteContext } from './write-context.ts';
import { type WrittenStep } from './write-object.ts';

const POLL_MS = 500;

/** Waits until the deleted objects are gone and the claims are bound, or until the deadline. */
export async function waitForKubernetes(
  api: KubeApi,
  steps: readonly Step[],
  { deadline, signal }: { readonly deadline: number; readonly signal: AbortSignal },
): Promise<void> {
  const isPending = async ({ action, change, binding }: Step): Promise<boolean> => {
    if (binding !== undefined) return (await findBindingFault(api, binding)) !== undefined;
    return action === 'delete' && isTerminating(await findObject(api, buildObjectPath(change)));
  };
  await forEachConcurrently(steps, { atOnce: REQUESTS_AT_ONCE }, async (step) => {
    try {
      while (Date.now() < deadline && (await isPending(step))) await pause(POLL_MS, signal);
    } catch (error) {
      // The verification reports an object that cannot be read.
      if (!(error instanceof KubeStatusError)) throw error;
    }
  });
}

/**
 * @param losses the objects of which a part is already reported as lost, such as an owner or an address
 * @returns how each object differs from the state that its step intended
 */
export async function verifySteps(
  { api, plan }: WriteContext,
  steps: readonly WrittenStep[],
  losses: ReadonlyMap<ObjectChange, unknown>,
): Promise<Map<ObjectChange, string>> {
  const differences = new Map<ObjectChange, string>();
  const verify = async ({ step, object }: WrittenStep): Promise<string | undefined> => {
    const { change } = step;
    const live = await findObject(api, buildObjectPath(change));
    if (change.type === 'created') {
      if (live === undefined) return undefined;
      if (getMetadata(live, 'uid') === getMetadata(change.after, 'uid'))
        return `It still exists. ${describeDeletionObstacle(live)}`;
      return step.action === 'delete'
        ? 'It was created again during the revert. Remove it from the source of its controller.'
        : undefined;
    }
    if (change.partOf !== undefined)
      return isSamePart(object, live)
        ? undefined
        : 'The rollout of its workload has continued, and has replaced pods.';
    if (live === undefined || isTerminating(live)) return 'It was deleted again during the revert.';
    const bindingFault = step.binding && (await findBindingFault(api, step.binding));
    if (bindingFault !== undefined) return bindingFault;
    const hasLoss = losses.has(change);
    const { edits, problems } = planStep(withRecreatedUid(step, object), live, {
      ...plan.options,
      overwriteConflicts: true,
      ...(hasLoss && { recreate: ['addresses'] }),
    });
    const fields = edits
      .filter(({ path }) => path.at(-1) !== LAST_APPLIED)
      .filter((edit) => step.action !== 'create' || !isDefault(edit, object!))
      .map(formatFieldPath)
      .filter((field) => !step.conflicts.includes(field));
    if (step.restoresOwners && !hasLoss && formatOwners(live) !== formatOwners(change.before!))
      fields.push('metadata.ownerReferences');
    return fields.length === 0
      ? problems.find((problem) => !step.problems.includes(problem))
      : `It differs from the plan in ${fields.join(', ')}. Its schema, a webhook or a controller did not keep the old value.`;
  };
  await forEachConcurrently(steps, { atOnce: REQUESTS_AT_ONCE }, async (written) => {
    const difference = await verify(written).catch((error: unknown) => {
      if (!(error instanceof KubeStatusError)) throw error;
      return `It cannot be read again, so the result is unknown: ${error.message}`;
    });
    if (difference !== undefined) differences.set(written.step.change, difference);
  });
  return differences;
}

function isSamePart(written: JsonObject | undefined, live: JsonObject | undefined): boolean {
  const summarize = (part: JsonObject | undefined): unknown[] => [
    getMetadata(part, 'uid'),
    isTerminating(part),
    getAtPath(part, 'spec', 'replicas'),
  ];
  return isDeepStrictEqual(summarize(written), summarize(live));
}

/** A newer API server or definition adds defaults to an object as it is created. */
function isDefault(edit: FieldEdit, created: JsonObject): boolean {
  return edit.oldValue === undefined && !isDeepStrictEqual(applyFieldEdits(created, [edit]), created);
}

/** An object that the revert has created again keeps the later changes of the one that it replaces. */
function withRecreatedUid({ change, mayRecreate }: Step, written: JsonObject | undefined): ObjectChange {
  return mayRecreate && written !== undefined
    ? { ...change, after: withFields(change.after!, 'metadata', { uid: getMetadata(written, 'uid') }) }
    : change;
}
