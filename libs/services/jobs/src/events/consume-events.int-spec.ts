import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { resolveTestProgram, describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { connectRedis, type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { consumeEvents, type ConsumeEventsOptions, type PoisonEvent } from './consume-events.ts';
import { emitEvent, type StreamedEvent } from './emit-event.ts';
import { type EventGap, type UnreadableEntry } from './stream.ts';

const HOUR_MS = 3_600_000;

/** A consumer process that prints the first event it receives and then hangs. */
const STUCK = resolveTestProgram(path.join(import.meta.dirname, '../spec-support/stuck-consumer-main.ts'));

await describeWith(requireRedis(), 'a consumer group', (program) => {
  let server: RedisServer;
  let redis: RedisHandle;
  let controller: AbortController;
  /** The error of a consumer that stopped unexpectedly. */
  let broken: unknown;
  const running: Promise<void>[] = [];
  const children: ChildProcess[] = [];
  beforeAll(async () => {
    server = await RedisServer.start(program);
    redis = connectRedis({ url: server.url });
  });
  beforeEach(async () => {
    controller = new AbortController();
    broken = undefined;
    await redis.client.flushall();
  });
  afterEach(async () => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
    controller.abort();
    await Promise.all(running.splice(0));
  });
  afterAll(async () => {
    await redis.close();
    await server.stop();
  });

  const emit = (store: string): Promise<StreamedEvent> => emitEvent(redis, 'store.reachable', { store });
  const none = (): never => {
    throw new Error('this callback must not be called');
  };
  function consume(options: Partial<ConsumeEventsOptions>): Promise<void> {
    const { signal } = controller;
    const all = { group: 'g', consumer: 'c', from: '0', handler: none, onPoison: none, signal } as const;
    const ended = consumeEvents(redis, { ...all, ...options });
    running.push(ended);
    ended.catch((error: unknown) => (broken = error));
    return ended;
  }
  async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
    while (!(await condition())) {
      if (broken !== undefined) throw broken as Error;
      await sleep(5);
    }
  }
  const pending = async (): Promise<number> => {
    const [count] = (await redis.client.xpending(keys.events(redis.prefix), 'g')) as [number];
    return count;
  };

  const groupIsThere = async (): Promise<boolean> => {
    const groups = redis.client.xinfo('GROUPS', keys.events(redis.prefix)) as Promise<unknown[]>;
    return (await groups.catch(() => [])).length > 0;
  };

  it('stops on abort while Redis is unavailable', async () => {
    const unreachableRedis = connectRedis({ url: 'redis://127.0.0.1:1' });
    const ending = new AbortController();
    const ended = consumeEvents(unreachableRedis, {
      group: 'g',
      consumer: 'c',
      handler: none,
      onPoison: none,
      signal: ending.signal,
    });
    ending.abort();
    await ended;
    await unreachableRedis.close();
  });

  it('shares the events among its consumers, while another group receives all of them in order', async () => {
    const seen: Record<string, string[]> = { a: [], b: [], other: [] };
    const into = (name: string) => ({
      handler: async ({ subject }: StreamedEvent['event']) => {
        seen[name]!.push(subject);
        // Each consumer waits for the other. Otherwise the first could take all events before the second
        // connects.
        if (name !== 'other') await until(() => seen['a']!.length > 0 && seen['b']!.length > 0);
      },
    });
    void consume({ consumer: 'a', ...into('a') });
    void consume({ consumer: 'b', ...into('b') });
    void consume({ group: 'h', consumer: 'a', ...into('other') });
    const names = Array.from({ length: 40 }, (_, at) => `s${at}`);
    for (const name of names) await emit(name);
    await until(() => seen['a']!.length + seen['b']!.length === 40 && seen['other']!.length === 40);
    expect(seen['other']).toEqual(names);
    expect([...seen['a']!, ...seen['b']!].sort()).toEqual([...names].sort());
    expect(seen['a']!.length).toBeGreaterThan(0);
    expect(seen['b']!.length).toBeGreaterThan(0);
    await until(async () => (await pending()) === 0);
  });

  it('starts with future events when it is created at $', async () => {
    await emit('before');
    const seen: string[] = [];
    void consume({ group: 'late', from: '$', handler: ({ subject }) => void seen.push(subject) });
    await until(groupIsThere);
    await emit('after');
    await until(() => seen.length > 0);
    expect(seen).toEqual(['after']);
  });

  it('resumes from its position after a restart', async () => {
    const seen: string[] = [];
    const handler = ({ subject }: StreamedEvent['event']): void => void seen.push(subject);
    const first = new AbortController();
    await emit('a');
    const ended = consume({ handler, signal: first.signal });
    await until(() => seen.length === 1);
    first.abort();
    await ended;
    await emit('b');
    void consume({ consumer: 'another', handler });
    await until(() => seen.length === 2);
    expect(seen).toEqual(['a', 'b']);
  });

  it('handles only the selected types and acknowledges the others', async () => {
    const seen: string[] = [];
    await emit('main');
    await emitEvent(redis, 'cluster.removed', { cluster: 'prod', store: 'main' });
    void consume({ types: ['cluster.removed'], handler: ({ type }) => void seen.push(type) });
    await until(() => seen.length > 0);
    expect(seen).toEqual(['cluster.removed']);
    await until(async () => (await pending()) === 0);
  });

  it('redelivers an event whose handler failed without blocking later events', async () => {
    const seen: string[] = [];
    const errors: unknown[] = [];
    await emit('a');
    await emit('b');
    void consume({
      claimIdleMs: 50,
      handler: ({ subject }, { deliveries }) => {
        seen.push(`${subject}${deliveries}`);
        if (subject === 'a' && deliveries < 3) throw new Error('not now');
      },
      onError: (error) => errors.push(error),
    });
    await until(() => seen.includes('a3') && seen.includes('b1'));
    expect(seen.filter((one) => one !== 'b1')).toEqual(['a1', 'a2', 'a3']);
    expect(errors).toEqual([new Error('not now'), new Error('not now')]);
    await until(async () => (await pending()) === 0);
  });

  it('passes an event that always fails to onPoison and then acknowledges it', async () => {
    const poisons: PoisonEvent[] = [];
    const { event } = await emit('poison');
    await emit('good');
    let good = 0;
    void consume({
      claimIdleMs: 30,
      maxDeliveries: 3,
      handler: ({ subject }) => {
        if (subject === 'poison') throw new Error('always');
        good++;
      },
      onPoison: (poison) => {
        poisons.push(poison);
        if (poisons.length === 1) throw new Error('the heap is full');
      },
    });
    await until(async () => poisons.length === 2 && (await pending()) === 0);
    expect(poisons[0]).toMatchObject({ event, deliveries: 3, error: new Error('always') });
    expect(poisons[1]).toMatchObject({ event, deliveries: 3, error: undefined });
    expect(good).toBe(1);
  });

  it('takes over the event of a killed consumer, but not that of a live one', async () => {
    const { id } = await emit('a');
    await emit('b');
    const child = spawn(process.execPath, [STUCK, server.url, '1000'], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    children.push(child);
    await once(child.stdout, 'data');
    const stream = keys.events(redis.prefix);
    const silentMs = async (): Promise<number> => {
      const [entry] = (await redis.client.xpending(stream, 'g', id, id, 1)) as [[string, string, number]];
      return entry[2];
    };
    /** Makes the entry look as if its consumer had sent no heartbeat for an hour. */
    const age = () => redis.client.call('XCLAIM', stream, 'g', 'stuck', 0, id, 'IDLE', HOUR_MS, 'JUSTID');
    const seen: string[] = [];
    const handler: ConsumeEventsOptions['handler'] = ({ subject }, { deliveries }) =>
      void seen.push(`${subject}${deliveries}`);
    // A live consumer keeps its entry however long the handler takes, because the next heartbeat resets the
    // idle time.
    await age();
    await until(async () => (await silentMs()) < HOUR_MS);
    void consume({ handler });
    await until(() => seen.length === 1);
    expect(seen).toEqual(['b1']);
    child.kill('SIGKILL');
    await once(child, 'exit');
    await age();
    void consume({ consumer: 'another', handler });
    await until(() => seen.length === 2);
    expect(seen).toEqual(['b1', 'a2']);
  });

  it('immediately redelivers pending events to a consumer that restarts', async () => {
    await emit('a');
    const first = new AbortController();
    let failed = false;
    const ended = consume({
      signal: first.signal,
      handler: () => {
        failed = true;
        throw new Error('I die');
      },
    });
    await until(() => failed);
    first.abort();
    await ended;
    const seen: number[] = [];
    void consume({ handler: (_event, { deliveries }) => void seen.push(deliveries) });
    await until(() => seen.length > 0);
    expect(seen).toEqual([2]);
  });

  it('does not count a delivery for an event that waited behind one that crashed the consumer', async () => {
    await emit('killer');
    await emit('innocent');
    const seen: string[] = [];
    for (let life = 0; life < 2; life++) {
      const child = spawn(process.execPath, [STUCK, server.url, '60000'], {
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      children.push(child);
      expect(String((await once(child.stdout, 'data'))[0])).toBe('killer\n');
      child.kill('SIGKILL');
      await once(child, 'exit');
    }
    const poisons: PoisonEvent[] = [];
    void consume({
      consumer: 'stuck',
      maxDeliveries: 2,
      handler: ({ subject }, { deliveries }) => void seen.push(`${subject}${deliveries}`),
      onPoison: (poison) => void poisons.push(poison),
    });
    await until(() => seen.length > 0 && poisons.length > 0);
    expect(seen).toEqual(['innocent1']);
    expect(poisons).toMatchObject([{ event: { subject: 'killer' }, deliveries: 2, error: undefined }]);
  });

  it('reports unreadable and trimmed entries and continues', async () => {
    const stream = keys.events(redis.prefix);
    await redis.client.xadd(stream, '*', 'type', 'store.reachable', 'subject', 'main', 'event', '{');
    await emit('a');
    const unreadable: UnreadableEntry[] = [];
    const gaps: EventGap[] = [];
    const seen: string[] = [];
    const first = new AbortController();
    const ended = consume({
      signal: first.signal,
      handler: () => {
        first.abort();
        throw new Error('not done');
      },
      onUnreadable: (entry) => unreadable.push(entry),
    });
    await ended;
    expect(unreadable).toMatchObject([{ type: 'store.reachable', error: { code: 'event.invalid' } }]);
    expect(await pending()).toBe(1);
    await emit('b');
    await emit('c');
    await redis.client.xtrim(stream, 'MAXLEN', 1);
    void consume({ handler: ({ subject }) => void seen.push(subject), onGap: (gap) => gaps.push(gap) });
    await until(() => seen.length > 0);
    expect(seen).toEqual(['c']);
    // One gap is for the pending entry, and one for the entries that were never delivered.
    expect(gaps).toHaveLength(2);
    await until(async () => (await pending()) === 0);
  });

  it('reports a gap when an entry pending at another consumer was trimmed', async () => {
    await emit('a');
    const first = new AbortController();
    await consume({
      signal: first.signal,
      handler: () => {
        first.abort();
        throw new Error('not done');
      },
    });
    await emit('b');
    await redis.client.xtrim(keys.events(redis.prefix), 'MAXLEN', 1);
    const gaps: EventGap[] = [];
    const seen: string[] = [];
    void consume({
      consumer: 'another',
      claimIdleMs: 20,
      handler: ({ subject }) => void seen.push(subject),
      onGap: (gap) => gaps.push(gap),
    });
    await until(async () => seen.length > 0 && (await pending()) === 0);
    expect(seen).toEqual(['b']);
    expect(gaps.length).toBeGreaterThan(0);
  });

  it('lets a running handler finish on abort', async () => {
    await emit('a');
    await emit('b');
    const seen: string[] = [];
    const ended = consume({
      handler: async ({ subject }) => {
        controller.abort();
        await sleep(50);
        seen.push(subject);
      },
    });
    await ended;
    expect(seen).toEqual(['a']);
    await until(async () => (await pending()) === 0);
  });

  it('continues after Redis was killed and restarted', async () => {
    const seen: string[] = [];
    void consume({ handler: ({ subject }) => void seen.push(subject) });
    await emit('a');
    await until(() => seen.length === 1);
    await server.kill();
    await server.restart();
    await emit('b');
    await until(() => seen.length === 2);
    expect(seen).toEqual(['a', 'b']);
  });

  it('continues after Redis was out of memory', async () => {
    const seen: string[] = [];
    await emit('a');
    await redis.client.config('RESETSTAT');
    await redis.client.config('SET', 'maxmemory', '1');
    void consume({ handler: ({ subject }) => void seen.push(subject) });
    try {
      await until(async () => (await redis.client.info('errorstats')).includes('errorstat_OOM'));
    } finally {
      await redis.client.config('SET', 'maxmemory', '0');
    }
    await until(() => seen.length === 1);
  });

  it('recreates itself and reports a gap when Redis has lost its data', async () => {
    const seen: string[] = [];
    const gaps: EventGap[] = [];
    void consume({
      from: '$',
      handler: ({ subject }) => void seen.push(subject),
      onGap: (gap) => gaps.push(gap),
    });
    await until(groupIsThere);
    await redis.client.flushall();
    await emit('b');
    await until(() => seen.includes('b'));
    expect(gaps).toHaveLength(1);
  });
});
