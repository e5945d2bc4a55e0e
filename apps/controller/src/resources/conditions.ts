import { type KubeObject } from '../kube/kube-object.ts';

export interface Condition {
  readonly type: string;
  readonly status: 'True' | 'False' | 'Unknown';
  /** A machine-readable CamelCase identifier. */
  readonly reason: string;
  readonly message: string;
  readonly lastTransitionTime: string;
  readonly observedGeneration?: number;
}

export type NewCondition = Pick<Condition, 'type' | 'status' | 'reason' | 'message'>;

/**
 * Builds the condition that tells kstatus (used by Helm and Flux) that a resource is in progress or has
 * failed. A resource in its desired state has neither `Reconciling` nor `Stalled`.
 */
export function buildProgressCondition(
  type: 'Reconciling' | 'Stalled',
  { reason, message }: Pick<NewCondition, 'reason' | 'message'>,
): NewCondition {
  return { type, status: 'True', reason, message };
}

/** Keeps messages below the Kubernetes limit for a condition message. */
const LONGEST_MESSAGE = 32_000;

/**
 * Adds `observedGeneration` and `lastTransitionTime` to new conditions. The time changes only if the
 * condition's status changed.
 */
export function withTransitionTimes(
  { metadata }: KubeObject,
  previousConditions: readonly Condition[] = [],
  newConditions: readonly NewCondition[],
  time = new Date(),
): Condition[] {
  return newConditions.map((condition) => {
    const previousCondition = previousConditions.find(({ type }) => type === condition.type);
    return {
      ...condition,
      message: condition.message.slice(0, LONGEST_MESSAGE),
      lastTransitionTime:
        previousCondition?.status === condition.status
          ? previousCondition.lastTransitionTime
          : time.toISOString().replace(/\.\d+Z$/, 'Z'),
      ...(metadata.generation === undefined ? {} : { observedGeneration: metadata.generation }),
    };
  });
}
