import { isStorageError } from '@etcd-kloset/storage';
import * as z from 'zod';
import { KlosetStoreError, ignoreObjectError } from '../errors.ts';
import { formatEpochId, epochAnnouncementName } from '../format/object-names.ts';
import { parseJson } from '../format/parse-json.ts';
import { verifySignature, signInContext } from '../crypto/signature.ts';
import { type ObjectContext } from '../crypto/object-context.ts';
import { FORMAT_VERSION } from '../objects/header.ts';
import { verifySignedObject, parseSignedObject } from '../objects/signed-object.ts';
import { type MasterBundle, createOwnerRing } from '../keys/master-bundle.ts';
import { deriveAnnouncementSigningKey } from '../keys/derivations.ts';
import type { KeyRing } from '../keys/key-ring.ts';
import { readObject } from '../store/read-object.ts';
import { type Store } from '../store/store.ts';

/**
 * Builds, reads and verifies the announcements that start a key epoch. key-rotation.ts states the invariants.
 */

export const announcementSchema = z.looseObject({
  format: z.literal(1),
  begins: z.string().refine((time) => !Number.isNaN(Date.parse(time))),
  keeperPublicKey: z.string(),
  ownerSignature: z.string().optional(),
});

interface AnnouncementFields {
  /** When the epoch begins, RFC 3339. The keys of the previous epoch are valid until then. */
  readonly begins: string;
  readonly keeperPublicKey: string;
  readonly ownerSignature?: string | undefined;
}

export interface Announcement extends AnnouncementFields {
  /** Whether an owner of the previous epoch signed the announcement. */
  readonly isByOwner: boolean;
}

const MAX_ANNOUNCEMENT_BYTES = 65_536;

export function buildAnnouncement(bundle: MasterBundle, epoch: number): AnnouncementFields {
  const epochStart = bundle.epochs.find((each) => each.epoch === epoch)!.created;
  const maintenancePublicKeyBase64 = Buffer.from(
    createOwnerRing(bundle).maintenancePublicKey(epoch),
  ).toString('base64url');
  const { dataPrivateKey: previousEpochDataKey } = bundle.epochs.find((each) => each.epoch === epoch - 1)!;
  const signature = signInContext(
    deriveAnnouncementSigningKey(bundle.storeSecret, previousEpochDataKey),
    buildAnnouncementContext(bundle, epoch),
    buildBytesToSign({ begins: epochStart, keeperPublicKey: maintenancePublicKeyBase64 }),
  );
  return {
    begins: epochStart,
    keeperPublicKey: maintenancePublicKeyBase64,
    ownerSignature: Buffer.from(signature).toString('base64url'),
  };
}

/** The context has no cluster, so one signature is valid in `epochs/` and in every cluster folder. */
function buildAnnouncementContext({ store }: Pick<KeyRing, 'store'>, epoch: number): ObjectContext {
  return { format: FORMAT_VERSION, store, kind: 'announcement', id: formatEpochId(epoch), epoch: epoch - 1 };
}

const buildBytesToSign = ({
  begins,
  keeperPublicKey: maintenancePublicKeyBase64,
}: AnnouncementFields): Uint8Array => Buffer.from(`${begins} ${maintenancePublicKeyBase64}`);

/** @param previousEpochRing the keys of the previous epoch */
export function isSignedByOwner(
  previousEpochRing: KeyRing,
  epoch: number,
  announcementFields: AnnouncementFields,
): boolean {
  const announcingPublicKey = previousEpochRing.announcingPublicKey();
  if (announcingPublicKey === undefined || announcementFields.ownerSignature === undefined) return false;
  try {
    const signature = Buffer.from(announcementFields.ownerSignature, 'base64url');
    verifySignature(
      announcingPublicKey,
      buildAnnouncementContext(previousEpochRing, epoch),
      buildBytesToSign(announcementFields),
      signature,
    );
    return true;
  } catch (error) {
    if (error instanceof KlosetStoreError) return false;
    throw error;
  }
}

/** Returns the owner's key ring as it was in an earlier epoch. */
export function createKeyRingAtEpoch(bundle: MasterBundle, currentEpoch: number): KeyRing {
  return createOwnerRing({
    ...bundle,
    current: currentEpoch,
    epochs: bundle.epochs.filter(({ epoch }) => epoch <= currentEpoch),
  });
}

export const buildAnnouncementObjectIdentity = (epoch: number) =>
  ({ magic: 'KLM', kind: 'epoch', id: formatEpochId(epoch) }) as const;

/**
 * Reads the announcement of an epoch and verifies it with the keys of the previous epoch.
 *
 * @returns `another` if other keys signed it. Undefined if it is missing or inaccessible, which is normal in
 * a copy of a store
 */
export async function readAnnouncement(
  store: Store,
  previousEpochRing: KeyRing,
  epoch: number,
): Promise<Announcement | 'another' | 'damaged' | undefined> {
  const name = epochAnnouncementName(epoch);
  try {
    return await readObject(store, name, MAX_ANNOUNCEMENT_BYTES, (bytes) => {
      const { epoch: signingEpoch, body } = verifySignedObject(
        previousEpochRing,
        undefined,
        buildAnnouncementObjectIdentity(epoch),
        bytes,
        name,
      );
      const announcementFields =
        signingEpoch === previousEpochRing.epoch ? parseAnnouncement(body) : undefined;
      return announcementFields === undefined
        ? 'another'
        : { ...announcementFields, isByOwner: isSignedByOwner(previousEpochRing, epoch, announcementFields) };
    });
  } catch (error) {
    if (isStorageError(error)) {
      if (error.retryable) throw error;
      return undefined;
    }
    if (error instanceof KlosetStoreError) {
      if (error.code === 'object.missing') return undefined;
      return ['seal.not-the-keeper', 'key.epoch'].includes(error.code) ? 'another' : 'damaged';
    }
    throw error;
  }
}

/**
 * Reads the start times of epochs (RFC 3339) without a key. They are not verified, so use them only for
 * display.
 */
export async function readEpochStartTimes(
  store: Store,
  epochs: readonly number[],
): Promise<Map<number, string>> {
  const startsByEpoch = new Map<number, string>();
  for (const epoch of epochs) {
    const name = epochAnnouncementName(epoch);
    const pendingRead = readObject(store, name, MAX_ANNOUNCEMENT_BYTES, (bytes) =>
      parseAnnouncement(parseSignedObject('KLM', bytes, name).body),
    );
    const announcementFields = await ignoreObjectError(pendingRead);
    if (announcementFields !== undefined) startsByEpoch.set(epoch, announcementFields.begins);
  }
  // A later rotation ends the overlap of an earlier one, so no epoch begins after its successor.
  let nextEpochStart: string | undefined;
  for (const epoch of [...startsByEpoch.keys()].sort((a, b) => b - a)) {
    const epochStart = startsByEpoch.get(epoch)!;
    if (nextEpochStart === undefined || Date.parse(epochStart) < Date.parse(nextEpochStart))
      nextEpochStart = epochStart;
    startsByEpoch.set(epoch, nextEpochStart);
  }
  return startsByEpoch;
}

function parseAnnouncement(body: Uint8Array): AnnouncementFields | undefined {
  try {
    return announcementSchema.parse(parseJson(body));
  } catch {
    return undefined;
  }
}

export async function hasNoConflictingAnnouncement(
  store: Store,
  bundle: MasterBundle,
  epoch: number,
): Promise<boolean> {
  return (await findAnnouncementMismatch(store, bundle, epoch)) === undefined;
}

/**
 * Checks whether the announcement of an epoch names other keys than `bundle` has.
 *
 * @returns `owner` if the keys differ and an owner signed the announcement, `unverified` if they differ and the
 *   announcement may be forged, and otherwise undefined
 */
async function findAnnouncementMismatch(
  store: Store,
  bundle: MasterBundle,
  epoch: number,
): Promise<'owner' | 'unverified' | undefined> {
  const announcement = await readAnnouncement(store, createKeyRingAtEpoch(bundle, epoch - 1), epoch);
  if (announcement === undefined || announcement === 'damaged') return undefined;
  if (announcement === 'another') return 'unverified';
  if (announcement.keeperPublicKey === buildAnnouncement(bundle, epoch).keeperPublicKey) return undefined;
  return announcement.isByOwner ? 'owner' : 'unverified';
}

/**
 * Verifies a bundle against the announcements. A former owner can encrypt forged master keys for the current
 * owners, and those keys would match the store id, but not the announced epochs.
 *
 * @param file the key file that contained the bundle, for the error message
 * @param trustedSigner `owner` ignores announcements without an owner's signature. The default accepts them,
 * because earlier releases wrote them that way
 * @throws `key.not-announced`, with `isByOwner` in its context
 */
export async function requireKeysMatchAnnouncements(
  store: Store,
  bundle: MasterBundle,
  file: string,
  trustedSigner: 'any' | 'owner' = 'any',
): Promise<void> {
  for (const { epoch } of bundle.epochs.slice(1)) {
    const conflictingAnnouncementSigner = await findAnnouncementMismatch(store, bundle, epoch);
    if (
      conflictingAnnouncementSigner === undefined ||
      (conflictingAnnouncementSigner === 'unverified' && trustedSigner === 'owner')
    )
      continue;
    throw new KlosetStoreError(
      'key.not-announced',
      `The keys for epoch ${epoch} in the key file ${file} differ from those announced in ${epochAnnouncementName(epoch)}. One of the two was written by someone who is no longer an owner.`,
      {
        advice:
          "Find out who can write to the store. If you are sure that the key file is right, delete the announcement with your storage provider's tools.",
        context: {
          object: epochAnnouncementName(epoch),
          isByOwner: conflictingAnnouncementSigner === 'owner',
        },
      },
    );
  }
}

/**
 * Checks whether an epoch after the bundle's newest has been announced.
 *
 * @returns `owner` if an owner signed the announcement. `unverified` if it has only the maintenance key's
 * signature, so that it is forged or from an earlier release
 */
export async function classifyNextEpochAnnouncement(
  store: Store,
  bundle: MasterBundle,
): Promise<'owner' | 'unverified' | undefined> {
  const announcement = await readAnnouncement(
    store,
    createKeyRingAtEpoch(bundle, bundle.current),
    bundle.current + 1,
  );
  if (announcement === undefined || typeof announcement === 'string') return undefined;
  return announcement.isByOwner ? 'owner' : 'unverified';
}
