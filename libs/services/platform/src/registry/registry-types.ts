import { type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type Labels } from '../auth/authorize.ts';
import { type ClusterDefinition } from '../config/cluster-definition.ts';
import { type Configuration } from '../config/configuration.ts';
import { type Credentials } from '../config/credentials-schema.ts';
import { type ClusterRequest } from '../config/definition-schema.ts';
import { type StorePool } from '../stores/store-pool.ts';
import { type DefinitionKeys } from './definition-signing-keys.ts';
import { type EncryptedAttachment } from './secrets-cipher.ts';

export interface RegisteredCluster extends ClusterDefinition {
  /**
   * The definition's version number in its store, which grows with each change. It is 0 for a cluster in the
   * configuration file.
   */
  readonly version: number;
  /** The subfolder of `secrets.folder` to which the cluster's files are limited. If undefined, the whole folder. */
  readonly secretsFolder?: string | undefined;
  /** The API signed the definition. */
  readonly isSigned?: boolean | undefined;
}

/** What is stored beside a cluster's definition. */
export interface ClusterSecrets {
  readonly credentials: Credentials;
  readonly attachments: readonly EncryptedAttachment[];
  /** The encrypted host files from the cluster's join job, as JSON. */
  readonly hostFiles?: string | undefined;
}

/** A problem with the definitions in a store. */
export interface RegistryProblem {
  readonly kind:
    /** The store could not be read, so its cached definitions may be outdated. */
    | 'unreachable'
    /** A definition that cannot be read. */
    | 'unreadable'
    /** The configuration file has a cluster of the same name, which takes precedence. */
    | 'shadowed'
    /** An earlier store in the configuration has a cluster of the same name, which takes precedence. */
    | 'duplicate';
  readonly store: string;
  readonly cluster: string | undefined;
  readonly message: string;
  /** Set if the definition becomes readable once this service has the store's new key. */
  readonly needsNewerKey?: true;
  /** Set if the storage refuses the definition. The cached one stays in use. */
  readonly isRefused?: true;
  /** Set if the newest definition is corrupt. An older one is used, if there is one. */
  readonly isCorrupt?: true;
}

/** The precondition of a change: a version, `new` for no existing cluster, or undefined for none. */
export type Expected = number | 'new' | undefined;

/** On whose behalf a definition is written. */
export interface Author extends Pick<RegisteredCluster, 'secretsFolder'> {
  /** The labels to which the author is limited. Without a `secretsFolder`, such an author may name no file. */
  readonly clusters?: Labels | undefined;
  /**
   * False when an unsigned definition is rewritten without being reviewed, so that it stays unsigned.
   * Default: true.
   */
  readonly isSigned?: boolean | undefined;
}

/**
 * All clusters: those in the configuration file and those registered through the API. Registered definitions
 * are stored, encrypted, in their store. Redis caches them, so that every process sees a change at once.
 */
export interface ClusterRegistry {
  /** Looks up a cluster. Before calling it unknown, it waits for stores that have not been read yet. */
  get(name: string): Promise<RegisteredCluster | undefined>;
  /**
   * Like `get`, but reads the definition from its store. Use it before sending the cluster's password or
   * rewriting its definition, because Redis could hold an older definition with other endpoints.
   *
   * @throws the store's error
   */
  getFromStore(name: string): Promise<RegisteredCluster | undefined>;
  /**
   * Reads from the store what was saved with exactly this version of a cluster, and decrypts the credentials.
   *
   * @throws PlatformError `credentials.unreadable`; what opening the store throws
   */
  readSecrets(cluster: RegisteredCluster): Promise<ClusterSecrets>;
  /**
   * All clusters, sorted by name. It waits only briefly for unread stores, whose clusters appear in a later
   * call.
   */
  list(): Promise<RegisteredCluster[]>;
  /**
   * Writes the definition to its store, then to Redis. Once the promise resolves, the definition is in the store.
   *
   * @param definition checked here by `clusterRequestSchema`, and by the rules for definitions in stores. Stored
   *   credentials and attachments that it omits are kept
   * @param author the definition may only name files inside this author's secrets folder
   * @param hostFiles replaces {@link ClusterSecrets.hostFiles}. Otherwise they are kept while the definition has `join`
   * @throws PlatformError `cluster.invalid`, `cluster.credentials-required`, `cluster.in-configuration`, `cluster.exists`, `cluster.conflict`,
   *   `cluster.unknown`, `cluster.other-store`, `store.unknown`, `definitions.no-key`; what opening the store throws
   */
  save(
    definition: ClusterRequest,
    expected?: Expected,
    author?: Author,
    hostFiles?: string,
  ): Promise<RegisteredCluster>;
  /** Removes a registered cluster's definition, and deletes none of its backups. @throws as {@link save} */
  remove(name: string, expected?: number): Promise<void>;
  /**
   * The labels that a removed cluster last had. They are known only if this process removed the cluster or has read its
   * store since.
   */
  getRemovedClusterLabels(name: string): Labels | undefined;
  /**
   * Rebuilds the Redis cache from all stores. An unreadable store keeps its cached entries and is reported as
   * a problem.
   */
  rebuildCache(): Promise<RegistryProblem[]>;
  /**
   * The labels of a cluster, also of a removed one, for its events. It needs no store key and reads no store, so it must not
   * decide who may see the cluster. With `wasJustRead`, a definition that this process knows is not read from Redis again.
   */
  findLabelsForDisplay(name: string, options: { readonly wasJustRead: boolean }): Promise<Labels>;
  /** Whether this process has learned all definitions of a store, from the store or from Redis. */
  hasLoadedDefinitions(store: string): boolean;
  /** The problems with stored definitions, as of the last rebuild. */
  listProblems(): readonly RegistryProblem[];
}

export interface ClusterRegistryOptions {
  readonly config: Pick<Configuration, 'clusters' | 'stores'>;
  /** Preferably a connection whose commands fail within seconds while Redis is unavailable. */
  readonly redis: Pick<RedisHandle, 'client' | 'prefix'>;
  readonly stores: StorePool;
  /** The keys that sign and verify cluster definitions. Without them, a MAC made with a store key is enough. */
  readonly definitionKeys?: DefinitionKeys;
  /** See `definitions.credentialsKeyFile`. */
  readonly credentialsKeyFile?: string | undefined;
  /** Receives warnings for the log, such as that Redis could not be updated. */
  readonly onWarning?: (sentence: string) => void;
  readonly now?: () => Date;
}
