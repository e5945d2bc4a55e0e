import { createHash } from 'node:crypto';
import { type Redis } from 'ioredis';
import { orRedisError } from './redis-errors.ts';

/** A Lua script and the SHA-1 under which Redis caches it. */
export interface RedisScript {
  readonly text: string;
  readonly sha: string;
}

export function redisScript(text: string): RedisScript {
  return { text, sha: createHash('sha1').update(text).digest('hex') };
}

/** Runs a script by its SHA-1, and sends its text if Redis has not cached it, for example after a restart. */
export async function runScript(
  client: Redis,
  { text, sha }: RedisScript,
  key: string,
  args: readonly (string | number)[],
): Promise<unknown> {
  return await orRedisError(
    client.evalsha(sha, 1, key, ...args).catch((error: unknown) => {
      if (!(error instanceof Error) || !error.message.startsWith('NOSCRIPT')) throw error;
      return client.eval(text, 1, key, ...args);
    }),
  );
}
