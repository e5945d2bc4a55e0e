import { KINDS } from '../../discovery/control-plane-kinds.ts';
import { type KubeRequests } from '../../kube/kube-client.ts';
import {
  type Claim,
  buildObjectPath,
  type Pod,
  type Service,
  type StatefulSet,
  type Volume,
  buildPersistentVolumePath,
} from '../../kube/workloads.ts';
import { buildResourcePath } from '../../resources/api-group.ts';
import { type BackupTarget } from '../../resources/backup-target.ts';
import { type Destination, type MemberPlan, type RestoreRun } from '../../resources/restore-run.ts';
import { findOwnerReference, type ProductSteps } from '../../products/product-steps.ts';
import { unsupportedFailure } from '../../restore-failure.ts';
import { formatClusterName } from '../../targets/cluster-declaration.ts';
import { type RestoreEnvironment } from '../restore-environment.ts';
import { VOLUME_VERSION } from '../steps/bind-volume.ts';
import {
  createEndpointMatcher,
  findEtcdClientWorkloads,
  mergeClientWorkloads,
  readListedClientWorkloads,
} from './etcd-clients.ts';
import { type EtcdMember, listEtcdMembers } from './etcd-members.ts';
import { chooseCredentials } from './choose-credentials.ts';
import { Placement } from '../placement.ts';
import { requireRestartable } from './require-restartable.ts';

/** Labels and annotations with which GitOps tools mark the objects that they manage. */
const GITOPS_KEYS =
  /^(argocd\.argoproj\.io\/(tracking-id|instance)|(kustomize|helm)\.toolkit\.fluxcd\.io\/name)$/;
/** Annotations that describe a claim's binding, and would be wrong on another claim. */
const BINDING_ANNOTATIONS =
  /^(pv\.kubernetes\.io|volume\.kubernetes\.io|kubectl\.kubernetes\.io)\/|\/storage-provisioner$/;

export interface InspectedVolumes {
  readonly destination: Destination;
  readonly warnings: readonly string[];
  readonly set: StatefulSet;
  readonly member: EtcdMember;
  readonly pods: readonly Pod[];
  readonly tenants: ProductSteps['tenants'];
}

/**
 * Inspects an etcd StatefulSet, and refuses one that could not be stopped, swapped and started again. It changes nothing.
 *
 * @throws RestoreFailure; ControllerError
 */
export async function inspectStatefulSetDestination(
  { kube, management }: RestoreEnvironment,
  run: RestoreRun,
  target: BackupTarget | undefined,
): Promise<InspectedVolumes> {
  const {
    metadata,
    spec: { into },
  } = run;
  const [namespace, name] = [metadata.namespace!, into.statefulSet!];
  const etcdStatefulSet = await kube.find<StatefulSet>(buildObjectPath('StatefulSet', namespace, name));
  if (etcdStatefulSet === undefined)
    throw unsupportedFailure(
      `The StatefulSet ${name} does not exist in this namespace. Create it first; it may start empty.`,
    );
  const services = (await kube.list<Service>(buildObjectPath('Service', namespace))).items;
  const isOwnEndpoint = createEndpointMatcher(etcdStatefulSet, services);
  const productSteps = await planProductSteps(kube, etcdStatefulSet, isOwnEndpoint);
  const members = listEtcdMembers(etcdStatefulSet, into);
  const allPods = (await kube.list<Pod>(buildObjectPath('Pod', namespace))).items;
  const etcdPods = allPods.filter((pod) => findOwnerReference(pod)?.uid === etcdStatefulSet.metadata.uid);
  requireRestartable(etcdStatefulSet, members[0]!, services, etcdPods);

  const listedClients = await readListedClientWorkloads(kube, namespace, into.clients ?? []);
  const detectedClients =
    into.clients === undefined ? await findEtcdClientWorkloads(kube, etcdStatefulSet, isOwnEndpoint) : [];
  const clients = mergeClientWorkloads(productSteps?.clients ?? [], listedClients, detectedClients);
  if (
    clients.some((each) => each.kind === 'StatefulSet' && each.namespace === namespace && each.name === name)
  )
    throw unsupportedFailure(`into.clients lists ${name}, which is the etcd itself.`);
  const plannedMembers: MemberPlan[] = [];
  for (const member of members) plannedMembers.push(await planMemberVolume(kube, etcdStatefulSet, member));
  requireNoOtherPodMountsClaims(
    allPods.filter((pod) => !etcdPods.includes(pod)),
    plannedMembers,
  );
  const backupTargets = await listBackupTargetsOfEtcd(kube, run, target, isOwnEndpoint);

  const { tls, auth } = chooseCredentials(
    into,
    (backupTargets[0] ?? target)?.spec ?? productSteps?.credentials,
  );
  const { uid, generation, labels, annotations } = etcdStatefulSet.metadata;
  const scalableEtcdWorkload = { kind: 'StatefulSet', namespace, name, replicas: members.length } as const;
  const isManagedByGitOps = Object.keys({ ...labels, ...annotations }).some((key) => GITOPS_KEYS.test(key));
  return {
    set: etcdStatefulSet,
    member: members[0]!,
    pods: etcdPods,
    tenants: productSteps?.tenants,
    destination: {
      connection: { endpoints: members.map(({ clientUrl }) => clientUrl), tls, auth },
      pauses: productSteps?.pauses ?? [],
      clients,
      clusters: backupTargets.map((each) => formatClusterName(management, each.metadata)),
      expectsAuthentication: auth !== undefined || productSteps?.tenants !== undefined,
      volumes: {
        statefulSet: scalableEtcdWorkload,
        uid: uid!,
        generation: generation!,
        members: await chooseMemberVolumeLocations(kube, etcdStatefulSet, plannedMembers),
      },
    },
    warnings: [
      ...(productSteps?.warnings ?? []),
      ...(isManagedByGitOps
        ? [
            'Argo CD or Flux manages the StatefulSet: suspend it first, or it may scale etcd up during the restore',
          ]
        : []),
    ],
  };
}

/** Finds the control plane product in `KINDS` that manages the StatefulSet, and returns what it must pause and stop. */
async function planProductSteps(
  kube: KubeRequests,
  set: StatefulSet,
  isOwnEndpoint: (endpoint: string) => boolean,
): Promise<ProductSteps | undefined> {
  for (const { planRestoreSteps } of Object.values(KINDS)) {
    const productStepsOrRefusal = await planRestoreSteps?.(set, kube, isOwnEndpoint);
    if (typeof productStepsOrRefusal === 'string') throw unsupportedFailure(productStepsOrRefusal);
    if (productStepsOrRefusal !== undefined) return productStepsOrRefusal;
  }
  const owner = findOwnerReference(set);
  if (owner === undefined) return undefined;
  throw unsupportedFailure(
    `The StatefulSet belongs to the ${owner.kind} ${owner.name ?? ''}, whose operator the controller cannot pause. Stop that operator, and follow the manual procedure in docs/services/hosted-control-planes.md.`,
  );
}

/**
 * Keeps each member in the zone or on the node of its present volume. A member whose volume is no longer reachable gets
 * a new location.
 *
 * @throws RestoreFailure if the members could not all start
 */
async function chooseMemberVolumeLocations(
  kube: KubeRequests,
  set: StatefulSet,
  members: readonly MemberPlan[],
): Promise<MemberPlan[]> {
  const placement = await Placement.read(kube, set);
  const canStayInPlace = ({ volume, nodes: nodeSelectorTerms }: MemberPlan): boolean =>
    volume !== undefined && placement.hasSchedulableNodeAt(nodeSelectorTerms);
  const locations = members.map((member) => (canStayInPlace(member) ? member.nodes : undefined));
  for (const [index, member] of members.entries())
    if (!canStayInPlace(member)) locations[index] = placement.chooseNewLocation(locations);
  const unschedulableReason = placement.findUnschedulableReason(locations);
  if (unschedulableReason !== undefined) {
    throw unsupportedFailure(
      `The restored cluster could not start, because ${unschedulableReason}. Add a node, relax the rule, or scale the StatefulSet down.`,
    );
  }
  const placedMembers: MemberPlan[] = [];
  for (const [index, member] of members.entries())
    placedMembers.push({
      ...member,
      nodes: (await isWaitForFirstConsumer(kube, member)) ? locations[index] : undefined,
    });
  return placedMembers;
}

/** Whether a new volume is created where its first pod runs. Otherwise the pod has to follow the volume. */
async function isWaitForFirstConsumer(
  kube: KubeRequests,
  { claimSpec: { storageClassName } }: MemberPlan,
): Promise<boolean> {
  if (storageClassName === undefined || storageClassName === '') return storageClassName === undefined;
  const path = `/apis/storage.k8s.io/v1/storageclasses/${encodeURIComponent(storageClassName)}`;
  return (
    (await kube.find<{ volumeBindingMode?: string }>(path))?.volumeBindingMode === 'WaitForFirstConsumer'
  );
}

/**
 * Lists the BackupTargets that back this etcd up. The run's own target comes first, unless it is only the default and
 * its Services belong to another etcd.
 */
async function listBackupTargetsOfEtcd(
  kube: KubeRequests,
  { metadata: { namespace }, spec: { into } }: RestoreRun,
  target: BackupTarget | undefined,
  isOwnEndpoint: (endpoint: string) => boolean,
): Promise<BackupTarget[]> {
  const { items: targetsInNamespace } = await kube.list<BackupTarget>(
    buildResourcePath('backuptargets', { namespace }),
  );
  const hasEndpointOfThisEtcd = ({ spec }: BackupTarget): boolean => spec.endpoints.some(isOwnEndpoint);
  const isDefaultTargetOfOtherEtcd = (each: BackupTarget): boolean =>
    into.target === undefined &&
    !hasEndpointOfThisEtcd(each) &&
    each.spec.endpoints.every((endpoint) => /\.svc\b/.test(endpoint));
  const otherTargetsOfThisEtcd = targetsInNamespace.filter(
    (each) => each.metadata.uid !== target?.metadata.uid && hasEndpointOfThisEtcd(each),
  );
  return target === undefined || isDefaultTargetOfOtherEtcd(target)
    ? otherTargetsOfThisEtcd
    : [target, ...otherTargetsOfThisEtcd];
}

async function planMemberVolume(
  kube: KubeRequests,
  set: StatefulSet,
  member: EtcdMember,
): Promise<MemberPlan> {
  const { pod: podName, name, peerUrls, dataDir, claimTemplate } = member;
  const claimName = `${claimTemplate.metadata.name}-${podName}`;
  const existingClaim = await kube.find<Claim>(
    buildObjectPath('PersistentVolumeClaim', set.metadata.namespace!, claimName),
  );
  const volume =
    existingClaim?.spec.volumeName === undefined
      ? undefined
      : await kube.find<Volume>(buildPersistentVolumePath(existingClaim.spec.volumeName));
  const { metadata, spec } = existingClaim ?? claimTemplate;
  const { accessModes, resources, storageClassName, volumeAttributesClassName, selector } = spec;
  // A claim can name any volume. The volume belongs to this namespace only if its `claimRef` points back to the claim.
  const boundVolume =
    existingClaim !== undefined && volume?.spec.claimRef?.uid === existingClaim.metadata.uid
      ? volume
      : undefined;
  return {
    name,
    peerUrls,
    dataDir,
    claim: claimName,
    volume: boundVolume?.metadata.name,
    nodes: boundVolume?.spec.nodeAffinity?.required?.nodeSelectorTerms,
    claimLabels: { ...metadata.labels, ...set.spec.selector.matchLabels },
    claimAnnotations: Object.fromEntries(
      Object.entries(metadata.annotations ?? {}).filter(
        ([key]) => !BINDING_ANNOTATIONS.test(key) && key !== VOLUME_VERSION,
      ),
    ),
    claimSpec: { accessModes, resources, storageClassName, volumeAttributesClassName, selector },
  };
}

/** Kubernetes does not delete a claim while any pod mounts it, which would block the swap while etcd is down. */
function requireNoOtherPodMountsClaims(otherPods: readonly Pod[], members: readonly MemberPlan[]): void {
  const memberClaimNames = members.map(({ claim: claimName }) => claimName);
  for (const pod of otherPods) {
    const claimName = pod.spec.volumes
      ?.map((each) => each.persistentVolumeClaim?.claimName ?? '')
      .find((each) => memberClaimNames.includes(each));
    if (claimName !== undefined)
      throw unsupportedFailure(
        `The pod ${pod.metadata.name} also mounts the claim ${claimName}. Delete that pod first.`,
      );
  }
}
