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
  take(): Promise<SftpConnection>;
  close(): Promise<void>;
}

export function createConnectionPool(connect: () => Promise<SftpConnection>): ConnectionPool {
  let connections: SftpConnection[] = [];
  let connecting: Promise<SftpConnection> | undefined;
  let pausedUntil = 0;
  let closed = false;

  function addConnection(connection: SftpConnection): SftpConnection {
    if (closed) {
      connection.close();
      throw systemError('ENOTCONN', 'connect');
    }
    connections.push(connection);
    return connection;
  }

  function connectOnce(): Promise<SftpConnection> {
    connecting ??= connect()
      .then(addConnection, (error: unknown) => {
        pausedUntil = performance.now() + GROW_PAUSE_MS;
        throw error;
      })
      .finally(() => (connecting = undefined));
    return connecting;
  }

  /** Opens another connection in the background. The current request does not wait for it. */
  function grow(): void {
    if (connections.length >= MAX_CONNECTIONS || performance.now() < pausedUntil) return;
    // Some servers allow fewer connections. The existing ones then do all the work.
    connectOnce().catch(() => undefined);
  }

  return {
    async take() {
      if (closed) throw systemError('ENOTCONN', 'connect');
      connections = connections.filter(({ isOpen }) => isOpen);
      const idlest = connections.reduce<SftpConnection | undefined>(
        (a, b) => (a !== undefined && a.busy <= b.busy ? a : b),
        undefined,
      );
      if (idlest === undefined) return connectOnce();
      if (idlest.busy >= BUSY_THRESHOLD) grow();
      return idlest;
    },
    async close() {
      closed = true;
      for (const connection of connections) connection.close();
      // A pending connection closes itself in `addConnection`. Wait for that, or it would keep the process alive.
      await connecting?.catch(() => undefined);
    },
  };
}
