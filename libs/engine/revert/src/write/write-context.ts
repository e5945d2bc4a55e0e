import { setTimeout as sleep } from 'node:timers/promises';
import { type JsonObject } from '@etcd-kloset/kubernetes';
import { type KubeApi, MANAGER, type OwnerFinder } from '../cluster/kube-api.ts';
import { getMetadata } from '../objects/object-fields.ts';
import { type RevertPlan } from '../plan/plan-revert.ts';
import { type Step } from '../plan/plan-step.ts';
import { hasStatus, RevertError } from '../revert-error.ts';

export interface WriteContext {
  /** Records the revision of each write. */
  readonly api: KubeApi;
  readonly plan: RevertPlan;
  readonly findOwner: OwnerFinder;
  /** The objects that the plan restores and that do not exist yet. */
  readonly missing: Set<Step>;
  /** Records a part of an object that cannot be restored. */
  readonly reportLoss: (step: Step, sentence: string) => void;
  readonly note: (sentence: string) => void;
  readonly signal: AbortSignal;
}

export const RETRY_MS = 1000;
/** How long the controllers get to react to writes. */
export const SETTLE_MS = 3000;

/** Controllers update the status of a new object several times in a row. */
export const MAX_ATTEMPTS = 10;

/**
 * Replaces an object with `edit(object)`, on the condition that it has not changed. If it has, the edit is repeated on
 * the newer version of the same object.
 */
export async function editObject(
  api: KubeApi,
  path: string,
  object: JsonObject,
  edit: (current: JsonObject) => JsonObject,
  manager = MANAGER,
): Promise<JsonObject> {
  for (let [current, attempt] = [object, 1]; ; attempt++) {
    try {
      return await api.request('PUT', `${path}?fieldManager=${manager}`, edit(current));
    } catch (error) {
      if (!hasStatus(error, 409) || attempt === MAX_ATTEMPTS) throw error;
    }
    current = await api.request('GET', path);
    if (getMetadata(current, 'uid') !== getMetadata(object, 'uid')) throw changedSincePlanError();
  }
}

/** @throws the signal's reason */
export async function pause(durationMs: number, signal: AbortSignal): Promise<void> {
  await sleep(durationMs, undefined, { signal }).catch(() => signal.throwIfAborted());
}

export function changedSincePlanError(): RevertError {
  return new RevertError('revert.changed', 'It was changed after the plan was made. Run this command again.');
}
