import { KlosetStoreError } from '../errors.ts';
import { type KeyRing } from '../keys/key-ring.ts';

/** The version of the store format, which is written into every object. */
export const FORMAT_VERSION = 1;

/** HPKE base mode with X-Wing and AES-256-GCM; metadata AES-256-GCM; SHA-256; Zstandard. */
export const SUITE = 1;

/** `KL` and a letter for the kind. */
export type Magic = 'KLC' | 'KLT' | 'KLS' | 'KLF' | 'KLJ' | 'KLI' | 'KLN' | 'KLG' | 'KLM' | 'KLD' | 'KLE';

export const HEADER_BYTES = 9;

/**
 * Encodes the nine bytes that start every encrypted object: magic (3), format version (u8), suite (u8), key
 * epoch (u32, little-endian).
 */
export function encodeHeader(magic: Magic, epoch: number): Uint8Array {
  const header = Buffer.alloc(HEADER_BYTES);
  header.write(magic, 0, 'latin1');
  header[3] = FORMAT_VERSION;
  header[4] = SUITE;
  header.writeUInt32LE(epoch, 5);
  return header;
}

/**
 * @param name the object's name in the store, for the error
 * @returns the key epoch
 * @throws `object.malformed`, `store.newer-format`
 */
export function decodeHeader(magic: Magic, bytes: Uint8Array, name: string): number {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (buffer.length < HEADER_BYTES || buffer.toString('latin1', 0, 3) !== magic) {
    throw new KlosetStoreError('object.malformed', `${name} does not have the expected header`, {
      context: { object: name },
    });
  }
  if (buffer[3]! > FORMAT_VERSION || buffer[4]! > SUITE) {
    throw new KlosetStoreError(
      'store.newer-format',
      `${name} was written in a newer format (${buffer[3]!}, suite ${buffer[4]!})`,
      {
        advice: 'Use a newer etcd-kloset for this store.',
        context: { object: name },
      },
    );
  }
  if (buffer[3] !== FORMAT_VERSION || buffer[4] !== SUITE) {
    throw new KlosetStoreError('object.malformed', `${name} has an invalid format version`, {
      context: { object: name },
    });
  }
  return buffer.readUInt32LE(5);
}

/** Limits how much of an untrusted cluster name an error shows. */
const MAX_SHOWN = 100;

/**
 * Verifies that the cluster name in a record or configuration belongs to the folder that contains it. A
 * holder of one cluster's key can encrypt any name into that folder, so this check runs whenever such an
 * object is read or written.
 *
 * @param folderId the folder id
 * @param clusterName the cluster name in the object
 * @param objectName the object's name in the store, for the error
 * @throws `object.other-cluster`
 */
export function requireClusterNameMatchesFolder(
  ring: KeyRing,
  folderId: string,
  clusterName: string,
  objectName: string,
): void {
  if (lookUpFolderId(ring, clusterName) === folderId) return;
  const shownName = clusterName.length > MAX_SHOWN ? `${clusterName.slice(0, MAX_SHOWN)}…` : clusterName;
  throw new KlosetStoreError(
    'object.other-cluster',
    `${objectName} claims to belong to the cluster ${JSON.stringify(shownName)}, which has another folder.`,
    {
      advice:
        'etcd-kloset never writes such an object. Find out who holds a writer key for the cluster that owns this folder, and then delete the object with your storage provider’s tools.',
      context: { object: objectName },
    },
  );
}

/** Caches each key ring's most recent lookup, because all records of a cluster have the same name. */
const lastLookup = new WeakMap<KeyRing, { readonly name: string; readonly folder: string }>();

/** Returns undefined if the name is invalid, or if a single-cluster key does not cover it. */
function lookUpFolderId(ring: KeyRing, clusterName: string): string | undefined {
  const lastResult = lastLookup.get(ring);
  if (lastResult?.name === clusterName) return lastResult.folder;
  try {
    const folderId = ring.getClusterId(clusterName);
    lastLookup.set(ring, { name: clusterName, folder: folderId });
    return folderId;
  } catch (error) {
    if (error instanceof KlosetStoreError && error.code === 'key.wrong-cluster') return undefined;
    throw error;
  }
}
