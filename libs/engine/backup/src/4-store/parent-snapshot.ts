import { formatCountWithNoun } from '@etcd-kloset/errors';
import {
  type Cluster,
  type ClusterListing,
  isObjectError,
  readDamagedDigests,
  isBackdatedId,
  renewRootCopyAndIdleFlags,
  classifyRetiredKeyWrite,
  findLatestSnapshot,
  type LatestOfCluster,
  listForBackup,
  withNeededObjects,
  applyReplacementsToMap,
  type NeededObject,
  applyReplacementsToNeededObjects,
  readSnapshot,
  readActiveReplacements,
  requireCurrentEpoch,
  type RowChunk,
  type SnapshotContent,
  type SnapshotMap,
  type SnapshotSummary,
  parseIdTime,
} from '@etcd-kloset/kloset';
import { getMinimumStorageDays } from '@etcd-kloset/storage';
import { DAY_MS } from '@etcd-kloset/timing';

/** The previous snapshot against which a backup deduplicates, and the parts of it that can be reused. */
export interface Parent {
  readonly listing: ClusterListing;
  readonly summary: SnapshotSummary | undefined;
  readonly map: SnapshotMap | undefined;
  /**
   * The parent's reusable row chunks. Each chunk and its table exist with the right size and are not known to be corrupt.
   */
  readonly chunks: readonly RowChunk[];
  /** The sizes of all reusable chunks of the parent, including those of attachments, by digest. */
  readonly intactChunks: ReadonlyMap<string, number>;
}

/**
 * The part of the parent that is independent of the new snapshot's encoding, and can be read before that is
 * known.
 */
export interface ReadParent {
  readonly listing: ClusterListing;
  readonly snapshot?: SnapshotContent | undefined;
  /** False if the snapshot is from another key epoch, in which case nothing of it is reused. */
  readonly hasCurrentKeyEpoch: boolean;
  readonly intactChunks: ReadonlyMap<string, number>;
  readonly intactTables: ReadonlyMap<string, number>;
  /** The digests of objects that a check found corrupt. */
  readonly corruptDigests: ReadonlySet<string>;
  /** Set by `readBackParentIfDue`, unless nothing is reused. */
  readonly readBackAt?: string | undefined;
}

/**
 * Finds the newest readable snapshot of the cluster and its reusable objects: see {@link selectReusableParentChunks}. It does
 * not depend on the new stream, so it can run in parallel with it.
 *
 * @param importedFileTime the time of an imported file; the snapshot just before that time shares the most rows with it
 * @throws KlosetStoreError `key.ended` if the keys were rotated
 */
export async function readParent(
  cluster: Cluster,
  warn: (warning: string) => void,
  importedFileTime?: Date,
): Promise<ReadParent> {
  const startTime = new Date();
  const listing = await listForBackup(cluster);
  const candidates = await listParentCandidatesInOrder(cluster, listing, importedFileTime);
  await requireCurrentEpoch(cluster, {
    epochs: listing.markers.epoch,
    predatesNextEpoch: foundNoRotation(cluster, candidates[0]?.content),
    begun: startTime,
    now: new Date(),
    warn,
  });
  const damagedDigests = await readDamagedDigests(cluster, listing.notes, (note, error) => {
    warn(`note ${note} cannot be read: ${(error as Error).message}`);
  });
  return readFirstReadableParent(cluster, candidates, { listing, corruptDigests: damagedDigests }, warn);
}

/**
 * Whether a backup with the current keys found no announcement of a rotation after the cluster's folder had been created.
 * It would have recorded a warning otherwise.
 */
function foundNoRotation({ ring }: Cluster, snapshot: SnapshotContent | undefined): boolean {
  if (snapshot?.record.epoch !== ring.epoch) return false;
  const { parent, copiedFrom, warnings } = snapshot.summary;
  return parent !== undefined && copiedFrom === undefined && warnings.length === 0;
}

/**
 * Renews the cluster's copies of the store's key files if they are due. It runs alongside a backup and never
 * fails it.
 */
export async function renewKeyFileCopies(
  clusterPromise: Promise<Cluster>,
  parent: Promise<ReadParent>,
): Promise<void> {
  try {
    const [cluster, { listing }] = await Promise.all([clusterPromise, parent]);
    await renewRootCopyAndIdleFlags(cluster, listing);
  } catch {
    // Ignore the error, because the backup awaits the same promises and reports it.
  }
}

/** Reads the first of the candidate snapshots that is readable. */
export async function readFirstReadableParent(
  cluster: Cluster,
  candidates: readonly Pick<LatestOfCluster, 'id' | 'content'>[],
  { listing, corruptDigests }: Pick<ReadParent, 'listing' | 'corruptDigests'>,
  warn: (warning: string) => void,
): Promise<ReadParent> {
  const emptyParent = { listing, corruptDigests, intactChunks: new Map(), intactTables: new Map() };
  for (const { id, content } of candidates) {
    try {
      const snapshot = await applyReplacements(
        cluster,
        content ?? (await readSnapshot(cluster, id)),
        listing,
      );
      const { epoch } = snapshot.record;
      if (classifyRetiredKeyWrite(cluster.ring, epoch, id, listing.arrivals.get(id)) === 'after') continue;
      if (epoch !== cluster.ring.epoch) {
        warn(`the keys were rotated since snapshot ${id}: everything is stored again under the new ones`);
        return { ...emptyParent, snapshot, hasCurrentKeyEpoch: false };
      }
      const parentListing = await withNeededObjects(cluster, listing, snapshot.record.neededObjects);
      const findIntactObjectsOfKind = (kind: NeededObject['kind']) =>
        findIntactObjects(snapshot.record.neededObjects, kind, parentListing, corruptDigests);
      return {
        ...emptyParent,
        listing: parentListing,
        snapshot,
        hasCurrentKeyEpoch: true,
        intactChunks: findIntactObjectsOfKind('chunk'),
        intactTables: findIntactObjectsOfKind('table'),
      };
    } catch (error) {
      if (!isObjectError(error)) throw error;
      warn(`snapshot ${id} cannot be used as the parent: ${error.message}`);
    }
  }
  return { ...emptyParent, hasCurrentKeyEpoch: true };
}

/**
 * Substitutes replacement objects for lost ones, so that the new snapshot refers to them directly and needs
 * no marker.
 */
async function applyReplacements(
  cluster: Cluster,
  { record, summary, snapshotMap }: SnapshotContent,
  { markers }: ClusterListing,
): Promise<SnapshotContent> {
  const replacements = await readActiveReplacements(cluster, markers.replaced, {
    needs: record.neededObjects,
  });
  const { neededObjects } = applyReplacementsToNeededObjects(record.neededObjects, replacements);
  return {
    record: { ...record, neededObjects },
    summary,
    snapshotMap: applyReplacementsToMap(snapshotMap, replacements),
  };
}

/**
 * Orders the candidates: newest first, or for a given time, those before it (newest first) and then those
 * after it.
 */
async function listParentCandidatesInOrder(
  cluster: Cluster,
  { snapshots, arrivals }: ClusterListing,
  time: Date | undefined,
): Promise<readonly Pick<LatestOfCluster, 'id' | 'content'>[]> {
  const eligibleIds = snapshots.filter((id) => !isBackdatedId(id));
  if (time === undefined) {
    const latestSnapshot = await findLatestSnapshot(cluster, eligibleIds, arrivals);
    const otherIds = eligibleIds.filter((id) => id !== latestSnapshot?.id).reverse();
    return latestSnapshot === undefined ? [] : [latestSnapshot, ...otherIds.map((id) => ({ id }))];
  }
  const isAtOrBeforeTime = (id: string): boolean => parseIdTime(id) <= time;
  const idsByCloseness = [
    ...eligibleIds.filter(isAtOrBeforeTime).reverse(),
    ...eligibleIds.filter((id) => !isAtOrBeforeTime(id)),
  ];
  return idsByCloseness.map((id) => ({ id }));
}

/**
 * Selects the parent's chunks that a snapshot of this encoding can reuse. Rows of other chunks are stored
 * again. Nothing of another key epoch is reused, because its row hashes use another key and a snapshot refers
 * to only one epoch.
 */
export function selectReusableParentChunks(
  {
    listing,
    snapshot,
    hasCurrentKeyEpoch,
    intactChunks: intactChunkSizeByDigest,
    intactTables: intactTableSizeByDigest,
  }: ReadParent,
  encoding: SnapshotSummary['encoding'],
  warn: (warning: string) => void,
): Parent {
  const { summary, snapshotMap } = snapshot ?? {};
  const sameEncodingChunks =
    hasCurrentKeyEpoch && summary?.encoding === encoding ? snapshotMap!.rowChunks : [];
  const reusableChunks = sameEncodingChunks.filter(
    ({ digest, table: tableDigest }) =>
      intactChunkSizeByDigest.has(digest) && intactTableSizeByDigest.has(tableDigest),
  );
  const lostChunkCount = sameEncodingChunks.length - reusableChunks.length;
  if (lostChunkCount > 0) {
    warn(
      `snapshot ${summary!.id} has ${formatCountWithNoun(lostChunkCount, 'missing or corrupt chunk')}, whose rows are stored again`,
    );
  }
  return {
    listing,
    summary,
    map: snapshotMap,
    chunks: reusableChunks,
    intactChunks: intactChunkSizeByDigest,
  };
}

/**
 * Returns the sizes, by digest, of the needed objects that are listed with the right size and not known to be
 * corrupt.
 */
function findIntactObjects(
  neededObjects: readonly NeededObject[],
  requestedKind: NeededObject['kind'],
  { chunks: chunkSizeByDigest, tables: tableSizeByDigest }: ClusterListing,
  damaged: ReadonlySet<string>,
): Map<string, number> {
  const listedSizeByDigest = requestedKind === 'chunk' ? chunkSizeByDigest : tableSizeByDigest;
  return new Map(
    neededObjects
      .filter(
        ({ kind, digest, size }) =>
          kind === requestedKind && listedSizeByDigest.get(digest) === size && !damaged.has(digest),
      )
      .map(({ digest, size }) => [digest, size]),
  );
}

/**
 * Returns the digests of chunks that are still within their class's minimum storage duration. They are billed
 * until then, so rewriting them saves nothing. A listing does not show when a lifecycle rule moved an object,
 * so such a chunk may be rewritten too early.
 */
export function findChunksUnderMinStorageDuration(
  { classes: storageClassInfoByDigest }: Pick<ClusterListing, 'classes'>,
  now = new Date(),
): ReadonlySet<string> {
  const digestsUnderMinDuration = new Set<string>();
  for (const [digest, { storageClass, modified }] of storageClassInfoByDigest) {
    if (now.getTime() - modified.getTime() < getMinimumStorageDays(storageClass) * DAY_MS)
      digestsUnderMinDuration.add(digest);
  }
  return digestsUnderMinDuration;
}
