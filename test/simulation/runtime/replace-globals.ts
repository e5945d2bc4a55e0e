/* Replaces the clocks, timers, random numbers and thread pool of Node.js with deterministic ones, for the rest of this process. */
import crypto from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { promisify } from 'node:util';
import zlib from 'node:zlib';
import { Random } from './random.ts';
import { scheduler, START_MS, type Timer } from './scheduler.ts';

let entropy = new Random(0);

export function seedEntropy(seed: number): void {
  entropy = new Random(`entropy ${seed}`);
}

export function replaceGlobals(): void {
  replaceClocks();
  replaceTimers();
  Object.assign(crypto, {
    randomBytes: (count: number) => Buffer.from(entropy.bytes(count)),
    randomInt: (limit: number) => entropy.between(0, limit - 1),
  });
  Math.random = () => entropy.between(0, 2 ** 32 - 1) / 2 ** 32;
  Object.assign(fs, {
    read: withoutThreadPool(fs.readSync, (bytesRead) => ({ bytesRead })),
    write: withoutThreadPool(fs.writeSync, (bytesWritten) => ({ bytesWritten })),
    close: withoutThreadPool(fs.closeSync),
  });
  Object.defineProperty(zlib, 'zstdDecompress', { value: withoutThreadPool(zlib.zstdDecompressSync) });
  syncBuiltinESMExports();
}

function replaceClocks(): void {
  const now = (): number => scheduler.now + scheduler.clockErrorMs + scheduler.process.clockErrorMs;
  Date.now = now;
  globalThis.Date = new Proxy(Date, {
    construct: (RealDate, values: unknown[]) =>
      Reflect.construct(RealDate, values.length === 0 ? [now()] : values) as Date,
  });
  performance.now = () => scheduler.now - scheduler.process.frozenMs - START_MS;
}

class TimerHandle {
  timer: Timer;

  constructor(callback: () => void, delayMs: number, repeats: boolean) {
    const fire = (): void => {
      if (repeats) this.timer = scheduler.after(delayMs, fire);
      callback();
    };
    this.timer = scheduler.after(delayMs, fire);
  }

  unref(): this {
    return this;
  }
}

function replaceTimers(): void {
  const clear = (handle: TimerHandle | undefined): void => {
    if (handle !== undefined) handle.timer.callback = undefined;
  };
  Object.assign(globalThis, {
    setTimeout: (callback: () => void, delayMs = 0) => new TimerHandle(callback, delayMs, false),
    setInterval: (callback: () => void, delayMs: number) => new TimerHandle(callback, delayMs, true),
    setImmediate: (callback: () => void) => queueMicrotask(callback),
    clearTimeout: clear,
    clearInterval: clear,
  });
  AbortSignal.timeout = (delayMs) => {
    const controller = new AbortController();
    scheduler.after(delayMs, () => controller.abort(new DOMException('Timed out', 'TimeoutError')));
    return controller.signal;
  };
  const sleep = (delayMs: number, value: unknown, { signal }: { signal?: AbortSignal } = {}) =>
    new Promise((resolve, reject) => {
      const abort = (): void => {
        timer.callback = undefined;
        reject(new DOMException('The operation was aborted', 'AbortError'));
      };
      const timer = scheduler.after(delayMs, () => {
        signal?.removeEventListener('abort', abort);
        resolve(value);
      });
      if (signal?.aborted === true) abort();
      else signal?.addEventListener('abort', abort, { once: true });
    });
  Object.assign(timers, { setTimeout: sleep });
}

/** Builds the asynchronous form of a function from its synchronous form. The product only uses it through `promisify`. */
function withoutThreadPool<Result>(
  run: (...values: never[]) => Result,
  toResult: (result: Result) => unknown = (result) => result,
): unknown {
  const unsupported = (): never => {
    throw new Error(`The simulation supports ${run.name} only through promisify.`);
  };
  return Object.assign(unsupported, {
    [promisify.custom]: (...values: never[]) => Promise.resolve().then(() => toResult(run(...values))),
  });
}
