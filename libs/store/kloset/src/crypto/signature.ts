import { createPrivateKey, createPublicKey, type KeyObject, sign, verify } from 'node:crypto';
import { KlosetStoreError } from '../errors.ts';
import { encodeContext, joinLengthPrefixed, type ObjectContext } from './object-context.ts';

export const SIGNATURE_BYTES = 64;

/** The DER prefixes of raw Ed25519 keys (RFC 8410). */
const DER_PRIVATE = Buffer.from('302e020100300506032b657004220420', 'hex');
const DER_PUBLIC = Buffer.from('302a300506032b6570032100', 'hex');

/**
 * Signs with Ed25519 (RFC 8032) over the length-prefixed fields `etcd-kloset/v1/keeper`, {@link
 * encodeContext} and `body`.
 *
 * Markers use a signature rather than a MAC because writers verify them too, and anyone who can verify a MAC
 * can also forge one. Ed25519 is not post-quantum, which is acceptable here: a signature protects no secret,
 * and a future forgery would need write access to the store at that time.
 *
 * @param signingKey a 32-byte private key, usually `KeyRing.maintenancePrivateKey(context.epoch)`
 */
export function signInContext(signingKey: Uint8Array, context: ObjectContext, body: Uint8Array): Uint8Array {
  return sign(null, buildSignedBytes(context, body), importPrivateKey(signingKey));
}

/**
 * @param publicKey a 32-byte public key, usually `KeyRing.maintenancePublicKey(context.epoch)`
 * @throws `seal.not-the-keeper` if the signature is not valid for this key, context and body
 */
export function verifySignature(
  publicKey: Uint8Array,
  context: ObjectContext,
  body: Uint8Array,
  signature: Uint8Array,
): void {
  const key = createPublicKey({
    key: Buffer.concat([DER_PUBLIC, publicKey]),
    format: 'der',
    type: 'spki',
  });
  if (signature.length === SIGNATURE_BYTES && verify(null, buildSignedBytes(context, body), key, signature)) {
    return;
  }
  throw new KlosetStoreError(
    'seal.not-the-keeper',
    `The ${context.kind} object ${context.id} is not signed with this store's maintenance key for epoch ${context.epoch}:` +
      ' it was altered, moved or forged.',
    {
      advice: 'Do not act on it. Find out who can write to the store.',
      context: { store: context.store, cluster: context.cluster, kind: context.kind, id: context.id },
    },
  );
}

/** Derives the 32-byte Ed25519 public key from a private key. */
export function deriveSigningPublicKey(signingKey: Uint8Array): Uint8Array {
  const publicKey = createPublicKey(importPrivateKey(signingKey)).export({ format: 'der', type: 'spki' });
  return new Uint8Array(publicKey.subarray(DER_PUBLIC.length));
}

function importPrivateKey(signingKey: Uint8Array): KeyObject {
  return createPrivateKey({ key: Buffer.concat([DER_PRIVATE, signingKey]), format: 'der', type: 'pkcs8' });
}

function buildSignedBytes(context: ObjectContext, body: Uint8Array): Uint8Array {
  return joinLengthPrefixed('etcd-kloset/v1/keeper', encodeContext(context), body);
}
