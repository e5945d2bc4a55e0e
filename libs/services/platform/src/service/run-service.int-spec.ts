import { readdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeWith, RedisServer, requireRedis, temporaryFolder } from '@etcd-kloset/testing';
import { type Job, Queue } from 'bullmq';
import { ServiceProcess } from './spec-support/service-process.ts';

const folder = temporaryFolder();

const PASSWORD = 'hunter2-hunter2';
const PREFIX = '{etcd-kloset}';

await describeWith(requireRedis(), 'a service', (program) => {
  let redis: RedisServer;
  let queue: Queue;
  let service: ServiceProcess;
  const start = (env: NodeJS.ProcessEnv = {}, ...args: string[]) =>
    (service = new ServiceProcess({ REDIS_URL: redis.url, ...env }, args));
  const aLongJob = (): Promise<Job> => queue.add('sleep', { ms: 60_000 });

  beforeAll(async () => {
    redis = await RedisServer.start(program, { password: PASSWORD });
    queue = new Queue('sleep', { connection: { port: redis.port, password: PASSWORD }, prefix: PREFIX });
    // The test stops Redis later.
    queue.on('error', () => undefined);
  });
  afterAll(async () => {
    await queue.close();
    await redis.stop();
  });
  afterEach(async () => {
    expect(service.stdout).not.toContain(PASSWORD);
    await service.stop();
    await queue.obliterate({ force: true });
  });

  it('finishes running jobs at shutdown, and exits with 0', async () => {
    start();
    const job = await aLongJob();
    await service.waitForLogLine('Sleeping.');
    expect(await service.health('/healthz')).toMatchObject({ status: 200 });
    expect(await service.whenReady(200)).toMatchObject({ checks: { redis: { status: 'ok' } } });
    service.kill('SIGTERM');
    await service.waitForLogLine('Shutting down.');
    expect(await service.health('/readyz')).toMatchObject({
      status: 503,
      checks: { process: { status: 'failed' } },
    });
    // The job ends now.
    service.kill('SIGUSR2');
    expect(await service.waitForExit()).toEqual({ code: 0, signal: null, stderr: '' });
    expect(await queue.getJob(job.id!)).toMatchObject({ returnvalue: 'slept' });
    expect(service.lines().at(-1)).toMatchObject({ level: 'info', service: 'chunk-worker', msg: 'Ended.' });
  });

  it('abandons running jobs after the drain timeout, and still exits with 0', async () => {
    start({ ETCD_KLOSET_LIMITS_DRAIN: '1s' });
    await aLongJob();
    await service.waitForLogLine('Sleeping.');
    service.kill('SIGINT');
    expect(await service.waitForExit()).toMatchObject({ code: 0 });
  });

  it('exits immediately on a second signal', async () => {
    start();
    await aLongJob();
    await service.waitForLogLine('Sleeping.');
    service.kill('SIGTERM');
    await service.waitForLogLine('Shutting down.');
    service.kill('SIGTERM');
    expect(await service.waitForExit()).toMatchObject({ code: 143 });
  });

  it('is forced to exit if it does not stop in time', async () => {
    start({ TEST_MODE: 'hang', ETCD_KLOSET_LIMITS_DRAIN: '1s' });
    await service.waitForLogLine('Started.');
    service.kill('SIGTERM');
    expect(await service.waitForExit()).toMatchObject({ code: 1 });
    await service.waitForLogLine('Forced exit, because the shutdown timed out.');
  });

  it.each(['reject', 'throw'])('exits after an unexpected error (%s)', async (mode) => {
    start({ TEST_MODE: mode });
    await aLongJob();
    expect(await service.waitForExit()).toMatchObject({ code: 1 });
    expect(service.lines().at(-1)).toMatchObject({
      level: 'error',
      msg: 'Exiting because of an unexpected error.',
      error: { stack: expect.stringContaining('sleeper-main') as unknown },
    });
  });

  it('is live but not ready while Redis is unavailable, at startup or later', async () => {
    await redis.kill();
    const compiled = path.join(redis.folder, 'compiled');
    start({ ETCD_KLOSET_LIMITS_DRIAN: '1s', NODE_COMPILE_CACHE: compiled });
    expect(await service.waitForLogLine('Waiting for Redis.', 'redis.unreachable')).toMatchObject({
      level: 'warn',
    });
    expect(await service.health('/readyz')).toMatchObject({
      status: 503,
      checks: { redis: { status: 'failed', code: 'redis.unreachable' } },
    });
    await redis.restart();
    await service.waitForLogLine('Started.');
    // It warns that it has no configuration.
    expect(service.lines()).toContainEqual(
      expect.objectContaining({ msg: 'Started.', configuration: 'none' }),
    );
    await service.waitForLogLine('No store is configured: nothing can be backed up.');
    await service.waitForLogLine('The variable ETCD_KLOSET_LIMITS_DRIAN matches no setting.');
    await service.whenReady(200);
    // The compile cache is written at startup, in case the process is killed.
    const kept = await readdir(compiled, { recursive: true, withFileTypes: true });
    expect(kept.filter((entry) => entry.isFile())).not.toEqual([]);

    await redis.kill();
    await service.whenReady(503);
    expect(await service.health('/healthz')).toMatchObject({ status: 200 });
    // Wait until the outage is noticed before restarting Redis.
    await service.waitForLogLine('The connection to Redis is lost. Reconnecting.');
    await redis.restart();
    await service.whenReady(200);
    await service.waitForLogLine('The connection to Redis is back.');
    const { id } = await queue.add('sleep', { ms: 1 });
    while ((await queue.getJobState(id!)) !== 'completed') await sleep(10);
  });

  it('refuses a Redis that would lose jobs, and says how to fix it', async () => {
    const evicts = await RedisServer.start(program, { maxmemoryPolicy: 'allkeys-lru' });
    start({ REDIS_URL: evicts.url });
    const { code, stderr } = await service.waitForExit();
    await evicts.stop();
    expect(code).toBe(1);
    expect(stderr).toMatch(
      /^chunk-worker: Redis would evict jobs .*\nSet "maxmemory-policy noeviction".*\n$/,
    );
  });

  it('waits for a Redis that rejects its login, logs no secret, and can shut down meanwhile', async () => {
    start({ REDIS_URL: redis.url.replace(PASSWORD, `${PASSWORD}-wrong`), ETCD_KLOSET_LOG_LEVEL: 'debug' });
    await service.waitForLogLine('Waiting for Redis.', 'redis.denied');
    service.kill('SIGTERM');
    expect(await service.waitForExit()).toEqual({ code: 0, signal: null, stderr: '' });
    expect(service.stdout).not.toContain(PASSWORD);
  });

  describe('that is started with invalid input', () => {
    it('exits with 2 when its arguments are wrong', async () => {
      start({}, '--confg', 'x');
      const { code, stderr } = await service.waitForExit();
      expect(code).toBe(2);
      expect(stderr).toMatch(/^chunk-worker: .*--confg.*\nCall it with --help\.\n$/s);
    });

    it('exits with 1 and names the invalid key when its configuration is wrong', async () => {
      const file = path.join(folder, 'etcd-kloset.yaml');
      await writeFile(file, 'redis:\n  url: redis://x\n  prfix: secret-value\n');
      start({}, '--config', file);
      const { code, stderr } = await service.waitForExit();
      expect(code).toBe(1);
      expect(stderr).toContain('redis.prfix');
      expect(stderr).not.toContain('secret-value');
      expect(stderr).not.toMatch(/^ +at /m);
    });
  });
});
