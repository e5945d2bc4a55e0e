import { spawn } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { readFile, mkdtemp, rm } from 'node:fs/promises';
import http, { type IncomingMessage, type RequestListener } from 'node:http';
import https from 'node:https';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Certificates, reserveFreePorts, makeCertificates } from '@etcd-kloset/testing';
import { jest } from '@jest/globals';
import { makeEvent } from '../events/cloud-event.ts';
import { type CloudEvent } from '../events/event-types.ts';
import { type Delivered, deliver as deliverWithin, type DeliverOptions, type Webhook } from './deliver.ts';
import { standardWebhookHeaders, verifyWebhook } from './signature.ts';

const SECRET = 'what receivers know too';
const EVENT = makeEvent('store.reachable', { store: 'main' }, { id: 'an id/with ünusual letters' });

/** Generous timeouts, so that a busy machine is not mistaken for a hanging receiver. */
const PATIENT = { connectMs: 60_000, wholeMs: 60_000 };
const deliver = (webhook: Webhook, event: CloudEvent, options: DeliverOptions = {}): Promise<Delivered> =>
  deliverWithin(webhook, event, { ...options, limits: { ...PATIENT, ...options.limits } });

interface Received {
  readonly request: IncomingMessage;
  readonly body: Buffer;
}

/** A webhook receiver on loopback that records all requests. */
class Receiver {
  readonly server: Server;
  readonly received: Received[] = [];
  connections = 0;

  constructor(answer: RequestListener, tls?: https.ServerOptions) {
    const listener: RequestListener = (request, response) => {
      const pieces: Buffer[] = [];
      request.on('data', (piece: Buffer) => pieces.push(piece));
      request.on('end', () => {
        this.received.push({ request, body: Buffer.concat(pieces) });
        answer(request, response);
      });
    };
    this.server = tls === undefined ? http.createServer(listener) : https.createServer(tls, listener);
    this.server.on('connection', () => this.connections++);
  }

  async listen(): Promise<number> {
    this.server.listen(0, '127.0.0.1');
    await once(this.server, 'listening');
    return (this.server.address() as AddressInfo).port;
  }
}

describe('a webhook delivery', () => {
  const receivers: Server[] = [];
  afterEach(() => {
    for (const server of receivers.splice(0)) {
      server.close();
      if ('closeAllConnections' in server) (server as http.Server).closeAllConnections();
    }
  });

  async function receiver(
    answer: RequestListener,
    tls?: https.ServerOptions,
  ): Promise<Receiver & { port: number }> {
    const made = new Receiver(answer, tls);
    receivers.push(made.server);
    return Object.assign(made, { port: await made.listen() });
  }
  const answering = (status: number, headers: http.OutgoingHttpHeaders = {}) =>
    receiver((_request, response) => response.writeHead(status, headers).end('thanks'));
  const inside = (port: number, more: Partial<Webhook> = {}): Webhook => ({
    name: 'pager',
    url: `http://127.0.0.1:${port}/hook?token=very-secret`,
    secrets: [SECRET],
    allowPrivate: true,
    ...more,
  });

  it('posts the event once as JSON, with a signature that the receiver can verify', async () => {
    const there = await answering(204);
    const delivered = await deliver(inside(there.port, { secrets: ['new', SECRET] }), EVENT, {
      delivery: 'pager.1',
    });
    expect(delivered.status).toBe(204);
    const [{ request, body }] = there.received as [Received];
    expect(request).toMatchObject({ method: 'POST', url: '/hook?token=very-secret' });
    expect(request.headers).toMatchObject({
      'content-type': 'application/cloudevents+json; charset=utf-8',
      'user-agent': 'etcd-kloset',
      'x-kloset-event': 'store.reachable',
      'x-kloset-delivery': 'pager.1',
    });
    expect(JSON.parse(body.toString())).toEqual(EVENT);
    const header = request.headers['x-kloset-signature'];
    expect(verifyWebhook({ secret: SECRET, header, body })).toBe(true);
    expect(verifyWebhook({ secret: 'new', header, body })).toBe(true);
    expect(verifyWebhook({ secret: 'wrong', header, body })).toBe(false);
    const standard = standardWebhookHeaders(
      ['new', SECRET],
      'pager.1',
      Number(/t=(\d+)/.exec(String(header))![1]),
      body,
    );
    expect(request.headers).toMatchObject(standard);
  });

  it('uses the percent-encoded event id as the default delivery id', async () => {
    const there = await answering(200);
    await deliver(inside(there.port), EVENT);
    expect(there.received[0]!.request.headers['x-kloset-delivery']).toBe(
      'an%20id%2Fwith%20%C3%BCnusual%20letters',
    );
  });

  it.each([
    [400, 'webhook.refused', false],
    [401, 'webhook.refused', false],
    [404, 'webhook.refused', false],
    [410, 'webhook.gone', false],
    [304, 'webhook.refused', false],
    [408, 'webhook.failed', true],
    [429, 'webhook.failed', true],
    [500, 'webhook.failed', true],
    [503, 'webhook.failed', true],
  ])('that receives status %d fails with %s', async (status, code, retryable) => {
    const there = await answering(status);
    const error: unknown = await deliver(inside(there.port), EVENT).catch((caught: unknown) => caught);
    expect(error).toMatchObject({ code, retryable, context: { webhook: 'pager', status } });
    expect(JSON.stringify([String(error), error])).not.toContain('very-secret');
    expect(there.received).toHaveLength(1);
  });

  it('reports the Retry-After delay of the receiver', async () => {
    const there = await answering(503, { 'retry-after': '7' });
    await expect(deliver(inside(there.port), EVENT)).rejects.toMatchObject({
      context: { retryAfterMs: 7000 },
    });
  });

  it('does not follow redirects', async () => {
    const target = await answering(200);
    const there = await answering(307, { location: `http://127.0.0.1:${target.port}/` });
    await expect(deliver(inside(there.port), EVENT)).rejects.toMatchObject({
      code: 'webhook.refused',
      message: expect.stringContaining('redirects are not followed') as string,
    });
    expect(target.connections).toBe(0);
  });

  it('uses the status and stops reading an endless response body', async () => {
    const there = await receiver((_request, response) => {
      response.writeHead(200);
      const fill = (): void => {
        while (!response.destroyed && response.write(Buffer.alloc(16_384)));
        response.once('drain', fill);
      };
      fill();
    });
    expect((await deliver(inside(there.port), EVENT)).status).toBe(200);
    expect(there.received[0]!.request.socket.bytesWritten).toBeLessThan(100 * 1024 * 1024);
  });

  it('uses the status if the response body never completes', async () => {
    const there = await receiver((_request, response) => {
      response.writeHead(200, { 'content-length': 100 });
      response.write('x');
    });
    // Advance the clock only after the response headers have arrived.
    const begun = new Promise((resolve) => subscribe('http.client.response.finish', resolve));
    jest.useFakeTimers();
    try {
      const delivered = deliver(inside(there.port), EVENT);
      await begun;
      jest.advanceTimersByTime(PATIENT.wholeMs);
      expect((await delivered).status).toBe(200);
    } finally {
      jest.useRealTimers();
    }
  });

  it('times out while connecting, while waiting for the response, and overall', async () => {
    const silent = createServer((socket) => void socket.on('error', () => undefined));
    receivers.push(silent);
    silent.listen(0, '127.0.0.1');
    await once(silent, 'listening');
    const { port } = silent.address() as AddressInfo;
    const url = `https://127.0.0.1:${port}/`;
    const slow = { code: 'webhook.timeout', retryable: true };
    await expect(deliver(inside(port, { url }), EVENT, { limits: { connectMs: 100 } })).rejects.toMatchObject(
      { ...slow, message: expect.stringContaining('connect') as string },
    );
    await expect(deliver(inside(port), EVENT, { limits: { answerMs: 100 } })).rejects.toMatchObject({
      ...slow,
      message: expect.stringContaining('answer') as string,
    });
    await expect(deliver(inside(port), EVENT, { limits: { wholeMs: 100 } })).rejects.toMatchObject(slow);
    const never = (): Promise<never> => new Promise(() => undefined);
    const named = inside(port, { url: 'http://hooks.example/' });
    await expect(deliver(named, EVENT, { limits: { connectMs: 100 }, resolve: never })).rejects.toMatchObject(
      slow,
    );
  });

  it('throws the abort reason when the caller aborts', async () => {
    const waits = await receiver(() => controller.abort(new Error('the worker shuts down')));
    const controller = new AbortController();
    await expect(deliver(inside(waits.port), EVENT, { signal: controller.signal })).rejects.toThrow(
      'the worker shuts down',
    );
  });

  it('is retryable if the receiver is unreachable', async () => {
    await expect(deliver(inside((await reserveFreePorts(1))[0]!), EVENT)).rejects.toMatchObject({
      code: 'webhook.unreachable',
      retryable: true,
    });
    const cuts = await receiver((request) => request.socket.destroy());
    await expect(deliver(inside(cuts.port), EVENT)).rejects.toMatchObject({
      code: 'webhook.unreachable',
      retryable: true,
    });
    const resolve = () => Promise.reject(new Error('getaddrinfo ENOTFOUND'));
    await expect(
      deliver(inside(1, { url: 'http://no-such-name.invalid/' }), EVENT, { resolve }),
    ).rejects.toMatchObject({
      code: 'webhook.unreachable',
      retryable: true,
    });
  });

  it.each([
    ['invalid syntax', 'hooks'],
    ['another scheme', 'ftp://hooks.example/'],
    ['the file scheme', 'file:///etc/passwd'],
    ['a user name', 'https://user@hooks.example/'],
    ['a password', 'https://:word@hooks.example/'],
  ])('rejects a URL with %s', async (_what, url) => {
    await expect(deliver(inside(0, { url }), EVENT)).rejects.toMatchObject({
      code: 'webhook.bad-url',
      retryable: false,
    });
  });

  it('is rejected if the secret is missing or empty', async () => {
    const there = await answering(200);
    for (const secrets of [[], ['']]) {
      await expect(deliver(inside(there.port, { secrets }), EVENT)).rejects.toMatchObject({
        code: 'webhook.no-secret',
      });
    }
    expect(there.connections).toBe(0);
  });

  describe('over TLS', () => {
    let folder: string;
    let certificates: Certificates;
    let keys: https.ServerOptions;
    beforeAll(async () => {
      folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-webhooks-'));
      certificates = await makeCertificates(folder, { intermediateCa: true });
      const { cert, key } = certificates.server;
      keys = { cert: await readFile(cert), key: await readFile(key) };
    });
    afterAll(() => rm(folder, { recursive: true, force: true }));

    it('accepts a certificate signed by the configured CA', async () => {
      const there = await receiver((_request, response) => response.end(), keys);
      const webhook = inside(there.port, {
        url: `https://localhost:${there.port}/`,
        ca: await readFile(certificates.ca),
      });
      const resolve = () => Promise.resolve([{ address: '127.0.0.1', family: 4 }]);
      expect((await deliver(webhook, EVENT, { resolve })).status).toBe(200);
    });

    it('sends nothing if the certificate is untrusted or for another host', async () => {
      const there = await receiver((_request, response) => response.end(), keys);
      const url = `https://127.0.0.1:${there.port}/`;
      await expect(deliver(inside(there.port, { url }), EVENT)).rejects.toMatchObject({
        code: 'webhook.unreachable',
        cause: expect.objectContaining({ code: 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY' }) as Error,
      });
      const { cert, key } = certificates.wrongHost;
      const wrong = await receiver((_request, response) => response.end(), {
        cert: await readFile(cert),
        key: await readFile(key),
      });
      const ca = await readFile(certificates.ca);
      await expect(
        deliver(inside(0, { url: `https://127.0.0.1:${wrong.port}/`, ca }), EVENT),
      ).rejects.toMatchObject({
        cause: expect.objectContaining({ code: 'ERR_TLS_CERT_ALTNAME_INVALID' }) as Error,
      });
      expect([...there.received, ...wrong.received]).toEqual([]);
    });
  });

  it('resolves the name once and connects to the address that it checked', async () => {
    const there = await answering(200);
    let asked = 0;
    const resolve = () => Promise.resolve(asked++ === 0 ? [{ address: '127.0.0.1', family: 4 }] : []);
    await deliver(inside(0, { url: `http://hooks.example:${there.port}/` }), EVENT, { resolve });
    expect([asked, there.connections]).toEqual([1, 1]);
  });

  it('bypasses the proxy for a receiver on this machine, even if Node is told to use it', async () => {
    const [proxy, there] = await Promise.all([answering(200), answering(200)]);
    const script = `
      const { deliver, makeEvent } = await import('@etcd-kloset/jobs/webhooks');
      const webhook = { name: 'a', url: process.argv[1], secrets: ['s'], allowPrivate: true };
      await deliver(webhook, makeEvent('store.reachable', { store: 'main' }));
    `;
    const child = spawn(
      process.execPath,
      ['--input-type=module', '-e', script, `http://127.0.0.1:${there.port}/`],
      {
        cwd: import.meta.dirname,
        env: {
          ...process.env,
          NODE_USE_ENV_PROXY: '1',
          HTTP_PROXY: `http://127.0.0.1:${proxy.port}`,
          http_proxy: `http://127.0.0.1:${proxy.port}`,
          NO_PROXY: '',
          no_proxy: '',
        },
        stdio: 'inherit',
      },
    );
    expect(await once(child, 'exit')).toEqual([0, null]);
    expect([proxy.connections, there.connections]).toEqual([0, 1]);
  });
});
