import { type ApiServer } from './kube-apiserver-settings.ts';
import { HostError } from './errors.ts';
import { type HostFiles, readHostText } from './host-files.ts';
import { type HostKind } from './distributions/table.ts';
import { type HostMember, type HostTls, tlsFilesIfComplete } from './host-member.ts';
import { type Variables } from './shell-commands.ts';
import { parseGoFlags, type StartedCommand } from './find-etcd-command.ts';
import { getField, parseYaml, asString } from './yaml.ts';

/** etcd's settings by flag name, without the leading dashes. */
export type EtcdSettings = ReadonlyMap<string, string>;

/** How a member is started, whether by a static pod, a unit, k3s or RKE2. */
export interface EtcdStart {
  readonly kind: HostKind;
  readonly configuredIn: string;
  readonly settings: EtcdSettings;
  /**
   * Translates a path in etcd's settings to a host path. Returns undefined if it exists only in the
   * container.
   */
  readonly toHostPath: (path: string) => string | undefined;
  /** The user that etcd runs as, if known. */
  readonly runAs: HostMember['owner'];
  readonly version: string | undefined;
  readonly image?: string;
  readonly manifests: readonly string[];
  readonly unit: string | undefined;
  /** Client certificates in order of preference. The member's server certificate is tried after them. */
  readonly clientTls: readonly HostTls[];
  /** Set if the API server is part of the same program, as in k3s. */
  readonly apiServer?: ApiServer;
  readonly server?: HostMember['server'];
}

/**
 * Returns the settings that etcd would use. With `--config-file` or its variable, only that file counts. If
 * the file is missing, only its name is returned.
 */
export async function readEffectiveSettings(
  files: HostFiles,
  command: StartedCommand,
  toHostPath: EtcdStart['toHostPath'],
): Promise<EtcdSettings> {
  const flagAndEnvSettings = parseCommandSettings(command);
  const configFilePath = flagAndEnvSettings.get('config-file');
  if (configFilePath === undefined) return flagAndEnvSettings;
  const hostPath = toHostPath(configFilePath);
  const text = hostPath === undefined ? undefined : await readHostText(files, hostPath);
  if (hostPath === undefined || text === undefined) return new Map([['config-file', configFilePath]]);
  return new Map([...parseConfigFile(text, hostPath), ['config-file', hostPath]]);
}

/**
 * Merges flags and variables as etcd does: a flag overrides its variable, and an empty variable is ignored.
 */
export function parseCommandSettings({ args, variables }: Omit<StartedCommand, 'program'>): EtcdSettings {
  const settings = new Map<string, string>();
  for (const [name, value] of variables) {
    if (name.startsWith('ETCD_') && value !== '') {
      settings.set(name.slice('ETCD_'.length).toLowerCase().replaceAll('_', '-'), value);
    }
  }
  for (const [name, value] of parseGoFlags(args)) settings.set(name, value);
  return settings;
}

/** Parses etcd's configuration file. Its keys are the flag names, except that the TLS settings are nested. */
export function parseConfigFile(text: string, file: string): EtcdSettings {
  const [configDocument] = parseYaml(text, file);
  if (typeof configDocument !== 'object' || configDocument === null || Array.isArray(configDocument)) {
    throw new HostError('host.malformed', `${file} is not an etcd configuration file.`, {
      advice: "It must be a YAML map with lines such as 'name: node-1'.",
      context: { path: file },
    });
  }
  const peerTlsSettings = Object.entries(
    (getField(configDocument, 'peer-transport-security') ?? {}) as Record<string, unknown>,
  );
  const settings = {
    ...configDocument,
    ...(getField(configDocument, 'client-transport-security') as object | undefined),
    ...Object.fromEntries(peerTlsSettings.map(([key, settingValue]) => [`peer-${key}`, settingValue])),
  };
  return new Map(
    Object.entries(settings).flatMap(([key, settingValue]) => {
      const valueText = asString(settingValue);
      return valueText === undefined ? [] : [[key, valueText]];
    }),
  );
}

/**
 * Returns the client certificate in the `ETCDCTL_*` variables, which some installers set beside etcd's own.
 */
export function getTlsPathsFromEtcdctlEnv(
  variables: Variables,
  toHostPath: EtcdStart['toHostPath'],
): HostTls[] {
  const getVariableHostPath = (name: string): string | undefined => {
    const file = variables.get(name);
    return file === undefined ? undefined : toHostPath(file);
  };
  return tlsFilesIfComplete(
    getVariableHostPath('ETCDCTL_CACERT'),
    getVariableHostPath('ETCDCTL_CERT'),
    getVariableHostPath('ETCDCTL_KEY'),
  );
}
