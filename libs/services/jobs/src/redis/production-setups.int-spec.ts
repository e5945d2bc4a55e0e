import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, connect as connectTo, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  type Certificates,
  describeWith,
  reserveFreePorts,
  makeCertificates,
  RedisServer,
  requireRedis,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { makeEvent } from '../events/cloud-event.ts';
import { emitEventsOnce } from '../events/emit-event.ts';
import { openQueue } from '../queues/open-queue.ts';
import { drainWorker, openWorker } from '../queues/open-worker.ts';
import { sampleSealJob } from '../spec-support/job-data.ts';
import { connectRedis, type ConnectRedisOptions, type RedisHandle } from './connect-redis.ts';
import { toRedisError } from './redis-errors.ts';
import { assertRedisPolicy } from './redis-policy.ts';

await describeWith(requireRedis(), 'Redis in production setups', (program) => {
  const handles: RedisHandle[] = [];
  const servers: RedisServer[] = [];
  afterEach(async () => {
    await Promise.all(handles.splice(0).map((handle) => handle.close()));
    await Promise.all(servers.splice(0).map((server) => server.stop()));
  });

  function connect(options: ConnectRedisOptions): RedisHandle {
    const handle = connectRedis(options);
    handles.push(handle);
    return handle;
  }
  async function start(...args: readonly string[]): Promise<RedisServer> {
    const server = await RedisServer.start(program, { args });
    servers.push(server);
    return server;
  }
  const tell = (redis: RedisHandle, id: string): Promise<unknown> =>
    emitEventsOnce(redis, [makeEvent('store.reachable', { store: 'main' }, { id })]);
  /**
   * Runs one job through a queue, which uses both the main connection and the worker's blocking connection.
   */
  async function doJob(redis: RedisHandle): Promise<void> {
    const queue = openQueue(redis, 'chunks');
    const worker = openWorker(redis, 'chunks', (_job, _token, _signal) => Promise.resolve('done'));
    try {
      const { id } = await queue.add('seal', sampleSealJob(), { jobId: randomUUID() });
      await pollUntil(async () => (await queue.getJobState(id!)) === 'completed');
    } finally {
      await drainWorker(worker, 0);
      await queue.close();
    }
  }

  describe('with TLS, an intermediate CA and client certificates', () => {
    let folder: string;
    let certificates: Certificates;
    let url: string;
    beforeAll(async () => {
      folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-redis-tls-'));
      certificates = await makeCertificates(folder, { intermediateCa: true });
    });
    afterAll(() => rm(folder, { recursive: true }));
    beforeEach(async () => {
      const [port] = await reserveFreePorts(1);
      const { cert, key } = certificates.server;
      // Redis uses OpenSSL, and needs the whole chain to verify its clients.
      const chain = path.join(folder, 'chain.crt');
      await writeFile(chain, [await readFile(certificates.ca), await readFile(certificates.root)]);
      await start(
        ...['--tls-port', String(port), '--tls-cert-file', cert, '--tls-key-file', key],
        ...['--tls-ca-cert-file', chain, '--tls-auth-clients', 'yes'],
      );
      url = `rediss://localhost:${port}`;
    });

    it('works, and reloads the certificate for each connection', async () => {
      const ca = await readFile(certificates.ca);
      const files = await certificates.client('kloset');
      const mine = { cert: await readFile(files.cert), key: await readFile(files.key) };
      let asked = 0;
      const tls = () => {
        asked++;
        // Simulate a certificate file that is being replaced.
        if (asked === 2) throw new Error('not now');
        return { ca, ...mine };
      };
      const redis = connect({ url, tls });
      await doJob(redis);
      await doJob(connect({ url, tls: { ca, ...mine } }));
      expect(asked).toBeGreaterThan(2);
    });

    it('reports a TLS error when either side rejects the certificate of the other', async () => {
      const ca = await readFile(certificates.ca);
      for (const tls of [undefined, { ca }]) {
        const reported: unknown[] = [];
        connect({ url, ...(tls === undefined ? {} : { tls }), onError: (error) => reported.push(error) });
        await pollUntil(() => reported.some((error) => toRedisError(error)?.code === 'redis.tls'));
      }
    });
  });

  describe('after a failover', () => {
    /**
     * A proxy with a fixed address and a switchable backend. Existing connections stay with the old backend.
     */
    let address: Server;
    let target: number;
    const sockets = new Set<Socket>();
    beforeEach(async () => {
      address = createServer((client) => {
        const server = connectTo(target, '127.0.0.1');
        for (const socket of [client, server]) {
          sockets.add(socket);
          socket
            .on('error', () => undefined)
            .on('close', () => void [client, server].map((each) => each.destroy()));
        }
        client.pipe(server).pipe(client);
      }).listen(0, '127.0.0.1');
      await once(address, 'listening');
    });
    afterEach(() => {
      for (const socket of sockets) socket.destroy();
      address.close();
    });

    it('moves all connections from the demoted master to the new one', async () => {
      const [first, second] = [await start(), await start()];
      const [one, two] = [connect({ url: first.url }).client, connect({ url: second.url }).client];
      target = first.port;
      const url = `redis://127.0.0.1:${(address.address() as AddressInfo).port}`;
      const redis = connect({ url });
      const fast = connect({ url, failFast: true });
      const queue = openQueue(redis, 'chunks');
      const worker = openWorker(redis, 'chunks', (_job, _token, _signal) => Promise.resolve('done'));
      await tell(redis, 'before');
      await fast.client.ping();

      await one.replicaof('127.0.0.1', second.port);
      await expect(assertRedisPolicy(redis.client)).rejects.toMatchObject({ code: 'redis.read-only' });
      target = second.port;
      await tell(fast, 'after');
      const { id } = await queue.add('seal', sampleSealJob());
      await pollUntil(async () => (await queue.getJobState(id!)) === 'completed');
      expect(await two.exists(`${redis.prefix}:emitted:after`)).toBe(1);
      await assertRedisPolicy(redis.client);
      await drainWorker(worker, 0);
      await queue.close();
    });

    it('does not resend single commands of a rejected transaction', async () => {
      const [first, second] = [await start(), await start()];
      target = first.port;
      const redis = connect({ url: `redis://127.0.0.1:${(address.address() as AddressInfo).port}` });
      await redis.client.ping();
      await connect({ url: first.url }).client.replicaof('127.0.0.1', second.port);
      target = second.port;
      const refused: unknown = await redis.client
        .multi()
        .incr('{a}:counted')
        .incr('{a}:counted')
        .exec()
        .catch((error: unknown) => error);
      expect(toRedisError(refused)?.code).toBe('redis.read-only');
      await redis.client.multi().incr('{a}:counted').exec();
      expect(await redis.client.get('{a}:counted')).toBe('1');
    });
  });

  it('follows the redirect of a Redis Cluster to the node that has the keys', async () => {
    const ports = await reserveFreePorts(2);
    const nodes = await Promise.all(
      ports.map((port) => start('--cluster-enabled', 'yes', '--cluster-port', String(port))),
    );
    const [empty, owner] = nodes.map(({ url }) => connect({ url, prefix: 'other' }).client);
    await owner!.call('CLUSTER', 'ADDSLOTSRANGE', 0, 16_383);
    await empty!.call('CLUSTER', 'MEET', '127.0.0.1', nodes[1]!.port, ports[1]!);
    await pollUntil(async () => String(await empty!.call('CLUSTER', 'INFO')).includes('cluster_state:ok'));

    const redis = connect({ url: nodes[0]!.url });
    await doJob(redis);
    await tell(redis, 'told');
    await assertRedisPolicy(redis.client);
    expect(await owner!.exists(`${redis.prefix}:emitted:told`)).toBe(1);
    // Kill the node that owns the keys. After its restart, the configured node redirects the client again.
    await nodes[1]!.kill();
    const late = tell(redis, 'late');
    await nodes[1]!.restart();
    await late;
    expect(await redis.client.exists(`${redis.prefix}:emitted:late`)).toBe(1);
  });

  it.each([
    ['renamed', ['--rename-command', 'CONFIG', '']],
    ['denied', []],
  ])('only warns about a missing append-only file if CONFIG is %s', async (_how, args) => {
    const server = await RedisServer.start(program, { appendonly: false, args });
    servers.push(server);
    const admin = connect({ url: server.url }).client;
    await admin.call('ACL', 'SETUSER', 'managed', 'on', '>secret', '~*', '&*', '+@all', '-config');
    const { client } = connect({ url: `redis://managed:secret@127.0.0.1:${server.port}` });
    const warnings: string[] = [];
    await assertRedisPolicy(client, { onWarning: (text) => warnings.push(text) });
    expect(warnings).toEqual([expect.stringContaining('has no append-only file')]);
  });
});
