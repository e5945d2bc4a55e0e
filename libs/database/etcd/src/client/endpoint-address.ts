import net from 'node:net';
import { EtcdError } from './etcd-error.ts';

export interface EndpointAddress {
  /** The endpoint as the user gave it, for messages. */
  readonly text: string;
  /** A host name or IP address without brackets. A link-local address includes its zone: `fe80::1%eth0`. */
  readonly host: string;
  readonly port: number;
  /** Undefined if the scheme was omitted, in which case the TLS settings decide. */
  readonly secure: boolean | undefined;
}

const SHAPE = /^(?:([a-z][a-z0-9+.-]*):\/\/)?(.*?)\/?$/i;
const HOST_AND_PORT = /^(?:\[([^\]]*)\]|([^:[\]]*))(?::([^/]*))?(\/.*)?$/;
/** An IPv6 zone, introduced by `%` or by its URL encoding `%25` (RFC 6874). */
const ZONE = /%(?:25)?([\w.-]+)$/;
const HOST_NAME = /^[a-z0-9_](?:[a-z0-9_.-]*[a-z0-9_.])?$/i;

/** @throws EtcdError `etcd.bad-endpoint` */
export function parseEndpoint(endpointText: string): EndpointAddress {
  // Docker keeps quotes from environment files, so the first and last endpoint of a list may each have one.
  const unquotedEndpoint = endpointText.trim().replaceAll(/^["']|["']$/g, '');
  const [, scheme, textAfterScheme = ''] = SHAPE.exec(unquotedEndpoint) ?? [];
  if (textAfterScheme.includes('@')) {
    throw badEndpointError(
      'An endpoint contains a user name or password.',
      'Give the user and password separately, not in the endpoint.',
    );
  }
  if (unquotedEndpoint.includes(',')) {
    throw badEndpointError(
      `"${unquotedEndpoint}" is a list of endpoints, not one.`,
      'Give each endpoint separately.',
    );
  }
  const usesTls = isTlsScheme(scheme?.toLowerCase(), unquotedEndpoint);
  if (net.isIPv6(textAfterScheme)) {
    throw badEndpointError(
      `The endpoint "${unquotedEndpoint}" is an IPv6 address without brackets.`,
      `Write [ADDRESS]:PORT, for example [::1]:2379.`,
    );
  }
  const [, bracketedHost, plainHost, portText, pathAfterPort] = HOST_AND_PORT.exec(textAfterScheme) ?? [];
  const host = bracketedHost?.replace(ZONE, '%$1') ?? plainHost ?? '';
  const isValidHost =
    bracketedHost === undefined
      ? HOST_NAME.test(host)
      : // Brackets belong around IPv6 addresses; etcdctl takes them around others too.
        net.isIP(host) !== 0;
  if (!isValidHost) {
    throw badEndpointError(
      `The endpoint "${unquotedEndpoint}" has no valid host.`,
      'Write host:port, http://host:port or https://host:port.',
    );
  }
  if (pathAfterPort !== undefined) {
    throw badEndpointError(
      `The endpoint "${unquotedEndpoint}" has a path after its port: ${pathAfterPort}.`,
      'Write host:port, http://host:port or https://host:port.',
    );
  }
  if (portText === undefined) {
    throw badEndpointError(
      `The endpoint "${unquotedEndpoint}" names no port.`,
      `Write ${unquotedEndpoint.replace(/\/$/, '')}:2379, if the member listens at etcd's usual port.`,
    );
  }
  const port = /^\d+$/.test(portText) ? Number(portText) : 0;
  if (port < 1 || port > 65535) {
    throw badEndpointError(
      `The endpoint "${unquotedEndpoint}" has no valid port: ${portText === '' ? 'nothing follows the colon' : portText}.`,
      'Ports go from 1 to 65535.',
    );
  }
  return { text: unquotedEndpoint, host, port, secure: usesTls };
}

/** Normalises an address, so that different spellings of it compare as equal. */
export function toNormalizedHostPort({ host, port }: EndpointAddress): string {
  const [address, zone] = host.split('%');
  // Interface names are case-sensitive.
  const normalizedHost = zone === undefined ? host.toLowerCase() : `${address!.toLowerCase()}%${zone}`;
  return net.isIPv6(host) ? `[${normalizedHost}]:${port}` : `${normalizedHost}:${port}`;
}

/** Returns the host without its IPv6 zone, which is meaningful only on this machine (RFC 6874, 1). */
export function hostWithoutZone({ host }: Pick<EndpointAddress, 'host'>): string {
  return host.split('%', 1)[0]!;
}

function isTlsScheme(scheme: string | undefined, text: string): boolean | undefined {
  switch (scheme) {
    case undefined:
      return undefined;
    case 'http':
      return false;
    case 'https':
      return true;
    default:
      throw badEndpointError(
        `The endpoint "${text}" has a scheme that is not supported: ${scheme}.`,
        'Write host:port, http://host:port or https://host:port.',
      );
  }
}

function badEndpointError(message: string, advice: string): EtcdError {
  return new EtcdError('etcd.bad-endpoint', message, { advice });
}
