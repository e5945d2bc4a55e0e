import { createHash, createHmac } from 'node:crypto';
import { KlosetStoreError } from '../errors.ts';
import { deriveKey, toIdBytes, joinLengthPrefixed } from '../crypto/object-context.ts';

const ID_BYTES = 16;

export type ClusterKeyPurpose = 'cluster-metadata-key' | 'cluster-row-id-key';

/**
 * Derives the store id (32 hex digits): the first 16 bytes of SHA-256 over the length-prefixed fields
 * `etcd-kloset/v1/store-id` and `storeSecret`.
 *
 * Recipients are public, so anyone can encrypt a key file for an owner. But the store secret exists only
 * inside key files, so only a past or present owner can make master keys that match the store id. A reader
 * who knows the id therefore cannot be tricked into using an attacker's keys.
 */
export function deriveStoreId(storeSecret: Uint8Array): string {
  return createHash('sha256')
    .update(joinLengthPrefixed('etcd-kloset/v1/store-id', storeSecret))
    .digest()
    .subarray(0, ID_BYTES)
    .toString('hex');
}

/**
 * Derives a cluster's folder id (32 hex digits): the first 16 bytes of HMAC-SHA-256 with `nameKey` over the
 * length-prefixed fields `etcd-kloset/v1/cluster-id`, the store id (16 bytes) and the cluster name (UTF-8).
 *
 * `nameKey` is never rotated, because that would move each cluster to a new folder without its history. A
 * stolen name key only lets an attacker test whether a folder belongs to a guessed name.
 */
export function deriveClusterId(nameKey: Uint8Array, store: string, name: string): string {
  if (name === '' || !name.isWellFormed()) {
    throw new KlosetStoreError(
      'key.wrong-cluster',
      'A cluster name must be valid Unicode and must not be empty.',
      {
        advice: 'Give the cluster another name.',
      },
    );
  }
  return createHmac('sha256', nameKey)
    .update(joinLengthPrefixed('etcd-kloset/v1/cluster-id', toIdBytes(store), name))
    .digest()
    .subarray(0, ID_BYTES)
    .toString('hex');
}

/**
 * Derives one cluster's key from an epoch's metadata key or id key. The fields are the store id (16 bytes)
 * and the cluster id (16 bytes, or empty for store-wide objects). The epoch's key is never used directly, and
 * one cluster's key does not reveal another's.
 */
export function deriveClusterKey(
  epochKey: Uint8Array,
  purpose: ClusterKeyPurpose,
  store: string,
  cluster: string | undefined,
): Uint8Array {
  return deriveKey(epochKey, purpose, [toIdBytes(store), cluster === undefined ? '' : toIdBytes(cluster)]);
}

/**
 * Derives the passphrase of the next epoch's key file from the store secret and the current data key. Every
 * owner of the current epoch can compute it without taking part in the rotation. Credentials and previously
 * revoked owners cannot.
 */
export function deriveNextEpochPassphrase(storeSecret: Uint8Array, dataPrivateKey: Uint8Array): string {
  return Buffer.from(deriveKey(storeSecret, 'next-epoch', [], dataPrivateKey)).toString('base64url');
}

/**
 * Derives the Ed25519 key with which an epoch's owners announce the next epoch. No credential contains its
 * inputs, so a stolen credential cannot end an epoch.
 */
export function deriveAnnouncementSigningKey(
  storeSecret: Uint8Array,
  dataPrivateKey: Uint8Array,
): Uint8Array {
  return deriveKey(storeSecret, 'announcing-key', [], dataPrivateKey);
}
