import {
  type Cluster,
  findLatestIntact,
  hashOfRow,
  listClusterObjects,
  planReplay,
  resolveSnapshot,
  readRowChecksums,
  readSegmentsAfter,
  requireCurrentEpoch,
  ignoreObjectError,
} from '@etcd-kloset/kloset';
import { type WatchedRow } from './watch-events-to-rows.ts';

/** The end of the stored history, from which a follower continues. */
export interface ResumePoint {
  readonly revision: number;
  readonly timeline: number;
  /** Tests whether a row is the stored first row of that revision. Undefined if the store does not have that row. */
  readonly isStoredRow: ((row: WatchedRow) => boolean) | undefined;
}

/**
 * Finds the last revision that the latest snapshot and the change log after it hold for an etcd cluster.
 *
 * @returns undefined if there is no usable base snapshot
 * @throws KlosetStoreError `key.ended`; StorageError
 */
export async function findResumePoint(
  cluster: Cluster,
  etcdCluster: string,
  warn: (sentence: string) => void,
): Promise<ResumePoint | undefined> {
  const begun = new Date();
  const listing = await listClusterObjects(cluster);
  await requireCurrentEpoch(cluster, { epochs: listing.markers.epoch, begun, now: new Date(), warn });
  const latest = await findLatestIntact(cluster, listing);
  const snapshot =
    latest && (await ignoreObjectError(resolveSnapshot({ ...latest, cluster, markers: listing.markers })));
  if (snapshot?.summary.etcd.clusterId !== etcdCluster) return undefined;
  const { summary, map } = snapshot;
  const { segments, reached, retractedBy } = planReplay(
    summary,
    Infinity,
    await readSegmentsAfter(cluster, summary),
  );
  if (retractedBy !== undefined) return undefined;
  const readLastRowHash = async (): Promise<string | undefined> =>
    summary.encoding === 'rows' ? (await readRowChecksums(cluster, map, summary.revision))?.hash : undefined;
  const hash = segments.length > 0 ? segments.at(-1)!.last : await ignoreObjectError(readLastRowHash());
  return {
    revision: reached,
    timeline: summary.etcd.timeline ?? segments.at(-1)?.timeline ?? 1,
    isStoredRow: hash === undefined ? undefined : matchesRowHash(cluster, hash),
  };
}

/** A table does not say in which key epoch a row hash was computed, so every epoch is tried. */
function matchesRowHash({ ring, id }: Cluster, hash: string): ResumePoint['isStoredRow'] {
  return ({ key, value }) =>
    ring.epochs.some(({ epoch }) => hashOfRow(ring.idKey(id, epoch), Buffer.concat([key, value])) === hash);
}
