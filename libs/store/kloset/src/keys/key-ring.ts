import { createHmac, hkdfSync, timingSafeEqual } from 'node:crypto';
import { KlosetStoreError } from '../errors.ts';

export type KeyRole = 'owner' | 'writer' | 'keeper';

/** A cluster's folder id and name. */
export interface ClusterRef {
  /** 32 hex digits. */
  readonly id: string;
  readonly name: string;
}

/**
 * The keys of one role: owner, writer or maintenance (`keeper`). Asking for a key that the role lacks throws
 * an error that names the required role. Each key is returned as the same array every time, so that parsed
 * keys can be cached by identity.
 *
 * `cluster` is a cluster id, or undefined for store-wide objects. Methods that take an epoch throw
 * `key.epoch` if the ring does not have it.
 */
export interface KeyRing {
  /** The store's id, 32 hex digits. */
  readonly store: string;
  readonly role: KeyRole;
  /** The only cluster that this key ring can access. Undefined if it covers the whole store. */
  readonly clusterOnly: ClusterRef | undefined;
  /** The current epoch: new objects are written in it. */
  readonly epoch: number;
  /** All epochs whose objects can be opened, ascending, and when each began (RFC 3339). */
  readonly epochs: readonly EpochStart[];
  /** The owner has agreed to read the snapshots and changes that were written with retired keys. */
  readonly allowsRetiredKeys?: boolean | undefined;
  /** Set if the ring can decrypt its cluster's chunks without the private data keys. See `createDelegatedRing`. */
  readonly delegation?: Delegation | undefined;

  /**
   * Returns the id of a cluster's folder.
   * @throws `key.wrong-cluster` for a cluster other than `clusterOnly`
   */
  getClusterId(name: string): string;
  /** Returns the metadata key (32 bytes) for `encryptMetadata`. Every role has it. @throws `key.wrong-cluster` */
  metadataKey(cluster: string | undefined, epoch: number): Uint8Array;
  /** Returns the id key (32 bytes) for `createRowHasher`. @throws `key.needs-writer`, `key.wrong-cluster` */
  rowHashKey(cluster: string | undefined, epoch: number): Uint8Array;
  /** Returns the epoch's public data key (1,216 bytes) for encrypting data. @throws `key.needs-writer` */
  dataPublicKey(epoch: number): Uint8Array;
  /** Returns the epoch's private data key (32 bytes) for decrypting data. @throws `key.needs-owner` */
  dataPrivateKey(epoch: number): Uint8Array;
  /** Returns the epoch's private maintenance key (32 bytes) for `signInContext`. @throws `key.needs-keeper` */
  maintenancePrivateKey(epoch: number): Uint8Array;
  /** Returns the epoch's public maintenance key (32 bytes) for `verifySignature`. Every role has it. */
  maintenancePublicKey(epoch: number): Uint8Array;
  /**
   * 32 bytes, for verifying that an owner of the current epoch announced the next one. Undefined in
   * credentials from earlier releases.
   */
  announcingPublicKey(): Uint8Array | undefined;
  /** Returns the key with which the epoch's owners sign journal entries. @throws `key.needs-owner` */
  ownerPrivateKey(epoch: number): Uint8Array;
  /** Returns the public key of `ownerPrivateKey`. Credentials from earlier releases may lack it. */
  ownerPublicKey(epoch: number): Uint8Array | undefined;
}

/** What the holder of an owner key grants in place of the private data keys. */
export interface Delegation {
  /** Asks the owner for the result of `deriveChunkSectionKeys`. */
  readonly fetchSectionKeys: (epoch: number, encapsulatedKey: Uint8Array) => Promise<readonly Uint8Array[]>;
  /** Encrypts the cluster's key lists in the local cache. */
  readonly keyListKey: Uint8Array;
}

export function canDecryptChunks({ role, delegation }: KeyRing): boolean {
  return role === 'owner' || delegation !== undefined;
}

/** @throws `key.needs-owner` */
export function requireChunkDecryption(ring: KeyRing): void {
  if (!canDecryptChunks(ring)) throw needsOwnerError(ring.role);
}

export interface EpochStart {
  readonly epoch: number;
  readonly created: string;
  /** Set in a copy of the store: the objects that arrived up to this time may have come with that copy. See `withCopyTimes`. */
  readonly copiedUntilMs?: number | undefined;
}

/** A role's keys for one epoch. Keys that the role lacks are absent. */
interface HeldEpoch {
  readonly epoch: number;
  readonly created: string;
  readonly metadataKey: (cluster: string | undefined) => Uint8Array;
  readonly rowHashKey?: (cluster: string | undefined) => Uint8Array;
  readonly dataPublicKey?: () => Uint8Array;
  readonly dataPrivateKey?: () => Uint8Array;
  readonly maintenancePrivateKey?: () => Uint8Array;
  readonly maintenancePublicKey: () => Uint8Array;
  readonly ownerPrivateKey?: () => Uint8Array;
  readonly ownerPublicKey: () => Uint8Array | undefined;
}

interface HeldKeys {
  readonly store: string;
  readonly role: KeyRole;
  readonly clusterOnly?: ClusterRef;
  readonly currentEpoch: number;
  readonly epochs: readonly HeldEpoch[];
  readonly announcingPublicKey: () => Uint8Array | undefined;
  readonly getClusterId: (name: string) => string;
}

/** Builds a key ring that derives each key once and caches it. */
export function createKeyRing(keys: HeldKeys): KeyRing {
  const keysByEpoch = new Map(keys.epochs.map((epoch) => [epoch.epoch, epoch]));
  const derivedKeyCache = new Map<string, Uint8Array>();

  const requireEpochKeys = (epoch: number): HeldEpoch =>
    keysByEpoch.get(epoch) ?? throwError(unknownEpochError(keys, epoch));
  const memoize = (name: string, make: () => Uint8Array): Uint8Array => {
    let key = derivedKeyCache.get(name);
    if (key === undefined) derivedKeyCache.set(name, (key = make()));
    return key;
  };
  const requireClusterAccess = (cluster: string | undefined): void => {
    if (keys.clusterOnly !== undefined && cluster !== keys.clusterOnly.id)
      throw wrongClusterError(keys, cluster);
  };

  return {
    store: keys.store,
    role: keys.role,
    clusterOnly: keys.clusterOnly,
    epoch: keys.currentEpoch,
    epochs: keys.epochs.map(({ epoch, created }) => ({ epoch, created })),
    getClusterId: keys.getClusterId,
    metadataKey(cluster, epoch) {
      requireClusterAccess(cluster);
      const { metadataKey: deriveMetadataKey } = requireEpochKeys(epoch);
      return memoize(`metadata ${epoch} ${cluster ?? ''}`, () => deriveMetadataKey(cluster));
    },
    rowHashKey(cluster, epoch) {
      requireClusterAccess(cluster);
      const deriveRowHashKey = requireEpochKeys(epoch).rowHashKey ?? throwError(needsWriterError(keys));
      return memoize(`id ${epoch} ${cluster ?? ''}`, () => deriveRowHashKey(cluster));
    },
    dataPublicKey: (epoch) =>
      memoize(`public ${epoch}`, requireEpochKeys(epoch).dataPublicKey ?? throwError(needsWriterError(keys))),
    dataPrivateKey: (epoch) =>
      memoize(
        `private ${epoch}`,
        requireEpochKeys(epoch).dataPrivateKey ?? throwError(needsOwnerError(keys.role)),
      ),
    maintenancePrivateKey: (epoch) =>
      memoize(
        `maintenance ${epoch}`,
        requireEpochKeys(epoch).maintenancePrivateKey ?? throwError(needsMaintenanceKeyError(keys)),
      ),
    maintenancePublicKey: (epoch) =>
      memoize(`maintenance public ${epoch}`, requireEpochKeys(epoch).maintenancePublicKey),
    announcingPublicKey: keys.announcingPublicKey,
    ownerPrivateKey: (epoch) =>
      (requireEpochKeys(epoch).ownerPrivateKey ?? throwError(needsOwnerError(keys.role)))(),
    ownerPublicKey: (epoch) =>
      epoch === keys.currentEpoch ? keys.announcingPublicKey() : requireEpochKeys(epoch).ownerPublicKey(),
  };
}

function throwError(error: KlosetStoreError): never {
  throw error;
}

/** @param role the role of the given key, or undefined if no key was given */
export function needsOwnerError(role?: KeyRole): KlosetStoreError {
  const givenKeyPhrase =
    role === undefined
      ? 'No key was given'
      : `A ${describeRole(role)} key was given, which cannot decrypt backups`;
  return new KlosetStoreError('key.needs-owner', `${givenKeyPhrase}: this needs the owner's key.`, {
    advice: "Give the owner's key with --key-file or --passphrase-file.",
  });
}

function needsWriterError({ role }: HeldKeys): KlosetStoreError {
  return new KlosetStoreError(
    'key.needs-writer',
    `A ${describeRole(role)} key was given, which cannot back up.`,
    {
      advice: 'Give a writer key or an owner key with --key-file, or use --passphrase-file.',
    },
  );
}

function needsMaintenanceKeyError({ role }: HeldKeys): KlosetStoreError {
  return new KlosetStoreError(
    'key.needs-keeper',
    `A ${describeRole(role)} key was given, which cannot forget or prune.`,
    {
      advice: 'Give a maintenance key or an owner key with --key-file, or use --passphrase-file.',
    },
  );
}

function wrongClusterError(
  { clusterOnly: onlyAllowedCluster, role }: HeldKeys,
  clusterId: string | undefined,
): KlosetStoreError {
  return new KlosetStoreError(
    'key.wrong-cluster',
    `This ${describeRole(role)} key is valid only for the cluster ${JSON.stringify(onlyAllowedCluster?.name)}, not for ` +
      (clusterId === undefined ? 'the store as a whole.' : `the one with the id ${clusterId}.`),
    { advice: `Ask the store's owner for a ${describeRole(role)} key of that cluster.` },
  );
}

function unknownEpochError({ role, currentEpoch }: HeldKeys, epoch: number): KlosetStoreError {
  return new KlosetStoreError(
    'key.epoch',
    epoch > currentEpoch
      ? `This object needs key epoch ${epoch}, but the given ${describeRole(role)} key is from epoch ${currentEpoch}: the keys were rotated since.`
      : `This object needs key epoch ${epoch}, which the given ${describeRole(role)} key does not include.`,
    {
      advice: "Ask the store's owner for a new key.",
      context: { epoch, current: currentEpoch, needsNewerKey: epoch > currentEpoch },
    },
  );
}

const KEY_BYTES = 32;

/** Selects a MAC key. A MAC made for one purpose is invalid for any other. */
interface MacKey {
  readonly ring: KeyRing;
  /** The cluster id, or undefined for a store-wide MAC. */
  readonly cluster: string | undefined;
  readonly epoch: number;
  readonly purpose: string;
}

/**
 * Computes a MAC that proves that a holder of a store key wrote `messageParts`. Use it for data in shared places
 * such as Redis.
 *
 * @returns 43 base64url characters
 * @throws KlosetStoreError `key.epoch`, `key.wrong-cluster`
 */
export function computeMac(
  { ring, cluster, epoch, purpose }: MacKey,
  messageParts: readonly unknown[],
): string {
  const hmacKey = hkdfSync('sha256', ring.metadataKey(cluster, epoch), '', purpose, KEY_BYTES);
  return createHmac('sha256', Buffer.from(hmacKey))
    .update(JSON.stringify([ring.store, ...messageParts]))
    .digest('base64url');
}

/** Compares two MACs in constant time. */
export function isSameMac(givenMac: string, expected: string): boolean {
  const [givenBytes, expectedBytes] = [Buffer.from(givenMac), Buffer.from(expected)];
  return givenBytes.length === expectedBytes.length && timingSafeEqual(givenBytes, expectedBytes);
}

/** The name of a role in messages. `keeper` remains the stored value and the command name. */
export function describeRole(role: KeyRole): string {
  return role === 'keeper' ? 'maintenance' : role;
}
