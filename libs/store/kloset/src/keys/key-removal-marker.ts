import {
  verifySignature,
  SIGNATURE_BYTES,
  deriveSigningPublicKey,
  signInContext,
} from '../crypto/signature.ts';
import { deriveKey, type ObjectContext } from '../crypto/object-context.ts';
import { KlosetStoreError } from '../errors.ts';
import { digestInKeyFileName, keyFileName, type NamedKeyFile } from './key-file.ts';
import { type MasterBundle } from './master-bundle.ts';

/**
 * When an owner removes a key file, a signed removal marker takes its place, so that the file is never
 * restored from a copy as if it had been lost. The marker is itself an age file in `keys/` that nobody can
 * open. Every program that copies key files therefore copies it too, including older versions.
 */

const MARKER_NAME = /^removed\.([0-9a-f]{16})-[0-9a-f]{16}\.age$/;
const STANZA = 'kloset-removed';

/**
 * @returns the digest of the key file that a removal marker refers to, or undefined if `name` is not a marker
 */
export function parseRemovedKeyFileDigest(name: string): string | undefined {
  return MARKER_NAME.exec(name)?.[1];
}

/**
 * Filters out removal markers and the key files that they refer to.
 *
 * @param possibleMarkerNames the names to search for markers. Default: `names`
 */
export function withoutRemovedKeyFiles(names: readonly string[], possibleMarkerNames = names): string[] {
  const removedDigests = new Set(
    possibleMarkerNames.flatMap((name) => parseRemovedKeyFileDigest(name) ?? []),
  );
  return names.filter(
    (name) =>
      parseRemovedKeyFileDigest(name) === undefined && !removedDigests.has(digestInKeyFileName(name) ?? ''),
  );
}

/** @param name the key file that is being removed */
export async function createRemovalMarker(
  bundle: MasterBundle,
  name: string,
  now: Date,
): Promise<NamedKeyFile> {
  const { Encrypter, Stanza } = await import('age-encryption');
  const keyFileDigest = digestInKeyFileName(name)!;
  const removedAt = now.toISOString();
  const signature = signInContext(
    deriveRemovalSigningKey(bundle),
    buildRemovalSignatureContext(bundle, keyFileDigest),
    Buffer.from(removedAt),
  );
  const encrypter = new Encrypter();
  encrypter.addRecipient({ wrapFileKey: () => [new Stanza([STANZA, keyFileDigest, removedAt], signature)] });
  const bytes = await encrypter.encrypt('');
  return { name: keyFileName(`removed.${keyFileDigest}`, bytes), bytes };
}

/**
 * Verifies a removal marker and returns the time of the removal.
 *
 * @returns undefined if no owner of this store signed the marker
 */
export function readVerifiedRemovalTime(
  bundle: MasterBundle,
  { name, bytes }: NamedKeyFile,
): string | undefined {
  const markerText = Buffer.from(bytes).toString('latin1');
  const [, keyFileDigest, removedAt, signatureBase64 = ''] =
    /\n-> kloset-removed ([0-9a-f]{16}) (\S{1,40})\n([A-Za-z0-9+/\n]*)\n--- /.exec(markerText) ?? [];
  const signature = Buffer.from(signatureBase64.replaceAll('\n', ''), 'base64');
  if (
    removedAt === undefined ||
    keyFileDigest !== parseRemovedKeyFileDigest(name) ||
    signature.length !== SIGNATURE_BYTES
  ) {
    return undefined;
  }
  try {
    const removalPublicKey = deriveSigningPublicKey(deriveRemovalSigningKey(bundle));
    verifySignature(
      removalPublicKey,
      buildRemovalSignatureContext(bundle, keyFileDigest!),
      Buffer.from(removedAt),
      signature,
    );
    return removedAt;
  } catch (error) {
    if (error instanceof KlosetStoreError) return undefined;
    throw error;
  }
}

/**
 * The signing key is derived from the store secret, which no writer or maintenance key contains. Only owners can
 * therefore remove key files.
 */
function deriveRemovalSigningKey({ storeSecret }: MasterBundle): Uint8Array {
  return deriveKey(storeSecret, 'owner-signature');
}

function buildRemovalSignatureContext({ store }: MasterBundle, keyFileDigest: string): ObjectContext {
  return { format: 1, store, kind: 'removed-key', id: keyFileDigest, epoch: 0 };
}
