/* Reads the state of a workload's pods from its status. */
import { getAtPath, type JsonObject } from '@etcd-kloset/kubernetes';
import { isKind } from './object-fields.ts';

export const ROLLING_KINDS = ['Deployment.apps', 'StatefulSet.apps', 'DaemonSet.apps'];

function getCount(workload: JsonObject | undefined, field: string, fieldOfDaemonSet: string): number {
  return Number(getAtPath(workload, 'status', field) ?? getAtPath(workload, 'status', fieldOfDaemonSet) ?? 0);
}

export function countPods(workload: JsonObject | undefined): number {
  return getCount(workload, 'replicas', 'currentNumberScheduled');
}

/** Counts the pods that have the workload's own template. */
export function countUpdatedPods(workload: JsonObject | undefined): number {
  return getCount(workload, 'updatedReplicas', 'updatedNumberScheduled');
}

export function isPaused(workload: JsonObject | undefined): boolean {
  return isKind(workload, 'Deployment.apps') && getAtPath(workload, 'spec', 'paused') === true;
}

export function updatesOnDelete(workload: JsonObject | undefined): boolean {
  return getAtPath(workload, 'spec', 'updateStrategy', 'type') === 'OnDelete';
}

/** Whether some pods have an older template, because a rollout is running, stuck, partitioned or manual. */
export function hasUnfinishedRollout(workload: JsonObject | undefined): boolean {
  return isKind(workload, ...ROLLING_KINDS) && countPods(workload) > countUpdatedPods(workload);
}
