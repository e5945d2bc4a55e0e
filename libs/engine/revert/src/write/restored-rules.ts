/*
 * Suspends a restored rule while it rejects objects that had existed under it. A suspended rule is marked as unfinished,
 * so the next run reinstates it if this one is interrupted.
 */
import { type JsonObject } from '@etcd-kloset/kubernetes';
import { findObject, UNFINISHED_MANAGER } from '../cluster/kube-api.ts';
import { findAdmissionRule } from '../objects/admission-rules.ts';
import { withManager } from '../objects/field-managers.ts';
import { formatObjectName, getMetadata, getNamespace } from '../objects/object-fields.ts';
import { buildObjectPath, type Step } from '../plan/plan-step.ts';
import { KubeStatusError } from '../revert-error.ts';
import { finishObject } from './finish-object.ts';
import { editObject, pause, SETTLE_MS, type WriteContext } from './write-context.ts';

/** The API server's reason for refusing the object of a step, or one of its pods. */
export type Rejection = readonly [step: Step, error: Error];

export class RestoredRules {
  readonly #context: WriteContext;
  readonly #rules: Set<Step>;
  readonly #suspended = new Map<Step, JsonObject>();

  constructor(context: WriteContext) {
    this.#context = context;
    // A rule that the deletion has spared, or that a user has replaced with another one, is not the revert's to suspend.
    this.#rules = new Set(
      context.plan.steps.filter(
        ({ change: { type, before }, live, action, problems }) =>
          type === 'deleted' &&
          findAdmissionRule(before) !== undefined &&
          action !== 'update' &&
          problems.length === 0 &&
          getMetadata(live, 'uid') !== getMetadata(before, 'uid'),
      ),
    );
  }

  /** Lists the restored rules that may have caused a rejection. */
  listCauses([{ change }, { message }]: Rejection): Step[] {
    return [...this.#rules].filter(
      ({ change: { place, before } }) =>
        getNamespace(place) === change.place.namespace &&
        findAdmissionRule(before)!.hasRejected(message, before!),
    );
  }

  async suspend(rejections: readonly Rejection[]): Promise<void> {
    const { api, note, signal } = this.#context;
    const causes = new Set(rejections.flatMap((rejection) => this.listCauses(rejection)));
    const active = [...causes].filter((step) => !this.#suspended.has(step));
    // The pods that a LimitRange admits must be created first, so that they get its defaults.
    if (active.length > 0) await pause(SETTLE_MS, signal);
    for (const step of active) {
      const path = buildObjectPath(step.change);
      const rule = findAdmissionRule(step.change.before)!;
      const edit = (current: JsonObject): JsonObject =>
        withManager(rule.suspend(current), UNFINISHED_MANAGER);
      try {
        const live = await findObject(api, path);
        if (live === undefined) continue;
        this.#suspended.set(step, await editObject(api, path, live, edit, UNFINISHED_MANAGER));
        note(
          `the rules of ${formatObjectName(step.change.place)} reject objects that had existed under them, and are suspended until this command has finished`,
        );
      } catch (error) {
        if (!(error instanceof KubeStatusError)) throw error;
        // The rejected objects are then reported as not restored.
        this.#rules.delete(step);
      }
    }
  }

  /** @returns the rules that stay suspended, each with the API server's error */
  async reinstate(): Promise<Map<Step, KubeStatusError>> {
    const failures = new Map<Step, KubeStatusError>();
    for (const [step, suspended] of this.#suspended) {
      try {
        await finishObject(this.#context, { ...step, restoresOwners: false }, suspended);
      } catch (error) {
        if (!(error instanceof KubeStatusError)) throw error;
        failures.set(step, error);
      }
    }
    return failures;
  }
}
