import { type ConnectionOptions } from 'node:tls';
import { type RedisOptions } from 'ioredis';
import { type RedisCredentials } from './redis-url.ts';

export type RedisTls = Pick<ConnectionOptions, 'ca' | 'cert' | 'key' | 'servername' | 'rejectUnauthorized'>;

/** The settings that can change while a client exists. */
export interface ConnectionSettings {
  /** Returns the current credentials. It never throws. */
  readonly credentials: () => RedisCredentials;
  /** Undefined without TLS. */
  readonly tls: (() => ConnectionOptions) | undefined;
}

const CREDENTIALS = ['username', 'password', 'sentinelUsername', 'sentinelPassword'] as const;

/**
 * Turns the credentials in a client's options into getters, which ioredis reads for every connection. BullMQ copies
 * the options for its own clients, so this must be called from the connector, which every client constructs.
 */
export function installCredentialGetters(
  options: RedisOptions,
  { credentials: readCredentials }: Pick<ConnectionSettings, 'credentials'>,
): void {
  for (const optionName of CREDENTIALS)
    Object.defineProperty(options, optionName, { get: () => readCredentials()[optionName] });
}
