import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  reserveFreePorts,
  provideTool,
  ServerProcess,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { type Browser, type Page } from 'playwright-core';
import { parse } from 'yaml';
import { openBrowser } from '../console/support/browser.ts';
import { requirePrograms, type Services, startServices } from '../console/support/services.ts';

const folder = temporaryFolder();
const [keycloakPort, apiPort] = await reserveFreePorts(2);
const KEYCLOAK = `http://localhost:${keycloakPort!}`;
const CONSOLE = `http://127.0.0.1:${apiPort!}`;
const SECRET = 'the secret of the client';
const SECRET_FILE = path.join(folder, 'client-secret');

/** The manual's section, with only its example addresses and its file replaced. */
const MANUAL = readFileSync('docs/reference/api.md', 'utf8')
  .split('### OpenID Connect')[1]!
  .replaceAll('https://backups.example.net', CONSOLE)
  .replaceAll('https://login.example.net', `${KEYCLOAK}/realms/example`)
  .replaceAll('/etc/etcd-kloset/openid/client-secret', SECRET_FILE);
const CONFIGURATION = /```yaml\n([^]*?)```/.exec(MANUAL)![1]!;
const { openid } = (parse(CONFIGURATION) as { api: { openid: { name: string; clientId: string } } }).api;

/** What the manual tells an administrator to enter in Keycloak, and three users. */
const REALM = {
  realm: 'example',
  enabled: true,
  groups: [{ name: 'etcd-admins' }, { name: 'shop' }],
  clients: [
    {
      clientId: openid.clientId,
      secret: SECRET,
      redirectUris: [/its redirect URI is `(.+?)`/.exec(MANUAL)![1]],
      attributes: { 'post.logout.redirect.uris': /its post-logout redirect URI is `(.+?)`/.exec(MANUAL)![1] },
      protocolMappers: [
        {
          name: 'groups',
          protocol: 'openid-connect',
          protocolMapper: 'oidc-group-membership-mapper',
          config: { 'claim.name': 'groups', 'full.path': 'false', 'id.token.claim': 'true' },
        },
      ],
    },
  ],
  users: Object.entries({ admin: ['etcd-admins'], developer: ['shop'], guest: [] }).map(
    ([username, groups]) => ({
      username,
      groups,
      enabled: true,
      email: `${username}@example.net`,
      emailVerified: true,
      firstName: username,
      lastName: 'Example',
      credentials: [{ type: 'password', value: `password of ${username}` }],
    }),
  ),
};

const tools = Promise.all([requirePrograms(), provideTool('keycloak')]);
await describeWith(tools, 'the console with Keycloak, configured as in the manual,', ([programs, tool]) => {
  const keycloak = new ServerProcess('keycloak');
  let services: Services;
  let browser: Browser;
  beforeAll(async () => {
    // Keycloak writes into its own folder.
    const home = path.join(keycloak.folder, 'home');
    cpSync(path.resolve(tool.programs['kc.sh']!, '../..'), home, { recursive: true });
    mkdirSync(path.join(home, 'data/import'), { recursive: true });
    writeFileSync(path.join(home, 'data/import/example-realm.json'), JSON.stringify(REALM));
    const args = ['start-dev', '--import-realm', '--http-host=127.0.0.1', `--http-port=${keycloakPort!}`];
    await keycloak.launch(path.join(home, 'bin/kc.sh'), args, `${KEYCLOAK}/realms/example`);
    writeFileSync(SECRET_FILE, `${SECRET}\n`, { mode: 0o600 });
    const file = path.join(folder, 'etcd-kloset.yaml');
    writeFileSync(file, CONFIGURATION);
    services = await startServices(path.join(folder, 'state'), programs, ['--config', file], apiPort);
    browser = await openBrowser(programs.chromium);
  }, 600_000);
  afterAll(() => keycloak.stop());
  afterAll(() => services.stop());
  afterAll(() => browser.close());

  const signInButton = (page: Page) => page.getByText(`Sign in with ${openid.name}`);
  const readSession = async (page: Page): Promise<unknown> =>
    (await page.request.get(`${CONSOLE}/v1/session`)).json();

  async function signIn(username: string, view = ''): Promise<Page> {
    const page = await browser.newPage();
    page.setDefaultTimeout(90_000);
    await page.goto(`${CONSOLE}/#/${view}`);
    await signInButton(page).click();
    await page.locator('#username').fill(username);
    await page.locator('#password').fill(`password of ${username}`);
    await page.locator('#kc-login').click();
    await page.waitForURL(`${CONSOLE}/**`);
    return page;
  }

  it('gives a user the role of their group, and returns to the page that they opened', async () => {
    const page = await signIn('developer', 'snapshots');
    await page.getByRole('heading', { name: 'Snapshots', level: 1 }).waitFor();
    expect(await readSession(page)).toMatchObject({
      key: { name: 'developer@example.net', role: 'reader', clusters: { team: 'shop' } },
    });
  });

  it('refuses a user who is in no configured group', async () => {
    const page = await signIn('guest');
    await page.getByText('The provider reported no groups for you.').waitFor();
    expect(await readSession(page)).toHaveProperty('signIn');
  });

  it('asks for the password again after a sign-out', async () => {
    const page = await signIn('admin');
    await page.getByRole('button', { name: /admin@example\.net/ }).click();
    expect(await readSession(page)).toMatchObject({ key: { role: 'admin' } });
    await page.getByRole('menuitem', { name: 'Sign out' }).click();
    await signInButton(page).click();
    await page.locator('#password').waitFor();
    expect(await readSession(page)).toHaveProperty('signIn');
  });
});
