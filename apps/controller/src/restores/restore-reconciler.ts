import { hostname } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { type Background, startBackgroundLoop, type Logger } from '@etcd-kloset/platform';
import { watchObjects } from '../kube/watch-objects.ts';
import { buildResourcePath } from '../resources/api-group.ts';
import { isRestoreActive, type RestoreRun } from '../resources/restore-run.ts';
import { reconcileRestoreRun, needsWork } from './drive-restore.ts';
import { withDecompressedState } from './published-status.ts';
import { createProblemReporter } from './report-problems.ts';
import { listPausedClusters } from './step-order.ts';
import { type RestoreEnvironment } from './restore-environment.ts';
import { type KubeClient } from '../kube/kube-client.ts';

const ROUND_INTERVAL_MS = 1000;
const REPORT_INTERVAL_MS = 5000;
const POLL_MS = 500;
/** The pause before a run that could not proceed is tried again, unless its approval or deletion changes. */
const RETRY_MS = 5000;
/** The API decrypts two restore points at a time. */
const MAX_PLANNING = 2;

export interface RestoreReconciler extends Background {
  /** Lists the clusters whose backups a run pauses. It is undefined until the runs are known. */
  listPausedClusters(): readonly string[] | undefined;
}

/**
 * Reconciles the RestoreRuns of one management cluster. Each active run has its own loop, so that nothing delays a cluster that is
 * down. Namespaces take turns at planning.
 *
 * @param onPausedClustersChange called when the paused clusters change
 */
export function startRestoreReconciler(
  environment: RestoreEnvironment & { readonly kube: KubeClient },
  log: Logger,
  onPausedClustersChange: () => void,
): RestoreReconciler {
  let watchError: unknown;
  let pausedClusters: readonly string[] | undefined;
  const updatePausedClusters = (): void => {
    // Backups must not wait for RestoreRuns that cannot be listed.
    const knownRuns = watchedRestoreRuns.all() ?? (watchError === undefined ? undefined : []);
    const clusters = knownRuns
      ?.filter(isRestoreActive)
      .map(withDecompressedState)
      .flatMap(listPausedClusters);
    if (isDeepStrictEqual(clusters, pausedClusters)) return;
    pausedClusters = clusters;
    onPausedClustersChange();
  };
  const watchedRestoreRuns = watchObjects<RestoreRun>(environment.kube, buildResourcePath('restoreruns'), {
    onChange: () => (watchError = undefined),
    onError: (error) => (watchError = error),
  });
  const runningTasksByUid = new Map<string, Promise<void>>();
  const lastAttemptMsByRunOrNamespace = new Map<string, number>();
  const buildAttemptKey = ({ metadata, status }: RestoreRun): string =>
    JSON.stringify([metadata.uid, metadata.deletionTimestamp, metadata.annotations, status?.phase]);

  const reconcileLoop = startBackgroundLoop(
    { name: 'restores', log, everyMs: ROUND_INTERVAL_MS },
    (signal) => {
      updatePausedClusters();
      const runsNeedingWork = (watchedRestoreRuns.all() ?? []).filter(needsWork);
      const pendingAttemptKeys = new Set(
        runsNeedingWork.flatMap((run) => [buildAttemptKey(run), run.metadata.namespace]),
      );
      for (const key of lastAttemptMsByRunOrNamespace.keys())
        if (!pendingAttemptKeys.has(key)) lastAttemptMsByRunOrNamespace.delete(key);
      const getLastAttemptTime = (key: string): number => lastAttemptMsByRunOrNamespace.get(key) ?? -RETRY_MS;
      const compareByLastAttempt = (a: RestoreRun, b: RestoreRun): number =>
        getLastAttemptTime(a.metadata.namespace!) - getLastAttemptTime(b.metadata.namespace!) ||
        getLastAttemptTime(buildAttemptKey(a)) - getLastAttemptTime(buildAttemptKey(b));
      for (const run of runsNeedingWork.sort(compareByLastAttempt)) {
        const { uid = '', namespace = '', name } = run.metadata;
        if (
          runningTasksByUid.has(uid) ||
          performance.now() - getLastAttemptTime(buildAttemptKey(run)) < RETRY_MS
        )
          continue;
        const runsBeingPlanned = runsNeedingWork.filter(
          (each) => runningTasksByUid.has(each.metadata.uid!) && !isRestoreActive(each),
        );
        const isPlanningLimitReached =
          runsBeingPlanned.length >= MAX_PLANNING ||
          runsBeingPlanned.some(({ metadata }) => metadata.namespace === namespace);
        if (!isRestoreActive(run) && isPlanningLimitReached) continue;
        const reconcilePromise = reconcileRestoreRun(
          { ...environment, log, signal, identity: hostname(), pollMs: POLL_MS },
          run,
        )
          .catch((error: unknown) =>
            log.warn('A RestoreRun could not proceed and will be retried.', {
              restoreRun: `${namespace}/${name}`,
              error,
            }),
          )
          .finally(() => {
            runningTasksByUid.delete(uid);
            lastAttemptMsByRunOrNamespace
              .set(buildAttemptKey(run), performance.now())
              .set(namespace, performance.now());
          });
        runningTasksByUid.set(uid, reconcilePromise);
      }
      return watchedRestoreRuns.all() === undefined && watchError instanceof Error
        ? Promise.reject(watchError)
        : Promise.resolve();
    },
  );
  const reportProblems = createProblemReporter(environment.api, environment.management);
  const problemReportLoop = startBackgroundLoop(
    { name: 'restore problems', log, everyMs: REPORT_INTERVAL_MS },
    async () => {
      const allRuns = watchedRestoreRuns.all();
      if (allRuns !== undefined) await reportProblems(allRuns);
    },
  );
  return {
    listPausedClusters: () => pausedClusters,
    async stop() {
      await Promise.all([reconcileLoop.stop(), problemReportLoop.stop()]);
      await Promise.all([watchedRestoreRuns.stop(), ...runningTasksByUid.values()]);
    },
  };
}
