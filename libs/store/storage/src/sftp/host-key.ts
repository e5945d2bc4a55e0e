import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { createHash, createHmac } from 'node:crypto';
import { decodeText } from '@etcd-kloset/errors';
import { getHomeFolder } from '../home-folder.ts';
import { StorageError } from '../storage-error.ts';
import { type SftpAddress } from './sftp-address.ts';

/** Verifies the server's host key during the SSH handshake. */
interface HostCheck {
  /** The host key algorithms to request, based on the known keys, or undefined for any. */
  readonly algorithms: string[] | undefined;
  /** Returns the error for an untrusted key, or undefined if the key is trusted. */
  findHostKeyError(key: Buffer): StorageError | undefined;
}

/**
 * Builds the host key check from a pinned fingerprint or the known_hosts files.
 *
 * @throws StorageError `storage.host-key` if a known_hosts file cannot be read
 */
export async function createHostKeyCheck(address: SftpAddress): Promise<HostCheck> {
  if (address.fingerprint !== undefined) return createPinnedHostCheck(address, address.fingerprint);
  const homePath = getHomeFolder();
  const { knownHostsFiles: sshConfigKnownHostsPaths = [], hostKeyAlias } = address.sshConfig ?? {};
  const defaultKnownHostsPaths = [
    ...(homePath === undefined ? [] : [path.join(homePath, '.ssh', 'known_hosts')]),
    '/etc/ssh/ssh_known_hosts',
  ];
  const knownHostsPaths =
    address.knownHosts === undefined
      ? [...new Set([...sshConfigKnownHostsPaths, ...defaultKnownHostsPaths])]
      : [address.knownHosts];
  const knownKeyLists: KnownKeys[] = [];
  for (const file of knownHostsPaths) {
    const text = await readKnownHosts(file, address.knownHosts !== undefined);
    knownKeyLists.push(findKnownHostKeys(text, address.host, address.port));
    // ssh lists an alias without the port.
    if (hostKeyAlias !== undefined) knownKeyLists.push(findKnownHostKeys(text, hostKeyAlias, 22));
  }
  const trustedKeys = knownKeyLists.flatMap((each) => each.trusted);
  const revokedKeys = knownKeyLists.flatMap((each) => each.revoked);
  const algorithms = [...new Set(trustedKeys.flatMap((key) => algorithmsForKeyType(readKeyType(key))))];
  return {
    algorithms: algorithms.length === 0 ? undefined : algorithms,
    findHostKeyError(key) {
      if (revokedKeys.some((each) => each.equals(key)))
        return untrustedHostError(
          address,
          `its key ${formatFingerprint(key)} is revoked`,
          "Do not connect. Contact the server's administrator.",
        );
      if (trustedKeys.some((each) => each.equals(key))) return undefined;
      return trustedKeys.length === 0
        ? untrustedHostError(
            address,
            `its key ${formatFingerprint(key)} is not known`,
            `If that is its key, add it: ssh-keyscan -p ${address.port} ${address.host} >> ${knownHostsPaths.find((file) => file !== '/dev/null') ?? 'known_hosts'}`,
          )
        : untrustedHostError(
            address,
            `its key ${formatFingerprint(key)} differs from the known one`,
            'This may be a man-in-the-middle attack, or the server was rebuilt. Ask its administrator before you change known_hosts.',
          );
    },
  };
}

function createPinnedHostCheck(address: SftpAddress, fingerprint: string): HostCheck {
  return {
    algorithms: undefined,
    findHostKeyError: (key) =>
      formatFingerprint(key) === fingerprint
        ? undefined
        : untrustedHostError(
            address,
            `its key is ${formatFingerprint(key)} (${readKeyType(key)}), not the pinned ${fingerprint}`,
            'This may be a man-in-the-middle attack, or the fingerprint belongs to a host key of another type.',
          ),
  };
}

async function readKnownHosts(file: string, isNamedInAddress: boolean): Promise<string> {
  try {
    return decodeText(await readFile(file));
  } catch (cause) {
    if (!isNamedInAddress && (cause as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw new StorageError('storage.host-key', `The known_hosts file ${file} cannot be read.`, {
      advice: 'Check the path, and whether this user may read it.',
      cause,
    });
  }
}

function untrustedHostError({ host, port }: SftpAddress, reason: string, advice: string): StorageError {
  return new StorageError('storage.host-key', `The host ${host}:${port} is not trusted: ${reason}.`, {
    advice,
  });
}

/** The keys that a known_hosts file lists for one host (sshd(8), "SSH_KNOWN_HOSTS FILE FORMAT"). */
interface KnownKeys {
  readonly trusted: readonly Buffer[];
  readonly revoked: readonly Buffer[];
}

/** Like ssh, this prefers keys listed with the port and falls back to keys listed without one. */
export function findKnownHostKeys(text: string, host: string, port: number): KnownKeys {
  const keysWithoutPort = findKeysByHostName(text, host.toLowerCase());
  if (port === 22) return keysWithoutPort;
  const { trusted, revoked } = findKeysByHostName(text, `[${host.toLowerCase()}]:${port}`);
  return {
    trusted: trusted.length > 0 ? trusted : keysWithoutPort.trusted,
    revoked: [...revoked, ...keysWithoutPort.revoked],
  };
}

function findKeysByHostName(text: string, name: string): KnownKeys {
  const trustedKeys: Buffer[] = [];
  const revokedKeys: Buffer[] = [];
  for (const line of text.split('\n')) {
    const words = line.trim().split(/\s+/);
    if (words[0] === '' || words[0]!.startsWith('#')) continue;
    const lineAnnotation = words[0]!.startsWith('@') ? words.shift() : undefined;
    const [hostPatternsText, type, keyBase64] = words;
    if (
      hostPatternsText === undefined ||
      type === undefined ||
      keyBase64 === undefined ||
      !matchesHostPattern(hostPatternsText, name)
    )
      continue;
    // Host certificates are not supported, so `@cert-authority` lines are ignored.
    if (lineAnnotation === undefined) trustedKeys.push(Buffer.from(keyBase64, 'base64'));
    else if (lineAnnotation === '@revoked') revokedKeys.push(Buffer.from(keyBase64, 'base64'));
  }
  return { trusted: trustedKeys, revoked: revokedKeys };
}

function matchesHostPattern(hostPatternsText: string, name: string): boolean {
  if (hostPatternsText.startsWith('|1|')) {
    const [, , salt, digest] = hostPatternsText.split('|');
    return (
      createHmac('sha1', Buffer.from(salt ?? '', 'base64'))
        .update(name)
        .digest('base64') === digest
    );
  }
  let isFound = false;
  for (const hostPattern of hostPatternsText.toLowerCase().split(',')) {
    const isNegated = hostPattern.startsWith('!');
    if (!globToRegExp(isNegated ? hostPattern.slice(1) : hostPattern).test(name)) continue;
    if (isNegated) return false;
    isFound = true;
  }
  return isFound;
}

function globToRegExp(pattern: string): RegExp {
  const escapedPattern = pattern.replace(/[.+^${}()|[\]\\]/g, '\\$&');
  return new RegExp(`^${escapedPattern.replaceAll('*', '.*').replaceAll('?', '.')}$`);
}

/** Formats a key's fingerprint as `ssh-keygen -l` prints it. */
export function formatFingerprint(key: Uint8Array): string {
  return `SHA256:${createHash('sha256').update(key).digest('base64').replace(/=+$/, '')}`;
}

/** The type that a key's blob begins with (RFC 4253, 6.6). */
function readKeyType(key: Buffer): string {
  const keyTypeLength = key.length >= 4 ? key.readUInt32BE(0) : 0;
  return key.subarray(4, 4 + keyTypeLength).toString('latin1');
}

/** Returns the signature algorithms for a key type, or none if the type is unsupported. */
export function algorithmsForKeyType(type: string): string[] {
  if (type === 'ssh-rsa') return ['rsa-sha2-512', 'rsa-sha2-256', 'ssh-rsa'];
  return /^(ssh-ed25519|ecdsa-sha2-nistp(256|384|521))$/.test(type) ? [type] : [];
}
