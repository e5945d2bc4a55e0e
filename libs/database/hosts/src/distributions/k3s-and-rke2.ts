import path from 'node:path';
import { parseApiServerSettings } from '../kube-apiserver-settings.ts';
import { runAndCollectHostError, HostError } from '../errors.ts';
import { findEtcdPods } from '../etcd-pods.ts';
import { type EtcdSettings, type EtcdStart, parseConfigFile } from '../etcd-settings.ts';
import { type HostFiles, existsOnHost, listHostFolder, readHostText } from '../host-files.ts';
import { type EmbeddingServer } from '../host-member.ts';
import { parseGoFlags, findCommand, type StartedCommand } from '../find-etcd-command.ts';
import { readManifestFolder } from '../static-pods.ts';
import { readServiceByName } from '../systemd.ts';
import { asList, parseYamlEntries, asString } from '../yaml.ts';
import { listRancherPaths, RANCHER_TITLES, type RancherKind, SERVICES } from './k3s-and-rke2-layout.ts';
import { type PresetPaths, toAttachmentName } from './preset-paths.ts';

/** The settings of a K3s or RKE2 server. */
interface ServerSettings {
  /** `--data-dir` */
  readonly folder: string;
  /** `--datastore-endpoint`, which names an external datastore. */
  readonly datastore: string | undefined;
  /** `--config`. The files in the folder `CONFIG.d` are read too. */
  readonly config: string;
  /** The files that `--kube-apiserver-arg` tells the API server to read. */
  readonly apiServerReads: readonly string[];
  /** The EncryptionConfiguration that `--kube-apiserver-arg` names. */
  readonly encryptionConfig: string | undefined;
  readonly server: EmbeddingServer;
}

/**
 * Reads the settings with the server's own precedence (k3s: pkg/configfilearg/parser.go). Flags override
 * configuration files, which override variables. The exception is the path of the configuration file, where
 * the variable overrides the flag.
 *
 * @param malformed if given, a configuration file that is not valid YAML is added to it and skipped
 */
export async function readK3sOrRke2Settings(
  files: HostFiles,
  kind: RancherKind,
  malformed?: HostError[],
): Promise<ServerSettings> {
  const systemdService = await readServiceByName(files, SERVICES[kind]);
  const startCommand = systemdService?.commands
    .map((words) => findCommand(new RegExp(kind), words, systemdService.variables))
    .find((foundCommand) => foundCommand !== undefined);
  const readPrefixedEnvVariable = (name: string): string | undefined =>
    (startCommand ?? systemdService)?.variables.get(`${kind.toUpperCase()}_${name}`) || undefined;
  const commandArguments = startCommand?.args ?? [];
  const commandLineFlags = [...parseGoFlags(commandArguments.slice(commandArguments.indexOf('server') + 1))];
  const configFilePath =
    readPrefixedEnvVariable('CONFIG_FILE') ??
    findLastFlagValue(commandLineFlags, 'config', 'c') ??
    `/etc/rancher/${kind}/config.yaml`;
  const allFlags = [...(await readConfigFlags(files, configFilePath, malformed)), ...commandLineFlags];
  const dataDir =
    findLastFlagValue(allFlags, 'data-dir', 'd') ??
    readPrefixedEnvVariable('DATA_DIR') ??
    `/var/lib/rancher/${kind}`;
  const apiServerArgs = allFlags
    .filter(([name]) => name === 'kube-apiserver-arg')
    .map(([, value]) => value.replace(/^-*/, '--'));
  const apiServer = parseApiServerSettings([...parseGoFlags(apiServerArgs)], (file) =>
    path.posix.normalize(file),
  );
  // RKE2 always accepts other servers on the same port.
  const joinPort =
    kind === 'k3s'
      ? (findLastFlagValue(allFlags, 'supervisor-port') ?? findLastFlagValue(allFlags, 'https-listen-port'))
      : undefined;
  return {
    folder: path.posix.resolve('/', dataDir),
    datastore:
      findLastFlagValue(allFlags, 'datastore-endpoint') ?? readPrefixedEnvVariable('DATASTORE_ENDPOINT'),
    config: configFilePath,
    apiServerReads: apiServer.reads,
    encryptionConfig: apiServer.encryptionConfig,
    server: {
      configFile: configFilePath,
      joinPort: Number(joinPort) || undefined,
      command: startCommand && withoutSecrets(startCommand, commandLineFlags),
    },
  };
}

const SECRET_NAME = /^t$|(token|secret|pass(word)?|key(_id)?|auth)$/i;
const URL_WITH_PASSWORD = /:[^/]*@(?!sha256:)/;

/** The command is printed, and may end up in logs and tickets. */
function withoutSecrets(
  { program, variables }: StartedCommand,
  flags: readonly [string, string][],
): EmbeddingServer['command'] {
  const isSecret = ([name, value]: readonly [string, string]): boolean =>
    SECRET_NAME.test(name) || URL_WITH_PASSWORD.test(value);
  return {
    program,
    flags: flags.filter((flag) => !isSecret(flag)),
    variables: [...variables].filter((variable) => !isSecret(variable)),
    secretNames: [...flags, ...variables].filter(isSecret).map(([name]) => name),
  };
}

function findLastFlagValue(
  flags: readonly [string, string][],
  ...names: readonly string[]
): string | undefined {
  return flags.findLast(([name]) => names.includes(name))?.[1];
}

/**
 * Reads the configuration files as flags. A later key, in the same file or a later one, replaces an earlier one, or appends to it
 * if its name ends in `+`.
 */
async function readConfigFlags(
  files: HostFiles,
  configFilePath: string,
  malformed: HostError[] | undefined,
): Promise<[string, string][]> {
  const dropInFiles = (await listHostFolder(files, `${configFilePath}.d`)).filter((name) =>
    /\.ya?ml$/i.test(name),
  );
  const valuesByFlag = new Map<string, readonly unknown[]>();
  for (const file of [configFilePath, ...dropInFiles.map((name) => `${configFilePath}.d/${name}`)]) {
    const text = (await readHostText(files, file)) ?? '';
    const parseEntries = () => Promise.resolve(parseYamlEntries(text, file));
    const entries = await (malformed === undefined
      ? parseEntries()
      : runAndCollectHostError(malformed, parseEntries));
    for (const [key, value] of entries ?? []) {
      const name = key.replace(/\+$/, '');
      const previousValues = name === key ? [] : (valuesByFlag.get(name) ?? []);
      valuesByFlag.set(name, [...previousValues, ...(Array.isArray(value) ? asList(value) : [value])]);
    }
  }
  return [...valuesByFlag].flatMap(([name, values]) =>
    values.flatMap((value): [string, string][] => {
      const valueText = asString(value);
      return valueText === undefined ? [] : [[name, valueText]];
    }),
  );
}

/**
 * Finds the etcd that K3s or RKE2 manages. Returns undefined if this host is not such a server. If the server
 * uses another datastore, that is added to `problems`.
 */
export async function findEmbeddedEtcd(
  kind: RancherKind,
  files: HostFiles,
  searchedPaths: string[],
  problems: HostError[],
): Promise<EtcdStart | undefined> {
  const serverSettings = await readK3sOrRke2Settings(files, kind);
  const dataDir = serverSettings.folder;
  searchedPaths.push(dataDir);
  const serverDir = `${dataDir}/server`;
  const etcdDataDir = `${serverDir}/db/etcd`;
  if (!(await existsOnHost(files, serverDir))) return undefined;
  const datastoreError = await findNonEtcdDatastoreError(files, kind, serverSettings);
  if (datastoreError !== undefined) {
    problems.push(datastoreError);
    return undefined;
  }
  const manifests = await readManifestFolder(files, `${dataDir}/agent/pod-manifests`, problems);
  const podLaunchConfig = (
    await runAndCollectHostError(problems, () => findEtcdPods(files, manifests, kind))
  )?.[0];
  const settings = new Map(await readEmbeddedEtcdSettings(files, `${etcdDataDir}/config`));
  // The member name has a random suffix, and is stored in its own file.
  const name = (await readHostText(files, `${etcdDataDir}/name`))?.trim();
  if (name !== undefined) settings.set('name', name);
  const encryptionConfigPath = `${serverDir}/cred/encryption-config.json`;
  return {
    kind,
    configuredIn: `${etcdDataDir}/config`,
    settings: new Map([['data-dir', etcdDataDir], ['config-file', `${etcdDataDir}/config`], ...settings]),
    toHostPath: (file) => file,
    runAs: podLaunchConfig?.runAs,
    version: podLaunchConfig?.version,
    manifests: podLaunchConfig?.manifests ?? [],
    unit: SERVICES[kind],
    server: serverSettings.server,
    clientTls: [
      {
        caFile: `${serverDir}/tls/etcd/server-ca.crt`,
        certFile: `${serverDir}/tls/etcd/client.crt`,
        keyFile: `${serverDir}/tls/etcd/client.key`,
      },
    ],
    apiServer: {
      etcdPrefix: undefined,
      encryptionConfig:
        serverSettings.encryptionConfig ??
        ((await existsOnHost(files, encryptionConfigPath)) ? encryptionConfigPath : undefined),
      etcdServers: [],
      clientTls: [],
      reads: [],
    },
  };
}

/** Returns `host.no-etcd` if the server of this host keeps its state in SQLite. */
export async function findSqliteProblem(files: HostFiles, kind: RancherKind): Promise<HostError | undefined> {
  const settings = await readK3sOrRke2Settings(files, kind);
  // An external datastore may be an etcd.
  return settings.datastore === undefined ? findNonEtcdDatastoreError(files, kind, settings) : undefined;
}

/** k3s creates `db/etcd/name` with every datastore, so only `db/etcd/member` shows that etcd is in use. */
async function findNonEtcdDatastoreError(
  files: HostFiles,
  kind: RancherKind,
  { folder: dataDir, datastore: datastoreEndpoint }: Pick<ServerSettings, 'folder' | 'datastore'>,
): Promise<HostError | undefined> {
  if (await existsOnHost(files, `${dataDir}/server/db/etcd/member`)) return undefined;
  if (datastoreEndpoint !== undefined) return noEtcdError(kind, undefined);
  const sqlitePath = `${dataDir}/server/db/state.db`;
  return (await existsOnHost(files, sqlitePath)) ? noEtcdError(kind, sqlitePath) : undefined;
}

/**
 * Reads etcd's configuration. After a member has joined, the file may omit the advertised peer URLs, so they default to
 * the listen peer URLs.
 */
async function readEmbeddedEtcdSettings(files: HostFiles, file: string): Promise<EtcdSettings> {
  const text = await readHostText(files, file);
  if (text === undefined) return new Map();
  const settings = parseConfigFile(text, file);
  const routablePeerUrls = (settings.get('listen-peer-urls') ?? '')
    .split(',')
    .filter((url) => url !== '' && !/\/\/(127\.|localhost|\[::1?\]|0\.0\.0\.0)/.test(url));
  return routablePeerUrls.length === 0
    ? settings
    : new Map([['initial-advertise-peer-urls', routablePeerUrls.join(',')], ...settings]);
}

function noEtcdError(kind: RancherKind, sqlitePath: string | undefined): HostError {
  const distributionName = RANCHER_TITLES[kind];
  const datastoreName = sqlitePath === undefined ? 'an external database' : `SQLite (${sqlitePath})`;
  return new HostError(
    'host.no-etcd',
    `${distributionName} on this host keeps its state in ${datastoreName}, not in etcd.`,
    {
      advice:
        sqlitePath === undefined
          ? 'Restore that database with its own tools.'
          : `etcd-kloset works only with etcd. ${kind === 'k3s' ? 'To move to etcd, restart the server once with --cluster-init. ' : ''}With SQLite, back up and restore that file and server/token while ${distributionName} is stopped.`,
      context: { path: sqlitePath },
    },
  );
}

export async function findRancherPaths(
  distribution: RancherKind,
  host: HostFiles,
  malformedFileErrors: HostError[],
): Promise<PresetPaths> {
  const {
    folder: dataDir,
    config: configPath,
    apiServerReads: apiServerFilePaths,
  } = await readK3sOrRke2Settings(host, distribution, malformedFileErrors);
  const { optionalPaths, ...nonOptionalPaths } = listRancherPaths(distribution, toAttachmentName(dataDir));
  return {
    ...nonOptionalPaths,
    optionalPaths: [...optionalPaths, toAttachmentName(configPath), `${toAttachmentName(configPath)}.d`],
    apiServerFiles: apiServerFilePaths.map(toAttachmentName),
  };
}
