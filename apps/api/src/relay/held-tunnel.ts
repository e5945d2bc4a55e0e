import { randomUUID } from 'node:crypto';
import { type Socket } from 'node:net';
import { type WebSocket } from 'ws';

/** How long a worker may wait for the job to open its connection. */
const WAIT_MS = 15_000;
const MAX_WORKERS = 100;

/** The WebSocket of one join job, and the workers that are connected through it. */
export class HeldTunnel {
  readonly #socket: WebSocket;
  readonly #workers = new Set<Socket>();
  readonly #waitingByTicket = new Map<string, Socket>();
  #hasAnswered = true;

  constructor(socket: WebSocket) {
    this.#socket = socket.on('error', () => undefined).on('pong', () => (this.#hasAnswered = true));
  }

  /** Asks the job to open a connection for a worker. @returns false if the job has too many */
  requestConnection(worker: Socket): boolean {
    if (this.#workers.size >= MAX_WORKERS) return false;
    const ticket = randomUUID();
    this.#workers.add(worker);
    this.#waitingByTicket.set(ticket, worker);
    worker.setTimeout(WAIT_MS, () => worker.destroy());
    worker.once('close', () => {
      this.#workers.delete(worker);
      this.#waitingByTicket.delete(ticket);
    });
    this.#socket.send(ticket);
    return true;
  }

  /** Each ticket works once. */
  takeWaitingWorker(ticket: string): Socket | undefined {
    const worker = this.#waitingByTicket.get(ticket);
    this.#waitingByTicket.delete(ticket);
    return worker?.setTimeout(0);
  }

  /** Ends the tunnel if the job has not answered the last ping. Its connections end too, because its host may be off. */
  ping(): void {
    if (this.#hasAnswered) this.#socket.ping();
    else this.destroy();
    this.#hasAnswered = false;
  }

  /** Closes only the tunnel. Its connections continue. */
  close(): void {
    this.#socket.terminate();
  }

  destroy(): void {
    this.close();
    for (const worker of this.#workers) worker.destroy();
  }
}
