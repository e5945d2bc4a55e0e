import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { type AddressInfo } from 'node:net';
import { goTo, signIn } from './support/browser.ts';
import { changeKeys } from './support/demo.ts';
import { describeConsole } from './support/describe-console.ts';

await describeConsole('a session in a browser', (stage) => {
  it('begins with a key alone, which scripts never see again, and ends when somebody signs out', async () => {
    const { adminKey } = stage.demo;
    const page = await stage.open();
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

  it('leaves nothing of what was seen to the next person, when it ends by itself', async () => {
    const page = await stage.open('adminKey');
    await goTo(page, 'clusters/shop-eu?recovery=latest');
    await page.getByText(stage.demo.state).first().waitFor();
    await page.context().clearCookies();
    await page.getByRole('combobox', { name: 'Host that comes first' }).fill('other');
    await signIn(page, stage.demo.viewerKey);
    await page.getByText('etcd-kloset recover').first().waitFor();
    // Where a store lies is not for a viewer.
    expect(await page.getByRole('main').innerText()).not.toContain(stage.demo.state);
  });

  it('works behind a proxy, below a path', async () => {
    const proxy = createServer((asked, answer) => {
      const { url = '', method, headers } = asked;
      if (!url.startsWith('/kloset/')) return void answer.writeHead(404).end();
      const passed = request(stage.demo.address + url.slice('/kloset'.length), { method, headers }, (got) =>
        got.pipe(answer.writeHead(got.statusCode!, got.headers)),
      );
      asked.pipe(passed.on('error', () => answer.destroy()));
      answer.on('close', () => passed.destroy());
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    try {
      const address = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/kloset`;
      const page = await stage.open('adminKey', {}, address);
      await page.getByRole('link', { name: 'Events' }).click();
      await page.getByRole('row').nth(1).waitFor();
      await goTo(page, 'snapshots/latest?cluster=tools');
      const download = page.getByRole('link', { name: 'Download for etcdutl' });
      expect(await download.getAttribute('href')).toContain(`${address}/v1/`);
    } finally {
      proxy.close().closeAllConnections();
    }
  });

  it('says that its events are lost only as long as they are, and tells what went wrong from what did not', async () => {
    const page = await stage.open('viewerKey');
    await page.route('**/v1/events?*', (route) => route.abort());
    await goTo(page, 'events?kind=wrong&cluster=nobody');
    await page.getByText('The connection is lost').waitFor();
    await page.unrouteAll();
    await page.getByText('New ones come by themselves').waitFor();

    const body = [{ proof: 'proven' }, { endedKeys: true }].map((data, id) => {
      const event = { id: `${id}`, type: 'snapshot.found', subject: 'tools', time: new Date(), data };
      return `id: ${id}-0\ndata: ${JSON.stringify(event)}\n\n`;
    });
    await page.route('**/v1/events?*type=snapshot.found*', (route) => route.fulfill({ body: body.join('') }));
    await goTo(page, 'events?kind=wrong');
    await page.getByText('it may be stolen').waitFor();
    expect(await page.getByText('Snapshot found').count()).toBe(1);
  });

  it('outlives a restart, and ends with its key', async () => {
    const page = await stage.open('readerKey');
    await stage.restart();
    await page.clock.install();
    await page.reload();
    await page.getByRole('navigation', { name: 'Views' }).waitFor();

    const { state } = stage.demo;
    const before = await changeKeys(state, (keys) => keys.filter(({ name }) => name !== 'demo-reader'));
    await stage.restart();
    await changeKeys(state, () => before);
    // The page asks again by itself.
    await page.clock.fastForward('01:00');
    await page.getByRole('textbox', { name: 'API key' }).waitFor();
  });
});
