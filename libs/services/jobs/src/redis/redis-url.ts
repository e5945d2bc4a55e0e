import { JobsError } from '../errors.ts';

export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface RedisCredentials {
  readonly username: string | undefined;
  readonly password: string | undefined;
  readonly sentinelUsername: string | undefined;
  readonly sentinelPassword: string | undefined;
}

export interface RedisUrl {
  readonly isTls: boolean;
  /** The URL without user name, password and query. */
  readonly description: string;
  readonly credentials: RedisCredentials;
  /** Only for a Sentinel URL. `name` is the name of the master. */
  readonly sentinel?: { readonly sentinels: readonly Address[]; readonly name: string; readonly db: number };
}

const SENTINEL_PORT = 26379;
/** `URL` accepts only one host, so the list of Sentinels is taken out first. */
const SENTINEL_URL = /^(rediss?\+sentinel:\/\/(?:[^/?#]*@)?)([^/?#]*)(.*)$/is;

/**
 * Parses `redis://[USER:PASSWORD@]HOST[:PORT][/DB]` or `redis+sentinel://[USER:PASSWORD@]HOST[:PORT],…/MASTER[/DB]`.
 * Both start with `rediss` for TLS.
 *
 * @throws JobsError `redis.bad-url`, which does not quote the URL, because it may contain a password
 */
export function parseRedisUrl(text: string): RedisUrl {
  const [, schemeAndUserInfo, sentinelHostsText, pathAndQuery] = SENTINEL_URL.exec(text.trim()) ?? [];
  const url = URL.parse(
    sentinelHostsText === undefined ? text : `${schemeAndUserInfo!}sentinel${pathAndQuery!}`,
  );
  if (url === null) throw badUrlError('it is not a URL');
  if (!/^rediss?(\+sentinel)?:$/.test(url.protocol))
    throw badUrlError('it does not begin with redis:// or rediss://');
  if (url.hostname === '') throw badUrlError('it has no host');
  const resultWithoutSentinel = {
    isTls: url.protocol.startsWith('rediss'),
    description: `${url.protocol}//${sentinelHostsText ?? url.host}${url.pathname === '/' ? '' : url.pathname}`,
    credentials: readCredentials(url),
  };
  if (sentinelHostsText === undefined) {
    if (!/^(\/\d*)?$/.test(url.pathname)) throw badUrlError('its path must be a database number');
    return resultWithoutSentinel;
  }
  const [, masterName, db = '0'] = /^\/([\w.-]+)(?:\/(\d+))?\/?$/.exec(url.pathname) ?? [];
  if (masterName === undefined)
    throw badUrlError('its path must be the name of the master that the Sentinels monitor');
  return {
    ...resultWithoutSentinel,
    sentinel: {
      sentinels: sentinelHostsText.split(',').map(parseSentinelAddress),
      name: masterName,
      db: Number(db),
    },
  };
}

/** Returns the URL without user name, password and query, for logs and messages. */
export function describeRedis(url: string): string {
  return parseRedisUrl(url).description;
}

/**
 * The Sentinel password defaults to the Redis password. Sentinels usually have the same password or none, and a
 * Sentinel without a password accepts any.
 */
function readCredentials({ username, password, searchParams }: URL): RedisCredentials {
  // ioredis also takes its options from the query.
  const readCredential = (encoded: string, parameter: string): string | undefined =>
    decodeUrlComponent(encoded) || (searchParams.get(parameter) ?? undefined);
  return {
    username: readCredential(username, 'username'),
    password: readCredential(password, 'password'),
    sentinelUsername: readCredential('', 'sentinelUsername'),
    sentinelPassword: readCredential('', 'sentinelPassword') ?? readCredential(password, 'password'),
  };
}

function decodeUrlComponent(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw badUrlError('a % in its user name or password must be written as %25');
  }
}

function parseSentinelAddress(text: string): Address {
  const { hostname = '', port = '' } = URL.parse(`redis://${text.trim()}`) ?? {};
  if (hostname === '') throw badUrlError('a Sentinel is not given as host:port');
  return { host: hostname.replace(/^\[|\]$/g, ''), port: port === '' ? SENTINEL_PORT : Number(port) };
}

export function badUrlError(reason: string): JobsError {
  return new JobsError('redis.bad-url', `The address of Redis is not valid: ${reason}.`, {
    advice:
      'Write it as redis://host:6379, as rediss://user:password@host:6379 with TLS, or as redis+sentinel://host1:26379,host2:26379/MASTER with Sentinel.',
  });
}
