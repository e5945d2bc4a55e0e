/*
 * Imitates kubelets and a zonal CSI provisioner for a real scheduler and controller manager. No container runs: a scheduled pod
 * becomes ready, and a Job's pod succeeds.
 */
import { type ApiObject, type KubeApiserver } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';

export const ZONE = 'topology.kubernetes.io/zone';
const PROVISIONER = 'zonal.example.net';

interface Resource extends ApiObject {
  readonly metadata: ApiObject['metadata'] & {
    readonly annotations?: Readonly<Record<string, string>>;
    readonly ownerReferences?: readonly { readonly kind: string }[];
  };
  readonly spec: {
    readonly nodeName?: string;
    readonly volumeName?: string;
    readonly volumes?: readonly { readonly persistentVolumeClaim?: { readonly claimName: string } }[];
    readonly persistentVolumeReclaimPolicy?: string;
  };
  readonly status: {
    readonly phase?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

export class ImitatedNodes {
  /** A pod that mounts one of these volumes crashes. */
  readonly damagedVolumes = new Set<string>();
  /** A pod that mounts one of these volumes is not ready, and does not end when it is deleted. */
  readonly hangingVolumes = new Set<string>();
  /** The volumes that the provisioner has deleted. */
  readonly destroyedVolumes: string[] = [];
  /** Decides how the Job that verifies a cluster ends, once all members are ready. */
  verification: 'Succeeded' | 'Failed' | 'Running' = 'Succeeded';
  readonly #client: KubeApiserver['client'];
  readonly #lostNodes = new Set<string>();
  readonly #stop = new AbortController();
  #running: Promise<unknown> | undefined;

  constructor({ client }: KubeApiserver) {
    this.#client = client;
  }

  async start(): Promise<void> {
    const storageClass = {
      metadata: { name: 'zonal' },
      provisioner: PROVISIONER,
      volumeBindingMode: 'WaitForFirstConsumer',
    };
    await this.#client.create('/apis/storage.k8s.io/v1/storageclasses', storageClass);
    for (const zone of 'abc') await this.addNode(`node-${zone}1`);
    const round = (): Promise<false> =>
      this.#reconcile().then(
        () => false,
        () => false,
      );
    this.#running = pollUntil(round, { intervalMs: 300, signal: this.#stop.signal }).catch(() => undefined);
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#running;
  }

  /** `node-a1` is in the zone `a`. */
  async addNode(name: string): Promise<void> {
    const labels = { 'kubernetes.io/hostname': name, [ZONE]: zoneOf(name) };
    await this.#client.create('/api/v1/nodes', { metadata: { name, labels } });
    await this.setNode(name);
  }

  /** Sets what the node controller and the kubelet would report. */
  async setNode(name: string, { isLost = false, maxPods = 110 } = {}): Promise<void> {
    if (isLost) this.#lostNodes.add(name);
    else this.#lostNodes.delete(name);
    const capacity = { cpu: '8', memory: '32Gi', pods: String(maxPods) };
    const conditions = [{ type: 'Ready', status: isLost ? 'Unknown' : 'True' }];
    await this.#client.mergePatch(`/api/v1/nodes/${name}/status`, {
      status: { capacity, allocatable: capacity, conditions },
    });
    const taints = isLost ? [{ key: 'node.kubernetes.io/unreachable', effect: 'NoSchedule' }] : null;
    await this.#client.mergePatch(`/api/v1/nodes/${name}`, { spec: { taints } });
  }

  async #reconcile(): Promise<void> {
    const list = async (plural: string): Promise<Resource[]> =>
      (await this.#client.list(`/api/v1/${plural}`)).items as Resource[];
    const [volumes, claims, pods] = [
      await list('persistentvolumes'),
      await list('persistentvolumeclaims'),
      await list('pods'),
    ];
    for (const claim of claims) await this.#provision(claim, volumes);
    for (const { metadata, spec, status } of volumes) {
      const isDeletable = status.phase === 'Released' && spec.persistentVolumeReclaimPolicy === 'Delete';
      if (!isDeletable || metadata['deletionTimestamp'] !== undefined) continue;
      this.destroyedVolumes.push(metadata.name);
      await this.#client.delete(`/api/v1/persistentvolumes/${metadata.name}`);
    }
    for (const pod of pods) await this.#runPod(pod, claims, pods);
  }

  async #provision({ metadata, spec }: Resource, volumes: readonly Resource[]): Promise<void> {
    const node = metadata.annotations?.['volume.kubernetes.io/selected-node'];
    const name = `pv-${metadata.uid!.slice(0, 8)}`;
    if (
      node === undefined ||
      spec.volumeName !== undefined ||
      volumes.some((each) => each.metadata.name === name)
    )
      return;
    const matchExpressions = [{ key: ZONE, operator: 'In', values: [zoneOf(node)] }];
    await this.#client.create('/api/v1/persistentvolumes', {
      metadata: {
        name,
        labels: { zone: zoneOf(node) },
        annotations: { 'pv.kubernetes.io/provisioned-by': PROVISIONER },
      },
      spec: {
        storageClassName: 'zonal',
        capacity: { storage: '8Gi' },
        accessModes: ['ReadWriteOnce'],
        persistentVolumeReclaimPolicy: 'Delete',
        csi: { driver: PROVISIONER, volumeHandle: name },
        claimRef: { namespace: metadata.namespace, name: metadata.name, uid: metadata.uid },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      },
    });
  }

  async #runPod(pod: Resource, claims: readonly Resource[], pods: readonly Resource[]): Promise<void> {
    const { metadata, spec, status } = pod;
    if (spec.nodeName === undefined || this.#lostNodes.has(spec.nodeName)) return;
    const isNeighbour = (other: Resource): boolean => other.metadata.namespace === metadata.namespace;
    const mounted = claims
      .filter(
        (claim) =>
          isNeighbour(claim) &&
          spec.volumes?.some((each) => each.persistentVolumeClaim?.claimName === claim.metadata.name),
      )
      .map((claim) => claim.spec.volumeName ?? '');
    const hangs = mounted.some((name) => this.hangingVolumes.has(name));
    const path = `/api/v1/namespaces/${metadata.namespace!}/pods/${metadata.name}`;
    if (metadata['deletionTimestamp'] !== undefined) {
      if (!hangs && metadata['deletionGracePeriodSeconds'] !== 0)
        await this.#client.delete(`${path}?gracePeriodSeconds=0`);
    } else if (isOwnedBy(pod, 'Job')) {
      const members = pods.filter(
        (other) => isNeighbour(other) && isOwnedBy(other, 'StatefulSet') && isReady(other),
      );
      const verdict = members.length === 3 ? this.verification : 'Running';
      const phase = metadata.name.includes('-verify-') ? verdict : 'Succeeded';
      if (['Pending', 'Running'].includes(status.phase!) && phase !== status.phase)
        await this.#client.mergePatch(`${path}/status`, { status: { phase } });
    } else {
      const isHealthy = !hangs && !mounted.some((name) => this.damagedVolumes.has(name));
      const conditions = [{ type: 'Ready', status: isHealthy ? 'True' : 'False' }];
      if (status.phase === 'Pending' || isReady(pod) !== isHealthy)
        await this.#client.mergePatch(`${path}/status`, { status: { phase: 'Running', conditions } });
    }
  }
}

function zoneOf(node: string): string {
  return node['node-'.length]!;
}

function isOwnedBy({ metadata }: Resource, kind: string): boolean {
  return metadata.ownerReferences?.[0]?.kind === kind;
}

function isReady({ status }: Resource): boolean {
  return status.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true;
}
