import { type Socket } from 'node:net';

/** The simulated latency and bandwidth of a connection. */
export interface LinkSpeed {
  /** The added latency in milliseconds. */
  readonly delayMs: number;
  /** Undefined means unlimited. */
  readonly bytesPerSecond: number | undefined;
}

/** Callbacks for counting sequential round trips. */
export interface RoundTripCounter {
  /** Called when bytes enter the line. Returns the number of the round trip that they belong to. */
  readonly onEnter: () => number;
  /** Called with that number when the bytes leave the line. */
  readonly onLeave: (roundTrip: number) => void;
}

/** The limit for bytes in flight. It matches a fast link with high latency. */
const MAX_BYTES_IN_FLIGHT = 16 * 1024 * 1024;

/** Forwards one direction of a connection unchanged, with added latency and limited bandwidth. */
export class DelayLine {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #queue: { readonly bytes: Buffer; readonly due: number; readonly roundTrip: number }[] = [];
  readonly #roundTripCounter: RoundTripCounter;
  #queuedBytes = 0;
  #linkFreeAtMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #isPaused = false;
  #ended = false;

  /** @param speed Called for every chunk, so the settings can change at any time. */
  constructor(from: Socket, to: Socket, speed: () => LinkSpeed, roundTripCounter: RoundTripCounter) {
    this.#roundTripCounter = roundTripCounter;
    this.#from = from;
    this.#to = to;
    from.on('data', (bytes: Buffer) => {
      const { delayMs, bytesPerSecond } = speed();
      const now = performance.now();
      const sendStartMs = Math.max(now, this.#linkFreeAtMs);
      this.#linkFreeAtMs =
        bytesPerSecond === undefined ? now : sendStartMs + (bytes.length / bytesPerSecond) * 1000;
      this.#queue.push({
        bytes,
        due: Math.max(now, this.#linkFreeAtMs) + delayMs,
        roundTrip: roundTripCounter.onEnter(),
      });
      this.#queuedBytes += bytes.length;
      if (this.#queuedBytes > MAX_BYTES_IN_FLIGHT) from.pause();
      this.#forwardDueBytes();
    });
    from.on('end', () => {
      this.#ended = true;
      this.#forwardDueBytes();
    });
    to.on('drain', () => this.#forwardDueBytes());
    from.on('close', () => clearTimeout(this.#timer));
  }

  /** Stops forwarding until `resume` is called. */
  pause(): void {
    this.#isPaused = true;
    this.#from.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#from.resume();
    this.#forwardDueBytes();
  }

  #forwardDueBytes(): void {
    clearTimeout(this.#timer);
    if (this.#isPaused || this.#to.destroyed) return;
    while (this.#queue.length > 0 && !this.#to.writableNeedDrain) {
      const waitMs = this.#queue[0]!.due - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.#forwardDueBytes(), waitMs);
        return;
      }
      const { bytes, roundTrip: roundTripNumber } = this.#queue.shift()!;
      this.#queuedBytes -= bytes.length;
      this.#roundTripCounter.onLeave(roundTripNumber);
      this.#to.write(bytes);
      if (this.#queuedBytes <= MAX_BYTES_IN_FLIGHT / 2) this.#from.resume();
    }
    if (this.#ended && this.#queue.length === 0) this.#to.end();
  }
}
