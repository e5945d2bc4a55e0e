import { mkdtemp, writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  CLIENT,
  IdentityProvider,
  describeWith,
  reserveFreePorts,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { type Browser } from 'playwright-core';
import { openBrowser, openConsole } from './support/browser.ts';
import { requirePrograms, type Services, startServices } from './support/services.ts';

const folder = temporaryFolder();

await describeWith(requirePrograms(), 'signing in to the console with OpenID Connect', (programs) => {
  const provider = new IdentityProvider();
  let services: Services;
  let browser: Browser;

  beforeAll(async () => {
    await provider.start();
    const [port] = await reserveFreePorts(1);
    const [config, clientSecretFile] = [path.join(folder, 'etcd-kloset.yaml'), path.join(folder, 'secret')];
    await writeFile(clientSecretFile, CLIENT.secret, { mode: 0o600 });
    const groups = [{ group: 'ops', role: 'viewer' }];
    const openid = {
      name: 'Example',
      issuer: provider.issuer,
      clientId: CLIENT.id,
      clientSecretFile,
      groups,
    };
    await writeFile(config, JSON.stringify({ api: { publicUrl: `http://127.0.0.1:${port!}`, openid } }));
    services = await startServices(
      await mkdtemp(path.join(folder, 'state-')),
      programs,
      ['--config', config],
      port,
    );
    browser = await openBrowser(programs.chromium);
  });
  afterAll(async () => {
    await browser.close();
    await services.stop();
    provider.stop();
  });

  async function signInAs(groups: readonly string[]) {
    provider.profile = {
      authentication: 'post',
      claims: { email: 'ada@example.net', email_verified: true, groups },
    };
    const { page } = await openConsole(browser, services.address);
    await page.goto('./#/stores/local');
    await page.getByRole('link', { name: 'Sign in with Example' }).click();
    return page;
  }

  it('returns to the linked page with the role of the group, and ends on sign-out', async () => {
    const page = await signInAs(['ops']);
    await page.getByRole('heading', { name: 'local', exact: true }).waitFor();
    await page.getByRole('button', { name: 'ada@example.net' }).click();
    await page.getByText('Signed in as ada@example.net (viewer)').waitFor();
    await page.getByRole('menuitem', { name: 'Sign out' }).click();
    await page.getByRole('link', { name: 'Sign in with Example' }).waitFor();
  });

  it('leads a person without a group back to the sign-in page', async () => {
    const page = await signInAs(['guests']);
    await page.getByRole('link', { name: 'To the console' }).click();
    await page.getByRole('textbox', { name: 'API key' }).waitFor();
  });
});
