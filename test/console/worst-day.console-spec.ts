import { readFileSync } from 'node:fs';
import path from 'node:path';
import { parse } from 'yaml';
import { describeConsole } from './support/describe-console.ts';

await describeConsole('a person with the console', (stage) => {
  it('sees that a cluster is overdue, backs it up, and watches it end', async () => {
    const page = await stage.open('adminKey');
    const cluster = page
      .getByRole('row')
      .filter({ has: page.getByRole('link', { name: 'payments', exact: true }) });
    await page.getByText('Overdue.').waitFor();
    await page.getByRole('button', { name: 'Back up now: payments', exact: true }).click();
    await page.getByText('Overdue.').waitFor({ state: 'detached' });
    expect(await cluster.innerText()).toMatch(/\d+ s ago/);
  });

  it('finds what was deleted between two moments, and takes it back as a manifest', async () => {
    const page = await stage.open('readerKey');
    await page.getByRole('link', { name: 'shop-eu' }).click();
    const moments = page.getByRole('checkbox', { name: 'Compare the snapshot of' });
    await moments.first().check();
    await moments.last().check();
    await page.getByRole('link', { name: 'Compare the two' }).click();
    await page.getByRole('searchbox', { name: 'Search changes' }).fill('checkout');
    await page.getByRole('button', { name: 'deployments.apps in checkout' }).click();
    await page.getByRole('checkbox', { name: 'Tick checkout' }).check();
    await page.getByRole('button', { name: 'Take back as before' }).click();
    const downloading = page.waitForEvent('download');
    await page.getByRole('button', { name: /^Download/ }).click();
    const manifest = parse(readFileSync(await (await downloading).path(), 'utf8')) as unknown;
    expect(manifest).toMatchObject({
      kind: 'Deployment',
      metadata: { name: 'checkout', namespace: 'checkout' },
      spec: { replicas: 3 },
    });
  });

  it('gets the commands that bring a whole cluster back', async () => {
    const page = await stage.open('adminKey');
    await page.getByRole('link', { name: 'search' }).click();
    await page.getByRole('link', { name: 'Bring it back' }).click();
    await page.getByRole('heading', { name: 'Bring search back' }).waitFor();
    await page
      .getByText(/^etcd-kloset (recover|restore) /)
      .first()
      .waitFor();
    expect(await page.getByRole('main').innerText()).toContain(
      `--store ${path.join(stage.demo.state, 'store')}`,
    );
  });

  it('tries a backup again that failed, and cancels it when that is of no use', async () => {
    const page = await stage.open('adminKey');
    await page.getByRole('link', { name: 'search', exact: true }).click();
    const cancelled = page.getByRole('row').filter({ hasText: 'Backup cancelled' });
    await page.getByRole('button', { name: 'Try again' }).first().click();
    const running = page.getByRole('group', { name: 'The backup that is under way' });
    await running.waitFor();
    const before = await cancelled.count();
    await running.getByRole('button', { name: 'Cancel' }).click();
    await cancelled.nth(before).waitFor();
    await running.waitFor({ state: 'detached' });
  });
});
