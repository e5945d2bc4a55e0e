import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import express from 'express';
import { createConsoleRouter } from './pages/console.ts';
import { call } from './spec-support/call.ts';
import { type DefinitionFiles, makeDefinitionFiles } from './spec-support/definition-files.ts';
import { type KeyName, startTestApi, type TestApi, type TestApiOptions } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

interface Asked {
  readonly at?: TestApi;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

await describeWith(requireRedis(), 'a browser that is signed in with a key', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let files: DefinitionFiles;
  let api: TestApi;
  const cookies: string[] = [];

  const start = (more: Partial<TestApiOptions> = {}): Promise<TestApi> =>
    startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      ...more,
      config: { definitions: files.definitions, ...more.config },
    });
  beforeAll(async () => {
    files = makeDefinitionFiles();
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    api = await start();
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    store.remove();
    files.remove();
  });

  /** @returns the cookie as the browser sends it, and its attributes */
  async function signIn(key: KeyName, at = api, origin = at.url): Promise<{ cookie: string; set: string }> {
    const answer = await fetch(`${at.url}/v1/session`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', origin },
      body: JSON.stringify({ key: at.tokens[key] }),
    });
    expect(await answer.json()).toMatchObject({ key: { name: key }, owner: ['main'] });
    const set = answer.headers.get('set-cookie')!;
    const cookie = set.split(';', 1)[0]!;
    cookies.push(cookie);
    return { cookie, set };
  }
  const ask = (
    address: string,
    cookie: string,
    { at = api, method = 'GET', headers = {} }: Asked = {},
  ): Promise<Response> => fetch(`${at.url}${address}`, { method, headers: { cookie, ...headers } });

  it('has exactly the permissions of the key', async () => {
    const { cookie, set } = await signIn('red-viewer');
    expect(set).toMatch(/; Path=\/; .*HttpOnly; SameSite=Strict$/);
    expect(set).not.toContain('Secure');
    expect(await (await ask('/v1/version', cookie)).json()).toMatchObject({
      key: { name: 'red-viewer', role: 'viewer', clusters: { team: 'red' } },
    });
    const { endsAt } = (await (await ask('/v1/session', cookie)).json()) as { endsAt: string };
    expect(Date.parse(endsAt)).toBeGreaterThan(Date.now());
    const refused = await ask('/v1/clusters/x/backups', cookie, {
      method: 'POST',
      headers: { origin: api.url },
    });
    expect([refused.status, await refused.json()]).toMatchObject([403, { code: 'auth.role-needed' }]);
    expect((await ask('/metrics', cookie)).status).toBe(403);
    expect((await ask('/queues/', cookie)).status).toBe(403);
    expect((await ask('/queues/', (await signIn('admin')).cookie)).status).toBe(200);
  });

  it('gets the sign-in methods while it is signed out', async () => {
    const { body } = await call(api, 'readSession', 200, { key: 'viewer' });
    expect(body).toEqual({
      key: { name: 'viewer', role: 'viewer', roles: ['viewer'] },
      owner: ['main'],
      signsOrders: true,
    });
    for (const cookie of ['', 'etcd-kloset-session=', 'etcd-kloset-session=x.y.z', 'other=1']) {
      expect(await (await ask('/v1/session', cookie)).json()).toEqual({ signIn: { key: true } });
      expect((await ask('/v1/clusters', cookie)).status).toBe(401);
    }
    const wrong = await call(api, 'beginSession', 401, {
      headers: { authorization: '' },
      body: { key: 'ek_x' },
    });
    expect([wrong.body.code, wrong.headers.has('set-cookie')]).toEqual(['auth.unauthenticated', false]);
  });

  it('rejects cross-site writes', async () => {
    const { cookie } = await signIn('admin');
    const put = (headers: Record<string, string>): Promise<Response> =>
      ask('/v1/clusters/none/schedule/pause', cookie, { method: 'POST', headers });
    const others: Record<string, string>[] = [
      { origin: 'https://evil.example' },
      { origin: 'null' },
      { 'sec-fetch-site': 'cross-site' },
      { 'sec-fetch-site': 'same-site', origin: api.url },
    ];
    for (const headers of others) {
      const answer = await put(headers);
      expect([answer.status, await answer.json()]).toMatchObject([403, { code: 'auth.other-site' }]);
      // Cross-site sign-in and sign-out are rejected too.
      for (const method of ['POST', 'DELETE']) {
        expect((await ask('/v1/session', cookie, { method, headers })).status).not.toBe(204);
      }
    }
    expect((await ask('/v1/version', cookie)).status).toBe(200);
    expect((await put({ origin: api.url })).status).toBe(404);
    expect(
      (await put({ 'sec-fetch-site': 'same-origin', origin: 'https://changed.by.a.proxy' })).status,
    ).toBe(404);
  });

  it('stays signed in at all replicas, and without Redis, until it signs out', async () => {
    const other = await start({ tokens: api.tokens });
    const [one, two] = [await signIn('viewer'), await signIn('viewer')];
    expect((await ask('/v1/version', one.cookie, { at: other })).status).toBe(200);
    const out = await ask('/v1/session', one.cookie, { method: 'DELETE', headers: { origin: api.url } });
    expect([out.status, out.headers.get('set-cookie')]).toEqual([
      204,
      expect.stringMatching(/^etcd-kloset-session=; Path=\/; Expires=Thu, 01 Jan 1970/),
    ]);
    for (const at of [api, other]) {
      expect((await ask('/v1/version', one.cookie, { at })).status).toBe(401);
      expect((await ask('/v1/version', two.cookie, { at })).status).toBe(200);
    }
    await other.close();
    await redis.kill();
    expect((await ask('/v1/version', two.cookie)).status).toBe(200);
    expect((await ask('/v1/version', one.cookie)).status).toBe(401);
    expect((await ask('/v1/version', (await signIn('viewer')).cookie)).status).toBe(200);
    await redis.restart();
  });

  it('is signed out when its key is removed, and follows changes to its permissions', async () => {
    const { admin, viewer } = { admin: await signIn('admin'), viewer: await signIn('viewer') };
    const { admin: _, ...kept } = api.tokens;
    const later = await start({ tokens: kept });
    expect((await ask('/v1/version', admin.cookie, { at: later })).status).toBe(401);
    expect((await ask('/v1/version', viewer.cookie, { at: later })).status).toBe(200);
    await later.close();
  });

  it('is unknown to an API with a different signing key', async () => {
    const { cookie } = await signIn('viewer');
    const strange = await start({ tokens: api.tokens, config: { definitions: {} } });
    expect((await ask('/v1/version', cookie, { at: strange })).status).toBe(401);
    await strange.close();
  });

  it('gets a cookie for the public address, below the path of a proxy', async () => {
    const publicUrl = 'https://backups.example.net/kloset/';
    const proxied = await start({ config: { api: { publicUrl } } });
    const { set } = await signIn('viewer', proxied, 'https://backups.example.net');
    expect(set).toMatch(/; Path=\/kloset; .*HttpOnly; Secure; SameSite=Strict$/);
    expect((await signIn('viewer', proxied)).set).toMatch(/; Path=\/; .*HttpOnly; SameSite=Strict$/);
    await proxied.close();
  });

  it('does not store the key, and neither key nor cookie is logged', () => {
    const log = api.lines.join('');
    expect(log).toContain('red-viewer');
    for (const token of Object.values(api.tokens)) {
      expect(log).not.toContain(token);
      for (const cookie of cookies) expect(cookie).not.toContain(token);
    }
    for (const cookie of cookies) expect(log).not.toContain(cookie.split('=')[1]);
  });
});

describe('the console', () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'kloset-console-'));
  const files = {
    'index.html':
      '<meta name="csp-nonce" content="{{nonce}}" /><script src="console/main-ABCD2345.js"></script>',
    'main-ABCD2345.js': `console.log(${JSON.stringify('x'.repeat(5000))})`,
    'LICENSES.txt': 'all',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(path.join(folder, name), text);
  writeFileSync(path.join(folder, 'main-ABCD2345.js.gz'), gzipSync(files['main-ABCD2345.js']));
  const server = express().use(createConsoleRouter(folder)).listen(0, '127.0.0.1');
  afterAll(() => {
    server.close();
    rmSync(folder, { recursive: true });
  });
  const get = (address: string): Promise<Response> =>
    fetch(`http://127.0.0.1:${(server.address() as { port: number }).port}${address}`);

  it('allows only its own scripts, with a new nonce per response', async () => {
    const nonces = await Promise.all(
      [1, 2].map(async () => {
        const answer = await get('/');
        const [, nonce] = /csp-nonce" content="([^"{]{20,})"/.exec(await answer.text())!;
        const policy = answer.headers.get('content-security-policy')!.split(';');
        expect(policy).toEqual(
          expect.arrayContaining([
            "default-src 'none'",
            "script-src 'self'",
            `style-src 'self' 'nonce-${nonce}'`,
            "connect-src 'self'",
            "frame-ancestors 'none'",
          ]),
        );
        expect(answer.headers.get('cache-control')).toBe('no-store');
        return nonce;
      }),
    );
    expect(new Set(nonces).size).toBe(2);
  });

  it('serves compressed assets, and lets hashed ones be cached', async () => {
    const script = await get('/console/main-ABCD2345.js');
    expect(await script.text()).toBe(files['main-ABCD2345.js']);
    expect(Object.fromEntries(script.headers)).toMatchObject({
      'content-encoding': 'gzip',
      'content-type': expect.stringMatching(/^text\/javascript; charset=utf-8$/i) as string,
      'cache-control': expect.stringContaining('immutable') as string,
    });
    expect((await get('/console/LICENSES.txt')).headers.get('cache-control')).toBeNull();
    for (const none of ['/console/', '/console/..%2f..%2fetc%2fpasswd', '/console/none.js']) {
      expect((await get(none)).status).toBeGreaterThanOrEqual(400);
    }
  });
});
