import { createHash } from 'node:crypto';

interface Metadata {
  readonly name: string;
  readonly namespace?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly ownerReferences?: readonly object[];
}

/** An etcd key and its new value. An undefined value deletes the key. */
export type Change = readonly [key: string, value: string | undefined];

const NODES = ['node-a', 'node-b', 'node-c', 'node-d'];
const NODE_STATUS = {
  capacity: { cpu: '8', memory: '32Gi', pods: '110' },
  conditions: [{ type: 'Ready', status: 'True', reason: 'KubeletReady' }],
  nodeInfo: { kubeletVersion: 'v1.33.4', containerRuntimeVersion: 'containerd://2.1.4' },
};
const REPLICAS = 3;
const EVENT_TTL_MS = 2 * 3_600_000;

/**
 * Simulates the objects of a small Kubernetes cluster over time: leases are renewed, applications are rolled
 * out and events expire. Values are JSON, as an API server writes them with
 * `--storage-media-type=application/json`.
 */
export class SimulatedKubernetes {
  readonly #changes = new Map<string, string | undefined>();
  /** The creation time of each existing key. */
  readonly #creationTimeByKey = new Map<string, string>();
  readonly #apps = new Map<string, { readonly namespace: string; readonly name: string; release: number }>();
  #events: { readonly key: string; readonly until: number }[] = [];
  readonly #seed: string;
  #now = new Date(0);
  #randomDrawCount = 0;

  /** @param seed determines all random choices */
  constructor(seed: string, apps: Readonly<Record<string, readonly string[]>>, now: Date) {
    this.#seed = seed;
    this.#now = now;
    for (const name of NODES)
      this.#putObject(`minions/${name}`, 'v1', 'Node', { name }, { status: NODE_STATUS });
    for (const namespace of ['default', 'kube-system', ...Object.keys(apps)]) {
      const status = { phase: 'Active' };
      this.#putObject(`namespaces/${namespace}`, 'v1', 'Namespace', { name: namespace }, { status });
    }
    const appsByNamespace = { 'kube-system': ['coredns', 'metrics-server'], ...apps };
    for (const [namespace, appNames] of Object.entries(appsByNamespace))
      for (const name of appNames) this.#installApp(namespace, name);
  }

  /** Returns the changes since the previous call. */
  takeChanges(): Change[] {
    const changes = [...this.#changes];
    this.#changes.clear();
    return changes;
  }

  /** @param rollouts the average number of applications to roll out */
  advanceTo(now: Date, rollouts = 3): void {
    this.#now = now;
    for (const name of NODES) {
      const spec = { holderIdentity: name, leaseDurationSeconds: 40, renewTime: now.toISOString() };
      const metadata = { name, namespace: 'kube-node-lease' };
      this.#putObject(`leases/kube-node-lease/${name}`, 'coordination.k8s.io/v1', 'Lease', metadata, {
        spec,
      });
    }
    const isExpired = ({ until: expiresAtMs }: { readonly until: number }): boolean => expiresAtMs <= +now;
    for (const { key } of this.#events.filter(isExpired)) this.#delete(key);
    this.#events = this.#events.filter((event) => !isExpired(event));
    const apps = [...this.#apps.values()];
    for (
      let rolloutsLeft = rollouts;
      rolloutsLeft >= 1 || (rolloutsLeft > 0 && this.#random() < rolloutsLeft);
      rolloutsLeft--
    ) {
      const app = apps[Math.floor(this.#random() * apps.length)]!;
      app.release++;
      this.#rollOut(app.namespace, app.name, app.release);
    }
  }

  deleteNamespace(namespace: string): void {
    const isInNamespace = (key: string): boolean =>
      key.includes(`/${namespace}/`) || key.endsWith(`/namespaces/${namespace}`);
    for (const key of [...this.#creationTimeByKey.keys()].filter(isInNamespace)) this.#delete(key);
    for (const [appKey, app] of this.#apps) if (app.namespace === namespace) this.#apps.delete(appKey);
  }

  putConfigMap(namespace: string, name: string, data: Readonly<Record<string, string>>): void {
    this.#putObject(`configmaps/${namespace}/${name}`, 'v1', 'ConfigMap', { name, namespace }, { data });
  }

  /** Emits one event for each failed container start. */
  emitCrashLoopEvents(namespace: string, name: string, times: number): void {
    for (let attempt = 0; attempt < times; attempt++) {
      const podName = `${name}-${this.#generateRandomHex(10)}`;
      this.#emitEvent(
        namespace,
        podName,
        'BackOff',
        `Back-off restarting failed container ${name} in pod ${podName}`,
        12,
      );
    }
  }

  #installApp(namespace: string, name: string): void {
    const metadata = { name, namespace, labels: { app: name } };
    const configMapData = {
      LOG_LEVEL: 'info',
      CURRENCY: 'EUR',
      TIMEOUT: '30s',
      'routes.yaml': `routes:\n  - path: /${name}\n    retries: 3\n`,
    };
    this.putConfigMap(namespace, name, configMapData);
    const password = Buffer.from(this.#generateRandomHex(24)).toString('base64');
    this.#putObject(`secrets/${namespace}/${name}`, 'v1', 'Secret', metadata, {
      type: 'Opaque',
      data: { password },
    });
    this.#putObject(`services/specs/${namespace}/${name}`, 'v1', 'Service', metadata, {
      spec: { selector: { app: name }, ports: [{ port: 80, targetPort: 8080 }], type: 'ClusterIP' },
    });
    this.#apps.set(`${namespace}/${name}`, { namespace, name, release: 0 });
    this.#rollOut(namespace, name, 0);
  }

  #rollOut(namespace: string, name: string, release: number): void {
    const image = `registry.example.net/${name}:2.${release}.0`;
    const labels = { app: name };
    const containers = [
      {
        name,
        image,
        ports: [{ containerPort: 8080 }],
        envFrom: [{ configMapRef: { name } }, { secretRef: { name } }],
        resources: { requests: { cpu: '100m', memory: '256Mi' }, limits: { memory: '512Mi' } },
      },
    ];
    this.#putObject(
      `deployments/${namespace}/${name}`,
      'apps/v1',
      'Deployment',
      { name, namespace, labels },
      {
        spec: {
          replicas: REPLICAS,
          selector: { matchLabels: labels },
          template: { metadata: { labels }, spec: { containers } },
        },
        status: {
          replicas: REPLICAS,
          updatedReplicas: REPLICAS,
          readyReplicas: REPLICAS,
          observedGeneration: release + 1,
        },
      },
    );
    this.#storeHelmRelease(namespace, name, release + 1, image);
    const podKeyPrefix = `/registry/pods/${namespace}/${name}-`;
    for (const key of [...this.#creationTimeByKey.keys()].filter((each) => each.startsWith(podKeyPrefix)))
      this.#delete(key);
    const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: `${name}-${release}`, controller: true };
    for (let replica = 0; replica < REPLICAS; replica++) {
      const podName = `${name}-${this.#generateRandomHex(10)}`;
      const nodeName = NODES[Math.floor(this.#random() * NODES.length)]!;
      this.#putObject(
        `pods/${namespace}/${podName}`,
        'v1',
        'Pod',
        { name: podName, namespace, labels, ownerReferences: [owner] },
        {
          spec: { nodeName, containers },
          status: { phase: 'Running', startTime: this.#now.toISOString() },
        },
      );
      this.#emitEvent(
        namespace,
        podName,
        'Scheduled',
        `Successfully assigned ${namespace}/${podName} to ${nodeName}`,
      );
      this.#emitEvent(namespace, podName, 'Pulled', `Container image "${image}" already present on machine`);
    }
  }

  /** Stores a release as Helm does, which keeps the last ten of each chart. */
  #storeHelmRelease(namespace: string, chart: string, version: number, image: string): void {
    const releaseKey = (releaseVersion: number): string =>
      `secrets/${namespace}/sh.helm.release.v1.${chart}.v${releaseVersion}`;
    const fakeReleaseText = `${image}\n`.repeat(20) + this.#generateRandomHex(64).repeat(20);
    const releaseBase64 = Buffer.from(fakeReleaseText).toString('base64');
    const metadata = {
      name: `sh.helm.release.v1.${chart}.v${version}`,
      namespace,
      labels: { owner: 'helm' },
    };
    this.#putObject(releaseKey(version), 'v1', 'Secret', metadata, {
      type: 'helm.sh/release.v1',
      data: { release: releaseBase64 },
    });
    if (version > 10) this.#delete(`/registry/${releaseKey(version - 10)}`);
  }

  #emitEvent(namespace: string, podName: string, reason: string, message: string, ttlMultiplier = 1): void {
    const name = `${podName}.${this.#generateRandomHex(16)}`;
    const time = this.#now.toISOString();
    const key = this.#putObject(
      `events/${namespace}/${name}`,
      'v1',
      'Event',
      { name, namespace },
      {
        involvedObject: { apiVersion: 'v1', kind: 'Pod', namespace, name: podName },
        reason,
        message,
        type: reason === 'BackOff' ? 'Warning' : 'Normal',
        source: { component: 'kubelet' },
        firstTimestamp: time,
        lastTimestamp: time,
        count: 1,
      },
    );
    this.#events.push({ key, until: +this.#now + ttlMultiplier * EVENT_TTL_MS });
  }

  #putObject(
    registryPath: string,
    apiVersion: string,
    kind: string,
    metadata: Metadata,
    fields: object,
  ): string {
    const key = `/registry/${registryPath}`;
    const creationTimestamp =
      this.#creationTimeByKey.get(key) ?? this.#now.toISOString().replace(/\.\d+/, '');
    this.#creationTimeByKey.set(key, creationTimestamp);
    const uid = createHash('sha256')
      .update(`${this.#seed}${key}${creationTimestamp}`)
      .digest('hex')
      .replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5');
    const object = { apiVersion, kind, metadata: { ...metadata, uid, creationTimestamp }, ...fields };
    this.#changes.set(key, JSON.stringify(object));
    return key;
  }

  #delete(key: string): void {
    this.#creationTimeByKey.delete(key);
    this.#changes.set(key, undefined);
  }

  #generateRandomHex(count: number): string {
    return createHash('sha256')
      .update(`${this.#seed} ${this.#randomDrawCount++}`)
      .digest('hex')
      .slice(0, count);
  }

  #random(): number {
    return Number.parseInt(this.#generateRandomHex(8), 16) / 2 ** 32;
  }
}
