import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const HIERARCHY = '/sys/fs/cgroup/memory';
const SAMPLE_MS = 20;

/** A memory cgroup below the caller's own, which limits its processes as a container runtime does. Needs root and cgroup v1. */
export class MemoryLimit {
  readonly #folder: string;
  readonly #sampler: NodeJS.Timeout;
  #peak = 0;

  constructor(name: string, bytes: number) {
    if (process.getuid?.() !== 0 || !existsSync(HIERARCHY))
      throw new Error('This benchmark needs root and Linux with cgroup v1.');
    const own = /^\d+:memory:(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))![1]!;
    this.#folder = path.join(HIERARCHY, own, `bench-${process.pid}-${name}`);
    mkdirSync(this.#folder);
    writeFileSync(path.join(this.#folder, 'memory.limit_in_bytes'), String(bytes));
    writeFileSync(path.join(this.#folder, 'memory.swappiness'), '0');
    this.#sampler = setInterval(() => (this.#peak = Math.max(this.#peak, this.used)), SAMPLE_MS);
  }

  /** Joins the cgroup and executes its remaining arguments. Node sizes its heap by the limit that it finds at its start. */
  get launcher(): string[] {
    return ['/bin/sh', '-ec', 'echo $$ > "$0"; exec "$@"', path.join(this.#folder, 'cgroup.procs')];
  }

  /** The bytes that the kernel cannot reclaim. Cached and mapped files also count towards the limit, but are evicted first. */
  get used(): number {
    return this.#read('memory.stat', 'rss') + this.#read('memory.stat', 'shmem');
  }

  /** Whether the kernel has killed a process because the limit was reached. */
  get wasExceeded(): boolean {
    return this.#read('memory.oom_control', 'oom_kill') > 0;
  }

  /** Returns the largest sample since the previous call. */
  takePeak(): number {
    const peak = Math.max(this.#peak, this.used);
    this.#peak = 0;
    return peak;
  }

  /** All processes of the cgroup must have exited. */
  remove(): void {
    clearInterval(this.#sampler);
    rmdirSync(this.#folder);
  }

  #read(file: string, field: string): number {
    const text = readFileSync(path.join(this.#folder, file), 'utf8');
    return Number(new RegExp(`^${field} (\\d+)$`, 'm').exec(text)![1]);
  }
}
