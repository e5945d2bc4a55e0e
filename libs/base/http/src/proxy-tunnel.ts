import { once } from 'node:events';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import { isIP, type Socket } from 'node:net';
import { type SecureContext } from 'node:tls';
import { HttpError } from './http-error.ts';
import { getBareHostname, getEffectivePort, type Proxy } from './proxy-settings.ts';

/**
 * Asks a proxy for a tunnel to the server of `target`.
 *
 * @param secureContext verifies the certificate of an `https://` proxy
 * @throws HttpError `http.proxy-failed`
 */
export async function openTunnel(
  proxy: Proxy,
  target: URL,
  secureContext: () => SecureContext,
  signal: AbortSignal,
): Promise<Socket> {
  if (proxy.url.protocol.startsWith('socks')) return openSocksTunnel(proxy, target);
  const targetHostAndPort = `${target.hostname}:${getEffectivePort(target)}`;
  const headers = { ...proxy.headers, host: targetHostAndPort };
  const agent =
    proxy.url.protocol === 'https:'
      ? new https.Agent({ secureContext: secureContext(), servername: getTlsServerName(proxy.url) })
      : new http.Agent();
  const request = (proxy.url.protocol === 'https:' ? https : http).request(proxy.url, {
    method: 'CONNECT',
    path: targetHostAndPort,
    headers,
    agent,
    signal,
  });
  const [response, socket] = (await once(request.end(), 'connect').catch((cause: unknown) => {
    throw proxyUnreachableError(proxy, cause);
  })) as [IncomingMessage, Socket];
  const status = response.statusCode ?? 0;
  if (status >= 200 && status < 300) return socket;
  socket.destroy();
  throw proxyRefusedError(proxy, target, status);
}

async function openSocksTunnel(proxy: Proxy, target: URL): Promise<Socket> {
  const { SocksClient } = await import('socks');
  const credentials = Buffer.from(
    proxy.headers['proxy-authorization']?.split(' ')[1] ?? '',
    'base64',
  ).toString();
  const [, userId = '', password = ''] = /^([^:]*):(.*)$/s.exec(credentials) ?? [];
  const { socket } = await SocksClient.createConnection({
    command: 'connect',
    proxy: {
      type: 5,
      host: getBareHostname(proxy.url),
      port: Number(proxy.url.port) || 1080,
      userId,
      password,
    },
    destination: { host: getBareHostname(target), port: getEffectivePort(target) },
  }).catch((cause: unknown) => {
    // The library's error is not attached, because it holds the proxy's password.
    throw proxyUnreachableError(proxy, new Error((cause as Error).message));
  });
  return socket;
}

/**
 * Returns the TLS server name (SNI), which is empty for an IP address. Without it, Node would take the name from the
 * `Host` header.
 */
export function getTlsServerName(url: URL): string {
  return isIP(getBareHostname(url)) === 0 ? url.hostname : '';
}

export function proxyUnreachableError({ url, variable: envVariableName }: Proxy, cause: unknown): HttpError {
  return new HttpError('http.proxy-failed', `The proxy ${url.host} in ${envVariableName} is unavailable.`, {
    advice: `Check the proxy and ${envVariableName}. List servers that need no proxy in NO_PROXY.`,
    retryable: true,
    cause,
  });
}

export function proxyRefusedError(
  { url, variable: envVariableName }: Proxy,
  target: URL,
  status: number,
): HttpError {
  // tinyproxy answers a wrong password with 401.
  const advice =
    status === 407 || status === 401
      ? `Check the user name and password in ${envVariableName}. Only Basic authentication is supported.`
      : 'Check that the proxy allows and can reach this host and port, or list the host in NO_PROXY.';
  return new HttpError(
    'http.proxy-failed',
    `The proxy ${url.host} in ${envVariableName} refused the connection to ${target.host} with status ${status}.`,
    { advice, retryable: true },
  );
}
