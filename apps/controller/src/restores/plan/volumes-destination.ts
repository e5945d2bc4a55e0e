import { KINDS } from '../../discovery/control-plane-kinds.ts';
import { type KubeRequests } from '../../kube/kube-client.ts';
import {
  type Claim,
  objectPath,
  type Pod,
  type Probe,
  type Service,
  type StatefulSet,
  type Volume,
  volumePath,
} from '../../kube/workloads.ts';
import { type BackupTarget } from '../../resources/backup-target.ts';
import { type Destination, type MemberPlan, type RestoreRun } from '../../resources/restore-run.ts';
import { findOwner, type ProductSteps } from '../../products/product-steps.ts';
import { unsupportedFailure } from '../../restore-failure.ts';
import { createEndpointMatcher, findEtcdClients, mergeClients, readListedClients } from './etcd-clients.ts';
import { type EtcdMember, listEtcdMembers } from './etcd-members.ts';
import { chooseCredentials } from './choose-credentials.ts';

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
}

/**
 * Inspects an etcd StatefulSet, and refuses one that could not be stopped, swapped and started again. It changes nothing.
 *
 * @throws RestoreFailure; ControllerError
 */
export async function inspectVolumes(
  kube: KubeRequests,
  { metadata, spec: { into } }: RestoreRun,
  target: BackupTarget | undefined,
): Promise<InspectedVolumes> {
  const [namespace, name] = [metadata.namespace!, into.statefulSet!];
  const set = await kube.find<StatefulSet>(objectPath('StatefulSet', namespace, name));
  if (set === undefined)
    throw unsupportedFailure(
      `The StatefulSet ${name} does not exist in this namespace. Create it first; it may start empty.`,
    );
  const services = (await kube.list<Service>(objectPath('Service', namespace))).items;
  const isOwnEndpoint = createEndpointMatcher(set, services);
  const product = await planProductSteps(kube, set, isOwnEndpoint);
  const members = listEtcdMembers(set, into);
  requireRestartable(set, members[0]!, services);

  const listed = await readListedClients(kube, namespace, into.clients ?? []);
  const detected = into.clients === undefined ? await findEtcdClients(kube, set, isOwnEndpoint) : [];
  const clients = mergeClients(product?.clients ?? [], listed, detected);
  if (
    clients.some((each) => each.kind === 'StatefulSet' && each.namespace === namespace && each.name === name)
  )
    throw unsupportedFailure(`into.clients lists ${name}, which is the etcd itself.`);
  const planned: MemberPlan[] = [];
  for (const member of members) planned.push(await planMember(kube, set, member));
  await requireExclusiveClaims(kube, set, planned);

  const { tls, auth } = chooseCredentials(into, target?.spec ?? product?.credentials);
  const { uid, generation, labels, annotations } = set.metadata;
  const statefulSet = { kind: 'StatefulSet', namespace, name, replicas: members.length } as const;
  const isGitOps = Object.keys({ ...labels, ...annotations }).some((key) => GITOPS_KEYS.test(key));
  return {
    ...{ set, member: members[0]! },
    destination: {
      connection: { endpoints: members.map(({ clientUrl }) => clientUrl), tls, auth },
      ...{ pauses: product?.pauses ?? [], clients },
      volumes: { statefulSet, uid: uid!, generation: generation!, members: planned },
    },
    warnings: isGitOps
      ? [
          'Argo CD or Flux manages the StatefulSet: suspend it first, or it may scale etcd up during the restore',
        ]
      : [],
  };
}

/** Asks each product in the table whether the StatefulSet is its own. */
async function planProductSteps(
  kube: KubeRequests,
  set: StatefulSet,
  isOwnEndpoint: (endpoint: string) => boolean,
): Promise<ProductSteps | undefined> {
  for (const { restore } of Object.values(KINDS)) {
    const steps = await restore?.(set, kube, isOwnEndpoint);
    if (typeof steps === 'string') throw unsupportedFailure(steps);
    if (steps !== undefined) return steps;
  }
  const owner = findOwner(set);
  if (owner === undefined) return undefined;
  throw unsupportedFailure(
    `The StatefulSet belongs to the ${owner.kind} ${owner.name ?? ''}, whose operator the controller cannot pause. Stop that operator, and follow the manual procedure in docs/services/hosted-control-planes.md.`,
  );
}

/** Scaling to zero must keep the claims, and the members must be able to start together again, also for a rollback. */
function requireRestartable(
  { spec }: StatefulSet,
  { container }: EtcdMember,
  services: readonly Service[],
): void {
  if (spec.persistentVolumeClaimRetentionPolicy?.whenScaled === 'Delete') {
    throw unsupportedFailure(
      'Stopping etcd would delete its claims. Set persistentVolumeClaimRetentionPolicy.whenScaled of the StatefulSet to Retain.',
    );
  }
  if (spec.replicas === 1 || ![container.readinessProbe, container.startupProbe].some(mayNeedQuorum)) return;
  const problem = "etcd's probes may need a quorum, so a stopped cluster might never start again.";
  if (spec.podManagementPolicy !== 'Parallel') {
    throw unsupportedFailure(
      `${problem} Recreate the StatefulSet with podManagementPolicy: Parallel; \`kubectl delete --cascade=orphan\` keeps its pods.`,
    );
  }
  if (
    services.find(({ metadata }) => metadata.name === spec.serviceName)?.spec.publishNotReadyAddresses !==
    true
  )
    throw unsupportedFailure(
      `${problem} Set publishNotReadyAddresses: true on the Service ${spec.serviceName ?? ''}.`,
    );
}

function mayNeedQuorum(probe: Probe | undefined): boolean {
  if (probe === undefined || probe.tcpSocket !== undefined) return false;
  return !/livez|serializable=true/.test(probe.httpGet?.path ?? '');
}

async function planMember(kube: KubeRequests, set: StatefulSet, member: EtcdMember): Promise<MemberPlan> {
  const { pod, name, peerUrls, dataDir, claimTemplate } = member;
  const claim = `${claimTemplate.metadata.name}-${pod}`;
  const existing = await kube.find<Claim>(
    objectPath('PersistentVolumeClaim', set.metadata.namespace!, claim),
  );
  const volume =
    existing?.spec.volumeName === undefined
      ? undefined
      : await kube.find<Volume>(volumePath(existing.spec.volumeName));
  const { metadata, spec } = existing ?? claimTemplate;
  const { accessModes, resources, storageClassName, volumeAttributesClassName, selector } = spec;
  // A claim can name any volume. Only a volume that names the claim in return is this namespace's.
  const own =
    existing !== undefined && volume?.spec.claimRef?.uid === existing.metadata.uid ? volume : undefined;
  return {
    ...{ name, peerUrls, dataDir, claim },
    ...{ volume: own?.metadata.name, nodes: own?.spec.nodeAffinity?.required?.nodeSelectorTerms },
    claimLabels: { ...metadata.labels, ...set.spec.selector.matchLabels },
    claimAnnotations: Object.fromEntries(
      Object.entries(metadata.annotations ?? {}).filter(([key]) => !BINDING_ANNOTATIONS.test(key)),
    ),
    claimSpec: { accessModes, resources, storageClassName, volumeAttributesClassName, selector },
  };
}

/** Kubernetes does not delete a claim while any pod mounts it, which would block the swap while etcd is down. */
async function requireExclusiveClaims(
  kube: KubeRequests,
  set: StatefulSet,
  members: readonly MemberPlan[],
): Promise<void> {
  const claims = members.map(({ claim }) => claim);
  for (const pod of (await kube.list<Pod>(objectPath('Pod', set.metadata.namespace!))).items) {
    const claim = pod.spec.volumes
      ?.map((each) => each.persistentVolumeClaim?.claimName ?? '')
      .find((each) => claims.includes(each));
    if (claim !== undefined && findOwner(pod)?.uid !== set.metadata.uid)
      throw unsupportedFailure(
        `The pod ${pod.metadata.name} also mounts the claim ${claim}. Delete that pod first.`,
      );
  }
}
