import { type RestoreTask } from '@etcd-kloset/kubernetes';
import { type ControllerConfig, type Logger } from '@etcd-kloset/platform';
import {
  buildObjectPath,
  type Pod,
  type Volume,
  buildPersistentVolumePath,
  type Workload,
} from '../../kube/workloads.ts';
import { buildResourcePath } from '../../resources/api-group.ts';
import { APPROVED_BY, APPROVED_PLAN, type RestoreRun } from '../../resources/restore-run.ts';
import { reconcileRestoreRun } from '../drive-restore.ts';
import { withDecompressedState, toPublishedStatus } from '../published-status.ts';
import { listPausedClusters } from '../step-order.ts';
import {
  addDeployment,
  addEtcd,
  addHyperShift,
  addKamaji,
  CONTROL_PLANE,
  ETCD,
  NAMESPACE,
  tenantPath,
} from './control-planes.ts';
import { readMountedClaim, runControllers } from './memory-controllers.ts';
import { type Interceptor, MemoryKube } from './memory-kube.ts';
import { FakeRestoreApi } from './restore-api.ts';

export const MEMBERS = ['etcd-0', 'etcd-1', 'etcd-2'];
export const runPath = (name = 'undo'): string =>
  buildResourcePath('restoreruns', { namespace: NAMESPACE, name });

const RULE = {
  labels: {},
  maxClusters: 250,
  retentions: [],
  allowedEndpoints: [],
  allowRestores: true,
  inheritBackups: [],
};
export function buildConfig(rule: Partial<ControllerConfig['rules'][number]> = {}): ControllerConfig {
  return {
    apiUrl: 'https://api.test',
    clusterDomain: 'cluster.local',
    rules: [{ ...RULE, namespaces: ['clusters-*'], stores: ['main'], ...rule }],
    restores: { enabled: true, image: 'etcd-kloset', imagePullSecrets: [], jobMemory: '1Gi' },
  } as unknown as ControllerConfig;
}

/** A run that needs more rounds than this is stuck. */
const MAX_ROUNDS = 150;

export interface DriveSettings {
  readonly name?: string;
  readonly identity?: string;
  readonly intercept?: Interceptor;
  /** Called before each round. If it returns true, the controller is killed. */
  readonly until?: (run: RestoreRun) => boolean;
}

/**
 * A management cluster with HyperShift's etcd, or with Kamaji's tenants `shop` and `blog`. It tracks which data each volume and the
 * tenant `shop` have, and checks the invariants of a restore after every write and every round of Kubernetes' controllers.
 */
export class ManagementCluster {
  readonly kube = new MemoryKube();
  readonly api = new FakeRestoreApi();
  readonly isTenant: boolean;
  /** The path of the Deployment that the restore must stop. */
  readonly client: string;
  readonly violations = new Set<string>();
  readonly logged: object[] = [];
  /** The data on each volume that has any, such as `old etcd-0` or `restored etcd-0`. */
  readonly contents = new Map<string, string>();
  tenantKeys: 'old' | 'mixed' | 'restored' = 'old';
  /** Decides which Jobs fail or never end. */
  jobFault: (task: RestoreTask) => 'fail' | 'hang' | undefined = () => undefined;
  /** Whether Kubernetes' controllers also run after every write, and not only between two calls of a step. */
  isEager = false;
  /** Set while a test scales etcd up itself, so that the members may run on different data. */
  isDisturbed = false;
  /** The last saved state of the run, which may have been deleted since. */
  run!: RestoreRun;
  /** The names of all steps that the run has started. */
  steps: readonly string[] = [];
  readonly #precious = new Set<string>();
  /** The stored object that `run` was decompressed from. */
  #observed: RestoreRun | undefined;
  #isVerified = false;
  #checkedVersion = 0;
  #hasServedRestoredData = false;

  constructor(product: 'HyperShift' | 'Kamaji' | 'StatefulSet') {
    this.isTenant = product === 'Kamaji';
    ({ HyperShift: addHyperShift, Kamaji: addKamaji, StatefulSet: addEtcd })[product](this.kube);
    if (product === 'StatefulSet') addDeployment(this.kube, NAMESPACE, 'kube-apiserver', 'https://etcd:2379');
    this.api.readData = () => this.data;
    this.api.isPaused = (cluster) => listPausedClusters(this.run).includes(cluster);
    this.client = this.isTenant
      ? buildObjectPath('Deployment', 'tenants', 'shop')
      : buildObjectPath('Deployment', NAMESPACE, 'kube-apiserver');
    this.settle();
    for (const member of MEMBERS) {
      this.contents.set(this.findVolume(`data-${member}`)!, `old ${member}`);
      this.#precious.add(this.findVolume(`data-${member}`)!);
    }
  }

  get isPaused(): boolean {
    return this.isTenant
      ? this.kube.read(tenantPath('shop'))!.metadata.annotations?.['kamaji.clastix.io/paused'] === 'true'
      : this.kube.read<{ spec: { pausedUntil?: string } }>(CONTROL_PLANE)?.spec.pausedUntil === 'true';
  }

  /** The data that the client would see. */
  get data(): string {
    if (this.isTenant) return this.tenantKeys;
    return summarize(MEMBERS.map((member) => [member, this.readClaimData(`data-${member}`)]));
  }

  findVolume(claim: string): string | undefined {
    const path = buildObjectPath('PersistentVolumeClaim', NAMESPACE, claim);
    return this.kube.read<{ spec: { volumeName?: string } }>(path)?.spec.volumeName;
  }

  readClaimData(claim: string): string | undefined {
    return this.contents.get(this.findVolume(claim) ?? '');
  }

  /** Deletes a member's claim with its volume, and keeps the StatefulSet from replacing it before the next round. */
  loseClaim(member: string): void {
    const volume = this.findVolume(`data-${member}`)!;
    this.#precious.delete(volume);
    this.destroy(buildObjectPath('Pod', NAMESPACE, member));
    this.destroy(buildObjectPath('PersistentVolumeClaim', NAMESPACE, `data-${member}`));
    this.destroy(buildPersistentVolumePath(volume));
  }

  /** Removes an object at once, as an administrator could. */
  destroy(path: string): void {
    this.#precious.delete(path.split('/').at(-1)!);
    this.kube.apply(path, { metadata: { finalizers: [] } });
    this.kube.delete(path);
  }

  createRun(name = 'undo', fields: RestoreRun['spec']['into'] = {}): void {
    const tenantControlPlane = { namespace: 'tenants', name: 'shop' };
    const into = this.isTenant ? { tenantControlPlane } : { statefulSet: 'etcd' };
    const spec = {
      from: { cluster: `${NAMESPACE}.etcd`, snapshot: 'latest' },
      into: { ...into, ...fields },
      stepTimeoutSeconds: 900,
    };
    this.run = this.#observed = this.kube.apply<RestoreRun>(runPath(name), { spec });
  }

  approve(name = 'undo', plan = this.kube.read<RestoreRun>(runPath(name))!.status!.plan!.id): void {
    this.kube.apply(runPath(name), {
      metadata: { annotations: { [APPROVED_PLAN]: plan, [APPROVED_BY]: 'alice' } },
    });
  }

  /** Creates a run, lets the controller plan it, and approves the plan. */
  async startRun(name = 'undo', into: RestoreRun['spec']['into'] = {}): Promise<void> {
    this.createRun(name, into);
    await this.drive({ name });
    this.approve(name);
  }

  /** Moves the start of the current step into the distant past. */
  expireStep(): void {
    const status = withDecompressedState(this.kube.read<RestoreRun>(runPath())!).status!;
    const current = { ...status.steps!.at(-1)!, startedAt: new Date(0).toISOString() };
    this.kube.apply(runPath(), {
      status: toPublishedStatus({ ...status, steps: status.steps!.with(-1, current) }),
    });
  }

  /**
   * Runs one controller until it has nothing more to do, or until it is killed. A killed controller sends no further request. An
   * interceptor kills it by throwing {@link Killed}.
   */
  async drive({ name = 'undo', identity = 'first', intercept, until }: DriveSettings = {}): Promise<void> {
    const path = runPath(name);
    const abort = new AbortController();
    let rounds = 0;
    const kube = this.kube.connect(async (request, send) => {
      const sendAndCheck = (): unknown => {
        abort.signal.throwIfAborted();
        const answer = send();
        if (request.path.startsWith(path) && !request.isDryRun)
          this.#observe(answer as RestoreRun | undefined);
        if (request.isWrite) this.#afterWrite(request.path);
        return answer;
      };
      try {
        abort.signal.throwIfAborted();
        if (request.method === 'GET' && request.path === path) {
          if (++rounds > MAX_ROUNDS) throw new Error(`The run is stuck: ${this.run.status?.message ?? ''}`);
          this.tick();
          const run = this.kube.read<RestoreRun>(path);
          if (run !== undefined && until?.(withDecompressedState(run)) === true) throw new Killed();
        }
        return await (intercept === undefined ? sendAndCheck() : intercept(request, sendAndCheck));
      } catch (error) {
        if (error instanceof Killed) abort.abort(error);
        throw error;
      }
    });
    const log = { info: (_: string, fields: object) => this.logged.push(fields) } as unknown as Logger;
    const options = { kube, log, identity, api: this.api, config: buildConfig(), management: undefined };
    const known = this.kube.read<RestoreRun>(path);
    if (known === undefined) return;
    await reconcileRestoreRun({ ...options, pollMs: 0, signal: abort.signal }, known).catch(
      (error: unknown) => {
        if (!(error instanceof Killed)) throw error;
      },
    );
  }

  /** Runs the controllers until nothing changes any more. */
  settle(): void {
    for (let version = -1; version !== this.kube.version;) {
      version = this.kube.version;
      this.tick();
    }
  }

  /** Runs the product's operator and Kubernetes' controllers once. */
  tick(): void {
    const hasOperator = this.isTenant || this.kube.read(CONTROL_PLANE) !== undefined;
    for (const [path, replicas] of [
      [this.client, 2],
      [ETCD, 3],
    ] as const) {
      if (hasOperator && !this.isPaused && this.kube.read<Workload>(path)!.spec.replicas !== replicas)
        this.kube.apply(path, { spec: { replicas } });
    }
    runControllers(this.kube, (task, pod) => this.#runJob(task, pod));
    if (this.contents.size > 0) this.#checkInvariants();
  }

  #observe(run: RestoreRun | undefined): void {
    if (run === undefined || run === this.#observed) return;
    this.#observed = run;
    this.run = withDecompressedState(run);
    if (run.status?.state !== undefined) this.steps = this.run.status!.steps!.map(({ name }) => name);
  }

  #afterWrite(path: string): void {
    const isOwn =
      path.includes(`/namespaces/${NAMESPACE}/`) || path.startsWith(buildPersistentVolumePath(''));
    if (!isOwn && !/\/(hostedclusters\/prod|shop|shop\/scale)$/.test(path))
      this.violations.add(`The controller wrote to ${path}.`);
    if (this.isEager) this.tick();
    else this.#checkInvariants();
  }

  #runJob(task: RestoreTask, pod: Pod): 'Complete' | 'Failed' | undefined {
    const fault = this.jobFault(task);
    if (task.task === 'replace-prefix' && task.mode !== 'check' && this.tenantKeys !== 'mixed') {
      this.tenantKeys = 'mixed';
      return undefined;
    }
    if (fault !== undefined) return fault === 'fail' ? 'Failed' : undefined;
    if (task.task === 'verify-cluster') {
      const running = this.#listRunningMembers();
      if (running.length < MEMBERS.length) return undefined;
      this.#isVerified = summarize(running) === 'restored';
      return this.#isVerified ? 'Complete' : 'Failed';
    }
    const secret = buildObjectPath('Secret', NAMESPACE, pod.metadata.ownerReferences![0]!.name);
    const ticket = this.kube.read<{ stringData: { ticket: string } }>(secret)?.stringData.ticket;
    // The kubelet waits for the Secret.
    if (ticket === undefined) return undefined;
    const data = ticket === 'ticket for safety-backup' ? 'old' : 'restored';
    if (task.task === 'fill-volume') {
      const volume = readMountedClaim(this.kube, pod)!.spec.volumeName!;
      if (this.contents.has(volume)) return 'Failed';
      this.contents.set(volume, `${data} ${task.name}`);
    } else if (task.mode !== 'check') {
      this.tenantKeys = data;
      this.#isVerified = true;
    }
    return 'Complete';
  }

  #listRunningMembers(): (readonly [member: string, data: string | undefined])[] {
    return MEMBERS.filter(
      (member) => this.kube.read<Pod>(buildObjectPath('Pod', NAMESPACE, member))?.status?.phase === 'Running',
    ).map((member) => [member, this.readClaimData(`data-${member}`)]);
  }

  #checkInvariants(): void {
    if (this.#checkedVersion === this.kube.version) return;
    this.#checkedVersion = this.kube.version;
    const check = (holds: boolean, violation: string): void => {
      if (!holds) this.violations.add(violation);
    };
    const running = this.#listRunningMembers();
    for (const [member, data] of running)
      if (data !== undefined) this.#precious.add(this.findVolume(`data-${member}`)!);
    for (const volume of this.#precious)
      check(
        this.kube.read(buildPersistentVolumePath(volume)) !== undefined,
        `The volume ${volume} was destroyed.`,
      );
    check(this.isDisturbed || summarize(running) !== 'mixed', 'The members run on different data.');
    for (const [path, { spec }] of this.kube.entries<Volume>('persistentvolumes'))
      check(spec.claimRef?.uid !== undefined, `Any claim with the right name could take ${path}.`);
    const mayBeDiscarded = running.some(([, data]) => data?.startsWith('restored')) && !this.#isVerified;
    check(
      !mayBeDiscarded || this.run.status?.finishedAt !== undefined || this.api.isPaused(`${NAMESPACE}.etcd`),
      'Backups run on data that is not verified.',
    );

    const { data } = this;
    const { namespace = '', name } = this.kube.read(this.client)!.metadata;
    if (this.kube.read(buildObjectPath('Pod', namespace, `${name}-5d8f-x`)) !== undefined) {
      check(data !== 'mixed', 'A client runs on a mixture.');
      check(data !== 'restored' || this.#isVerified, 'A client runs on data that is not verified.');
      this.#hasServedRestoredData ||= data === 'restored';
    }
    check(
      !this.#hasServedRestoredData || data === 'restored',
      'Data that a client has used was rolled back.',
    );
  }
}

/** Stands for the end of the controller's process. */
export class Killed extends Error {}

/** A member without data joins the old cluster, but must not be part of a restored one. */
function summarize(members: readonly (readonly [member: string, data: string | undefined])[]): string {
  if (members.every(([member, data]) => data === undefined || data === `old ${member}`)) return 'old';
  return members.every(([member, data]) => data === `restored ${member}`) ? 'restored' : 'mixed';
}

/** Returns the name of the step that a run is in. */
export function currentStep({ status }: RestoreRun): string | undefined {
  const step = status?.steps?.at(-1);
  return step?.finishedAt === undefined ? step?.name : undefined;
}
