import { type ConnectionOptions } from 'node:tls';
import { exponentialDelayMs } from '@etcd-kloset/timing';
import { type Redis } from 'ioredis';
import { buildTlsContext } from '@etcd-kloset/http';
import { type JobsError } from '../errors.ts';
import { type RedisTls } from './connection-settings.ts';
import { bracedPrefix } from './key-names.ts';
import { MasterRedis, trackMaster } from './master-connector.ts';
import { toRedisError } from './redis-errors.ts';
import { parseRedisUrl, type RedisCredentials } from './redis-url.ts';
import { toSentinelOptions } from './sentinel-connector.ts';

export interface ConnectRedisOptions {
  /**
   * A `redis://` or `redis+sentinel://` URL, which starts with `rediss` for TLS. It may include a user name and
   * password, and is never printed.
   */
  readonly url: string;
  /** Reads the URL again before each connection, so that its credentials can change. Its address cannot. */
  readonly readUrl?: (() => string) | undefined;
  /** The prefix of all keys, with or without braces. Default: `etcd-kloset`. */
  readonly prefix?: string;
  /**
   * Further TLS options, such as a CA or a client certificate. A function is called before each connection.
   */
  readonly tls?: RedisTls | (() => RedisTls);
  /**
   * If true, commands fail within seconds while Redis is unavailable (`orRedisError` converts that to
   * `redis.unreachable`), which suits request handlers. Default: false, so commands wait for Redis, which
   * workers need.
   */
  readonly failFast?: boolean;
  /** Called for each connection error, for logging. The client reconnects automatically. */
  readonly onError?: (error: JobsError | Error) => void;
  /** Shown in `CLIENT LIST`. */
  readonly name?: string;
  /** The `source` of events emitted through this handle. Default: `EVENT_SOURCE`. */
  readonly source?: string;
}

export interface RedisHandle {
  readonly client: Redis;
  /** The key prefix in braces, such as `{etcd-kloset}`. */
  readonly prefix: string;
  readonly failFast: boolean;
  readonly source?: string | undefined;
  /**
   * The services set this, to give each event that they emit the labels of its cluster. It resolves to undefined if they are
   * unknown. With `wasJustRead`, the process has read the cluster's definition for the work that the event reports.
   */
  readonly findClusterLabels?: (
    cluster: string,
    options: { readonly wasJustRead: boolean },
  ) => Promise<Readonly<Record<string, string>> | undefined>;
  /** The URL without user name and password, for logs. */
  readonly address: string;
  /** Opens a separate connection that waits while Redis is unavailable. The caller must `disconnect` it. */
  duplicateForBlocking(): Redis;
  /**
   * Closes the main connection, even if Redis is unavailable. Connections from `duplicateForBlocking` stay
   * open.
   */
  close(): Promise<void>;
}

/**
 * A connection counts as dead if a reply takes this long. This exceeds the timeout of every blocking command.
 */
const SOCKET_TIMEOUT_MS = 30_000;
const CONNECT_MS = 10_000;
const FAST_COMMAND_MS = 5000;
const QUIT_TIMEOUT_MS = 1000;

/**
 * Connects in the background and reconnects as needed, so Redis may be unavailable at any time. BullMQ
 * forbids the `keyPrefix` option of ioredis, so build key names with `keys`.
 */
export function connectRedis(options: ConnectRedisOptions): RedisHandle {
  const { failFast = false } = options;
  const { tls, url } = options;
  const { sentinel, description: redactedUrl, ...parsedUrl } = parseRedisUrl(url);
  const isTls = parsedUrl.isTls || tls !== undefined;
  const credentialAndTlsReaders = {
    credentials: createCredentialsReader(parsedUrl.credentials, options.readUrl),
    tls: isTls ? () => toConnectionOptions(typeof tls === 'function' ? tls() : tls) : undefined,
  };
  const masterTracker = trackMaster(credentialAndTlsReaders);
  const openClient = (shouldFailFast: boolean): Redis => {
    const { mostMs: maxReconnectDelayMs, ...retryOptions } = shouldFailFast ? FAIL_FAST : WAIT_FOR_REDIS;
    const clientOptions = {
      ...COMMON_OPTIONS,
      ...masterTracker.options,
      ...retryOptions,
      ...(isTls && { tls: {} }),
      retryStrategy: (times: number): number =>
        reconnectDelayMs(masterTracker.tries(times), maxReconnectDelayMs),
      connectionName: options.name,
    };
    const newClient =
      sentinel === undefined
        ? new MasterRedis(url, clientOptions)
        : new MasterRedis({ ...clientOptions, ...toSentinelOptions(sentinel, credentialAndTlsReaders) });
    return attachErrorListener(newClient, options.onError);
  };
  const client = openClient(failFast);
  return {
    client,
    prefix: bracedPrefix(options.prefix),
    failFast,
    source: options.source,
    address: redactedUrl,
    duplicateForBlocking: () => openClient(false),
    close: () => closeClient(client),
  };
}

function toConnectionOptions(tls: RedisTls = {}): ConnectionOptions {
  const { servername: _servername, rejectUnauthorized: _rejectUnauthorized, ...contextOptions } = tls;
  return { secureContext: buildTlsContext(contextOptions), ...tls };
}

function createCredentialsReader(
  initial: RedisCredentials,
  readUrl: ConnectRedisOptions['readUrl'],
): () => RedisCredentials {
  let lastValidCredentials = initial;
  return () => {
    try {
      if (readUrl !== undefined) lastValidCredentials = parseRedisUrl(readUrl()).credentials;
    } catch {
      // Keep the previous credentials, because the file with the URL may be partly written. If they were revoked, Redis
      // reports an error.
    }
    return lastValidCredentials;
  };
}

const COMMON_OPTIONS = {
  connectTimeout: CONNECT_MS,
  keepAlive: 10_000,
  disconnectTimeout: 500,
  socketTimeout: SOCKET_TIMEOUT_MS,
} as const;

/**
 * BullMQ workers require that commands are never abandoned. `mostMs` is the longest delay between
 * reconnection attempts.
 */
const WAIT_FOR_REDIS = { maxRetriesPerRequest: null, mostMs: 2000 } as const;

/**
 * A command survives one lost connection. If the next connection fails too, the command is dropped instead of
 * being sent late.
 */
const FAIL_FAST = { maxRetriesPerRequest: 1, commandTimeout: FAST_COMMAND_MS, mostMs: 500 } as const;

/** Exponential back-off in milliseconds, with jitter so that workers do not all reconnect at once. */
function reconnectDelayMs(attempt: number, maxBaseDelayMs: number): number {
  return Math.round(exponentialDelayMs(50, maxBaseDelayMs, attempt) * (0.5 + Math.random()));
}

function attachErrorListener(client: Redis, onError: ConnectRedisOptions['onError']): Redis {
  // Without a listener ioredis prints errors itself.
  client.on('error', (error: Error) => {
    // Remove the command from the error, because a failed AUTH command contains the password and callers receive this
    // same error object.
    if ('command' in error) delete error.command;
    onError?.(toRedisError(error) ?? error);
  });
  return client;
}

async function closeClient(client: Redis): Promise<void> {
  if (client.status === 'ready') {
    // Disconnect after a timeout, because a frozen Redis never answers QUIT.
    const timer = setTimeout(() => disconnect(client), QUIT_TIMEOUT_MS);
    await client.quit().catch(() => undefined);
    clearTimeout(timer);
  }
  disconnect(client);
}

/** Closes a connection without QUIT. Disconnecting twice would keep the process alive for a while. */
export function disconnect(client: Redis): void {
  if (client.status !== 'end') client.disconnect();
}
