import { type Socket } from 'node:net';

/** Counts the bytes received over a set of connections, without keeping closed connections in memory. */
export class ReceivedBytes {
  readonly #open = new Set<Pick<Socket, 'bytesRead'>>();
  #closed = 0;

  trackSocket(connection: Pick<Socket, 'bytesRead' | 'once'>): void {
    this.#open.add(connection);
    connection.once('close', () => {
      this.#open.delete(connection);
      this.#closed += connection.bytesRead;
    });
  }

  get total(): number {
    return [...this.#open].reduce((sum, { bytesRead }) => sum + bytesRead, this.#closed);
  }
}
