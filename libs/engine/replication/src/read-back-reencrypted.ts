import {
  type Cluster,
  listClusterObjects,
  MAX_NOTED_OBJECTS,
  putDamageNote,
  readDamagedDigests,
} from '@etcd-kloset/kloset';
import { formatCountWithNoun } from '@etcd-kloset/errors';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { readEncryptedRecord } from './copy-record.ts';
import { type ReadBackOptions, readBackTarget } from './read-back-target.ts';

/**
 * Reads back a snapshot that a target with other keys already has. The source cannot replace its objects, so corrupt ones
 * get a damage note, and the next snapshot stores their data again.
 *
 * @throws SnapshotOperationError `copy.target-damaged`; the errors of reading its record
 */
export async function requireIntactReencryptedCopy(
  target: Cluster,
  snapshot: string,
  { minReadBackBytes, onSkipped }: ReadBackOptions,
): Promise<void> {
  const listing = await listClusterObjects(target);
  const { needs } = await readEncryptedRecord(target.store, target.id, snapshot);
  const readAtLeast = (bytes: number | undefined) =>
    readBackTarget(target, listing, { snapshot, needs }, { minReadBackBytes: bytes, onSkipped });
  if ((await readAtLeast(minReadBackBytes)).length === 0) return;
  const corrupt = await readAtLeast(Infinity);
  const notedDigests = await readDamagedDigests(target, listing.notes, () => undefined);
  const objects = corrupt.flatMap(({ digest }) => (notedDigests.has(digest) ? [] : digest));
  if (objects.length > 0)
    await putDamageNote(
      target,
      { type: 'damaged', objects: objects.slice(0, MAX_NOTED_OBJECTS) },
      new Date(),
    );
  throw new SnapshotOperationError(
    'copy.target-damaged',
    `its copy in ${target.store.storage.url} has ${formatCountWithNoun(corrupt.length, 'corrupt object')}`,
    { advice: 'Copy a newer snapshot, which stores that data again. Then check and repair the destination.' },
  );
}
