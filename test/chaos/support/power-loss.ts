import { readdirSync, statSync, truncateSync } from 'node:fs';
import path from 'node:path';
import { type RedisServer } from '@etcd-kloset/testing';

const LOOK_EACH_MS = 100;
/** With `appendfsync everysec`, up to one second of writes is not yet synced to disk. */
const UNSYNCED_MS = 1000;
/** On a slow disk, Redis delays writes for up to two seconds while it keeps acknowledging commands. */
const HELD_BACK_MS = 2000;

/** A time range. Only writes that Redis acknowledged within it may be lost. */
export interface Loss {
  readonly from: number;
  readonly to: number;
}

/**
 * Simulates a power failure of the Redis host: kills Redis and truncates its append-only file to the size it
 * had one second earlier.
 */
export class PowerLoss {
  readonly #server: RedisServer;
  readonly #timer: NodeJS.Timeout;
  #sizes: { readonly at: number; readonly file: string; readonly size: number }[] = [];

  constructor(server: RedisServer) {
    this.#server = server;
    this.#timer = setInterval(() => this.#sampleFileSize(), LOOK_EACH_MS);
  }

  async simulate(): Promise<Loss> {
    await this.#server.kill();
    const to = Date.now();
    const kept = this.#sizes.findLast(({ at }) => at <= to - UNSYNCED_MS);
    const last = this.#findNewestAppendFile();
    if (last === undefined || kept === undefined) return { from: to, to };
    // A file that was created within the last second is lost entirely.
    truncateSync(last.file, kept.file === last.file ? kept.size : 0);
    this.#sizes = [];
    return { from: kept.at - HELD_BACK_MS, to };
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #sampleFileSize(): void {
    const newest = this.#findNewestAppendFile();
    if (newest === undefined) return;
    this.#sizes.push({ at: Date.now(), ...newest });
    if (this.#sizes.length > 1000) this.#sizes.splice(0, 500);
  }

  /** The file that Redis appends to: `appendonly.aof.<n>.incr.aof`. */
  #findNewestAppendFile(): { file: string; size: number } | undefined {
    const folder = path.join(this.#server.folder, 'appendonlydir');
    try {
      const [last] = readdirSync(folder)
        .flatMap((name) => {
          const number = /\.(\d+)\.incr\.aof$/.exec(name)?.[1];
          return number === undefined ? [] : [{ name, number: Number(number) }];
        })
        .sort((a, b) => b.number - a.number);
      if (last === undefined) return undefined;
      const file = path.join(folder, last.name);
      return { file, size: statSync(file).size };
    } catch {
      // A file was renamed during an AOF rewrite.
      return undefined;
    }
  }
}
