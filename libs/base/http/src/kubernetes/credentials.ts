/* Turns the user of a kubeconfig into headers and a client certificate. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type OutgoingHttpHeaders } from 'node:http';
import { text } from 'node:stream/consumers';
import { describeError } from '@etcd-kloset/errors';
import { type Environment } from '../proxy-settings.ts';
import { type ExecPlugin, type KubeTarget, type KubeUser, readDataOrFile } from './kubeconfig.ts';

export interface Credentials {
  readonly authorization?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** Set for the answer of a plugin, which is reused until then. */
  readonly expiresMs?: number | undefined;
}

export interface LoginOptions {
  readonly environment: Environment;
  /** Set if a person reads what a credential plugin prints, and says whether the plugin may ask questions too. */
  readonly terminal?: { readonly canPrompt: boolean } | undefined;
  readonly signal: AbortSignal;
}

export async function obtainCredentials(target: KubeTarget, options: LoginOptions): Promise<Credentials> {
  const { user, cluster } = target;
  // kubectl sends no credentials over plain HTTP, as to `kubectl proxy`.
  if (cluster.server.startsWith('http:') && cluster['insecure-skip-tls-verify'] !== true) return {};
  const cert = readDataOrFile(user['client-certificate-data'], user['client-certificate']);
  const key = readDataOrFile(user['client-key-data'], user['client-key']);
  const token = readDataOrFile(undefined, user.tokenFile ?? user['token-file'])?.trim() ?? user.token;
  if (token !== undefined) return { cert, key, authorization: `Bearer ${token}` };
  if (user.username !== undefined)
    return {
      cert,
      key,
      authorization: `Basic ${Buffer.from(`${user.username}:${user.password ?? ''}`).toString('base64')}`,
    };
  if (user['auth-provider'] !== undefined)
    return { cert, key, authorization: await askAuthProvider(user['auth-provider']), expiresMs: Infinity };
  return cert === undefined && user.exec !== undefined
    ? runPlugin(user.exec, target, options)
    : { cert, key };
}

export function buildImpersonationHeaders(user: KubeUser): OutgoingHttpHeaders {
  const headers = {
    'impersonate-user': user.as,
    'impersonate-uid': user['as-uid'],
    'impersonate-group': user['as-groups'],
    ...Object.fromEntries(
      Object.entries(user['as-user-extra'] ?? {}).map(([name, values]) => [
        `impersonate-extra-${encodeURIComponent(name)}`,
        values,
      ]),
    ),
  };
  return Object.fromEntries(
    Object.entries(headers).filter(([, value]) => value !== undefined),
  ) as OutgoingHttpHeaders;
}

/** The library implements the providers that plugins have replaced, such as `oidc`. It is large, so it is loaded only for them. */
async function askAuthProvider(authProvider: object): Promise<string | undefined> {
  const { KubeConfig } = await import('@kubernetes/client-node');
  const config = new KubeConfig();
  config.loadFromClusterAndUser(
    { name: 'cluster', server: 'https://localhost', skipTLSVerify: false },
    { name: 'user', authProvider: structuredClone(authProvider) },
  );
  const request: { headers: Record<string, string> } = { headers: {} };
  await config.applyToHTTPSOptions(request);
  return request.headers['Authorization'];
}

interface ExecStatus {
  readonly token?: string;
  readonly clientCertificateData?: string;
  readonly clientKeyData?: string;
  readonly expirationTimestamp?: string;
}

const MAX_ERROR_LENGTH = 1000;

/** Follows https://kubernetes.io/docs/reference/config-api/client-authentication.v1/. */
async function runPlugin(
  plugin: ExecPlugin,
  target: KubeTarget,
  { environment, terminal, signal }: LoginOptions,
): Promise<Credentials> {
  const interactive = terminal?.canPrompt === true && plugin.interactiveMode !== 'Never';
  if (!interactive && plugin.interactiveMode === 'Always')
    throw new Error(`the plugin ${plugin.command} needs a terminal`);
  const spec = {
    interactive,
    cluster: plugin.provideClusterInfo === true ? describeCluster(target) : undefined,
  };
  const child = spawn(plugin.command, (plugin.args ?? []).map(String), {
    env: {
      ...environment,
      ...Object.fromEntries((plugin.env ?? []).map(({ name, value }) => [name, value])),
      KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion: plugin.apiVersion, kind: 'ExecCredential', spec }),
    },
    stdio: [interactive ? 'inherit' : 'ignore', 'pipe', terminal === undefined ? 'pipe' : 'inherit'],
    signal,
  });
  const [[exitCode], output, errorText] = (await Promise.all([
    once(child, 'exit'),
    text(child.stdout!),
    child.stderr === null ? '' : text(child.stderr),
  ]).catch((cause: unknown) => {
    const problem = signal.aborted
      ? 'did not answer'
      : `cannot be run: ${describeError(cause)}. ${plugin.installHint ?? ''}`;
    throw new Error(`the plugin ${plugin.command} ${problem}`.trim());
  })) as [[number | null], string, string];
  if (exitCode !== 0)
    throw new Error(`the plugin ${plugin.command} failed. ${errorText.slice(0, MAX_ERROR_LENGTH)}`.trim());
  const { token, clientCertificateData, clientKeyData, expirationTimestamp = '' } = parseStatus(output);
  if ((token ?? clientKeyData) === undefined)
    throw new Error(`the plugin ${plugin.command} printed no ExecCredential with a token or a certificate`);
  return {
    authorization: token ? `Bearer ${token}` : undefined,
    cert: clientCertificateData,
    key: clientKeyData,
    expiresMs: Date.parse(expirationTimestamp) || Infinity,
  };
}

/** The parser's error is dropped, because it quotes the output, which may hold a token. */
function parseStatus(output: string): ExecStatus {
  try {
    return (JSON.parse(output) as { status?: ExecStatus } | null)?.status ?? {};
  } catch {
    return {};
  }
}

function describeCluster({ cluster }: KubeTarget): object {
  const ca = readDataOrFile(cluster['certificate-authority-data'], cluster['certificate-authority']);
  return {
    server: cluster.server,
    'tls-server-name': cluster['tls-server-name'],
    'insecure-skip-tls-verify': cluster['insecure-skip-tls-verify'],
    'certificate-authority-data': ca && Buffer.from(ca).toString('base64'),
    'proxy-url': cluster['proxy-url'],
    config: cluster.extensions?.find(({ name }) => name === 'client.authentication.k8s.io/exec')?.extension,
  };
}
