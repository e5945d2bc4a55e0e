/* Decides what happens to the pods and other dependents of an object that the revert deletes, replaces or rolls out. */
import { isDeepStrictEqual } from 'node:util';
import { formatCountWithNoun } from '@etcd-kloset/errors';
import { getAtPath, type JsonObject } from '@etcd-kloset/kubernetes';
import { mapConcurrently } from '@etcd-kloset/timing';
import {
  buildPath,
  type KubeApi,
  listAncestorUids,
  listObjects,
  REQUESTS_AT_ONCE,
} from '../cluster/kube-api.ts';
import { applyFieldEdits } from '../objects/field-edits.ts';
import {
  getFields,
  getList,
  getMetadata,
  isCustomResource,
  isKind,
  isTerminating,
  listOwnerUids,
} from '../objects/object-fields.ts';
import { updatesOnDelete } from '../objects/workloads.ts';
import { hasStatus } from '../revert-error.ts';
import { mayDelete, type Step } from './plan-step.ts';

/** The controllers of these kinds adopt the dependents that match their selector. */
const ADOPTING_KINDS = ['Deployment.apps', 'StatefulSet.apps', 'DaemonSet.apps', 'ReplicaSet.apps'];

export async function planDisruptions(api: KubeApi, steps: readonly Step[]): Promise<Step[]> {
  // The incident may have made an older object the dependent of a new one.
  const adopterUids = new Set(
    steps.flatMap(({ change, live }) => (change.type === 'created' ? [] : listOwnerUids(live))),
  );
  const isAffected = (step: Step): boolean => (mayDelete(step) && mayOwnPods(step)) || rollsOut(step);
  const namespaces = new Set(
    steps
      .filter((step) => isAffected(step) || mayHaveStuckPods(step))
      .flatMap(({ change }) => change.place.namespace ?? []),
  );
  const podsByNamespace = new Map<string | undefined, Map<string, JsonObject[]> | undefined>();
  for (const namespace of namespaces) podsByNamespace.set(namespace, await listPodsByOwner(api, namespace));
  return steps.map((step) => {
    const uid = getMetadata(step.live, 'uid');
    if (step.action === 'delete' && adopterUids.has(uid))
      return { ...step, keepsDependents: true, disruption: 'the older objects that it has adopted stay' };
    if (evictsPods(step)) return { ...step, disruption: 'Kubernetes then evicts pods from this node' };
    const podsByOwner = podsByNamespace.get(step.change.place.namespace);
    const pods = podsByOwner && (podsByOwner.get(uid) ?? []);
    return {
      ...step,
      ...(isAffected(step) && judgeDisruption(step, pods)),
      problems: [...step.problems, ...reportStuckPods(step, pods)],
    };
  });
}

function mayOwnPods({ live, change }: Step): boolean {
  return (
    isKind(live, ...ADOPTING_KINDS, 'Job.batch', 'CronJob.batch', 'ReplicationController') ||
    isCustomResource(change.place)
  );
}

export function rollsOut({ live, edits }: Step): boolean {
  return (
    isKind(live, ...ADOPTING_KINDS) && edits.some(({ path }) => path[0] === 'spec' && path[1] === 'template')
  );
}

function evictsPods(step: Step): boolean {
  const { live, edits } = step;
  if (!isKind(live, 'Node')) return false;
  const countEvictingTaints = (node: JsonObject): number =>
    getList(node, 'spec', 'taints').filter(({ effect }) => effect === 'NoExecute').length;
  return (
    step.action === 'delete' ||
    countEvictingTaints(applyFieldEdits(live!, edits)) > countEvictingTaints(live!)
  );
}

/** @param pods undefined if they cannot be listed */
function judgeDisruption(
  step: Step,
  pods: readonly JsonObject[] | undefined,
): Pick<Step, 'keepsDependents' | 'disruption'> {
  const podsText = pods === undefined ? 'its pods' : `its ${formatCountWithNoun(pods.length, 'pod')}`;
  const keepsDependents = step.action === 'update' && step.mayRecreate && canAdopt(step, pods);
  if (mayDelete(step) && !keepsDependents)
    return {
      disruption: `${step.action === 'delete' ? 'also' : 'that'} deletes everything that it owns${pods?.length === 0 ? '' : `, including ${podsText}, at once`}`,
    };
  if (pods?.length === 0) return { keepsDependents };
  const isAtOnce =
    getAtPath(applyFieldEdits(step.live!, step.edits), 'spec', 'strategy', 'type') === 'Recreate';
  return {
    keepsDependents,
    disruption: rollsOut(step)
      ? `a rollout replaces ${podsText}${isAtOnce ? ' at once' : ''}, unless they have the old template`
      : `it keeps ${podsText}`,
  };
}

/** Whether this run or an earlier one reverts the template of a StatefulSet. */
function mayHaveStuckPods(step: Step): boolean {
  const {
    live,
    change: { before, after },
  } = step;
  if (!isKind(live, 'StatefulSet.apps')) return false;
  const hasOldTemplate = (set: JsonObject | undefined): boolean =>
    isDeepStrictEqual(getAtPath(set, 'spec', 'template'), getAtPath(before, 'spec', 'template'));
  return rollsOut(step) || (after !== undefined && !hasOldTemplate(after) && hasOldTemplate(live));
}

/** A rollout of a StatefulSet waits for a pod that is not ready, even if the reverted template would repair it. */
function reportStuckPods(step: Step, pods: readonly JsonObject[] = []): string[] {
  const { live } = step;
  if (!mayHaveStuckPods(step)) return [];
  const isManual = updatesOnDelete(live);
  const blocksRollout = (pod: JsonObject): boolean =>
    getAtPath(live, 'spec', 'podManagementPolicy') !== 'Parallel' &&
    !getList(pod, 'status', 'conditions').some(({ type, status }) => type === 'Ready' && status === 'True');
  const hasLiveTemplate = (pod: JsonObject): boolean =>
    getMetadata(pod, 'labels', 'controller-revision-hash') === getAtPath(live, 'status', 'updateRevision');
  const names = pods
    .filter((pod) => hasLiveTemplate(pod) === rollsOut(step) && !isTerminating(pod))
    .filter((pod) => isManual || blocksRollout(pod))
    .map((pod) => getMetadata(pod, 'name'));
  return names.length === 0
    ? []
    : [
        `Kubernetes does not replace these pods, which have the wrong template. After the revert, run kubectl delete pod -n ${getMetadata(live, 'namespace')} ${names.join(' ')}.`,
      ];
}

function canAdopt({ change: { before }, live }: Step, pods: readonly JsonObject[] | undefined): boolean {
  if (!isKind(live, ...ADOPTING_KINDS)) return false;
  const selector = getFields(before, 'spec', 'selector');
  const listClaimNames = (set: JsonObject | undefined): string[] =>
    getList(set, 'spec', 'volumeClaimTemplates').map((template) => getMetadata(template, 'name'));
  const hasSameSelector = isDeepStrictEqual(selector, getFields(live, 'spec', 'selector'));
  if (pods === undefined || pods.length === 0)
    return hasSameSelector && isDeepStrictEqual(listClaimNames(before), listClaimNames(live));
  const matchesSelector = (pod: JsonObject): boolean =>
    selector['matchExpressions'] === undefined &&
    Object.entries(getFields(selector, 'matchLabels')).every(
      ([name, value]) => getAtPath(pod, 'metadata', 'labels', name) === value,
    );
  // A StatefulSet stops at a pod that lacks one of its claims, because it cannot add a volume to a pod.
  const hasClaims = (pod: JsonObject): boolean =>
    listClaimNames(before).every((claim) =>
      getList(pod, 'spec', 'volumes').some(({ name }) => name === claim),
    );
  return pods.every((pod) => (hasSameSelector || matchesSelector(pod)) && hasClaims(pod));
}

/** @returns the pods by the UID of each direct and indirect owner, or undefined if the user may not read them */
async function listPodsByOwner(
  api: KubeApi,
  namespace: string,
): Promise<Map<string, JsonObject[]> | undefined> {
  try {
    const pods = await listObjects(api, buildPath('v1', { resource: 'pods', namespace }));
    const podsByOwner = new Map<string, JsonObject[]>();
    const siblingLists = Map.groupBy(pods, (pod) => listOwnerUids(pod).join()).values();
    await mapConcurrently([...siblingLists], REQUESTS_AT_ONCE, async (siblings) => {
      for (const uid of await listAncestorUids(api, siblings.slice(0, 1)))
        podsByOwner.set(uid, [...(podsByOwner.get(uid) ?? []), ...siblings]);
    });
    return podsByOwner;
  } catch (error) {
    if (hasStatus(error, 403)) return undefined;
    throw error;
  }
}
