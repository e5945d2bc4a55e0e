import { setTimeout as sleep } from 'node:timers/promises';
import { requireTls } from '@etcd-kloset/errors';
import {
  type Background,
  type Configuration,
  type ControllerConfig,
  type createHealthRegistry,
  startBackgroundLoop,
  type Logger,
  readSecretSync,
} from '@etcd-kloset/platform';
import { type KlosetApi, createKlosetApi, type RestoreApi } from './api/kloset-api.ts';
import { type Skipped } from './discovery/find-targets.ts';
import { Discovery } from './discovery/discovery.ts';
import { ControllerError } from './errors.ts';
import { KubeClient } from './kube/kube-client.ts';
import { findKubeconfig } from './kube/kubeconfig.ts';
import { watchManagementCluster } from './management-cluster.ts';
import { RunReconciler } from './runs/run-reconciler.ts';
import { TargetReconciler } from './targets/target-reconciler.ts';
import { startRestoreReconciler } from './restores/restore-reconciler.ts';

/**
 * The interval between BackupTarget reconciliation rounds. A round also starts whenever a resource is created, changed
 * or deleted.
 */
const TARGETS_INTERVAL_MS = 15_000;
/**
 * Each round lists all clusters from the API. A pause proportional to their number limits that load when
 * resources change often.
 */
const PAUSE_PER_TARGET_MS = 5;
const RUNS_INTERVAL_MS = 2000;
const DISCOVERY_INTERVAL_MS = 60_000;

export interface Controller {
  /** The number of ready and not-ready BackupTargets in all management clusters. */
  readonly counts: TargetReconciler['counts'];
  readonly managements: readonly ManagementState[];
  close(): Promise<void>;
}

interface ManagementState {
  /** The name in `controller.clusters`, or undefined if that setting is absent. */
  readonly name: string | undefined;
  readonly isConnected: boolean;
  readonly counts: TargetReconciler['counts'];
  readonly skipped: readonly Skipped[];
  /** The error of the last BackupTarget reconciliation round, if it failed. */
  readonly failure: Error | undefined;
}

interface ControllerOptions {
  readonly config: Pick<Configuration, 'controller'>;
  readonly log: Logger;
  readonly health: ReturnType<typeof createHealthRegistry>;
}

/**
 * Reconciles the resources of all configured management clusters, until it is closed.
 *
 * @throws ControllerError `controller.not-configured`, `controller.bad-kubeconfig`; PlatformError `secret.unreadable`;
 * KlosetError `http.unencrypted`
 */
export function openController({
  config: { controller: config },
  log,
  health,
}: ControllerOptions): Controller {
  if (config.apiKeyFile === undefined)
    throw new ControllerError('controller.not-configured', 'The controller has no API key.', {
      advice: 'Set controller.apiKeyFile. See docs/services/controller.md for how to create the key.',
    });
  if (config.restores.enabled && config.restores.image === undefined)
    throw new ControllerError(
      'controller.not-configured',
      'Restores are enabled, but their Jobs have no image.',
      {
        advice: 'Set controller.restores.image.',
      },
    );
  // The Jobs would refuse this address too, but only in the middle of a restore.
  if (config.restores.enabled) requireTls(config.restores.apiUrl ?? config.apiUrl);
  const apiKey = readSecretSync(config.apiKeyFile, 'controller.apiKeyFile');
  const api = createKlosetApi(config.apiUrl, apiKey, config.apiPublicKeyFile);
  const homeClusterClient = createHomeClusterClient(config);
  const loopsPerManagementCluster = createManagementClients(config, homeClusterClient).map(([name, kube]) =>
    startReconcileLoops({ name, kube, config, api, apiKey, log }),
  );
  const controller: Controller = {
    get managements() {
      return loopsPerManagementCluster.map((each) => each.getManagementState());
    },
    get counts() {
      const countTargetsInState = (state: keyof TargetReconciler['counts']): number =>
        this.managements.reduce((total, { counts }) => total + counts[state], 0);
      return { ready: countTargetsInState('ready'), 'not-ready': countTargetsInState('not-ready') };
    },
    async close() {
      await Promise.all(loopsPerManagementCluster.map((each) => each.stop()));
      await homeClusterClient.close();
    },
  };
  // One working management cluster makes the controller ready. Metrics and logs report the others.
  health.registerReadinessCheck(
    'targets',
    () => {
      const reconcileErrors = controller.managements.flatMap(({ failure }) => failure ?? []);
      const [errorIfAllClustersFail] =
        reconcileErrors.length === loopsPerManagementCluster.length ? reconcileErrors : [];
      return errorIfAllClustersFail === undefined
        ? Promise.resolve(controller.counts)
        : Promise.reject(errorIfAllClustersFail);
    },
    { critical: true, freshMs: 0 },
  );
  return controller;
}

interface ManagementOptions {
  readonly name: string | undefined;
  readonly kube: KubeClient;
  readonly config: ControllerConfig;
  readonly api: KlosetApi & RestoreApi;
  readonly apiKey: string;
  readonly log: Logger;
}

/** Each management cluster has its own loops, so that a slow or failing one delays no other. */
function startReconcileLoops({
  name,
  kube,
  config,
  api,
  apiKey,
  log,
}: ManagementOptions): Background & { getManagementState(): ManagementState } {
  const buildLoopOptions = (description: string, everyMs: number) => ({
    name: name === undefined ? description : `${description} of ${name}`,
    log,
    everyMs,
  });
  let areTargetsListed = false;
  const wakeLoopsOnTargetChange = (): void => {
    targetLoop.wake();
    // Discovery cannot start before the existing targets are known.
    if (!areTargetsListed && managementCluster.targets.all() !== undefined) {
      areTargetsListed = true;
      discoveryLoop.wake();
    }
  };
  const managementCluster = watchManagementCluster(kube, {
    name,
    log,
    onTargetsChanged: wakeLoopsOnTargetChange,
    onRunsChanged: () => backupRunLoop.wake(),
  });
  const restoreReconciler = config.restores.enabled
    ? startRestoreReconciler({ config, api, kube, management: name }, log, () => targetLoop.wake())
    : undefined;
  const targetReconciler = new TargetReconciler({
    config,
    api,
    management: managementCluster,
    digestKey: apiKey,
    log,
    requestReconcileRound: () => targetLoop.wake(),
    listPausedClusters: () => (restoreReconciler === undefined ? [] : restoreReconciler.listPausedClusters()),
  });
  const runReconciler = new RunReconciler(
    api,
    managementCluster,
    (cluster) => restoreReconciler?.listPausedClusters()?.includes(cluster) === true,
    config.rules,
  );
  const discovery = new Discovery(managementCluster, config.discover, log);
  const notReconciledError = new Error('The BackupTargets have not been reconciled yet.');
  let lastTargetReconcileError: Error | undefined = notReconciledError;
  const targetLoop = startBackgroundLoop(buildLoopOptions('targets', TARGETS_INTERVAL_MS), async (signal) => {
    try {
      await targetReconciler.reconcileAll();
      lastTargetReconcileError = targetReconciler.isConnected ? undefined : notReconciledError;
    } catch (error) {
      lastTargetReconcileError = error instanceof Error ? error : new Error(String(error));
      throw error;
    } finally {
      const pauseMs = Math.min(
        (managementCluster.targets.all()?.length ?? 0) * PAUSE_PER_TARGET_MS,
        TARGETS_INTERVAL_MS,
      );
      await sleep(pauseMs, undefined, { signal }).catch(() => undefined);
    }
  });
  const backupRunLoop = startBackgroundLoop(buildLoopOptions('runs', RUNS_INTERVAL_MS), () =>
    runReconciler.reconcileAll(),
  );
  const discoveryLoop = startBackgroundLoop(buildLoopOptions('discovery', DISCOVERY_INTERVAL_MS), () =>
    discovery.discoverAndApplyTargets(),
  );
  return {
    getManagementState: () => ({
      name,
      failure: lastTargetReconcileError,
      isConnected: targetReconciler.isConnected,
      counts: targetReconciler.counts,
      skipped: discovery.skipped,
    }),
    async stop() {
      await Promise.all([
        targetLoop.stop(),
        backupRunLoop.stop(),
        discoveryLoop.stop(),
        restoreReconciler?.stop(),
      ]);
      await managementCluster.stop();
    },
  };
}

/**
 * Creates a client for the cluster that the services run in. Unlike a remote cluster's, its kubeconfig must
 * be readable at startup.
 */
export function createHomeClusterClient({
  kubeconfigFile,
  bindRoles,
}: Pick<ControllerConfig, 'kubeconfigFile' | 'bindRoles'>): KubeClient {
  const kubeconfig = findKubeconfig(kubeconfigFile);
  kubeconfig();
  return new KubeClient(kubeconfig, bindRoles);
}

/** Returns the name of each management cluster with a client for it. */
export function createManagementClients(
  { clusters }: Pick<ControllerConfig, 'clusters'>,
  homeClusterClient: KubeClient,
): [string | undefined, KubeClient][] {
  if (clusters === undefined) return [[undefined, homeClusterClient]];
  return Object.entries(clusters).map(([name, { kubeconfigFile }]) => [
    name,
    kubeconfigFile === undefined ? homeClusterClient : new KubeClient(findKubeconfig(kubeconfigFile)),
  ]);
}
