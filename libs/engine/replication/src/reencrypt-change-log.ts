import { forEachConcurrently } from '@etcd-kloset/timing';
import {
  chunkName,
  type Cluster,
  isMergedObjectId,
  isObjectError,
  type DecodedRows,
  decodeRowsPayload,
  type StoredSegment,
  readSegmentHeaders,
  indexAllPeriods,
  listSegments,
  listSegmentsReplacedByRollUps,
  readHeadersByObject,
  openChunk,
  putSegment,
  readSegmentChunk,
  parseIdTime,
  ignoreObjectError,
} from '@etcd-kloset/kloset';
import { abortableCluster, preferAbortReason } from '@etcd-kloset/snapshot-io';
import { witnessUncopiedEnd } from './copy-losses.ts';
import { createCopyFilter, findChangeLogCopyStart } from './change-log-range.ts';
import { type ChangeLogCopy, type ChangeLogCopyOptions } from './copy-change-log.ts';

const LIMITS = {
  atOnce: 4,
  bytes: 32 * 1024 * 1024,
  sizeOf: ({ chunkLocation }: StoredSegment) => chunkLocation.size,
};

/**
 * Copies the change log of the recovery window to a store with other keys. Each segment is
 * decrypted and encrypted again under the same id. A problem with a segment causes a warning and does not
 * affect the snapshots.
 *
 * @param from the cluster in the source, with the owner key
 * @param to the same cluster in the target, with a writer or owner key
 * @param snapshots the snapshot ids in the target
 * @throws StorageError if a whole storage fails; the signal's reason
 */
export async function reencryptChangeLog(
  from: Cluster,
  to: Cluster,
  snapshots: readonly string[],
  { recoveryWindowMs, dryRun = false, signal, onCopied, warn }: ChangeLogCopyOptions = {},
): Promise<ChangeLogCopy> {
  const totals: { objects: number; bytes: number; isIncomplete?: true } = { objects: 0, bytes: 0 };

  const minIdTimeMs = findChangeLogCopyStart(snapshots);
  if (minIdTimeMs === undefined) return totals;
  const [sourceCluster, targetCluster] = [abortableCluster(from, signal), abortableCluster(to, signal)];
  const corruptObjects: { id: string }[] = [];
  const reportCorruption = (id: string): void => {
    corruptObjects.push({ id });
    warn?.(`part of the change log was not copied: ${id} is corrupt`);
    totals.isIncomplete = true;
  };
  try {
    const targetSegments = await listSegments(targetCluster);
    const isNeeded = await createCopyFilter(to.store.storage, snapshots, targetSegments, recoveryWindowMs);
    const segmentIdsInTarget = new Set(targetSegments.map(({ id }) => id));
    const segmentsWithCorruptRows: StoredSegment[] = [];
    const copySegment = async (segmentHeader: StoredSegment): Promise<void> => {
      if (
        !isNeeded({ id: segmentHeader.id, modified: segmentHeader.arrived }) ||
        segmentIdsInTarget.has(segmentHeader.id)
      )
        return;
      segmentIdsInTarget.add(segmentHeader.id);
      const chunk = await ignoreObjectError(readSegmentChunk(sourceCluster, segmentHeader, signal), signal);
      if (chunk === undefined) {
        segmentsWithCorruptRows.push(segmentHeader);
        reportCorruption(segmentHeader.id);
        return;
      }
      if (!dryRun)
        await putSegment(
          targetCluster,
          segmentHeader,
          decryptSegmentRows(sourceCluster, segmentHeader, chunk),
          parseIdTime(segmentHeader.id),
          isMergedObjectId(segmentHeader.chunkLocation.object)
            ? segmentHeader.id
            : segmentHeader.chunkLocation.object,
        );
      totals.objects++;
      totals.bytes += chunk.length;
      if (!dryRun) onCopied?.(chunk.length);
    };
    await forEachConcurrently(
      readSegmentHeaders(sourceCluster, new Date(minIdTimeMs), signal, ({ id, reason }) =>
        reason === 'corrupt'
          ? reportCorruption(id)
          : warn?.(`part of the change log was not copied: ${id} was written with a revoked key`),
      ),
      LIMITS,
      copySegment,
    );
    const segmentsOfCorruptRollUps = await listSegmentsReplacedByRollUps(
      sourceCluster,
      segmentsWithCorruptRows,
      signal,
    );
    for (const { headers } of await readHeadersByObject(sourceCluster, segmentsOfCorruptRollUps, [], signal))
      await forEachConcurrently(headers, LIMITS, copySegment);
    if (!dryRun && corruptObjects.length > 0)
      await witnessUncopiedEnd(targetCluster, corruptObjects, await listSegments(targetCluster));
    if (!dryRun && totals.objects > 0)
      await indexAllPeriods(targetCluster, +(await targetCluster.store.storage.now()), signal);
  } catch (error) {
    if (signal?.aborted === true || !isObjectError(error)) throw preferAbortReason(error, signal);
    warn?.(`the change log was not copied: ${error.message}`);
    totals.isIncomplete = true;
  }
  return totals;
}

/** Decrypts a segment's chunk into the raw rows that `putSegment` takes. */
function decryptSegmentRows(
  { ring, id: cluster }: Cluster,
  { digest }: StoredSegment,
  chunk: Uint8Array,
): Parameters<typeof putSegment>[2] {
  const storeAndClusterIds = { store: ring.store, cluster };
  const openedChunk = openChunk(
    chunk,
    (epoch) => ring.dataPrivateKey(epoch),
    storeAndClusterIds,
    chunkName(cluster, digest),
  );
  const rows: DecodedRows = decodeRowsPayload(openedChunk.decryptIndex(), openedChunk.decryptValues());
  const boltRowSizes = Uint32Array.from({ length: rows.count }, (_, row) => rows.boltRowSize(row));
  const concatenatedBoltRows = Buffer.alloc(boltRowSizes.reduce((sum, length) => sum + length, 0));
  let writeOffset = 0;
  for (let row = 0; row < rows.count; row++)
    writeOffset = rows.writeBoltRow(row, concatenatedBoltRows, writeOffset);
  const tombstoneFlags = Uint8Array.from({ length: rows.count }, (_, row) => Number(rows.isTombstone(row)));
  return { bytes: concatenatedBoltRows, lengths: boltRowSizes, tombstones: tombstoneFlags };
}
