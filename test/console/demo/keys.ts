import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { findAccessibilityProblems } from '../support/browser.ts';
import { type DemoFixture } from '../support/describe-console.ts';

const PRICES = '/registry/configmaps/shop/prices';

export function defineKeyBrowserTests(fixture: DemoFixture): void {
  it('opens an object with the keyboard, and restores the version from before the change that the diff shows', async () => {
    const page = await fixture.open('readerKey');
    await page.goto('./#/snapshots/latest/keys?cluster=shop-eu&prefix=/registry/configmaps/shop/');
    await page.getByRole('treeitem').first().focus();
    for (let line = 0; line < 2; line++) await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    const object = page.getByRole('region', { name: 'Object' });
    await object.getByRole('heading', { name: PRICES }).waitFor();
    await object.getByText('CURRENCY: USD').waitFor();
    await object.getByRole('button', { name: 'Version history' }).click();
    await object.getByRole('switch', { name: 'Diff with the previous version' }).click();
    await object.getByLabel('Diff', { exact: true }).getByText('CURRENCY: EUR').waitFor();
    await object.getByRole('button', { name: 'Restore the version before this change' }).click();
    const downloading = page.waitForEvent('download');
    await page.getByRole('button', { name: /^Download/ }).click();
    const manifest: unknown = parse(readFileSync(await (await downloading).path(), 'utf8'));
    expect(manifest).toMatchObject({ metadata: { name: 'prices' }, data: { CURRENCY: 'EUR' } });
  });

  it('lists the objects by namespace and kind, and restores a whole namespace', async () => {
    const page = await fixture.open('readerKey');
    await page.goto('./#/snapshots/latest/keys?cluster=shop-eu');
    const tree = page.getByRole('tree');
    for (const name of ['Cluster-wide objects', 'Node', 'node-a'])
      await tree.getByText(name, { exact: true }).click();
    await page.getByRole('region', { name: 'Object' }).getByText('kind: Node').waitFor();
    await page.getByRole('checkbox', { name: 'Select shop', exact: true }).check();
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await page.getByRole('button', { name: 'Restore selected' }).click();
    const manifest = await page.getByRole('dialog').getByLabel('Text').innerText();
    expect(manifest).toMatch(/kind: Namespace[^]*kind: Deployment/);
    expect(new Set(manifest.match(/namespace: .*/g))).toEqual(new Set(['namespace: shop']));
    await page.keyboard.press('Escape');
    await page.getByRole('switch', { name: 'Show etcd keys' }).click();
    await tree.getByText('/registry/minions/').waitFor();
  });

  it('restores a whole folder', async () => {
    const page = await fixture.open('readerKey');
    await page.goto('./#/snapshots/latest/keys?cluster=shop-eu&prefix=/registry/configmaps/');
    await page.getByRole('checkbox', { name: 'Select shop/' }).check();
    await page.getByRole('button', { name: 'Restore selected' }).click();
    const dialog = page.getByRole('dialog', { name: 'Restore objects' });
    await dialog.getByText('The download contains 4 of 4 selected objects').waitFor();
    expect(await dialog.getByLabel('Text').innerText()).toMatch(/name: cart[^]*name: prices/);
  });

  it('keeps the opened object in the window when the list is scrolled', async () => {
    const page = await fixture.open('readerKey');
    await page.goto('./#/snapshots/latest/keys?cluster=shop-eu&search=registry');
    await page.getByRole('treeitem').nth(70).click();
    const heading = page.getByRole('region', { name: 'Object' }).getByRole('heading');
    const { y } = (await heading.boundingBox())!;
    expect(await page.evaluate<number>('scrollY')).toBeGreaterThan(1000);
    expect(y).toBeGreaterThan(0);
    expect(y).toBeLessThan(page.viewportSize()!.height / 2);
  });

  it('masks a Secret until the user reveals it', async () => {
    const page = await fixture.open('readerKey');
    await page.goto('./#/snapshots/latest/keys?cluster=shop-eu&key=/registry/secrets/shop/prices');
    await page.getByText('masked:').waitFor();
    await page.getByRole('button', { name: 'Reveal' }).click();
    await page.getByText('masked:').waitFor({ state: 'detached' });
  });

  it('shows CLI commands to a user without the reader role', async () => {
    const page = await fixture.open('viewerKey');
    await page.goto(`./#/snapshots/latest/keys?cluster=shop-eu&key=${PRICES}`);
    await page.getByText('etcd-kloset get').first().waitFor();
    const commands = await page.getByLabel('Command').allInnerTexts();
    expect(commands).toContainEqual(expect.stringMatching(/ --manifest .* \| kubectl create -f -$/));
  });

  it('shows that user the command for the deleted objects of each cluster', async () => {
    const page = await fixture.open('viewerKey');
    for (const cluster of ['shop-eu', 'shop-us']) {
      await page.goto(`./#/clusters/${cluster}/deleted`);
      expect(await page.getByLabel('Command').filter({ hasText: cluster }).innerText()).toContain(
        'etcd-kloset diff',
      );
    }
  });
}
