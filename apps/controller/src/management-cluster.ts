import { type Logger } from '@etcd-kloset/platform';
import { type KubeClient } from './kube/kube-client.ts';
import { type WatchedObjects, watchObjects } from './kube/watch-objects.ts';
import { type KubeObject } from './kube/kube-object.ts';
import { type BackupRun } from './resources/backup-run.ts';
import { type BackupTarget } from './resources/backup-target.ts';
import { buildResourcePath } from './resources/api-group.ts';

const WARNING_INTERVAL_MS = 60_000;

/** A management cluster: a Kubernetes cluster whose BackupTargets and BackupRuns the controller watches. */
export interface ManagementCluster {
  /** The management cluster's name in `controller.clusters`, or undefined if that setting is absent. */
  readonly name: string | undefined;
  readonly kube: KubeClient;
  /**
   * Returns the ID that the cluster had when it was first reached.
   * @throws ControllerError if the cluster is unreachable now
   */
  pingAndGetFirstSeenId(): Promise<string>;
  /**
   * Returns the cluster's current ID. It differs from the ID that `pingAndGetFirstSeenId` returns if another cluster now answers at
   * the same address.
   */
  fetchCurrentId(): Promise<string>;
  readonly targets: WatchedObjects<BackupTarget>;
  readonly runs: WatchedObjects<BackupRun>;
  stop(): Promise<void>;
}

interface ManagementOptions {
  readonly name: string | undefined;
  readonly log: Logger;
  readonly onTargetsChanged: () => void;
  readonly onRunsChanged: () => void;
}

export function watchManagementCluster(
  kube: KubeClient,
  { name, log, onTargetsChanged, onRunsChanged }: ManagementOptions,
): ManagementCluster {
  let lastWarnedAtMs = -Infinity;
  const logWatchErrorThrottled = (error: unknown): void => {
    if (performance.now() - lastWarnedAtMs < WARNING_INTERVAL_MS) return;
    lastWarnedAtMs = performance.now();
    log.warn('Cannot watch BackupTargets or BackupRuns in a management cluster. Retrying.', {
      ...(name === undefined ? {} : { kubernetes: name }),
      error,
    });
  };
  // The UID of the kube-system namespace is unique to a cluster and never changes.
  const fetchClusterId = async (): Promise<string> =>
    (await kube.get<KubeObject>('/api/v1/namespaces/kube-system')).metadata.uid!;
  let firstClusterId: string | undefined;
  const watchResource = <Item extends KubeObject>(
    plural: 'backuptargets' | 'backupruns',
    onChange: () => void,
  ): WatchedObjects<Item> =>
    watchObjects<Item>(kube, buildResourcePath(plural), { onChange, onError: logWatchErrorThrottled });
  const watchedBackupTargets = watchResource<BackupTarget>('backuptargets', onTargetsChanged);
  const watchedBackupRuns = watchResource<BackupRun>('backupruns', onRunsChanged);
  return {
    name,
    kube,
    async pingAndGetFirstSeenId() {
      const currentClusterId = await fetchClusterId();
      return (firstClusterId ??= currentClusterId);
    },
    fetchCurrentId: fetchClusterId,
    targets: watchedBackupTargets,
    runs: watchedBackupRuns,
    async stop() {
      await Promise.all([watchedBackupTargets.stop(), watchedBackupRuns.stop()]);
      await kube.close();
    },
  };
}
