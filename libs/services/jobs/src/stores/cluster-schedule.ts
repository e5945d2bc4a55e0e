/*
 * When a worker next examines each cluster of a store for one task. The times are only hints: the cluster's job reads
 * from the store whether the task is due. If Redis loses them, every cluster is examined once.
 */
import { MINUTE_MS } from '@etcd-kloset/timing';
import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';
import { redisScript, runScript } from '../redis/run-script.ts';

/** A cluster whose job has not set the next time by then is queued again, because the job may have been lost. */
const LEASE_MS = 10 * MINUTE_MS;
/** The lease of a cluster whose previous job is not finished yet. */
const SHORT_LEASE_MS = 1000;
const FOLDERS_PER_COMMAND = 1000;

/** ARGV: the time, the end of the lease, the number of clusters. */
const CLAIM_DUE = redisScript(`
local folders = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', ARGV[1], 'LIMIT', 0, ARGV[3])
for _, folder in ipairs(folders) do redis.call('ZADD', KEYS[1], ARGV[2], folder) end
return folders
`);

/** ARGV: the latest time that is kept. */
const RESET_LATE = redisScript(`
for _, folder in ipairs(redis.call('ZRANGEBYSCORE', KEYS[1], '(' .. ARGV[1], '+inf')) do
  redis.call('ZADD', KEYS[1], 0, folder)
end
`);

export class ClusterSchedule {
  readonly #client: RedisHandle['client'];
  /** A sorted set of folder names, scored by their times. */
  readonly key: string;

  constructor({ client, prefix }: RedisHandle, store: string, task: string) {
    this.#client = client;
    this.key = `${keys.task(prefix, store, task)}:next`;
  }

  async isEmpty(): Promise<boolean> {
    return (await orRedisError(this.#client.exists(this.key))) === 0;
  }

  /** Makes the schedule contain exactly these clusters. New ones are due at once. @returns the removed folders */
  async setClusters(folders: ReadonlySet<string>): Promise<string[]> {
    const known = new Set(await orRedisError(this.#client.zrange(this.key, '0', '-1')));
    const added = [...folders].filter((folder) => !known.has(folder));
    const removed = [...known].filter((folder) => !folders.has(folder));
    for (let offset = 0; offset < added.length; offset += FOLDERS_PER_COMMAND) {
      const members = added.slice(offset, offset + FOLDERS_PER_COMMAND).flatMap((folder) => [0, folder]);
      await orRedisError(this.#client.zadd(this.key, 'NX', ...members));
    }
    if (removed.length > 0) await orRedisError(this.#client.zrem(this.key, removed));
    return removed;
  }

  /** Makes the clusters due that would wait for longer than this, for example under an earlier configuration. */
  async limitDelays(maxDelayMs: number): Promise<void> {
    await runScript(this.#client, RESET_LATE, this.key, [Date.now() + maxDelayMs]);
  }

  /**
   * Queues up to `count` due clusters, the longest waiting first. Any number of replicas may call this.
   *
   * @param addJob resolves to false if the cluster's previous job is not finished
   */
  async queueDue(count: number, addJob: (folder: string) => Promise<boolean>): Promise<void> {
    for (let remaining = count; remaining > 0;) {
      const nowMs = Date.now();
      const args = [nowMs, nowMs + LEASE_MS, remaining];
      const folders = (await runScript(this.#client, CLAIM_DUE, this.key, args)) as string[];
      const isExhausted = folders.length < remaining;
      const results = await Promise.all(folders.map(addJob));
      const busyFolders = folders.filter((_, index) => results[index] === false);
      await Promise.all(busyFolders.map((folder) => this.setDelay(folder, SHORT_LEASE_MS)));
      remaining = isExhausted ? 0 : busyFolders.length;
    }
  }

  /** @returns how long until the cluster's next job; undefined if it has none, or if that job may be queued already */
  async readUnqueuedDelayMs(folder: string): Promise<number | undefined> {
    const delayMs = Number((await orRedisError(this.#client.zscore(this.key, folder))) ?? 0) - Date.now();
    return delayMs > LEASE_MS ? delayMs : undefined;
  }

  async setDelay(folder: string, delayMs: number): Promise<void> {
    await orRedisError(this.#client.zadd(this.key, 'XX', toScore(delayMs), folder));
  }
}

export function toScore(delayMs: number): string {
  return delayMs === Infinity ? '+inf' : String(Math.ceil(Date.now() + delayMs));
}
