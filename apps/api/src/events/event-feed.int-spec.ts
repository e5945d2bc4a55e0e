import { setTimeout as sleep } from 'node:timers/promises';
import { connectRedis, emitEvent, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { createLogger } from '@etcd-kloset/platform';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { openEventFeed, type EventFilter } from './event-feed.ts';
import { EventHubService } from '../event-hub/event-hub.service.ts';

await describeWith(requireRedis(), 'the event hub', (program) => {
  let server: RedisServer;
  let redis: RedisHandle;
  beforeAll(async () => {
    server = await RedisServer.start(program);
    redis = connectRedis({ url: server.url });
  });
  afterAll(async () => {
    await redis.close();
    await server.stop();
  });

  it('advances the position of a reader past filtered events', async () => {
    const hub = new EventHubService({ redis, log: createLogger({ service: 'api', level: 'error' }) });
    const emit = (store: string) => emitEvent(redis, 'store.reachable', { store });
    const before = await emit('before');
    const stop = new AbortController();
    const isWanted: EventFilter = ({ subject }) => subject === 'mine';
    const options = { after: undefined, signal: stop.signal, isWanted, onTooSlow: () => undefined };
    const reader = openEventFeed(redis, hub, options);
    const feed = reader.items[Symbol.asyncIterator]();
    expect(reader.getResumeId()).toBeUndefined();
    expect((await feed.next()).value).toEqual({ is: 'position', id: before.id });
    const next = feed.next();
    const others = await emit('others');
    while (reader.getResumeId() !== others.id) await sleep(5);
    const mine = await emit('mine');
    expect((await next).value).toMatchObject({ streamed: { id: mine.id } });
    // The position may lag briefly.
    expect(reader.getResumeId()).toBe(others.id);
    const ended = feed.next();
    expect(reader.getResumeId()).toBe(mine.id);
    stop.abort();
    expect((await ended).done).toBe(true);
    await hub.onApplicationShutdown();
  });

  it('reports a gap to an open feed when Redis loses its data', async () => {
    const hub = new EventHubService({ redis, log: createLogger({ service: 'api', level: 'error' }) });
    const emit = (store: string) => emitEvent(redis, 'store.reachable', { store });
    const stop = new AbortController();
    const options = {
      after: undefined,
      signal: stop.signal,
      isWanted: () => true,
      onTooSlow: () => undefined,
    };
    const feed = openEventFeed(redis, hub, options).items[Symbol.asyncIterator]();
    await feed.next();
    const before = await emit('before');
    await feed.next();
    await redis.client.flushall();
    expect((await feed.next()).value).toEqual({ is: 'gap', gap: { after: before.id, next: undefined } });
    const after = await emit('after');
    expect((await feed.next()).value).toMatchObject({ streamed: { id: after.id } });
    stop.abort();
    await feed.next();
    await hub.onApplicationShutdown();
  });

  it('resumes at its last position after a read error', async () => {
    const lines: string[] = [];
    const log = createLogger({ service: 'api', destination: { write: (line) => void lines.push(line) } });
    const hub = new EventHubService({ redis, log });
    const seen: string[] = [];
    hub.listen(({ event }) => void seen.push(event.subject));
    const emit = (store: string) => emitEvent(redis, 'store.reachable', { store });
    while (seen.length === 0) {
      await emit('first');
      await sleep(10);
    }
    // Deny further reads. The blocking read in progress still completes.
    await redis.client.call('ACL', 'SETUSER', 'default', '-xread');
    await emit('second');
    while (!lines.some((line) => line.includes('A background task failed'))) await sleep(10);
    await emit('third');
    await redis.client.call('ACL', 'SETUSER', 'default', '+xread');
    while (!seen.includes('third')) await sleep(10);
    expect(seen.filter((name) => name !== 'first')).toEqual(['second', 'third']);
    await hub.onApplicationShutdown();
  });
});
