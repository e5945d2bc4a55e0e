import { hasDotSegment, readParameters, createAddressErrorFactory } from '../addresses.ts';
import { readSshConfig, type SshHostConfig } from './ssh-config.ts';

/** A parsed `sftp://` address, including the settings for authentication and host verification. */
export interface SftpAddress {
  readonly user: string;
  readonly host: string;
  readonly port: number;
  /** Absolute, or relative to the user's home: `~/backups`. */
  readonly path: string;
  /** Private key files. Default: the ones that ssh looks for. */
  readonly identityFiles: readonly string[];
  readonly passphraseFile: string | undefined;
  readonly passwordFile: string | undefined;
  /** Default: `~/.ssh/known_hosts` and `/etc/ssh/ssh_known_hosts`. */
  readonly knownHosts: string | undefined;
  /**
   * A pinned host key fingerprint (`SHA256:…`, as `ssh-keygen -l` prints it). If set, known_hosts is not
   * read.
   */
  readonly fingerprint: string | undefined;
  /** What `~/.ssh/config` adds. Its host name, user and port are already applied to the fields above. */
  readonly sshConfig?: SshHostConfig;
  /** The canonical address. */
  readonly url: string;
}

const PARAMETERS = ['identity', 'passphrase-file', 'password-file', 'known-hosts', 'fingerprint'] as const;

const badAddressError = createAddressErrorFactory('sftp://user@host:22/srv/backups');

/**
 * Reads `sftp://user@host:port/path?identity=FILE&passphrase-file=FILE&password-file=FILE&known-hosts=FILE&fingerprint=SHA256:…`.
 * A path that begins with `/~/` lies below the user's home.
 *
 * @throws StorageError `storage.bad-url`
 */
export function parseSftpAddress(text: string, userName: string): SftpAddress {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || url.hash !== '') throw badAddressError('it is not a URL');
  if (url.password !== '')
    throw badAddressError(
      'it contains a password',
      'Put the password into a file, and name it with ?password-file=…',
    );
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  if (host === '') throw badAddressError('it names no host');
  if (hasDotSegment(text)) throw badAddressError('its path has . or .. in it');
  const parameters = readParameters(url, PARAMETERS, badAddressError, 'identity');
  const user = decodeAddressPart(url.username, 'user name') || userName;
  if (user === '') throw badAddressError('it names no user, and the local user has no name');
  const port = url.port === '' ? 22 : Number(url.port);
  const path = parsePath(url);
  const fingerprint = parameters.get('fingerprint')?.[0];
  if (fingerprint !== undefined && !/^SHA256:[A-Za-z0-9+/]{43}=?$/.test(fingerprint)) {
    throw badAddressError(
      'its fingerprint must look like SHA256:…',
      'See `ssh-keyscan HOST | ssh-keygen -lf -` for the fingerprints of a host.',
    );
  }
  return {
    user,
    host,
    port,
    path,
    identityFiles: parameters.get('identity') ?? [],
    passphraseFile: parameters.get('passphrase-file')?.[0],
    passwordFile: parameters.get('password-file')?.[0],
    knownHosts: parameters.get('known-hosts')?.[0],
    fingerprint: fingerprint?.replace(/=$/, ''),
    url: formatUrl({ user, host, port, path }),
  };
}

/**
 * Parses an address and completes it from `~/.ssh/config`. What the address says takes precedence. The canonical
 * address names the real server instead of an alias, because it is also shown for use on other machines.
 */
export async function parseAddressWithSshConfig(text: string, localUser: string): Promise<SftpAddress> {
  const parsedAddress = parseSftpAddress(text, localUser);
  const url = new URL(text);
  const sshConfigQuery = {
    host: parsedAddress.host,
    user: decodeAddressPart(url.username, 'user name'),
    port: url.port,
  };
  const sshConfig = await readSshConfig(sshConfigQuery, localUser);
  const { user = parsedAddress.user, port = parsedAddress.port } = sshConfig;
  // Keep the address's spelling of the host name, which ssh prints in lower case, because a known store is recognised
  // by its canonical address.
  const host =
    sshConfig.host === parsedAddress.host.toLowerCase()
      ? parsedAddress.host
      : (sshConfig.host ?? parsedAddress.host);
  return {
    ...parsedAddress,
    user,
    host,
    port,
    sshConfig,
    url: formatUrl({ user, host, port, path: parsedAddress.path }),
  };
}

function formatUrl({ user, host, port, path }: Pick<SftpAddress, 'user' | 'host' | 'port' | 'path'>): string {
  const hostAndPort = `${host.includes(':') ? `[${host}]` : host}${port === 22 ? '' : `:${port}`}`;
  return `sftp://${encodeURIComponent(user)}@${hostAndPort}${path.startsWith('~') ? '/' : ''}${encodeURI(path)}`;
}

function decodeAddressPart(text: string, partName: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw badAddressError(`its ${partName} cannot be decoded`);
  }
}

function parsePath({ pathname }: URL): string {
  const path = decodeAddressPart(pathname, 'path');
  if (path.includes('\0')) throw badAddressError('its path has a zero byte in it');
  const trimmedPath = path.replace(/\/+/g, '/').replace(/\/$/, '');
  if (trimmedPath === '' || trimmedPath === '/~') throw badAddressError('it names no folder');
  if (trimmedPath.split('/').some((segment) => segment === '..'))
    throw badAddressError('its path contains ..');
  return trimmedPath.startsWith('/~/') ? trimmedPath.slice(1) : trimmedPath;
}
