/* Finds out whether a store still accepts backups. A store that rejects writes cannot hold a record of that. */
import {
  type Cluster,
  epochAnnouncementName,
  KlosetStoreError,
  probeWriteAsMonitor,
  requireNextEpochNotStarted,
} from '@etcd-kloset/kloset';
import { isStorageError } from '@etcd-kloset/storage';
import { isBucketAddress } from '@etcd-kloset/storage/backends';
import { type StoreEvidence } from './problems/evidence.ts';
import { PROBLEM_KINDS } from './problems/problem-kinds.ts';
import { type Problem } from './problems/problem.ts';

/** The errors of a write that say something only about the credentials or the mount that made it. */
export const REJECTED_WRITES: readonly string[] = [
  'storage.denied',
  'storage.read-only',
  'storage.bad-credentials',
];

/**
 * Makes a test write if a problem suggests that backups do not arrive. A host that backs up also tests a healthy store,
 * unless it is a bucket, which charges for requests, and always tests that its key is not retired.
 *
 * @param isBackupHost whether the caller has the access to the store that the backups use
 * @returns undefined if there is no evidence that the store rejects backups
 */
export async function findRejectedWrite(
  { store, ring, id }: Cluster,
  problems: readonly Problem[],
  isBackupHost: boolean,
): Promise<Pick<StoreEvidence, 'error' | 'full'> | undefined> {
  const storage = store.memo?.mirror.source ?? store.storage;
  try {
    // Reading a missing announcement would also list its versions, which costs as much as twelve reads.
    if (isBackupHost && (await storage.stat(epochAnnouncementName(ring.epoch + 1))) !== undefined)
      await requireNextEpochNotStarted(store, ring, () => undefined);
    if (problems.some(suggestsRejectedWrites) || (isBackupHost && !isBucketAddress(storage.url)))
      await probeWriteAsMonitor(storage, id);
    return undefined;
  } catch (error) {
    if (error instanceof KlosetStoreError && error.code === 'key.ended')
      return {
        error: {
          code: error.code,
          message: `this host's key is retired: ${error.message}`,
          advice: error.advice,
        },
      };
    if (!isStorageError(error)) throw error;
    const { code, message, advice } = error;
    if (code === 'storage.full') return { full: { code, message } };
    return isBackupHost && (REJECTED_WRITES.includes(code) || code === 'storage.io')
      ? { error: { code, message: `it rejects writes: ${message}`, advice } }
      : undefined;
  }
}

function suggestsRejectedWrites({ code }: Problem): boolean {
  return (
    PROBLEM_KINDS[code].isOutage === true ||
    ['backup.due', 'backup.too-old', 'backup.missing', 'backup.failed', 'change-log.lagging'].includes(code)
  );
}
