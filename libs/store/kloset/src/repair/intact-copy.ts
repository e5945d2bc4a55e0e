import { isStorageError } from '@etcd-kloset/storage';
import { parseObjectName } from '../format/object-names.ts';
import { verifyAndStripChecksumTrailer } from '../crypto/digests.ts';
import { parseSnapshotRecord } from '../objects/snapshot-record.ts';
import {
  type Cluster,
  decryptRecordMap,
  MAX_DELETION_LIST_BYTES,
  MAX_RECORD_BYTES,
  requireMatchingDigest,
  decryptRecordSummary,
} from '../cluster/cluster-folder.ts';
import { decryptClusterName } from '../cluster/cluster-config.ts';
import { isObjectError } from '../errors.ts';
import { SEGMENT_BYTES } from '../change-log/segment.ts';
import { decodeAndVerifySegments } from '../change-log/segment-rows.ts';
import { readUnverifiedObject, readObject, findIntactVersion } from '../store/read-object.ts';
import { verifyAndDecryptMarker } from '../markers/markers.ts';
import { decryptDamageNote } from '../damage/damage-notes.ts';
import { type CopyPlace } from './repair-types.ts';
import { type Store } from '../store/store.ts';
import { decryptHeaderIndex } from '../change-log/header-index.ts';
import { isIndexId } from '../format/change-log-names.ts';
import { ENTRY_BYTES, requireIntactJournalEntry } from '../journal/journal.ts';
import { deleteUnlessLocked } from '../store/replace-object.ts';
import { discardObjects } from '../pending-deletion/discarded-objects.ts';

/** The size limit for small objects is that of deletion lists, because they are the largest of the small objects. */
const MAX_SMALL_BYTES = MAX_DELETION_LIST_BYTES;

interface IntactCopy {
  readonly bytes: Buffer;
  readonly place: CopyPlace;
}

/** @throws KlosetStoreError if the bytes are not a valid object of this name */
function requireIntact(cluster: Cluster, name: string, bytes: Buffer): void {
  const { kind, id } = parseObjectName(name);
  if (kind === 'snapshot') {
    const record = parseSnapshotRecord(bytes, name);
    decryptRecordSummary(cluster, id, record);
    decryptRecordMap(cluster, id, record);
  } else if (kind === 'config') decryptClusterName(cluster, id, bytes);
  else if (kind === 'note') decryptDamageNote(cluster, id, bytes);
  else if (kind === 'report') verifyAndDecryptMarker(cluster, kind, id, bytes);
  else if (kind === 'journal') requireIntactJournalEntry(bytes, name);
  else if (kind === 'doomed') verifyAndStripChecksumTrailer(bytes, name);
  else if (kind === 'followed' && isIndexId(id)) decryptHeaderIndex(cluster, id, bytes);
  else if (kind === 'followed') decodeAndVerifySegments(cluster, id, bytes);
  else requireMatchingDigest(bytes, id, name);
}

/** Returns the size limit for an object whose size no record states. */
export function getMaxObjectBytes(name: string): number {
  const { kind } = parseObjectName(name);
  if (kind === 'followed') return SEGMENT_BYTES.most;
  if (kind === 'journal') return ENTRY_BYTES.most;
  return kind === 'snapshot' ? MAX_RECORD_BYTES : MAX_SMALL_BYTES;
}

/**
 * Finds an intact copy of a damaged or missing object: in the other store, in the cache, or in an older
 * version.
 *
 * @param isMissing older versions are used only for a missing object, because deleting a damaged one deletes
 * all of its versions
 * @returns `frozen` if the only candidate is in cold storage
 */
export async function findIntactCopy(
  cluster: Cluster,
  name: string,
  maxBytes: number,
  isMissing: boolean,
  otherStore: Store | undefined,
  signal: AbortSignal | undefined,
): Promise<IntactCopy | 'frozen' | undefined> {
  const { store } = cluster;
  const verifyBytes = (bytes: Buffer): Buffer => {
    requireIntact(cluster, name, bytes);
    return bytes;
  };
  let isFrozen = false;
  if (otherStore !== undefined) {
    try {
      const uncachedOtherStore = { storage: otherStore.storage, onRecovered: () => undefined };
      return {
        bytes: await readObject(uncachedOtherStore, name, maxBytes, verifyBytes, signal),
        place: 'other store',
      };
    } catch (error) {
      if (!isObjectError(error)) throw error;
      isFrozen = isStorageError(error) && error.code === 'storage.frozen';
    }
  }
  const cachedBytes = await store.cache?.get(name, maxBytes);
  if (cachedBytes !== undefined && isIntact(cluster, name, cachedBytes))
    return { bytes: cachedBytes, place: 'cache' };
  if (isMissing) {
    const intactVersion = await findIntactVersion(store.storage, name, verifyBytes, { maxBytes, signal });
    if (intactVersion !== undefined && 'result' in intactVersion)
      return { bytes: intactVersion.result, place: 'older version' };
    isFrozen ||= intactVersion !== undefined;
  }
  return isFrozen ? 'frozen' : undefined;
}

/** Whether an object exists and is damaged. @throws StorageError if it cannot be read */
export async function isConfirmedDamaged(cluster: Cluster, name: string, maxBytes: number): Promise<boolean> {
  const info = await cluster.store.storage.stat(name);
  if (info === undefined) return false;
  return (
    info.size > maxBytes ||
    !isIntact(cluster, name, await readUnverifiedObject(cluster.store, name, maxBytes))
  );
}

/** Deletes a damaged object, or discards it if it is locked. */
export async function removeDamagedObject(cluster: Cluster, name: string): Promise<void> {
  if (await deleteUnlessLocked(cluster.store, name)) return;
  await discardObjects(cluster, [name]);
  cluster.store.warn?.(
    `${name} is locked, so \`prune\` deletes it later. Until then, checks list it as known damage.`,
  );
}

function isIntact(cluster: Cluster, name: string, bytes: Buffer): boolean {
  try {
    requireIntact(cluster, name, bytes);
    return true;
  } catch (error) {
    if (!isObjectError(error)) throw error;
    return false;
  }
}
