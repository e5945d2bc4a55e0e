import { bodyOf } from '@etcd-kloset/client';
import { describeWith, EtcdCluster } from '@etcd-kloset/testing';
import { type Browser, type Page } from 'playwright-core';
import { backupThroughApi, callApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { TestSystem } from '../e2e/support/services/test-system.ts';
import {
  findAccessibilityProblems,
  goTo,
  listHighlightedButtons,
  openBrowser,
  openConsole,
  PHONE,
  signIn,
  type Visitor,
} from './support/browser.ts';
import { requirePrograms } from './support/services.ts';

const CLUSTERS = Array.from({ length: 12 }, (_, index) => `shop-${index + 1}`);
const SETTINGS = '/registry/configmaps/shop/settings';

/* Each test continues the one before. */
await describeWith(requirePrograms(), 'the pipeline in the console', (programs) => {
  let etcd: EtcdCluster;
  let system: TestSystem;
  let browser: Browser;
  let visitor: Visitor;
  let page: Page;

  beforeAll(async () => {
    etcd = await EtcdCluster.start();
    const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings', namespace: 'shop' } };
    await etcd.etcdctl(['put', SETTINGS, JSON.stringify(object)]);
    const cluster = { store: 'main', endpoints: [...etcd.endpoints] };
    system = await TestSystem.start({
      redisServer: programs.redis,
      stores: ['main'],
      roles: ['admin', 'reader'],
      configuration: {
        clusters: {
          ...Object.fromEntries(CLUSTERS.map((name) => [name, cluster])),
          broken: { ...cluster, attach: ['missing.pem'] },
        },
      },
    });
    await system.run('api');
    browser = await openBrowser(programs.chromium);
    visitor = await openConsole(browser, system.apiUrl);
    ({ page } = visitor);
    await signIn(page, system.apiKey);
  });
  afterEach(() => expect(visitor.errors).toEqual([]));
  afterAll(async () => {
    await browser.close();
    await Promise.all([system.stop(), etcd.stop()]);
  });

  const section = (name: string) => page.getByRole('region', { name, exact: true });
  const request = (cluster: string, body?: object) =>
    callApi(system, 'POST', `/v1/clusters/${cluster}/backups`, { body });

  it('says in the overview and for each job that the snapshot worker is missing', async () => {
    for (const cluster of ['broken', ...CLUSTERS]) await request(cluster, { labels: { run: '1' } });
    await request('shop-12', { labels: { run: '2' } });
    await page.getByText('14 backups are waiting for a snapshot worker').waitFor();
    await page.getByRole('link', { name: 'View jobs' }).click();
    await section('Waiting').getByRole('button', { name: 'Show 4 more' }).click();
    expect(await section('Waiting').getByText('No snapshot worker is running').count()).toBe(14);
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await section('Waiting').getByRole('row').nth(1).getByRole('link').last().click();
    await page
      .getByRole('group', { name: 'Backup in progress' })
      .getByText('No snapshot worker is running')
      .waitFor();
  });

  it('shows the next missing worker, the reason of each wait, and the failed backup', async () => {
    await system.runAll(['snapshot-worker', 'chunk-worker']);
    await goTo(page, 'jobs');
    await page.getByText('12 backups are waiting for a storage writer').waitFor();
    await section('Waiting')
      .getByRole('row', { name: /shop-12.*earlier backup of the cluster/ })
      .waitFor();
    await section('Recently failed')
      .getByRole('row', { name: /broken.*backup\.bad-attachment/ })
      .waitFor();
    expect(
      (await section('Workers').getByRole('definition').allInnerTexts())
        .slice(0, 3)
        .map((text) => text.trim()),
    ).toEqual(['1 running', '1 running', 'none']);
    const desktop = page.viewportSize()!;
    await page.setViewportSize(PHONE.viewport);
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await page.setViewportSize(desktop);
  });

  it('is empty once all workers run', async () => {
    await system.run('storage-writer');
    await page.getByText('No backup is waiting.').waitFor();
    await page.getByText('No backup is running.').waitFor();
    await page.getByText('waiting for a storage writer').waitFor({ state: 'detached' });
  });

  it('highlights no restore on the pages of a healthy cluster', async () => {
    const { snapshot } = await backupThroughApi(system, 'shop-1');
    await etcd.etcdctl(['put', `${SETTINGS}-2`, '{}']);
    await etcd.etcdctl(['del', SETTINGS]);
    await backupThroughApi(system, 'shop-1');
    const problems = await bodyOf(
      clientOf(system).GET('/v1/problems', { params: { query: { cluster: 'shop-1' } } }),
    );
    expect(problems.items.filter(({ code }) => code.startsWith('etcd.'))).toEqual([]);
    for (const [view, button] of [
      ['clusters/shop-1', 'Restore cluster…'],
      ['clusters/shop-1/deleted', 'Restore all 1…'],
      [`snapshots/${snapshot}?cluster=shop-1`, 'Restore cluster…'],
      [`snapshots/${snapshot}/keys?cluster=shop-1&key=${SETTINGS}`, 'Restore this version'],
    ] as const) {
      await goTo(page, view);
      await page.getByText(button).first().waitFor();
      expect([view, await listHighlightedButtons(page)]).toEqual([view, []]);
    }
  });
});
