import {
  toJobFailure,
  formatFailure,
  type JobFailure,
  keys,
  orRedisError,
  parseFailedReason,
  type RedisHandle,
  redisScript,
  runScript,
} from '@etcd-kloset/jobs/internal';
import { probeWrite } from '@etcd-kloset/kloset';
import { isStorageError, type Storage } from '@etcd-kloset/storage';

/** A store that has rejected a write for lack of space. */
export interface FullStore {
  readonly error: JobFailure;
  /** The size of the largest write that failed. */
  readonly bytes: number;
}

/**
 * The lifetime of the Redis key that marks a store as full. Every failed test write renews the key, so it expires only
 * if no storage writer tests the store.
 */
const FULL_MARKER_TTL_MS = 15 * 60_000;

/** Which stores are full. All services share this state through Redis. */
export class FullStores {
  readonly #redis: RedisHandle;

  constructor(redis: RedisHandle) {
    this.#redis = redis;
  }

  async get(store: string): Promise<FullStore | undefined> {
    const { reason, bytes } = await orRedisError(this.#redis.client.hgetall(this.#buildRedisKey(store)));
    return reason === undefined ? undefined : { error: parseFailedReason(reason), bytes: Number(bytes) };
  }

  /** Records a write that failed with `storage.full`. */
  async markFull(store: string, cause: unknown, bytes = 0): Promise<void> {
    const error = toJobFailure(cause);
    const scriptArgs = [formatFailure(error), bytes, FULL_MARKER_TTL_MS];
    await runScript(this.#redis.client, MARK_FULL_SCRIPT, this.#buildRedisKey(store), scriptArgs);
  }

  /** If the store is marked as full, tries a write as large as the one that failed.  */
  async clearIfWritableAgain(store: string, open: () => Promise<Storage>): Promise<void> {
    const storeFullState = await this.get(store);
    if (storeFullState === undefined) return;
    try {
      await probeWrite(await open(), 'clusters/', storeFullState.bytes);
    } catch (error) {
      if (isStorageError(error) && error.code === 'storage.full') return;
      throw error;
    }
    await orRedisError(this.#redis.client.del(this.#buildRedisKey(store)));
  }

  #buildRedisKey(store: string): string {
    return keys.fullStore(this.#redis.prefix, store);
  }
}

const MARK_FULL_SCRIPT = redisScript(`
local bytes = math.max(tonumber(ARGV[2]), tonumber(redis.call('HGET', KEYS[1], 'bytes') or 0))
redis.call('HSET', KEYS[1], 'reason', ARGV[1], 'bytes', bytes)
redis.call('PEXPIRE', KEYS[1], ARGV[3])
`);
