import { suggestCommand } from '@etcd-kloset/errors';
import {
  encodeCredential,
  limitCredentialToCluster,
  listClusterIds,
  listClusterPrefixes,
  readCredentialFile,
} from '@etcd-kloset/kloset';
import { BOOT, type Boot, PlatformError, type Principal } from '@etcd-kloset/platform';
import { describeStore } from '@etcd-kloset/restore';
import { withExplicitEndpoint } from '@etcd-kloset/storage';
import { Inject, Injectable } from '@nestjs/common';
import { AccessLogService } from '../audit/access-log.service.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type ClusterKeyView } from '../contract/routes/stores.ts';

const KEY_FILE = 'writer.key';

/** Derives a new cluster's writer key from that of the services, so that adding the cluster needs no owner key. */
@Injectable()
export class ClusterKeysService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(AccessLogService) private readonly accessLog!: AccessLogService;

  async create(caller: Principal, storeName: string, cluster: string): Promise<ClusterKeyView> {
    const { config, store, ring } = await this.boot.stores.open(storeName, 'backup');
    if (config.writerKeyFile === undefined) {
      throw new PlatformError('store.no-key', `The store ${storeName} is configured without a writer key.`, {
        advice: `Make one with \`etcd-kloset keys writer\`, and name it in stores.${storeName}.writerKeyFile.`,
      });
    }
    const clusterId = ring.getClusterId(cluster);
    // The key of an existing cluster could forge its backups and decrypt its stored credentials.
    if (
      (await this.clusterAccess.find(cluster)) !== undefined ||
      (await listClusterIds(store)).includes(clusterId)
    ) {
      throw new PlatformError('cluster.exists', `There is a cluster ${JSON.stringify(cluster)} already.`, {
        advice:
          "Choose another name, or ask the store's owner for a key: `etcd-kloset keys writer --cluster NAME`.",
      });
    }
    const { credential } = await readCredentialFile(config.writerKeyFile);
    const description = await describeStore(store);
    const address = await withExplicitEndpoint(description.address!);
    const policy = description.kind === 's3' ? await formatHostPolicy(address, clusterId) : undefined;
    await this.accessLog.record(
      caller.name,
      { cluster, store: storeName },
      { action: 'keys', detail: 'issued a writer key' },
    );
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
        hostCredentials: policy && 'ACCESS_KEY_FILE',
      }),
      policy,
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
