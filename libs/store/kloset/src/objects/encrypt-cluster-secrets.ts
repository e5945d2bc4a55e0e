import { decodeBlocksPayload, encodeBlocksPayload } from '../format/bucket-and-block-payloads.ts';
import { decryptMetadata, encryptMetadata, type MetadataKeyAndContext } from '../crypto/encrypt-metadata.ts';
import { deriveKey } from '../crypto/object-context.ts';
import { KlosetStoreError } from '../errors.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import {
  fetchChunkKey,
  openChunk,
  encryptChunk,
  findChunkTooLargeError,
  readChunkHeader,
} from './chunk-object.ts';
import { FORMAT_VERSION } from './header.ts';

/** What the encryption of a cluster's etcd credentials depends on. */
export interface CredentialsKey {
  /**
   * Must be the key ring of a writer or an owner, because the encryption key is derived from the row id key, which a
   * maintenance key lacks.
   */
  readonly ring: KeyRing;
  /** The cluster's id. */
  readonly cluster: string;
  readonly epoch: number;
  /** Additional authenticated data. Decryption succeeds only with the value that was used for encryption. */
  readonly boundTo: string;
  /** A second secret that is needed besides the store's key. */
  readonly extraSecret: string | undefined;
}

/** @throws KlosetStoreError `key.needs-writer`, `key.epoch` */
export function encryptEtcdCredentials(key: CredentialsKey, plaintext: Uint8Array): Uint8Array {
  return encryptMetadata(buildEncryptionParams(key), plaintext);
}

/** @throws KlosetStoreError `seal.does-not-open`, `key.needs-writer`, `key.epoch` */
export function decryptEtcdCredentials(key: CredentialsKey, encrypted: Uint8Array): Uint8Array {
  return decryptMetadata(buildEncryptionParams(key), encrypted);
}

function buildEncryptionParams({
  ring,
  cluster,
  epoch,
  boundTo: associatedData,
  extraSecret,
}: CredentialsKey): MetadataKeyAndContext {
  return {
    key: deriveKey(ring.rowHashKey(cluster, epoch), 'etcd-credentials', [extraSecret ?? '']),
    context: {
      format: FORMAT_VERSION,
      store: ring.store,
      cluster,
      kind: 'credentials',
      id: associatedData,
      epoch,
    },
  };
}

/**
 * An older release restores an encrypted attachment as it is stored, so the attachment begins with this line, which
 * tells the user to upgrade.
 */
const NOTICE = Buffer.from('This attachment is encrypted. Restore it with a newer release of etcd-kloset.\n');

/** The part of a key ring that encrypts for the store's owner. It has no secret. */
export type OwnerPublicKey = Pick<KeyRing, 'store' | 'epoch' | 'dataPublicKey'>;

/**
 * Encrypts a file so that only the store's owner can read it. A worker can then attach it to snapshots without seeing it.
 *
 * @throws KlosetStoreError `key.needs-writer`
 */
export function encryptOwnerOnlyAttachment(
  ring: OwnerPublicKey,
  cluster: string,
  bytes: Uint8Array,
): Uint8Array {
  const chunkContext = { store: ring.store, cluster, epoch: ring.epoch };
  const payload = encodeBlocksPayload([{ number: 0, bytes }]);
  return Buffer.concat([
    NOTICE,
    ...encryptChunk(ring.dataPublicKey(ring.epoch), chunkContext, 'blocks', payload),
  ]);
}

/**
 * Returns the decrypted size that an attachment declares, which includes a few bytes of framing. It needs no key.
 *
 * @returns undefined unless the bytes have the form of a result of {@link encryptOwnerOnlyAttachment}
 */
export function readOwnerOnlyAttachmentSize(encrypted: Uint8Array): number | undefined {
  if (!NOTICE.equals(encrypted.subarray(0, NOTICE.length))) return undefined;
  try {
    const { kind, plainBytes } = readChunkHeader(encrypted.subarray(NOTICE.length), 'an attachment');
    return kind === 'blocks' ? plainBytes : undefined;
  } catch (error) {
    if (error instanceof KlosetStoreError) return undefined;
    throw error;
  }
}

/**
 * @param name the attachment's name, for errors
 * @throws KlosetStoreError `key.needs-owner`, `seal.does-not-open`, `object.malformed`, `object.too-large`
 */
export async function decryptOwnerOnlyAttachment(
  ring: KeyRing,
  cluster: string,
  encrypted: Uint8Array,
  name: string,
): Promise<Uint8Array> {
  const chunkBytes = encrypted.subarray(NOTICE.length);
  const tooLargeError = findChunkTooLargeError(chunkBytes, name);
  if (tooLargeError !== undefined) throw tooLargeError;
  const chunk = openChunk(
    chunkBytes,
    await fetchChunkKey(ring, chunkBytes),
    { store: ring.store, cluster },
    name,
  );
  const [block, ...extraBlocks] = decodeBlocksPayload(chunk.decryptIndex(), chunk.decryptValues());
  if (block === undefined || extraBlocks.length > 0)
    throw new KlosetStoreError('object.malformed', `The attachment ${name} does not hold exactly one block.`);
  return block.bytes;
}
