/** Tests every dependency that a configuration names, before the services start. */
import { KlosetError } from '@etcd-kloset/errors';
import { outboundFetch } from '@etcd-kloset/http';
import { mapConcurrently, withTimeout } from '@etcd-kloset/timing';
import { connectEtcd } from '@etcd-kloset/etcd';
import {
  assertRedisPolicy,
  connectRedis,
  keys,
  orRedisError,
  toRedisError,
} from '@etcd-kloset/jobs/internal';
import { type Configuration } from '../config/configuration.ts';
import { readSecretSync } from '../config/source/variables.ts';
import { WIDER_KEY_NEEDED } from '../errors.ts';
import { readWebhookSecrets } from '../notifications/channel-settings.ts';
import { resolveConnection } from '../registry/resolve-connection.ts';
import { createStorePool, type StorePool } from '../stores/store-pool.ts';
import { readDefinitionKeys } from './read-definition-keys.ts';
import { buildRedisConnectionOptions } from '../config/redis-connection.ts';

export { buildConfigurationFromObject, loadConfiguration } from '../config/load-configuration.ts';
export { findLookAlikeNames } from '../config/cluster-definition.ts';
export { findScheduleMissesRpoWarning } from '../config/schedule-warning.ts';
export { PlatformError } from '../errors.ts';
export { requireChannelSettings, listChannelSettings } from '../notifications/channel-settings.ts';
export { requireUsableConfigurationFile } from './startup-checks.ts';

/** The result of testing one dependency. */
export interface DependencyResult {
  readonly kind: 'redis' | 'definitions' | 'openid' | 'store' | 'webhook' | 'cluster';
  /** The dependency's name in the configuration. */
  readonly name: string | undefined;
  readonly error: unknown;
}

interface ReachOptions {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Receives warnings, such as loose permissions on a key file. */
  readonly onWarning: (sentence: string) => void;
  readonly signal?: AbortSignal;
}

/** Concurrency is limited, because a configuration can have hundreds of clusters. */
const MAX_CONCURRENT_CHECKS = 16;
/** The timeout of each test. */
const TIMEOUT_MS = 15_000;

/**
 * Reads every configured secret, opens every store with each of its keys, and reads every cluster's revision
 * with the permissions that a backup needs. It writes nothing and calls no webhook.
 */
export async function checkDependencies(
  config: Configuration,
  options: ReachOptions,
): Promise<DependencyResult[]> {
  const stores = createStorePool({
    stores: config.stores,
    giveUpAfterMs: TIMEOUT_MS / 3,
    onWarning: (store, sentence) => options.onWarning(`${store}: ${sentence}`),
  });
  const { api, definitions: definitionKeyFiles, webhooks, clusters } = config;
  const hasDefinitionKeys =
    (definitionKeyFiles.signingKeyFile ?? definitionKeyFiles.publicKeyFile) !== undefined;
  const checks: (readonly [DependencyResult['kind'], string | undefined, () => Promise<unknown>])[] = [
    ['redis', undefined, () => checkRedis(config)],
    ...(hasDefinitionKeys
      ? [['definitions', undefined, asAsync(() => readDefinitionKeys('api', config))] as const]
      : []),
    ...(api.openid === undefined
      ? []
      : [['openid', api.openid.issuer, () => checkOpenId(api.openid!)] as const]),
    ...stores.names.map(
      (name) => ['store', name, () => checkStoreAndKeys(stores, name, config, options)] as const,
    ),
    ...webhooks.map(
      (webhook) => ['webhook', webhook.name, asAsync(() => readWebhookSecrets(webhook))] as const,
    ),
    ...Object.values(clusters).map(
      (cluster) => ['cluster', cluster.name, () => checkCluster(cluster, config, options)] as const,
    ),
  ];
  try {
    return await mapConcurrently(checks, MAX_CONCURRENT_CHECKS, async ([kind, name, runCheck]) => {
      options.signal?.throwIfAborted();
      try {
        await withTimeout(runCheck(), TIMEOUT_MS, noAnswerError);
        return { kind, name, error: undefined };
      } catch (error) {
        return { kind, name, error };
      }
    }).then((results) => results.filter((each) => !warnIfDefaultRedisUnreachable(each, config, options)));
  } finally {
    await stores.close();
  }
}

/**
 * Warns and returns true if the result is an unreachable Redis at the default URL. That is not an error, because `npm
 * start` runs its own Redis.
 */
function warnIfDefaultRedisUnreachable(
  { kind, error }: DependencyResult,
  { redis }: Configuration,
  { onWarning }: Pick<ReachOptions, 'onWarning'>,
): boolean {
  if (kind !== 'redis' || redis.source !== 'default' || toRedisError(error)?.code !== 'redis.unreachable')
    return false;
  onWarning(
    `redis.url is not set, and no Redis answers at ${redis.url}: start Redis or set redis.url. Only \`npm start\` starts its own Redis`,
  );
  return true;
}

type DependencyErrorCode =
  /** A server that the services depend on did not answer the configuration check in time. */
  | 'hangs'
  /** The identity provider reports another issuer than `api.openid.issuer`. */
  | 'openid.other-issuer';

function noAnswerError(ms: number): KlosetError {
  return new KlosetError<DependencyErrorCode>('hangs', `There is no answer within ${ms / 1000} s.`, {
    advice: 'Check that it is running and that no firewall blocks it.',
    retryable: true,
  });
}

async function checkRedis({ redis: redisConfig }: Configuration): Promise<void> {
  const { allowNoPersistence } = redisConfig;
  let firstError: Error | undefined;
  const redis = connectRedis({
    ...buildRedisConnectionOptions(redisConfig),
    failFast: true,
    onError: (error) => (firstError ??= error),
  });
  try {
    // As at service startup, this command detects login errors and Redis Cluster redirects.
    await orRedisError(redis.client.exists(keys.registry(redis.prefix)));
    await assertRedisPolicy(redis.client, { allowNoPersistence });
  } catch (error) {
    // The connection's own error is more specific than the failed command's.
    throw firstError ?? error;
  } finally {
    await redis.close();
  }
}

async function checkStoreAndKeys(
  stores: StorePool,
  name: string,
  { clusters }: Configuration,
  { onWarning }: ReachOptions,
): Promise<void> {
  await stores.openWithoutKey(name);
  for (const keyPurpose of ['backup', 'keep', 'decrypt'] as const)
    if (stores.hasKeyFor(name, keyPurpose)) await stores.open(name, keyPurpose);
  if (!stores.hasKeyFor(name, 'backup')) return;
  const { ring } = await stores.open(name, 'backup');
  const writerKeyClusterName = ring.clusterOnly?.name;
  if (writerKeyClusterName === undefined) return;
  const clusterNotCoveredByKey = Object.values(clusters).find(
    (cluster) => cluster.store === name && cluster.name !== writerKeyClusterName,
  );
  const keyLimitPhrase = `writer key is valid only for the cluster ${JSON.stringify(writerKeyClusterName)}`;
  if (clusterNotCoveredByKey !== undefined) {
    const message = `Its ${keyLimitPhrase}, not for ${JSON.stringify(clusterNotCoveredByKey.name)}.`;
    throw new KlosetError('key.wrong-cluster', message, { advice: WIDER_KEY_NEEDED });
  }
  onWarning(
    `${name}: its ${keyLimitPhrase}, so no other cluster can be registered in this store. ${WIDER_KEY_NEEDED}`,
  );
}

/** Checks that the provider's issuer matches the configuration, without signing in. */
async function checkOpenId({
  issuer,
  clientSecretFile,
}: NonNullable<Configuration['api']['openid']>): Promise<void> {
  if (clientSecretFile !== undefined) readSecretSync(clientSecretFile, 'api.openid.clientSecretFile');
  const discoveryUrl = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
  const response = await outboundFetch(discoveryUrl, { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(
    (cause: unknown) => {
      throw new KlosetError('openid.unreachable', `${discoveryUrl} does not answer.`, {
        advice: 'Check api.openid.issuer, and whether this machine reaches it.',
        cause,
      });
    },
  );
  const discoveryDocument = (await response.json().catch(() => undefined)) as
    { readonly issuer?: unknown } | undefined;
  if (response.ok && discoveryDocument?.issuer === issuer) return;
  const errorMessage =
    typeof discoveryDocument?.issuer === 'string'
      ? `The provider calls itself ${discoveryDocument.issuer}.`
      : `${discoveryUrl} is not an OpenID Connect discovery document.`;
  throw new KlosetError<DependencyErrorCode>('openid.other-issuer', errorMessage, {
    advice: 'Set api.openid.issuer to exactly the issuer that the provider reports.',
  });
}

/** Wraps synchronous work so that it rejects instead of throwing. */
function asAsync(work: () => unknown): () => Promise<unknown> {
  return () => new Promise((resolve) => resolve(work()));
}

async function checkCluster(
  cluster: Configuration['clusters'][string],
  { secrets }: Configuration,
  { environment, onWarning, signal }: ReachOptions,
): Promise<void> {
  const connection = await resolveConnection(cluster, secrets.folder, {
    environment,
    onWarning: (sentence) => onWarning(`${cluster.name}: ${sentence}`),
  });
  const client = await connectEtcd({ ...connection, signal });
  try {
    await client.linearizableRevision();
  } finally {
    client.close();
  }
}
