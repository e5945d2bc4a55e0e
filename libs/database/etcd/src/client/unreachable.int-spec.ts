import {
  describeWith,
  EtcdCluster,
  reserveFreePorts,
  makeCertificates,
  requireEtcd,
} from '@etcd-kloset/testing';
import { jest } from '@jest/globals';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import http from 'node:http';
import https from 'node:https';
import net, { type AddressInfo, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fastForward, freezeTimers } from '../spec-support/fake-timers.ts';
import { connectEtcd } from './connect-etcd.ts';

const LIMIT_MS = 300_000;

describe('an endpoint without an etcd member', () => {
  const servers: Server[] = [];
  const sockets: net.Socket[] = [];
  let silent: string;

  async function listen(server: Server): Promise<string> {
    servers.push(server);
    server.on('connection', (socket: net.Socket) =>
      sockets.push(socket.on('error', () => undefined).resume()),
    );
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  beforeAll(async () => {
    silent = await listen(net.createServer());
  });

  afterAll(() => {
    for (const socket of sockets) socket.destroy();
    for (const server of servers) server.close();
  });

  beforeEach(freezeTimers);
  afterEach(() => void jest.useRealTimers());

  const attempt = (endpoints: string[], signal?: AbortSignal) => connectEtcd({ endpoints, signal });

  it('times out if it accepts connections but never responds, with or without TLS', async () => {
    for (const endpoint of [silent, `https://${silent}`]) {
      const before = sockets.length;
      await expect(fastForward(attempt([endpoint]))).rejects.toMatchObject({
        code: 'etcd.timeout',
        retryable: true,
        message: `${endpoint} accepted the connection, but did not respond within 5 s.`,
      });
      // This would hang if the client left the connection open.
      const [socket] = sockets.slice(before);
      if (!socket!.closed) await new Promise((resolve) => socket!.once('close', resolve));
    }
  });

  it('ends when it is cancelled', async () => {
    const controller = new AbortController();
    const connecting = attempt([silent], controller.signal);
    controller.abort();
    await expect(connecting).rejects.toMatchObject({ code: 'etcd.cancelled' });
  });

  it('is reported if it refuses connections', async () => {
    const [port] = await reserveFreePorts(1);
    await expect(attempt([`127.0.0.1:${port}`])).rejects.toMatchObject({
      code: 'etcd.unreachable',
      retryable: true,
      message: `127.0.0.1:${port} refuses connections: nothing listens there.`,
    });
  });

  it('is reported if its name does not resolve', async () => {
    await expect(attempt(['no-such-host.invalid:2379'])).rejects.toMatchObject({
      code: 'etcd.unreachable',
      message: expect.stringContaining('its name cannot be resolved') as string,
    });
  });

  it('is reported if another service answers', async () => {
    const web = await listen(http.createServer((_, response) => response.end('hello')));
    await expect(attempt([web])).rejects.toMatchObject({
      code: 'etcd.unreachable',
      message: expect.stringContaining('does not respond like an etcd member') as string,
    });
    await expect(attempt([`https://${web}`])).rejects.toMatchObject({
      code: 'etcd.tls',
      context: { reason: 'plain-port' },
    });
  });

  it('is reported if another TLS service answers', async () => {
    const certificates = await makeCertificates(await mkdtemp(path.join(tmpdir(), 'etcd-kloset-tls-')));
    const { cert, key } = certificates.server;
    const secured = { cert: await readFile(cert), key: await readFile(key) };
    const web = await listen(https.createServer(secured, (_, response) => response.end('hello')));
    const connecting = connectEtcd({ endpoints: [`https://${web}`], tls: { caFile: certificates.ca } });
    await expect(connecting).rejects.toMatchObject({ code: 'etcd.tls', context: { reason: 'handshake' } });
    await rm(path.dirname(certificates.ca), { recursive: true });
  });

  it('is reported together with the others if all endpoints fail', async () => {
    const [port] = await reserveFreePorts(1);
    const failed = await fastForward(attempt([`127.0.0.1:${port}`, silent])).catch((error: unknown) => error);
    expect(failed).toMatchObject({
      code: 'etcd.unreachable',
      failures: [{ code: 'etcd.unreachable' }, { code: 'etcd.timeout' }],
    });
    expect(String(failed)).toContain(`127.0.0.1:${port} refuses connections`);
    expect(String(failed)).toContain(`${silent} accepted the connection`);
  });

  it('is rejected before connecting if it is missing or invalid', async () => {
    await expect(attempt([])).rejects.toMatchObject({ code: 'etcd.bad-endpoint' });
    await expect(attempt([silent, 'etcd'])).rejects.toMatchObject({ code: 'etcd.bad-endpoint' });
  });

  it('is rejected before connecting if a TLS file is missing or invalid', async () => {
    const connecting = (tls: object) => connectEtcd({ endpoints: [`https://${silent}`], tls });
    for (const tls of [
      { caFile: '/no/such/file' },
      { caFile: import.meta.filename },
      { certFile: import.meta.filename },
    ]) {
      await expect(connecting(tls)).rejects.toMatchObject({ code: 'etcd.file', retryable: false });
    }
  });
});

await describeWith(requireEtcd(), 'a member among endpoints that do not answer', () => {
  let cluster: EtcdCluster;

  beforeAll(async () => {
    cluster = await EtcdCluster.start();
  });

  afterAll(() => cluster.stop());

  it('is found, and asked first from then on', async () => {
    const silent = net.createServer();
    const sockets: net.Socket[] = [];
    silent.on('connection', (socket) => sockets.push(socket.on('error', () => undefined)));
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
    const [port] = await reserveFreePorts(1);
    const hanging = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
    const reported: string[] = [];
    const client = await connectEtcd({
      endpoints: [`127.0.0.1:${port}`, hanging, cluster.endpoints[0]!],
      dialTimeoutMs: LIMIT_MS,
      onUnreachable: ({ message }) => reported.push(message),
    });
    try {
      await client.linearizableRevision();
      await client.members();
      expect(sockets).toHaveLength(1);
      // The hanging endpoint is not reported, because it has not failed yet.
      expect(reported).toEqual([expect.stringContaining(`127.0.0.1:${port} refuses connections`)]);
    } finally {
      client.close();
      for (const socket of sockets) socket.destroy();
      silent.close();
    }
  });
});
