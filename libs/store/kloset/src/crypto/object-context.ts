import { createSecretKey, hkdfSync, type KeyObject } from 'node:crypto';
import { KlosetStoreError } from '../errors.ts';

/**
 * The identity of an encrypted or signed object. It is authenticated but not stored: the reader supplies the
 * context that it expects, and any other object fails. This detects a record that was renamed, swapped, or
 * copied to another cluster or store.
 */
export interface ObjectContext {
  /** Version of the store's format. */
  readonly format: number;
  /** The store's id, 32 hex digits. */
  readonly store: string;
  /** The cluster's id, 32 hex digits. Undefined for a store-wide object. */
  readonly cluster?: string;
  /** Such as `chunk` or `table`. Separately encrypted parts of one object have different kinds. */
  readonly kind: string;
  /** The object's id within its kind. Empty for an object that is named after its digest. */
  readonly id: string;
  /** The key epoch. */
  readonly epoch: number;
}

const HEX_ID = /^[0-9a-f]{32}$/;

/**
 * The bytes that are authenticated for a context: seven length-prefixed fields (see {@link joinLengthPrefixed}).
 *
 * 1. the text `etcd-kloset/v1/context`
 * 2. the format version, 4 bytes, big-endian
 * 3. the store's id, 16 bytes
 * 4. the cluster's id, 16 bytes, or nothing
 * 5. the kind, UTF-8
 * 6. the id, UTF-8
 * 7. the key epoch, 4 bytes, big-endian
 */
export function encodeContext(context: ObjectContext): Uint8Array {
  return joinLengthPrefixed(
    'etcd-kloset/v1/context',
    encodeU32(context.format),
    toIdBytes(context.store),
    context.cluster === undefined ? '' : toIdBytes(context.cluster),
    context.kind,
    context.id,
    encodeU32(context.epoch),
  );
}

/**
 * Converts a store or cluster id to its 16 bytes. An invalid id is a programming error and throws
 * `TypeError`.
 */
export function toIdBytes(id: string): Uint8Array {
  if (!HEX_ID.test(id)) throw new TypeError(`not an id of 32 hex digits: ${JSON.stringify(id)}`);
  return Buffer.from(id, 'hex');
}

/** The error for an object that fails authentication with this key and context. */
export function decryptionError(context: ObjectContext, cause?: unknown): KlosetStoreError {
  const objectDescription = context.id === '' ? `A ${context.kind}` : `The ${context.kind} ${context.id}`;
  const storeOrClusterText =
    context.cluster === undefined ? `store ${context.store}` : `cluster ${context.cluster}`;
  return new KlosetStoreError(
    'seal.does-not-open',
    `${objectDescription} of ${storeOrClusterText}, key epoch ${context.epoch}, cannot be decrypted: it was damaged or altered, it was copied` +
      ' from another name, cluster or store, or the key is wrong.',
    {
      advice:
        'Make sure that the key belongs to this store, and run `etcd-kloset check` to see what else is affected.',
      context: {
        store: context.store,
        cluster: context.cluster,
        kind: context.kind,
        id: context.id,
        epoch: context.epoch,
      },
      cause,
    },
  );
}

/**
 * Joins fields unambiguously: each field is its length (4 bytes, big-endian) followed by its bytes. Strings
 * are UTF-8.
 *
 * Inputs for hashing, key derivation and authentication are built with this function and start with a label
 * for their purpose, so bytes made for one purpose are never valid for another.
 */
export function joinLengthPrefixed(...fields: readonly (string | Uint8Array)[]): Buffer {
  const parts: Uint8Array[] = [];
  for (const field of fields) {
    const bytes = typeof field === 'string' ? Buffer.from(field, 'utf8') : field;
    parts.push(encodeU32(bytes.length), bytes);
  }
  return Buffer.concat(parts);
}

/** A number as 4 bytes, big-endian. */
export function encodeU32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** Length in bytes of every symmetric key in this project. */
export const KEY_BYTES = 32;

const NO_SALT = new Uint8Array(0);

/**
 * Caches imported keys. Thousands of objects share one key, and Node imports a key more slowly than it
 * derives one.
 */
const importedKeys = new WeakMap<Uint8Array, KeyObject>();

/**
 * HKDF-SHA-256 (RFC 5869) of `key`, 32 bytes long.
 *
 * info = length-prefixed fields: the text `etcd-kloset/v1/<purpose>`, then `fields`.
 */
export function deriveKey(
  key: Uint8Array,
  purpose: string,
  fields: readonly (string | Uint8Array)[] = [],
  salt: Uint8Array = NO_SALT,
): Uint8Array {
  const hkdfInfo = joinLengthPrefixed(`etcd-kloset/v1/${purpose}`, ...fields);
  let importedKey = importedKeys.get(key);
  if (importedKey === undefined) importedKeys.set(key, (importedKey = createSecretKey(key)));
  return new Uint8Array(hkdfSync('sha256', importedKey, salt, hkdfInfo, KEY_BYTES));
}
