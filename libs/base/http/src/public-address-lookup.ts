import { type LookupAddress } from 'node:dns';
import { lookup as systemLookup } from 'node:dns/promises';
import { BlockList, isIP, type LookupFunction } from 'node:net';
import { withTimeoutOr } from '@etcd-kloset/timing';
import { HttpError } from './http-error.ts';

/** Resolves a host name to all its addresses. */
export type Resolve = (hostname: string) => Promise<readonly LookupAddress[]>;

const resolveBySystem: Resolve = (hostname) => systemLookup(hostname, { all: true });

/** Throws if the host of a URL is a private IP address. Host names are checked later, by the lookup. */
export function assertNotPrivateIpLiteral(host: string): void {
  const bareHost = host.replace(/^\[(.*)\]$/s, '$1');
  if (isIP(bareHost) !== 0 && !isPublicAddress(bareHost)) throw forbiddenAddressError(bareHost, bareHost);
}

/**
 * Creates a DNS lookup that rejects private addresses. The socket connects to exactly the checked addresses,
 * which prevents DNS rebinding. A name with any private address is rejected, because the socket could choose
 * any of them.
 */
export function createPublicAddressLookup(
  allowPrivate: boolean,
  resolve: Resolve = resolveBySystem,
): LookupFunction {
  return (hostname, options, callback) => {
    resolveAllowedAddresses(hostname, allowPrivate, resolve).then(
      (addresses) => {
        if (options.all === true) callback(null, [...addresses]);
        else callback(null, addresses[0]!.address, addresses[0]!.family);
      },
      (error: unknown) => {
        callback(error as NodeJS.ErrnoException, options.all === true ? [] : '');
      },
    );
  };
}

/** Resolves a host name. Throws if any address is private, unless that is allowed. */
export async function resolveAllowedAddresses(
  hostname: string,
  allowPrivate: boolean,
  resolve: Resolve = resolveBySystem,
): Promise<readonly LookupAddress[]> {
  const addresses = await resolve(hostname);
  if (addresses.length === 0) {
    throw new HttpError('http.no-address', `${hostname} has no address.`, { retryable: true });
  }
  if (!allowPrivate) assertPublicAddresses(hostname, addresses);
  return addresses;
}

/**
 * Throws if the name resolves to a private address. This is for requests through a proxy, which resolves the name
 * itself. Many networks with a mandatory proxy resolve only their internal names, so a name that does not resolve in
 * time is left to the proxy.
 */
export async function assertPublicIfResolvable(
  hostname: string,
  timeoutMs: number,
  resolve: Resolve = resolveBySystem,
): Promise<void> {
  const addresses = await withTimeoutOr(resolve(hostname), timeoutMs, () => []).catch(() => []);
  assertPublicAddresses(hostname, addresses);
}

function assertPublicAddresses(hostname: string, addresses: readonly LookupAddress[]): void {
  const forbiddenAddress = addresses.find(({ address }) => !isPublicAddress(address));
  if (forbiddenAddress !== undefined) throw forbiddenAddressError(hostname, forbiddenAddress.address);
}

function forbiddenAddressError(host: string, address: string): HttpError {
  const hostDescription = host === address ? `${host} is` : `${host} has the address ${address}, which is`;
  return new HttpError(
    'http.forbidden-address',
    `The webhook address is not allowed: ${hostDescription} not a public address.`,
    {
      advice: 'If the receiver is in your own network, set allowPrivate: true for this webhook.',
      context: { host },
    },
  );
}

/**
 * The IPv4 ranges that are not globally reachable according to the IANA special-purpose registry, plus
 * multicast: "this network", private, carrier-grade NAT, loopback, link-local (cloud metadata), protocol
 * assignments, documentation, 6to4 relays, benchmarks, reserved and broadcast.
 */
const NOT_PUBLIC_IPV4 = [
  '0.0.0.0/8',
  '10.0.0.0/8',
  '100.64.0.0/10',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '172.16.0.0/12',
  '192.0.0.0/24',
  '192.0.2.0/24',
  '192.88.99.0/24',
  '192.168.0.0/16',
  '198.18.0.0/15',
  '198.51.100.0/24',
  '203.0.113.0/24',
  '224.0.0.0/4',
  '240.0.0.0/4',
];

/**
 * IPv6 uses an allow list: only global unicast can be public. This excludes loopback, unique local,
 * link-local, multicast, and embedded IPv4 addresses (mapped, compatible, NAT64).
 */
const GLOBAL_IPV6 = '2000::/3';
/**
 * Global unicast ranges that are not public: protocol assignments including Teredo, documentation, and 6to4.
 */
const NOT_PUBLIC_IPV6 = ['2001::/23', '2001:db8::/32', '2002::/16', '3fff::/20'];

const notPublicV4 = buildBlockList(NOT_PUBLIC_IPV4, 'ipv4');
const globalV6 = buildBlockList([GLOBAL_IPV6], 'ipv6');
const notPublicV6 = buildBlockList(NOT_PUBLIC_IPV6, 'ipv6');

/** Whether the text is an IP address on the public internet. Returns false for invalid addresses. */
export function isPublicAddress(address: string): boolean {
  // A scope, as in fe80::1%eth0, is not part of the address.
  const bareAddress = address.replace(/%.*$/s, '');
  switch (isIP(bareAddress)) {
    case 4:
      return !notPublicV4.check(bareAddress, 'ipv4');
    case 6:
      return globalV6.check(bareAddress, 'ipv6') && !notPublicV6.check(bareAddress, 'ipv6');
    default:
      return false;
  }
}

function buildBlockList(networks: readonly string[], family: 'ipv4' | 'ipv6'): BlockList {
  const list = new BlockList();
  for (const network of networks) {
    const [address, prefixLength] = network.split('/');
    list.addSubnet(address!, Number(prefixLength), family);
  }
  return list;
}
