import { BlockList, isIP } from 'node:net';
import { unescape } from 'node:querystring';
import { HttpError } from './http-error.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

export interface Proxy {
  /** The variable that names the proxy. */
  readonly variable: string;
  /** The URL without the user name and password. */
  readonly url: URL;
  /** The headers that authenticate to the proxy. */
  readonly headers: Readonly<Record<string, string>>;
}

interface ProxyOptions {
  /** kubectl accepts a SOCKS5 proxy, such as that of `ssh -D`. */
  readonly allowsSocks?: boolean;
}

/** These hosts are loopback or link-local, such as a cloud's metadata service, so no proxy can reach them. */
const NEVER_PROXIED = ['localhost', '127.0.0.0/8', '::1', '169.254.0.0/16', 'fe80::/10', 'fd00:ec2::/32'];

/**
 * Returns the proxy for a URL, or undefined for a direct connection. As in curl, a variable in lower case takes
 * precedence, and a proxy without a scheme is an HTTP proxy.
 *
 * @throws HttpError `http.bad-proxy`
 */
export function findProxy(
  target: URL,
  environment: Environment,
  options: ProxyOptions = {},
): Proxy | undefined {
  const proxyEnvVariable = readLowerOrUpperCaseVariable(
    environment,
    target.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY',
  );
  if (proxyEnvVariable === undefined) return undefined;
  const noProxyEntries =
    readLowerOrUpperCaseVariable(environment, 'NO_PROXY')
      ?.value.toLowerCase()
      .split(/[\s,]+/) ?? [];
  const bypassesProxy = [...NEVER_PROXIED, ...noProxyEntries].some((entry) =>
    matchesNoProxyEntry(target, entry),
  );
  return bypassesProxy ? undefined : parseProxy(proxyEnvVariable.variable, proxyEnvVariable.value, options);
}

function readLowerOrUpperCaseVariable(
  environment: Environment,
  name: string,
): { variable: string; value: string } | undefined {
  return [name.toLowerCase(), name]
    .map((variable) => ({ variable, value: environment[variable]?.trim() ?? '' }))
    .find(({ value }) => value !== '');
}

/** The errors do not quote the value, because it may contain a password. */
export function parseProxy(variable: string, value: string, { allowsSocks = false }: ProxyOptions): Proxy {
  const url = URL.parse(/^[a-z][a-z0-9]*:\/\//i.test(value) ? value : `http://${value}`);
  // An unencoded # or ? in a password can leave a valid URL whose host is the user name.
  if (url === null || url.hash !== '' || url.search !== '' || url.pathname.includes('@')) {
    throw new HttpError('http.bad-proxy', `${variable} is not a valid proxy URL.`, {
      advice:
        'Write it as http://HOST:PORT or http://USER:PASSWORD@HOST:PORT, with special characters in the password percent-encoded, such as %23 for #.',
    });
  }
  if (
    url.protocol !== 'http:' &&
    url.protocol !== 'https:' &&
    !(allowsSocks && /^socks5h?:$/.test(url.protocol))
  ) {
    throw new HttpError(
      'http.bad-proxy',
      `${variable} names a ${url.protocol}// proxy, which is not supported.`,
      {
        advice: 'Use an http:// or https:// proxy, or list the server in NO_PROXY.',
      },
    );
  }
  const base64Credentials = Buffer.from(`${unescape(url.username)}:${unescape(url.password)}`).toString(
    'base64',
  );
  const headers: Proxy['headers'] =
    url.username === '' ? {} : { 'proxy-authorization': `Basic ${base64Credentials}` };
  return { variable, url: new URL(`${url.protocol}//${url.host}`), headers };
}

/** An entry is `*`, a network, a range of addresses, or an address or domain with an optional port. */
function matchesNoProxyEntry(target: URL, entry: string): boolean {
  if (entry === '*') return true;
  const host = getBareHostname(target).replace(/\.$/, '');
  const [, name = entry, port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? [];
  if (port !== undefined && Number(port) !== getEffectivePort(target)) return false;
  const ipRange = parseNoProxyIpRange(name.replace(/[[\]]/g, ''));
  if (ipRange !== undefined) return isIP(host) !== 0 && ipRange.check(host, getAddressFamily(host));
  const domain = name.replace(/^\*?\.|\.$/g, '');
  return isIP(host) === 0 && domain !== '' && (host === domain || host.endsWith(`.${domain}`));
}

/** Returns undefined if the entry does not begin with an IP address. */
function parseNoProxyIpRange(entry: string): BlockList | undefined {
  const [, firstAddress = '', separator, prefixLengthOrLastAddress = ''] =
    /^([^/-]*)([/-])?(.*)$/.exec(entry) ?? [];
  if (isIP(firstAddress) === 0 || (separator === '-' && isIP(prefixLengthOrLastAddress) === 0))
    return undefined;
  const ipRange = new BlockList();
  try {
    if (separator === '/')
      ipRange.addSubnet(
        firstAddress,
        Number.parseInt(prefixLengthOrLastAddress),
        getAddressFamily(firstAddress),
      );
    else
      ipRange.addRange(
        firstAddress,
        prefixLengthOrLastAddress || firstAddress,
        getAddressFamily(firstAddress),
      );
  } catch {
    throw new HttpError('http.bad-proxy', `NO_PROXY contains ${entry}, which is not a valid network.`, {
      advice: 'Write a network as in 10.0.0.0/8 or fd00::/8.',
    });
  }
  return ipRange;
}

function getAddressFamily(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 6 ? 'ipv6' : 'ipv4';
}

/** Returns the host name without the brackets of an IPv6 address. */
export function getBareHostname({ hostname }: URL): string {
  return hostname.replace(/^\[(.*)\]$/, '$1');
}

export function getEffectivePort({ port, protocol }: URL): number {
  return Number(port) || (protocol === 'https:' ? 443 : 80);
}
