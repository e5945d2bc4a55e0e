import { type RestoreTask } from '@etcd-kloset/kubernetes';
import { type KubeObject } from '../../kube/kube-object.ts';
import {
  type Claim,
  type Job,
  buildObjectPath,
  type Pod,
  type StatefulSet,
  type Volume,
  buildPersistentVolumePath,
  type Workload,
} from '../../kube/workloads.ts';
import { type MemoryKube } from './memory-kube.ts';

interface JobWithTemplate extends Job {
  readonly spec: Pick<Workload['spec'], 'template'>;
}

/** Does the work of a Job's pod. It is called once per round, until it returns a result. */
export type JobRunner = (task: RestoreTask, pod: Pod) => 'Complete' | 'Failed' | undefined;

/** Keeps a deleted pod for one more round, as its grace period would. */
const KUBELET = 'test/kubelet';

/** A pod with this label is not ready, and ends only if it is deleted without a grace period. */
export const STUCK = 'test/stuck';

/** Runs Kubernetes' controllers for pods, workloads, Jobs and storage once. Each makes at most one change per object. */
export function runControllers(kube: MemoryKube, runJob: JobRunner): void {
  reconcileVolumes(kube);
  reconcileClaims(kube);
  reconcilePods(kube);
  for (const [path, set] of kube.entries<StatefulSet>('statefulsets')) reconcileStatefulSet(kube, path, set);
  for (const [path, each] of kube.entries<Workload>('deployments')) reconcileDeployment(kube, path, each);
  for (const [path, job] of kube.entries<JobWithTemplate>('jobs')) reconcileJob(kube, path, job, runJob);
}

export function readMountedClaim(kube: MemoryKube, pod: Pod): Claim | undefined {
  const name = findClaimName(pod);
  return name === undefined ? undefined : kube.read(claimPath(pod, name));
}

function findClaimName({ spec }: Pod): string | undefined {
  return spec.volumes?.find((each) => each.persistentVolumeClaim)?.persistentVolumeClaim?.claimName;
}

function claimPath({ metadata }: KubeObject, name: string): string {
  return buildObjectPath('PersistentVolumeClaim', metadata.namespace!, name);
}

function reconcileVolumes(kube: MemoryKube): void {
  for (const [path, { spec, status }] of kube.entries<Volume>('persistentvolumes')) {
    const { namespace = '', name, uid } = spec.claimRef ?? {};
    const claim = kube.read(buildObjectPath('PersistentVolumeClaim', namespace, name));
    const phase = uid === undefined ? 'Available' : claim?.metadata.uid === uid ? 'Bound' : 'Released';
    if (phase === 'Released' && spec.persistentVolumeReclaimPolicy === 'Delete') kube.delete(path);
    else if (phase !== status?.phase) kube.apply(path, { status: { phase } });
  }
}

function reconcileClaims(kube: MemoryKube): void {
  for (const [path, claim] of kube.entries<Claim>('persistentvolumeclaims')) {
    const { namespace, name, uid, deletionTimestamp } = claim.metadata;
    if (deletionTimestamp !== undefined) {
      if (!kube.entries<Pod>('pods').some(([, pod]) => readMountedClaim(kube, pod) === claim))
        kube.apply(path, { metadata: { finalizers: [] } });
      continue;
    }
    if (claim.status?.phase === 'Bound') continue;
    // A claim gets the volume that it names, if that names the claim in return. Otherwise it gets a new one.
    const { volumeName = `pv-${uid!}` } = claim.spec;
    if (claim.spec.volumeName === undefined) {
      const spec = {
        persistentVolumeReclaimPolicy: 'Delete',
        storageClassName: 'fast',
        claimRef: { namespace, name, uid },
      };
      kube.apply(buildPersistentVolumePath(volumeName), { spec });
    }
    if (kube.read<Volume>(buildPersistentVolumePath(volumeName))?.spec.claimRef?.uid === uid)
      kube.apply(path, { spec: { volumeName }, status: { phase: 'Bound' } });
  }
}

function reconcilePods(kube: MemoryKube): void {
  for (const [path, pod] of kube.entries<Pod>('pods')) {
    const { deletionTimestamp } = pod.metadata;
    if (pod.metadata.labels?.[STUCK] !== undefined) continue;
    if (deletionTimestamp !== undefined) kube.apply(path, { metadata: { finalizers: [] } });
    else if (pod.status === undefined) {
      if (findClaimName(pod) === undefined || readMountedClaim(kube, pod)?.status?.phase === 'Bound')
        kube.apply(path, { status: { phase: 'Running' } });
    }
  }
}

function createPod(kube: MemoryKube, path: string, owner: KubeObject, pod: object): void {
  if (kube.read(path) !== undefined || kube.terminatingNamespaces.has(owner.metadata.namespace!)) return;
  const { name, uid } = owner.metadata;
  kube.apply(path, { metadata: { finalizers: [KUBELET], ownerReferences: [{ name, uid }] } });
  kube.apply(path, pod);
}

function reconcileStatefulSet(kube: MemoryKube, path: string, set: StatefulSet): void {
  const { namespace = '', name, generation } = set.metadata;
  const { replicas, template, volumeClaimTemplates: [claimTemplate] = [] } = set.spec;
  const isStuck = (index: number): boolean =>
    kube.read(buildObjectPath('Pod', namespace, `${name}-${index}`))?.metadata.labels?.[STUCK] !== undefined;
  const isBlocked = set.spec.podManagementPolicy !== 'Parallel' && [0, 1, 2].some(isStuck);
  for (let index = 0; index < 3 && !isBlocked; index++) {
    const podPath = buildObjectPath('Pod', namespace, `${name}-${index}`);
    if (index >= replicas) kube.delete(podPath);
    if (index >= replicas || kube.terminatingNamespaces.has(namespace)) continue;
    const claimName = `${claimTemplate!.metadata.name}-${name}-${index}`;
    const claim =
      kube.read(claimPath(set, claimName)) ??
      kube.apply<Claim>(claimPath(set, claimName), { spec: claimTemplate!.spec });
    const spec = { containers: [], volumes: [{ persistentVolumeClaim: { claimName } }] };
    if (claim.metadata.deletionTimestamp === undefined)
      createPod(kube, podPath, set, { metadata: template.metadata, spec });
  }
  if (set.status?.observedGeneration !== generation)
    kube.apply(path, { status: { observedGeneration: generation } });
}

/** One pod stands for all replicas of a Deployment. */
function reconcileDeployment(kube: MemoryKube, path: string, { metadata, spec, status }: Workload): void {
  const replicaSet = { metadata: { ...metadata, name: `${metadata.name}-5d8f`, uid: 'replica-set' } };
  const podPath = buildObjectPath('Pod', metadata.namespace!, `${replicaSet.metadata.name}-x`);
  const labels = { ...spec.template.metadata?.labels, 'pod-template-hash': '5d8f' };
  if (spec.replicas === 0) kube.delete(podPath);
  else createPod(kube, podPath, replicaSet, { metadata: { labels }, spec: { containers: [] } });
  const readyReplicas = kube.read<Pod>(podPath)?.status?.phase === 'Running' ? spec.replicas : 0;
  if (status?.observedGeneration !== metadata.generation || status?.readyReplicas !== readyReplicas)
    kube.apply(path, { status: { observedGeneration: metadata.generation, readyReplicas } });
}

function reconcileJob(kube: MemoryKube, path: string, job: JobWithTemplate, runJob: JobRunner): void {
  const { namespace = '', name, uid, deletionTimestamp } = job.metadata;
  const podPath = buildObjectPath('Pod', namespace, `${name}-x`);
  const pod = kube.read<Pod>(podPath);
  const { metadata, spec } = job.spec.template;
  if (deletionTimestamp !== undefined) {
    if (pod === undefined) kube.apply(path, { metadata: { finalizers: [] } });
    kube.delete(podPath);
    return;
  }
  const labels = { ...metadata?.labels, 'batch.kubernetes.io/controller-uid': uid };
  if (pod === undefined) {
    createPod(kube, podPath, job, { metadata: { labels }, spec });
    return;
  }
  const type = pod.status?.phase === 'Running' ? runJob(readTask(pod), pod) : undefined;
  if (type === undefined) return;
  const terminated =
    type === 'Complete' ? { exitCode: 0, message: 'done' } : { exitCode: 1, message: 'the disk is full' };
  const phase = type === 'Complete' ? 'Succeeded' : 'Failed';
  kube.apply(podPath, { status: { phase, containerStatuses: [{ state: { terminated } }] } });
  kube.apply(path, { status: { conditions: [{ type, status: 'True' }] } });
}

export function readTask({ spec }: Pick<Pod, 'spec'>): RestoreTask {
  return JSON.parse(spec.containers[0]!.command!.at(-1)!) as RestoreTask;
}
