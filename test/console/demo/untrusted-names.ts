import { bodyOf } from '@etcd-kloset/client';
import { type Locator, type Page } from 'playwright-core';
import { backupThroughApi, clientOf } from '../../e2e/support/services/api-calls.ts';
import { goTo, PHONE } from '../support/browser.ts';
import { type DemoFixture } from '../support/describe-console.ts';

/** The right-to-left override, which reverses the rest of its line. */
const RTL_OVERRIDE = '\u202e';
const MARKUP = `<img src="x" onerror="document.title='harmed'">`;
const NAME = `${MARKUP}'"&amp;${RTL_OVERRIDE}%2F/..?#`;
const OBJECT = `/registry/configmaps/default/${MARKUP}'"${RTL_OVERRIDE}`;
const LARGE = '/registry/configmaps/default/large';
const LONG_KEY = `/registry/configmaps/long/${'k'.repeat(20_000)}`;
const MEGABYTE = 1_000_000;

const base64 = (text: string): string => Buffer.from(text).toString('base64');

export function defineUntrustedNamesTests(fixture: DemoFixture): void {
  let snapshot: string;
  let etcdUrl: string;

  beforeAll(async () => {
    const api = { apiUrl: fixture.demo.address, apiKey: fixture.demo.adminKey };
    const client = clientOf(api);
    const { endpoints } = await bodyOf(
      client.GET('/v1/clusters/{cluster}', { params: { path: { cluster: 'tools' } } }),
    );
    etcdUrl = endpoints[0]!;
    const put = async (key: string, value: string): Promise<void> => {
      const body = JSON.stringify({ key: base64(key), value: base64(value) });
      expect((await fetch(`${etcdUrl}/v3/kv/put`, { method: 'POST', body })).status).toBe(200);
    };
    const objectWith = (text: string): string =>
      JSON.stringify({
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name: MARKUP },
        data: { [MARKUP]: text },
      });
    await put(OBJECT, objectWith(`before ${NAME}`));
    await put(LARGE, `<b>${'x'.repeat(MEGABYTE)}`);
    await bodyOf(
      client.PUT('/v1/clusters/{cluster}', {
        params: { path: { cluster: NAME } },
        body: {
          store: 'main',
          endpoints,
          labels: { team: `"><script>document.title='harmed'</script>` },
          schedule: { cron: '0 0 * * *' },
        },
      }),
    );
    await backupThroughApi(api, NAME);
    await put(OBJECT, objectWith(`after ${NAME}`));
    await put(LONG_KEY, 'value');
    ({ snapshot } = await backupThroughApi(api, NAME));
  });

  it('are rendered as text, fit the window, and do not reverse neighbouring text', async () => {
    const page = await fixture.open('readerKey', PHONE);
    const cluster = encodeURIComponent(NAME);
    const problems: string[] = [];
    const check = async (view: string, shown: Locator): Promise<void> => {
      await shown.first().waitFor();
      for (const each of await findRenderingProblems(page)) problems.push(`${view}: ${each}`);
    };
    for (const view of [
      '',
      `clusters/${cluster}`,
      `snapshots?cluster=${cluster}`,
      `clusters/${cluster}?recovery=${snapshot}`,
      `snapshots/${snapshot}?cluster=${cluster}`,
      'events',
    ]) {
      await goTo(page, view);
      await check(view, page.getByText(MARKUP).filter({ visible: true }));
    }

    await goTo(page, `clusters/${cluster}`);
    expect(await page.getByRole('heading', { level: 1 }).innerText()).toContain('\\u{202e}');

    const keys = `snapshots/${snapshot}/keys?cluster=${cluster}`;
    const text = page.getByLabel('Text', { exact: true });
    await goTo(page, `${keys}&key=${encodeURIComponent(LARGE)}`);
    await page.getByRole('button', { name: 'Reveal' }).click();
    await page.getByRole('button', { name: 'Show all' }).click();
    await check('the megabyte', text);
    expect((await text.textContent())?.length).toBeGreaterThan(MEGABYTE);
    await goTo(page, `${keys}&prefix=/registry/configmaps/default/`);
    const line = page.getByRole('treeitem').getByText(MARKUP);
    await check('the tree', line);
    await line.click();
    await check('the object', text.filter({ hasText: 'after <img' }));

    await goTo(page, `snapshots/${snapshot}/diff?cluster=${cluster}`);
    await page.getByRole('button', { name: 'configmaps in default' }).click();
    await page.getByRole('button', { name: MARKUP }).click();
    await check('its changes', page.getByLabel('Diff', { exact: true }).getByText('after <img'));
    await page.getByRole('checkbox', { name: `Select ${MARKUP}` }).check();
    await page.getByRole('button', { name: 'Restore earlier state' }).click();
    await check('the restore dialog', page.getByRole('dialog').getByText('before <img'));
    expect(problems).toEqual([]);
  });

  it('are shortened if a key has 20 kB, with advice instead of a failed request', async () => {
    const page = await fixture.open('readerKey');
    const cluster = encodeURIComponent(NAME);
    const shortened = /k… \(20,0\d\d characters\)/;
    await goTo(page, `snapshots/${snapshot}/keys?cluster=${cluster}&prefix=/registry/configmaps/long/`);
    await page.getByRole('treeitem').getByText(shortened).click();
    await page.getByText('This key is too long').waitFor();
    await goTo(page, `snapshots/${snapshot}/diff?cluster=${cluster}`);
    await page.getByRole('button', { name: 'configmaps in long' }).click();
    await page.getByRole('button', { name: shortened }).click();
    await page.getByText('This key is too long').waitFor();
  });

  it('do not prevent pausing and resuming a schedule, or accepting a loss of keys', async () => {
    const page = await fixture.open('adminKey');
    await goTo(page, `clusters/${encodeURIComponent(NAME)}`);
    await page.getByRole('button', { name: 'Pause schedule' }).click();
    await page.getByText('Schedule paused').waitFor();
    await page.getByRole('button', { name: 'Resume:' }).click();
    await page.getByText('Schedule paused').waitFor({ state: 'detached' });
    const body = JSON.stringify({ key: base64('/registry/'), range_end: base64('/registry0') });
    expect((await fetch(`${etcdUrl}/v3/kv/deleterange`, { method: 'POST', body })).status).toBe(200);
    await backupThroughApi({ apiUrl: fixture.demo.address, apiKey: fixture.demo.adminKey }, NAME);
    const accept = page.getByRole('button', { name: 'It was intended' });
    await accept.first().waitFor();
    expect(await accept.count()).toBe(1);
    // The hold has its own remedy only once the deletion that caused it is no longer listed, which takes a day.
    await page.route('**/v1/problems?*', async (route) => {
      const { items } = (await (await route.fetch()).json()) as { items: { code: string }[] };
      await route.fulfill({ json: { items: items.filter(({ code }) => code !== 'etcd.mass-deletion') } });
    });
    await page.reload();
    await accept.click();
    const confirm = page.getByRole('button', { name: /^Confirm:/ });
    await confirm.click();
    await confirm.waitFor({ state: 'detached' });
    await accept.waitFor({ state: 'detached' });
    await page.unrouteAll({ behavior: 'wait' });
  });
}

async function findRenderingProblems(page: Page): Promise<string[]> {
  const tooWide = await page.evaluate<number>('document.documentElement.scrollWidth - innerWidth');
  return [
    ...((await page.title()) === 'harmed' ? ['an injected script ran'] : []),
    ...((await page.locator('img[src=x]').count()) > 0 ? ['markup became an element'] : []),
    ...(tooWide > 0 ? [`the page is ${tooWide} px wider than the window`] : []),
    ...(await page.evaluate<string[]>(FIND_REVERSED_TEXT)).map(
      (text) => `neighbouring text is reversed: ${text}`,
    ),
  ];
}

/** A script that finds the text that shares a line with the override without being isolated from it. */
const FIND_REVERSED_TEXT = `(() => {
  const isIsolated = (element) => {
    const { display, unicodeBidi } = getComputedStyle(element);
    return display !== 'inline' || unicodeBidi.includes('isolate');
  };
  const reversed = [];
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const text = texts.currentNode;
    if (!text.textContent.includes('${RTL_OVERRIDE}')) continue;
    let around = text.parentElement;
    while (!isIsolated(around)) around = around.parentElement;
    if (around.textContent !== text.textContent) reversed.push(around.textContent);
  }
  return reversed;
})()`;
