/* A real Kubernetes control plane with imitated nodes, the services, and the controller with exactly the chart's permissions. */
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { newApiKey } from '@etcd-kloset/platform';
import {
  EtcdCluster,
  helmTemplate,
  KubeApiserver,
  provideTool,
  requireEtcd,
  requireKubeApiserver,
  requireKubeControllerManager,
  requireRedis,
  run,
  ServerProcess,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { ServiceProcess } from '../../e2e/support/services/service-process.ts';
import { TestSystem } from '../../e2e/support/services/test-system.ts';
import { ImitatedNodes } from './imitated-nodes.ts';

export const CONTROLLER = 'system:serviceaccount:etcd-kloset:unnamed-controller';
const CONTROLLERS = [
  ...['statefulset', 'deployment', 'replicaset', 'job', 'namespace', 'serviceaccount', 'garbagecollector'],
  ...['persistentvolume-binder', 'pvc-protection', 'pv-protection'],
];

export function requireRestoreTools(): Promise<Tools> {
  const program = async (name: 'kube-scheduler' | 'kubectl'): Promise<string> =>
    (await provideTool(name)).programs[name]!;
  return Promise.all([
    requireKubeApiserver(),
    requireKubeControllerManager(),
    program('kube-scheduler'),
    program('kubectl'),
    requireRedis(),
    requireEtcd('3.5'),
  ]);
}
type Tools = [string, string, string, string, string, Awaited<ReturnType<typeof requireEtcd>>];

export interface RunStatus {
  readonly phase: string;
  readonly message: string;
  readonly outcome?: string;
  readonly finishedAt?: string;
  readonly plan?: {
    readonly id: string;
    readonly summary: string;
    readonly warnings: readonly string[];
    readonly point: { readonly snapshot: string; readonly revision: number };
  };
  readonly steps?: readonly { readonly name: string }[];
  readonly safetyBackup?: { readonly snapshot: string };
  readonly releasedVolumes?: readonly string[];
}

export class RestoreBed {
  kube!: KubeApiserver;
  nodes!: ImitatedNodes;
  system!: TestSystem;
  /** Every BackupTarget backs this etcd up, because the imitated members serve nothing. */
  etcd!: EtcdCluster;
  controllerKey!: string;
  readonly #tools: Tools;
  readonly #stops: (() => Promise<unknown>)[] = [];
  #controller: ServiceProcess | undefined;

  constructor(tools: Tools) {
    this.#tools = tools;
  }

  async start(): Promise<void> {
    const [apiserver, manager, scheduler, , redisServer] = this.#tools;
    const own = await EtcdCluster.start();
    this.etcd = await EtcdCluster.start();
    await this.etcd.etcdctl(['put', '/tenant-a/first', 'x']);
    this.kube = await KubeApiserver.start(apiserver, { etcd: own.endpoints, flags: ['--allow-privileged'] });
    this.nodes = new ImitatedNodes(this.kube);
    this.#stops.push(...[own, this.etcd, this.kube, this.nodes].map((each) => () => each.stop()));
    const flags = ['--kubeconfig', this.kube.kubeconfig, '--leader-elect=false', '--secure-port=0'];
    for (const [program, ...more] of [
      [manager, `--controllers=${CONTROLLERS.join(',')}`],
      [scheduler],
    ] as const) {
      const server = new ServerProcess(path.basename(program));
      this.#stops.push(() => server.stop());
      await server.launch(program, [...flags, ...more], () => Promise.resolve(true));
    }
    await this.nodes.start();
    await this.kubectl('create namespace etcd-kloset');

    const key = newApiKey('controller');
    this.controllerKey = key.token;
    this.system = await TestSystem.start({ redisServer, stores: ['main'] });
    this.#stops.push(() => this.system.stop());
    const configuration = parseAllDocuments(await readFile(this.system.configFile, 'utf8'))[0]!;
    const clusters = { 'etcd-kloset.io/declared-by': 'controller' };
    configuration.addIn(['api', 'keys'], {
      name: 'controller',
      role: 'admin',
      hash: key.hash,
      clusters,
      secretsFolder: 'declared',
    });
    await writeFile(this.system.configFile, configuration.toString());
    await this.system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer', 'follower']);
    await this.installController();
  }

  async stop(): Promise<void> {
    await this.killController();
    for (const stop of this.#stops.reverse()) await stop();
  }

  async killController(): Promise<void> {
    await this.#controller?.kill();
    this.#controller = undefined;
  }

  /** Applies the chart's resources, roles and policies for the manual's values, and starts the controller with its settings. */
  async installController(rule: object = {}): Promise<void> {
    await this.killController();
    const defaults = { stores: ['main'], allowedEndpoints: ['127.0.0.1/32'], labels: { team: 'shop' } };
    const rules = [
      { ...defaults, namespaces: ['clusters-*'], allowRestores: true, ...rule },
      { ...defaults, namespaces: ['backups-only', '*-system', 'etcd-*'] },
    ];
    const controller = { enabled: true, restores: { enabled: true }, config: { rules } };
    const rendered = await helmTemplate({ ownerKey: { mountInApi: true }, controller });
    const objects = parseAllDocuments(rendered).map(
      (each) => each.toJS() as { kind: string; data?: Record<string, string> } | null,
    );
    const items = objects.filter((each) =>
      /Role|Policy(?<!NetworkPolicy)|Definition|ServiceAccount/.test(each?.kind ?? ''),
    );
    await this.kubectl(
      '--namespace etcd-kloset apply --server-side --filename -',
      JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
    );
    await this.kubectl('wait --for=condition=Established crd --all');

    const at = (name: string): string => path.join(this.system.folder, name);
    const token = await this.kubectl('--namespace etcd-kloset create token unnamed-controller --duration=2h');
    const kubeconfig = JSON.parse(await readFile(this.kube.kubeconfig, 'utf8')) as object;
    await writeFile(
      at('kubeconfig'),
      JSON.stringify({ ...kubeconfig, users: [{ name: 'test', user: { token } }] }),
      { mode: 0o600 },
    );
    await writeFile(at('api-key'), this.controllerKey, { mode: 0o600 });
    const file = objects
      .flatMap((each) => Object.values(each?.data ?? {}))
      .find((each) => /^controller:/m.test(each))!;
    const local = { apiUrl: this.system.apiUrl, apiKeyFile: at('api-key'), kubeconfigFile: at('kubeconfig') };
    await writeFile(
      at('controller.yaml'),
      stringify({ controller: { ...(parse(file) as { controller: object }).controller, ...local } }),
    );
    this.#controller = await ServiceProcess.start('controller', { configFile: at('controller.yaml') });
  }

  /** The environment for a script that runs kubectl as the administrator. */
  get environment(): NodeJS.ProcessEnv {
    const folders = [path.dirname(this.#tools[3]), path.dirname(this.#tools[5].etcd), process.env['PATH']];
    return { PATH: folders.join(':'), KUBECONFIG: this.kube.kubeconfig, HOME: this.etcd.folder };
  }

  /** @param words are interpreted by a shell */
  async kubectl(words: string, input?: string): Promise<string> {
    return (await run('sh', ['-c', `kubectl ${words}`], { env: this.environment, input })).stdout.trim();
  }

  /** Creates a namespace with a StatefulSet of three members, a client and a BackupTarget, and waits for the first backup. */
  async addEtcd(name: string, { set = {}, pod = {}, isBackedUp = true } = {}): Promise<HostedNamespace> {
    const hosted = new HostedNamespace(this, name);
    await this.kubectl(`create namespace ${name}`);
    await hosted.apply(...buildEtcd(name, set, pod));
    await hosted.waitForMembers(3);
    if (isBackedUp) await hosted.addTarget();
    return hosted;
  }
}

export class HostedNamespace {
  readonly name: string;
  readonly #bed: RestoreBed;

  constructor(bed: RestoreBed, name: string) {
    this.#bed = bed;
    this.name = name;
  }

  kubectl(words: string, input?: string): Promise<string> {
    return this.#bed.kubectl(`--namespace ${this.name} ${words}`, input);
  }

  async apply(...items: readonly object[]): Promise<void> {
    await this.kubectl(
      'apply --validate=false --filename -',
      JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
    );
  }

  async addTarget(): Promise<void> {
    const spec = {
      store: 'main',
      endpoints: this.#bed.etcd.endpoints,
      schedule: { cron: '17 3 1 1 *' },
      followSeconds: 10,
      objectiveSeconds: 93_600,
    };
    await this.apply({
      apiVersion: 'etcd-kloset.io/v1alpha1',
      kind: 'BackupTarget',
      metadata: { name: 'etcd' },
      spec,
    });
    await this.kubectl("wait backuptarget/etcd --for=jsonpath='{.status.firstBackup.snapshot}' --timeout=5m");
  }

  async waitForMembers(count: number): Promise<void> {
    await this.kubectl(
      `wait statefulset/etcd --for=jsonpath='{.status.readyReplicas}'=${count} --timeout=5m`,
    );
  }

  async listVolumes(): Promise<string[]> {
    const claims = 'data-etcd-0 data-etcd-1 data-etcd-2';
    return (await this.kubectl(`get pvc ${claims} --output 'jsonpath={.items[*].spec.volumeName}'`)).split(
      ' ',
    );
  }

  /** Creates a run, and waits for its plan or its refusal. */
  async plan(
    name: string,
    from: object = {},
    into: object = { statefulSet: 'etcd' },
    stepTimeoutSeconds = 150,
  ): Promise<RunStatus> {
    const spec = { from: { cluster: `${this.name}.etcd`, ...from }, into, stepTimeoutSeconds };
    await this.apply({ apiVersion: 'etcd-kloset.io/v1alpha1', kind: 'RestoreRun', metadata: { name }, spec });
    return this.waitUntil(name, ({ plan }) => plan !== undefined);
  }

  /** Plans a run and approves it. */
  async start(...request: Parameters<HostedNamespace['plan']>): Promise<RunStatus> {
    const [[name], status] = [request, await this.plan(...request)];
    if (status.phase !== 'AwaitingApproval') throw new Error(status.message);
    await this.kubectl(
      `annotate restorerun/${name} etcd-kloset.io/approved-plan=${status.plan!.id} etcd-kloset.io/approved-by=admin`,
    );
    return status;
  }

  async restore(name: string, from?: object, into?: object): Promise<RunStatus> {
    await this.start(name, from, into);
    return this.waitUntil(name, () => false);
  }

  reach(name: string, step: string): Promise<RunStatus> {
    return this.waitUntil(name, ({ steps }) => steps?.at(-1)?.name === step);
  }

  /** Also returns when the run has finished. */
  waitUntil(name: string, isReached: (status: RunStatus) => boolean): Promise<RunStatus> {
    const path = `/apis/etcd-kloset.io/v1alpha1/namespaces/${this.name}/restoreruns/${name}`;
    let status: RunStatus | undefined;
    const probe = async (): Promise<RunStatus | false> => {
      ({ status } = await this.#bed.kube.client.get<{ status?: RunStatus }>(path));
      return status !== undefined && (status.finishedAt !== undefined || isReached(status)) && status;
    };
    const onTimeout = (): never => {
      throw new Error(`The run ${name} is stuck: ${status?.message ?? ''}`);
    };
    return pollUntil(probe, { intervalMs: 300, timeoutMs: 400_000, onTimeout });
  }
}

function buildEtcd(namespace: string, set: object, pod: object): object[] {
  const workload = (kind: string, name: string, spec: object, podSpec: object): object => ({
    apiVersion: 'apps/v1',
    kind,
    metadata: { name },
    spec: {
      selector: { matchLabels: { app: name } },
      template: { metadata: { labels: { app: name } }, spec: podSpec },
      ...spec,
    },
  });
  const etcd = {
    name: 'etcd',
    image: 'etcd',
    command: [
      'etcd',
      '--data-dir=/var/run/etcd',
      '--name=$(POD)',
      `--initial-advertise-peer-urls=http://$(POD).etcd.${namespace}.svc:2380`,
    ],
    env: [{ name: 'POD', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } }],
    volumeMounts: [{ name: 'data', mountPath: '/var/run/etcd' }],
  };
  const claim = {
    storageClassName: 'zonal',
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: '8Gi' } },
  };
  const volumeClaimTemplates = [{ metadata: { name: 'data' }, spec: claim }];
  const client = {
    name: 'apiserver',
    image: 'apiserver',
    args: [`--etcd-servers=http://etcd.${namespace}.svc:2379`],
  };
  return [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'etcd' },
      spec: { clusterIP: 'None', selector: { app: 'etcd' } },
    },
    workload(
      'StatefulSet',
      'etcd',
      { replicas: 3, serviceName: 'etcd', volumeClaimTemplates, ...set },
      { terminationGracePeriodSeconds: 1, containers: [etcd], ...pod },
    ),
    workload('Deployment', 'apiserver', {}, { containers: [client] }),
  ];
}
