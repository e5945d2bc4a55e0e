import { availableParallelism } from 'node:os';
import path from 'node:path';
import { type ClusterDefinition, type ClusterTls } from './cluster-definition.ts';
import {
  type Configuration,
  type LimitsConfig,
  type RedisConfig,
  type StoreConfig,
} from './configuration.ts';
import { sharedFieldsSchema } from './schema/clusters-schema.ts';
import { readDerivedSettings } from './schema/derived-settings.ts';
import { detectStoreKind } from './schema/stores-schema.ts';
import { type FileConfiguration } from './schema/file-schema.ts';
import { toRetentionRules } from '@etcd-kloset/kloset/policy-settings';
import { readDurations } from './schema/policy-settings-schema.ts';

interface AssembleOptions {
  readonly file: string | undefined;
  /** The folder against which relative paths are resolved. */
  readonly folder: string;
  readonly redis: Pick<RedisConfig, 'url' | 'urlFile' | 'source'>;
  readonly unknownVariables: readonly string[];
}

/**
 * Builds the runtime configuration from the validated file: it makes paths absolute, adds names to entries,
 * and fills in dependent defaults.
 */
export function assembleConfiguration(
  fileConfig: FileConfiguration,
  { file: configFilePath, folder: baseFolder, redis, unknownVariables }: AssembleOptions,
): Configuration {
  const toAbsolutePath = (each: string): string => path.resolve(baseFolder, each);
  const { definitions: definitionKeyFiles, controller, workers } = fileConfig;
  return {
    ...fileConfig,
    file: configFilePath,
    isFileEmpty: false,
    unknownVariables,
    redis: {
      ...redis,
      prefix: fileConfig.redis.prefix,
      allowNoPersistence: fileConfig.redis.allowNoPersistence,
      tls: mapIfDefined(fileConfig.redis.tls, (tls) => resolveTlsPaths(tls, toAbsolutePath)),
    },
    stores: mapEntries(fileConfig.stores, (name, store) => toStoreConfig(name, store, toAbsolutePath)),
    clusters: mapEntries(fileConfig.clusters, (name, cluster) =>
      toClusterDefinition(name, cluster, toAbsolutePath),
    ),
    limits: resolveLimits(fileConfig.limits, Object.keys(fileConfig.stores).length, toAbsolutePath),
    workers: {
      ...workers,
      chunk: { concurrency: workers.chunk.concurrency ?? availableParallelism() },
      drill: {
        ...workers.drill,
        etcd: mapIfDefined(workers.drill.etcd, toAbsolutePath),
        etcdutl: mapIfDefined(workers.drill.etcdutl, toAbsolutePath),
      },
    },
    api: {
      ...fileConfig.api,
      tls: mapIfDefined(fileConfig.api.tls, (tls) => ({
        ...tls,
        signingKeyFile: toAbsolutePath(tls.signingKeyFile),
      })),
      openid: mapIfDefined(fileConfig.api.openid, (openid) => ({
        ...openid,
        clientSecretFile: mapIfDefined(openid.clientSecretFile, toAbsolutePath),
      })),
    },
    webhooks: fileConfig.webhooks.map((webhook) => ({
      ...webhook,
      urlFile: mapIfDefined(webhook.urlFile, toAbsolutePath),
      secretFile: mapIfDefined(webhook.secretFile, toAbsolutePath),
      routingKeyFile: mapIfDefined(webhook.routingKeyFile, toAbsolutePath),
      headersFile: mapIfDefined(webhook.headersFile, toAbsolutePath),
      email: mapIfDefined(webhook.email, (email) => ({
        ...email,
        passwordFile: mapIfDefined(email.passwordFile, toAbsolutePath),
      })),
      caFile: mapIfDefined(webhook.caFile, toAbsolutePath),
    })),
    secrets: { folder: toAbsolutePath(fileConfig.secrets.folder) },
    definitions: {
      signingKeyFile: mapIfDefined(definitionKeyFiles.signingKeyFile, toAbsolutePath),
      publicKeyFile: mapIfDefined(definitionKeyFiles.publicKeyFile, toAbsolutePath),
      credentialsKeyFile: mapIfDefined(definitionKeyFiles.credentialsKeyFile, toAbsolutePath),
    },
    controller: {
      ...controller,
      apiKeyFile: mapIfDefined(controller.apiKeyFile, toAbsolutePath),
      apiPublicKeyFile: mapIfDefined(controller.apiPublicKeyFile, toAbsolutePath),
      kubeconfigFile: mapIfDefined(controller.kubeconfigFile, toAbsolutePath),
      clusters: mapIfDefined(controller.clusters, (clusters) =>
        mapEntries(clusters, (_, { kubeconfigFile }) => ({
          kubeconfigFile: mapIfDefined(kubeconfigFile, toAbsolutePath),
        })),
      ),
    },
  };
}

type Absolute = (file: string) => string;
type StoreInFile = FileConfiguration['stores'][string];

function toStoreConfig(name: string, store: StoreInFile, resolvePath: Absolute): StoreConfig {
  const { url, id, writerKeyFile, maintenanceKeyFile, identityFile, passphraseFile, s3, sftp, azblob } =
    store;
  const { replicateTo, retention, retentionFor: retentionByLabels = [], maintenance } = store;
  return {
    name,
    // A value without a URL scheme is a local path, and is made absolute.
    url: /^[a-z][a-z0-9+.-]+:/i.test(url)
      ? withCredentialParameters(url, { sftp, azblob }, resolvePath)
      : resolvePath(url),
    kind: detectStoreKind(url)!,
    id,
    writerKeyFile: mapIfDefined(writerKeyFile, resolvePath),
    maintenanceKeyFile: mapIfDefined(maintenanceKeyFile, resolvePath),
    identityFile: mapIfDefined(identityFile, resolvePath),
    passphraseFile: mapIfDefined(passphraseFile, resolvePath),
    s3: mapIfDefined(s3, (each) => toS3Credentials(each, resolvePath)),
    replicateTo: replicateTo ?? [],
    retention: mapIfDefined(retention, toRetentionRules),
    massDeletion: store.massDeletion,
    retentionFor: retentionByLabels.map(({ labels, ...rules }) => ({
      labels,
      rules: toRetentionRules(rules),
    })),
    maintenance: { ...readDurations('maintenance', maintenance), paused: maintenance.paused },
  };
}

function toS3Credentials(s3: NonNullable<StoreInFile['s3']>, resolvePath: Absolute): StoreConfig['s3'] {
  if (s3.accessKeyIdFile === undefined) {
    return {
      from: 'environment',
      accessKeyId: s3.accessKeyIdEnv!,
      secretAccessKey: s3.secretAccessKeyEnv!,
      sessionToken: s3.sessionTokenEnv,
    };
  }
  return {
    from: 'files',
    accessKeyId: resolvePath(s3.accessKeyIdFile),
    secretAccessKey: resolvePath(s3.secretAccessKeyFile!),
    sessionToken: mapIfDefined(s3.sessionTokenFile, resolvePath),
  };
}

/** Appends the `sftp` and `azblob` settings to the URL as query parameters, with absolute paths. */
function withCredentialParameters(
  url: string,
  { sftp = {}, azblob = {} }: Pick<StoreInFile, 'sftp' | 'azblob'>,
  resolvePath: Absolute,
): string {
  const credentialParameters = {
    identity: mapIfDefined(sftp.identityFile, resolvePath),
    'passphrase-file': mapIfDefined(sftp.passphraseFile, resolvePath),
    'password-file': mapIfDefined(sftp.passwordFile, resolvePath),
    'known-hosts': mapIfDefined(sftp.knownHostsFile, resolvePath),
    fingerprint: sftp.fingerprint,
    'account-key-file': mapIfDefined(azblob.accountKeyFile, resolvePath),
    'sas-token-file': mapIfDefined(azblob.sasTokenFile, resolvePath),
    'connection-string-file': mapIfDefined(azblob.connectionStringFile, resolvePath),
  };
  const encodedQueryPairs = Object.entries(credentialParameters).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${encodeURIComponent(value)}`],
  );
  if (encodedQueryPairs.length === 0) return url;
  return `${url}${url.includes('?') ? '&' : '?'}${encodedQueryPairs.join('&')}`;
}

function toClusterDefinition(
  name: string,
  cluster: FileConfiguration['clusters'][string],
  resolvePath: Absolute,
): ClusterDefinition {
  const { tls, auth } = cluster;
  return {
    name,
    store: cluster.store,
    endpoints: cluster.endpoints,
    ...readDerivedSettings(sharedFieldsSchema, cluster),
    tls: mapIfDefined(tls, (each) => resolveTlsPaths(each, resolvePath)),
    auth: mapIfDefined(auth, ({ user, passwordFile, passwordEnv }) => ({
      user,
      passwordFile: mapIfDefined(passwordFile, resolvePath),
      passwordEnv,
    })),
    objectiveSeconds: mapIfDefined(readDurations('cluster', cluster).rpo, (ms) => Math.round(ms / 1000)),
    attach: cluster.attach?.map(resolvePath),
    retention: mapIfDefined(cluster.retention, toRetentionRules),
    origin: 'configuration',
  };
}

function resolveTlsPaths(
  { caFile, certFile, keyFile, ...otherFields }: NonNullable<FileConfiguration['redis']['tls']>,
  resolvePath: Absolute,
): ClusterTls {
  return {
    caFile: mapIfDefined(caFile, resolvePath),
    certFile: mapIfDefined(certFile, resolvePath),
    keyFile: mapIfDefined(keyFile, resolvePath),
    ...otherFields,
  };
}

const DEFAULT_PER_BACKUP = 64 * 2 ** 20;

function resolveLimits(
  limits: FileConfiguration['limits'],
  storeCount: number,
  resolvePath: Absolute,
): LimitsConfig {
  const stagingBytesPerStore =
    limits.stagingBytesPerStore ?? Math.floor(limits.stagingBytes / Math.max(1, storeCount));
  return {
    ...limits,
    stagingBytesPerStore,
    stagingBytesPerBackup: limits.stagingBytesPerBackup ?? Math.min(DEFAULT_PER_BACKUP, stagingBytesPerStore),
    spoolFolder: mapIfDefined(limits.spoolFolder, resolvePath),
    cacheFolder: mapIfDefined(limits.cacheFolder, resolvePath),
  };
}

/**
 * Maps the entries into an object without a prototype, so that an untrusted name such as `constructor` finds
 * nothing.
 */
function mapEntries<From, To>(
  record: Readonly<Record<string, From>>,
  make: (name: string, from: From) => To,
): Readonly<Record<string, To>> {
  const mappedRecord = Object.create(null) as Record<string, To>;
  for (const [name, entryValue] of Object.entries(record)) mappedRecord[name] = make(name, entryValue);
  return mappedRecord;
}

function mapIfDefined<From, To>(value: From | undefined, make: (value: From) => To): To | undefined {
  return value === undefined ? undefined : make(value);
}
