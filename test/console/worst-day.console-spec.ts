import { readFileSync } from 'node:fs';
import path from 'node:path';
import { bodyOf } from '@etcd-kloset/client';
import { TcpProxy } from '@etcd-kloset/testing';
import { type Page, type Request } from 'playwright-core';
import { parse } from 'yaml';
import { backupThroughApi, clientOf, committed } from '../e2e/support/services/api-calls.ts';
import { barriersOn, goTo, PHONE, signIn } from './support/browser.ts';
import { describeConsole } from './support/describe-console.ts';

await describeConsole('a person with the console', (stage) => {
  const api = () => ({ apiUrl: stage.demo.address, apiKey: stage.demo.adminKey });

  it('sees on a phone that a cluster is overdue, and backs it up', async () => {
    const page = await stage.open(undefined, PHONE);
    await page.clock.install();
    await signIn(page, stage.demo.adminKey);
    const cluster = page
      .getByRole('row')
      .filter({ has: page.getByRole('link', { name: 'payments', exact: true }) });
    await page.getByText('Overdue.').waitFor();
    const asked = page.waitForResponse('**/clusters/payments/backups');
    await page.getByRole('button', { name: 'Back up now: payments', exact: true }).click();
    // Chromium does not always keep the body for whoever drives it.
    await committed(api(), path.basename((await asked).headers()['location']!));
    // The page asks again by itself.
    await page.clock.fastForward(15_000);
    await page.getByText('Overdue.').waitFor({ state: 'detached' });
    expect(await cluster.innerText()).toMatch(/\d+ s ago/);
  });

  describe('and a cluster whose line is slow', () => {
    const inPath = { params: { path: { cluster: 'far' } } };
    let etcd: string;
    let line: TcpProxy;
    beforeAll(async () => {
      const client = clientOf(api());
      const { endpoints } = await bodyOf(
        client.GET('/v1/clusters/{cluster}', { params: { path: { cluster: 'shop-us' } } }),
      );
      etcd = endpoints[0]!;
      line = await TcpProxy.start(Number(new URL(etcd).port));
      const body = { store: 'main', endpoints: [`http://127.0.0.1:${line.port}`], onlyEndpoints: true };
      await bodyOf(client.PUT('/v1/clusters/{cluster}', { ...inPath, body }));
    });
    afterAll(() => line.close());

    it('watches its backup to the end over one stream of events, which a hidden tab gives up, and has it tried out', async () => {
      const page = await stage.open('adminKey');
      const streams = new Set<Request>();
      page.on('request', (request) => request.url().includes('/v1/events') && streams.add(request));
      page.on('requestfailed', (request) => streams.delete(request));
      await goTo(page, 'clusters/far');
      const backedUp = page.getByRole('row').filter({ hasText: 'Backed up' });
      const before = await backedUp.count();
      line.slow({ bytesPerSecond: 50_000 });
      await page.getByRole('button', { name: 'Back up now' }).click();
      const running = page.getByRole('group', { name: 'The backup that is under way' });
      const first = await running.getByText(/\d [kM]B of /).innerText();
      await running.getByText(first).waitFor({ state: 'detached' });
      expect(await running.innerText()).toContain('Reads etcd');
      expect(await barriersOn(page)).toEqual([]);
      expect(streams.size).toBe(1);
      line.slow({ bytesPerSecond: undefined });
      await running.waitFor({ state: 'detached' });
      await backedUp.nth(before).waitFor();
      await page.getByText('It can come back').waitFor();

      const passed = page.getByRole('row').filter({ hasText: 'Drill passed' });
      await Promise.all([page.waitForEvent('requestfailed'), setVisibility(page, 'hidden')]);
      expect(streams.size).toBe(0);
      await page.getByRole('button', { name: 'Drill' }).click();
      await page.getByText('tried out').waitFor();
      await setVisibility(page, 'visible');
      await passed.first().waitFor();
      expect(streams.size).toBe(1);
    });

    it('is told of an alarm of its etcd, though the backup is proven', async () => {
      const setAlarm = async (action: string): Promise<void> => {
        const body = JSON.stringify({ action, alarm: 'NOSPACE' });
        expect((await fetch(`${etcd}/v3/maintenance/alarm`, { method: 'POST', body })).status).toBe(200);
      };
      await setAlarm('ACTIVATE');
      await backupThroughApi(api(), 'far').finally(() => setAlarm('DEACTIVATE'));
      const page = await stage.open('viewerKey');
      await page.getByText('etcd had raised NOSPACE').waitFor();
      await goTo(page, 'snapshots?cluster=far');
      await page.getByText('alarm NOSPACE').first().waitFor();
    });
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

  it('stays with the copy that is looked at, and chooses the store for the commands', async () => {
    const page = await stage.open('adminKey');
    const earlier = page.waitForRequest(/\/v1\/snapshots\?.*until=/);
    await goTo(page, 'snapshots/latest/diff?cluster=shop-eu&store=second-site');
    expect((await earlier).url()).toContain('store=second-site');
    await page.getByRole('link', { name: 'Snapshot', exact: true }).click();
    const drill = page.waitForRequest(/\/drill/);
    await page.getByRole('button', { name: 'Drill' }).click();
    expect((await drill).url()).toContain('store=second-site');
    await page.getByRole('link', { name: 'Bring the cluster back' }).click();
    const commandsFor = (folder: string) => page.getByText(`--store ${path.join(stage.demo.state, folder)}`);
    await commandsFor('second-site').first().waitFor();
    const choose = async (name: string): Promise<void> => {
      await page.getByRole('combobox', { name: 'From the store' }).click();
      await page.getByRole('option', { name }).click();
    };
    await choose('archive');
    await page.getByText(/There is no snapshot .* in archive/).waitFor();
    await choose('main');
    await commandsFor('store').first().waitFor();
  });

  it('tries a backup again that failed, on a phone, and cancels it when that is of no use', async () => {
    const page = await stage.open('adminKey', PHONE);
    await page.getByRole('link', { name: 'search', exact: true }).click();
    await page.getByRole('link', { name: 'Bring back' }).first().waitFor();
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

/** A browser without a screen shows all its tabs. */
async function setVisibility(page: Page, value: 'hidden' | 'visible'): Promise<void> {
  await page.evaluate(`
    Object.defineProperty(document, 'visibilityState', { value: '${value}', configurable: true });
    document.dispatchEvent(new Event('visibilitychange', { bubbles: true }));
  `);
}
