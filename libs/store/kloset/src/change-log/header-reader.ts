/* Decides whether the headers of an object come from an index or from the object itself. */
import { Semaphore } from '@etcd-kloset/timing';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { isRetractionId } from '../format/change-log-names.ts';
import { changeLogObjectName, isMergedObjectId, parseIdTime } from '../format/object-names.ts';
import { isChangeLogObjectRevoked } from '../keys/late-writes-with-retired-keys.ts';
import { readThroughMemo } from '../store/read-memo.ts';
import { digestIndexEntry, decodeIndexEntry, type HeaderIndex, toIndexEntry } from './header-index.ts';
import { type ListedSegment } from './list-change-log.ts';
import { type ObjectHeaders, readObjectHeaders } from './object-headers.ts';

/** The number of concurrent header reads. The requests are small, so latency dominates their time. */
export const HEADER_READS_AT_ONCE = 32;

export type ReadHeaders = (object: ListedSegment) => Promise<ObjectHeaders>;

/** @param directIds the objects whose headers are read from the object itself, even if an index has them */
export function createHeaderReader(
  cluster: Cluster,
  indexes: readonly HeaderIndex[],
  signal: AbortSignal | undefined,
  directIds: ReadonlySet<string> = new Set(),
): ReadHeaders {
  const { store, ring } = cluster;
  const readSemaphore = new Semaphore(HEADER_READS_AT_ONCE);
  return (object) => {
    const { id, size, modified } = object;
    const name = changeLogObjectName(cluster.id, id);
    const objectMemoKey = `${name} ${size} ${+modified}`;
    const readHeadersBypassingIndex = (): Promise<ObjectHeaders> =>
      readThroughMemo(store, `headers ${objectMemoKey}`, async () => {
        const release = await readSemaphore.acquire();
        return readObjectHeaders(cluster, object, signal).finally(release);
      });
    const headerIndex =
      directIds.has(id) || isRetractionId(id)
        ? undefined
        : indexes.find(({ objects }) => objects.get(id)?.size === size);
    const indexEntry = headerIndex?.objects.get(id);
    if (
      indexEntry === undefined ||
      (isMergedObjectId(id) && isChangeLogObjectRevoked(ring, indexEntry.epoch, id, modified))
    )
      return readHeadersBypassingIndex();
    return readThroughMemo(store, `indexed ${objectMemoKey}`, () => {
      const headersFromIndex = {
        object,
        epoch: indexEntry.epoch,
        headers: decodeIndexEntry(headerIndex!, indexEntry, object),
      };
      const indexEntryMatchesObject = async (): Promise<boolean> => {
        const headersFromObject = await ignoreObjectError(readHeadersBypassingIndex(), signal);
        return (
          headersFromObject !== undefined &&
          digestWithoutActivity(headersFromObject) === digestWithoutActivity(headersFromIndex)
        );
      };
      store.memo?.unverifiedIndexEntries.set(name, {
        timeMs: +parseIdTime(id),
        matchesStoredObject: indexEntryMatchesObject,
      });
      return Promise.resolve(headersFromIndex);
    });
  };
}

/** The digest omits the activity counts, because no restore uses them and parsing them from an index is slow. */
function digestWithoutActivity({ object, epoch, headers }: ObjectHeaders): string {
  const headersWithoutActivity = headers.map((header) => ({
    ...header,
    activity: undefined,
    readActivity: undefined,
  }));
  return digestIndexEntry(toIndexEntry(object, epoch, headersWithoutActivity));
}
