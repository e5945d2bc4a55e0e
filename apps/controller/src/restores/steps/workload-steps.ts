import { type KubeRequests } from '../../kube/kube-client.ts';
import { formatSelector, buildObjectPath, type Pod, type Workload } from '../../kube/workloads.ts';
import { type Destination, type Pause, type Scalable } from '../../resources/restore-run.ts';
import { findOwnerReference } from '../../products/product-steps.ts';
import { deletePod, forceDeleteIfStuckTerminating, isTerminatingOnLostNode } from './end-pods.ts';
import {
  firstUnfinishedOrDone,
  doneResult,
  awaitAllBeforeRethrowing,
  type Step,
  type StepResult,
  waitingResult,
} from './step.ts';

const DRY_RUN = '?dryRun=All';

export const pauseOperator: Step = async ({ kube, plan: { destination } }) => {
  for (const pause of destination.pauses) await setPauseField(kube, pause, pause.value);
  return doneResult(describePauses('Paused', destination.pauses));
};

export const resumeOperator: Step = async ({ kube, plan: { destination } }) => {
  for (const pause of destination.pauses) await setPauseField(kube, pause, pause.previous);
  return doneResult(describePauses('Resumed', destination.pauses));
};

export const stopClients: Step = async ({ kube, plan: { destination } }) => {
  const results = await awaitAllBeforeRethrowing(
    destination.clients.map((client) => stopWorkload(kube, client, 'client')),
  );
  return firstUnfinishedOrDone(results, describeWorkloads('Stopped', destination.clients));
};

export const startClients: Step = async ({ kube, plan: { destination } }) => {
  await awaitAllBeforeRethrowing(
    destination.clients.map((client) => scaleWorkload(kube, client, client.replicas)),
  );
  return doneResult(describeWorkloads('Started', destination.clients));
};

/** This step runs after the operator is resumed, because a client may need the operator to recreate its etcd user. */
export const awaitClientsReady: Step = async ({ kube, run, plan: { destination } }) => {
  if (run.metadata.deletionTimestamp !== undefined)
    return doneResult('The run was deleted, so it does not wait for the clients.');
  const results = await awaitAllBeforeRethrowing(
    destination.clients.map(async ({ kind, namespace, name, replicas }) => {
      const workload = await kube.find<Workload>(buildObjectPath(kind, namespace, name));
      const isReadyOrNotExpected =
        workload === undefined || replicas === 0 || (workload.status?.readyReplicas ?? 0) > 0;
      return isReadyOrNotExpected ? doneResult('') : waitingResult(`No pod of the ${kind} ${name} is ready.`);
    }),
  );
  return firstUnfinishedOrDone(results, 'The clients are ready.');
};

export const stopEtcd: Step = ({ kube, plan }) =>
  stopWorkload(kube, plan.destination.volumes!.statefulSet, 'etcd');

export const startEtcd: Step = async ({ kube, plan }) => {
  const { statefulSet } = plan.destination.volumes!;
  await scaleWorkload(kube, statefulSet, statefulSet.replicas);
  return doneResult(describeWorkloads('Started', [statefulSet]));
};

/**
 * Sends the requests that pause and stop a destination as dry runs. A missing permission or a webhook would otherwise fail the run
 * after it has stopped some clients.
 *
 * @throws ControllerError
 */
export async function dryRunPauseAndScaleDown(
  kube: KubeRequests,
  { pauses, clients, volumes }: Destination,
): Promise<void> {
  for (const pause of pauses) await setPauseField(kube, pause, pause.value, DRY_RUN);
  for (const scalableWorkload of volumes === undefined ? clients : [...clients, volumes.statefulSet]) {
    const workload = await scaleWorkload(kube, scalableWorkload, 0, DRY_RUN);
    if (workload !== undefined)
      await kube.list(
        buildObjectPath('Pod', scalableWorkload.namespace),
        formatSelector(workload.spec.selector),
      );
  }
}

/**
 * Stops a workload. The step is done when the workload's controller has seen that it has no replicas, and its last pod
 * has ended. A member's pod must be gone, because it holds its claim. A client's pod on a lost node is left to
 * Kubernetes.
 */
async function stopWorkload(
  kube: KubeRequests,
  scalable: Scalable,
  role: 'etcd' | 'client',
): Promise<StepResult> {
  const { kind, namespace, name } = scalable;
  const workload = await scaleWorkload(kube, scalable, 0);
  if (workload === undefined) return doneResult(`The ${kind} ${name} no longer exists.`);
  const { metadata, spec, status } = workload;
  if (spec.replicas !== 0 || (status?.observedGeneration ?? 0) < metadata.generation!)
    return waitingResult(`Stopping the ${kind} ${name}.`);
  const { items: podsMatchingSelector } = await kube.list<Pod>(
    buildObjectPath('Pod', namespace),
    formatSelector(spec.selector),
  );
  const ownedPods = podsMatchingSelector.filter((pod) => {
    const owner = findOwnerReference(pod);
    if (kind === 'StatefulSet') return owner?.uid === metadata.uid;
    const hasEnded = pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed';
    return owner?.name === `${name}-${pod.metadata.labels?.['pod-template-hash'] ?? ''}` && !hasEnded;
  });
  const remainingPodNames: string[] = [];
  for (const pod of ownedPods) {
    // Delete a StatefulSet's pods directly, because with `OrderedReady` Kubernetes deletes no pod while another one is unhealthy.
    if (kind === 'StatefulSet' && pod.metadata.deletionTimestamp === undefined) await deletePod(kube, pod);
    if (role === 'etcd') await forceDeleteIfStuckTerminating(kube, pod);
    if (role === 'etcd' || !(await isTerminatingOnLostNode(kube, pod)))
      remainingPodNames.push(pod.metadata.name);
  }
  if (remainingPodNames.length === 0) return doneResult(describeWorkloads('Stopped', [scalable]));
  return waitingResult(`Waiting for these pods to end: ${formatTruncatedList(remainingPodNames)}.`);
}

/** @returns the workload as it was before, or undefined if it no longer exists */
async function scaleWorkload(
  kube: KubeRequests,
  { kind, namespace, name }: Scalable,
  replicas: number,
  query = '',
): Promise<Workload | undefined> {
  const path = buildObjectPath(kind, namespace, name);
  const workload = await kube.find<Workload>(path);
  if (workload !== undefined && workload.spec.replicas !== replicas)
    await kube.patch(`${path}/scale${query}`, { spec: { replicas } });
  return workload;
}

async function setPauseField(
  kube: KubeRequests,
  { path, field: fieldPathKeys }: Pause,
  value: string | undefined,
  query = '',
): Promise<void> {
  const object = await kube.find<unknown>(path);
  const currentValue = fieldPathKeys.reduce(
    (at, key) => (at as Readonly<Record<string, unknown>> | undefined)?.[key],
    object,
  );
  if (object === undefined || currentValue === value) return;
  await kube.patch(
    path + query,
    fieldPathKeys.reduceRight<unknown>((inner, key) => ({ [key]: inner }), value ?? null) as object,
  );
}

function describePauses(verb: string, pauses: readonly Pause[]): string {
  return pauses.length === 0
    ? ''
    : `${verb} ${formatTruncatedList(pauses.map(({ object: pausedObjectName }) => pausedObjectName))}.`;
}

function describeWorkloads(verb: string, workloads: readonly Scalable[]): string {
  return workloads.length === 0
    ? 'The plan has no clients.'
    : `${verb} ${formatTruncatedList(workloads.map(({ kind, name }) => `${kind} ${name}`))}.`;
}

const MAX_NAMED = 5;

/** Lists only the first few names, because a shared etcd can have hundreds of tenants. */
export function formatTruncatedList(names: readonly string[]): string {
  return (
    names.slice(0, MAX_NAMED).join(', ') +
    (names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : '')
  );
}
