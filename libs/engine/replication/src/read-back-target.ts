/*
 * A copy skips the objects that the target has, so it must notice when they become corrupt. It has no key with which to
 * record what it has read. The digest of an object therefore gives it a time of day, and a copy reads the objects whose time
 * lies between the target's newest snapshot and the new one. A copy that fails stores no record, so the next one reads them
 * again.
 */
import { formatCountWithNoun } from '@etcd-kloset/errors';
import {
  type Cluster,
  type ClusterListing,
  type NeededObject,
  parseIdTime,
  readBack,
} from '@etcd-kloset/kloset';
import { isColdClass } from '@etcd-kloset/storage';
import { DAY_MS } from '@etcd-kloset/timing';

export interface ReadBackOptions {
  /** At least this much is read, even if no object is due. Default: 0. */
  readonly minReadBackBytes?: number | undefined;
  readonly warn?: ((sentence: string) => void) | undefined;
  /** Receives a sentence for each part of the copy that was left out or not verified. */
  readonly onSkipped?: ((sentence: string) => void) | undefined;
}

/**
 * Reads the objects of a snapshot that the target already has and that are due.
 *
 * @returns the corrupt ones
 * @throws StorageError if the whole storage fails
 */
export async function readBackTarget(
  target: Pick<Cluster, 'store' | 'id'>,
  listing: ClusterListing,
  { snapshot, needs }: { readonly snapshot: string; readonly needs: readonly NeededObject[] },
  { minReadBackBytes = 0, warn, onSkipped }: ReadBackOptions,
): Promise<readonly NeededObject[]> {
  const previousId = listing.snapshots.findLast((id) => id <= snapshot);
  const startMs = previousId === undefined ? 0 : +parseIdTime(previousId);
  const periodMs = +parseIdTime(snapshot) - startMs;
  const findDelayMs = ({ digest }: NeededObject): number =>
    ((Number.parseInt(digest.slice(0, 8), 16) / 2 ** 32) * DAY_MS - (startMs % DAY_MS) + DAY_MS) % DAY_MS;
  const readableDigests = new Set(listReadableDigests(listing));
  const dueObjects: NeededObject[] = [];
  let dueBytes = 0;
  for (const object of needs.toSorted((a, b) => findDelayMs(a) - findDelayMs(b))) {
    if (findDelayMs(object) >= periodMs && dueBytes >= minReadBackBytes) break;
    if (!readableDigests.has(object.digest)) continue;
    dueObjects.push(object);
    dueBytes += object.size;
  }
  const { corrupt, denied } = await readBack(target, dueObjects, listing);
  const { url } = target.store.storage;
  if (corrupt.length > 0)
    warn?.(`${url} has ${formatCountWithNoun(corrupt.length, 'corrupt object')} of snapshot ${snapshot}`);
  if (denied.length > 0)
    onSkipped?.(`the chunks in ${url} were not verified, because these credentials may not read them`);
  return corrupt;
}

/** Omits the objects in cold storage, and those that a repair has recorded as lost. */
export function listReadableDigests({ chunks, tables, classes, markers }: ClusterListing): string[] {
  const lostDigests = new Set(markers.replaced);
  return [...chunks.keys(), ...tables.keys()].filter(
    (digest) => !lostDigests.has(digest) && !isColdClass(classes.get(digest)?.storageClass),
  );
}
