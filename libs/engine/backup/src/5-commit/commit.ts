import {
  announceChange,
  KlosetStoreError,
  waitForPrunesAndListObjects,
  getDeletionTimings,
  putObject,
  readRecordWithoutDecrypting,
  encryptRecord,
  snapshotRecordName,
  withoutCacheOrOlderVersions,
  decryptRecordSummary,
  type ListAfterCommitOptions,
  type Cluster,
  type NeededObject,
  type PlainRecord,
  type SnapshotMap,
  type SnapshotSummary,
  type ClusterListing,
} from '@etcd-kloset/kloset';
import { MAX_CLOCK_SKEW_MS, requireClockInSyncWithStore } from '@etcd-kloset/snapshot-io';

export interface CommitInput {
  readonly cluster: Cluster;
  /** The summary's `bytes.added` excludes the record, which `commitSnapshotRecord` adds. */
  readonly summary: SnapshotSummary;
  readonly map: SnapshotMap;
  /** The sizes of the chunks that only attachments use, by digest. */
  readonly attachmentSizes: ReadonlyMap<string, number>;
  readonly startedAt: Date;
  readonly now: () => Date;
  /** The check of the store's clock, if the caller has already started it. */
  readonly clock?: Promise<unknown> | undefined;
}

/**
 * Writes the snapshot record, and then lists the store to confirm that every object that it needs exists. A
 * snapshot is acknowledged only when this returns. If the record already exists, the existing one counts.
 *
 * @throws KlosetStoreError `store.clock-skew` and `store.backup-too-long` before anything is written;
 * `store.incomplete`
 */
export async function commitSnapshotRecord(input: CommitInput): Promise<SnapshotSummary> {
  const {
    cluster,
    summary,
    map: snapshotMap,
    attachmentSizes: attachmentChunkSizeByDigest,
    startedAt,
    now,
  } = input;
  await (input.clock ?? requireClockInSyncWithStore(cluster.store.storage, now));
  const elapsedMs = now().getTime() - startedAt.getTime();
  if (elapsedMs > getDeletionTimings(cluster.store).maxBackupMs) {
    throw new KlosetStoreError(
      'store.backup-too-long',
      `the backup took ${Math.round(elapsedMs / 3_600_000)} hours: the objects that it reuses may have been pruned in the meantime`,
      {
        advice: 'Find out what delayed it, and run it again.',
        retryable: true,
      },
    );
  }
  const neededObjects = listNeededObjects(snapshotMap, attachmentChunkSizeByDigest);
  const { parts: encryptedRecordParts, summary: finalSummary } = encryptRecordWithSize(
    cluster,
    summary,
    snapshotMap,
    neededObjects,
  );
  if (
    (await putObject(cluster.store, snapshotRecordName(cluster.id, summary.id), encryptedRecordParts)) ===
    'exists'
  ) {
    const existingSnapshot = await confirmExistingSnapshot(cluster, summary.id);
    if (existingSnapshot !== undefined) return existingSnapshot;
  }
  // Convert the start to the store's clock conservatively, by adding the largest permitted skew.
  const startTimeWithMaxSkew = new Date(startedAt.getTime() + MAX_CLOCK_SKEW_MS);
  const listing = await requireRecordAndObjectsStored(cluster, summary.id, neededObjects, {
    since: startTimeWithMaxSkew,
    backup: { parent: summary.parent, needs: neededObjects },
  });
  // Monitors list the records after the newest one that they know.
  if (listing.snapshots.some((id) => id > summary.id)) await announceChange(cluster, 'stored', listing);
  return finalSummary;
}

/**
 * Confirms, as `commitSnapshotRecord` does, that a snapshot whose record already exists has all its objects.
 *
 * @returns undefined if there is no record
 * @throws KlosetStoreError `store.incomplete`, and errors from reading the record
 */
export async function confirmExistingSnapshot(
  cluster: Cluster,
  id: string,
): Promise<SnapshotSummary | undefined> {
  const record = await tryReadRecord(cluster, id);
  if (record === undefined) return undefined;
  const summary = decryptRecordSummary(cluster, id, record);
  await requireRecordAndObjectsStored(cluster, id, record.neededObjects);
  return summary;
}

async function tryReadRecord(cluster: Cluster, id: string): Promise<PlainRecord | undefined> {
  try {
    return await readRecordWithoutDecrypting(withoutCacheOrOlderVersions(cluster), id);
  } catch (error) {
    if (error instanceof KlosetStoreError && error.code === 'object.missing') return undefined;
    throw error;
  }
}

function listNeededObjects(
  snapshotMap: SnapshotMap,
  attachmentSizes: ReadonlyMap<string, number>,
): NeededObject[] {
  const neededObjects = new Map<string, NeededObject>();
  for (const { digest, objectSize } of snapshotMap.rowChunks)
    neededObjects.set(digest, { kind: 'chunk', digest, size: objectSize });
  for (const { digest, size } of snapshotMap.bucketChunks)
    neededObjects.set(digest, { kind: 'chunk', digest, size });
  for (const [digest, size] of attachmentSizes) neededObjects.set(digest, { kind: 'chunk', digest, size });
  for (const { digest, size } of snapshotMap.tables)
    neededObjects.set(digest, { kind: 'table', digest, size });
  return [...neededObjects.values()];
}

/** Encrypts the record twice, which is cheap, so that `bytes.added` can include the record's own size. */
function encryptRecordWithSize(
  cluster: Cluster,
  summary: SnapshotSummary,
  snapshotMap: SnapshotMap,
  needs: readonly NeededObject[],
) {
  const trialRecordParts = encryptRecord(cluster.ring, cluster.id, summary, snapshotMap, needs);
  const size = trialRecordParts.reduce((sum, part) => sum + part.length, 0);
  const summaryWithRecordSize = {
    ...summary,
    bytes: { ...summary.bytes, added: summary.bytes.added + size },
  };
  return {
    parts: encryptRecord(cluster.ring, cluster.id, summaryWithRecordSize, snapshotMap, needs),
    summary: summaryWithRecordSize,
  };
}

interface CompleteOptions extends ListAfterCommitOptions {
  /**
   * Since when, by the store's clock, the snapshot has relied on existing objects. If omitted, that time is
   * not checked.
   */
  readonly since?: Date | undefined;
  /** The advice for a missing object. */
  readonly again?: string | undefined;
}

/**
 * Checks that the store has the record and every object that it needs.
 *
 * @returns the listing, which includes all snapshots since the record's parent
 * @throws KlosetStoreError `store.incomplete`
 */
export async function requireRecordAndObjectsStored(
  cluster: Pick<Cluster, 'store' | 'id'>,
  id: string,
  needs: readonly NeededObject[],
  {
    since: objectsReliedOnSince,
    again: retryAdvice = 'Run the backup again',
    ...options
  }: CompleteOptions = {},
): Promise<ClusterListing> {
  const listing = await waitForPrunesAndListObjects(cluster, new Map([[id, objectsReliedOnSince]]), options);
  const { chunks: chunkSizeByDigest, tables: tableSizeByDigest, snapshots } = listing;
  const missingObjects = needs.filter(
    ({ kind, digest, size }) =>
      (kind === 'chunk' ? chunkSizeByDigest : tableSizeByDigest).get(digest) !== size,
  );
  if (missingObjects.length === 0 && snapshots.includes(id)) return listing;
  const missingObjectExamples = missingObjects.slice(0, 3).map(({ kind, digest }) => `${kind} ${digest}`);
  throw new KlosetStoreError(
    'store.incomplete',
    missingObjects.length === 0
      ? `the record of snapshot ${id} is not in the store after it was written`
      : `${missingObjects.length} objects that snapshot ${id} needs are not in the store: ${missingObjectExamples.join(', ')}`,
    {
      advice: `${retryAdvice}, which uploads the missing objects. Also find out what deletes objects from the store.`,
      retryable: true,
    },
  );
}
