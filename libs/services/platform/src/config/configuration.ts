import { describeRedis } from '@etcd-kloset/jobs/internal';
import { type DestinationKind } from '@etcd-kloset/jobs/internal';
import { type RetentionRules, type MassDeletionPolicy } from '@etcd-kloset/kloset';
import { redactUrl } from '@etcd-kloset/storage';
import { type ClusterDefinition } from './cluster-definition.ts';
import { type FileConfiguration } from './schema/file-schema.ts';
import { type MaintenanceDurations } from './schema/policy-settings-schema.ts';

/** A deeply read-only type. */
type DeepGiven<T> = T extends object ? { readonly [Key in keyof T]: DeepGiven<T[Key]> } : T;
type File = DeepGiven<FileConfiguration>;

/**
 * The validated configuration with all defaults filled in. `schema/` declares the type, default and
 * description of each key. Sizes are in bytes, durations in milliseconds, and paths are absolute. The Redis
 * URL is the only secret in it. All others are referenced by file.
 */
export interface Configuration extends Pick<
  File,
  'replication' | 'api' | 'events' | 'webhooks' | 'secrets' | 'definitions' | 'controller' | 'ops' | 'log'
> {
  /** The path of the configuration file, if there is one. */
  readonly file: string | undefined;
  /** The file has no content at all, not even a comment, which suggests a failed copy. */
  readonly isFileEmpty: boolean;
  readonly redis: RedisConfig;
  /** By name, in the order of the file. */
  readonly stores: Readonly<Record<string, StoreConfig>>;
  /** By name, in the order of the file. */
  readonly clusters: Readonly<Record<string, ClusterDefinition>>;
  readonly limits: LimitsConfig;
  readonly workers: WorkersConfig;
  /** Environment variables that look like settings but match none. */
  readonly unknownVariables: readonly string[];
}

export interface RedisConfig extends Pick<File['redis'], 'tls' | 'prefix' | 'allowNoPersistence'> {
  /** The Redis URL, which may contain a password. */
  readonly url: string;
  /** The file that `url` was read from. */
  readonly urlFile?: string;
  /** `default` means that no Redis was configured, so the embedded mode starts its own. */
  readonly source: 'configuration' | 'environment' | 'default';
}

type StoreInFile = File['stores'][string];

export interface StoreConfig extends Pick<
  StoreInFile,
  'id' | 'writerKeyFile' | 'maintenanceKeyFile' | 'identityFile' | 'passphraseFile'
> {
  readonly name: string;
  readonly maintenance: MaintenanceDurations & { readonly paused: boolean };
  /** An absolute path, or a URL that includes the SFTP and Azure settings. S3 credentials are in `s3`. */
  readonly url: string;
  readonly kind: DestinationKind;
  /** The S3 credentials. If undefined, they come from the environment, a profile or the instance. */
  readonly s3?: S3SignIn | undefined;
  readonly replicateTo: readonly string[];
  /** The retention policy. If undefined, everything is kept. */
  readonly retention: RetentionRules | undefined;
  /** Policies by label. The first match overrides `retention`. */
  readonly retentionFor: readonly RetentionForLabels[];
  readonly massDeletion: MassDeletionPolicy;
}

interface RetentionForLabels {
  readonly labels: Readonly<Record<string, string>>;
  readonly rules: RetentionRules;
}

/** Where S3 credentials come from: files, which are reread periodically, or environment variables. */
export interface S3SignIn {
  readonly from: 'files' | 'environment';
  /**
   * The name of the file or environment variable that holds the access key id. `secretAccessKey` and `sessionToken`
   * also name a file or variable.
   */
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken: string | undefined;
}

/** The `limits` section, including the defaults that depend on the machine or on other settings. */
export type LimitsConfig = File['limits'] &
  Readonly<Record<'stagingBytesPerStore' | 'stagingBytesPerBackup', number>>;

type WorkersConfig = File['workers'] & { readonly chunk: { readonly concurrency: number } };

export type ListenConfig = File['api']['listen'];
export type ControllerConfig = File['controller'];
export type ApiConfig = File['api'];
export type ApiKeyConfig = File['api']['keys'][number];
export type JoinKeyConfig = File['api']['joinKeys'][number];
export type WebhookConfig = File['webhooks'][number];

/** The configuration as it may be logged: without passwords, tokens and hashes. */
export function redactConfigurationForLog(config: Configuration): Record<string, unknown> {
  return {
    ...config,
    redis: { ...config.redis, url: redactUrl(config.redis.url) },
    stores: Object.values(config.stores).map((store) => ({ ...store, url: redactUrl(store.url) })),
    clusters: Object.values(config.clusters),
    api: {
      ...config.api,
      keys: config.api.keys.map(({ hash: _hash, ...apiKeyWithoutHash }) => apiKeyWithoutHash),
      joinKeys: config.api.joinKeys.map(({ hash: _hash, ...joinKeyWithoutHash }) => joinKeyWithoutHash),
    },
    // The path of a webhook URL is often its secret.
    webhooks: config.webhooks.map((webhook) => ({
      ...webhook,
      url: webhook.url && redactWebhookUrl(webhook.url),
    })),
  };
}

/** Reduces a webhook URL to its scheme, host and port. */
export function redactWebhookUrl(url: string): string {
  if (/^redis/i.test(url)) return describeRedis(url);
  const { protocol, host } = new URL(url);
  return `${protocol}//${host}`;
}
