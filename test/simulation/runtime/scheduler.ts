/*
 * Virtual time for simulated processes. Time stands still while code runs, and then jumps to the next timer.
 *
 * Each process has its own wall clock and monotonic clock, and can be paused. Code finds its process through the asynchronous context.
 */
import { AsyncLocalStorage } from 'node:async_hooks';

const nextTurn = globalThis.setImmediate;

const MAX_TURNS = 1_000_000;

export const START_MS = Date.parse('2031-03-01T00:00:00Z');

let processCount = 0;

export class SimulatedProcess {
  readonly id: number = processCount++;
  /** How far the wall clock is ahead of the true time. */
  clockErrorMs = 0;
  /** How long the monotonic clock has stood still, as it does in a saved virtual machine. */
  frozenMs = 0;
  isPaused = false;
  /** The timers that became due during a pause. */
  readonly overdue: Timer[] = [];
}

export interface Timer {
  readonly process: SimulatedProcess;
  /** By the monotonic clock of the process. */
  readonly dueMs: number;
  callback: (() => void) | undefined;
}

const context = new AsyncLocalStorage<SimulatedProcess>();
const DRIVER = new SimulatedProcess();

class Scheduler {
  /** The true time, in milliseconds since 1970. */
  now = START_MS;
  /** How far the wall clocks of all hosts are ahead. */
  clockErrorMs = 0;
  /** The next timer is the last. Timers with the same time run in the order of their creation. */
  #queue: { readonly at: number; readonly timer: Timer }[] = [];

  #realWork: Promise<unknown> | undefined;

  get process(): SimulatedProcess {
    return context.getStore() ?? DRIVER;
  }

  reset(): void {
    this.now = START_MS;
    this.clockErrorMs = 0;
    this.#queue = [];
  }

  spawn<T>(process: SimulatedProcess, main: () => T): T {
    return context.run(process, main);
  }

  after(delayMs: number, callback: () => void, process = this.process): Timer {
    const timer = { process, dueMs: this.now - process.frozenMs + Math.max(0, Math.ceil(delayMs)), callback };
    this.#enqueue(timer);
    return timer;
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.after(delayMs, resolve));
  }

  resume(process: SimulatedProcess): void {
    process.isPaused = false;
    for (const timer of process.overdue.splice(0)) this.#enqueue(timer);
  }

  /** Stops the time until real I/O has finished. */
  withoutTime<T>(work: Promise<T>): Promise<T> {
    this.#realWork = work.catch(() => undefined);
    return work;
  }

  /** Runs timers until `main` has finished. @throws if it hangs */
  async run<T>(main: Promise<T>): Promise<T> {
    const state = { isDone: false };
    const finish = (): void => void (state.isDone = true);
    main.then(finish, finish);
    for (let turn = 0; turn < MAX_TURNS; turn++) {
      // All promises and ticks that can run have run by the next turn of the real event loop.
      await new Promise((resolve) => nextTurn(resolve));
      if (state.isDone) return main;
      const realWork = this.#realWork;
      this.#realWork = undefined;
      if (realWork !== undefined) await realWork;
      else while (!this.#runNextTimer());
    }
    throw new Error('The history does not end.');
  }

  /** @returns false if the timer was cancelled or postponed */
  #runNextTimer(): boolean {
    const next = this.#queue.pop();
    if (next === undefined) throw new Error('The simulation is deadlocked: no timer is left.');
    const { timer } = next;
    const { process, callback } = timer;
    if (callback === undefined) return false;
    this.now = Math.max(this.now, next.at);
    if (process.isPaused) process.overdue.push(timer);
    else if (timer.dueMs + process.frozenMs > this.now) this.#enqueue(timer);
    else {
      context.run(process, callback);
      return true;
    }
    return false;
  }

  #enqueue(timer: Timer): void {
    const at = Math.max(this.now, timer.dueMs + timer.process.frozenMs);
    this.#queue.splice(this.#queue.findLastIndex((each) => each.at > at) + 1, 0, { at, timer });
  }
}

export const scheduler = new Scheduler();
