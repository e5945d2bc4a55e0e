import { type SftpConnection } from './sftp-connection.ts';
import { systemError } from '../local/system-error.ts';

/** Servers limit connections (sshd: MaxStartups 10, MaxSessions 10), so requests share a few. */
const MAX_CONNECTIONS = 4;

/**
 * A new connection is opened only when every existing one has this many requests, because a handshake is
 * slow.
 */
const BUSY_THRESHOLD = 4;

/** After a failed connection attempt, the pool does not try to grow for this long. */
const GROW_PAUSE_MS = 30_000;

/** Connections to one server, opened on demand and replaced when they are lost. */
export interface ConnectionPool {
  /** Returns the least busy connection. */
  getLeastBusyConnection(): Promise<SftpConnection>;
  close(): Promise<void>;
}

export function createConnectionPool(connect: () => Promise<SftpConnection>): ConnectionPool {
  let connections: SftpConnection[] = [];
  let connectPromise: Promise<SftpConnection> | undefined;
  let growthPausedUntilMs = 0;
  let isClosed = false;

  function addConnection(connection: SftpConnection): SftpConnection {
    if (isClosed) {
      connection.close();
      throw systemError('ENOTCONN', 'connect');
    }
    connections.push(connection);
    return connection;
  }

  function startOrJoinConnectAttempt(): Promise<SftpConnection> {
    connectPromise ??= connect()
      .then(addConnection, (error: unknown) => {
        growthPausedUntilMs = performance.now() + GROW_PAUSE_MS;
        throw error;
      })
      .finally(() => (connectPromise = undefined));
    return connectPromise;
  }

  /** Opens another connection in the background. The current request does not wait for it. */
  function growPool(): void {
    if (connections.length >= MAX_CONNECTIONS || performance.now() < growthPausedUntilMs) return;
    // Ignore a failure, because some servers allow fewer connections than the pool does. The existing connections then
    // handle all requests.
    startOrJoinConnectAttempt().catch(() => undefined);
  }

  return {
    async getLeastBusyConnection() {
      if (isClosed) throw systemError('ENOTCONN', 'connect');
      connections = connections.filter(({ isOpen }) => isOpen);
      const leastBusyConnection = connections.reduce<SftpConnection | undefined>(
        (a, b) => (a !== undefined && a.busy <= b.busy ? a : b),
        undefined,
      );
      if (leastBusyConnection === undefined) return startOrJoinConnectAttempt();
      if (leastBusyConnection.busy >= BUSY_THRESHOLD) growPool();
      return leastBusyConnection;
    },
    async close() {
      isClosed = true;
      for (const connection of connections) connection.close();
      // A pending connection closes itself in `addConnection`. Wait for that, or it would keep the process alive.
      await connectPromise?.catch(() => undefined);
    },
  };
}
