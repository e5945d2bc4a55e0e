import { describeError } from '@etcd-kloset/errors';
import { type ControllerConfig } from '@etcd-kloset/platform';
import { type KlosetApi, isPermanentApiError } from '../api/kloset-api.ts';
import { formatWithAdvice } from '../errors.ts';
import { type ManagementCluster } from '../management-cluster.ts';
import { interleaveByNamespace } from '../namespace-fairness.ts';
import { type BackupRun, type RunStatus } from '../resources/backup-run.ts';
import { type BackupTarget } from '../resources/backup-target.ts';
import { type NewCondition, buildProgressCondition, withTransitionTimes } from '../resources/conditions.ts';
import { updateStatus } from '../resources/update-status.ts';
import { formatClusterName } from '../targets/cluster-declaration.ts';
import { findMatchingRule } from '../targets/namespace-rules.ts';
import { isFinished, advanceBackupRun, advanceDrillRun } from './advance-run.ts';
import { confirmIncidents } from './confirm-incidents.ts';
import { type NextStatus, toFailedStatus } from './final-status.ts';

/**
 * Limits the runs that one round reconciles, to stay within the API key's rate limit. The others wait for a
 * later round.
 */
const MAX_RUNS_PER_ROUND = 10;

/**
 * Reconciles the BackupRuns of one management cluster. A round may be interrupted anywhere, and two
 * controllers may run at once.
 */
export class RunReconciler {
  readonly #api: KlosetApi;
  readonly #management: ManagementCluster;
  readonly #isRestoring: (cluster: string) => boolean;
  readonly #rules: ControllerConfig['rules'];
  readonly #reconciledAtByRunUid = new Map<string, number>();
  readonly #drillRequestedAtByRunUid = new Map<string, number>();
  readonly #acceptanceRequestedAtByRunUid = new Map<string, number>();
  readonly #reconciledAtByNamespace = new Map<string, number>();

  /** @param isRestoring whether a RestoreRun has paused the backups of a cluster */
  constructor(
    api: KlosetApi,
    managementCluster: ManagementCluster,
    isRestoring = (_cluster: string): boolean => false,
    rules: ControllerConfig['rules'] = [],
  ) {
    this.#rules = rules;
    this.#isRestoring = isRestoring;
    this.#api = api;
    this.#management = managementCluster;
  }

  async reconcileAll(now = new Date()): Promise<void> {
    // A run that an earlier release finished lacks the status fields that kstatus reads.
    const runsNeedingWork = (this.#management.runs.all() ?? []).filter(
      (run) => !isFinished(run) || run.status?.observedGeneration === -1,
    );
    this.#dropStateExceptForRuns(runsNeedingWork);
    const runsForThisRound = this.#orderRoundRobinByNamespace(runsNeedingWork).slice(0, MAX_RUNS_PER_ROUND);
    const results = await Promise.allSettled(runsForThisRound.map((run) => this.#reconcile(run, now)));
    const failure = results.find((result) => result.status === 'rejected');
    if (failure !== undefined) throw failure.reason;
  }

  /**
   * Orders runs round-robin by namespace, so that many runs in one namespace do not delay a run in another.
   */
  #orderRoundRobinByNamespace(runs: readonly BackupRun[]): BackupRun[] {
    const getNamespaceLastReconciledAt = ({ metadata }: BackupRun): number =>
      this.#reconciledAtByNamespace.get(metadata.namespace!) ?? 0;
    const getLastReconciledTime = ({ metadata }: BackupRun): number =>
      this.#reconciledAtByRunUid.get(metadata.uid!) ?? 0;
    const sortedRuns = runs.toSorted(
      (a, b) =>
        getNamespaceLastReconciledAt(a) - getNamespaceLastReconciledAt(b) ||
        getLastReconciledTime(a) - getLastReconciledTime(b),
    );
    return interleaveByNamespace(sortedRuns, ({ metadata }) => metadata.namespace!);
  }

  async #reconcile(run: BackupRun, now: Date): Promise<void> {
    const managementCluster = this.#management;
    const { uid, namespace, generation: observedGeneration } = run.metadata;
    this.#reconciledAtByRunUid.set(uid!, performance.now());
    this.#reconciledAtByNamespace.set(namespace!, performance.now());
    const { waitsFor, ...status }: NextStatus = isFinished(run)
      ? run.status!
      : await this.#advanceWithDeadline(managementCluster, run, now);
    const conditions = withTransitionTimes(
      run,
      run.status?.conditions,
      buildRunConditions(status, waitsFor),
      now,
    );
    await updateStatus(managementCluster.kube, 'backupruns', run, {
      ...status,
      observedGeneration,
      conditions,
    });
  }

  async #advanceWithDeadline(
    managementCluster: ManagementCluster,
    run: BackupRun,
    now: Date,
  ): Promise<NextStatus> {
    const { conditions: _, ...status } = run.status ?? { phase: 'Pending' };
    const nextStatus = await this.#advanceBackupOrDrillRun(managementCluster, run, now);
    const deadlineMs = Date.parse(run.metadata.creationTimestamp!) + run.spec.deadlineSeconds * 1000;
    if (nextStatus.phase === 'Complete' || nextStatus.phase === 'Failed' || now.getTime() < deadlineMs)
      return nextStatus;
    const message =
      `The run did not finish within ${run.spec.deadlineSeconds} seconds. ${nextStatus.waitsFor ?? ''}`.trim();
    return toFailedStatus(status, { code: 'run.too-late', message }, now);
  }

  async #advanceBackupOrDrillRun(
    managementCluster: ManagementCluster,
    run: BackupRun,
    now: Date,
  ): Promise<NextStatus> {
    const { conditions: _, ...status } = run.status ?? { phase: 'Pending' };
    const target = findTarget(managementCluster, run);
    // Only a pending run waits for its target. A run that has started continues even if the target changes or
    // is deleted.
    if (status.phase === 'Pending') {
      const targetNotReadyReason = findTargetNotReadyReason(run, target);
      if (targetNotReadyReason !== undefined) return { ...status, waitsFor: targetNotReadyReason };
    }
    // The name is derived instead of read from the target's status, where a user could enter another tenant's
    // cluster.
    const { namespace } = run.metadata;
    const cluster = formatClusterName(managementCluster.name, { namespace, name: run.spec.target });
    if (status.job === undefined && run.spec.type !== 'Drill' && this.#isRestoring(cluster))
      return { ...status, waitsFor: 'A RestoreRun has paused the backups.' };
    const runContext = { api: this.#api, run, cluster, now };
    try {
      if (status.phase === 'Pending') {
        const place = { management: managementCluster.name, namespace: namespace! };
        // Releasing needs a permission, because a hold also protects the backups from an intruder in the namespace.
        const mayRelease = findMatchingRule(this.#rules, place)?.allowAcceptRetention === true;
        if (!(await confirmIncidents(runContext, mayRelease, this.#acceptanceRequestedAtByRunUid)))
          return { ...status, waitsFor: 'Waiting for the maintenance worker to release the restore points.' };
      }
      return run.spec.type === 'Drill'
        ? await advanceDrillRun(runContext, this.#drillRequestedAtByRunUid)
        : await advanceBackupRun(runContext);
    } catch (error) {
      if (isPermanentApiError(error))
        return toFailedStatus(
          status,
          {
            code: error.code,
            message: error.message,
            ...(error.advice === undefined ? {} : { advice: error.advice }),
          },
          now,
        );
      return {
        ...status,
        waitsFor: `A request to the etcd-kloset API failed and will be retried: ${describeError(error)}`,
      };
    }
  }

  #dropStateExceptForRuns(pendingRuns: readonly BackupRun[]): void {
    const pendingUidsAndNamespaces = new Set(
      pendingRuns.flatMap(({ metadata }) => [metadata.uid, metadata.namespace]),
    );
    for (const timesByUidOrNamespace of [
      this.#reconciledAtByRunUid,
      this.#drillRequestedAtByRunUid,
      this.#acceptanceRequestedAtByRunUid,
      this.#reconciledAtByNamespace,
    ])
      for (const key of timesByUidOrNamespace.keys())
        if (!pendingUidsAndNamespaces.has(key)) timesByUidOrNamespace.delete(key);
  }
}

function findTarget({ targets }: ManagementCluster, { spec, metadata }: BackupRun): BackupTarget | undefined {
  return targets
    .all()
    ?.find(({ metadata: { name, namespace } }) => name === spec.target && namespace === metadata.namespace);
}

function findTargetNotReadyReason({ spec }: BackupRun, target: BackupTarget | undefined): string | undefined {
  if (target === undefined) return `The BackupTarget ${spec.target} does not exist in this namespace.`;
  const readyCondition = target.status?.conditions?.find(({ type }) => type === 'Ready');
  if (readyCondition?.observedGeneration !== target.metadata.generation)
    return 'The BackupTarget has not been reconciled yet.';
  if (target.spec.suspend === true) return 'The BackupTarget is suspended.';
  return readyCondition?.status === 'True'
    ? undefined
    : `The BackupTarget is not ready: ${readyCondition?.message ?? ''}`;
}

function buildRunConditions({ phase, error }: Omit<RunStatus, 'conditions'>, waitsFor = ''): NewCondition[] {
  const isFailed = phase === 'Failed';
  const message = error === undefined ? waitsFor : formatWithAdvice(error);
  return [
    { type: 'Complete', status: phase === 'Complete' ? 'True' : 'False', reason: phase, message },
    { type: 'Failed', status: isFailed ? 'True' : 'False', reason: phase, message: isFailed ? message : '' },
    ...(phase === 'Complete'
      ? []
      : [buildProgressCondition(isFailed ? 'Stalled' : 'Reconciling', { reason: phase, message })]),
  ];
}
