import { type RedisHandle } from '../redis/connect-redis.ts';
import { findUnservedQueues } from './queue-depths.ts';
import { CHUNKS_QUEUE } from './queue-names.ts';

/** A queue with one active job that has no lock. @param activeIds its id at each reading */
function simulateQueue(activeIds: string[]): RedisHandle {
  const replies = [[0, 1, 0, 0, 0, 0, 0, null, []], []];
  const batch: Record<string, () => unknown> = {
    exec: () => Promise.resolve(replies.shift()!.map((reply) => [null, reply])),
  };
  for (const command of ['llen', 'zcard', 'lindex', 'zrange']) batch[command] = () => batch;
  const client = {
    pipeline: () => batch,
    lrange: () => Promise.resolve([activeIds.shift()]),
    exists: () => Promise.resolve(0),
  };
  return { client, prefix: 'test' } as unknown as RedisHandle;
}

describe('a queue whose active job has no lock', () => {
  it('is unserved if that job stays active', async () => {
    expect(await findUnservedQueues(simulateQueue(['1', '1']), [CHUNKS_QUEUE], 0)).toEqual([CHUNKS_QUEUE]);
  });

  it('is served if a worker has taken the next job in the meantime', async () => {
    expect(await findUnservedQueues(simulateQueue(['1', '2']), [CHUNKS_QUEUE], 0)).toEqual([]);
  });
});
