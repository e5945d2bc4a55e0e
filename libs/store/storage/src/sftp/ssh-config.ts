import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { getHomeFolder } from '../home-folder.ts';

/** What `~/.ssh/config` says about one host. */
export interface SshHostConfig {
  readonly host?: string | undefined;
  readonly user?: string | undefined;
  readonly port?: number | undefined;
  readonly identityFiles?: readonly string[];
  /** The socket of the SSH agent, or `none`. */
  readonly agent?: string | undefined;
  readonly knownHostsFiles?: readonly string[];
  /** The name under which the host is listed in known_hosts. */
  readonly hostKeyAlias?: string | undefined;
  /** A sentence about settings that were not applied. It is added to the error when a connection fails. */
  readonly caveat?: string | undefined;
}

/** A host as the store's address gives it. The user and the port are empty when the address omits them. */
export interface SshTarget {
  readonly host: string;
  readonly user: string;
  readonly port: string;
}

/** The timeout for `ssh -G`. It is needed because `Match exec` in the configuration can run any command. */
const TIMEOUT_MS = 10_000;

/**
 * Evaluates `~/.ssh/config` with `ssh -G`, which connects to nothing. `Include`, `Match` and patterns therefore mean
 * exactly what they mean to ssh. A file that cannot be evaluated is not an error, because the store address may already
 * have all required settings.
 */
export async function readSshConfig(
  { host, user, port }: SshTarget,
  localUser: string,
): Promise<SshHostConfig> {
  const homePath = getHomeFolder();
  const sshConfigPath = homePath === undefined ? undefined : path.join(homePath, '.ssh', 'config');
  if (sshConfigPath === undefined || !existsSync(sshConfigPath)) return {};
  // Do not run ssh if the host or user name has special characters, because older versions pass both names to a shell
  // unchecked in `Match exec`.
  if (!/^[\w.:@-]+$/.test(host + user))
    return {
      caveat: `${sshConfigPath} was not applied, because the host or user name has special characters.`,
    };
  // Pass `IdentityFile=none`, because ssh does not list its default keys once any IdentityFile is given.
  const args = ['-G', '-T', '-F', sshConfigPath, '-o', 'IdentityFile=none'];
  if (user !== '') args.push('-l', user);
  if (port !== '') args.push('-p', port);
  let resolvedConfigText: string;
  try {
    resolvedConfigText = (await promisify(execFile)('ssh', [...args, '--', host], { timeout: TIMEOUT_MS }))
      .stdout;
  } catch (error) {
    const { code, stderr = '' } = error as { code?: unknown; stderr?: string };
    const reason =
      code === 'ENOENT' ? 'ssh is not installed' : `ssh -G failed: ${stderr.trim().split(/\r?\n/, 1)[0]!}`;
    return { caveat: `${sshConfigPath} was not applied, because ${reason}.` };
  }

  const getSettingValues = (name: string): string[] =>
    [...resolvedConfigText.matchAll(new RegExp(`^${name} (.+)$`, 'gm'))].map(([, value]) => value!);
  const getFirstSettingValue = (name: string): string | undefined => getSettingValues(name)[0];
  const expansionByToken: Record<string, string | undefined> = {
    '~': homePath,
    '%%': '%',
    '%d': homePath,
    '%h': getFirstSettingValue('hostname'),
    '%k': getFirstSettingValue('hostkeyalias') ?? host,
    '%L': hostname().split('.', 1)[0],
    '%l': hostname(),
    '%n': host,
    '%p': getFirstSettingValue('port'),
    '%r': getFirstSettingValue('user'),
    '%u': localUser,
  };
  const expandPaths = (paths: readonly string[]): string[] =>
    paths
      .filter((each) => each !== 'none')
      .map((each) =>
        each.replace(/^~(?=\/)|%.|\$\{(\w+)\}/g, (token, variable?: string) => {
          return (variable === undefined ? expansionByToken[token] : process.env[variable]) ?? token;
        }),
      );
  const isProxied = [getFirstSettingValue('proxyjump'), getFirstSettingValue('proxycommand')].some(
    (each) => (each ?? 'none') !== 'none',
  );
  return {
    host: getFirstSettingValue('hostname'),
    user: getFirstSettingValue('user'),
    port: Number(getFirstSettingValue('port') ?? 22),
    identityFiles: expandPaths(getSettingValues('identityfile')),
    agent: resolveAgentSocket(getFirstSettingValue('identityagent')),
    knownHostsFiles: expandPaths(getFirstSettingValue('userknownhostsfile')?.split(' ') ?? []),
    hostKeyAlias: getFirstSettingValue('hostkeyalias'),
    caveat: isProxied
      ? `${sshConfigPath} sets ProxyJump or ProxyCommand for ${host}, which etcd-kloset does not support: forward a port with ssh -L instead.`
      : undefined,
  };
}

/** `IdentityAgent` is a path, `none`, or the name of a variable. */
function resolveAgentSocket(setting: string | undefined): string | undefined {
  if (setting === undefined || setting === 'SSH_AUTH_SOCK') return undefined;
  return setting.startsWith('$') ? (process.env[setting.slice(1)] ?? 'none') : setting;
}
