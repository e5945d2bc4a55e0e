import { createCipheriv, createDecipheriv, createSecretKey, randomBytes } from 'node:crypto';
import { deriveKey, decryptionError, encodeContext, type ObjectContext } from './object-context.ts';
import { releaseBuffer } from '../format/compress.ts';

/** The size of the authentication tag that follows each ciphertext. */
export const TAG_BYTES = 16;

const SALT_BYTES = 32;

/** The bytes that encryption adds to metadata. */
export const METADATA_OVERHEAD = SALT_BYTES + TAG_BYTES;

/** The key and the context with which one metadata object is encrypted. */
export interface MetadataKeyAndContext {
  /** 32 bytes: `KeyRing.metadataKey(context.cluster, context.epoch)`. */
  readonly key: Uint8Array;
  readonly context: ObjectContext;
}

/**
 * Encrypts a table, record, note or configuration. The output is a random salt (32 bytes), the ciphertext,
 * and the tag (16 bytes).
 *
 * The cipher is AES-256-GCM with {@link encodeContext} as additional data. Its key is derived from the
 * metadata key and the salt, with the purpose `metadata-object`. No key is used twice, so the nonce is 12
 * zero bytes. Unlike random 96-bit nonces under one key, a 256-bit salt puts no practical limit on the number
 * of objects.
 */
export function encryptMetadata({ key, context }: MetadataKeyAndContext, plaintext: Uint8Array): Uint8Array {
  const salt = randomBytes(SALT_BYTES);
  const ciphertext = encryptWithOneTimeKey(deriveObjectKey(key, salt), encodeContext(context), plaintext);
  return Buffer.concat([salt, ciphertext]);
}

/**
 * Reverses {@link encryptMetadata}.
 * @throws `seal.does-not-open`
 */
export function decryptMetadata({ key, context }: MetadataKeyAndContext, ciphertext: Uint8Array): Uint8Array {
  if (ciphertext.length < METADATA_OVERHEAD) throw decryptionError(context);
  const salt = ciphertext.subarray(0, SALT_BYTES);
  const plaintext = decryptWithOneTimeKey(
    deriveObjectKey(key, salt),
    encodeContext(context),
    ciphertext.subarray(SALT_BYTES),
  );
  if (plaintext === undefined) throw decryptionError(context);
  return plaintext;
}

function deriveObjectKey(key: Uint8Array, salt: Uint8Array): Uint8Array {
  return deriveKey(key, 'metadata-object', [], salt);
}

/** Each key encrypts only one message, so the nonce can be zero. */
const NONCE = new Uint8Array(12);

/**
 * Encrypts one message with AES-256-GCM. The key must never be used for anything else.
 *
 * @returns the ciphertext, followed by the 16-byte tag
 */
export function encryptWithOneTimeKey(key: Uint8Array, aad: Uint8Array, plaintext: Uint8Array): Uint8Array {
  // Node creates a cipher five times faster from a key object than from bytes, even with this conversion.
  const cipher = createCipheriv('aes-256-gcm', createSecretKey(key), NONCE, { authTagLength: TAG_BYTES });
  cipher.setAAD(aad);
  const ciphertextWithTag = Buffer.allocUnsafeSlow(plaintext.length + TAG_BYTES);
  const encryptedBytes = cipher.update(plaintext);
  ciphertextWithTag.set(encryptedBytes);
  releaseBuffer(encryptedBytes);
  cipher.final();
  ciphertextWithTag.set(cipher.getAuthTag(), plaintext.length);
  return ciphertextWithTag;
}

/** Reverses {@link encryptWithOneTimeKey}. Returns undefined if the key, `aad` or the ciphertext is wrong. */
export function decryptWithOneTimeKey(
  key: Uint8Array,
  aad: Uint8Array,
  ciphertext: Uint8Array,
): Uint8Array | undefined {
  if (ciphertext.length < TAG_BYTES) return undefined;
  const lengthWithoutTag = ciphertext.length - TAG_BYTES;
  const decipher = createDecipheriv('aes-256-gcm', createSecretKey(key), NONCE, { authTagLength: TAG_BYTES });
  decipher.setAAD(aad);
  decipher.setAuthTag(ciphertext.subarray(lengthWithoutTag));
  const plaintext = decipher.update(ciphertext.subarray(0, lengthWithoutTag));
  try {
    decipher.final();
  } catch {
    // A tag mismatch is the only reason why `final` throws here.
    return undefined;
  }
  return plaintext;
}
