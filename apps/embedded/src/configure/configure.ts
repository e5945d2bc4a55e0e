import {
  type Configuration,
  buildConfigurationFromObject,
  type ConfigurationInput,
  loadConfiguration,
} from '@etcd-kloset/platform';
import { type Options, usageError } from '../options.ts';
import { type StateFolder } from '../state/state-folder.ts';
import {
  type FirstKey,
  type FormerKey,
  findReplacedAdminKey,
  readOrCreateDefinitionKeys,
  readOrCreateAdminKey,
} from './generated-keys.ts';
import { openOrCreateDefaultStore, type OwnStore } from './default-store.ts';

export interface Configured {
  readonly config: Configuration;
  /** Present if no store was configured. */
  readonly ownStore: OwnStore | undefined;
  /** Present if no API key was configured. */
  readonly firstKey: FirstKey | undefined;
  /** A key from an earlier start that is no longer valid, because API keys are now configured. */
  readonly formerKey: FormerKey | undefined;
}

/** The names of the store from the command line and of the store in the state folder. */
const GIVEN_STORE = 'main';
const OWN_STORE = 'local';

/** The console's cluster form offers these policies. A cluster without one of these labels keeps all its snapshots. */
const RETENTION_POLICIES = [
  { labels: { 'etcd-kloset.io/retention': 'week' }, keepHourly: 24, keepDaily: 7 },
  { labels: { 'etcd-kloset.io/retention': 'month' }, keepHourly: 24, keepDaily: 7, keepWeekly: 5 },
  { labels: { 'etcd-kloset.io/retention': 'year' }, keepHourly: 48, keepDaily: 30, keepMonthly: 12 },
];

/**
 * Combines the configuration file with the command-line options. If they name no store or no API key, a
 * default one in the state folder is used.
 *
 * @throws EmbeddedError `start.usage`; PlatformError `config.…`
 */
export async function loadConfigAndCreateDefaults(
  options: Options,
  state: StateFolder,
  env: NodeJS.ProcessEnv,
): Promise<Configured> {
  const fileConfig = loadConfiguration(options.config, env);
  const commandLineStoreConfig = storeFromOptions(options);
  if (commandLineStoreConfig !== undefined && GIVEN_STORE in fileConfig.stores) {
    throw usageError(
      `The store from --store is named "${GIVEN_STORE}", but the configuration already has a store of that name.`,
    );
  }
  const hasStore = commandLineStoreConfig !== undefined || Object.keys(fileConfig.stores).length > 0;
  const defaultStore = hasStore ? undefined : await openOrCreateDefaultStore(state);
  const generatedAdminKey = fileConfig.api.keys.length > 0 ? undefined : await readOrCreateAdminKey(state);
  const config = mergeOptions(fileConfig, options, {
    ...(commandLineStoreConfig === undefined ? {} : { [GIVEN_STORE]: commandLineStoreConfig }),
    ...(defaultStore === undefined
      ? {}
      : {
          [OWN_STORE]: {
            url: defaultStore.folder,
            writerKeyFile: defaultStore.writerKeyFile,
            identityFile: defaultStore.identityFile,
            retentionFor: RETENTION_POLICIES,
          },
        }),
  });
  const apiKeys = generatedAdminKey === undefined ? config.api.keys : [generatedAdminKey.config];
  const hasNoDefinitionKeys =
    fileConfig.definitions.signingKeyFile === undefined && fileConfig.definitions.publicKeyFile === undefined;
  const definitionKeyConfig =
    defaultStore !== undefined && hasNoDefinitionKeys
      ? { ...fileConfig.definitions, ...(await readOrCreateDefinitionKeys(state, defaultStore)) }
      : fileConfig.definitions;
  const replacedAdminKey =
    generatedAdminKey === undefined ? await findReplacedAdminKey(state, apiKeys) : undefined;
  return {
    config: { ...config, definitions: definitionKeyConfig, api: { ...config.api, keys: apiKeys } },
    ownStore: defaultStore,
    firstKey: generatedAdminKey,
    formerKey: replacedAdminKey,
  };
}

type StoresInput = NonNullable<ConfigurationInput['stores']>;

/** Validates the additions from the command line like the file, and merges them into it. */
function mergeOptions(fileConfig: Configuration, options: Options, addedStores: StoresInput): Configuration {
  const stores: StoresInput = {
    ...Object.fromEntries(Object.values(fileConfig.stores).map(({ name, url }) => [name, { url }])),
    ...addedStores,
  };
  const cluster = clusterFromOptions(
    options,
    chooseClusterStore(options, Object.keys(addedStores), Object.keys(stores)),
  );
  if (cluster !== undefined && cluster.name in fileConfig.clusters) {
    throw usageError(`The configuration has a cluster ${JSON.stringify(cluster.name)} already.`);
  }
  const validatedCommandLineConfig = buildConfigurationFromObject({
    stores,
    clusters: cluster === undefined ? {} : { [cluster.name]: cluster.cluster },
  });
  return {
    ...fileConfig,
    // The file's stores take precedence, because `validatedCommandLineConfig` has only their URLs, which were needed for validation.
    stores: { ...validatedCommandLineConfig.stores, ...fileConfig.stores },
    clusters: { ...fileConfig.clusters, ...validatedCommandLineConfig.clusters },
    api: { ...fileConfig.api, listen: parseListenAddress(options) ?? fileConfig.api.listen },
  };
}

/** The store for `--cluster`: the added store, or else the only configured one. */
function chooseClusterStore(
  options: Options,
  addedStores: readonly string[],
  allStores: readonly string[],
): string {
  const [store, ...otherStores] = addedStores.length > 0 ? addedStores : allStores;
  if (otherStores.length > 0 && options.cluster !== undefined) {
    throw usageError(
      '--cluster is ambiguous, because there are several stores.',
      'Put the cluster into the configuration file.',
    );
  }
  return store!;
}

function parseListenAddress({ listen }: Options): Configuration['api']['listen'] | undefined {
  if (listen === undefined) return undefined;
  const [, host, port] = /^\[?([^\]]+?)\]?:(\d{1,5})$/.exec(listen) ?? [];
  if (host === undefined || Number(port) > 65_535)
    throw usageError('--listen must be HOST:PORT, such as 0.0.0.0:8080.');
  return { host, port: Number(port) };
}

type StoreInput = NonNullable<ConfigurationInput['stores']>[string];

/** The `--store` options as a configuration entry, or undefined without them. */
function storeFromOptions(options: Options): StoreInput | undefined {
  const keyFiles = {
    writerKeyFile: options['writer-key-file'],
    identityFile: options['identity-file'],
    passphraseFile: options['passphrase-file'],
  };
  const hasKey = Object.values(keyFiles).some((file) => file !== undefined);
  if (options.store === undefined) {
    if (!hasKey) return undefined;
    throw usageError('A store key was given without --store.');
  }
  if (!hasKey) {
    throw usageError(
      '--store needs a key.',
      'Give --writer-key-file or --identity-file; `etcd-kloset init` makes a new store.',
    );
  }
  return { url: options.store, ...keyFiles };
}

type ClusterInput = NonNullable<ConfigurationInput['clusters']>[string];
const CLUSTER_OPTIONS = [
  'endpoints',
  'cacert',
  'cert',
  'key',
  'tls-server-name',
  'insecure-skip-tls-verify',
  'user',
  'password-file',
  'schedule',
] as const;

/** The `--cluster` options as a configuration entry, or undefined without them. */
function clusterFromOptions(
  options: Options,
  store: string,
): { readonly name: string; readonly cluster: ClusterInput } | undefined {
  const { cluster: name, endpoints, user, schedule } = options;
  const passwordFile = options['password-file'];
  const givenClusterOption = CLUSTER_OPTIONS.find((option) => options[option] !== undefined);
  if (name === undefined && givenClusterOption === undefined) return undefined;
  if (name === undefined) throw usageError(`--${givenClusterOption!} needs --cluster.`);
  if (endpoints === undefined) throw usageError('--cluster is given without --endpoints.');
  if ((user === undefined) !== (passwordFile === undefined)) {
    throw usageError('--user and --password-file must be given together.');
  }
  return {
    name,
    cluster: {
      store,
      endpoints: endpoints.split(/[\s,;]+/).filter((endpoint) => endpoint !== ''),
      ...parseTlsOptions(options),
      ...(user === undefined ? {} : { auth: { user, passwordFile } }),
      ...(schedule === undefined ? {} : { schedule: { cron: schedule } }),
    },
  };
}

function parseTlsOptions(options: Options): Pick<ClusterInput, 'tls'> {
  const { cacert: caFile, cert: certFile, key: keyFile } = options;
  const serverName = options['tls-server-name'];
  const insecureSkipVerify = options['insecure-skip-tls-verify'] ?? false;
  if ((certFile === undefined) !== (keyFile === undefined)) {
    throw usageError('--cert and --key must be given together.');
  }
  const isTlsRequested =
    insecureSkipVerify || [caFile, certFile, serverName].some((each) => each !== undefined);
  return isTlsRequested ? { tls: { caFile, certFile, keyFile, serverName, insecureSkipVerify } } : {};
}
