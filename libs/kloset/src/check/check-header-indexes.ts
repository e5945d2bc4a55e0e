import { hash } from 'node:crypto';
import {
  fromIndexEntry,
  type IndexEntry,
  openHeaderIndex,
  toIndexEntry,
} from '../change-log/header-index.ts';
import { type ListedSegment } from '../change-log/list-change-log.ts';
import { SEGMENT_BYTES } from '../change-log/segment.ts';
import { KlosetStoreError } from '../errors.ts';
import { changeLogObjectName } from '../format/object-names.ts';
import { checkSmallObjects } from './check-objects.ts';
import { type ClusterCheck, tryDecrypt } from './cluster-check-state.ts';

/** Returns a digest of each segment in an entry, by a key that identifies it. The order of JSON fields does not matter. */
export function digestIndexEntry({ id, size, epoch, segments }: IndexEntry): [string, string][] {
  const sortFields = (_key: string, value: unknown): unknown =>
    value instanceof Object && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value;
  return segments.map((each) => [
    `${id} ${size} ${each.id}`,
    hash('sha256', JSON.stringify([epoch, each], sortFields), 'base64'),
  ]);
}

/**
 * Checks header indexes, and verifies them against the headers that this check has read.
 *
 * @param digests see {@link digestIndexEntry}
 */
export async function checkHeaderIndexes(
  check: ClusterCheck,
  indexes: readonly ListedSegment[],
  digests: ReadonlyMap<string, string>,
): Promise<void> {
  const { cluster } = check;
  const names = new Map(indexes.map(({ id }) => [id, changeLogObjectName(check.id, id)]));
  const verify = (id: string, bytes: Buffer): void => {
    if (cluster === undefined) return;
    tryDecrypt(check, () => {
      const index = openHeaderIndex(cluster, id, bytes);
      for (const entry of index.objects.values()) {
        const object = { id: entry.id, size: entry.size, modified: new Date(0) };
        const claimed = digestIndexEntry(
          toIndexEntry(object, entry.epoch, fromIndexEntry(index, entry, object)),
        );
        if (claimed.every(([key, digest]) => (digests.get(key) ?? digest) === digest)) continue;
        throw new KlosetStoreError(
          'object.malformed',
          `${names.get(id)!} differs from the header in ${changeLogObjectName(check.id, entry.id)}`,
        );
      }
    });
  };
  await checkSmallObjects(check, 'KLI', names, verify, SEGMENT_BYTES.most);
}
