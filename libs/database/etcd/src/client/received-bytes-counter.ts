import { type EventEmitter } from 'node:events';
import { type Socket } from 'node:net';

/** Counts the bytes received over a set of connections, without keeping closed connections in memory. */
export class ReceivedBytes {
  readonly #openSockets = new Set<Pick<Socket, 'bytesRead'>>();
  #closedSocketBytes = 0;

  trackSocket(connection: Pick<Socket, 'bytesRead'> & Pick<EventEmitter, 'once'>): void {
    this.#openSockets.add(connection);
    connection.once('close', () => {
      this.#openSockets.delete(connection);
      this.#closedSocketBytes += connection.bytesRead;
    });
  }

  get total(): number {
    return [...this.#openSockets].reduce((sum, { bytesRead }) => sum + bytesRead, this.#closedSocketBytes);
  }
}
