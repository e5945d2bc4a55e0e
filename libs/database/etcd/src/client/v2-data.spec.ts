import { createServer, type RequestListener, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import { type HttpAnswer, httpGet, classifyV2Response } from './http-get.ts';

const CLUSTER = '48276a8f75b6a87';
const answer = (status: number, body: string, cluster = CLUSTER): HttpAnswer => ({
  status,
  headers: { 'x-etcd-cluster-id': cluster },
  body,
});

describe('the response of the v2 API', () => {
  it.each([
    ['keys', answer(200, '{"action":"get","node":{"dir":true,"nodes":[{"key":"/app","dir":true')],
    ['none', answer(200, '{"action":"get","node":{"dir":true}}')],
    ['locked', answer(401, '{"errorCode":110,"message":"The request requires user authentication"}')],
    ['none', answer(500, '"nodes":[{')],
    ['none', answer(404, '404 page not found')],
    ['none', undefined],
  ] as const)('is classified as %s', (found, given) => {
    expect(classifyV2Response(given, CLUSTER)).toBe(found);
  });

  it('is ignored if it does not come from this cluster', () => {
    for (const given of [answer(401, '', 'abc'), { status: 401, headers: {}, body: '' }])
      expect(classifyV2Response(given, CLUSTER)).toBe('none');
  });
});

describe('an HTTP GET to a member', () => {
  let server: Server;
  const get = (port: number, signal = new AbortController().signal): Promise<HttpAnswer | undefined> =>
    httpGet(
      { text: '', host: '127.0.0.1', port, secure: false },
      { tls: undefined, signal },
      '/v2/keys/',
      100,
    );
  const listen = async (listener: RequestListener): Promise<number> => {
    server = createServer(listener);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return (server.address() as AddressInfo).port;
  };
  afterEach(() => {
    server.closeAllConnections();
    server.close();
  });

  it('returns undefined on a timeout, an abort or a refused connection', async () => {
    const port = await listen(() => undefined);
    expect(await get(port)).toBeUndefined();
    expect(await get(port, AbortSignal.abort())).toBeUndefined();
    server.close();
    server.closeAllConnections();
    expect(await get(port)).toBeUndefined();
  });

  it('stops reading an endless body', async () => {
    const port = await listen((_, response) => {
      const more = setInterval(() => response.write('x'.repeat(3000)), 1);
      response.on('close', () => clearInterval(more));
    });
    const { status, body } = (await httpGet(
      { text: '', host: '127.0.0.1', port, secure: false },
      { tls: undefined, signal: new AbortController().signal },
      '/',
      60_000,
    ))!;
    expect([status, body.slice(0, 3)]).toEqual([200, 'xxx']);
  });
});
