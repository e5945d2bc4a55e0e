import { writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  CLIENT,
  IdentityProvider,
  describeWith,
  reserveFreePorts,
  RedisServer,
  requireRedis,
  requireTinyproxy,
  temporaryFolder,
  Tinyproxy,
} from '@etcd-kloset/testing';
import { startTestApi } from './spec-support/test-api.ts';

const folder = temporaryFolder();

await describeWith(
  Promise.all([requireTinyproxy(), requireRedis()]),
  'through the proxy tinyproxy,',
  ([proxyProgram, redisProgram]) => {
    const provider = new IdentityProvider();
    const { env } = process;
    let proxy: Tinyproxy;
    let redis: RedisServer;
    beforeAll(async () => {
      [proxy, redis] = await Promise.all([
        Tinyproxy.start(proxyProgram),
        RedisServer.start(redisProgram),
        provider.start(),
      ]);
      process.env = { ...env, ...proxy.environment };
    });
    afterAll(async () => {
      process.env = env;
      provider.stop();
      await Promise.all([proxy.stop(), redis.stop()]);
    });

    it('a user signs in with OpenID Connect', async () => {
      const direct = provider.issuer;
      const issuer = (provider.publicUrl = await proxy.exposeLocalServer(direct, 'https'));
      provider.profile = {
        authentication: 'post',
        claims: { preferred_username: 'ada' },
        userinfo: { groups: ['ops'] },
      };
      const clientSecretFile = path.join(folder, 'secret');
      writeFileSync(clientSecretFile, CLIENT.secret);
      const port = (await reserveFreePorts(1))[0]!;
      const openid = {
        issuer,
        clientId: CLIENT.id,
        clientSecretFile,
        groups: [{ group: 'ops', role: 'admin' as const }],
      };
      const api = await startTestApi({
        redisUrl: redis.url,
        stores: {},
        config: {
          api: { listen: { host: '127.0.0.1', port }, publicUrl: `http://127.0.0.1:${port}`, openid },
        },
      });
      const get = (url: string, previous?: Response): Promise<Response> => {
        const cookies = previous?.headers.getSetCookie().map((cookie) => cookie.split(';')[0]!) ?? [];
        return fetch(url, { redirect: 'manual', headers: { cookie: cookies.join('; ') } });
      };
      try {
        const begun = await get(`${api.url}/v1/session/openid`);
        // Only the API needs the proxy. The browser has its own way to the provider.
        const authorized = await get(begun.headers.get('location')!.replace(issuer, direct));
        const finished = await get(authorized.headers.get('location')!, begun);
        const session = await get(`${api.url}/v1/session`, finished);
        expect(await session.json()).toMatchObject({
          key: { name: `ada@${new URL(issuer).host}`, role: 'admin' },
        });
      } finally {
        await api.close();
      }
    });
  },
);
