/*
 * The loss of the newest snapshot or segment leaves a history that looks complete. Two things show it: the last check's
 * report, which names those objects, and a witness, which names one that is missing. A witness needs no key, so that every
 * copy can pass it on. It can only make a reader refuse `latest` until the next backup.
 */
import { recordsEtcdHistory } from '../change-log/history-evidence.ts';
import { readSegmentOutlines } from '../change-log/segment-header-summaries.ts';
import { type CheckReport, readLastCheckReport } from './check-reports.ts';
import { readRetirementTime } from '../cluster/cluster-config.ts';
import { type Cluster, type ClusterListing, listClusterObjects } from '../cluster/cluster-folder.ts';
import { formatIdTime, lossWitnessName, parseIdTime } from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { listJournal } from '../journal/journal.ts';
import { tolerateDeniedJournal } from '../journal/prune-fence.ts';
import { readDecisionEntries } from '../markers/snapshot-decisions.ts';
import { listIds } from '../store/list-ids.ts';

type Folder = Pick<Cluster, 'store' | 'id'>;

const CONTENT = Buffer.from('The snapshot or change-log segment with this id is missing.\n');

/** @param id of a snapshot or a segment @throws StorageError */
export async function putLossWitness({ store, id: clusterId }: Folder, id: string): Promise<void> {
  await store.storage.put(lossWitnessName(clusterId, id), CONTENT);
}

/** Returns the ids of the snapshots and segments that have a witness. @throws StorageError */
export function listWitnessedLosses({ store, id }: Folder, signal?: AbortSignal): Promise<string[]> {
  return listIds(store, lossWitnessName(id, ''), signal);
}

/**
 * Returns the id of the snapshot that was the newest at the last check, if it has disappeared and none has followed it.
 * Retention removes that snapshot only from a retired cluster.
 *
 * @throws StorageError
 */
export async function findLostSnapshot(
  cluster: Cluster,
  { snapshots }: Pick<ClusterListing, 'snapshots'>,
  report: CheckReport | undefined,
): Promise<string | undefined> {
  const id = report?.newestSnapshot;
  if (id === undefined) return undefined;
  const seenAt = new Date(Math.min(+parseIdTime(id), Date.parse(report!.time)));
  if ((snapshots.at(-1) ?? '') >= formatIdTime(seenAt)) return undefined;
  if ((await readRetirementTime(cluster, false, seenAt.toISOString())) !== undefined) return undefined;
  const journal = await tolerateDeniedJournal(cluster, listJournal(cluster));
  const decisions = (await readDecisionEntries(cluster, journal)).entriesBySnapshot.get(id) ?? [];
  return decisions.some(({ body }) => body.action === 'forget') ? undefined : id;
}

/** A missing snapshot or segment. */
interface LostObject {
  readonly id: string;
  /** When the loss was recorded. An id with a later time comes from a wrong clock, or is forged. */
  readonly recordedAt: Date;
  /** Its last revision, if that is known. */
  readonly to?: number;
  /** A clause that says what is missing. */
  readonly message: string;
}

/**
 * Finds a missing object that is newer than everything that the store still has.
 *
 * @param latest the latest snapshot
 * @throws StorageError; the signal's reason
 */
export async function findLostEnd(
  cluster: Cluster,
  latest: SnapshotSummary,
  signal?: AbortSignal,
): Promise<LostObject | undefined> {
  const listing = await listClusterObjects(cluster, signal);
  const report = await readLastCheckReport(cluster, listing.markers.report);
  const recordedAt = new Date(report?.time ?? 0);
  const snapshotId = await findLostSnapshot(cluster, listing, report);
  const candidates: LostObject[] = [
    ...(report?.extents ?? [])
      .filter(({ etcdCluster, to }) => etcdCluster === latest.etcd.clusterId && to > latest.revision)
      .map(({ last: id, to }) => ({
        id,
        recordedAt,
        to,
        message: `a check has seen the change log up to revision ${to}, but its end is missing`,
      })),
    ...(snapshotId === undefined
      ? []
      : [
          {
            id: snapshotId,
            recordedAt,
            message: `a check has seen snapshot ${snapshotId}, but it is missing`,
          },
        ]),
    ...listLostObjects(listing),
  ];
  return (await selectAfterEnd(cluster, latest.id, candidates, signal))[0];
}

export function listLostObjects({ lossWitnesses }: Pick<ClusterListing, 'lossWitnesses'>): LostObject[] {
  return Array.from(lossWitnesses, ([id, recordedAt]) => ({
    id,
    recordedAt,
    message: `the newer snapshot or change-log segment ${id} is missing`,
  }));
}

/** Selects the objects that neither a snapshot nor a segment has followed. @throws StorageError; the signal's reason */
export async function selectAfterEnd(
  cluster: Cluster,
  snapshotId: string | undefined,
  objects: readonly LostObject[],
  signal: AbortSignal | undefined,
): Promise<LostObject[]> {
  const getTimeMs = ({ id, recordedAt }: LostObject): number => Math.min(+parseIdTime(id), +recordedAt);
  const snapshotTime = snapshotId === undefined ? new Date(0) : parseIdTime(snapshotId);
  const laterObjects = objects.filter((each) => getTimeMs(each) > +snapshotTime);
  if (laterObjects.length === 0) return [];
  const segments = (await readSegmentOutlines(cluster, snapshotTime, signal)).filter(recordsEtcdHistory);
  return laterObjects.filter((lost) =>
    segments.every(({ id, to }) => +parseIdTime(id) < getTimeMs(lost) && to !== lost.to),
  );
}
