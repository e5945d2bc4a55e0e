import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { describeConsole } from './support/describe-console.ts';

const PRICES = '/registry/configmaps/shop/prices';

await describeConsole('the keys of a snapshot in the console', (stage) => {
  it('lead to an object with the keyboard alone, and to what it was before somebody changed it', async () => {
    const page = await stage.open('readerKey');
    await page.goto('./#/snapshots/latest/keys?cluster=shop-eu&prefix=/registry/configmaps/shop/');
    await page.getByRole('treeitem').first().focus();
    for (let line = 0; line < 2; line++) await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    const object = page.getByRole('region', { name: 'Object' });
    await object.getByRole('heading', { name: PRICES }).waitFor();
    await object.getByText('CURRENCY: USD').waitFor();
    await object.getByRole('button', { name: 'Earlier versions' }).click();
    await object.getByRole('combobox', { name: 'Version' }).click();
    await page.getByRole('option').last().click();
    await object.getByText('CURRENCY: EUR').waitFor();
    await object.getByRole('button', { name: 'Put this version back' }).click();
    const downloading = page.waitForEvent('download');
    await page.getByRole('button', { name: /^Download/ }).click();
    const manifest: unknown = parse(readFileSync(await (await downloading).path(), 'utf8'));
    expect(manifest).toMatchObject({ metadata: { name: 'prices' }, data: { CURRENCY: 'EUR' } });
  });

  it('are taken back by the folder', async () => {
    const page = await stage.open('readerKey');
    await page.goto('./#/snapshots/latest/keys?cluster=shop-eu&prefix=/registry/configmaps/');
    await page.getByRole('checkbox', { name: 'Tick shop/' }).check();
    await page.getByRole('button', { name: 'Take back' }).click();
    const dialog = page.getByRole('dialog', { name: 'Take back all in 1 folder' });
    expect(await dialog.getByLabel('Text').innerText()).toMatch(/name: cart[^]*name: prices/);
  });

  it('cover what is secret until somebody asks who may', async () => {
    const page = await stage.open('readerKey');
    await page.goto('./#/snapshots/latest/keys?cluster=shop-eu&key=/registry/secrets/shop/prices');
    await page.getByText('masked:').waitFor();
    await page.getByRole('button', { name: 'Uncover' }).click();
    await page.getByText('masked:').waitFor({ state: 'detached' });
  });

  it('are commands for whoever may not look at them', async () => {
    const page = await stage.open('adminKey');
    await page.goto(`./#/snapshots/latest/keys?cluster=shop-eu&key=${PRICES}`);
    await page.getByText('etcd-kloset get').first().waitFor();
    const commands = await page.getByLabel('Command').allInnerTexts();
    expect(commands).toContainEqual(expect.stringMatching(/ --manifest .* \| kubectl apply -f -$/));
  });
});
