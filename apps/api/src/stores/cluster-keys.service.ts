import { suggestCommand } from '@etcd-kloset/errors';
import {
  encodeCredential,
  limitCredentialToCluster,
  listClusterIds,
  listClusterPrefixes,
  readCredentialFile,
} from '@etcd-kloset/kloset';
import { backsItselfUp, BOOT, type Boot, PlatformError } from '@etcd-kloset/platform';
import { describeStore, nameCredentialsFile } from '@etcd-kloset/restore';
import { withExplicitEndpoint } from '@etcd-kloset/storage';
import { Inject, Injectable } from '@nestjs/common';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type ClusterKeyView } from '../contract/routes/stores.ts';
import { noteAccess, noteUsedBackup } from '../request-access.ts';
import { ReadingsService } from '../store-index/readings.service.ts';

const KEY_FILE = 'writer.key';

/** Derives a cluster's writer key from that of the services, so that adding the cluster or renewing its key needs no owner key. */
@Injectable()
export class ClusterKeysService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;

  @Inject(ReadingsService) private readonly readings!: ReadingsService;

  async create(storeName: string, cluster: string): Promise<ClusterKeyView> {
    const { config, store, ring } = await this.boot.stores.open(storeName, 'backup');
    if (config.writerKeyFile === undefined) {
      throw new PlatformError('store.no-key', `The store ${storeName} is configured without a writer key.`, {
        advice: `Make one with \`etcd-kloset keys writer\`, and name it in stores.${storeName}.writerKeyFile.`,
      });
    }
    const clusterId = ring.getClusterId(cluster);
    const existing = await this.clusterAccess.find(cluster);
    // The key of an existing cluster could forge its backups and decrypt its stored credentials. It is issued only to replace an old one.
    const isRenewal =
      existing !== undefined &&
      backsItselfUp(existing) &&
      this.readings.get({ name: cluster, store: storeName }).reading?.stored.oldKeyRetiresAt !== undefined;
    if (!isRenewal && (existing !== undefined || (await listClusterIds(store)).includes(clusterId))) {
      throw new PlatformError('cluster.exists', `There is a cluster ${JSON.stringify(cluster)} already.`, {
        advice:
          "Choose another name, or ask the store's owner for a key: `etcd-kloset keys writer --cluster NAME`.",
      });
    }
    const { credential } = await readCredentialFile(config.writerKeyFile);
    const description = await describeStore(store);
    const address = await withExplicitEndpoint(description.address!);
    const policy = description.kind === 's3' ? await formatHostPolicy(address, clusterId) : undefined;
    noteUsedBackup({ cluster, store: storeName });
    if (isRenewal) noteAccess({ details: { keys: 'renewed the writer key' } });
    return {
      key: encodeCredential({
        ...limitCredentialToCluster(credential, cluster),
        issued: new Date().toISOString(),
      }),
      keyFile: KEY_FILE,
      command: suggestCommand('setup', [], {
        // A folder is reached only by the host that runs the command.
        ssh: description.kind === 'local' ? undefined : 'HOST1,HOST2,HOST3',
        store: address,
        storeId: store.id,
        cluster,
        keyFile: KEY_FILE,
        hostCredentials: isRenewal ? undefined : nameCredentialsFile(description.kind),
      }),
      policy: isRenewal ? undefined : policy,
    };
  }
}

async function formatHostPolicy(address: string, clusterId: string): Promise<string> {
  // The AWS SDK is loaded only by an installation that uses S3.
  const { buildS3Policy } = await import('@etcd-kloset/storage/s3-access');
  return JSON.stringify(
    buildS3Policy(address, { locks: true, deletes: false, scope: listClusterPrefixes(clusterId) }),
    undefined,
    2,
  );
}
