import {
  BOOT,
  type Boot,
  type ClusterRequest,
  type Principal,
  type RegisteredCluster,
  resolveAttachments,
  resolveConnection,
  mergeCredentials,
  parseDefinitionFromRequest,
  storeTimeoutError,
} from '@etcd-kloset/platform';
import { withTimeout } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/clusters.ts';
import { type ProbeView } from '../contract/routes/clusters.ts';
import { probeAndDiagnose } from './probe-cluster.ts';

const STORE_TIMEOUT_MS = 10_000;

/** Tests whether the API can connect to an etcd cluster. */
@Injectable()
export class ProbeService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;

  /** Tests the connection to a registered cluster. */
  async probe(caller: Principal, clusterName: string): Promise<ProbeView> {
    const { name, store, followSeconds, proof } = await this.clusterAccess.requireCluster(
      caller,
      clusterName,
    );
    // The definition is read from the store instead of the Redis cache, because it decides where the password is sent.
    const loadConnection = async () =>
      loadRegisteredConnection(this.boot, await this.clusterAccess.requireClusterFromStore(caller, name));
    return probeAndDiagnose(
      () => withTimeout(loadConnection(), STORE_TIMEOUT_MS, () => storeTimeoutError(store, STORE_TIMEOUT_MS)),
      { followSeconds, proof },
    );
  }

  /** Tests connection settings without saving them. */
  async probeUnsavedConnection(
    caller: Principal,
    body: InputOf<typeof routes.testConnection>['body'],
  ): Promise<ProbeView> {
    const { credentialsFrom: credentialsClusterName, ...unsavedDefinition } = body;
    const savedCluster =
      credentialsClusterName === undefined
        ? undefined
        : await this.clusterAccess.requireClusterFromStore(caller, credentialsClusterName);
    return probeAndDiagnose(
      await createUnsavedConnectionLoader(this.boot, caller, unsavedDefinition, savedCluster),
      unsavedDefinition,
    );
  }
}

type Dependencies = Pick<Boot, 'config' | 'registry' | 'fastRedis'>;
type Connection = ReturnType<typeof resolveConnection>;

/** The connection settings that a backup of a registered cluster would use. */
export async function loadRegisteredConnection(
  { config, registry, fastRedis: redis }: Dependencies,
  cluster: RegisteredCluster,
): Connection {
  const { credentials } = await registry.readSecrets(cluster);
  const connection = await resolveConnection(cluster, config.secrets.folder, { credentials, redis });
  // Check the attachments too, because a backup does not start without them. Attachments that the configuration file
  // names exist only on the snapshot worker.
  await resolveAttachments(cluster, config.secrets.folder);
  return connection;
}

/**
 * Validates an unsaved definition by the same rules as a save, including the rule for stored credentials.
 *
 * @param savedCluster the cluster whose stored credentials fill in the omitted ones
 * @returns a function that yields the connection settings
 * @throws PlatformError `cluster.invalid`, `cluster.credentials-required`, `credentials.unreadable`
 */
async function createUnsavedConnectionLoader(
  { config, registry, fastRedis: redis }: Dependencies,
  { secretsFolder, clusters }: Principal,
  unsavedDefinition: Partial<ClusterRequest> & Pick<ClusterRequest, 'endpoints'>,
  savedCluster: RegisteredCluster | undefined,
): Promise<() => Connection> {
  const { definition, credentials } = await mergeCredentials(
    parseDefinitionFromRequest(
      { name: savedCluster?.name ?? 'unsaved', store: 'unsaved', ...unsavedDefinition },
      { secretsFolder, clusters },
    ),
    unsavedDefinition.credentials,
    savedCluster && {
      definition: savedCluster,
      decrypt: async () => (await registry.readSecrets(savedCluster)).credentials,
    },
  );
  return () =>
    resolveConnection({ ...definition, secretsFolder }, config.secrets.folder, { credentials, redis });
}
