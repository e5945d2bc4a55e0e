import { connect as connectPlain, isIP, Socket } from 'node:net';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';
import { AbstractConnector, Redis, type RedisOptions } from 'ioredis';
import { type ConnectionSettings, installCredentialGetters } from './connection-settings.ts';
import { type Address, badUrlError } from './redis-url.ts';

type EmitError = (type: string, error: Error) => void;

/** Rejections that follow each other within this time increase the reconnection back-off. */
const REFUSALS_APART_MS = 10_000;

/** The ioredis options and retry state that keep connections on the writable server. */
interface Master {
  readonly options: Pick<RedisOptions, 'Connector' | 'reconnectOnError'>;
  /**
   * Adjusts the attempt count for `retryStrategy`, so that repeated rejections after connecting still back
   * off.
   */
  tries(times: number): number;
}

/**
 * Keeps connections on the server that accepts writes, including after a failover: a connection that reaches
 * a replica reconnects. In a Redis Cluster all keys are in one slot (see `bracedPrefix`), so one connection
 * is enough, and a `MOVED` reply names the right node. Connections that share the returned options also share
 * that node address.
 */
export function trackMaster({
  credentials: readCredentials,
  tls: readTlsOptions,
}: ConnectionSettings): Master {
  /** The cluster node that owns the keys, if it is not the configured address. */
  let slotOwnerAddress: Address | undefined;
  let lastAddress: Address | undefined;
  let wasCommandRejected = false;
  let recentRejectionCount = 0;
  let lastRejectedAtMs = -Infinity;

  class MasterConnector extends AbstractConnector {
    readonly #options: RedisOptions;
    #emitError: EmitError = () => undefined;

    constructor(options: unknown) {
      const redisOptions = options as RedisOptions;
      super(redisOptions.disconnectTimeout!);
      this.#options = redisOptions;
      installCredentialGetters(redisOptions, { credentials: readCredentials });
    }

    override connect(emitError: EmitError): Promise<Socket> {
      const { host = 'localhost', port = 6379, family } = this.#options;
      const targetAddress = slotOwnerAddress ?? { host, port };
      lastAddress = targetAddress;
      this.#emitError = emitError;
      this.connecting = true;
      const socket = openSocket(
        { ...targetAddress, family },
        host,
        readTlsOptions && (() => ({ ...(this.#options.tls as ConnectionOptions), ...readTlsOptions() })),
      );
      this.stream = socket;
      if (socket.errored !== null) this.firstError = socket.errored;
      socket.once('error', (error) => (this.firstError = error));
      socket.once('close', () => {
        // The node may be gone permanently. Fall back to the configured address, which redirects to the new
        // owner.
        if (slotOwnerAddress === targetAddress) slotOwnerAddress = undefined;
      });
      return Promise.resolve(socket);
    }

    /**
     * Rejects a read-only replica right after connecting. Cluster nodes pass, because they redirect with
     * `MOVED`.
     */
    override check(info: Readonly<Record<string, string>>): boolean {
      // Valkey calls the field `server_mode`.
      if ((info['redis_mode'] ?? info['server_mode']) === 'sentinel') {
        this.#emitError('error', badUrlError('it is the address of a Sentinel'));
        return false;
      }
      if (info['cluster_enabled'] === '1' || !isReadOnlyReplica((name) => info[name])) return true;
      this.#emitError('error', new Error('READONLY It is a replica.'));
      return false;
    }
  }

  /** @returns whether the rejected command can succeed on another server, or on this one later */
  function handleRedirectOrReadOnly(message: string): boolean {
    const [, host, port] = /^MOVED \d+ (.*):(\d+)$/.exec(message) ?? [];
    // Errors from Lua scripts have READONLY in the middle of the message.
    if (port === undefined) return /^(CLUSTERDOWN|TRYAGAIN) |(^|[ -])READONLY /.test(message);
    // An empty host means another port on the same host.
    slotOwnerAddress = { host: host === '' ? lastAddress!.host : host!, port: Number(port) };
    return true;
  }

  return {
    options: {
      Connector: MasterConnector,
      reconnectOnError: ({ message }) => {
        if (!handleRedirectOrReadOnly(message)) return false;
        wasCommandRejected = true;
        // For ioredis, 2 means: reconnect and resend the command.
        return 2;
      },
    },
    tries(times) {
      const now = performance.now();
      if (now - lastRejectedAtMs > REFUSALS_APART_MS) recentRejectionCount = 0;
      if (wasCommandRejected) {
        recentRejectionCount++;
        lastRejectedAtMs = now;
        wasCommandRejected = false;
      }
      return Math.max(times, recentRejectionCount);
    },
  };
}

/** Decides from the fields of `INFO` whether the server is a read-only replica. */
export function isReadOnlyReplica(readInfoField: (name: string) => string | undefined): boolean {
  return readInfoField('role') === 'slave' && readInfoField('slave_read_only') !== '0';
}

/**
 * @param givenHost the configured host name, against which the certificate is checked if `to` is an IP address
 */
function openSocket(
  to: Address & { readonly family: number | undefined },
  givenHost: string,
  readTlsOptions: (() => ConnectionOptions) | undefined,
): Socket {
  if (readTlsOptions === undefined) return connectPlain(to);
  const servername = isIP(to.host) === 0 ? to.host : givenHost;
  try {
    return connectTls({ ...to, ...(isIP(servername) === 0 ? { servername } : {}), ...readTlsOptions() });
  } catch (error) {
    // ioredis retries after a socket error but not after an exception, so return a socket that has failed.
    return new Socket().destroy(error as Error);
  }
}

export class MasterRedis extends Redis {
  /**
   * BullMQ copies the client for its blocking commands, and removes its error listener when it closes the copy. The copy keeps a
   * listener of its own, because ioredis would otherwise print a late socket error as a stack trace.
   */
  override duplicate<Override extends Partial<RedisOptions> | undefined = undefined>(
    overrides?: Override,
  ): ReturnType<typeof Redis.prototype.duplicate<Override>> {
    return super.duplicate(overrides).on('error', () => undefined);
  }

  /**
   * Resends commands that the wrong server rejected, except commands in a transaction, which would then run
   * without the others.
   */
  override handleReconnection(error: Error, item: Parameters<Redis['handleReconnection']>[1]): void {
    if ('inTransaction' in item.command && item.command.inTransaction === true) {
      if (this.options.reconnectOnError?.(error) !== false) this.disconnect(true);
      item.command.reject(error);
    } else super.handleReconnection(error, item);
  }
}
