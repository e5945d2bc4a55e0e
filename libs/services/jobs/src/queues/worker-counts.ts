import { type RedisHandle } from '../redis/connect-redis.ts';
import { toRedisError } from '../redis/redis-errors.ts';
import { type QueueName } from './queue-names.ts';

/**
 * Counts workers by the names that BullMQ gives their connections, so they need no heartbeat. BullMQ's own `getWorkers` would
 * list all connections once for each queue.
 *
 * @returns a function that counts the workers of a queue, or undefined if Redis does not allow `CLIENT LIST`
 */
export async function readWorkerCounts({
  client,
  prefix,
}: RedisHandle): Promise<((queue: QueueName) => number) | undefined> {
  let clientList: string;
  try {
    clientList = (await client.client('LIST')) as string;
  } catch (error) {
    if (/^(NOPERM|ERR)\b/.test((error as Error).message)) return undefined;
    throw toRedisError(error) ?? error;
  }
  const names = clientList
    .split('\n')
    .filter((line) => line.includes(` db=${client.options.db ?? 0} `))
    .map((line) => / name=(\S*)/.exec(line)?.[1]?.replace(/:w:.*/, ''));
  return (queue) => {
    const workerName = `${prefix}:${Buffer.from(queue).toString('base64')}`;
    return names.filter((name) => name === workerName).length;
  };
}
