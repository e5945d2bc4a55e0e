import { jest } from '@jest/globals';
import { describeWith, reserveFreePorts, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { connectRedis, type ConnectRedisOptions, type RedisHandle } from './connect-redis.ts';
import { orRedisError } from './redis-errors.ts';
import { assertRedisPolicy } from './redis-policy.ts';

await describeWith(requireRedis(), 'a connection to Redis', (program) => {
  let server: RedisServer | undefined;
  let handles: RedisHandle[];
  beforeEach(() => {
    handles = [];
    server = undefined;
  });
  afterEach(async () => {
    await Promise.all(handles.map((handle) => handle.close()));
    await server?.stop();
  });

  function connect(options: ConnectRedisOptions): RedisHandle {
    const handle = connectRedis(options);
    handles.push(handle);
    return handle;
  }

  it('waits for a Redis that is unavailable at startup', async () => {
    const [port] = await reserveFreePorts(1);
    const errors: string[] = [];
    const { client } = connect({
      url: `redis://127.0.0.1:${port}`,
      onError: (error) => errors.push(error.message),
    });
    const answer = client.set('key', 'value');
    server = await RedisServer.start(program, { port });
    expect(await answer).toBe('OK');
    expect(new Set(errors)).toEqual(new Set(['Redis does not answer.']));
  });

  it('resends commands that were in flight when Redis was killed', async () => {
    server = await RedisServer.start(program);
    const { client } = connect({ url: server.url });
    await client.set('counted', '1');
    server.pause();
    const answer = client.set('key', 'value');
    await server.kill();
    await server.restart();
    expect(await answer).toBe('OK');
    expect(await client.get('counted')).toBe('1');
  });

  it('with failFast rejects commands while Redis is unavailable and then recovers', async () => {
    const [port] = await reserveFreePorts(1);
    const { client } = connect({ url: `redis://127.0.0.1:${port}`, failFast: true });
    await expect(orRedisError(client.get('key'))).rejects.toMatchObject({
      code: 'redis.unreachable',
      retryable: true,
    });
    server = await RedisServer.start(program, { port });
    await expect(untilAnswered(() => client.set('key', 'value'))).resolves.toBe('OK');
  });

  it('with failFast does not hang on a frozen Redis', async () => {
    server = await RedisServer.start(program);
    const { client } = connect({ url: server.url, failFast: true });
    await client.ping();
    server.pause();
    await expect(orRedisError(client.get('key'))).rejects.toMatchObject({ code: 'redis.unreachable' });
    server.resume();
  });

  it('closes even if Redis is frozen', async () => {
    server = await RedisServer.start(program);
    const handle = connect({ url: server.url });
    await handle.client.ping();
    server.pause();
    await handle.close();
    await expect(handle.client.ping()).rejects.toThrow('Connection is closed');
    server.resume();
  });

  it('does not let ioredis print the errors of a copy, such as the blocking connection of a closed worker', async () => {
    const [port] = await reserveFreePorts(1);
    const printError = jest.spyOn(console, 'error').mockImplementation(() => undefined);
    const copy = connect({ url: `redis://127.0.0.1:${port}` }).client.duplicate();
    try {
      // `events.once` would add an error listener.
      await new Promise((resolve) => copy.once('reconnecting', resolve));
      expect(printError).not.toHaveBeenCalled();
    } finally {
      copy.disconnect();
      printError.mockRestore();
    }
  });

  it('never includes a wrong password in errors', async () => {
    server = await RedisServer.start(program, { password: 'right' });
    const url = `redis://:wrong-secret@127.0.0.1:${server.port}`;
    const reported: unknown[] = [];
    const handle = connect({ url, failFast: true, onError: (error) => reported.push(error) });
    const failure: unknown = await handle.client.get('key').catch((error: unknown) => error);
    const translated: unknown = await orRedisError(Promise.reject(failure as Error)).catch(
      (error: unknown) => error,
    );
    expect(translated).toMatchObject({ code: 'redis.denied' });
    expect(reported[0]).toMatchObject({ code: 'redis.denied' });
    for (const error of [...reported, failure, translated])
      expect(serializeDeeply(error)).not.toContain('wrong-secret');
    expect(handle.address).toBe(`redis://127.0.0.1:${server.port}`);
  });

  it('accepts special characters in the password of its URL', async () => {
    server = await RedisServer.start(program, { password: 'p@ss/w:rd%' });
    expect(await connect({ url: server.url }).client.ping()).toBe('PONG');
  });

  describe('checked by assertRedisPolicy', () => {
    async function checkPolicy(
      options: Parameters<typeof RedisServer.start>[1],
      allowNoPersistence = false,
    ): Promise<unknown> {
      server = await RedisServer.start(program, options);
      const warnings: string[] = [];
      const { client } = connect({ url: server.url });
      await assertRedisPolicy(client, { allowNoPersistence, onWarning: (text) => warnings.push(text) });
      return warnings;
    }

    it('passes with noeviction and an append-only file', async () => {
      expect(await checkPolicy({})).toEqual([]);
    });

    it('fails if Redis evicts keys, and advises the command that fixes it', async () => {
      await expect(checkPolicy({ maxmemoryPolicy: 'allkeys-lru' })).rejects.toMatchObject({
        code: 'redis.evicts',
        message: expect.stringContaining('allkeys-lru') as string,
        advice: expect.stringMatching(
          /CONFIG SET maxmemory-policy noeviction.*ElastiCache Serverless does not support/,
        ) as string,
      });
    });

    it('passes after the advised commands were run', async () => {
      await expect(checkPolicy({ appendonly: false, maxmemoryPolicy: 'volatile-ttl' })).rejects.toThrow();
      const { client } = connect({ url: server!.url });
      await client.config('SET', 'maxmemory-policy', 'noeviction');
      await client.config('SET', 'appendonly', 'yes');
      await assertRedisPolicy(client);
    });

    it('warns if maxmemory is below the recommended size', async () => {
      server = await RedisServer.start(program, { args: ['--maxmemory', '100mb'] });
      const { client } = connect({ url: server.url });
      const warnings: string[] = [];
      const onWarning = (text: string): unknown => warnings.push(text);
      await assertRedisPolicy(client, { leastMemory: 100 * 1024 * 1024, onWarning });
      expect(warnings).toEqual([]);
      await assertRedisPolicy(client, { leastMemory: 200 * 1024 * 1024, onWarning });
      expect(warnings).toEqual([expect.stringMatching(/may use 104857600 bytes.* 209715200.*maxmemory/)]);
    });

    it('fails without persistence unless that is allowed', async () => {
      await expect(checkPolicy({ appendonly: false })).rejects.toMatchObject({
        code: 'redis.not-persistent',
        advice: expect.stringContaining('CONFIG SET appendonly yes') as string,
      });
      await assertRedisPolicy(connect({ url: server!.url }).client, { allowNoPersistence: true });
      await server!.stop();
      await expect(
        checkPolicy({ appendonly: false, maxmemoryPolicy: 'allkeys-lru' }, true),
      ).rejects.toMatchObject({
        code: 'redis.evicts',
      });
    });

    it('does not need CONFIG, which managed services forbid', async () => {
      expect(await checkPolicy({ args: ['--rename-command', 'CONFIG', ''] })).toEqual([]);
    });

    it('warns if the user may not run INFO', async () => {
      server = await RedisServer.start(program);
      const admin = connect({ url: server.url }).client;
      await admin.call('ACL', 'SETUSER', 'modest', 'on', '>secret', '~*', '+@all', '-info');
      const warnings: string[] = [];
      const url = `redis://modest:secret@127.0.0.1:${server.port}`;
      // ioredis prints a warning of its own.
      const consoleWarning = jest.spyOn(console, 'warn').mockImplementation(() => undefined);
      const { client } = connect({ url });
      await assertRedisPolicy(client, { onWarning: (text) => warnings.push(text) }).finally(() =>
        consoleWarning.mockRestore(),
      );
      expect(warnings).toEqual([expect.stringMatching(/version and maxmemory-policy and appendonly/)]);
    });
  });
});

/** Serialises every property of an error and its causes, as a careless logger would. */
function serializeDeeply(error: unknown): string {
  if (!(error instanceof Error)) return JSON.stringify(error);
  const own = Object.fromEntries(
    Object.getOwnPropertyNames(error).map((name) => [name, Reflect.get(error, name)]),
  );
  return (
    JSON.stringify({ ...own, cause: undefined }) +
    (error.cause === undefined ? '' : serializeDeeply(error.cause))
  );
}

async function untilAnswered<Result>(ask: () => Promise<Result>): Promise<Result> {
  for (;;) {
    try {
      return await ask();
    } catch {
      // Redis is still starting.
    }
  }
}
