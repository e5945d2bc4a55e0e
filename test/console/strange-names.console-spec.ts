import { bodyOf } from '@etcd-kloset/client';
import { type Locator, type Page } from 'playwright-core';
import { backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { goTo, PHONE } from './support/browser.ts';
import { describeConsole } from './support/describe-console.ts';

/** Turns around whatever follows it in its line. */
const BACKWARDS = '\u202e';
const MARKUP = `<img src="x" onerror="document.title='harmed'">`;
const NAME = `${MARKUP}'"&amp;${BACKWARDS}%2F/..?#`;
const OBJECT = `/registry/configmaps/default/${MARKUP}'"${BACKWARDS}`;
const LARGE = '/registry/configmaps/default/large';
const MEGABYTE = 1_000_000;
/** So many backups in place of one that is scheduled keep retention from forgetting any. */
const SUSPICIOUS = 7;

await describeConsole('names that somebody chose to do harm', (stage) => {
  let snapshot: string;

  beforeAll(async () => {
    const api = { apiUrl: stage.demo.address, apiKey: stage.demo.adminKey };
    const client = clientOf(api);
    const { endpoints } = await bodyOf(
      client.GET('/v1/clusters/{cluster}', { params: { path: { cluster: 'tools' } } }),
    );
    const base64 = (text: string): string => Buffer.from(text).toString('base64');
    const put = async (key: string, value: string): Promise<void> => {
      const body = JSON.stringify({ key: base64(key), value: base64(value) });
      expect((await fetch(`${endpoints[0]!}/v3/kv/put`, { method: 'POST', body })).status).toBe(200);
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
    for (let backups = 1; backups < SUSPICIOUS; backups++) await backupThroughApi(api, NAME);
    await put(OBJECT, objectWith(`after ${NAME}`));
    ({ snapshot } = await backupThroughApi(api, NAME));
  });

  it('are only ever text, stay in their place, and turn nothing around', async () => {
    const page = await stage.open('readerKey', PHONE);
    const cluster = encodeURIComponent(NAME);
    const harm: string[] = [];
    const look = async (view: string, shown: Locator): Promise<void> => {
      await shown.first().waitFor();
      for (const each of await harmOn(page)) harm.push(`${view}: ${each}`);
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
      await look(view, page.getByText(MARKUP));
    }

    const keys = `snapshots/${snapshot}/keys?cluster=${cluster}`;
    const text = page.getByLabel('Text');
    await goTo(page, `${keys}&key=${encodeURIComponent(LARGE)}`);
    await page.getByRole('button', { name: 'Uncover' }).click();
    await page.getByRole('button', { name: 'Show all' }).click();
    await look('the megabyte', text);
    expect((await text.textContent())?.length).toBeGreaterThan(MEGABYTE);
    await goTo(page, `${keys}&prefix=/registry/configmaps/default/`);
    const line = page.getByRole('treeitem').getByText(MARKUP);
    await look('the tree', line);
    await line.click();
    await look('the object', text.filter({ hasText: 'after <img' }));

    await goTo(page, `snapshots/${snapshot}/diff?cluster=${cluster}`);
    await page.getByRole('button', { name: 'configmaps in default' }).click();
    await page.getByRole('button', { name: MARKUP }).click();
    await look('its changes', page.getByLabel('What changed', { exact: true }).getByText('after <img'));
    await page.getByRole('checkbox', { name: `Tick ${MARKUP}` }).check();
    await page.getByRole('button', { name: 'Take back as before' }).click();
    await look('taking it back', page.getByRole('dialog').getByText('before <img'));
    expect(harm).toEqual([]);
  });

  it('keep nobody from pausing what has them, and from having it go on', async () => {
    const page = await stage.open('adminKey');
    await goTo(page, `clusters/${encodeURIComponent(NAME)}`);
    await page.getByRole('button', { name: 'Pause the schedule' }).click();
    await page.getByText('Its schedule is paused.').waitFor();
    await page.getByRole('button', { name: 'Resume the schedule' }).click();
    await page.getByText('Its schedule is paused.').waitFor({ state: 'detached' });
    const accept = page.getByRole('button', { name: 'All is well: go on' });
    await accept.click();
    await accept.waitFor({ state: 'detached' });
  });
});

async function harmOn(page: Page): Promise<string[]> {
  const tooWide = await page.evaluate<number>('document.documentElement.scrollWidth - innerWidth');
  return [
    ...((await page.title()) === 'harmed' ? ['a script of it ran'] : []),
    ...((await page.locator('img[src=x]').count()) > 0 ? ['it is an element'] : []),
    ...(tooWide > 0 ? [`it is wider by ${tooWide} than the window`] : []),
    ...(await page.evaluate<string[]>(TURNED)).map((text) => `it turns around what is beside it: ${text}`),
  ];
}

/** What stands in one line with the mark, and is not part of the same text. */
const TURNED = `(() => {
  const isApart = (element) => {
    const { display, unicodeBidi } = getComputedStyle(element);
    return display !== 'inline' || unicodeBidi.includes('isolate');
  };
  const turned = [];
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const text = texts.currentNode;
    if (!text.textContent.includes('${BACKWARDS}')) continue;
    let around = text.parentElement;
    while (!isApart(around)) around = around.parentElement;
    if (around.textContent !== text.textContent) turned.push(around.textContent);
  }
  return turned;
})()`;
