import { KlosetStoreError } from '../errors.ts';
import { deriveSigningPublicKey } from '../crypto/signature.ts';
import { deriveClusterId, deriveClusterKey, type ClusterKeyPurpose } from './derivations.ts';
import { describeRole, type ClusterRef, createKeyRing, type KeyRing } from './key-ring.ts';
import { type MasterBundle, createOwnerRing } from './master-bundle.ts';

export type CredentialScope =
  { readonly to: 'store'; readonly nameKey: Uint8Array } | ({ readonly to: 'cluster' } & ClusterRef);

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
  readonly reach: CredentialScope;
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
 *
 * A key for one cluster has only that cluster's metadata key, without which it cannot read another cluster's records or
 * write its decisions. The signing key is the store's, so that every key that was issued earlier can verify its objects.
 */
export interface MaintenanceCredential {
  readonly role: 'keeper';
  readonly store: string;
  /** As {@link WriterCredential.issued}. */
  readonly issued?: string | undefined;
  readonly reach: CredentialScope;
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
  const ownerRing = createOwnerRing(bundle);
  const credential: WriterCredential = {
    role: 'writer',
    store: bundle.store,
    issued: now.toISOString(),
    reach: { to: 'store', nameKey: bundle.nameKey },
    announcingPublicKey: ownerRing.announcingPublicKey(),
    current: bundle.current,
    epochs: bundle.epochs.map(({ epoch, created, metadataKey, idKey }) => ({
      epoch,
      created,
      dataPublicKey: ownerRing.dataPublicKey(epoch),
      metadataKey,
      idKey,
      keeperPublicKey: ownerRing.maintenancePublicKey(epoch),
      ownerPublicKey: ownerRing.ownerPublicKey(epoch),
    })),
  };
  return limitCredentialToCluster(credential, clusterName);
}

export function issueMaintenanceCredential(
  bundle: MasterBundle,
  now: Date = new Date(),
): MaintenanceCredential {
  const ownerRing = createOwnerRing(bundle);
  return {
    role: 'keeper',
    store: bundle.store,
    issued: now.toISOString(),
    reach: { to: 'store', nameKey: bundle.nameKey },
    announcingPublicKey: ownerRing.announcingPublicKey(),
    current: bundle.current,
    epochs: bundle.epochs.map(({ epoch, created, metadataKey, keeperKey }) => ({
      epoch,
      created,
      metadataKey,
      keeperKey,
      ownerPublicKey: ownerRing.ownerPublicKey(epoch),
    })),
  };
}

/**
 * Derives the key of one cluster from a key of the same role. This needs no owner key.
 *
 * @param name undefined returns the credential as it is
 * @throws `key.wrong-cluster` if the credential is for another cluster
 */
export function limitCredentialToCluster<Kind extends Credential>(
  credential: Kind,
  name: string | undefined,
): Kind {
  if (name === undefined) return credential;
  const ring = createCredentialRing(credential);
  const id = ring.getClusterId(name);
  return {
    ...credential,
    reach: { to: 'cluster', id, name },
    epochs: credential.epochs.map((keys) => ({
      ...keys,
      metadataKey: ring.metadataKey(id, keys.epoch),
      ...('idKey' in keys && { idKey: ring.rowHashKey(id, keys.epoch) }),
    })),
  };
}

export function createCredentialRing({
  role,
  store,
  reach,
  current,
  epochs,
  announcingPublicKey,
}: Credential): KeyRing {
  // A single-cluster credential already holds the derived keys, and the key ring rejects all other clusters.
  const keyForCluster = (key: Uint8Array, purpose: ClusterKeyPurpose) => (cluster: string | undefined) =>
    reach.to === 'cluster' ? key : deriveClusterKey(key, purpose, store, cluster);
  return createKeyRing({
    store,
    role,
    currentEpoch: current,
    announcingPublicKey: () => announcingPublicKey,
    clusterOnly: reach.to === 'cluster' ? { id: reach.id, name: reach.name } : undefined,
    getClusterId: (name) =>
      reach.to === 'cluster'
        ? getClusterIdOrRejectOtherName(role, reach, name)
        : deriveClusterId(reach.nameKey, store, name),
    epochs: epochs.map((keys) => ({
      epoch: keys.epoch,
      created: keys.created,
      metadataKey: keyForCluster(keys.metadataKey, 'cluster-metadata-key'),
      ownerPublicKey: () => keys.ownerPublicKey,
      ...('idKey' in keys
        ? {
            rowHashKey: keyForCluster(keys.idKey, 'cluster-row-id-key'),
            dataPublicKey: () => keys.dataPublicKey,
            maintenancePublicKey: () => keys.keeperPublicKey,
          }
        : {
            maintenancePrivateKey: () => keys.keeperKey,
            maintenancePublicKey: () => deriveSigningPublicKey(keys.keeperKey),
          }),
    })),
  });
}

function getClusterIdOrRejectOtherName(role: Credential['role'], cluster: ClusterRef, name: string): string {
  if (name === cluster.name) return cluster.id;
  throw new KlosetStoreError(
    'key.wrong-cluster',
    `This ${describeRole(role)} key is valid only for the cluster ${JSON.stringify(cluster.name)}, not for ${JSON.stringify(name)}.`,
    {
      advice: `Ask the store's owner for a ${describeRole(role)} key of that cluster: \`etcd-kloset keys ${describeRole(role)} --cluster NAME\`.`,
    },
  );
}
