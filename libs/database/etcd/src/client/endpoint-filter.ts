import { ADDRCONFIG } from 'node:dns';
import dns from 'node:dns/promises';
import net, { type LookupFunction } from 'node:net';
import { type EndpointAddress, hostWithoutZone } from './endpoint-address.ts';
import { EtcdError } from './etcd-error.ts';

type Address = Pick<EndpointAddress, 'host' | 'port'>;
type Matcher = (address: Address) => boolean;

/** The DNS queries that the filter makes. */
export interface NameResolver {
  lookup(host: string): Promise<readonly { readonly address: string; readonly family: number }[]>;
  resolvePtr(name: string): Promise<readonly string[]>;
}

const SYSTEM_RESOLVER: NameResolver = {
  lookup: (host) => dns.lookup(host, { all: true, hints: ADDRCONFIG }),
  // `dns.reverse` is not used, because it reports every failure as a missing record.
  resolvePtr: (name) => dns.resolvePtr(name),
};

/**
 * Limits the addresses that a client connects to, both given endpoints and URLs that members advertise.
 *
 * A pattern is `*`, a host name, an IP address or a CIDR range, optionally followed by `:PORT`. In a host name a leading
 * `*.` stands for one or more labels, and any other `*` for characters within one label. Names match only name patterns,
 * and IP addresses only address patterns.
 */
export class EndpointFilter {
  readonly #patterns: readonly string[];
  readonly #matchers: readonly Matcher[];
  readonly #resolver: NameResolver;

  /** An invalid pattern matches nothing. */
  constructor(patterns: readonly string[], resolver = SYSTEM_RESOLVER) {
    this.#patterns = patterns;
    this.#matchers = patterns.flatMap((pattern) => parsePattern(pattern) ?? []);
    this.#resolver = resolver;
  }

  allows({ host, port }: Address): boolean {
    const address = { host: normalizeHostName(hostWithoutZone({ host })), port };
    return this.#matchers.some((matches) => matches(address));
  }

  /**
   * Checks an endpoint, and returns the socket options that also check what its name resolves to.
   *
   * @throws EtcdError `etcd.endpoint-not-allowed`
   */
  requireAllowed(address: EndpointAddress): { readonly lookup?: LookupFunction } {
    if (!this.allows(address)) throw this.#notAllowedError(address, 'is not an allowed endpoint');
    if (getServiceNamespace(address.host) === undefined) return {};
    return {
      lookup: (_host, { all: wantsAllAddresses }, done) => {
        this.#resolveAndCheckNamespace(address).then(
          (addresses) =>
            wantsAllAddresses === true
              ? done(null, [...addresses])
              : done(null, addresses[0]!.address, addresses[0]!.family),
          (error: unknown) => done(error as NodeJS.ErrnoException, ''),
        );
      },
    };
  }

  /**
   * A Kubernetes Service of type ExternalName can be an alias for a Service in another namespace. Cluster DNS names the real
   * owner in the reverse record. The socket connects to exactly the addresses that were checked.
   */
  async #resolveAndCheckNamespace(address: EndpointAddress): ReturnType<NameResolver['lookup']> {
    const { host, port } = address;
    const addresses = await this.#resolver.lookup(host);
    for (const { address: ip } of addresses) {
      if (this.allows({ host: ip, port })) continue;
      const serviceDnsNames = (await this.#reverseLookup(ip)).filter(
        (name) => getServiceNamespace(name) !== undefined,
      );
      const isServiceNameAllowed = (name: string): boolean =>
        getServiceNamespace(name) === getServiceNamespace(host) ||
        [name, name.replace(/\.svc\..*$/, '.svc')].some((each) => this.allows({ host: each, port }));
      if (serviceDnsNames.length > 0 && !serviceDnsNames.some(isServiceNameAllowed))
        throw this.#notAllowedError(address, 'resolves to a Service in another namespace');
    }
    return addresses;
  }

  /** A DNS failure other than a missing record fails the connection, because the address could not be checked. */
  async #reverseLookup(ip: string): Promise<readonly string[]> {
    try {
      return await this.#resolver.resolvePtr(toReverseDnsName(ip));
    } catch (cause) {
      const { code } = cause as NodeJS.ErrnoException;
      if (code === dns.NOTFOUND || code === dns.NODATA) return [];
      throw new EtcdError(
        'etcd.unreachable',
        `The reverse DNS lookup of ${ip} failed (${code ?? 'unknown'}).`,
        {
          advice: 'Check the cluster DNS. The lookup verifies which namespace the endpoint belongs to.',
          retryable: true,
          cause,
        },
      );
    }
  }

  #notAllowedError({ text: endpointText }: EndpointAddress, reason: string): EtcdError {
    return new EtcdError('etcd.endpoint-not-allowed', `${endpointText} ${reason}.`, {
      advice: `This cluster may use only ${this.#patterns.join(', ')}. Use such an address, or ask an administrator to extend allowedEndpoints.`,
      context: { endpoint: endpointText },
    });
  }
}

export function isValidEndpointPattern(pattern: string): boolean {
  return parsePattern(pattern) !== undefined;
}

const WITH_PORT = /^(?:\[([^\]]+)\]|([^:]+)):(\d{1,5})$/;
/** The last label has a letter and no wildcard: `10.0.*.*` would otherwise match the name `10.0.example.net`. */
const NAME_PATTERN = /^(?:[a-z0-9_*-]+\.)*[a-z0-9_-]*[a-z][a-z0-9_-]*$/;

function parsePattern(pattern: string): Matcher | undefined {
  const [, bracketedHost, plainHost, port] = WITH_PORT.exec(pattern) ?? [];
  const matchesHost = parseHostPattern(normalizeHostName(bracketedHost ?? plainHost ?? pattern));
  if (matchesHost === undefined || Number(port) < 1 || Number(port) > 65535) return undefined;
  return (address) => (port === undefined || Number(port) === address.port) && matchesHost(address.host);
}

function parseHostPattern(pattern: string): ((host: string) => boolean) | undefined {
  if (pattern === '*') return () => true;
  const [, network = pattern, prefixLength] = /^(.+)\/(\d{1,3})$/.exec(pattern) ?? [];
  if (net.isIP(network) !== 0) return createCidrMatcher(network, prefixLength);
  // One wildcard per label keeps the regular expression fast.
  if (!NAME_PATTERN.test(pattern) || /\*[^.]*\*/.test(pattern)) return undefined;
  const hasLeadingWildcard = pattern.startsWith('*.');
  const hostRegexSource = (hasLeadingWildcard ? pattern.slice(2) : pattern)
    .replaceAll('.', '\\.')
    .replaceAll('*', '[^.]*');
  const hostNameRegex = new RegExp(`^${hasLeadingWildcard ? '.+\\.' : ''}${hostRegexSource}$`);
  return (host) => net.isIP(host) === 0 && hostNameRegex.test(host);
}

function createCidrMatcher(
  network: string,
  prefix: string | undefined,
): ((host: string) => boolean) | undefined {
  const getAddressFamily = (ip: string): 'ipv4' | 'ipv6' => (net.isIPv6(ip) ? 'ipv6' : 'ipv4');
  const addressBitCount = net.isIPv6(network) ? 128 : 32;
  if (Number(prefix) > addressBitCount) return undefined;
  const subnetList = new net.BlockList();
  subnetList.addSubnet(network, Number(prefix ?? addressBitCount), getAddressFamily(network));
  return (host) => net.isIP(host) !== 0 && subnetList.check(host, getAddressFamily(host));
}

function toReverseDnsName(ip: string): string {
  if (net.isIPv4(ip)) return `${ip.split('.').reverse().join('.')}.in-addr.arpa`;
  // Parse the IPv6 address as a URL, which normalises it to hexadecimal groups only.
  const [leadingIpv6Groups = [], trailingIpv6Groups = []] = new URL(
    `http://[${hostWithoutZone({ host: ip })}]`,
  ).hostname
    .slice(1, -1)
    .split('::')
    .map((part) => part.split(':').map((group) => group.padStart(4, '0')));
  const digits =
    leadingIpv6Groups.join('').padEnd(32 - 4 * trailingIpv6Groups.length, '0') + trailingIpv6Groups.join('');
  return `${digits.split('').reverse().join('.')}.ip6.arpa`;
}

function normalizeHostName(host: string): string {
  return host.toLowerCase().replace(/\.$/, '');
}

/** The namespace in a Kubernetes Service name such as `etcd.shop.svc` or `etcd-0.etcd.shop.svc.cluster.local`. */
function getServiceNamespace(host: string): string | undefined {
  return /^.+\.([^.]+)\.svc(?:\.|$)/.exec(normalizeHostName(host))?.[1];
}
