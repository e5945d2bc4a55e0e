/* Reads the objects again after the writes. An API server may accept a request and drop a part of it, and a controller may reverse it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { type JsonObject, LAST_APPLIED } from '@etcd-kloset/kubernetes';
import { forEachConcurrently } from '@etcd-kloset/timing';
import { findObject, REQUESTS_AT_ONCE } from '../cluster/kube-api.ts';
import { formatOwners } from '../incident/classify-change.ts';
import { type ObjectChange } from '../incident/object-changes.ts';
import { applyFieldEdits, type FieldEdit, formatFieldPath } from '../objects/field-edits.ts';
import { getMetadata, isTerminating, withFields } from '../objects/object-fields.ts';
import { buildObjectPath, planStep, type Step } from '../plan/plan-step.ts';
import { KubeStatusError } from '../revert-error.ts';
import { type WriteContext } from './write-context.ts';
import { type WrittenStep } from './write-object.ts';

const POLL_MS = 500;

interface VerifyOptions {
  /** How long to wait for the finalizers of a deleted object. */
  readonly waitMs: number;
  readonly signal: AbortSignal;
  /** The objects of which a part is already reported as lost, such as an owner or an address. */
  readonly losses: ReadonlyMap<ObjectChange, unknown>;
}

/** @returns how each object differs from the state that its step intended */
export async function verifySteps(
  { api, plan }: WriteContext,
  steps: readonly WrittenStep[],
  { waitMs, signal, losses }: VerifyOptions,
): Promise<Map<ObjectChange, string>> {
  const differences = new Map<ObjectChange, string>();
  const deadline = Date.now() + waitMs;
  const verify = async ({ step, object }: WrittenStep): Promise<string | undefined> => {
    const { change } = step;
    const live = await findObject(api, buildObjectPath(change));
    if (change.type === 'created') {
      if (live === undefined || getMetadata(live, 'uid') !== getMetadata(change.after, 'uid'))
        return undefined;
      if (Date.now() >= deadline) return 'It still exists. Check its finalizers.';
      await sleep(POLL_MS, undefined, { signal }).catch(() => signal.throwIfAborted());
      return verify({ step, object });
    }
    if (live === undefined || isTerminating(live)) return 'It was deleted again during the revert.';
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
