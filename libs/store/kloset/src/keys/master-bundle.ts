import { randomBytes } from 'node:crypto';
import { KlosetStoreError } from '../errors.ts';
import { KEY_BYTES } from '../crypto/object-context.ts';
import { generateXWingSeed, X_WING, deriveXWingPublicKey } from '../crypto/x-wing.ts';
import {
  deriveAnnouncementSigningKey,
  deriveClusterId,
  deriveClusterKey,
  deriveStoreId,
} from './derivations.ts';
import { type Fields, parseJsonToFieldReader, unreadableKeyError } from './json-fields.ts';
import { deriveSigningPublicKey } from '../crypto/signature.ts';
import { createKeyRing, type KeyRing } from './key-ring.ts';

/** The master keys of one epoch. */
interface MasterEpoch {
  /** Counts from 1. */
  readonly epoch: number;
  /** When the epoch began, RFC 3339 in UTC. */
  readonly created: string;
  /** X-Wing seed (32 bytes). It decrypts chunks, and its public key encrypts them. */
  readonly dataPrivateKey: Uint8Array;
  /** 32 bytes, from which each cluster's metadata key is derived. */
  readonly metadataKey: Uint8Array;
  /** 32 bytes, from which each cluster's row hash key is derived. */
  readonly idKey: Uint8Array;
  /** The maintenance key: an Ed25519 private key (32 bytes) that signs markers and deletion lists. */
  readonly keeperKey: Uint8Array;
}

/**
 * All secrets of a store, which is the content of a key file. A rotation adds an epoch and keeps the older
 * ones, so that older objects stay readable.
 */
export interface MasterBundle {
  /** The store's id, 32 hex digits, derived from `storeSecret`. */
  readonly store: string;
  readonly storeSecret: Uint8Array;
  /** 32 bytes, from which cluster folder ids are derived. It is the same in all epochs. */
  readonly nameKey: Uint8Array;
  /** The epoch in which new objects are written: the highest. */
  readonly current: number;
  /** In ascending order. */
  readonly epochs: readonly MasterEpoch[];
}

const FORMAT = 1;

/** Identifies the content for a user who decrypts a key file with the `age` command. */
const BUNDLE_TYPE = 'etcd-kloset master keys';

/** Fresh secrets for a new store. */
export function createMasterBundle(now: Date = new Date()): MasterBundle {
  const storeSecret = generateRandomKey();
  return {
    store: deriveStoreId(storeSecret),
    storeSecret,
    nameKey: generateRandomKey(),
    current: 1,
    epochs: [generateEpochKeys(1, now)],
  };
}

/** Returns a bundle with one more epoch, which becomes the current one. */
export function addEpoch(bundle: MasterBundle, now: Date = new Date()): MasterBundle {
  const nextEpochKeys = generateEpochKeys(bundle.current + 1, now);
  // An earlier rotation with an overlap period may have a start time in the future. Move that time to now, so that no
  // epoch begins after its successor.
  const earlierEpochs = bundle.epochs.map((each) =>
    Date.parse(each.created) > +now ? { ...each, created: nextEpochKeys.created } : each,
  );
  return { ...bundle, current: nextEpochKeys.epoch, epochs: [...earlierEpochs, nextEpochKeys] };
}

/** The key ring of the owner, which can do everything. */
export function createOwnerRing({
  store,
  storeSecret,
  nameKey: clusterNameHmacKey,
  current: currentEpoch,
  epochs,
}: MasterBundle): KeyRing {
  return createKeyRing({
    store,
    role: 'owner',
    currentEpoch,
    announcingPublicKey: () =>
      deriveSigningPublicKey(deriveAnnouncementSigningKey(storeSecret, epochs.at(-1)!.dataPrivateKey)),
    getClusterId: (name) => deriveClusterId(clusterNameHmacKey, store, name),
    epochs: epochs.map((keys) => ({
      epoch: keys.epoch,
      created: keys.created,
      metadataKey: (cluster) => deriveClusterKey(keys.metadataKey, 'cluster-metadata-key', store, cluster),
      rowHashKey: (cluster) => deriveClusterKey(keys.idKey, 'cluster-row-id-key', store, cluster),
      dataPublicKey: () => deriveXWingPublicKey(keys.dataPrivateKey),
      dataPrivateKey: () => keys.dataPrivateKey,
      ownerPrivateKey: () => deriveAnnouncementSigningKey(storeSecret, keys.dataPrivateKey),
      ownerPublicKey: () =>
        deriveSigningPublicKey(deriveAnnouncementSigningKey(storeSecret, keys.dataPrivateKey)),
      maintenancePrivateKey: () => keys.keeperKey,
      maintenancePublicKey: () => deriveSigningPublicKey(keys.keeperKey),
    })),
  });
}

/** JSON; keys are base64url without padding. */
export function encodeMasterBundle(bundle: MasterBundle): Uint8Array {
  const document = {
    what: BUNDLE_TYPE,
    format: FORMAT,
    store: bundle.store,
    storeSecret: toBase64url(bundle.storeSecret),
    nameKey: toBase64url(bundle.nameKey),
    current: bundle.current,
    epochs: bundle.epochs.map((epoch) => ({
      epoch: epoch.epoch,
      created: epoch.created,
      dataPrivateKey: toBase64url(epoch.dataPrivateKey),
      metadataKey: toBase64url(epoch.metadataKey),
      idKey: toBase64url(epoch.idKey),
      keeperKey: toBase64url(epoch.keeperKey),
    })),
  };
  return Buffer.from(`${JSON.stringify(document)}\n`, 'utf8');
}

/**
 * @param name the key file's name, for error messages
 * @throws `key.unreadable`, `key.wrong-kind`, `key.newer-format`
 */
export function parseMasterBundle(json: Uint8Array, name: string): MasterBundle {
  const labelForErrors = `The content of the key file ${name}`;
  const fieldReader = parseJsonToFieldReader(json, labelForErrors);
  if (!fieldReader.has('what') || fieldReader.readString('what') !== BUNDLE_TYPE) {
    throw new KlosetStoreError(
      'key.wrong-kind',
      `The key file ${name} was decrypted, but it contains no master keys.`,
      {
        advice: 'It was not made by etcd-kloset: use another key file.',
      },
    );
  }
  requireSupportedKeyFormat(fieldReader.readPositiveInteger('format'), `The key file ${name}`);
  const bundle = {
    store: fieldReader.readHexId('store'),
    storeSecret: fieldReader.readBytes('storeSecret', KEY_BYTES),
    nameKey: fieldReader.readBytes('nameKey', KEY_BYTES),
    current: fieldReader.readPositiveInteger('current'),
    epochs: fieldReader.readObjectList('epochs').map(parseEpochKeys),
  };
  requireEpochsInOrder(bundle, labelForErrors);
  if (deriveStoreId(bundle.storeSecret) !== bundle.store) {
    throw new KlosetStoreError(
      'key.wrong-store',
      `The key file ${name} claims to belong to store ${bundle.store}, but its secrets do not match that store.`,
      {
        advice: 'The file was not written by an owner of this store. Find out who can write to the store.',
      },
    );
  }
  return bundle;
}

function parseEpochKeys(fieldReader: Fields): MasterEpoch {
  return {
    epoch: fieldReader.readPositiveInteger('epoch'),
    created: fieldReader.readString('created'),
    dataPrivateKey: fieldReader.readBytes('dataPrivateKey', X_WING.privateKeyBytes),
    metadataKey: fieldReader.readBytes('metadataKey', KEY_BYTES),
    idKey: fieldReader.readBytes('idKey', KEY_BYTES),
    keeperKey: fieldReader.readBytes('keeperKey', KEY_BYTES),
  };
}

/** @throws `key.newer-format` */
export function requireSupportedKeyFormat(format: number, labelForErrors: string): void {
  if (format <= FORMAT) return;
  throw new KlosetStoreError(
    'key.newer-format',
    `${labelForErrors} has format ${format}, but this version supports only format ${FORMAT}.`,
    {
      advice: 'Use a newer etcd-kloset.',
    },
  );
}

/** Verifies that the epochs ascend and that the last one is the current one. */
export function requireEpochsInOrder(
  keys: { current: number; epochs: readonly { epoch: number }[] },
  labelForErrors: string,
): void {
  const isAscending = keys.epochs.every(
    ({ epoch }, index) => index === 0 || epoch > keys.epochs[index - 1]!.epoch,
  );
  if (!isAscending || keys.epochs.at(-1)?.epoch !== keys.current) {
    throw unreadableKeyError(
      labelForErrors,
      'its epochs are out of order, or the current one is not the last',
    );
  }
}

export function toBase64url(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64url');
}

function generateEpochKeys(epoch: number, now: Date): MasterEpoch {
  return {
    epoch,
    created: now.toISOString(),
    dataPrivateKey: generateXWingSeed(),
    metadataKey: generateRandomKey(),
    idKey: generateRandomKey(),
    keeperKey: generateRandomKey(),
  };
}

function generateRandomKey(): Uint8Array {
  return new Uint8Array(randomBytes(KEY_BYTES));
}
