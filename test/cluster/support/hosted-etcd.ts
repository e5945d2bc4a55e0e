/* A hosted control plane in a namespace that enforces Pod Security `restricted`: three etcd members with TLS, and a kube-apiserver. */
import { buildEtcdImage } from './images.ts';
import { type TestCluster } from './test-cluster.ts';
import { waitFor } from './wait.ts';

export const NAMESPACE = 'clusters-prod';
export const PREFIX = '/tenant-a/';
export const ENDPOINTS = [0, 1, 2].map((index) => `https://etcd-${index}.etcd.${NAMESPACE}.svc:2379`);
export const TLS = Object.fromEntries(
  ['ca', 'cert', 'key'].map((field) => [field, { secretName: 'etcd-client' }]),
);

export const ETCD_IMAGE = 'localhost/etcd:3.5';
const NODE_PORT = 30443;
const VOLUMES = 24;
const CERTIFICATES = { ca: '/pki/ca.crt', cert: '/pki/tls.crt', key: '/pki/tls.key' };

export class HostedEtcd {
  readonly #cluster: TestCluster;

  constructor(cluster: TestCluster) {
    this.#cluster = cluster;
  }

  /** Imports the etcd image, and creates the namespace and a storage class with local volumes. */
  async prepare(podSecurity: 'restricted' | 'baseline'): Promise<void> {
    const { hosts, controlPlanes } = this.#cluster;
    const node = controlPlanes[0]!;
    await node.importImage(await buildEtcdImage(hosts, ETCD_IMAGE));
    // The policy Delete marks a released local volume as Failed, so a volume that a real provisioner would destroy is noticed.
    await node.sh(`for n in $(seq ${VOLUMES}); do install -d -m 755 /var/volumes/$n; done`);
    const labels = { 'pod-security.kubernetes.io/enforce': podSecurity };
    await this.apply(
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE, labels } },
      {
        apiVersion: 'storage.k8s.io/v1',
        kind: 'StorageClass',
        metadata: { name: 'local' },
        provisioner: 'kubernetes.io/no-provisioner',
        volumeBindingMode: 'WaitForFirstConsumer',
      },
      ...Array.from({ length: VOLUMES }, (_, index) => buildVolume(index + 1, node.name)),
    );
  }

  async install(): Promise<void> {
    const { desk } = this.#cluster;
    await this.prepare('restricted');
    await desk.sh(`mkdir pki; cd pki
      key='-newkey rsa:2048 -nodes -days 2'
      openssl req -x509 $key -subj /CN=ca -keyout ca.key -out ca.crt
      openssl req -x509 $key -subj /CN=etcd -keyout tls.key -out tls.crt -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE \\
        -addext 'subjectAltName=DNS:*.etcd.${NAMESPACE}.svc,DNS:localhost'
      echo 'tenant-token,admin,1,system:masters' > tokens.csv; rm ca.key
      kubectl -n ${NAMESPACE} create secret generic etcd-client --from-file=.`);
    const apiServerImage = await this.#cluster.kubectl(
      "-n kube-system get pods -l component=kube-apiserver -o 'jsonpath={.items[0].spec.containers[0].image}'",
    );
    await this.apply(...buildEtcd(), ...buildApiServer(apiServerImage));
    await this.waitUntilServing();
  }

  /** Runs kubectl in the hosted control plane's namespace of the management cluster. */
  kubectl(words: string, input?: string): Promise<string> {
    return this.#cluster.kubectl(`--namespace ${NAMESPACE} ${words}`, input);
  }

  /** Runs kubectl against the hosted API server. */
  tenant(words: string): Promise<string> {
    const server = `https://${this.#cluster.controlPlanes[0]!.address}:${NODE_PORT}`;
    return this.#cluster.kubectl(
      `--kubeconfig /dev/null --server ${server} --insecure-skip-tls-verify --token tenant-token ${words}`,
    );
  }

  etcdctl(words: string, member = 0): Promise<string> {
    return this.kubectl(`exec etcd-${member} -- etcdctl ${words}`);
  }

  async apply(...items: readonly object[]): Promise<void> {
    await this.kubectl(
      'apply --validate=false --filename -',
      JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
    );
  }

  async waitUntilServing(): Promise<void> {
    await waitFor('the hosted API server', () => this.tenant('get --raw /readyz'));
  }

  /** Creates the BackupTarget `etcd`. @returns the id of its first snapshot */
  async addTarget(
    spec: object = { endpoints: ENDPOINTS, tls: TLS, schedule: { cron: '0 0 1 1 *' } },
  ): Promise<string> {
    await this.apply({
      apiVersion: 'etcd-kloset.io/v1alpha1',
      kind: 'BackupTarget',
      metadata: { name: 'etcd' },
      spec: { store: 'main', followSeconds: 10, ...spec },
    });
    return waitFor(
      'the first backup',
      async () =>
        (await this.kubectl("get backuptarget etcd -o 'jsonpath={.status.firstBackup.snapshot}'")) || false,
    );
  }

  async listConfigMaps(): Promise<string> {
    await this.waitUntilServing();
    return this.tenant("get configmaps -o 'jsonpath={.items[*].metadata.name}'");
  }

  /** Asserts that every volume that was ever used is still bound to a claim, with its own reclaim policy. */
  async expectNoVolumeLost(bound: number): Promise<void> {
    const lines = await this.#cluster.kubectl(
      'get pv -o \'jsonpath={range .items[*]}{.status.phase} {.spec.persistentVolumeReclaimPolicy}{"\\n"}{end}\'',
    );
    expect(lines.split('\n').filter((line) => line !== 'Available Delete')).toEqual(
      Array(bound).fill('Bound Delete'),
    );
    expect(await this.kubectl('get jobs,secrets -l etcd-kloset.io/restore-run -o name')).toBe('');
  }

  /** Starts a pod that runs a shell script with etcdctl. */
  async runClient(name: string, script: string): Promise<void> {
    const spec = buildPodSpec({
      name,
      image: ETCD_IMAGE,
      command: ['sh', '-c', script],
      env: etcdctlVariables(ENDPOINTS[0]!),
    });
    await this.apply({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name },
      spec: { ...spec, restartPolicy: 'Never' },
    });
    await this.kubectl(`wait pod/${name} --for=condition=Ready --timeout=5m`);
  }

  /** Returns each member's cluster id and volume. */
  async describeMembers(): Promise<{ readonly clusterIds: string[]; readonly volumes: string[] }> {
    const status = await waitFor('all members', () =>
      this.etcdctl(`endpoint status --cluster --write-out fields`),
    );
    const claims = await this.kubectl(
      "get pvc data-etcd-0 data-etcd-1 data-etcd-2 -o 'jsonpath={.items[*].spec.volumeName}'",
    );
    return {
      clusterIds: [...status.matchAll(/"ClusterID" : (\d+)/g)].map(([, id]) => id!),
      volumes: claims.split(' '),
    };
  }
}

function buildVolume(number: number, node: string): object {
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }];
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: `local-${number}` },
    spec: {
      storageClassName: 'local',
      capacity: { storage: '1Gi' },
      accessModes: ['ReadWriteOnce'],
      persistentVolumeReclaimPolicy: 'Delete',
      local: { path: `/var/volumes/${number}` },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    },
  };
}

function etcdctlVariables(endpoint: string): object[] {
  const { ca, cert, key } = CERTIFICATES;
  return Object.entries({ ENDPOINTS: endpoint, CACERT: ca, CERT: cert, KEY: key }).map(([name, value]) => ({
    name: `ETCDCTL_${name}`,
    value,
  }));
}

function buildPodSpec({
  volumeMounts = [],
  ...container
}: Record<string, unknown> & { readonly volumeMounts?: object[] }): object {
  return {
    terminationGracePeriodSeconds: 5,
    enableServiceLinks: false,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: 1000,
      runAsGroup: 1000,
      fsGroup: 1000,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    volumes: [{ name: 'pki', secret: { secretName: 'etcd-client' } }],
    containers: [
      {
        ...container,
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
        volumeMounts: [{ name: 'pki', mountPath: '/pki' }, ...volumeMounts],
      },
    ],
  };
}

function buildEtcd(): object[] {
  const labels = { app: 'etcd' };
  const { ca, cert, key } = CERTIFICATES;
  const host = `$(POD_NAME).etcd.${NAMESPACE}.svc`;
  const command = [
    ...[
      'etcd',
      '--name=$(POD_NAME)',
      '--data-dir=/var/run/etcd',
      '--heartbeat-interval=300',
      '--election-timeout=3000',
    ],
    ...['--listen-peer-urls=http://0.0.0.0:2380', `--initial-advertise-peer-urls=http://${host}:2380`],
    ...['--listen-client-urls=https://0.0.0.0:2379', `--advertise-client-urls=https://${host}:2379`],
    `--initial-cluster=${[0, 1, 2].map((index) => `etcd-${index}=http://etcd-${index}.etcd.${NAMESPACE}.svc:2380`).join(',')}`,
    ...['--client-cert-auth', `--trusted-ca-file=${ca}`, `--cert-file=${cert}`, `--key-file=${key}`],
  ];
  const env = [
    { name: 'POD_NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
    ...etcdctlVariables('https://localhost:2379'),
  ];
  const spec = buildPodSpec({
    name: 'etcd',
    image: ETCD_IMAGE,
    command,
    env,
    volumeMounts: [{ name: 'data', mountPath: '/var/run/etcd' }],
  });
  const claim = {
    storageClassName: 'local',
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: '1Gi' } },
  };
  return [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'etcd' },
      spec: { clusterIP: 'None', publishNotReadyAddresses: true, selector: labels, ports: [{ port: 2379 }] },
    },
    {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: { name: 'etcd' },
      spec: {
        replicas: 3,
        serviceName: 'etcd',
        podManagementPolicy: 'Parallel',
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec },
        volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
      },
    },
  ];
}

function buildApiServer(image: string): object[] {
  const labels = { app: 'kube-apiserver' };
  const { ca, cert, key } = CERTIFICATES;
  const command = [
    ...['kube-apiserver', `--etcd-servers=${ENDPOINTS.join(',')}`, `--etcd-prefix=${PREFIX.slice(0, -1)}`],
    ...[
      `--etcd-cafile=${ca}`,
      `--etcd-certfile=${cert}`,
      `--etcd-keyfile=${key}`,
      `--tls-cert-file=${cert}`,
      `--tls-private-key-file=${key}`,
    ],
    ...[
      '--service-account-issuer=https://tenant',
      `--service-account-key-file=${cert}`,
      `--service-account-signing-key-file=${key}`,
    ],
    ...[
      '--token-auth-file=/pki/tokens.csv',
      '--authorization-mode=RBAC',
      '--service-cluster-ip-range=10.200.0.0/16',
    ],
  ];
  const readinessProbe = {
    httpGet: { scheme: 'HTTPS', port: 6443, path: '/readyz' },
    periodSeconds: 1,
    timeoutSeconds: 10,
    failureThreshold: 30,
  };
  const spec = buildPodSpec({ name: 'kube-apiserver', image, command, readinessProbe });
  return [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'kube-apiserver' },
      spec: { type: 'NodePort', selector: labels, ports: [{ port: 6443, nodePort: NODE_PORT }] },
    },
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'kube-apiserver' },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    },
  ];
}
