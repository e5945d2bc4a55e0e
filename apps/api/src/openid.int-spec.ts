import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { keys } from '@etcd-kloset/jobs/internal';
import { type ConfigurationInput } from '@etcd-kloset/platform';
import {
  describeWith,
  EtcdCluster,
  reserveFreePorts,
  RedisServer,
  requireEtcd,
  requireRedis,
} from '@etcd-kloset/testing';
import { jest } from '@jest/globals';
import { Provider } from 'oidc-provider';
import { type Asked, Browser } from './spec-support/browser.ts';
import { untilScanned } from './spec-support/call.ts';
import { type DefinitionFiles, makeDefinitionFiles } from './spec-support/definition-files.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

const PEOPLE: Readonly<Record<string, object>> = {
  ada: { email: 'ada@example.net', email_verified: true, groups: ['staff', 'shop', 'admins'] },
  ben: { email: 'ada@example.net', email_verified: false, preferred_username: 'ben', groups: ['shop'] },
  eve: { groups: ['staff', '<b>others</b>'] },
  leo: {},
};
const SECRET = 'a secret: with % and +';
type OpenId = NonNullable<NonNullable<ConfigurationInput['api']>['openid']>;

const ADMINS: OpenId['groups'][number] = { group: 'admins', role: 'admin' };
const SHOP: OpenId['groups'][number] = {
  group: 'shop',
  role: 'reader',
  clusters: { team: 'red' },
  keyPrefixes: ['/registry/'],
  showSecrets: true,
};

const tools = Promise.all([requireRedis(), requireEtcd('3.5')]);

await describeWith(tools, 'a browser that signs in with OpenID Connect', ([program]) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'kloset-openid-'));
  const clientSecretFile = path.join(folder, 'secret');
  let redis: RedisServer;
  let etcd: EtcdCluster;
  let store: TestStore;
  let files: DefinitionFiles;
  let provider: Server;
  let proxy: Server;
  let issuer: string;
  let publicUrl: string;
  let api: TestApi;

  beforeAll(async () => {
    // Silence the provider's warnings about its test configuration.
    for (const way of ['info', 'warn'] as const) jest.spyOn(console, way).mockReturnValue(undefined);
    writeFileSync(clientSecretFile, `${SECRET}\n`);
    files = makeDefinitionFiles();
    [redis, etcd, store] = await Promise.all([
      RedisServer.start(program),
      EtcdCluster.start({ fsync: false }),
      makeTestStore(),
    ]);
    await etcd.etcdctl(['put', '/registry/a', 'text']);
    await store.backUp('prod', etcd.endpoints);
    const [providerPort, proxyPort] = (await reserveFreePorts(2)) as [number, number];
    issuer = `http://127.0.0.1:${providerPort}`;
    publicUrl = `http://127.0.0.1:${proxyPort}/kloset`;
    provider = startProvider(providerPort);
    proxy = createServer((from, to) => {
      const { method, headers } = from;
      const target = `${api.url}${from.url!.slice('/kloset'.length)}`;
      // Like nginx by default, the proxy replaces the Host header.
      const passed = request(
        target,
        { method, headers: { ...headers, host: new URL(target).host } },
        (answer) => {
          answer.pipe(to.writeHead(answer.statusCode!, answer.headers));
        },
      );
      from.pipe(passed);
    }).listen(proxyPort, '127.0.0.1');
    await Promise.all([once(provider, 'listening'), once(proxy, 'listening')]);
    api = await start();
  });
  afterAll(async () => {
    await api.close();
    proxy.close();
    provider.close();
    await redis.stop();
    await etcd.stop();
    store.remove();
    files.remove();
    rmSync(folder, { recursive: true });
    jest.restoreAllMocks();
  });

  function startProvider(port: number): Server {
    const callback = `${publicUrl}/v1/session/openid/callback`;
    return new Provider(issuer, {
      clients: [{ client_id: 'kloset', client_secret: SECRET, redirect_uris: [callback] }],
      cookies: { keys: ['x'] },
      pkce: { required: () => true },
      claims: { email: ['email', 'email_verified'], profile: ['preferred_username'], groups: ['groups'] },
      findAccount: (_, id) => ({ accountId: id, claims: () => ({ sub: id, ...PEOPLE[id] }) }),
    }).listen(port, '127.0.0.1');
  }

  const start = (openid: Partial<OpenId> = {}): Promise<TestApi> =>
    startTestApi({
      redisUrl: redis.url,
      stores: { main: store },
      config: {
        definitions: files.definitions,
        clusters: { prod: { store: 'main', endpoints: [...etcd.endpoints], labels: { team: 'red' } } },
        api: {
          publicUrl,
          openid: {
            name: 'Example',
            issuer,
            clientId: 'kloset',
            clientSecretFile,
            groups: [ADMINS, SHOP],
            scopes: ['email', 'profile', 'groups'],
            ...openid,
          },
        },
      },
    });

  /** Signs in through the provider's pages. @returns the final page */
  async function signIn(login: string, browser = new Browser(), back = '#/clusters/prod') {
    let shown = await browser.open(`${publicUrl}/v1/session/openid?return=${encodeURIComponent(back)}`);
    while (shown.address.startsWith(issuer)) {
      const page = await shown.answer.text();
      shown = await browser.submit(
        page,
        shown.address,
        page.includes('name="login"') ? { login, password: 'x' } : {},
      );
    }
    return { ...shown, browser };
  }
  const json = async (browser: Browser, address: string, init: Asked = {}): Promise<unknown> =>
    (
      await browser.open(`${publicUrl}${address}`, { ...init, headers: { accept: '*/*', ...init.headers } })
    ).answer.json();

  it('returns to its location, with the identity from the provider', async () => {
    const { browser, address } = await signIn('ada');
    expect(address).toBe(`${publicUrl}/#/clusters/prod`);
    // The user's second group is limited to other clusters, so only the first one applies.
    expect(await json(browser, '/v1/session')).toMatchObject({
      key: { name: 'ada@example.net', role: 'admin' },
    });
    const out = await browser.open(`${publicUrl}/v1/session`, {
      method: 'DELETE',
      headers: { origin: new URL(publicUrl).origin },
    });
    expect(out.answer.status).toBe(204);
    expect(await json(browser, '/v1/session')).toEqual({
      signIn: { key: true, openid: { name: 'Example' } },
    });
  });

  it('gets the permissions of its group, under its own name', async () => {
    const { browser } = await signIn('ben');
    const host = new URL(issuer).host;
    expect(await json(browser, '/v1/version')).toMatchObject({
      key: {
        name: `ben@${host}`,
        role: 'reader',
        clusters: { team: 'red' },
        keyPrefixes: ['/registry/'],
        showSecrets: true,
      },
    });
    expect(await json(browser, '/metrics')).toMatchObject({ code: 'auth.limited' });
  });

  it('combines the roles of several groups', async () => {
    const before = api;
    api = await start({
      groups: [
        { group: 'staff', role: 'operator' },
        { group: 'shop', role: 'reader' },
      ],
    });
    const { browser } = await signIn('ada');
    await untilScanned(api, 'main');
    const session = await json(browser, '/v1/session');
    const value = await json(browser, '/v1/snapshots/latest/value?cluster=prod&key=/registry/a');
    await api.close();
    api = before;
    expect(session).toMatchObject({ key: { roles: ['operator', 'reader'] } });
    expect(value).toMatchObject({ key: '/registry/a' });
  });

  it('is named in the audit events', async () => {
    const { browser } = await signIn('ben');
    await untilScanned(api, 'main');
    const address = '/v1/snapshots/latest/value?cluster=prod&key=/registry/a';
    expect(await json(browser, address)).toMatchObject({ key: '/registry/a' });
    const { client, prefix } = api.boot.redis;
    const events = (await client.xrange(keys.events(prefix), '-', '+')).map(([, fields]) => fields[5]!);
    const read = events.map((event) => JSON.parse(event) as { type: string; data: object });
    expect(read.findLast(({ type }) => type.endsWith('values.read'))).toMatchObject({
      data: { requestedBy: `ben@${new URL(issuer).host}`, keys: ['/registry/a'] },
    });
  });

  it('gets the reason for a refusal', async () => {
    for (const [login, why] of [
      ['eve', 'None of your groups has access: staff, &#60;b&#62;others&#60;/b&#62;.'],
      ['leo', 'The provider reported no groups for you.'],
    ] as const) {
      const { answer, browser } = await signIn(login);
      expect([answer.status, await answer.text()]).toEqual([403, expect.stringContaining(why)]);
      expect(await json(browser, '/v1/session')).toHaveProperty('signIn');
    }
  });

  it('cannot complete a sign-in that it did not start', async () => {
    const browser = new Browser();
    const callback = '/v1/session/openid/callback';
    expect(await json(browser, `${callback}?code=x&state=y`)).toMatchObject({ code: 'auth.sign-in-failed' });
    await browser.open(`${publicUrl}/v1/session/openid`);
    expect(await json(browser, `${callback}?code=x&state=y`)).toMatchObject({
      status: expect.any(Number) as number,
    });
    expect(await json(browser, '/v1/session')).toHaveProperty('signIn');
  });

  it('is never redirected to another site', async () => {
    for (const back of ['https://evil.example', '//evil.example', 'x', '']) {
      expect((await signIn('ada', new Browser(), back)).address).toBe(`${publicUrl}/`);
    }
  });

  it('is signed out when its group is removed from the configuration', async () => {
    const [{ browser: ada }, { browser: ben }] = [await signIn('ada'), await signIn('ben')];
    const before = api;
    api = await start({ groups: [SHOP] });
    expect(await json(ada, '/v1/session')).toHaveProperty('signIn');
    expect(await json(ben, '/v1/session')).toHaveProperty('key');
    await api.close();
    api = before;
    expect(await json(ada, '/v1/session')).toHaveProperty('key');
  });

  it('gets an error while the provider is unavailable, and can still use an API key', async () => {
    const { browser } = await signIn('ben');
    const before = api;
    const [unusedPort] = await reserveFreePorts(1);
    api = await start({ issuer: `http://127.0.0.1:${unusedPort}` });
    expect(await json(browser, '/v1/session/openid')).toMatchObject({
      code: 'openid.unreachable',
      status: 503,
    });
    const body = JSON.stringify({ key: api.tokens.viewer });
    const headers = { 'content-type': 'application/json', origin: new URL(publicUrl).origin };
    expect(await json(browser, '/v1/session', { method: 'POST', headers, body })).toHaveProperty('key');
    await api.close();
    api = before;
  });

  it('has its name in the log, and no secret', () => {
    const log = api.lines.join('');
    expect(log).toContain('ada@example.net');
    expect(log).not.toContain(SECRET);
    expect(log).not.toMatch(/code=(?!x)|eyJ/);
  });
});
