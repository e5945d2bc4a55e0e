import { statSync } from 'node:fs';
import { parseEndpoint, type EtcdAuth, type EtcdConnection, type EtcdTls } from '@etcd-kloset/etcd';
import type { HostKind } from '@etcd-kloset/hosts';
import { readPassphraseFile } from '@etcd-kloset/kloset';
import { etcdOptions } from '../options/shared-options.ts';
import { type OptionValues } from '../options/option.ts';
import { type Environment, type Source } from '../options/resolve-options.ts';
import { type Report } from '../output/report.ts';
import { UsageError } from '../usage-error.ts';

type EtcdOptions = OptionValues<typeof etcdOptions>;

interface PresetOptions {
  readonly attachPreset?: HostKind | undefined;
  readonly attachRoot?: string | undefined;
}

/**
 * Builds the connection settings from the etcdctl-style options.
 *
 * @throws UsageError, EtcdError `etcd.bad-endpoint`
 */
export async function buildEtcdConnectionSettings({
  options,
  sourceOf,
  report,
  environment,
}: {
  readonly options: EtcdOptions & PresetOptions;
  readonly sourceOf: (name: keyof typeof etcdOptions) => Source;
  readonly report: Pick<Report, 'warn'>;
  readonly environment: Environment;
}): Promise<EtcdConnection> {
  reportIgnoredEtcdctlVariables(environment, sourceOf, report);
  if (options.endpoints.length === 0) throw new UsageError('--endpoints is empty.');
  options.endpoints.forEach(parseEndpoint);
  const tls = resolveTls(options);
  const hasNoEndpointOrTlsOptions = sourceOf('endpoints') === 'default' && tls === undefined;
  return {
    endpoints: options.endpoints,
    tls,
    ...(hasNoEndpointOrTlsOptions && (await findPresetConnection(options))),
    auth: await resolveAuth(options, sourceOf, report),
    dialTimeoutMs: options.dialTimeout,
    commandTimeoutMs: options.commandTimeout,
    hashTimeoutMs: options.hashTimeout,
    onlyEndpoints: options.onlyEndpoints,
    onUnreachable: ({ message }) => report.warn(`an endpoint is unusable: ${message}`),
  };
}

/** Reads the endpoint and the certificates from the files of the preset's distribution, if this host has an etcd member. */
async function findPresetConnection({
  attachPreset,
  attachRoot = '/',
}: PresetOptions): Promise<Pick<EtcdConnection, 'endpoints' | 'tls'> | undefined> {
  if (attachPreset === undefined) return undefined;
  const { detectEtcdMember, HostError, resolveHostPath } = await import('@etcd-kloset/hosts');
  const hostFileSystem = { root: attachRoot };
  const { member } = await detectEtcdMember(hostFileSystem, { kind: attachPreset }).catch(
    (error: unknown) => {
      // The default endpoint may still work. Otherwise the backup reports what is wrong with the host's files.
      if (error instanceof HostError) return { member: undefined };
      throw error;
    },
  );
  const endpoint = member?.clientUrls[0];
  if (endpoint === undefined) return undefined;
  const tls = endpoint.startsWith('https:') ? member?.tls : undefined;
  const toPathUnderHostRoot = (file: string): string => resolveHostPath(hostFileSystem, file).here;
  return {
    endpoints: [endpoint],
    tls: tls && {
      caFile: toPathUnderHostRoot(tls.caFile),
      certFile: toPathUnderHostRoot(tls.certFile),
      keyFile: toPathUnderHostRoot(tls.keyFile),
    },
  };
}

/** Variables of etcdctl that say neither which cluster to use nor how to sign in, or that only refine DNS discovery. */
const IRRELEVANT_ETCDCTL_VARIABLES =
  /^ETCDCTL_(API|DEBUG|HEX|WRITE_OUT|KEEPALIVE_TIME(OUT)?|MAX_(RECV|REQUEST)_BYTES|WATCH_\w+|DISCOVERY_SRV_NAME|INSECURE_DISCOVERY)$/;

/** Variables of etcdctl v2, and the options that replace them. */
const V2_VARIABLES: Readonly<Record<string, keyof typeof etcdOptions>> = {
  ETCDCTL_CA_FILE: 'cacert',
  ETCDCTL_CERT_FILE: 'cert',
  ETCDCTL_KEY_FILE: 'key',
  ETCDCTL_USERNAME: 'user',
};

/**
 * Names every `ETCDCTL_*` variable that is set and would be ignored. One that selects the cluster is an error when no
 * endpoints are given, because the default endpoint could belong to another cluster.
 */
function reportIgnoredEtcdctlVariables(
  environment: Environment,
  sourceOf: (name: keyof typeof etcdOptions) => Source,
  { warn }: Pick<Report, 'warn'>,
): void {
  const supportedVariables = Object.values(etcdOptions).flatMap(({ alsoEnv }) => alsoEnv);
  for (const [name, value = ''] of Object.entries(environment)) {
    if (
      !name.startsWith('ETCDCTL_') ||
      value === '' ||
      supportedVariables.includes(name) ||
      IRRELEVANT_ETCDCTL_VARIABLES.test(name)
    )
      continue;
    if (name === 'ETCDCTL_DISCOVERY_SRV' && sourceOf('endpoints') === 'default') {
      throw new UsageError(
        'ETCDCTL_DISCOVERY_SRV is set, but etcd-kloset does not look up members in DNS.',
        'Give --endpoints or set ETCDCTL_ENDPOINTS. `etcdctl member list` shows the client URLs.',
      );
    }
    const replacementOptionName = V2_VARIABLES[name];
    if (replacementOptionName === undefined)
      warn(`${name} is ignored: etcd-kloset does not support this variable`);
    else if (sourceOf(replacementOptionName) === 'default')
      warn(
        `${name} is a variable of etcdctl v2 and is ignored: set ${etcdOptions[replacementOptionName].alsoEnv[0]!} instead`,
      );
  }
}

function resolveTls(options: EtcdOptions): EtcdTls | undefined {
  const { cacert, cert, key, tlsServerName, insecureSkipTlsVerify, insecureTransport } = options;
  if ((cert === undefined) !== (key === undefined)) {
    throw new UsageError(
      cert === undefined ? '--key is given without --cert.' : '--cert is given without --key.',
      'A client certificate needs both --cert and --key.',
    );
  }
  const isTlsRequested =
    [cacert, cert, tlsServerName].some((each) => each !== undefined) ||
    insecureSkipTlsVerify === true ||
    insecureTransport === false;
  if (!isTlsRequested) return undefined;
  return {
    caFile: cacert,
    certFile: cert,
    keyFile: key,
    serverName: tlsServerName,
    insecureSkipVerify: insecureSkipTlsVerify,
  };
}

/**
 * A password on the command line takes precedence over one in the environment, whichever option carries it.
 */
async function resolveAuth(
  options: EtcdOptions,
  sourceOf: (name: 'user' | 'password' | 'passwordFile') => Source,
  report: Pick<Report, 'warn'>,
): Promise<EtcdAuth | undefined> {
  const { user: userOption, password, passwordFile } = options;
  if (userOption === undefined) {
    const isPasswordOnCommandLine = (['password', 'passwordFile'] as const).some(
      (name) => sourceOf(name) === 'command line',
    );
    if (isPasswordOnCommandLine) throw new UsageError('A password is given without --user.');
    return undefined;
  }
  const colonIndex = userOption.indexOf(':');
  const user = colonIndex < 0 ? userOption : userOption.slice(0, colonIndex);
  if (user === '') throw new UsageError('--user has no name.');
  const readFromFile = passwordFile === undefined ? undefined : () => readPassword(passwordFile, report);
  const passwordSources = [
    { from: sourceOf('user'), read: colonIndex < 0 ? undefined : () => userOption.slice(colonIndex + 1) },
    { from: sourceOf('password'), read: password === undefined ? undefined : () => password },
    { from: sourceOf('passwordFile'), read: readFromFile },
  ].filter(({ read }) => read !== undefined);
  const commandLineSources = passwordSources.filter(({ from }) => from === 'command line');
  const [passwordSource, ...otherSources] =
    commandLineSources.length > 0 ? commandLineSources : passwordSources;
  if (passwordSource === undefined) {
    throw new UsageError(
      `There is no password for the user ${JSON.stringify(user)}.`,
      'Give --password-file, or set ETCD_KLOSET_PASSWORD or ETCDCTL_PASSWORD.',
    );
  }
  if (otherSources.length > 0)
    throw new UsageError('The password is given in more than one way.', 'Give it once.');
  // The password can be read again only from a regular file, because a pipe or a terminal cannot be read a second time.
  const isPasswordInRegularFile =
    passwordSource.read === readFromFile &&
    statSync(passwordFile!, { throwIfNoEntry: false })?.isFile() === true;
  return {
    user,
    password: await passwordSource.read!(),
    rereadPassword: isPasswordInRegularFile ? readFromFile : undefined,
  };
}

export async function readPassword(file: string, report: Pick<Report, 'warn'>): Promise<string> {
  const { passphrase, warnings } = await readPassphraseFile(file, 'password file');
  warnings.forEach(report.warn);
  return passphrase;
}
