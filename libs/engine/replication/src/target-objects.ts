import { forEachConcurrently } from '@etcd-kloset/timing';
import {
  chunkName,
  type ClusterListing,
  isObjectError,
  readAndVerifyDigest,
  isMissingOrCorrupt,
  KlosetStoreError,
  type NeededObject,
  putObject,
  type Store,
  tableName,
  replaceObject,
} from '@etcd-kloset/kloset';
import { corruptTargetError } from './copy-record.ts';

/** A cluster's objects in the target store, kept up to date as objects are copied. */
export interface TargetObjects {
  readonly listing: ClusterListing;
  /**
   * Call this before `has`. It reads each needed object that is suspect, or marked as lost in either store, to see if it is
   * intact.
   */
  verifySuspectObjects(needs: readonly NeededObject[]): Promise<void>;
  /**
   * @throws SnapshotOperationError `copy.target-damaged` if the object has the wrong size and is not marked as lost
   */
  has(need: NeededObject): boolean;
  /** Stores an object, in place of a corrupt one if necessary. @returns false if the storage refuses to replace it */
  putIntactObject(need: NeededObject, bytes: Buffer): Promise<boolean>;
  recordCopiedObject(need: NeededObject): void;
}

const CHECK_LIMITS = { atOnce: 4 };

/** @param source the digests of objects that are marked as lost in the source, and of other suspects */
export function createTargetObjectIndex(
  to: Store,
  cluster: string,
  listing: ClusterListing,
  source: { readonly replaced: readonly string[]; readonly suspects?: readonly string[] | undefined },
): TargetObjects {
  const sizesByKindAndDigest = { chunk: new Map(listing.chunks), table: new Map(listing.tables) } as const;
  const clusterLocation = { store: to, id: cluster };
  const digestsToCheck = new Set([
    ...source.replaced,
    ...(source.suspects ?? []),
    ...listing.markers.replaced,
  ]);
  const isDamagedByDigest = new Map<string, boolean>();
  return {
    listing,
    async verifySuspectObjects(needs) {
      const uncheckedObjects = needs.filter(
        ({ kind, digest }) =>
          digestsToCheck.has(digest) &&
          sizesByKindAndDigest[kind].has(digest) &&
          !isDamagedByDigest.has(digest),
      );
      await forEachConcurrently(uncheckedObjects, CHECK_LIMITS, async (need) => {
        const hasWrongSize = sizesByKindAndDigest[need.kind].get(need.digest) !== need.size;
        isDamagedByDigest.set(need.digest, (await isMissingOrCorrupt(clusterLocation, need)) ?? hasWrongSize);
      });
    },
    has(need) {
      const size = sizesByKindAndDigest[need.kind].get(need.digest);
      const isKnownDamaged = isDamagedByDigest.get(need.digest);
      if (isKnownDamaged !== undefined) return !isKnownDamaged;
      if (size !== undefined && size !== need.size)
        throw corruptTargetError(getNeededObjectName(cluster, need), to);
      return size !== undefined;
    },
    async putIntactObject(need, bytes) {
      const name = getNeededObjectName(cluster, need);
      // Check again, because another process may have stored the intact object in the meantime.
      if (
        isDamagedByDigest.get(need.digest) !== true ||
        (await isMissingOrCorrupt(clusterLocation, need)) === false
      ) {
        // If the object exists by now, its name is its digest, and the final listing checks its size.
        await putObject(to, name, bytes);
        return true;
      }
      try {
        await replaceObject(to, name, bytes);
        return true;
      } catch (error) {
        if (!isObjectError(error)) throw error;
        return false;
      }
    },
    recordCopiedObject({ kind, digest, size }) {
      sizesByKindAndDigest[kind].set(digest, size);
      isDamagedByDigest.delete(digest);
      digestsToCheck.delete(digest);
    },
  };
}

function getNeededObjectName(cluster: string, { kind, digest }: NeededObject): string {
  return kind === 'chunk' ? chunkName(cluster, digest) : tableName(cluster, digest);
}

/**
 * Enough concurrency to hide the latency of a slow link, in no more memory than a backup uses for its chunks.
 */
const LIMITS = { atOnce: 8, bytes: 64 * 1024 * 1024, sizeOf: ({ size }: { readonly size: number }) => size };

/**
 * Copies chunks and tables, verifying each against its digest before it is uploaded.
 *
 * @param onCopied called with the size of each copied object
 * @param isDispensable selects objects that may be skipped if they cannot be copied, because they are known to be
 * lost or the target has a replacement
 * @returns the skipped objects
 * @throws SnapshotOperationError `copy.target-damaged`; KlosetStoreError `object.missing`, `object.rotten`,
 * `object.malformed`; StorageError
 */
export async function copyObjects(
  from: Store,
  to: Store,
  cluster: string,
  needs: readonly NeededObject[],
  targetObjects: TargetObjects,
  onCopied: (bytes: number) => void,
  isDispensable: (need: NeededObject) => boolean,
): Promise<ReadonlySet<NeededObject>> {
  const skippedLostObjects = new Set<NeededObject>();
  await forEachConcurrently(needs, LIMITS, async (need) => {
    const name = getNeededObjectName(cluster, need);
    let bytes: Buffer;
    try {
      bytes = await readAndVerifyDigest(from, name, need.digest, need.size);
    } catch (error) {
      if (!isDispensable(need) || !(error instanceof KlosetStoreError)) throw error;
      skippedLostObjects.add(need);
      return;
    }
    if (bytes.length !== need.size) throw wrongSizeError(name, bytes.length, need.size);
    if (!(await targetObjects.putIntactObject(need, bytes))) {
      if (!isDispensable(need)) throw corruptTargetError(name, to);
      skippedLostObjects.add(need);
      return;
    }
    targetObjects.recordCopiedObject(need);
    onCopied(need.size);
  });
  return skippedLostObjects;
}

function wrongSizeError(name: string, actualSize: number, expectedSize: number): KlosetStoreError {
  return new KlosetStoreError(
    'object.malformed',
    `${name} matches its digest and has ${actualSize} bytes, but the snapshot's record says that it has ${expectedSize}`,
    {
      advice: 'The record was written by a faulty program. Run `etcd-kloset check` on its store.',
      context: { object: name },
    },
  );
}
