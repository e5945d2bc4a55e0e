import { mapConcurrently } from '@etcd-kloset/timing';
import { isObjectError, KlosetStoreError } from '../errors.ts';
import { formatEpochId, epochAnnouncementName, markerName } from '../format/object-names.ts';
import { signObject } from '../objects/signed-object.ts';
import { addEpoch, type MasterBundle, createOwnerRing } from '../keys/master-bundle.ts';
import { KEY_FOLDER, keyFileName, formatEpochLabel, createEpochKeyFile } from '../keys/key-file.ts';
import { clusterById } from '../cluster/cluster-folder.ts';
import { listClusterIds } from '../cluster/cluster-config.ts';
import { writeRootCopies } from '../open/root-file-copies.ts';
import { putMarkerUnlessValidExists, readValidMarkers, replaceMarker } from '../markers/markers.ts';
import { putObject } from '../store/read-object.ts';
import { type KeyFile } from '../open/open-store.ts';
import { type Store } from '../store/store.ts';
import {
  buildAnnouncementObjectIdentity,
  buildAnnouncement,
  hasNoConflictingAnnouncement,
  readAnnouncement,
  createKeyRingAtEpoch,
} from './epoch-announcements.ts';
import { requireNewestEpoch } from './epoch-checks.ts';
import { deleteUnlessLocked, replaceObject } from '../store/replace-object.ts';
import { carryPoliciesIntoEpoch } from '../policy/record-policy.ts';

/**
 * Key rotation starts a new key epoch and retires the keys of the previous one.
 *
 * The owner announces the new epoch in two places. `epochs/` is read by owners and maintenance jobs. Each
 * cluster folder gets an `epoch` marker for writers, because every backup lists that folder anyway.
 *
 * Invariants:
 * - The key files are written before the announcement, so an announced epoch can always be opened.
 * - If several owners rotate at once, the first announcement in `epochs/` wins. The others delete their key
 *   files.
 * - An owner of the previous epoch signs the announcement, which names the new public maintenance key. A
 *   revoked owner therefore cannot substitute an epoch with keys of their own.
 * - A stolen maintenance key cannot end an epoch. The announcement object is also signed with the maintenance
 *   key, because earlier releases check only that signature. Without the owner's signature, the announcement
 *   is either forged or from an earlier release, and current credentials only warn about it.
 * - An interrupted rotation loses nothing. The next rotation writes all missing announcements.
 * - Once an epoch has ended, its keys can neither commit a backup nor delete anything. A backup that was
 *   already running gets a short time to finish.
 */

const WRITE_CONCURRENCY = 16;

interface RotateOptions {
  /**
   * To revoke owners, pass a function that creates new key files for the remaining owners. By default, all
   * owners can open the new epoch with their existing key files.
   */
  readonly createRemainingKeyFiles?: ((next: MasterBundle) => Promise<readonly KeyFile[]>) | undefined;
  /** How long the keys of the previous epoch stay valid. Default: 0. */
  readonly overlapMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Starts a new key epoch. If the call is interrupted, it is safe to call it again.
 *
 * @returns the master keys, including the new epoch
 * @throws `store.conflict` if another owner rotated first, in which case this call leaves only locked key files behind;
 * StorageError
 */
export async function rotateKeys(
  store: Store,
  bundle: MasterBundle,
  { createRemainingKeyFiles: createRemainingOwnerKeyFiles, overlapMs = 0, signal }: RotateOptions = {},
): Promise<MasterBundle> {
  await requireNewestEpoch(store, bundle);
  const { storage } = store;
  const now = await storage.now();
  const rotatedBundle = addEpoch(bundle, new Date(now.getTime() + overlapMs));
  const epochKeyFileBytes = await createEpochKeyFile(
    rotatedBundle,
    createRemainingOwnerKeyFiles === undefined ? bundle : rotatedBundle,
  );
  const epochKeyFile = {
    name: KEY_FOLDER + keyFileName(formatEpochLabel(rotatedBundle.current), epochKeyFileBytes),
    bytes: epochKeyFileBytes,
  };
  const keyFiles = [...((await createRemainingOwnerKeyFiles?.(rotatedBundle)) ?? []), epochKeyFile];
  for (const keyFile of keyFiles) await storage.put(keyFile.name, keyFile.bytes, { signal });
  const didOwnAnnouncementWin = await writeMissingAnnouncements(store, rotatedBundle);
  if (didOwnAnnouncementWin) await writeEpochMarkersToClusters(store, rotatedBundle, now, signal);
  // If two owners both replaced a forged announcement, only reading it back shows which of them won.
  if (
    !didOwnAnnouncementWin ||
    !(await hasNoConflictingAnnouncement(store, rotatedBundle, rotatedBundle.current))
  ) {
    for (const { name } of keyFiles) await deleteUnlessLocked(store, name, signal);
    throw new KlosetStoreError(
      'store.conflict',
      `another owner rotated the keys at the same time, and their key epoch ${rotatedBundle.current} is now in use`,
      {
        advice:
          'No action is needed, unless you wanted to revoke an owner. In that case, run the command again.',
      },
    );
  }
  await writeRootCopies(store, now);
  await carryPoliciesIntoEpoch(store, createOwnerRing(rotatedBundle));
  return rotatedBundle;
}

/**
 * Writes the missing announcements. Also rewrites those that lack an owner's signature or have another start
 * time.
 *
 * @returns whether the announced newest epoch is the one in `bundle`
 */
async function writeMissingAnnouncements(store: Store, bundle: MasterBundle): Promise<boolean> {
  for (const { epoch } of bundle.epochs.slice(1)) {
    const previousKeyRing = createKeyRingAtEpoch(bundle, epoch - 1);
    const expectedAnnouncement = buildAnnouncement(bundle, epoch);
    const body = Buffer.from(JSON.stringify({ format: 1, ...expectedAnnouncement }));
    const signedAnnouncement = signObject(
      previousKeyRing,
      undefined,
      buildAnnouncementObjectIdentity(epoch),
      body,
    );
    if ((await putObject(store, epochAnnouncementName(epoch), signedAnnouncement)) === 'created') continue;
    const storedAnnouncement = await readAnnouncement(store, previousKeyRing, epoch);
    if (storedAnnouncement === undefined) continue;
    if (typeof storedAnnouncement !== 'string' && storedAnnouncement.isByOwner) {
      const announcesDifferentKeys =
        storedAnnouncement.keeperPublicKey !== expectedAnnouncement.keeperPublicKey;
      if (announcesDifferentKeys || storedAnnouncement.begins === expectedAnnouncement.begins) continue;
    }
    try {
      await replaceObject(store, epochAnnouncementName(epoch), signedAnnouncement);
    } catch (error) {
      if (!isObjectError(error)) throw error;
      // An announcement from an earlier release is acceptable if it names the same keys.
      if (await hasNoConflictingAnnouncement(store, bundle, epoch)) continue;
      throw undeletableAnnouncementError(epochAnnouncementName(epoch), error);
    }
  }
  return hasNoConflictingAnnouncement(store, bundle, bundle.current);
}

function undeletableAnnouncementError(name: string, cause: Error): KlosetStoreError {
  return new KlosetStoreError(
    'key.not-announced',
    `${name} contradicts the owner's keys and cannot be deleted: ${cause.message}`,
    {
      advice: `Delete ${name} with your storage provider's tools and run the command again.`,
      context: { object: name },
      cause,
    },
  );
}

/**
 * Writes the markers of all epochs into every cluster folder, because an earlier rotation may have been
 * interrupted or may have announced another start time.
 */
async function writeEpochMarkersToClusters(
  store: Store,
  bundle: MasterBundle,
  now: Date,
  signal: AbortSignal | undefined,
): Promise<void> {
  const clusterIds = await listClusterIds(store);
  const epochMarkers = bundle.epochs.slice(1).map(({ epoch }) => {
    return {
      id: formatEpochId(epoch),
      ring: createKeyRingAtEpoch(bundle, epoch - 1),
      fields: buildAnnouncement(bundle, epoch),
    };
  });
  await mapConcurrently(clusterIds, WRITE_CONCURRENCY, async (clusterId) => {
    for (const { id, ring, fields: announcementFields } of epochMarkers) {
      signal?.throwIfAborted();
      const cluster = clusterById(store, ring, clusterId);
      if (
        (await putMarkerUnlessValidExists(cluster, 'epoch', id, { ...announcementFields }, now)) === 'created'
      )
        continue;
      const existingEpochMarker = (await readValidMarkers(cluster, 'epoch', [id])).get(id);
      // Ed25519 signatures are deterministic, so an equal signature means an equal announcement.
      if (existingEpochMarker?.['ownerSignature'] === announcementFields.ownerSignature) continue;
      const name = markerName(clusterId, 'epoch', id);
      try {
        await replaceMarker(cluster, 'epoch', id, { ...announcementFields }, now);
      } catch (error) {
        if (!isObjectError(error)) throw error;
        // Continue, so that the other clusters still get their markers.
        store.warn?.(
          `${undeletableAnnouncementError(name, error).message}. Delete it with your storage provider's tools.`,
        );
      }
    }
  });
}
