/* Attributes the requests of the model bucket to the units that made them. */
import { type MemoryStorage } from '@etcd-kloset/kloset/testing';

export interface Usage {
  readonly requests: readonly string[];
  readonly bytes: number;
}

/** The maintenance unit runs these tasks in this order. */
export const DAILY_TASKS: readonly string[] = ['lock extension', 'retention and prune', 'check'];

export class Meter {
  readonly usageByUnit = new Map<string, { requests: string[]; bytes: number }>();
  readonly #bucket: MemoryStorage;
  #unit: string | undefined;

  constructor(bucket: MemoryStorage) {
    this.#bucket = bucket;
  }

  async charge<T>(unit: string, work: () => Promise<T>): Promise<T> {
    this.#switchTo(unit);
    return work().finally(() => this.#switchTo(undefined));
  }

  /** Returns the usage of a command that is no part of the installation's routine. */
  async measure(work: () => Promise<unknown>): Promise<Usage> {
    await this.charge('command', work);
    const usage = this.usageByUnit.get('command')!;
    this.usageByUnit.delete('command');
    return usage;
  }

  /** A task of the maintenance unit ends when it stores its result. */
  notePut(name: string): void {
    if (this.#unit === DAILY_TASKS[0] && name.includes('z-locks-')) this.#switchTo(DAILY_TASKS[1]);
    if (this.#unit === DAILY_TASKS[1] && name.includes('z-prune-')) this.#switchTo(DAILY_TASKS[2]);
  }

  #switchTo(unit: string | undefined): void {
    const { requests, download } = this.#bucket;
    if (this.#unit !== undefined) {
      const usage = this.usageByUnit.get(this.#unit) ?? { requests: [], bytes: 0 };
      for (const request of requests) usage.requests.push(request);
      usage.bytes += download.bytes;
      this.usageByUnit.set(this.#unit, usage);
    }
    requests.length = 0;
    download.bytes = 0;
    this.#unit = unit;
  }
}

/** The price in dollars at S3's rates: $0.005 for 1,000 uploads, listings or locks, and $0.0004 for 1,000 reads. */
export function priceRequests(requests: readonly string[]): number {
  const count = (pattern: RegExp): number => requests.filter((request) => pattern.test(request)).length;
  return (count(/^(put|list|lock)/) * 0.005 + count(/^(get|stat)/) * 0.0004) / 1000;
}

/** Counts requests or object names by their folder, the most frequent first. */
export function formatCounts(names: readonly string[]): string {
  const groups = Map.groupBy(names, (name) =>
    name.replace(/\/[0-9a-f]{32}\//, '/').replace(/\d{8}t\d{9}z-?|-?[0-9a-f]{8,}/g, ''),
  );
  return [...groups]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([folder, { length }]) => `${length} ${folder}`)
    .join(', ');
}
