import { once } from 'node:events';
import http from 'node:http';
import { type AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { type Worker } from 'bullmq';
import { makeEvent } from '../events/cloud-event.ts';
import { parseJobFailure } from '../queues/job-state.ts';
import { type JobQueue, openQueue } from '../queues/open-queue.ts';
import { drainWorker, openWorker } from '../queues/open-worker.ts';
import { webhookQueue, type WebhookQueue } from '../queues/queue-names.ts';
import { connectRedis, type RedisHandle } from '../redis/connect-redis.ts';
import { deliver } from './deliver.ts';
import { queueWebhook, retryDeadLetter } from './queue-webhook.ts';
import { webhookJobId } from './webhook-job.ts';

const EVENT = makeEvent('store.reachable', { store: 'main' }, { id: 'first' });

await describeWith(requireRedis(), 'queued webhook events', (program) => {
  let server: RedisServer;
  let redis: RedisHandle;
  let queue: JobQueue<WebhookQueue>;
  let worker: Worker;
  let receiver: http.Server;
  let answer: { status: number; headers?: http.OutgoingHttpHeaders };
  let received: string[];

  beforeAll(async () => {
    server = await RedisServer.start(program);
    redis = connectRedis({ url: server.url });
    receiver = http.createServer((request, response) => {
      received.push(request.headers['x-kloset-delivery'] as string);
      response.writeHead(answer.status, answer.headers).end();
    });
    receiver.listen(0, '127.0.0.1');
    await once(receiver, 'listening');
  });
  beforeEach(async () => {
    await redis.client.flushall();
    received = [];
    queue = openQueue(redis, webhookQueue('team'));
    const { port } = receiver.address() as AddressInfo;
    // As in the real service, the job names the webhook and the configuration provides its URL.
    worker = openWorker(redis, webhookQueue('team'), async (job, _token, signal) => {
      const url = `http://127.0.0.1:${port}/`;
      const webhook = { name: job.data.webhook, url, secrets: ['s'], allowPrivate: true };
      return await deliver(webhook, job.data.event, { delivery: job.id!, signal });
    });
  });
  afterEach(async () => {
    await drainWorker(worker, 1000);
    await queue.close();
  });
  afterAll(async () => {
    await redis.close();
    await server.stop();
    receiver.close();
  });
  async function until(condition: () => Promise<boolean>): Promise<void> {
    while (!(await condition())) await sleep(5);
  }

  it('are delivered once, however often they are queued', async () => {
    answer = { status: 200 };
    await queueWebhook(queue, 'pager', EVENT);
    await queueWebhook(queue, 'pager', EVENT);
    await until(async () => (await queue.getCompletedCount()) === 1);
    await queueWebhook(queue, 'pager', EVENT);
    expect(await queue.getWaitingCount()).toBe(0);
    expect(received).toEqual([webhookJobId('pager', 'first')]);
    expect(await queue.getFailedCount()).toBe(0);
  });

  it('become dead letters when rejected permanently, and can be resent', async () => {
    answer = { status: 400 };
    await queueWebhook(queue, 'pager', EVENT);
    const another = makeEvent('store.reachable', { store: 'other' }, { id: 'second' });
    await until(async () => (await queue.getFailedCount()) === 1);
    await queueWebhook(queue, 'pager', another);
    await until(async () => (await queue.getFailedCount()) === 2);

    const letter = (await queue.getJob(webhookJobId('pager', 'first')))!;
    expect(letter.data).toMatchObject({ webhook: 'pager', event: EVENT });
    expect(letter.attemptsMade).toBe(1);
    expect(parseJobFailure(letter)).toMatchObject({
      code: 'webhook.refused',
      advice: expect.any(String) as string,
    });
    // Queueing the event again does not redeliver it, because its failed job still exists.
    await queueWebhook(queue, 'pager', EVENT);
    expect(received).toHaveLength(2);

    answer = { status: 200 };
    await retryDeadLetter(queue, letter.id!);
    await until(async () => (await queue.getCompletedCount()) === 1);
    expect(received.at(-1)).toBe(letter.id!);
    expect(await queue.getFailedCount()).toBe(1);
    // `failed`, `events` and `id` are names of the queue's own Redis keys.
    for (const id of [letter.id!, 'no-such-letter', 'failed', 'events', 'id', 'a:b']) {
      await expect(retryDeadLetter(queue, id)).rejects.toMatchObject({ code: 'webhook.no-dead-letter' });
    }
  });

  it('are retried after a temporary failure, no sooner than Retry-After', async () => {
    answer = { status: 503, headers: { 'retry-after': '3000' } };
    await queueWebhook(queue, 'pager', EVENT);
    await until(async () => (await queue.getDelayedCount()) === 1);
    const job = await queue.getJob(webhookJobId('pager', EVENT.id));
    expect(job!.delay).toBe(3_000_000);
    expect(job!.failedReason).toContain('webhook.failed');
    expect(await queue.getFailedCount()).toBe(0);
  });
});
