import {
  type DecryptionKey,
  KlosetStoreError,
  openChunk,
  requireMatchingDigest,
  type OpenChunk,
} from '@etcd-kloset/kloset';
import { type OpenedChunk, type OpenJob } from './thread-messages.ts';

/** Verifies, decrypts and decompresses a chunk. @throws KlosetStoreError */
export function decryptAndDecompressChunk(job: OpenJob): OpenedChunk {
  const chunk = verifyAndOpenChunk(job);
  return {
    kind: chunk.kind,
    index: toTransferable(chunk.decryptIndex()),
    values: toTransferable(chunk.decryptValues()),
  };
}

/**
 * Verifies a chunk's digest. Its sections are decrypted and decompressed on demand.
 *
 * @param actualDigest the hex SHA-256 of its bytes, if the caller has already computed it
 * @throws KlosetStoreError
 */
export function verifyAndOpenChunk(
  { bytes, digest, name, store, cluster, privateKeys }: OpenJob,
  actualDigest?: string,
): OpenChunk {
  requireMatchingDigest(bytes, digest, name, actualDigest);
  const findPrivateKey = (epoch: number): DecryptionKey => {
    const epochAndPrivateKey = privateKeys.find(([keyEpoch]) => keyEpoch === epoch);
    if (epochAndPrivateKey === undefined) {
      throw new KlosetStoreError(
        'key.epoch',
        `${name} is encrypted for key epoch ${epoch}, which the given key does not include.`,
        {
          advice: "Ask the store's owner for a new key.",
        },
      );
    }
    return epochAndPrivateKey[1];
  };
  return openChunk(bytes, findPrivateKey, { store, cluster }, name);
}

/**
 * Returns the bytes in a buffer that can be transferred or released. It copies them if they share a larger
 * buffer.
 */
export function toTransferable(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const { buffer, byteOffset, byteLength } = bytes;
  const ownsBuffer = buffer instanceof ArrayBuffer && byteOffset === 0 && byteLength > buffer.byteLength / 2;
  return ownsBuffer ? (bytes as Uint8Array<ArrayBuffer>) : new Uint8Array(bytes);
}
