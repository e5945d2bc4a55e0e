import { type KeyRing } from '../keys/key-ring.ts';
import { verifyAndStripChecksumTrailer, appendChecksumTrailer } from '../crypto/digests.ts';
import { decryptMetadata, encryptMetadata } from '../crypto/encrypt-metadata.ts';
import { type ObjectContext } from '../crypto/object-context.ts';
import { decodeHeader, encodeHeader, FORMAT_VERSION, HEADER_BYTES, type Magic } from './header.ts';
import { KlosetStoreError } from '../errors.ts';
import { compress, decompress } from '../format/compress.ts';

/** The identity of a metadata object. It is authenticated, but not stored in the object. */
export interface MetadataKind {
  readonly magic: Magic;
  readonly kind: 'table' | 'note' | 'config' | 'monitoring' | 'index';
  /** Empty for an object that is named after its digest. */
  readonly id: string;
}

/**
 * Encrypts a table, note or configuration: a 9-byte header, followed by the compressed and encrypted content.
 * An object that is not named after its digest also gets a SHA-256 trailer.
 */
export function encryptMetadataObject(
  ring: KeyRing,
  cluster: string,
  objectKind: MetadataKind,
  plaintext: readonly Uint8Array[],
): Uint8Array[] {
  const ciphertext = encryptMetadata(
    {
      key: ring.metadataKey(cluster, ring.epoch),
      context: buildEncryptionContext(ring.store, cluster, objectKind, ring.epoch),
    },
    compressWithSizePrefix(plaintext),
  );
  const parts = [encodeHeader(objectKind.magic, ring.epoch), ciphertext];
  return objectKind.id === '' ? parts : appendChecksumTrailer(parts);
}

/**
 * @param name the object's name in the store, for errors
 * @throws `object.rotten`, `object.malformed`, `store.newer-format`, `seal.does-not-open`, `key.epoch`
 */
export function decryptMetadataObject(
  ring: KeyRing,
  cluster: string,
  objectKind: MetadataKind,
  bytes: Uint8Array,
  name: string,
): Uint8Array {
  const body = objectKind.id === '' ? bytes : verifyAndStripChecksumTrailer(bytes, name);
  const epoch = decodeHeader(objectKind.magic, body, name);
  const compressedPlaintext = decryptMetadata(
    {
      key: ring.metadataKey(cluster, epoch),
      context: buildEncryptionContext(ring.store, cluster, objectKind, epoch),
    },
    body.subarray(HEADER_BYTES),
  );
  return decompressWithSizePrefix(compressedPlaintext, name);
}

function buildEncryptionContext(
  store: string,
  cluster: string,
  { kind, id }: MetadataKind,
  epoch: number,
): ObjectContext {
  return { format: FORMAT_VERSION, store, cluster, kind, id, epoch };
}

/**
 * The limit for a metadata object's uncompressed size. It is far above any real object: a table has about 7 MB. A
 * larger declared size is rejected before decompression, because an attacker with a writer key could otherwise exhaust
 * memory.
 */
export const MAX_UNPACKED_BYTES = 64 * 1024 * 1024;

/**
 * Compresses the parts and prefixes their uncompressed size (u32, little-endian).
 *
 * @throws `object.malformed` if the input is too large for `decompressWithSizePrefix`
 */
export function compressWithSizePrefix(parts: readonly Uint8Array[]): Uint8Array {
  const plaintext = parts.length === 1 ? parts[0]! : Buffer.concat(parts);
  if (plaintext.length > MAX_UNPACKED_BYTES) {
    throw new KlosetStoreError(
      'object.malformed',
      `the metadata has ${plaintext.length} bytes, but readers accept at most ${MAX_UNPACKED_BYTES}`,
      { advice: 'Please report this as a bug. A backup of a real cluster should never reach this limit.' },
    );
  }
  const sizePrefix = Buffer.alloc(4);
  sizePrefix.writeUInt32LE(plaintext.length);
  return Buffer.concat([sizePrefix, compress(plaintext)]);
}

/** @param description describes the input in error messages. */
export function decompressWithSizePrefix(packed: Uint8Array, description: string): Uint8Array {
  const buffer = Buffer.from(packed.buffer, packed.byteOffset, packed.byteLength);
  try {
    const uncompressedSize = buffer.readUInt32LE(0);
    if (uncompressedSize > MAX_UNPACKED_BYTES) throw new RangeError(`it claims ${uncompressedSize} bytes`);
    return decompress(buffer.subarray(4), uncompressedSize);
  } catch (cause) {
    throw new KlosetStoreError('object.malformed', `${description} does not decompress`, {
      cause,
      context: { object: description },
    });
  }
}
