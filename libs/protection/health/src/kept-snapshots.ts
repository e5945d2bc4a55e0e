/* The part of a reading from which snapshots are listed. */
import { needsNewerKey } from '@etcd-kloset/errors';
import { type Cluster, listClusterObjects, listSnapshots, type SnapshotSummary } from '@etcd-kloset/kloset';

/** A summary without its large fields. */
export interface KeptSnapshot extends SnapshotSummary {
  /** When its record was stored, by the store's clock. */
  readonly arrivedAt: Date;
  readonly hasRetiredKey: boolean;
}

/** The snapshots that `snapshots` lists for a cluster. */
export interface KeptSnapshots {
  /** Oldest first. */
  readonly ids: readonly string[];
  /** The newest of them, oldest first. */
  readonly newest: ReadonlyMap<string, KeptSnapshot>;
  readonly pinnedIds: readonly string[];
  readonly unreadableIds: readonly string[];
  /** The unreadable snapshots that need a newer key than the reader has. */
  readonly newerKeyIds?: readonly string[];
  /** The ids of the forgotten snapshots that still exist. A locked store has hundreds, and one text needs the least memory. */
  readonly forgottenIds: string;
  /** When the last of their records was stored, by the store's clock. */
  readonly lastArrivalMs: number;
  /** The total size of their databases. */
  readonly streamedBytes: number;
}

/** This is one page of a list. */
const NEWEST_COUNT = 50;
/** A normal summary has a few hundred. Without a limit, the holder of one cluster's key could exhaust a monitor's memory. */
const MAX_CHARACTERS = 64 * 1024;
const TOO_LONG = 'The labels and warnings are too long for a list. Get the snapshot by its id to see them.';

/** @throws StorageError */
export async function readKeptSnapshots(cluster: Cluster): Promise<KeptSnapshots> {
  const listing = await listClusterObjects(cluster);
  const { snapshots, unreadable } = await listSnapshots([cluster], 'kept', listing);
  const [ids, unreadableIds] = [snapshots.map(({ summary }) => summary.id), unreadable.map(({ id }) => id)];
  const keptIds = new Set([...ids, ...unreadableIds]);
  const newest = snapshots
    .slice(-NEWEST_COUNT)
    .flatMap(
      ({ summary, late }) =>
        toKeptSnapshot(summary, listing.arrivals.get(summary.id)!, late === 'after') ?? [],
    );
  return {
    ids,
    newest: new Map(newest.map((each) => [each.id, each])),
    pinnedIds: snapshots.flatMap(({ summary, isPinned }) => (isPinned ? summary.id : [])),
    unreadableIds,
    newerKeyIds: unreadable.flatMap(({ id, error }) => (needsNewerKey(error) ? id : [])),
    forgottenIds: listing.snapshots.filter((id) => !keptIds.has(id)).join(),
    lastArrivalMs: ids.reduce((latestMs, id) => Math.max(latestMs, +listing.arrivals.get(id)!), 0),
    streamedBytes: snapshots.reduce((sum, { summary }) => sum + summary.stream.bytes, 0),
  };
}

/** @param summary is newer than all others */
export function addKeptSnapshot(
  kept: KeptSnapshots,
  summary: SnapshotSummary,
  arrivedAt: Date,
): KeptSnapshots {
  const newest = [...kept.newest.values(), ...[toKeptSnapshot(summary, arrivedAt, false) ?? []].flat()];
  return {
    ...kept,
    ids: [...kept.ids, summary.id],
    newest: new Map(newest.slice(-NEWEST_COUNT).map((each) => [each.id, each])),
    lastArrivalMs: Math.max(kept.lastArrivalMs, +arrivedAt),
    streamedBytes: kept.streamedBytes + summary.stream.bytes,
  };
}

/** @returns undefined if the summary is too large even without its texts */
export function toKeptSnapshot(
  summary: SnapshotSummary,
  arrivedAt: Date,
  hasRetiredKey: boolean,
): KeptSnapshot | undefined {
  const {
    format,
    id,
    cluster,
    time,
    source,
    encoding,
    revision,
    compactRevision,
    pageSize,
    rows,
    bytes,
    chunks,
  } = summary;
  const {
    statusHash,
    stream,
    proof,
    proofReason,
    labels,
    warnings,
    durationMs,
    tool,
    lastUnambiguousId,
    keepForMs,
    request,
  } = summary;
  const snapshot: KeptSnapshot = {
    format,
    id,
    cluster,
    time,
    source,
    encoding,
    revision,
    compactRevision,
    pageSize,
    rows,
    bytes,
    chunks,
    statusHash,
    stream,
    proof,
    proofReason,
    labels,
    warnings,
    durationMs,
    tool,
    lastUnambiguousId,
    keepForMs,
    request,
    etcd: { members: [], alarms: summary.etcd.alarms },
    buckets: [],
    hashKV: [],
    attachments: [],
    arrivedAt,
    hasRetiredKey,
  };
  return [snapshot, { ...snapshot, proofReason: undefined, labels: {}, warnings: [TOO_LONG] }].find(
    (each) => JSON.stringify(each).length <= MAX_CHARACTERS,
  );
}
