import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { type KeyRing } from '@etcd-kloset/kloset';
import { SnapshotOperationError } from '../errors.ts';

const KEY_BYTES = 32;
const INFO = 'etcd-kloset staging v1';

/**
 * Derives the 32-byte key that encrypts a cluster's chunks and drafts in staging. Every worker with a writer
 * key can derive it, but access to Redis alone is not enough.
 *
 * @param cluster the cluster's id in the store
 * @param epoch the key epoch of the worker that read the cluster. Default: the current one
 * @throws KlosetStoreError `key.epoch`, `key.wrong-cluster`
 */
export function deriveStagingKey(ring: KeyRing, cluster: string, epoch: number = ring.epoch): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', ring.metadataKey(cluster, epoch), '', INFO, KEY_BYTES));
}

/** Identifies one slot in staging. */
export interface StagingPlace {
  readonly backup: string;
  readonly attempt: string;
  /** A chunk's number; 0 for the draft. */
  readonly sequence: number;
  readonly kind: 'chunk' | 'draft';
}

/**
 * The associated data that binds staged bytes to their slot, so that they cannot be decrypted in another
 * slot.
 */
export function buildStagingAad({
  backup: backupId,
  attempt: attemptId,
  sequence,
  kind,
}: StagingPlace): Uint8Array {
  return Buffer.from(JSON.stringify([backupId, attemptId, sequence, kind]));
}

const VERSION = 1;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const HEAD_BYTES = 1 + NONCE_BYTES;
/** How many bytes the encryption adds. */
export const STAGED_OVERHEAD = HEAD_BYTES + TAG_BYTES;
/** Node allocates a new buffer for each cipher output. Encrypting in slices avoids a second full copy. */
const SLICE_BYTES = 1024 * 1024;

/**
 * Encrypts data for staging with AES-256-GCM and a random nonce.
 *
 * ```
 *  1  version 1
 * 12  nonce
 *  …  ciphertext
 * 16  tag
 * ```
 * @param key from `deriveStagingKey`
 * @param aad from `buildStagingAad`
 * @param parts the plaintext, in order
 * @returns bytes in their own transferable buffer
 */
export function encryptStaged(
  key: Uint8Array,
  aad: Uint8Array,
  parts: readonly Uint8Array[],
): Uint8Array<ArrayBuffer> {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv('aes-256-gcm', key, nonce, { authTagLength: TAG_BYTES });
  cipher.setAAD(aad);
  const ciphertext = new Uint8Array(parts.reduce((sum, { length }) => sum + length, STAGED_OVERHEAD));
  ciphertext[0] = VERSION;
  ciphertext.set(nonce, 1);
  let writeOffset = HEAD_BYTES;
  for (const part of parts) {
    for (let sourceOffset = 0; sourceOffset < part.length; sourceOffset += SLICE_BYTES) {
      const encryptedSlice = cipher.update(part.subarray(sourceOffset, sourceOffset + SLICE_BYTES));
      ciphertext.set(encryptedSlice, writeOffset);
      writeOffset += encryptedSlice.length;
    }
  }
  cipher.final();
  ciphertext.set(cipher.getAuthTag(), writeOffset);
  return ciphertext;
}

/**
 * Decrypts the output of {@link encryptStaged}.
 *
 * @param allocate allocates the buffer for the plaintext; a frequent caller can return the same buffer each time
 * @throws SnapshotOperationError `staging.does-not-open`
 */
export function decryptStaged(
  key: Uint8Array,
  aad: Uint8Array,
  ciphertext: Uint8Array,
  allocate: (bytes: number) => Uint8Array = (bytes) => Buffer.allocUnsafeSlow(bytes),
): Uint8Array {
  if (ciphertext.length < STAGED_OVERHEAD || ciphertext[0] !== VERSION) throw decryptionError();
  const authTagOffset = ciphertext.length - TAG_BYTES;
  const decipher = createDecipheriv('aes-256-gcm', key, ciphertext.subarray(1, HEAD_BYTES), {
    authTagLength: TAG_BYTES,
  });
  decipher.setAAD(aad);
  decipher.setAuthTag(ciphertext.subarray(authTagOffset));
  const plaintext = allocate(authTagOffset - HEAD_BYTES);
  for (let offset = HEAD_BYTES; offset < authTagOffset; offset += SLICE_BYTES) {
    plaintext.set(
      decipher.update(ciphertext.subarray(offset, Math.min(authTagOffset, offset + SLICE_BYTES))),
      offset - HEAD_BYTES,
    );
  }
  try {
    decipher.final();
  } catch (cause) {
    throw decryptionError(cause);
  }
  return plaintext;
}

function decryptionError(cause?: unknown): SnapshotOperationError {
  return new SnapshotOperationError(
    'staging.does-not-open',
    'the staged data is corrupt, or was encrypted with another key or for another backup',
    {
      advice: 'The backup will read the cluster again. If this recurs, find out what else writes to Redis.',
      retryable: true,
      cause,
    },
  );
}
