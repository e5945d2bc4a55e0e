import { KlosetStoreError, ignoreObjectError } from '../errors.ts';
import { changeLogObjectName } from '../format/object-names.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { SEGMENT_BYTES, decryptSegmentHeader, requireChunkMatchesHeader } from '../change-log/segment.ts';
import { buildMergedObject, verifyAndListSegmentsUnlessRevoked } from '../change-log/joined-segments.ts';
import { readUnverifiedObject } from '../store/read-object.ts';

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
