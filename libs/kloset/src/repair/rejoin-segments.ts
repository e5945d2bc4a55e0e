import { KlosetStoreError, ignoreObjectError } from '../errors.ts';
import { changeLogObjectName } from '../format/object-names.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { SEGMENT_BYTES, openSegmentHeader, requireChunkMatchesHeader } from '../change-log/segment.ts';
import { joinSegments, verifyAndListSegmentsUnlessRevoked } from '../change-log/joined-segments.ts';
import { getObject } from '../store/read-object.ts';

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
  const readIntactSegments = async () => {
    const bytes = await getObject(cluster.store, name, SEGMENT_BYTES.most, signal);
    const modified = (await cluster.store.storage.stat(name, { signal }))?.modified ?? new Date();
    return verifyAndListSegmentsUnlessRevoked(cluster, { id, modified }, bytes).map(
      ({ offset, size, ...segment }) => {
        return { ...segment, chunk: bytes.subarray(offset, offset + size) };
      },
    );
  };
  const intact = ((await ignoreObjectError(readIntactSegments(), signal)) ?? []).filter(
    ({ chunk, ...segment }) => {
      try {
        requireChunkMatchesHeader(openSegmentHeader(cluster, segment), chunk, name);
        return true;
      } catch (error) {
        if (!(error instanceof KlosetStoreError)) throw error;
        return false;
      }
    },
  );
  if (intact.length === 0) return;
  const { id: kept, parts } = joinSegments(cluster, intact, id);
  await cluster.store.storage.put(changeLogObjectName(cluster.id, kept), parts, { signal });
}
