import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { describeWith, reserveFreePorts, requireRedis } from '@etcd-kloset/testing';
import {
  ADDRESSES,
  BODIES,
  CHUNKED,
  cursor,
  HEADERS,
  MIB,
  post,
  ZEROS,
} from '../support/fuzz/hostile-cases.ts';
import {
  openRaw,
  parseAnswer,
  type RawAnswer,
  type RawRequest,
  requestText,
  sendRaw,
} from '../support/fuzz/raw-request.ts';
import { type ServiceProcess } from '../support/services/service-process.ts';
import { TestSystem } from '../support/services/test-system.ts';

await describeWith(requireRedis(), 'hostile requests', (redisServer) => {
  let system: TestSystem;
  let api: ServiceProcess;

  beforeAll(async () => {
    const [unusedPort] = await reserveFreePorts(1);
    system = await TestSystem.start({
      redisServer,
      stores: ['main'],
      configuration: {
        clusters: { 'fixed-1': { store: 'main', endpoints: [`http://127.0.0.1:${unusedPort!}`] } },
        api: { rateLimit: { requestsPerMinute: 100_000, unauthenticatedPerMinute: 100_000 } },
      },
    });
    api = await system.run('api');
  });
  afterAll(() => system.stop());
  afterEach(() => {
    expect(api.log.filter(({ level }) => level === 'error')).toEqual([]);
  });

  const ask = async (target: string, request: RawRequest): Promise<RawAnswer> =>
    parseAnswer(await sendRaw(system.apiUrl, requestText(target, { key: system.apiKey, ...request })));
  const alive = async (): Promise<void> => {
    expect(await ask('/v1/version', {})).toMatchObject({ status: 200 });
  };
  /** Returns how far the service's resident memory rose above its starting value while `work` ran. */
  const takes = async (work: () => Promise<unknown>): Promise<number> => {
    const before = api.rss();
    let most = before;
    const done = work().finally(() => (most = Math.max(most, api.rss())));
    while (!(await Promise.race([done.then(() => true), sleep(20, false)]))) {
      most = Math.max(most, api.rss());
    }
    return most - before;
  };

  it.each([...HEADERS, ...ADDRESSES, ...BODIES])(
    'are rejected with a problem response: %s (%#)',
    async (_what, target, request, status, code) => {
      expect(await ask(target, request)).toEqual({ status, type: 'application/problem+json', code });
    },
  );

  it('that are not valid HTTP are rejected as malformed', async () => {
    for (const bytes of [
      'what?\r\n\r\n',
      'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n',
      '\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03'.padEnd(200, 'x'),
      `GET /v1/version HTTP/1.1\r\nAuthorization: Bearer ${system.apiKey}\r\nConnection: close\r\n\r\n`,
    ]) {
      expect(parseAnswer(await sendRaw(system.apiUrl, bytes))).toEqual({
        status: 400,
        type: 'application/problem+json',
        code: 'http.malformed',
      });
    }
    // A CONNECT request, as a client would send it to a proxy.
    await sendRaw(
      system.apiUrl,
      requestText(new URL(system.apiUrl).host, { method: 'CONNECT', key: system.apiKey }),
    );
    await alive();
  });

  it('with forged pagination cursors still get a page', async () => {
    for (const target of [
      ...[1e308, -1e308, 1.5].map((at) => `/v1/jobs?cursor=${cursor({ part: 'ended', at, id: '[(' })}`),
      `/v1/jobs?cursor=${cursor({ part: 'open', at: 0, id: 'x'.repeat(500) })}`,
      `/v1/webhooks/dead-letters?cursor=${cursor({ at: 1e308, id: '[(' })}`,
      `/v1/clusters?cursor=${cursor('\0'.repeat(100))}`,
    ]) {
      expect([target, (await ask(target, {})).status]).toEqual([target, 200]);
    }
  });

  it('to the queue dashboard fail as client errors and reveal no stack trace', async () => {
    const add = '/queues/api/queues/requests/add';
    const bomb = gzipSync(ZEROS);
    for (const [target, request] of [
      [add, post('{"name":"x","data":{"a":1},"options":{}}')],
      [add, post('{"name":')],
      [add, post(bomb, { 'Content-Encoding': 'gzip' })],
      [add, post('['.repeat(90_000))],
    ] as const) {
      const answer = await sendRaw(system.apiUrl, requestText(target, { key: system.apiKey, ...request }));
      expect(parseAnswer(answer)).toMatchObject({ status: 400, type: 'application/json' });
      expect(answer).not.toMatch(/node_modules|\bat .*:\d+/);
    }
    expect(await ask('/queues/static/..%2f..%2f..%2fpackage.json', {})).toMatchObject({ status: 404 });
  });

  it('with large bodies, sent concurrently, are rejected with bounded memory use', async () => {
    const megabyte = `100000\r\n${'x'.repeat(MIB)}\r\n`;
    const body = megabyte.repeat(8);
    for (const [key, code] of [
      [system.apiKey, 'http.too-large'],
      [`${system.apiKey}x`, 'auth.unauthenticated'],
    ] as const) {
      const bytes = requestText('/v1/clusters', { method: 'POST', key, headers: CHUNKED, body });
      const answers: RawAnswer[] = [];
      const taken = await takes(async () => {
        await Promise.all(
          Array.from({ length: 50 }, async () => {
            answers.push(parseAnswer(await sendRaw(system.apiUrl, bytes)));
          }),
        );
      });
      // Some connections are reset before the client has read the response.
      const reported = answers.filter((answer) => !Number.isNaN(answer.status));
      expect(reported.length).toBeGreaterThan(0);
      expect(new Set(reported.map((answer) => answer.code))).toEqual(new Set([code]));
      // The limit is half of the bytes sent, because memory is not freed immediately.
      expect(taken).toBeLessThan(200 * MIB);
    }
    await alive();
  });

  it('that never complete do not block other requests, and use little memory', async () => {
    const begun = [
      'GET /v1/version HTTP/1.1\r\nHost: x\r\nX: ',
      requestText('/v1/clusters', { method: 'POST', key: system.apiKey, headers: CHUNKED, body: '10\r\n{' }),
      requestText('/v1/clusters', post('{', { 'Content-Length': 1000 })),
      '',
    ];
    const sockets = Array.from({ length: 400 }, (_, at) =>
      openRaw(system.apiUrl, begun[at % begun.length]!).on('error', () => undefined),
    );
    const taken = await takes(async () => {
      for (let asked = 0; asked < 20; asked++) await alive();
    });
    for (const socket of sockets) socket.destroy();
    expect(taken).toBeLessThan(60 * MIB);
  });

  it('for event streams beyond the connection limit are rejected until a stream closes', async () => {
    const stream = (): Promise<Response> =>
      fetch(`${system.apiUrl}/v1/events`, { headers: { authorization: `Bearer ${system.apiKey}` } });
    const open = await Promise.all(Array.from({ length: 210 }, stream));
    const refused = open.filter(({ status }) => status !== 200);
    expect(refused.map(({ status }) => status)).toEqual(Array(10).fill(429));
    expect(await refused[0]!.json()).toMatchObject({ code: 'events.too-many' });
    await alive();
    await Promise.all(open.map(({ body }) => body!.cancel().catch(() => undefined)));
    for (;;) {
      const again = await stream();
      await again.body!.cancel();
      if (again.status === 200) break;
    }
  });

  it('leave the service running, with low peak memory and no new cluster', async () => {
    expect(api.peakRss()).toBeLessThan(400 * MIB);
    expect(api.hasEnded).toBe(false);
    const text = await sendRaw(system.apiUrl, requestText('/v1/clusters', { key: system.apiKey }));
    expect(Array.from(text.matchAll(/"name":"([^"]*)"/g), ([, name]) => name)).toEqual(['fixed-1']);
    expect(await ask(`/v1/jobs/${randomUUID()}`, {})).toMatchObject({ status: 404, code: 'job.not-found' });
  });
});
