import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { type AddressInfo } from 'node:net';
import { type Page } from 'playwright-core';
import { goTo, signIn } from '../support/browser.ts';
import { changeKeys } from '../support/services.ts';
import { type DemoFixture } from '../support/describe-console.ts';

export function defineSessionTests(fixture: DemoFixture): void {
  it('starts with an API key that scripts cannot read afterwards, and ends on sign-out', async () => {
    const { adminKey } = fixture.demo;
    const page = await fixture.open();
    await page.getByRole('textbox', { name: 'API key' }).fill('ek_nobody');
    await page.getByRole('button', { name: 'Sign in', exact: true }).click();
    await page.getByRole('alert').waitFor();
    await signIn(page, adminKey);
    const kept = await page.evaluate(
      '[document.cookie, ...Object.values({ ...localStorage, ...sessionStorage })]',
    );
    expect(JSON.stringify(kept)).not.toContain(adminKey);
    expect(await page.evaluate('document.cookie')).toBe('');
    const signOut = async (): Promise<void> => {
      await page.getByRole('button', { name: 'demo', exact: true }).click();
      await page.getByRole('menuitem', { name: 'Sign out' }).click();
    };
    await page.route('**/v1/session', (route) => route.abort(), { times: 1 });
    await signOut();
    await page.getByText('You are still signed in').waitFor();
    await signOut();
    await page.getByRole('textbox', { name: 'API key' }).waitFor();
    await page.reload();
    await page.getByRole('textbox', { name: 'API key' }).waitFor();
  });

  it('leaves no loaded data for the next user when it expires', async () => {
    const page = await fixture.open('adminKey');
    await goTo(page, 'clusters/shop-eu?recovery=latest');
    await page.getByText(fixture.demo.state).first().waitFor();
    await page.context().clearCookies();
    await page.getByRole('combobox', { name: 'Distribution' }).selectOption('K3s');
    await signIn(page, fixture.demo.viewerKey);
    await page.getByText('etcd-kloset recover').first().waitFor();
    // A viewer is not allowed to see the store's location.
    expect(await page.getByRole('main').innerText()).not.toContain(fixture.demo.state);
  });

  it('works behind a proxy, below a path', async () => {
    const proxy = createServer((asked, answer) => {
      const { url = '', method, headers } = asked;
      if (!url.startsWith('/kloset/')) return void answer.writeHead(404).end();
      const passed = request(fixture.demo.address + url.slice('/kloset'.length), { method, headers }, (got) =>
        got.pipe(answer.writeHead(got.statusCode!, got.headers)),
      );
      asked.pipe(passed.on('error', () => answer.destroy()));
      answer.on('close', () => passed.destroy());
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    try {
      const address = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/kloset`;
      const page = await fixture.open('adminKey', {}, address);
      await page.getByRole('link', { name: 'Events' }).click();
      await page.getByRole('row').nth(1).waitFor();
      await goTo(page, 'snapshots/latest?cluster=tools');
      const download = page.getByRole('link', { name: 'Download for etcdutl' });
      expect(await download.getAttribute('href')).toContain(`${address}/v1/`);
    } finally {
      proxy.close().closeAllConnections();
    }
  });

  it('reports a lost event stream until it reconnects, and filters events to problems', async () => {
    const page = await fixture.open('viewerKey');
    await page.route('**/v1/events?*', (route) => route.abort());
    await goTo(page, 'events?kind=wrong&cluster=nobody');
    await page.getByText('Connection lost').waitFor();
    await page.unrouteAll();
    await page.getByText('New events appear at the top').waitFor();

    const body = [{ proof: 'proven' }, { endedKeys: true }].map((data, id) => {
      const event = {
        id: `${id}`,
        type: 'snapshot.found',
        subject: 'tools',
        time: new Date(),
        data: { ...data, cluster: 'tools' },
      };
      return `id: ${id}-0\ndata: ${JSON.stringify(event)}\n\n`;
    });
    await page.route('**/v1/events?*type=snapshot.found*', (route) => route.fulfill({ body: body.join('') }));
    await goTo(page, 'events?kind=wrong');
    await page.getByText('may be stolen').waitFor();
    expect(await page.getByText('External snapshot found').count()).toBe(1);
  });

  it('survives a restart, and removes a revealed Secret from an untouched page when its key is removed', async () => {
    const survivor = await fixture.open('readerKey');
    const page = await fixture.open('removableKey');
    await page.clock.install();
    await page.reload();
    await revealSecret(page);

    await changeKeys(fixture.demo.state, (keys) => keys.filter(({ name }) => name !== 'removable'));
    await fixture.restart();
    await survivor.reload();
    await revealSecret(survivor);
    // Trigger the page's next poll.
    await page.clock.fastForward('01:00');
    await page.getByText('You were signed out').waitFor();
  });
}

async function revealSecret(page: Page): Promise<void> {
  await goTo(page, 'snapshots/latest/keys?cluster=shop-eu&key=/registry/secrets/shop/prices');
  await page.getByRole('button', { name: 'Reveal' }).click();
  await page.getByText('masked:').waitFor({ state: 'detached' });
}
