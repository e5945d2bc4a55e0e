import { renameSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type CommandResult } from '../command.ts';
import { patchEnvironment, runPatchedCommand } from '../patched-command.ts';

/** How long a program keeps the offset that it has read. */
const CACHE_MS = 50;

/** Shifts `Date` and the modification times of files, which are the clock of a store in a folder. */
const shiftPatch = (file: string): string => `
  import fs from 'node:fs';
  const statsPrototype = Object.getPrototypeOf(fs.statSync(${JSON.stringify(file)}));
  export function install() {
    const Real = Date;
    let [steps, readAt, isReading] = [[], -Infinity, false];
    const shift = (time) => {
      if (!isReading && performance.now() - readAt > ${CACHE_MS}) {
        // Under Jest, graceful-fs asks for the time whenever a file is closed.
        isReading = true;
        [steps, readAt] = [JSON.parse(fs.readFileSync(${JSON.stringify(file)})), performance.now()];
        isReading = false;
      }
      return time + (steps.findLast(([from]) => from <= time)?.[1] ?? 0);
    };
    globalThis.Date = new Proxy(Real, {
      construct: (_, given, target) => Reflect.construct(Real, given.length === 0 ? [shift(Real.now())] : given, target),
      get: (_, name) => (name === 'now' ? () => shift(Real.now()) : Real[name]),
    });
    // A module that is already loaded may have kept \`fs.stat\`, so the shift applies where Node.js builds the result.
    Object.defineProperty(statsPrototype, 'mtimeMs', {
      configurable: true,
      set(time) {
        Object.defineProperty(this, 'mtimeMs', { value: shift(time), writable: true, enumerable: true, configurable: true });
      },
    });
    return () => {
      // A module that was loaded in the meantime may have kept the replacement, which must shift nothing from now on.
      [steps, readAt] = [[], Infinity];
      globalThis.Date = Real;
      delete statsPrototype.mtimeMs;
    };
  }`;

/** The global `Date` is shifted while a command runs in this process. */
const RealDate = Date;

/** The wall clock of the programs that are started with its environment. Their timers keep running in real time. */
export class SimulatedClock {
  readonly #file: string;
  /** Pairs of a real time and the offset that applies from then on. */
  readonly #steps: [number, number][] = [];

  constructor(file: string) {
    this.#file = file;
    writeFileSync(file, '[]');
  }

  get env(): NodeJS.ProcessEnv {
    return patchEnvironment(shiftPatch(this.#file));
  }

  /** Runs the CLI to completion under this clock, in the test process if it can. */
  runCommand(args: readonly string[], env: NodeJS.ProcessEnv): Promise<CommandResult> {
    return runPatchedCommand(shiftPatch(this.#file), args, env);
  }

  now(): number {
    return RealDate.now() + (this.#steps.at(-1)?.[1] ?? 0);
  }

  async advance(ms: number): Promise<void> {
    // All programs know of the step before it happens.
    this.#steps.push([RealDate.now() + 2 * CACHE_MS, (this.#steps.at(-1)?.[1] ?? 0) + ms]);
    writeFileSync(`${this.#file}.new`, JSON.stringify(this.#steps));
    renameSync(`${this.#file}.new`, this.#file);
    await sleep(3 * CACHE_MS);
  }
}
