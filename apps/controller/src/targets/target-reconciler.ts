import { forEachConcurrently } from '@etcd-kloset/timing';
import { type Logger, TARGET_UID } from '@etcd-kloset/platform';
import { type ClusterView, type KlosetApi } from '../api/kloset-api.ts';
import { hasKubeStatus } from '../errors.ts';
import { type KubeObject } from '../kube/kube-object.ts';
import { buildNamespacePath } from '../kube/workloads.ts';
import { type ManagementCluster } from '../management-cluster.ts';
import { interleaveByNamespace, NamespaceBudget } from '../namespace-fairness.ts';
import { type BackupTarget, type TargetStatus } from '../resources/backup-target.ts';
import { updateStatus } from '../resources/update-status.ts';
import { SecretTracker } from '../secrets/secret-tracker.ts';
import { toTargetProblem, type Problem, TargetProblem } from '../target-problem.ts';
import { requireNameHasNoForeignBackups } from './backup-ownership.ts';
import {
  formatClusterName,
  buildCheckedClusterDeclaration,
  type DeclareConfig,
  DECLARED,
  DECLARED_IN,
  NAMESPACE_UID,
} from './cluster-declaration.ts';
import { FirstBackups } from './first-backups.ts';
import { unregisterClusterIfTargetGone } from './unregister-deleted.ts';
import { canBackUp, Probes } from './reachability-probes.ts';
import { Registrar } from './registrar.ts';
import { requireMatchingRule } from './namespace-rules.ts';
import { buildTargetStatus, buildUnknownStatus } from './target-status.ts';

const CONCURRENCY = { atOnce: 8 };
/** An API outage shorter than this does not change the status of any resource. */
const UNKNOWN_AFTER_MS = 60_000;
/** A namespace may do half as many expensive operations per minute as it may have clusters, but at least this many. */
const MIN_BUDGET = 60;

interface TargetReconcilerOptions {
  readonly config: DeclareConfig;
  readonly api: KlosetApi;
  readonly management: ManagementCluster;
  /** See {@link SecretTracker}. */
  readonly digestKey: string;
  /** Called when another round would change a status. */
  readonly requestReconcileRound: () => void;
  /** See `RestoreReconciler`. */
  readonly listPausedClusters?: () => readonly string[] | undefined;
  readonly log: Logger;
}

/** The state of one reconciliation round. */
interface Round {
  readonly managementId: string;
  /** The registered clusters of this management cluster, by name. */
  readonly views: ReadonlyMap<string, ClusterView>;
  /** For each namespace, the names of the clusters that count against its quota. */
  readonly admitted: Map<string, Set<string>>;
  /** Errors are collected here, so that one target's failure does not stop the others. */
  readonly failures: unknown[];
}

/**
 * Reconciles the BackupTargets of one management cluster: it registers what they declare, removes clusters whose resource is
 * gone, and writes each status. A round may be interrupted anywhere, and two controllers may run at once.
 */
export class TargetReconciler {
  readonly #options: TargetReconcilerOptions;
  readonly #budget: NamespaceBudget;
  readonly #probes: Probes;
  readonly #registrar: Registrar;
  readonly #firstBackups: FirstBackups;
  /**
   * The UIDs of the targets that the last round deferred, longest-waiting first. The next round starts with
   * them.
   */
  #deferredTargetUids = new Set<string>();
  #apiReachedAt = performance.now();
  #counts = { ready: 0, 'not-ready': 0 };
  #isConnected = false;

  constructor(options: TargetReconcilerOptions) {
    const { api, management, digestKey, requestReconcileRound: wake } = options;
    this.#options = options;
    const namespaceBudget = new NamespaceBudget((namespace) =>
      Math.max(MIN_BUDGET, this.#getMaxClusters(namespace) / 2),
    );
    const reachabilityProber = new Probes(api, namespaceBudget, wake);
    this.#budget = namespaceBudget;
    this.#probes = reachabilityProber;
    this.#registrar = new Registrar({
      api,
      budget: namespaceBudget,
      probes: reachabilityProber,
      secrets: new SecretTracker(management.kube, digestKey),
    });
    this.#firstBackups = new FirstBackups(api);
  }

  /** How many resources were ready in the last round, and how many were not. */
  get counts(): { readonly ready: number; readonly 'not-ready': number } {
    return this.#counts;
  }

  /** Whether the last round could read the resources of the management cluster. */
  get isConnected(): boolean {
    return this.#isConnected;
  }

  async reconcileAll(): Promise<void> {
    const { management } = this.#options;
    const managementId = await management.pingAndGetFirstSeenId().catch((error: unknown) => {
      this.#isConnected = false;
      throw error;
    });
    const targets = management.targets.all();
    this.#isConnected = targets !== undefined;
    if (targets === undefined || this.#listPausedClusters() === undefined) return;
    const registeredClustersByName = await this.#listRegisteredClusters(managementId, targets);
    const roundState: Round = {
      managementId,
      views: registeredClustersByName,
      admitted: new Map(),
      failures: [],
    };
    for (const target of targets)
      if (registeredClustersByName.has(this.#getClusterName(target)))
        this.#getClustersCountedInQuota(roundState, target).add(this.#getClusterName(target));

    const targetCountByReadiness = { ready: 0, 'not-ready': 0 };
    const orderedTargets = this.#orderRoundRobinByNamespace(targets);
    const deferredUids = new Set(orderedTargets.map(({ metadata }) => metadata.uid!));
    await forEachConcurrently(orderedTargets, CONCURRENCY, async (target) => {
      const status = await this.#reconcile(target, roundState);
      const readyCondition = (status ?? target.status)?.conditions?.find(({ type }) => type === 'Ready');
      targetCountByReadiness[readyCondition?.status === 'True' ? 'ready' : 'not-ready'] += 1;
      if (status === undefined) return;
      deferredUids.delete(target.metadata.uid!);
      await this.#writeStatus(target, status).catch((error: unknown) => roundState.failures.push(error));
    });
    this.#counts = targetCountByReadiness;
    this.#deferredTargetUids = deferredUids;

    const declaredClusterNames = new Set(targets.map((target) => this.#getClusterName(target)));
    const targetUids = new Set(targets.map(({ metadata }) => metadata.uid!));
    this.#probes.dropClustersExcept(declaredClusterNames);
    this.#registrar.dropTargetsExcept(targetUids);
    this.#firstBackups.dropTargetsExcept(targetUids);
    this.#budget.dropRefilledBuckets();
    await this.#unregisterDeletedTargets(roundState, declaredClusterNames);
    if (roundState.failures.length > 0) throw roundState.failures[0];
  }

  /**
   * Lists the registered clusters. If the API has been unavailable for a minute, it sets the conditions of
   * all targets to Unknown.
   */
  async #listRegisteredClusters(
    managementId: string,
    targets: readonly BackupTarget[],
  ): Promise<Round['views']> {
    try {
      const clusterViews = await this.#options.api.listClustersWithLabels({
        ...DECLARED,
        [DECLARED_IN]: managementId,
      });
      this.#apiReachedAt = performance.now();
      return new Map(clusterViews.map((view) => [view.name, view]));
    } catch (error) {
      if (performance.now() - this.#apiReachedAt > UNKNOWN_AFTER_MS) {
        const message = `The etcd-kloset API is unavailable: ${toTargetProblem(error, 'ApiFailed').message}`;
        await forEachConcurrently(targets, CONCURRENCY, (target) =>
          this.#writeStatus(target, buildUnknownStatus(target, message)).catch(() => undefined),
        );
      }
      throw error;
    }
  }

  /**
   * Orders targets round-robin by namespace. Within a namespace, deferred targets come first, and then the
   * oldest.
   */
  #orderRoundRobinByNamespace(targets: readonly BackupTarget[]): BackupTarget[] {
    const deferredPositionByUid = new Map([...this.#deferredTargetUids].map((uid, rank) => [uid, rank]));
    const getDeferredQueuePosition = ({ metadata }: BackupTarget): number =>
      deferredPositionByUid.get(metadata.uid!) ?? deferredPositionByUid.size;
    const getCreationSortKey = ({ metadata }: BackupTarget): string =>
      `${metadata.creationTimestamp!} ${metadata.name}`;
    const sortedTargets = targets.toSorted(
      (a, b) =>
        getDeferredQueuePosition(a) - getDeferredQueuePosition(b) ||
        (getCreationSortKey(a) < getCreationSortKey(b) ? -1 : 1),
    );
    return interleaveByNamespace(sortedTargets, ({ metadata }) => metadata.namespace!);
  }

  /** @returns undefined if the target must wait for its namespace's budget */
  async #reconcile(target: BackupTarget, round: Round): Promise<TargetStatus | undefined> {
    const { config, management } = this.#options;
    const cluster = this.#getClusterName(target);
    let registeredCluster = round.views.get(cluster);
    let missingOptionalSecretNames: readonly string[] = [];
    let registrationProblem: Problem | undefined;
    const isRestoring = this.#listPausedClusters()?.includes(cluster) === true;
    try {
      const namespaceUid = await this.#findNamespaceUid(target, registeredCluster);
      const declaration = buildCheckedClusterDeclaration(config, {
        management: management.name,
        managementId: round.managementId,
        target,
        namespaceUid,
        isRestoring,
      });
      this.#admitWithinNamespaceQuota(round, target);
      if (
        registeredCluster === undefined ||
        (registeredCluster.labels[TARGET_UID] ?? target.metadata.uid) !== target.metadata.uid
      ) {
        const namespaceRule = requireMatchingRule(config.rules, {
          management: management.name,
          namespace: target.metadata.namespace!,
        });
        await requireNameHasNoForeignBackups(this.#options.api, cluster, namespaceRule, namespaceUid);
      }
      const registrationResult = await this.#registrar.ensureClusterRegistered(
        target,
        declaration,
        registeredCluster,
      );
      if (registrationResult === undefined) return undefined;
      ({ view: registeredCluster, missing: missingOptionalSecretNames } = registrationResult);
      if (registeredCluster.suspended !== true)
        this.#probes.queueProbeIfDue(registeredCluster, target.metadata.namespace!);
    } catch (error) {
      registrationProblem = toTargetProblem(error, 'ApiFailed');
    }
    const lastProbeResult = registeredCluster && this.#probes.getLastResult(registeredCluster);
    let firstBackup: TargetStatus['firstBackup'];
    try {
      firstBackup = await this.#firstBackups.findFirstVerifiedBackup(target, registeredCluster);
      if (firstBackup === undefined && registrationProblem === undefined && canBackUp(lastProbeResult))
        await this.#firstBackups.requestBackupIfNone(target, registeredCluster!);
    } catch (error) {
      round.failures.push(error);
    }
    return buildTargetStatus(target, {
      cluster,
      view: registeredCluster,
      probe: lastProbeResult,
      problem: registrationProblem,
      missing: missingOptionalSecretNames,
      firstBackup,
    });
  }

  /**
   * Enforces the namespace's quota. A cluster that is already registered is always admitted, even if the
   * quota was lowered.
   * @throws TargetProblem `NoRoom`
   */
  #admitWithinNamespaceQuota(round: Round, target: BackupTarget): void {
    const admittedClusterNames = this.#getClustersCountedInQuota(round, target);
    const quota = this.#getMaxClusters(target.metadata.namespace!);
    if (!admittedClusterNames.has(this.#getClusterName(target)) && admittedClusterNames.size >= quota)
      throw new TargetProblem(
        'NoRoom',
        `This namespace has reached its quota of ${quota} clusters. An administrator can raise maxClusters in controller.rules.`,
      );
    admittedClusterNames.add(this.#getClusterName(target));
  }

  /** Returns undefined if the controller's role is from an earlier release, and cannot read namespaces. */
  async #findNamespaceUid(
    { metadata }: BackupTarget,
    view: ClusterView | undefined,
  ): Promise<string | undefined> {
    const knownNamespaceUid =
      view?.labels[TARGET_UID] === metadata.uid ? view?.labels[NAMESPACE_UID] : undefined;
    try {
      return (
        knownNamespaceUid ??
        (await this.#options.management.kube.find<KubeObject>(buildNamespacePath(metadata.namespace!)))
          ?.metadata.uid
      );
    } catch (error) {
      if (hasKubeStatus(error, 403)) return undefined;
      throw toTargetProblem(error, 'KubernetesFailed');
    }
  }

  #listPausedClusters(): readonly string[] | undefined {
    const { listPausedClusters = () => [] } = this.#options;
    return listPausedClusters();
  }

  #getClustersCountedInQuota(
    { admitted: admittedClustersByNamespace }: Round,
    { metadata }: BackupTarget,
  ): Set<string> {
    const names = admittedClustersByNamespace.get(metadata.namespace!) ?? new Set();
    admittedClustersByNamespace.set(metadata.namespace!, names);
    return names;
  }

  async #unregisterDeletedTargets(
    { views: registeredClustersByName, failures }: Round,
    declared: ReadonlySet<string>,
  ): Promise<void> {
    const { api, management, log } = this.#options;
    const undeclaredClusters = [...registeredClustersByName.values()].filter(
      ({ name }) => !declared.has(name),
    );
    await forEachConcurrently(undeclaredClusters, CONCURRENCY, async (view) => {
      const { keepRetiredForSeconds } = view.status;
      try {
        if (await unregisterClusterIfTargetGone(api, management, view))
          log.info(
            keepRetiredForSeconds === undefined
              ? 'A BackupTarget was deleted. Its cluster was unregistered, and its existing backups are kept.'
              : 'A BackupTarget was deleted. Its cluster was unregistered, and its existing backups will expire.',
            { cluster: view.name, keepRetiredForSeconds },
          );
      } catch (error) {
        failures.push(error);
      }
    });
  }

  #getMaxClusters(namespace: string): number {
    const { config, management } = this.#options;
    return requireMatchingRule(config.rules, { management: management.name, namespace }).maxClusters;
  }

  #getClusterName({ metadata }: BackupTarget): string {
    return formatClusterName(this.#options.management.name, metadata);
  }

  #writeStatus(target: BackupTarget, status: TargetStatus): Promise<void> {
    return updateStatus(this.#options.management.kube, 'backuptargets', target, status);
  }
}
