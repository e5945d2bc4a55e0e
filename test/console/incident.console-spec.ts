import { readFile, rename } from 'node:fs/promises';
import path from 'node:path';
import { bodyOf } from '@etcd-kloset/client';
import { describeWith, EtcdCluster } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { findAccessibilityProblems, goTo, listHighlightedButtons, PHONE } from './support/browser.ts';
import { useEmptyInstall } from './support/describe-console.ts';
import { requirePrograms } from './support/services.ts';

await describeWith(requirePrograms(), 'the console after a data loss', (programs) => {
  let etcd: EtcdCluster;
  const install = useEmptyInstall(programs, () => Promise.resolve({ api: { storeScan: '10s' } }));
  const api = () => ({ apiUrl: install.services.address, apiKey: install.services.adminKey });
  const waitForRecordedIncident = (code: string) =>
    pollUntil(
      async () =>
        (await clientOf(api()).GET('/v1/audit')).data?.items[0]?.incidents.some(
          (each) => each.code === code,
        ) === true,
      { intervalMs: 1000 },
    );

  beforeAll(async () => {
    etcd = await EtcdCluster.start();
    await etcd.etcdctl(['put', '/greeting', 'hello']);
    const body = { store: 'local', endpoints: [...etcd.endpoints], objectiveSeconds: 7200 };
    await bodyOf(
      clientOf(api()).PUT('/v1/clusters/{cluster}', { params: { path: { cluster: 'shop' } }, body }),
    );
    await backupThroughApi(api(), 'shop');
    const member = etcd.members[0]!;
    await member.kill();
    await member.removeData();
    await member.start({ extraFlags: ['--initial-cluster', `${member.name}=${member.peerUrl}`] });
    await expect(backupThroughApi(api(), 'shop')).rejects.toThrow('backup.after-data-loss');
    await waitForRecordedIncident('etcd.data-lost');
  });
  afterAll(() => etcd.stop());

  it('highlights only the restore, in the overview and on the cluster’s page', async () => {
    const page = await install.open();
    for (const view of ['', 'clusters/shop']) {
      await goTo(page, view);
      await page.getByText('Restore the cluster to the last write before the loss').waitFor();
      expect(await listHighlightedButtons(page)).toEqual(['Restore cluster…']);
    }
  });

  it('leads from the header to the last write before the loss, and marks the empty snapshot', async () => {
    const page = await install.open();
    await goTo(page, 'snapshots');
    await page.getByRole('cell', { name: 'earlier data missing', exact: true }).waitFor();
    await goTo(page, 'clusters/shop');
    await page.getByRole('region', { name: 'Timeline' }).getByText('revision 2', { exact: true }).waitFor();
    await page.getByRole('link', { name: 'Restore cluster…' }).first().click();
    await page.getByRole('status').getByText('revision 2', { exact: true }).waitFor();
    await page.getByRole('option', { name: 'earlier data missing' }).waitFor({ state: 'attached' });
    await page.locator('pre').first().waitFor();
    await goTo(page, 'clusters/shop?recovery=latest');
    const refusal = page.getByRole('alert').filter({ hasText: 'taken after the loss' });
    expect(await refusal.innerText()).not.toMatch(/`|Retry/);
  });

  it('shows the backup after the loss as failed, and links its stored snapshot', async () => {
    const page = await install.open();
    await goTo(page, 'clusters/shop');
    await page.getByRole('row').filter({ hasText: 'Backup failed' }).getByRole('link').first().click();
    await page.getByText('Error backup.after-data-loss').waitFor();
    await page.getByRole('link', { name: 'Open the snapshot' }).click();
    await page.getByText('This snapshot lacks the data of snapshot').waitFor();
  });

  it('refuses to browse the newest write, and offers the last one before the loss', async () => {
    const page = await install.open();
    await goTo(page, 'snapshots/latest/keys?cluster=shop');
    await page.getByRole('button', { name: 'Use the last write before that' }).click();
    await page.getByRole('tree').getByText('greeting').waitFor();
  });

  it('shows the incident in the audit report, in its CSV file and in print', async () => {
    const page = await install.open();
    await goTo(page, 'audit');
    await page
      .getByRole('table', { name: 'Fleet' })
      .getByRole('row', { name: /^shop since .* [1-9]$/ })
      .waitFor();
    await page.getByRole('img', { name: 'a problem began' }).first().waitFor();
    await page.getByRole('cell', { name: 'cluster: registered' }).waitFor();
    await page.getByRole('textbox', { name: 'Access by' }).fill('another user');
    await page.getByRole('cell', { name: 'cluster: registered' }).waitFor({ state: 'detached' });
    const download = page.waitForEvent('download');
    await page.getByRole('link', { name: 'Download CSV' }).click();
    expect(await readFile(await (await download).path(), 'utf8')).toMatch(/^shop,incident,.*etcd.data-lost/m);
    await page.setViewportSize(PHONE.viewport);
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await page.emulateMedia({ media: 'print' });
    expect(await page.getByRole('button').count()).toBe(0);
  });

  it('names an outage of the store on every page, and records it afterwards', async () => {
    const page = await install.open();
    const store = path.join(install.services.state, 'store');
    await rename(store, `${store}.moved`);
    await page.getByText('Store unavailable').first().waitFor();
    // The pages' own requests never end, as with a server that does not answer.
    await page.route(/\/v1\/(clusters\/|snapshots|audit)/, () => undefined);
    for (const view of [
      'clusters/shop/drills',
      'clusters/shop/deleted',
      'snapshots/latest?cluster=shop',
      'audit',
      'clusters/shop?recovery=latest',
    ]) {
      await page.goto(`./#/${view}`);
      await page.reload();
      await page.getByRole('region', { name: 'Outages' }).getByText('Store unavailable: local.').waitFor();
    }
    await rename(`${store}.moved`, store);
    await waitForRecordedIncident('store.unavailable');
  });
});
