import { KlosetError } from './kloset-error.ts';

type TlsErrorCode =
  /** A key, a ticket or a token would be sent to an `http://` address outside loopback. */
  'http.unencrypted';

type Environment = Readonly<Record<string, string | undefined>>;

/** Lists the hosts, separated by commas, to which the user lets secrets travel without TLS. */
export const ALLOW_HTTP_VARIABLE = 'ETCD_KLOSET_ALLOW_HTTP';

export function isLoopbackUrl({ hostname }: URL): boolean {
  return /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
}

/**
 * Every client calls this before it sends a secret to `url`.
 *
 * @param environment default: that of this process, and none in a browser
 * @throws KlosetError `http.unencrypted` for an `http://` URL, unless its host is loopback or the user has listed it
 */
export function requireTls(
  url: string,
  environment: Environment = (globalThis as { process?: { env: Environment } }).process?.env ?? {},
): void {
  const parsedUrl = URL.parse(url);
  if (parsedUrl?.protocol !== 'http:' || isLoopbackUrl(parsedUrl)) return;
  const withoutBrackets = (host: string): string => host.replace(/[[\]]/g, '');
  const host = withoutBrackets(parsedUrl.hostname);
  const allowedHosts = withoutBrackets(environment[ALLOW_HTTP_VARIABLE] ?? '')
    .toLowerCase()
    .split(/[\s,]+/)
    .filter((each) => each !== '');
  if (allowedHosts.includes(host)) return;
  throw new KlosetError<TlsErrorCode>(
    'http.unencrypted',
    `${parsedUrl.origin} does not use TLS, so the credentials would travel in plain text.`,
    {
      advice: `Use an https:// address. If a VPN or a service mesh encrypts this connection, set ${ALLOW_HTTP_VARIABLE}=${[...allowedHosts, host].join(',')} in the environment.`,
    },
  );
}
