import { KlosetStoreError } from '../errors.ts';
import { verifySignature, SIGNATURE_BYTES, signInContext } from '../crypto/signature.ts';
import { verifyAndStripChecksumTrailer, appendChecksumTrailer } from '../crypto/digests.ts';
import { type ObjectContext } from '../crypto/object-context.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { decodeHeader, encodeHeader, FORMAT_VERSION, HEADER_BYTES, type Magic } from './header.ts';

/** The identity of a signed object. The signature covers it, but it is not stored in the object. */
interface SignedKind {
  readonly magic: Extract<Magic, 'KLM' | 'KLD'>;
  readonly kind: string;
  readonly id: string;
}

/**
 * Signs a body with the maintenance key. The layout is: header (9 bytes), body, Ed25519 signature over both
 * (64), SHA-256 trailer (32).
 *
 * @param cluster the folder id, or undefined for a store-wide object
 * @throws `key.needs-keeper`
 */
export function signObject(
  ring: KeyRing,
  cluster: string | undefined,
  objectKind: SignedKind,
  body: Uint8Array,
): Uint8Array[] {
  const signedBytes = Buffer.concat([encodeHeader(objectKind.magic, ring.epoch), body]);
  const signature = signInContext(
    ring.maintenancePrivateKey(ring.epoch),
    buildSignatureContext(ring, cluster, objectKind, ring.epoch),
    signedBytes,
  );
  return appendChecksumTrailer([signedBytes, signature]);
}

/** Builds an object with the same layout, but with a zero signature and epoch 1. This needs no key. */
export function buildUnsignedObject(magic: SignedKind['magic'], body: Uint8Array): Uint8Array[] {
  return appendChecksumTrailer([encodeHeader(magic, 1), body, new Uint8Array(SIGNATURE_BYTES)]);
}

/**
 * Verifies that the maintenance key signed the object for this exact name, and returns its body.
 *
 * @throws `object.rotten`, `object.malformed`, `store.newer-format`, `seal.not-the-keeper`, `key.epoch`
 */
export function verifySignedObject(
  ring: KeyRing,
  cluster: string | undefined,
  objectKind: SignedKind,
  bytes: Uint8Array,
  name: string,
): { readonly epoch: number; readonly body: Uint8Array } {
  const { epoch, body } = parseSignedObject(objectKind.magic, bytes, name);
  const signatureOffset = HEADER_BYTES + body.length;
  verifySignature(
    ring.maintenancePublicKey(epoch),
    buildSignatureContext(ring, cluster, objectKind, epoch),
    bytes.subarray(0, signatureOffset),
    bytes.subarray(signatureOffset, signatureOffset + SIGNATURE_BYTES),
  );
  return { epoch, body };
}

/**
 * Returns the body without verifying the signature. This needs no key.
 * @throws `object.rotten`, `object.malformed`, `store.newer-format`
 */
export function parseSignedObject(
  magic: SignedKind['magic'],
  bytes: Uint8Array,
  name: string,
): { readonly epoch: number; readonly body: Uint8Array } {
  const epoch = decodeHeader(magic, bytes, name);
  const bytesWithoutTrailer = verifyAndStripChecksumTrailer(bytes, name);
  const signatureOffset = bytesWithoutTrailer.length - SIGNATURE_BYTES;
  if (signatureOffset < HEADER_BYTES) {
    throw new KlosetStoreError('object.malformed', `${name} is too short to contain a signature`, {
      context: { object: name },
    });
  }
  return { epoch, body: bytesWithoutTrailer.subarray(HEADER_BYTES, signatureOffset) };
}

function buildSignatureContext(
  { store }: KeyRing,
  cluster: string | undefined,
  { kind, id }: SignedKind,
  epoch: number,
): ObjectContext {
  return { format: FORMAT_VERSION, store, ...(cluster !== undefined && { cluster }), kind, id, epoch };
}
