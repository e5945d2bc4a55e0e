import {
  digestIndexEntry,
  decodeIndexEntry,
  decryptHeaderIndex,
  toIndexEntry,
} from '../change-log/header-index.ts';
import { type ListedSegment } from '../change-log/list-change-log.ts';
import { SEGMENT_BYTES } from '../change-log/segment.ts';
import { KlosetStoreError } from '../errors.ts';
import { changeLogObjectName } from '../format/object-names.ts';
import { checkSmallObjects } from './check-objects.ts';
import { type ClusterCheck, decryptUnlessKeyTooOld } from './cluster-check-state.ts';

/**
 * Checks header indexes, and verifies them against the headers that this check has read.
 *
 * @param expectedEntryDigests the digest that the index entry of each intact object must have, keyed by the object's id and size
 */
export async function checkHeaderIndexes(
  check: ClusterCheck,
  indexes: readonly ListedSegment[],
  expectedEntryDigests: ReadonlyMap<string, string>,
): Promise<void> {
  const { cluster } = check;
  const indexObjectNamesById = new Map(indexes.map(({ id }) => [id, changeLogObjectName(check.id, id)]));
  const verifyIndex = (id: string, bytes: Buffer): void => {
    if (cluster === undefined) return;
    decryptUnlessKeyTooOld(check, () => {
      const index = decryptHeaderIndex(cluster, id, bytes);
      for (const entry of index.objects.values()) {
        const syntheticListedObject = { id: entry.id, size: entry.size, modified: new Date(0) };
        const storedEntryDigest = digestIndexEntry(
          toIndexEntry(
            syntheticListedObject,
            entry.epoch,
            decodeIndexEntry(index, entry, syntheticListedObject),
          ),
        );
        if (
          (expectedEntryDigests.get(`${entry.id} ${entry.size}`) ?? storedEntryDigest) === storedEntryDigest
        )
          continue;
        throw new KlosetStoreError(
          'object.malformed',
          `${indexObjectNamesById.get(id)!} differs from the header in ${changeLogObjectName(check.id, entry.id)}`,
        );
      }
    });
  };
  await checkSmallObjects(check, 'KLI', indexObjectNamesById, verifyIndex, SEGMENT_BYTES.most);
}
