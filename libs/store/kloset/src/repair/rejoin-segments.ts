import { KlosetStoreError, ignoreObjectError } from '../errors.ts';
import { changeLogObjectName } from '../format/object-names.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import {
  SEGMENT_BYTES,
  decryptSegmentHeader,
  requireChunkMatchesHeader,
  decodeAndVerifySegment,
} from '../change-log/segment.ts';
import { buildMergedObject, verifyAndListSegmentsUnlessRevoked } from '../change-log/joined-segments.ts';
import { readUnverifiedObject, readObject } from '../store/read-object.ts';
import { tryReadLock } from '../locks/lock-schedule.ts';
import { replaceObject } from '../store/replace-object.ts';
import { decodeAndVerifySegments } from '../change-log/segment-rows.ts';

/**
 * Writes the intact segments of a joined object into a new joined object. The segment headers must be
 * readable.
 */
export async function rejoinIntactSegments(
  cluster: Cluster,
  id: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const name = changeLogObjectName(cluster.id, id);
  const bytes = await ignoreObjectError(
    readUnverifiedObject(cluster.store, name, SEGMENT_BYTES.most, signal),
    signal,
  );
  const modifiedAt = (await cluster.store.storage.stat(name, { signal }))?.modified ?? new Date();
  if (bytes !== undefined)
    await rejoinIntactSegmentsFromBytes(cluster, { id, modified: modifiedAt }, bytes, signal);
}

/** Like {@link rejoinIntactSegments}, for an object that has been read. */
export async function rejoinIntactSegmentsFromBytes(
  cluster: Cluster,
  object: { readonly id: string; readonly modified: Date },
  bytes: Buffer,
  signal: AbortSignal | undefined,
): Promise<void> {
  const name = changeLogObjectName(cluster.id, object.id);
  const readUnlessDamaged = <T>(readItems: () => readonly T[]): readonly T[] => {
    try {
      return readItems();
    } catch (error) {
      if (!(error instanceof KlosetStoreError)) throw error;
      return [];
    }
  };
  const intactSegments = readUnlessDamaged(() =>
    verifyAndListSegmentsUnlessRevoked(cluster, object, bytes),
  ).flatMap(({ offset, size, ...segment }) =>
    readUnlessDamaged(() => {
      const chunk = bytes.subarray(offset, offset + size);
      requireChunkMatchesHeader(decryptSegmentHeader(cluster, segment), chunk, name);
      return [{ ...segment, chunk }];
    }),
  );
  if (intactSegments.length === 0) return;
  const { id, parts } = buildMergedObject(cluster, intactSegments, object.id);
  await cluster.store.storage.put(changeLogObjectName(cluster.id, id), parts, { signal });
}

/**
 * Readers prefer a merged object to its single segments, so a corrupt one that cannot be deleted would hide their intact
 * rows. This copies those rows into a new version of the merged object.
 *
 * @returns false if the object is not locked, or if the single segments do not make it intact
 */
export async function rebuildLockedMergedObject(
  cluster: Cluster,
  id: string,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const { store } = cluster;
  const name = changeLogObjectName(cluster.id, id);
  const info = (await tryReadLock(store, name, signal)) && (await store.storage.stat(name, { signal }));
  if (info === undefined) return false;
  const rebuild = async (): Promise<Buffer> => {
    const bytes = await readUnverifiedObject(store, name, SEGMENT_BYTES.most, signal);
    for (const segment of verifyAndListSegmentsUnlessRevoked(
      cluster,
      { id, modified: info.modified },
      bytes,
    )) {
      const pendingRead = readObject(
        store,
        changeLogObjectName(cluster.id, segment.id),
        SEGMENT_BYTES,
        (single) => decodeAndVerifySegment(cluster, segment.id, single).chunk,
        signal,
      );
      const chunk = await ignoreObjectError(pendingRead, signal);
      if (chunk !== undefined && segment.offset + chunk.length <= bytes.length)
        bytes.set(chunk, segment.offset);
    }
    decodeAndVerifySegments(cluster, id, bytes);
    return bytes;
  };
  const bytes = await ignoreObjectError(rebuild(), signal);
  if (bytes !== undefined) await replaceObject(store, name, bytes);
  return bytes !== undefined;
}
