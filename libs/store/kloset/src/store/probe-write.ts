/* Tests whether a store accepts writes, with an object of random bytes that is deleted again. */
import { randomBytes } from 'node:crypto';
import { type Storage } from '@etcd-kloset/storage';
import { monitoringPrefix } from '../format/object-names.ts';

const MIN_PROBE_BYTES = 256 * 1024;

/** If the object cannot be deleted, a later prune deletes it. @throws StorageError if the store rejects the write */
export function probeWrite(storage: Storage, prefix: string, bytes = 0): Promise<void> {
  return putAndDelete(storage, `${prefix}write-probe-${randomBytes(8).toString('hex')}`, bytes);
}

/**
 * A monitor may repeat its test every minute, so it always uses one name, and leaves at most one locked object. A bucket
 * checks the permissions and the quota before it answers that the object exists.
 *
 * @throws StorageError if the store rejects the write
 */
export function probeWriteAsMonitor(storage: Storage, clusterId: string): Promise<void> {
  return putAndDelete(storage, `${monitoringPrefix(clusterId)}probe-00000000`, 0);
}

async function putAndDelete(storage: Storage, name: string, bytes: number): Promise<void> {
  await storage.put(name, randomBytes(Math.max(bytes, MIN_PROBE_BYTES)));
  // The object may be locked, or the credentials may not delete.
  await storage.delete(name).catch(() => undefined);
}
