import { readFileSync } from 'node:fs';
import { Agent as HttpAgent } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import { getCACertificates } from 'node:tls';
import { type HttpLimits } from '../http/request-limits.ts';
import { StorageError } from '../storage-error.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Creates HTTP agents that use the proxies from the environment. They trust the system CAs plus the one in
 * `caFile` or `AWS_CA_BUNDLE`.
 *
 * @throws StorageError `storage.bad-url` if `caFile` has no readable certificate
 */
export function createAgents(
  caFile: string | undefined,
  { requestsAtOnce, idleMs }: HttpLimits,
  environment: Environment,
): { readonly httpAgent: HttpAgent; readonly httpsAgent: HttpsAgent } {
  const options = {
    keepAlive: true,
    maxSockets: requestsAtOnce,
    timeout: idleMs,
    proxyEnv: readProxySettings(environment),
  };
  const authority = readCaFile(caFile ?? environment['AWS_CA_BUNDLE'] ?? '');
  if (caFile !== undefined && authority === undefined) throw badCaFileError(caFile);
  return {
    httpAgent: new HttpAgent(options),
    httpsAgent: new HttpsAgent({
      ...options,
      ...(authority !== undefined && { ca: [...getCACertificates('default'), authority] }),
    }),
  };
}

/** Returns undefined if the file is unreadable or has no certificate. */
function readCaFile(file: string): string | undefined {
  try {
    const text = readFileSync(file, 'utf8');
    return text.includes('-----BEGIN CERTIFICATE-----') ? text : undefined;
  } catch {
    return undefined;
  }
}

function badCaFileError(file: string): StorageError {
  return new StorageError('storage.bad-url', `The ca-file ${file} has no readable certificate.`, {
    advice: "Give a PEM file with the CA certificate that signed the server's certificate.",
  });
}

/** Loopback addresses never go through a proxy. */
const LOOPBACK = ['localhost', '127.0.0.0/8', '::1'];

/**
 * Converts the proxy variables to the form that Node expects. Like other tools, it accepts a proxy without a
 * scheme, CIDR ranges and parent domains in `NO_PROXY`, and prefers the lower-case variables.
 */
export function readProxySettings(
  environment: Environment,
): Record<'HTTP_PROXY' | 'HTTPS_PROXY' | 'NO_PROXY', string> {
  const readVariable = (name: string): string => environment[name.toLowerCase()] ?? environment[name] ?? '';
  const readProxyUrl = (name: string): string => {
    const text = readVariable(name).trim();
    const url = /^[a-z0-9]+:\/\//i.test(text) ? text : `http://${text}`;
    return URL.canParse(url) ? url : '';
  };
  return {
    HTTP_PROXY: readProxyUrl('HTTP_PROXY'),
    HTTPS_PROXY: readProxyUrl('HTTPS_PROXY'),
    NO_PROXY: [...LOOPBACK, ...readVariable('NO_PROXY').split(/[\s,]+/)]
      .flatMap(expandNoProxyEntry)
      .join(','),
  };
}

function expandNoProxyEntry(entry: string): string[] {
  const [, address, bits] = /^(\d+\.\d+\.\d+\.\d+)\/(\d+)$/.exec(entry) ?? [];
  if (address !== undefined) return cidrToRange(address, Number(bits));
  const isName = /^[a-z0-9][a-z0-9.-]*[a-z][a-z0-9-]*$/i.test(entry);
  return entry === '' ? [] : isName ? [entry, `.${entry}`] : [entry];
}

/** Converts a CIDR range to the form `first-last`. */
function cidrToRange(address: string, bits: number): string[] {
  const number = address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
  const size = 2 ** (32 - bits);
  const first = Math.floor(number / size) * size;
  const formatIpv4 = (value: number): string =>
    [24, 16, 8, 0].map((shift) => Math.floor(value / 2 ** shift) % 256).join('.');
  return bits > 32 || number >= 2 ** 32 ? [] : [`${formatIpv4(first)}-${formatIpv4(first + size - 1)}`];
}
