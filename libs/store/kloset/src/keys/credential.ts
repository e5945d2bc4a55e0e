import { KlosetStoreError } from '../errors.ts';
import { deriveSigningPublicKey } from '../crypto/signature.ts';
import { deriveClusterId, deriveClusterKey, type ClusterKeyPurpose } from './derivations.ts';
import { type ClusterRef, createKeyRing, type KeyRing } from './key-ring.ts';
import { type MasterBundle, createOwnerRing } from './master-bundle.ts';

interface WriterEpoch {
  readonly epoch: number;
  readonly created: string;
  /** X-Wing public key, 1,216 bytes. */
  readonly dataPublicKey: Uint8Array;
  /** The epoch's metadata key (32 bytes), or the derived key in a single-cluster credential. */
  readonly metadataKey: Uint8Array;
  /** The epoch's id key (32 bytes), or the derived key in a single-cluster credential. */
  readonly idKey: Uint8Array;
  /** Ed25519 public key, 32 bytes. */
  readonly keeperPublicKey: Uint8Array;
  /** As {@link KeyRing.ownerPublicKey}. */
  readonly ownerPublicKey?: Uint8Array | undefined;
}

/**
 * A writer key. It can back up, deduplicate and list, in the whole store or in one cluster. It cannot decrypt
 * chunks, forget or prune. It includes the metadata keys of older epochs, because backups read older tables
 * and records.
 */
export interface WriterCredential {
  readonly role: 'writer';
  readonly store: string;
  /** When the credential was issued, RFC 3339. Undefined in credentials from earlier releases. */
  readonly issued?: string | undefined;
  readonly reach:
    { readonly to: 'store'; readonly nameKey: Uint8Array } | ({ readonly to: 'cluster' } & ClusterRef);
  /** As {@link KeyRing.announcingPublicKey}. */
  readonly announcingPublicKey?: Uint8Array | undefined;
  readonly current: number;
  readonly epochs: readonly WriterEpoch[];
}

interface MaintenanceEpoch {
  readonly epoch: number;
  readonly created: string;
  readonly metadataKey: Uint8Array;
  /** Ed25519 private key, 32 bytes. */
  readonly keeperKey: Uint8Array;
  /** As {@link KeyRing.ownerPublicKey}. */
  readonly ownerPublicKey?: Uint8Array | undefined;
}

/**
 * A maintenance key. It can list, forget, prune and write markers. It cannot decrypt or create chunks, or
 * test guesses against row hashes.
 */
export interface MaintenanceCredential {
  readonly role: 'keeper';
  readonly store: string;
  /** As {@link WriterCredential.issued}. */
  readonly issued?: string | undefined;
  readonly nameKey: Uint8Array;
  /** As {@link KeyRing.announcingPublicKey}. */
  readonly announcingPublicKey?: Uint8Array | undefined;
  readonly current: number;
  readonly epochs: readonly MaintenanceEpoch[];
}

export type Credential = WriterCredential | MaintenanceCredential;

/** @param clusterName restricts the credential to this cluster. Default: the whole store */
export function issueWriterCredential(
  bundle: MasterBundle,
  clusterName?: string,
  now: Date = new Date(),
): WriterCredential {
  const { store: storeId, nameKey: clusterNameHmacKey, current: currentEpoch } = bundle;
  const ownerRing = createOwnerRing(bundle);
  const cluster =
    clusterName === undefined ? undefined : { id: ownerRing.getClusterId(clusterName), name: clusterName };
  return {
    role: 'writer',
    store: storeId,
    issued: now.toISOString(),
    reach:
      cluster === undefined ? { to: 'store', nameKey: clusterNameHmacKey } : { to: 'cluster', ...cluster },
    announcingPublicKey: ownerRing.announcingPublicKey(),
    current: currentEpoch,
    epochs: bundle.epochs.map(({ epoch, created, metadataKey, idKey: epochRowHashKey }) => ({
      epoch,
      created,
      dataPublicKey: ownerRing.dataPublicKey(epoch),
      metadataKey: cluster === undefined ? metadataKey : ownerRing.metadataKey(cluster.id, epoch),
      idKey: cluster === undefined ? epochRowHashKey : ownerRing.rowHashKey(cluster.id, epoch),
      keeperPublicKey: ownerRing.maintenancePublicKey(epoch),
      ownerPublicKey: ownerRing.ownerPublicKey(epoch),
    })),
  };
}

export function issueMaintenanceCredential(
  bundle: MasterBundle,
  now: Date = new Date(),
): MaintenanceCredential {
  const { store: storeId, nameKey: clusterNameHmacKey, current: currentEpoch, epochs } = bundle;
  return {
    role: 'keeper',
    store: storeId,
    issued: now.toISOString(),
    nameKey: clusterNameHmacKey,
    announcingPublicKey: createOwnerRing(bundle).announcingPublicKey(),
    current: currentEpoch,
    epochs: epochs.map(({ epoch, created, metadataKey, keeperKey: maintenancePrivateKey }) => ({
      epoch,
      created,
      metadataKey,
      keeperKey: maintenancePrivateKey,
      ownerPublicKey: createOwnerRing(bundle).ownerPublicKey(epoch),
    })),
  };
}

export function createCredentialRing(credential: Credential): KeyRing {
  return credential.role === 'writer' ? createWriterRing(credential) : createMaintenanceRing(credential);
}

function createWriterRing({
  store: storeId,
  reach: clusterScope,
  current: currentEpoch,
  epochs,
  announcingPublicKey,
}: WriterCredential): KeyRing {
  // A single-cluster credential already holds the derived keys, and the key ring rejects all other clusters.
  const keyForCluster = (key: Uint8Array, purpose: ClusterKeyPurpose, cluster: string | undefined) =>
    clusterScope.to === 'cluster' ? key : deriveClusterKey(key, purpose, storeId, cluster);
  return createKeyRing({
    store: storeId,
    role: 'writer',
    currentEpoch,
    announcingPublicKey: () => announcingPublicKey,
    clusterOnly: clusterScope.to === 'cluster' ? { id: clusterScope.id, name: clusterScope.name } : undefined,
    getClusterId: (name) =>
      clusterScope.to === 'cluster'
        ? getClusterIdOrRejectOtherName(clusterScope, name)
        : deriveClusterId(clusterScope.nameKey, storeId, name),
    epochs: epochs.map((keys) => ({
      epoch: keys.epoch,
      created: keys.created,
      metadataKey: (cluster) => keyForCluster(keys.metadataKey, 'cluster-metadata-key', cluster),
      rowHashKey: (cluster) => keyForCluster(keys.idKey, 'cluster-row-id-key', cluster),
      dataPublicKey: () => keys.dataPublicKey,
      maintenancePublicKey: () => keys.keeperPublicKey,
      ownerPublicKey: () => keys.ownerPublicKey,
    })),
  });
}

function createMaintenanceRing({
  store: storeId,
  nameKey: clusterNameHmacKey,
  current: currentEpoch,
  epochs,
  announcingPublicKey,
}: MaintenanceCredential): KeyRing {
  return createKeyRing({
    store: storeId,
    role: 'keeper',
    currentEpoch,
    announcingPublicKey: () => announcingPublicKey,
    getClusterId: (name) => deriveClusterId(clusterNameHmacKey, storeId, name),
    epochs: epochs.map((keys) => ({
      epoch: keys.epoch,
      created: keys.created,
      metadataKey: (cluster) => deriveClusterKey(keys.metadataKey, 'cluster-metadata-key', storeId, cluster),
      maintenancePrivateKey: () => keys.keeperKey,
      maintenancePublicKey: () => deriveSigningPublicKey(keys.keeperKey),
      ownerPublicKey: () => keys.ownerPublicKey,
    })),
  });
}

function getClusterIdOrRejectOtherName(cluster: ClusterRef, name: string): string {
  if (name === cluster.name) return cluster.id;
  throw new KlosetStoreError(
    'key.wrong-cluster',
    `This writer key is valid only for the cluster ${JSON.stringify(cluster.name)}, not for ${JSON.stringify(name)}.`,
    {
      advice:
        "Ask the store's owner for a writer key of that cluster: `etcd-kloset keys writer --cluster NAME`.",
    },
  );
}
