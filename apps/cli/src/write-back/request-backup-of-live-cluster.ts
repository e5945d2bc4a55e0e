import { type ClusterView } from '@etcd-kloset/inspect';
import { type Cluster, readSummary, type SnapshotSummary, findNewestSnapshot } from '@etcd-kloset/kloset';
import type { ApiInvocation } from '../api/api-connection.ts';
import { CliError } from '../cli-error.ts';
import { isDoubtfulBackupFailure } from '../output/failure.ts';

/**
 * Asks the services for the backup before a write-back. They read the etcd of the cluster's definition, which must be the
 * one in `--endpoints`. A doubtful snapshot is accepted.
 *
 * @throws CliError `write-back.no-backup`; the errors of `requestBackup`
 */
export async function requestBackupOfLiveCluster(
  api: string,
  cluster: Cluster,
  { clusterId, revision }: Pick<ClusterView, 'clusterId' | 'revision'>,
  labels: Record<string, string>,
  invocation: ApiInvocation,
): Promise<SnapshotSummary> {
  const { requestBackup } = await import('../api/request-backup.ts');
  const summary = await requestBackup(api, invocation, { labels }).then(
    ({ snapshot }) => readSummary(cluster, snapshot),
    async (error: unknown) => {
      const hasLabels = (each: SnapshotSummary): boolean =>
        Object.entries(labels).every(([name, value]) => each.labels[name] === value);
      const doubtful = isDoubtfulBackupFailure(error)
        ? await findNewestSnapshot(cluster, hasLabels)
        : undefined;
      if (doubtful === undefined) throw error;
      return doubtful;
    },
  );
  const snapshot = summary.id;
  // An empty etcd is at revision 1, but its snapshot has revision 0.
  if (summary.etcd.clusterId === clusterId && Math.max(1, summary.revision) >= revision) return summary;
  throw new CliError(
    'write-back.no-backup',
    `nothing was written, because the backup ${snapshot} that the services took is not of the etcd in --endpoints`,
    { advice: `Check that --endpoints names the members of ${summary.cluster}.`, context: { snapshot } },
  );
}
