import {
  type ClusterListing,
  clusterConfigObjectName,
  readUnverifiedObject,
  listClusterConfigNumbers,
  MAX_CONFIG_BYTES,
  MAX_RECORD_BYTES,
  type NeededObject,
  putObject,
  readObject,
  parseSnapshotRecord,
  RECORD_BYTES,
  requireIntactClusterConfigObject,
  snapshotRecordName,
  type Store,
} from '@etcd-kloset/kloset';
import { isKlosetError } from '@etcd-kloset/errors';
import { isStorageError } from '@etcd-kloset/storage';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';

/** A snapshot record as stored, with its unencrypted list of needed objects. */
interface EncryptedRecord {
  readonly bytes: Uint8Array;
  readonly needs: readonly NeededObject[];
}

/** @throws KlosetStoreError `object.missing`, `object.rotten`, `object.malformed`, `store.newer-format` */
export async function readEncryptedRecord(
  store: Store,
  cluster: string,
  snapshot: string,
): Promise<EncryptedRecord> {
  const name = snapshotRecordName(cluster, snapshot);
  return readObject(store, name, RECORD_BYTES, (bytes) => ({
    bytes,
    needs: parseSnapshotRecord(bytes, name).neededObjects,
  }));
}

/**
 * Stores the record in the target, unless a listing showed that it exists. An existing record must be
 * identical.
 *
 * @throws SnapshotOperationError `copy.target-damaged`, `copy.other-record`
 */
export async function copyRecord(
  to: Store,
  cluster: string,
  snapshot: string,
  { bytes }: EncryptedRecord,
  isListedInTarget: boolean,
): Promise<void> {
  const name = snapshotRecordName(cluster, snapshot);
  if (!isListedInTarget && (await putObject(to, name, bytes)) === 'created') return;
  const targetRecord = await readUnverifiedObject(to, name, MAX_RECORD_BYTES);
  if (targetRecord.equals(bytes)) return;
  throw findCorruptRecordError(targetRecord, name, to) ?? conflictingRecordError(name, to);
}

function findCorruptRecordError(
  bytes: Uint8Array,
  name: string,
  to: Store,
): SnapshotOperationError | undefined {
  try {
    parseSnapshotRecord(bytes, name);
    return undefined;
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    return corruptTargetError(name, to, error);
  }
}

/**
 * The error for a corrupt object in the target. It is not replaced, so that copying needs no permission to
 * delete.
 */
export function corruptTargetError(name: string, to: Store, cause?: unknown): SnapshotOperationError {
  return new SnapshotOperationError(
    'copy.target-damaged',
    `${name} already exists in ${to.storage.url} and is corrupt there`,
    {
      advice: 'Delete that object and copy again. It is then copied from the intact store.',
      context: { object: name },
      cause,
    },
  );
}

function conflictingRecordError(name: string, to: Store): SnapshotOperationError {
  return new SnapshotOperationError(
    'copy.other-record',
    `${name} already exists in ${to.storage.url} and differs from the record to be copied`,
    {
      advice:
        'Two different snapshots have the same id. Find out who stored each, and whether the stores can be trusted.',
      context: { object: name },
    },
  );
}

/**
 * Copies the cluster configurations, which hold the cluster's name, that the target lacks. A corrupt one is
 * skipped, because the next backup wrote a new one. A configuration whose number already exists in the target is left unchanged.
 * Those before the target's oldest are not copied, because its prune may have deleted them with their credentials.
 *
 * @param targetConfigNumbers the configuration numbers in the target, in ascending order
 */
export async function copyClusterConfigObjects(
  from: Store,
  to: Store,
  cluster: string,
  targetConfigNumbers: readonly string[],
  warn: ((sentence: string) => void) | undefined,
): Promise<void> {
  for (const configNumber of await listClusterConfigNumbers({ store: from, id: cluster })) {
    if (targetConfigNumbers.includes(configNumber) || configNumber < (targetConfigNumbers[0] ?? '')) continue;
    const name = clusterConfigObjectName(cluster, Number(configNumber));
    try {
      const bytes = await readObject(from, name, MAX_CONFIG_BYTES, (read) => {
        requireIntactClusterConfigObject(read, name);
        return read;
      });
      await putObject(to, name, bytes);
    } catch (error) {
      if (!isKlosetError(error) || isStorageError(error)) throw error;
      warn?.(`a configuration of the cluster was not copied: ${error.message}`);
    }
  }
}

/**
 * Warns about copied snapshots that are marked as forgotten in the target. An interrupted prune can delete a record but
 * leave its `forgotten` marker, which then applies to a new copy too.
 */
export function warnIfForgottenInTarget(
  to: Store,
  { markers }: Pick<ClusterListing, 'markers'>,
  copied: readonly string[],
  warn: ((sentence: string) => void) | undefined,
): void {
  const forgottenIds = copied.filter((snapshot) => markers.forgotten.includes(snapshot));
  if (forgottenIds.length === 0) return;
  warn?.(
    `${forgottenIds.join(', ')} is marked as forgotten in ${to.storage.url}, so the next prune will remove it again. To keep it there, run: etcd-kloset forget --undo ${forgottenIds.join(' ')}`,
  );
}
