import { renameSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/** How long a program keeps the offset that it has read. */
const CACHE_MS = 50;

/** Source code that shifts `Date` and the modification times of files, which are the clock of a store in a folder. */
const preloadSource = (file: string): string => `
  import fs from 'node:fs';
  import { syncBuiltinESMExports } from 'node:module';
  const Real = Date;
  let [steps, readAt] = [[], -Infinity];
  const shift = (time) => {
    if (performance.now() - readAt > ${CACHE_MS})
      [steps, readAt] = [JSON.parse(fs.readFileSync(${JSON.stringify(file)})), performance.now()];
    return time + (steps.findLast(([from]) => from <= time)?.[1] ?? 0);
  };
  globalThis.Date = new Proxy(Real, {
    construct: (_, given, target) => Reflect.construct(Real, given.length === 0 ? [shift(Real.now())] : given, target),
    get: (_, name) => (name === 'now' ? () => shift(Real.now()) : Real[name]),
  });
  const handle = await fs.promises.open(${JSON.stringify(file)});
  for (const [owner, name] of [[fs.promises, 'stat'], [fs.promises, 'lstat'], [Object.getPrototypeOf(handle), 'stat']]) {
    const stat = owner[name];
    owner[name] = async function (...args) {
      const stats = await stat.apply(this, args);
      if (typeof stats.mtimeMs === 'number') stats.mtimeMs = shift(stats.mtimeMs);
      return stats;
    };
  }
  await handle.close();
  for (const name of ['stat', 'lstat'])
    fs[name] = (...args) => fs.promises[name](...args.slice(0, -1)).then((stats) => args.at(-1)(null, stats), args.at(-1));
  syncBuiltinESMExports();`;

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
    return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(preloadSource(this.#file))}` };
  }

  now(): number {
    return Date.now() + (this.#steps.at(-1)?.[1] ?? 0);
  }

  async advance(ms: number): Promise<void> {
    // All programs know of the step before it happens.
    this.#steps.push([Date.now() + 2 * CACHE_MS, (this.#steps.at(-1)?.[1] ?? 0) + ms]);
    writeFileSync(`${this.#file}.new`, JSON.stringify(this.#steps));
    renameSync(`${this.#file}.new`, this.#file);
    await sleep(3 * CACHE_MS);
  }
}
