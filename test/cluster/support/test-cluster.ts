import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { buildIntoCacheIfMissing, type EtcdVersion } from '@etcd-kloset/testing';
import { CLUSTER_CACHE, type Host, Hosts, SCRIPTS } from './hosts.ts';
import { installKubernetes } from './kubeadm.ts';
import { waitFor } from './wait.ts';

export interface ClusterLayout {
  readonly controlPlanes: number;
  /** Default: 0, and then pods run on the control-plane hosts. */
  readonly workers?: number;
  /** Default: `ETCD_KLOSET_CLUSTER_ETCD`, or 3.5. */
  readonly etcd?: EtcdVersion;
  /** A minor version. Default: that of `hosts/layers.sh`. */
  readonly kubernetes?: string;
}

/**
 * A kubeadm cluster on real hosts. Each layout is installed once and its disks are cached, so a new cluster costs only a boot.
 * It has no cluster DNS. Pods can use the image `localhost/busybox:1`.
 */
export class TestCluster {
  readonly hosts: Hosts;
  readonly controlPlanes: readonly Host[];
  readonly workers: readonly Host[];
  #deployments = 0;

  private constructor(hosts: Hosts, { controlPlanes, workers = 0 }: ClusterLayout) {
    const numberedHosts = (prefix: string, length: number): Host[] =>
      Array.from({ length }, (_, at) => hosts.host(`${prefix}${at + 1}`));
    this.hosts = hosts;
    this.controlPlanes = numberedHosts('cp', controlPlanes);
    this.workers = numberedHosts('w', workers);
  }

  /** No host runs before {@link reset}. */
  static async create(layout: ClusterLayout): Promise<TestCluster> {
    const etcd = layout.etcd ?? (process.env['ETCD_KLOSET_CLUSTER_ETCD'] as EtcdVersion | undefined) ?? '3.5';
    return new TestCluster(await Hosts.create(etcd, layout.kubernetes), layout);
  }

  get desk(): Host {
    return this.hosts.desk;
  }

  /** Boots all hosts from the disks of a freshly installed cluster, and waits until the API server answers. */
  async reset(): Promise<void> {
    const disks = await buildIntoCacheIfMissing(
      this.#diskCacheName(),
      (folder) => this.#install(folder),
      CLUSTER_CACHE,
    );
    await this.hosts.control(['load', disks]);
    for (const host of this.controlPlanes) {
      await waitFor(`the API server on ${host.name}`, () =>
        host.sh('curl -fsSk -m 10 https://localhost:6443/readyz'),
      );
    }
    await waitFor('the load balancer', () => this.kubectl('get nodes'));
  }

  /** Runs kubectl on the workstation, through the load balancer. */
  kubectl(words: string, input?: string): Promise<string> {
    return this.desk.sh(`kubectl --request-timeout=30s ${words}`, input);
  }

  /** Creates a Deployment and waits until its pod runs, which takes the API server, both controllers and a kubelet. */
  async runNewPod(node?: string): Promise<void> {
    const name = `probe-${Date.now().toString(36)}-${this.#deployments++}`;
    const labels = { app: name };
    const pod = {
      terminationGracePeriodSeconds: 0,
      containers: [{ name: 'sleep', image: 'localhost/busybox:1', command: ['sleep', '86400'] }],
      ...(node !== undefined && {
        nodeSelector: { 'kubernetes.io/hostname': node },
        tolerations: [{ operator: 'Exists' }],
      }),
    };
    const deployment = {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
    };
    await waitFor('the new Deployment', () =>
      this.kubectl('apply --validate=false -f -', JSON.stringify(deployment)),
    );
    await waitFor(`the pod of ${name}`, async () =>
      (await this.kubectl(`get pods -l app=${name} -o 'jsonpath={.items[*].status.phase}'`)).includes(
        'Running',
      ),
    );
  }

  async #install(folder: string): Promise<void> {
    await this.desk.bootBlank();
    await Promise.all([...this.controlPlanes, ...this.workers].map((host) => host.bootBlank()));
    await installKubernetes(this.desk, this.controlPlanes, this.workers);
    await this.hosts.control(['save', folder]);
  }

  /** The name changes with the installation scripts, and every year, before kubeadm's certificates expire. */
  #diskCacheName(): string {
    const scripts = [path.join(SCRIPTS, 'hosts.sh'), path.join(import.meta.dirname, 'kubeadm.ts')];
    const inputs = [
      this.hosts.layers,
      new Date().getFullYear(),
      ...scripts.map((file) => readFileSync(file, 'utf8')),
    ];
    return `disks-${this.controlPlanes.length}-${this.workers.length}-${hash('sha256', inputs.join()).slice(0, 12)}`;
  }
}

/**
 * Gives each test of the surrounding `describe` a fresh cluster, or with `shared` one cluster for all of them.
 *
 * @returns a function that returns the cluster while tests run
 */
export function useCluster(layout: ClusterLayout, { shared = false } = {}): () => TestCluster {
  let cluster: TestCluster | undefined;
  // Not in `beforeAll`: a suite whose tests are all filtered out must not start hosts.
  beforeEach(async () => {
    if (cluster !== undefined && shared) return;
    cluster ??= await TestCluster.create(layout);
    await cluster.reset();
  });
  afterAll(() => cluster?.hosts.remove());
  return () => cluster!;
}
