import { findHighestRevision } from '@etcd-kloset/kloset';
import { isKubernetesSnapshot, type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { computeClusterId, parseInitialCluster } from './data-dir/initial-cluster.ts';

/** The revision bump that etcd recommends for restoring Kubernetes (etcd documentation, "Disaster recovery"). */
export const KUBERNETES_BUMP = 1_000_000_000;

/**
 * Returns the bump that lifts `revision` above every revision that clients may have seen. It leaves a margin of half a billion for
 * writes that nothing recorded. It is a multiple of a billion, so members that are restored minutes apart get the same number.
 */
export function computeSafeBump(revision: number, highestRevision: number): number {
  const neededBump = highestRevision - revision + KUBERNETES_BUMP / 2;
  return Math.max(1, Math.ceil(neededBump / KUBERNETES_BUMP)) * KUBERNETES_BUMP;
}

/** The options of a restore that decide its bump. */
export interface BumpChoices {
  readonly bumpRevision?: number | undefined;
  readonly markCompacted?: boolean | undefined;
  readonly initialCluster?: string | undefined;
  readonly initialClusterToken?: string | undefined;
}

/**
 * Returns the highest stored revision that a restore of this snapshot must exceed, or 0 without reading the store if the restore does
 * not bump.
 *
 * A member that is restored late must get the same bump as its peers, although they may have been backed up since.
 * Backups of the new cluster, whose id is computed from the token and the members, are therefore ignored.
 */
export async function findRevisionToExceed(
  { cluster, summary }: Pick<OpenedSnapshot, 'cluster' | 'summary'>,
  { bumpRevision, markCompacted, initialCluster, initialClusterToken }: BumpChoices = {},
  signal?: AbortSignal,
): Promise<number> {
  const isBumped =
    bumpRevision === undefined ? (markCompacted ?? isKubernetesSnapshot(summary)) : bumpRevision > 0;
  if (!isBumped) return 0;
  const members = initialCluster === undefined ? undefined : parseInitialCluster(initialCluster);
  const ignoredEtcdClusterId =
    members !== undefined && members.size > 1 && initialClusterToken !== undefined
      ? computeClusterId(members, initialClusterToken)
      : undefined;
  return findHighestRevision(cluster, { exceptEtcdCluster: ignoredEtcdClusterId, signal });
}

/** Warns when the clients of a restored cluster could miss changes because its revision goes backwards. */
export function listBumpWarnings(
  summary: Pick<OpenedSnapshot['summary'], 'revision' | 'kubernetes'>,
  { bumpRevision, markCompacted }: BumpChoices,
  highestRevision: number,
): string[] {
  if (bumpRevision === undefined) {
    if (markCompacted !== undefined || isKubernetesSnapshot(summary)) return [];
    return [
      'the revision is not bumped, so clients that watch this etcd can miss changes without an error. Restart them after the restore, ' +
        `or use --bump-revision ${KUBERNETES_BUMP}, which makes them read everything again`,
    ];
  }
  if (bumpRevision === 0 || summary.revision + bumpRevision > highestRevision) return [];
  return [
    `--bump-revision ${bumpRevision} starts the cluster at revision ${summary.revision + bumpRevision}, but it has already reached ` +
      `${highestRevision}. Clients that watch it will miss changes. Use --bump-revision ${computeSafeBump(summary.revision, highestRevision)}`,
  ];
}
