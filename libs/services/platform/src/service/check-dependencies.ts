/** Tests every dependency that a configuration names, before the services start. */
import { accessSync, constants, existsSync } from 'node:fs';
import path from 'node:path';
import { KlosetError } from '@etcd-kloset/errors';
import { type EtcdConnection } from '@etcd-kloset/etcd';
import { assertPostAllowed, outboundFetch } from '@etcd-kloset/http';
import { connectRedis, inspectQueue, toRedisError } from '@etcd-kloset/jobs/internal';
import { probeWrite } from '@etcd-kloset/kloset';
import { mapConcurrently, withTimeout } from '@etcd-kloset/timing';
import { backsItselfUp } from '../config/cluster-definition.ts';
import { type Configuration, type WebhookConfig } from '../config/configuration.ts';
import { buildRedisConnectionOptions } from '../config/redis-connection.ts';
import { readSecretSync } from '../config/source/variables.ts';
import { WIDER_KEY_NEEDED } from '../errors.ts';
import { locateEventQueue, readWebhookSecrets } from '../notifications/channel-settings.ts';
import { resolveAttachments, resolveConnection } from '../registry/resolve-connection.ts';
import { readCredentialsKeyFile } from '../registry/secrets-cipher.ts';
import { createStorePool, type StorePool } from '../stores/store-pool.ts';
import { readDefinitionKeys } from './read-definition-keys.ts';
import { requireSameKeysForReplication, requireUsableRedis } from './startup-requirements.ts';

export { buildConfigurationFromObject, loadConfiguration } from '../config/load-configuration.ts';
export { findLookAlikeNames } from '../config/cluster-definition.ts';
export { listScheduleWarnings } from '../config/schedule-warning.ts';
export { PlatformError } from '../errors.ts';
export { requireChannelSettings, listChannelSettings } from '../notifications/channel-settings.ts';
export { requireUsableConfigurationFile } from './startup-checks.ts';

/** The result of testing one dependency. */
export interface DependencyResult {
  readonly kind: 'redis' | 'definitions' | 'openid' | 'folder' | 'store' | 'webhook' | 'cluster';
  /** The dependency's name in the configuration. */
  readonly name: string | undefined;
  readonly error: unknown;
}

interface ReachOptions {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Receives warnings, such as loose permissions on a key file. */
  readonly onWarning: (sentence: string) => void;
  /** Takes the steps of a backup before its snapshot, and throws if one fails. This library cannot import them. */
  readonly probeCluster: (connection: EtcdConnection, attach: readonly string[]) => Promise<void>;
  readonly signal?: AbortSignal;
}

/** Concurrency is limited, because a configuration can have hundreds of clusters. */
const MAX_CONCURRENT_CHECKS = 16;
/** The timeout of each test. */
const TIMEOUT_MS = 15_000;

/**
 * Tests each dependency with the code that the services use for it. It writes one test object to each store, deletes that
 * again, and calls no webhook.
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
    (definitionKeyFiles.signingKeyFile ??
      definitionKeyFiles.publicKeyFile ??
      definitionKeyFiles.credentialsKeyFile) !== undefined;
  const { spoolFolder } = config.limits;
  const checks: (readonly [DependencyResult['kind'], string | undefined, () => Promise<unknown>])[] = [
    ['redis', undefined, () => checkRedis(config, options)],
    ...(hasDefinitionKeys
      ? [['definitions', undefined, asAsync(() => checkDefinitionKeys(config))] as const]
      : []),
    ...(api.openid === undefined
      ? []
      : [['openid', api.openid.issuer, () => checkOpenId(api.openid!)] as const]),
    ...(spoolFolder === undefined
      ? []
      : [['folder', spoolFolder, asAsync(() => checkSpoolFolder(spoolFolder))] as const]),
    ...stores.names.map(
      (name) => ['store', name, () => checkStoreAndKeys(stores, name, config, options)] as const,
    ),
    ...webhooks.map(
      (webhook) => ['webhook', webhook.name, () => checkWebhook(webhook, config, options)] as const,
    ),
    ...Object.values(clusters).map(
      (cluster) => ['cluster', cluster.name, () => checkCluster(cluster, stores, config, options)] as const,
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
  /** The services cannot create or write to `limits.spoolFolder`. */
  | 'spool.unwritable'
  /** The identity provider reports another issuer than `api.openid.issuer`. */
  | 'openid.other-issuer';

function noAnswerError(ms: number): KlosetError {
  return new KlosetError<DependencyErrorCode>('hangs', `There is no answer within ${ms / 1000} s.`, {
    advice: 'Check that it is running and that no firewall blocks it.',
    retryable: true,
  });
}

async function checkRedis(config: Configuration, { onWarning }: ReachOptions): Promise<void> {
  let firstError: Error | undefined;
  const redis = connectRedis({
    ...buildRedisConnectionOptions(config.redis),
    failFast: true,
    onError: (error) => (firstError ??= error),
  });
  try {
    await requireUsableRedis(redis, config, onWarning);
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
  const { storage } = await stores.openWithoutKey(name);
  await probeWrite(storage, 'clusters/');
  await requireSameKeysForReplication({
    service: 'api',
    config: { stores: { [name]: stores.config(name) } },
    stores,
    // An unavailable target has a result of its own.
    log: { warn: () => undefined },
  });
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

function checkDefinitionKeys(config: Configuration): void {
  readDefinitionKeys('api', config);
  readCredentialsKeyFile(config.definitions.credentialsKeyFile);
}

/** The snapshot worker creates the folder if it is missing, so the closest existing parent must be writable. */
function checkSpoolFolder(folder: string): void {
  let existing = folder;
  while (!existsSync(existing)) existing = path.dirname(existing);
  try {
    // The final slash rejects a file.
    accessSync(`${existing}/`, constants.W_OK);
  } catch (cause) {
    throw new KlosetError<DependencyErrorCode>('spool.unwritable', `${existing} is not a writable folder.`, {
      advice: 'Set limits.spoolFolder to a folder in which the services may create files.',
      cause,
    });
  }
}

async function checkWebhook(
  webhook: WebhookConfig,
  { redis }: Configuration,
  { environment, onWarning }: ReachOptions,
): Promise<void> {
  const { url } = readWebhookSecrets(webhook);
  if (webhook.format !== 'bullmq')
    // E-mail never goes through a proxy.
    return assertPostAllowed(new URL(url), {
      allowPrivate: webhook.allowPrivate,
      environment: webhook.format === 'email' ? {} : environment,
    });
  // `npm start` runs a Redis of its own, whose address is not known here.
  if (url === '' && redis.source === 'default') return;
  for (const { message, advice } of await inspectQueue(locateEventQueue(webhook, redis)))
    onWarning([message, advice ?? []].flat().join(' '));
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
  stores: StorePool,
  { secrets }: Configuration,
  { environment, onWarning, probeCluster }: ReachOptions,
): Promise<void> {
  await stores.openForCluster(cluster.store, 'backup', { name: cluster.name });
  if (backsItselfUp(cluster)) return;
  const connection = await resolveConnection(cluster, secrets.folder, {
    environment,
    onWarning: (sentence) => onWarning(`${cluster.name}: ${sentence}`),
  });
  await probeCluster(connection, await resolveAttachments(cluster, secrets.folder));
}
