import { stat } from 'node:fs/promises';
import path from 'node:path';
import { type ApiServer } from './kube-apiserver-settings.ts';
import { type EtcdStart } from './etcd-settings.ts';
import { type HostFiles, resolveHostPath, existsOnHost } from './host-files.ts';
import { type FoundHost, type HostMember, type HostTls, tlsFilesIfComplete } from './host-member.ts';
import { hasUnresolvedExpansion } from './shell-commands.ts';

/** etcd's own defaults. */
const DEFAULTS = {
  name: 'default',
  peerUrl: 'http://localhost:2380',
  clientUrl: 'http://localhost:2379',
} as const;

/** Describes a member from its start command and the host's files. */
export async function buildHostMember(
  files: HostFiles,
  launchConfig: EtcdStart,
  apiServer: ApiServer | undefined,
): Promise<Pick<FoundHost, 'missing' | 'warnings'> & { readonly member: HostMember }> {
  const warnings: string[] = [];
  /** Returns a setting, unless it is empty or depends on a value that is only known at run time. */
  const readSettingIfResolved = (flag: string): string | undefined => {
    const value = launchConfig.settings.get(flag);
    return value === undefined || value === '' || hasUnresolvedExpansion(value) ? undefined : value;
  };
  /** Like `readSettingIfResolved`, with a warning for a setting that a restore requires. */
  const readSettingOrWarnIfUnresolved = (flag: string): string | undefined => {
    const value = launchConfig.settings.get(flag);
    if (value !== undefined && hasUnresolvedExpansion(value)) {
      warnings.push(
        `${launchConfig.configuredIn} sets --${flag} to ${value}, whose value is only known when etcd runs.`,
      );
    }
    return readSettingIfResolved(flag);
  };
  const isSet = (flag: string): boolean => launchConfig.settings.has(flag);
  const resolveSettingPath = (flag: string, value: string | undefined): string | undefined => {
    if (value === undefined) return undefined;
    const hostPath = launchConfig.toHostPath(value);
    try {
      if (hostPath !== undefined) return resolveHostPath(files, hostPath).onHost;
    } catch {
      // The path has a symbolic link loop.
    }
    warnings.push(
      `${launchConfig.configuredIn} sets --${flag} to ${value}, which is not a path on the host.`,
    );
    return undefined;
  };

  // If the configuration file could not be read, etcd's defaults cannot be assumed.
  const canAssumeDefaults = !isSet('config-file') || isSet('name') || isSet('data-dir');
  const name =
    readSettingOrWarnIfUnresolved('name') ??
    (isSet('name') || !canAssumeDefaults ? undefined : DEFAULTS.name);
  const peerUrlsSetting = readSettingOrWarnIfUnresolved('initial-advertise-peer-urls');
  const peerUrls =
    isSet('initial-advertise-peer-urls') || !canAssumeDefaults
      ? splitUrls(peerUrlsSetting)
      : [DEFAULTS.peerUrl];
  const defaultDataDir = isSet('data-dir') || name === undefined ? undefined : `${name}.etcd`;
  const dataDir = resolveSettingPath('data-dir', readSettingOrWarnIfUnresolved('data-dir') ?? defaultDataDir);
  const listenClientUrls =
    readSettingIfResolved('listen-client-urls') ??
    (isSet('listen-client-urls') ? undefined : DEFAULTS.clientUrl);
  const missingSettings: FoundHost['missing'][number][] = [];
  if (name === undefined) missingSettings.push('name');
  if (peerUrls.length === 0) missingSettings.push('peerUrls');
  if (dataDir === undefined) missingSettings.push('dataDir');
  return {
    missing: missingSettings,
    warnings,
    member: {
      kind: launchConfig.kind,
      configuredIn: launchConfig.configuredIn,
      name,
      peerUrls,
      token: readSettingIfResolved('initial-cluster-token'),
      clientUrls: listClientUrls(listenClientUrls, readSettingIfResolved('advertise-client-urls')),
      tls: await findFirstExistingTlsFiles(files, [
        ...launchConfig.clientTls,
        ...(apiServer?.clientTls ?? []),
        ...getServerCertificatePaths(launchConfig),
      ]),
      dataDir,
      walDir: resolveSettingPath('wal-dir', readSettingIfResolved('wal-dir')),
      owner: (dataDir === undefined ? undefined : await readDataOwner(files, dataDir)) ?? launchConfig.runAs,
      version: launchConfig.version,
      manifests: launchConfig.manifests,
      unit: launchConfig.unit,
      apiServer:
        apiServer === undefined
          ? undefined
          : { etcdPrefix: apiServer.etcdPrefix, encryptionConfig: apiServer.encryptionConfig },
      etcdServers: apiServer?.etcdServers ?? [],
      server: launchConfig.server,
      image: launchConfig.image,
      peerFlags: listPeerFlags(launchConfig),
    },
  };
}

const PEER_FLAG =
  /^(listen-peer-urls|peer-(auto-tls|client-cert-auth|(client-)?(cert|key)-file|trusted-ca-file))$/;

function listPeerFlags({ settings, toHostPath }: EtcdStart): string[] {
  return [...settings]
    .filter(([flag, value]) => PEER_FLAG.test(flag) && value !== '' && !hasUnresolvedExpansion(value))
    .map(([flag, value]) => `--${flag}=${flag.endsWith('-file') ? (toHostPath(value) ?? value) : value}`);
}

/** Returns the member's server certificate. It is usually valid as a client certificate too. */
function getServerCertificatePaths({ settings, toHostPath }: EtcdStart): HostTls[] {
  const getSettingHostPath = (flag: string): string | undefined => {
    const value = settings.get(flag);
    return value === undefined || hasUnresolvedExpansion(value)
      ? undefined
      : toHostPath(path.posix.normalize(value));
  };
  return tlsFilesIfComplete(
    getSettingHostPath('trusted-ca-file'),
    getSettingHostPath('cert-file'),
    getSettingHostPath('key-file'),
  );
}

/** Wildcard listen addresses, and the loopback addresses that replace them. */
const WILDCARD_ADDRESSES = [
  [/^(https?:\/\/)0\.0\.0\.0(?=[:/]|$)/, '$1127.0.0.1'],
  [/^(https?:\/\/)\[::\]/, '$1[::1]'],
] as const;

const LOOPBACK = /^https?:\/\/(127\.|localhost[:/]|\[::1\])/;

/** Lists the URLs at which a client on this host reaches the member, loopback first. */
function listClientUrls(listen: string | undefined, advertised: string | undefined): string[] {
  const urls = [...splitUrls(listen), ...splitUrls(advertised)].map((url) =>
    WILDCARD_ADDRESSES.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), url),
  );
  const uniqueUrls = [...new Set(urls)];
  return [
    ...uniqueUrls.filter((url) => LOOPBACK.test(url)),
    ...uniqueUrls.filter((url) => !LOOPBACK.test(url)),
  ];
}

/** Splits comma-separated URLs, and omits those that are only known at run time. */
function splitUrls(text: string | undefined): string[] {
  return (text ?? '')
    .split(',')
    .map((url) => url.trim())
    .filter((url) => /^https?:\/\//.test(url) && !hasUnresolvedExpansion(url));
}

/**
 * Returns the owner of `member/`. The data directory itself may have been created earlier by another user.
 */
async function readDataOwner(files: HostFiles, dataDir: string): Promise<HostMember['owner']> {
  try {
    const { uid, gid } = await stat(resolveHostPath(files, `${dataDir}/member`).here);
    return { uid, gid };
  } catch {
    return undefined;
  }
}

/** Returns the first certificate whose files all exist. */
async function findFirstExistingTlsFiles(
  files: HostFiles,
  offered: readonly HostTls[],
): Promise<HostTls | undefined> {
  for (const tls of offered) {
    const fileExistenceFlags = await Promise.all(
      [tls.caFile, tls.certFile, tls.keyFile].map((file) => existsOnHost(files, file)),
    );
    if (fileExistenceFlags.every(Boolean)) return tls;
  }
  return undefined;
}
