import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { type ConfigurationInput } from '@etcd-kloset/platform';
import {
  CLIENT,
  IdentityProvider,
  type ProviderProfile,
  describeWith,
  reserveFreePorts,
  RedisServer,
  requireRedis,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { decodeJwt } from 'jose';
import { Browser } from './spec-support/browser.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';

type OpenId = Partial<NonNullable<NonNullable<ConfigurationInput['api']>['openid']>>;

const folder = temporaryFolder();
const ADA = { email: 'ada@example.net', email_verified: true };

await describeWith(requireRedis(), 'signing in with a simulated OpenID Connect provider', (program) => {
  const provider = new IdentityProvider();
  const clientSecretFile = path.join(folder, 'secret');
  let redis: RedisServer;
  let api: TestApi | undefined;
  beforeAll(async () => {
    writeFileSync(clientSecretFile, CLIENT.secret);
    [redis] = await Promise.all([RedisServer.start(program), provider.start()]);
  });
  afterEach(async () => {
    await api?.close();
    api = undefined;
  });
  afterAll(async () => {
    provider.stop();
    await redis.stop();
  });

  /** @returns the session, or the problem with which the sign-in ended */
  async function signIn(
    profile: Partial<ProviderProfile>,
    openid: OpenId,
    browser = new Browser(),
  ): Promise<unknown> {
    provider.profile = { authentication: 'post', claims: {}, ...profile };
    const [port] = await reserveFreePorts(1);
    const groups = ['ops', 'example.net', ADA.email].map((group) => ({ group, role: 'admin' as const }));
    api = await startTestApi({
      redisUrl: redis.url,
      stores: {},
      config: {
        api: {
          listen: { host: '127.0.0.1', port: port! },
          publicUrl: `http://127.0.0.1:${port!}`,
          openid: { issuer: provider.issuer, clientId: CLIENT.id, clientSecretFile, groups, ...openid },
        },
      },
    });
    const json = { headers: { accept: 'application/json' } };
    const begun = await fetch(`${api.url}/v1/session/openid`, { redirect: 'manual' });
    const authorized = await fetch(begun.headers.get('location')!, { redirect: 'manual' });
    const cookie = begun.headers.getSetCookie()[0]!.split(';')[0]!;
    const finished = await fetch(authorized.headers.get('location')!, {
      headers: { ...json.headers, cookie },
      redirect: 'manual',
    });
    if (finished.status !== 303) return finished.json();
    await browser.open(`${api.url}/v1/session/openid`);
    return (await browser.open(`${api.url}/v1/session`, json)).answer.json();
  }

  it.each<[string, Partial<ProviderProfile>, OpenId]>([
    ['Google, by Workspace domain', { claims: { ...ADA, hd: 'example.net' } }, { groupsClaim: 'hd' }],
    ['Google, by e-mail address', { claims: ADA }, { groupsClaim: 'email' }],
    [
      'Entra ID, by app role',
      { claims: { preferred_username: ADA.email, roles: ['ops'] } },
      { groupsClaim: 'roles' },
    ],
    [
      'Okta, with Basic authentication and groups in the user info',
      { authentication: 'basic', claims: ADA, userinfo: { groups: ['ops'] } },
      {},
    ],
    [
      'Keycloak, by realm role',
      { claims: { ...ADA, realm_access: { roles: ['ops'] } } },
      { groupsClaim: 'realm_access.roles' },
    ],
    [
      'one with dots in the name of a claim',
      { claims: { ...ADA, 'https://example.net/groups': ['ops'] } },
      { groupsClaim: 'https://example.net/groups' },
    ],
  ])('works for %s', async (_name, profile, openid) => {
    expect(await signIn(profile, openid)).toMatchObject({ key: { name: ADA.email, role: 'admin' } });
  });

  it.each<[string, Partial<ProviderProfile>, OpenId, RegExp]>([
    [
      'Entra ID with over 200 groups',
      { claims: { _claim_names: { groups: 'src1' } } },
      {},
      /so many groups.*app roles/,
    ],
    [
      'Google with an unverified address',
      { claims: { ...ADA, email_verified: false } },
      { groupsClaim: 'email' },
      /not verified/,
    ],
    ['Google with the scope groups', {}, { scopes: ['groups'] }, /invalid_scope.*api\.openid\.scopes/],
    [
      'Keycloak without a mapper',
      { claims: ADA, userinfo: {} },
      { groupsClaim: 'realm_access.roles' },
      /claim realm_access\.roles.*email_verified/,
    ],
    [
      'Okta with the wrong method',
      { authentication: 'basic' },
      { clientAuthentication: 'client_secret_post' },
      /invalid_client.*clientSecretFile/,
    ],
  ])('is refused with the reason for %s', async (_name, profile, openid, reason) => {
    const problem = await signIn(profile, openid);
    expect(problem).toMatchObject({ status: 403 });
    expect(JSON.stringify(problem)).toMatch(reason);
  });

  it.each([
    ['Okta sends the browser to its logout', true, true],
    ['Okta leaves its session alone by default', true, false],
    ['Google has no logout', false, true],
  ])(
    'is followed by a sign-out at the provider only if that is supported and configured: %s',
    async (_name, hasLogout, signOutAtProvider) => {
      const browser = new Browser();
      await signIn({ claims: { ...ADA, groups: ['ops'] }, hasLogout }, { signOutAtProvider }, browser);
      const { answer } = await browser.open(`${api!.url}/v1/session`, { method: 'DELETE' });
      const url = URL.parse(answer.headers.get('x-kloset-sign-out') ?? '');
      const { id_token_hint: hint, ...query } = Object.fromEntries(url?.searchParams ?? []);
      expect([answer.status, url?.pathname, query, hint && decodeJwt(hint).sub]).toEqual(
        hasLogout && signOutAtProvider
          ? [204, '/logout', { client_id: CLIENT.id, post_logout_redirect_uri: `${api!.url}/` }, 'ada']
          : [204, undefined, {}, undefined],
      );
    },
  );
});
