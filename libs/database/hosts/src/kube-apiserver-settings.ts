import { runAndCollectHostError, type HostError } from './errors.ts';
import { type HostFiles, readHostText } from './host-files.ts';
import { type HostMember, type HostTls, tlsFilesIfComplete } from './host-member.ts';
import { hasUnresolvedExpansion } from './shell-commands.ts';
import { parseGoFlags, findCommand, type StartedCommand } from './find-etcd-command.ts';
import { type Container, type Manifest, type Pod, resolveCommandLine } from './static-pods.ts';
import { getField, asList, parseYaml, asString } from './yaml.ts';

/** The etcd-related settings of an API server on this host. */
export type ApiServer = NonNullable<HostMember['apiServer']> & {
  /** Where this API server itself listens, not its load balancer. */
  readonly url?: string;
  readonly advertiseAddress?: string | undefined;
  readonly etcdServers: readonly string[];
  readonly clientTls: readonly HostTls[];
  /** The private key that signs service account tokens. */
  readonly serviceAccountKeyFile?: string | undefined;
  /** The host files that its flags tell it to read. Files inside its image are not included. */
  readonly reads: readonly string[];
};

/** Flag names and values, in command-line order. */
type Options = readonly (readonly [name: string, value: string])[];

type OnHost = (path: string) => string | undefined;

/** Finds the API server among the pods of these manifests. */
export async function findApiServerPod(
  files: HostFiles,
  manifests: readonly Manifest[],
  problems: HostError[],
): Promise<ApiServer | undefined> {
  const found = findApiServerCommand(manifests.flatMap(({ pods }) => pods));
  if (found === undefined) return undefined;
  const { container, flags } = found;
  const openshiftConfigFlags = await runAndCollectHostError(problems, () =>
    readOpenshiftOptions(files, flags, container.toHostPath),
  );
  return parseApiServerSettings([...flags, ...(openshiftConfigFlags ?? [])], container.toHostPath);
}

/** Finds the container that starts the API server, and its command line. */
export function findApiServerCommand(
  pods: readonly Pod[],
): { container: Container; command: StartedCommand; flags: Options } | undefined {
  for (const container of pods.flatMap(({ containers }) => containers)) {
    const command = findCommand(
      /^kube-apiserver$/,
      resolveCommandLine(container, 'kube-apiserver'),
      container.variables,
    );
    if (command !== undefined) return { container, command, flags: [...parseGoFlags(command.args)] };
  }
  return undefined;
}

/** Describes an API server from its flags. */
export function parseApiServerSettings(options: Options, toHostPath: OnHost): ApiServer {
  const lastValueByOption = new Map(options);
  const getOptionHostPath = (option: string): string | undefined => {
    const value = lastValueByOption.get(option);
    return value === undefined ? undefined : toHostPath(value);
  };
  const bindAddress = lastValueByOption.get('bind-address') ?? '0.0.0.0';
  const connectAddress =
    ['0.0.0.0', '::'].includes(bindAddress) || hasUnresolvedExpansion(bindAddress)
      ? '127.0.0.1'
      : bindAddress;
  return {
    url: `https://${connectAddress.includes(':') ? `[${connectAddress}]` : connectAddress}:${lastValueByOption.get('secure-port') ?? 6443}`,
    advertiseAddress: lastValueByOption.get('advertise-address'),
    etcdPrefix: lastValueByOption.get('etcd-prefix'),
    encryptionConfig: getOptionHostPath('encryption-provider-config'),
    etcdServers: (lastValueByOption.get('etcd-servers') ?? '').split(',').filter((url) => url !== ''),
    clientTls: tlsFilesIfComplete(
      getOptionHostPath('etcd-cafile'),
      getOptionHostPath('etcd-certfile'),
      getOptionHostPath('etcd-keyfile'),
    ),
    serviceAccountKeyFile: getOptionHostPath('service-account-signing-key-file'),
    reads: options.flatMap(([name, value]) =>
      FILE_FLAG.test(name) && value.startsWith('/') && !hasUnresolvedExpansion(value)
        ? (toHostPath(value) ?? [])
        : [],
    ),
  };
}

/**
 * Matches flags that name an input file, such as `encryption-provider-config`. Flags for log files end in
 * `path`. A backup fails without such a file, wherever it is.
 */
const FILE_FLAG = /(config|file|certificate|key)$/;

/**
 * Reads the flags from OpenShift's configuration file, where `apiServerArguments` maps each flag to a list of
 * values.
 */
async function readOpenshiftOptions(
  files: HostFiles,
  options: Options,
  toHostPath: OnHost,
): Promise<[string, string][]> {
  const openshiftConfigPath = toHostPath(new Map(options).get('openshift-config') ?? '');
  const text = openshiftConfigPath === undefined ? undefined : await readHostText(files, openshiftConfigPath);
  if (openshiftConfigPath === undefined || text === undefined) return [];
  const apiServerArguments = getField(parseYaml(text, openshiftConfigPath)[0], 'apiServerArguments') ?? {};
  return Object.entries(apiServerArguments).map(([name, values]) => [
    name,
    asList(values)
      .flatMap((value) => asString(value) ?? [])
      .join(','),
  ]);
}
