import { randomUUID } from 'node:crypto';
import { Queue } from 'bullmq';
import { Redis } from 'ioredis';

const STREAM = '{etcd-kloset}:events';
const redis = new Redis(process.env.REDIS_URL);
const queue = new Queue('requests', { connection: redis, prefix: '{etcd-kloset}' });

// Note the end of the stream first, so that no event is missed.
let position = (await redis.xrevrange(STREAM, '+', '-', 'COUNT', 1))[0]?.[0] ?? '0';
const request = randomUUID();
const job = { version: 1, request, cluster: process.argv[2], trigger: 'queue' };
await queue.add('request', job, { jobId: request, attempts: 5, removeOnComplete: true, removeOnFail: 1000 });

const outcomes = new Map();
let id = request;
while (!outcomes.has(id)) {
  const [[, entries]] = await redis.xread('BLOCK', 0, 'STREAMS', STREAM, position);
  for (const [entry, fields] of entries) {
    position = entry;
    const event = JSON.parse(fields[fields.lastIndexOf('event') + 1]);
    const { type, data } = event;
    if (type === 'backup.requested' && data.request === request) id = data.backup;
    if (['backup.committed', 'backup.failed', 'request.refused'].includes(type))
      outcomes.set(data.backup ?? data.request, event);
  }
}
console.log(outcomes.get(id).summary);
process.exit(outcomes.get(id).type === 'backup.committed' ? 0 : 1);
