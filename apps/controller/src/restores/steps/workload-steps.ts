import { type KubeRequests } from '../../kube/kube-client.ts';
import { formatSelector, objectPath, type Pod, type Workload } from '../../kube/workloads.ts';
import { type Pause, type Scalable } from '../../resources/restore-run.ts';
import { findOwner } from '../../products/product-steps.ts';
import { combineResults, done, settleAll, type Step, type StepResult, waiting } from './step.ts';

export const pauseOperator: Step = async ({ kube, plan: { destination } }) => {
  for (const pause of destination.pauses) await setPauseField(kube, pause, pause.value);
  return done(describePauses('Paused', destination.pauses));
};

export const resumeOperator: Step = async ({ kube, plan: { destination } }) => {
  for (const pause of destination.pauses) await setPauseField(kube, pause, pause.previous);
  return done(describePauses('Resumed', destination.pauses));
};

export const stopClients: Step = async ({ kube, plan: { destination } }) => {
  const results = await settleAll(destination.clients.map((client) => stopWorkload(kube, client)));
  return combineResults(results, describeWorkloads('Stopped', destination.clients));
};

/** A rollback does not wait for the clients, because the old cluster may have been broken to begin with. */
export const startClients: Step = async ({ kube, run, status, plan: { destination } }) => {
  const waits = status.phase === 'Running' && run.metadata.deletionTimestamp === undefined;
  const results = await settleAll(
    destination.clients.map(async (client) => {
      const workload = await scaleWorkload(kube, client, client.replicas);
      const isServing =
        workload === undefined || client.replicas === 0 || (workload.status?.readyReplicas ?? 0) > 0;
      return isServing || !waits
        ? done('')
        : waiting(`No pod of the ${client.kind} ${client.name} is ready.`);
    }),
  );
  return combineResults(results, describeWorkloads('Started', destination.clients));
};

export const stopEtcd: Step = ({ kube, plan }) => stopWorkload(kube, plan.destination.volumes!.statefulSet);

export const startEtcd: Step = async ({ kube, plan }) => {
  const { statefulSet } = plan.destination.volumes!;
  await scaleWorkload(kube, statefulSet, statefulSet.replicas);
  return done(describeWorkloads('Started', [statefulSet]));
};

/** Done when the workload's controller has seen that it has no replicas, and its last pod has ended. */
async function stopWorkload(kube: KubeRequests, scalable: Scalable): Promise<StepResult> {
  const { kind, namespace, name } = scalable;
  const workload = await scaleWorkload(kube, scalable, 0);
  if (workload === undefined) return done(`The ${kind} ${name} no longer exists.`);
  const { metadata, spec, status } = workload;
  if (spec.replicas !== 0 || (status?.observedGeneration ?? 0) < metadata.generation!)
    return waiting(`Stopping the ${kind} ${name}.`);
  const { items } = await kube.list<Pod>(objectPath('Pod', namespace), formatSelector(spec.selector));
  const running = items.find((pod) => {
    const owner = findOwner(pod);
    if (kind === 'StatefulSet') return owner?.uid === metadata.uid;
    const hasEnded = pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed';
    return owner?.name === `${name}-${pod.metadata.labels?.['pod-template-hash'] ?? ''}` && !hasEnded;
  });
  if (running === undefined) return done(describeWorkloads('Stopped', [scalable]));
  return waiting(
    `Waiting for the pod ${running.metadata.name} to end. If its node is lost, delete the pod with --force.`,
  );
}

/** @returns the workload as it was before, or undefined if it no longer exists */
async function scaleWorkload(
  kube: KubeRequests,
  { kind, namespace, name }: Scalable,
  replicas: number,
): Promise<Workload | undefined> {
  const path = objectPath(kind, namespace, name);
  const workload = await kube.find<Workload>(path);
  if (workload !== undefined && workload.spec.replicas !== replicas)
    await kube.patch(`${path}/scale`, { spec: { replicas } });
  return workload;
}

async function setPauseField(
  kube: KubeRequests,
  { path, field }: Pause,
  value: string | undefined,
): Promise<void> {
  const object = await kube.find<unknown>(path);
  const current = field.reduce(
    (at, key) => (at as Readonly<Record<string, unknown>> | undefined)?.[key],
    object,
  );
  if (object === undefined || current === value) return;
  await kube.patch(
    path,
    field.reduceRight<unknown>((inner, key) => ({ [key]: inner }), value ?? null) as object,
  );
}

function describePauses(verb: string, pauses: readonly Pause[]): string {
  return pauses.length === 0
    ? 'No operator manages this etcd.'
    : `${verb} ${pauses.map(({ object }) => object).join(', ')}.`;
}

function describeWorkloads(verb: string, workloads: readonly Scalable[]): string {
  return workloads.length === 0
    ? 'The plan has no clients.'
    : `${verb} ${workloads.map(({ kind, name }) => `${kind} ${name}`).join(', ')}.`;
}
