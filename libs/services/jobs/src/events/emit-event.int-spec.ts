import { randomUUID } from 'node:crypto';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { assertNotCancelled, requestCancel } from '../backup/cancel-flag.ts';
import { connectRedis, type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { RESULT, SAMPLES } from '../spec-support/sample-events.ts';
import { emitEvent, emitOnce, emitOutcome } from './emit-event.ts';
import { lastEventId } from './read-events.ts';

const DAY_MS = 24 * 60 * 60 * 1000;

await describeWith(requireRedis(), 'emitting events', (program) => {
  let server: RedisServer;
  let redis: RedisHandle;
  beforeAll(async () => {
    server = await RedisServer.start(program);
    redis = connectRedis({ url: server.url });
  });
  beforeEach(() => redis.client.flushall());
  afterAll(async () => {
    await redis.close();
    await server.stop();
  });
  const stream = (): Promise<[string, string[]][]> =>
    redis.client.xrange(keys.events(redis.prefix), '-', '+');

  it('adds a stream entry with the type and subject as separate fields', async () => {
    const { id, event } = await emitEvent(redis, 'store.reachable', { store: 'main' });
    expect(await stream()).toEqual([
      [id, ['type', 'store.reachable', 'subject', 'main', 'event', JSON.stringify(event)]],
    ]);
    expect(await lastEventId(redis)).toBe(id);
  });

  it('rejects invalid and oversized events', async () => {
    const bad = { store: 'No Such Store!' };
    await expect(emitEvent(redis, 'store.reachable', bad)).rejects.toMatchObject({ code: 'event.invalid' });
    const large = { ...SAMPLES['schedule.missed'], reason: 'x'.repeat(50_000) };
    await expect(emitOnce(redis, 'schedule.missed', large)).rejects.toMatchObject({
      code: 'event.invalid',
      message: expect.stringContaining('too large') as string,
    });
    expect(await redis.client.dbsize()).toBe(0);
    expect(await lastEventId(redis)).toBe('0-0');
  });

  it('trims the oldest events when the stream exceeds its limit', async () => {
    const emit = (keep: number) => emitEvent(redis, 'store.reachable', { store: 'main' }, { keep });
    await Promise.all(Array.from({ length: 1000 }, () => emit(100)));
    const { length } = await stream();
    // Redis trims whole stream nodes of 100 entries.
    expect(length).toBeGreaterThanOrEqual(100);
    expect(length).toBeLessThan(300);
  });

  it('with emitOnce adds one entry for concurrent callers and remembers it for eight days', async () => {
    const [other, backup] = [connectRedis({ url: server.url }), randomUUID()];
    const data = { ...SAMPLES['backup.committed'], backup };
    const emitted = await Promise.all(
      Array.from({ length: 20 }, (_, at) => emitOnce(at % 2 ? redis : other, 'backup.committed', data)),
    );
    await other.close();
    expect(emitted.filter((event) => event !== undefined)).toHaveLength(1);
    expect(await stream()).toHaveLength(1);
    const life = await redis.client.pttl(keys.emitted(redis.prefix, `${backup}/committed`));
    expect(life).toBeGreaterThan(7.9 * DAY_MS);
  });

  it('with emitOnce requires an id for types that can recur', async () => {
    await expect(emitOnce(redis, 'store.unreachable', SAMPLES['store.unreachable'])).rejects.toMatchObject({
      code: 'event.invalid',
    });
    const emit = () =>
      emitOnce(redis, 'store.unreachable', SAMPLES['store.unreachable'], { id: 'main/outage-1' });
    expect(await emit()).toMatchObject({ event: { id: 'main/outage-1' } });
    expect(await emit()).toBeUndefined();
  });

  it('with emitOnce can be repeated after Redis rejected the event', async () => {
    await redis.client.set(keys.events(redis.prefix), 'no stream');
    await expect(emitOnce(redis, 'backup.failed', SAMPLES['backup.failed'])).rejects.toThrow(/WRONGTYPE/);
    await redis.client.del(keys.events(redis.prefix));
    expect(await emitOnce(redis, 'backup.failed', SAMPLES['backup.failed'])).toBeDefined();
  });

  it('for a committed backup adds its outcome events together and only once', async () => {
    const result = { ...RESULT, proof: 'mismatch', proofReason: 'b differs' } as const;
    const backup = randomUUID();
    const emitted = await emitOutcome(redis, backup, result);
    expect(emitted.map(({ event }) => event.type)).toEqual(['backup.mismatch', 'backup.committed']);
    expect(await emitOutcome(redis, backup, result)).toEqual([]);
    expect(await stream()).toHaveLength(2);
    // Another process has already emitted one of the two events.
    const another = randomUUID();
    await emitOnce(redis, 'backup.committed', { ...SAMPLES['backup.committed'], backup: another });
    const rest = await emitOutcome(redis, another, result);
    expect(rest.map(({ event }) => event.type)).toEqual(['backup.mismatch']);
  });

  it('adds no second final event if the job fails after its snapshot was announced', async () => {
    const backup = randomUUID();
    await emitOutcome(redis, backup, { ...RESULT, proof: 'proven' });
    expect(await emitOnce(redis, 'backup.failed', { ...SAMPLES['backup.failed'], backup })).toBeUndefined();
    expect(await stream()).toHaveLength(1);
  });

  it('of a commit ends the time in which the backup can be cancelled', async () => {
    const backup = randomUUID();
    await requestCancel(redis, backup);
    await expect(assertNotCancelled(redis, backup)).rejects.toMatchObject({ code: 'backup.cancelled' });
    await emitOutcome(redis, backup, RESULT);
    await expect(assertNotCancelled(redis, backup)).resolves.toBeUndefined();
  });

  it('adds the labels of the cluster, and leaves out the labels of the backup if both do not fit', async () => {
    const labels = Object.fromEntries(
      Array.from({ length: 50 }, (_, index) => [`l${index}`, 'x'.repeat(500)]),
    );
    const service = { ...redis, findClusterLabels: () => Promise.resolve(labels) };
    const data = { ...SAMPLES['backup.failed'], labels, requesters: ['ci'] };
    const emitted = await emitOnce(service, 'backup.failed', data);
    expect(emitted!.event.data).toEqual({ ...data, labels: undefined, clusterLabels: labels });
  });

  it('fails with a retryable error while Redis is unavailable', async () => {
    const unreachableRedis = connectRedis({ url: 'redis://127.0.0.1:1', failFast: true });
    await expect(emitEvent(unreachableRedis, 'store.reachable', { store: 'main' })).rejects.toMatchObject({
      code: 'redis.unreachable',
      retryable: true,
    });
    await unreachableRedis.close();
  });
});
