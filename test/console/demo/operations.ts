import { readFileSync } from 'node:fs';
import path from 'node:path';
import { bodyOf } from '@etcd-kloset/client';
import { TcpProxy } from '@etcd-kloset/testing';
import { type Page, type Request } from 'playwright-core';
import { parse } from 'yaml';
import { backupThroughApi, clientOf, committed } from '../../e2e/support/services/api-calls.ts';
import { expandRow, findAccessibilityProblems, goTo, PHONE, signIn } from '../support/browser.ts';
import { type DemoFixture } from '../support/describe-console.ts';

export function defineOperationsTests(fixture: DemoFixture): void {
  const api = () => ({ apiUrl: fixture.demo.address, apiKey: fixture.demo.adminKey });

  it('show on a phone that a cluster has missed its RPO, and back it up', async () => {
    const page = await fixture.open(undefined, PHONE);
    await page.clock.install();
    await signIn(page, fixture.demo.adminKey);
    const cluster = page
      .getByRole('row')
      .filter({ has: page.getByRole('link', { name: 'payments', exact: true }) });
    await expandRow(cluster.getByRole('button', { name: 'RPO missed' }));
    const response = page.waitForResponse('**/clusters/payments/backups');
    await page.getByRole('button', { name: 'Back up now: payments', exact: true }).click();
    // Chromium does not always keep response bodies for Playwright, so the job id comes from a header.
    await committed(api(), path.basename((await response).headers()['location']!));
    // Trigger the page's next poll.
    await page.clock.fastForward(15_000);
    await cluster
      .getByText(/\d+ s ago/)
      .first()
      .waitFor();
    expect(await cluster.innerText()).not.toContain('RPO missed');
  });

  describe('with a cluster behind a slow connection', () => {
    const far = { params: { path: { cluster: 'far' } } };
    let etcd: string;
    let proxy: TcpProxy;
    beforeAll(async () => {
      const client = clientOf(api());
      const { endpoints } = await bodyOf(
        client.GET('/v1/clusters/{cluster}', { params: { path: { cluster: 'machine-learning' } } }),
      );
      etcd = endpoints[0]!;
      proxy = await TcpProxy.start(Number(new URL(etcd).port));
      const body = { store: 'main', endpoints: [`http://127.0.0.1:${proxy.port}`], onlyEndpoints: true };
      await bodyOf(client.PUT('/v1/clusters/{cluster}', { ...far, body }));
    });
    afterAll(() => proxy.close());

    it('show a backup’s progress over one event stream, which a hidden tab closes and later catches up on', async () => {
      const page = await fixture.open('adminKey');
      const streams = new Set<Request>();
      page.on('request', (request) => request.url().includes('/v1/events') && streams.add(request));
      page.on('requestfailed', (request) => streams.delete(request));
      await goTo(page, 'clusters/far');
      const backedUp = page.getByRole('row').filter({ hasText: 'Backed up' });
      const before = await backedUp.count();
      proxy.setLinkSpeed({ bytesPerSecond: 200_000 });
      await page.getByRole('button', { name: 'Back up now', exact: true }).click();
      const running = page.getByRole('group', { name: 'Backup in progress' });
      const first = await running.getByText(/\d [kM]B of /).innerText();
      await running.getByText(first).waitFor({ state: 'detached' });
      expect(await running.innerText()).toContain('Reading from etcd');
      expect(await findAccessibilityProblems(page)).toEqual([]);
      expect(streams.size).toBe(1);
      proxy.setLinkSpeed({ bytesPerSecond: undefined });
      await running.waitFor({ state: 'detached' });
      await backedUp.nth(before).waitFor();
      await page.getByText('Healthy', { exact: true }).waitFor();

      const passed = page.getByRole('row').filter({ hasText: 'Drill passed' });
      await Promise.all([page.waitForEvent('requestfailed'), setVisibility(page, 'hidden')]);
      expect(streams.size).toBe(0);
      await bodyOf(clientOf(api()).POST('/v1/clusters/{cluster}/drill', far));
      await setVisibility(page, 'visible');
      await passed.first().waitFor();
      expect(streams.size).toBe(1);
    });

    it('report an etcd alarm, although the backup is verified', async () => {
      const setAlarm = async (action: string): Promise<void> => {
        const body = JSON.stringify({ action, alarm: 'NOSPACE' });
        expect((await fetch(`${etcd}/v3/maintenance/alarm`, { method: 'POST', body })).status).toBe(200);
      };
      await setAlarm('ACTIVATE');
      await backupThroughApi(api(), 'far').finally(() => setAlarm('DEACTIVATE'));
      const page = await fixture.open('viewerKey');
      await expandRow(page.getByRole('button', { name: 'etcd alarm: NOSPACE' }));
      await page.getByText('etcd had raised NOSPACE when').waitFor();
      await goTo(page, 'snapshots?cluster=far');
      await page.getByText('alarm NOSPACE').first().waitFor();
    });
  });

  it('show why a drill failed, with its stages, and its output only to a user who may reveal Secrets', async () => {
    const page = await fixture.open('adminKey');
    await expandRow(page.getByRole('button', { name: 'Drill failed' }));
    await page.getByRole('link', { name: 'View drill' }).click();
    const report = page.getByRole('region', { name: 'Drill report' });
    expect(await report.getByLabel('Output').innerText()).toBe('no ledger in the namespace payments');
    await report.getByText('Start etcd').waitFor();
    const viewer = await fixture.open('viewerKey');
    await goTo(viewer, 'clusters/payments-staging/drills');
    await viewer.getByText('output is hidden').waitFor();
    expect(await viewer.content()).not.toContain('no ledger');

    await goTo(page, 'clusters/tools/drills');
    await page.getByRole('button', { name: 'Run drill' }).click();
    await page.getByRole('heading', { name: 'Recent drills' }).waitFor();
  });

  it('search the recently deleted objects, show the last state of one, and restore it', async () => {
    const page = await fixture.open('readerKey');
    await goTo(page, 'clusters/shop-us/deleted?since=7d ago');
    await page.getByRole('searchbox', { name: 'Search' }).fill('vouchers deployments');
    await page.getByRole('button', { name: 'Restore all 1…' }).waitFor();
    await page.getByRole('button', { name: 'vouchers', exact: true }).click();
    await page
      .getByRole('region', { name: 'Object' })
      .getByText('image: registry.example.net/vouchers')
      .waitFor();
    await page.getByRole('checkbox', { name: 'Select deployments.apps vouchers' }).check();
    await page.getByRole('button', { name: 'Restore selected' }).click();
    await page.getByRole('button', { name: 'Download 1 object' }).waitFor();
  });

  it('find what was deleted between two snapshots, and restore it as a manifest', async () => {
    const page = await fixture.open('readerKey');
    await page.getByRole('link', { name: 'shop-eu' }).click();
    const snapshots = page.getByRole('checkbox', { name: 'Compare the snapshot of' });
    await snapshots.first().check();
    await snapshots.last().check();
    await page.getByRole('link', { name: 'Compare selected' }).click();
    await page.getByRole('searchbox', { name: 'Search changes' }).fill('checkout');
    await page.getByRole('button', { name: 'deployments.apps in checkout' }).click();
    await page.getByRole('checkbox', { name: 'Select checkout' }).check();
    await page.getByRole('button', { name: 'Restore earlier state' }).click();
    const downloading = page.waitForEvent('download');
    await page.getByRole('button', { name: /^Download/ }).click();
    const manifest = parse(readFileSync(await (await downloading).path(), 'utf8')) as unknown;
    expect(manifest).toMatchObject({
      kind: 'Deployment',
      metadata: { name: 'checkout', namespace: 'checkout' },
      spec: { replicas: 3 },
    });
  });

  it('show the commands that restore a cluster whose etcd is down', async () => {
    const page = await fixture.open('adminKey');
    await page.getByRole('link', { name: 'search', exact: true }).click();
    await page.getByRole('link', { name: 'Restore cluster…' }).click();
    await page.getByRole('heading', { name: 'Restore search' }).waitFor();
    await page
      .getByText(/^etcd-kloset (recover|restore) /)
      .first()
      .waitFor();
    expect(await page.getByRole('main').innerText()).toContain(
      `--store ${path.join(fixture.demo.state, 'store')}`,
    );
  });

  it('stay in the store of the opened copy, and let the user choose the store for the restore commands', async () => {
    const page = await fixture.open('adminKey');
    const earlier = page.waitForRequest(/\/v1\/snapshots\?.*until=/);
    await goTo(page, 'snapshots/latest/diff?cluster=shop-eu&store=second-site');
    expect((await earlier).url()).toContain('store=second-site');
    await page.getByRole('link', { name: 'Snapshot', exact: true }).click();
    const drill = page.waitForRequest(/\/drill/);
    await page.getByRole('button', { name: 'Run drill' }).click();
    expect((await drill).url()).toContain('store=second-site');
    await page.getByRole('link', { name: 'Restore cluster…' }).click();
    const commandsFor = (folder: string) =>
      page.getByText(`--store ${path.join(fixture.demo.state, folder)}`);
    await commandsFor('second-site').first().waitFor();
    const choose = async (name: string): Promise<void> => {
      await page.getByRole('combobox', { name: 'From store' }).selectOption(name);
    };
    await choose('archive');
    await page
      .getByRole('alert')
      .getByText(/archive/)
      .first()
      .waitFor();
    await choose('main');
    await commandsFor('store').first().waitFor();
  });

  it('open a failed backup from the history, retry it on a phone, and cancel the retry', async () => {
    const client = clientOf(api());
    const stopped = { params: { path: { cluster: 'stopped' } } };
    // The cluster has no schedule, because a retry would join the repetition of a failed scheduled backup.
    const { endpoints } = await bodyOf(
      client.GET('/v1/clusters/{cluster}', { params: { path: { cluster: 'search' } } }),
    );
    await bodyOf(client.PUT('/v1/clusters/{cluster}', { ...stopped, body: { store: 'main', endpoints } }));
    try {
      const page = await fixture.open('adminKey', PHONE);
      await goTo(page, 'clusters/stopped');
      await page.getByRole('button', { name: 'Back up now', exact: true }).click();
      await page.getByRole('row').filter({ hasText: 'Backup failed' }).getByRole('link').first().click();
      await page.getByRole('heading', { name: 'Backup of stopped' }).waitFor();
      await page.getByText('refuses connections').waitFor();
      expect(await findAccessibilityProblems(page)).toEqual([]);
      await page.getByRole('button', { name: 'Retry' }).click();
      await page.getByRole('link', { name: 'Retry of an earlier job' }).waitFor();
      await page
        .getByRole('group', { name: 'Backup in progress' })
        .getByRole('button', { name: 'Cancel' })
        .click();
      await page.getByText('cancelled', { exact: true }).first().waitFor();
    } finally {
      await bodyOf(client.DELETE('/v1/clusters/{cluster}', stopped));
    }
  });
}

/** A headless browser treats all its tabs as visible, so the change is simulated. */
async function setVisibility(page: Page, value: 'hidden' | 'visible'): Promise<void> {
  await page.evaluate(`
    Object.defineProperty(document, 'visibilityState', { value: '${value}', configurable: true });
    document.dispatchEvent(new Event('visibilitychange', { bubbles: true }));
  `);
}
