import { Socket } from 'node:net';
import { type Redis, type RedisOptions, SentinelConnector } from 'ioredis';
import { JobsError } from '../errors.ts';
import { type ConnectionSettings, installCredentialGetters } from './connection-settings.ts';
import { toRedisError } from './redis-errors.ts';
import { type RedisUrl } from './redis-url.ts';

/** A Sentinel that does not answer within this time is skipped. */
const SENTINEL_TIMEOUT_MS = 2000;

/** Returns the ioredis options that find the master through Sentinel, and follow its failovers. */
export function toSentinelOptions(
  { sentinels, name, db }: NonNullable<RedisUrl['sentinel']>,
  settings: ConnectionSettings,
): Omit<RedisOptions, 'replyMapping'> {
  class Connector extends SentinelConnector {
    constructor(connectorOptions: unknown) {
      const options = connectorOptions as RedisOptions;
      super(options);
      installCredentialGetters(options, settings);
      // ioredis prints the errors of its connections to Sentinels unless they have a listener.
      const originalConnectToSentinel = Reflect.get(this, 'connectToSentinel') as (
        ...args: unknown[]
      ) => Redis;
      Reflect.set(this, 'connectToSentinel', (...args: unknown[]) =>
        originalConnectToSentinel.apply(this, args).on('error', () => undefined),
      );
    }

    /**
     * Asks each Sentinel once. A failure counts as a failed connection, so that `retryStrategy` and
     * `maxRetriesPerRequest` apply as they do without Sentinel.
     */
    override async connect(): ReturnType<SentinelConnector['connect']> {
      const sentinelErrorMessages: string[] = [];
      try {
        if (settings.tls !== undefined) this.options.tls = this.options.sentinelTLS = settings.tls();
        return await super.connect((_type, error) => sentinelErrorMessages.push(error.message));
      } catch (error) {
        this.firstError =
          error instanceof Error ? toSentinelError(name, sentinelErrorMessages, error) : undefined;
        return new Socket().destroy();
      }
    }
  }
  return {
    Connector,
    sentinels: [...sentinels],
    name,
    db,
    enableTLSForSentinelMode: settings.tls !== undefined,
    sentinelRetryStrategy: () => null,
    sentinelCommandTimeout: SENTINEL_TIMEOUT_MS,
    // Without the failover detector, a client would keep writing to the old master, whose writes are then discarded.
    failoverDetector: true,
    sentinelMaxConnections: 3,
  };
}

/** Explains why no Sentinel named a master. `sentinelErrorMessages` has the error that ioredis reported for each Sentinel. */
function toSentinelError(masterName: string, sentinelErrorMessages: readonly string[], error: Error): Error {
  const options = { retryable: true, cause: new Error(sentinelErrorMessages.join('; ') || error.message) };
  if (sentinelErrorMessages.some((message) => /No such master|invalid reply/.test(message)))
    return new JobsError('redis.unreachable', `The Sentinels know no master named ${masterName}.`, {
      ...options,
      advice:
        'Check the name at the end of the Redis URL. `redis-cli -p 26379 SENTINEL MASTERS` lists the names.',
    });
  if (sentinelErrorMessages.some((message) => /WRONGPASS|NOAUTH/.test(message)))
    return new JobsError('redis.denied', 'The Sentinels rejected the credentials.', {
      ...options,
      advice:
        'If their password differs from that of Redis, add ?sentinelPassword=PASSWORD to the Redis URL.',
    });
  if (toRedisError(error) === undefined) return error;
  return new JobsError('redis.unreachable', 'No Sentinel of Redis answers.', {
    ...options,
    advice: 'Check their addresses in the Redis URL, and whether they require TLS (rediss+sentinel://).',
  });
}
