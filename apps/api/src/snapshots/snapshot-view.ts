import { type KeptSnapshot, toKeptSnapshot } from '@etcd-kloset/health';
import {
  arrivedAfterEpochEnd,
  type Cluster,
  clusterById,
  KlosetStoreError,
  parseIdTime,
  readSummaryAndEpoch,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { type OpenedStore } from '@etcd-kloset/platform';
import { type SnapshotView } from '../contract/routes/snapshots.ts';

const ROTATED_KEY_VERDICT = {
  proof: 'unproven',
  proofReason:
    'It was made with a key that had already been rotated, so it does not count. A client still uses the old key, or the key was stolen.',
  endedKeys: true,
} as const;

export function toSnapshotView(snapshot: KeptSnapshot, store: string): SnapshotView {
  const { id, cluster, time, revision, proof, proofReason, rows, labels, warnings, encoding } = snapshot;
  const alarms = [...new Set(snapshot.etcd.alarms.map(({ alarm }) => alarm))];
  return {
    id,
    cluster,
    store,
    time,
    revision,
    proof,
    proofReason,
    rows,
    bytes: describeSizes(snapshot),
    labels,
    warnings,
    encoding,
    ...(alarms.length > 0 && { alarms }),
    ...(snapshot.lastUnambiguousId !== undefined && { insteadOf: snapshot.lastUnambiguousId }),
    ...(snapshot.hasRetiredKey && ROTATED_KEY_VERDICT),
  };
}

export function describeSizes({ bytes, stream }: SnapshotSummary): SnapshotView['bytes'] {
  return { ...bytes, database: stream.bytes };
}

/** Reads a snapshot that is older than those which a reading holds. @returns undefined if its record is unreadable */
export async function readSnapshotView(
  { store, ring, config }: OpenedStore,
  folder: string,
  id: string,
): Promise<SnapshotView | undefined> {
  try {
    const { summary, epoch } = await readSummaryAndEpoch(clusterById(store, ring, folder), id);
    const snapshot = toKeptSnapshot(
      summary,
      parseIdTime(id),
      arrivedAfterEpochEnd(ring, epoch, parseIdTime(id)),
    );
    return snapshot && toSnapshotView(snapshot, config.name);
  } catch (error) {
    if (error instanceof KlosetStoreError) return undefined;
    throw error;
  }
}

/** Reads a snapshot's summary, and marks it as unverified if it was made with a key that had been rotated. */
export async function readSummaryFlaggingRotatedKey(cluster: Cluster, id: string): Promise<SnapshotSummary> {
  const { summary, epoch } = await readSummaryAndEpoch(cluster, id);
  return arrivedAfterEpochEnd(cluster.ring, epoch, parseIdTime(id))
    ? { ...summary, ...ROTATED_KEY_VERDICT }
    : summary;
}
