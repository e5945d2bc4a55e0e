/* Lets another program read one cluster's backups, without a key that opens or signs anything else. */
import { deriveKey, toIdBytes } from '../crypto/object-context.ts';
import { KlosetStoreError } from '../errors.ts';
import {
  type ClusterRef,
  createKeyRing,
  type Delegation,
  type EpochStart,
  type KeyRing,
} from './key-ring.ts';

/**
 * The keys are in Base64. Each is public, or is derived for the one cluster. There is no row id key, because that would
 * decrypt the cluster's stored etcd credentials.
 */
interface DelegatedKeys {
  readonly store: string;
  readonly cluster: ClusterRef;
  readonly epoch: number;
  readonly keyListKey: string;
  readonly epochs: readonly (EpochStart & {
    readonly metadataKey: string;
    readonly maintenancePublicKey: string;
    readonly ownerPublicKey: string;
  })[];
}

/** @throws `key.needs-owner` */
export function deriveDelegatedKeys(ownerRing: KeyRing, name: string): DelegatedKeys {
  const { store, epoch, epochs } = ownerRing;
  const id = ownerRing.getClusterId(name);
  const encode = (key: Uint8Array): string => Buffer.from(key).toString('base64');
  return {
    store,
    cluster: { id, name },
    epoch,
    keyListKey: encode(deriveKey(ownerRing.dataPrivateKey(epoch), 'cluster-key-list', [toIdBytes(id)])),
    epochs: epochs.map((start) => ({
      ...start,
      metadataKey: encode(ownerRing.metadataKey(id, start.epoch)),
      maintenancePublicKey: encode(ownerRing.maintenancePublicKey(start.epoch)),
      ownerPublicKey: encode(ownerRing.ownerPublicKey(start.epoch)!),
    })),
  };
}

/** The ring has the role of a writer, because it can sign nothing. */
export function createDelegatedRing(
  { store, cluster, epoch, epochs, keyListKey }: DelegatedKeys,
  fetchSectionKeys: Delegation['fetchSectionKeys'],
): KeyRing {
  const decode = (key: string): Uint8Array => Buffer.from(key, 'base64');
  const ring = createKeyRing({
    store,
    role: 'writer',
    clusterOnly: cluster,
    currentEpoch: epoch,
    announcingPublicKey: () => decode(epochs.find((each) => each.epoch === epoch)!.ownerPublicKey),
    getClusterId(name) {
      if (name === cluster.name) return cluster.id;
      throw new KlosetStoreError(
        'key.wrong-cluster',
        `Through the API, a command uses only one cluster, so it cannot use ${JSON.stringify(name)} beside ${JSON.stringify(cluster.name)}.`,
        { advice: "Ask the store's owner to run the command with --store and the owner key." },
      );
    },
    epochs: epochs.map((keys) => ({
      epoch: keys.epoch,
      created: keys.created,
      metadataKey: () => decode(keys.metadataKey),
      maintenancePublicKey: () => decode(keys.maintenancePublicKey),
      ownerPublicKey: () => decode(keys.ownerPublicKey),
    })),
  });
  return {
    ...ring,
    epochs: epochs.map(({ epoch, created, copiedUntilMs }) => ({ epoch, created, copiedUntilMs })),
    delegation: { fetchSectionKeys, keyListKey: decode(keyListKey) },
  };
}
