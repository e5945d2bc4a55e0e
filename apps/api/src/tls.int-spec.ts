import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { directFetch } from '@etcd-kloset/http';
import { generateDefinitionKeyPair } from '@etcd-kloset/platform';
import { buildApiCaCertificates } from '@etcd-kloset/platform/api-certificates';
import { describeWith, RedisServer, requireRedis, temporaryFolder } from '@etcd-kloset/testing';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const signingKeyFile = path.join(temporaryFolder(), 'signing.key');
const [keys, otherKeys] = [generateDefinitionKeyPair(), generateDefinitionKeyPair()];

await describeWith(requireRedis(), 'with api.tls, the API', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let api: TestApi;
  const start = (file = signingKeyFile): Promise<TestApi> =>
    startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      config: { api: { tls: { signingKeyFile: file, hostNames: ['localhost'] }, bodyLimit: '2MiB' } },
    });
  beforeAll(async () => {
    writeFileSync(signingKeyFile, keys.signingKey);
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    api = await start();
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    store.remove();
  });

  async function send(
    origin: string,
    publicKey?: string,
    route = '/v1/stores',
    init: RequestInit = {},
  ): Promise<Response> {
    const headers = { authorization: `Bearer ${api.tokens.admin}`, 'content-type': 'application/json' };
    const request = new Request(`${origin}:${new URL(api.url).port}${route}`, { headers, ...init });
    return directFetch(request, { caText: publicKey && (await buildApiCaCertificates(publicKey)) });
  }

  async function openSocket({ url }: TestApi): Promise<Socket> {
    const socket = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => undefined);
    await once(socket, 'connect');
    return socket;
  }

  it.each([
    ['its public key', keys.publicKey],
    ['the keys of a rotation', otherKeys.publicKey + keys.publicKey],
  ])('answers over TLS to a client that has %s', async (_, publicKey) => {
    const response = await send('https://localhost', publicKey);
    expect(await response.json()).toMatchObject({ items: [{ name: 'main' }] });
  });

  it.each([
    ['no public key', 'https://localhost', undefined, 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'],
    ['another public key', 'https://localhost', otherKeys.publicKey, 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'],
    ['another host name', 'https://127.0.0.1', keys.publicKey, 'ERR_TLS_CERT_ALTNAME_INVALID'],
  ])('is not trusted by a client that has %s, and keeps serving', async (_, origin, publicKey, code) => {
    await expect(send(origin, publicKey)).rejects.toMatchObject({ code });
    expect((await send('http://127.0.0.1')).status).toBe(200);
  });

  it.each(['https://localhost', 'http://127.0.0.1'])('reads a large body from %s', async (origin) => {
    const body = `${' '.repeat(1_000_000)}{ "key": "${api.tokens.viewer}" }`;
    const headers = { 'content-type': 'application/json' };
    const response = await send(origin, keys.publicKey, '/v1/session', { method: 'POST', headers, body });
    expect(response.ok).toBe(true);
    expect(/; Secure/.test(response.headers.get('set-cookie')!)).toBe(origin.startsWith('https:'));
    await response.body?.cancel();
  });

  it('answers malformed HTTP, and closes a malformed handshake and an empty connection', async () => {
    const exchange = async (bytes: string): Promise<string> => text((await openSocket(api)).end(bytes));
    expect(await exchange('nonsense\r\n\r\n')).toContain('"http.malformed"');
    expect(await exchange('\x16nonsense')).not.toMatch(/^HTTP/);
    expect(await exchange('')).toBe('');
  });

  it('closes a connection that has sent nothing when it stops', async () => {
    const second = await start();
    const socket = await openSocket(second);
    await fetch(`${second.url}/healthz`);
    const received = text(socket);
    await second.close();
    expect(await received).toBe('');
  });

  it('does not start without the key, and names the setting', async () => {
    await expect(start(`${signingKeyFile}.missing`)).rejects.toThrow('that api.tls.signingKeyFile names');
  });
});
