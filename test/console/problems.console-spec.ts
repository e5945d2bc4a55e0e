import { bodyOf } from '@etcd-kloset/client';
import { describeWith, EtcdCluster, RedisServer } from '@etcd-kloset/testing';
import { type Page } from 'playwright-core';
import { backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { findAccessibilityProblems, goTo, PHONE } from './support/browser.ts';
import { useEmptyInstall } from './support/describe-console.ts';
import { requirePrograms } from './support/services.ts';

/** The window of a browser on a screen of 1440 × 900. */
const LAPTOP = { width: 1440, height: 810 };

await describeWith(requirePrograms(), 'open problems in the console', (programs) => {
  let etcd: EtcdCluster;
  let redis: RedisServer;
  const install = useEmptyInstall(programs, async () => {
    [etcd, redis] = await Promise.all([EtcdCluster.start(), RedisServer.start(programs.redis)]);
    return { redis: { url: redis.url }, api: { storeScan: '10s' } };
  });
  const api = () => ({ apiUrl: install.services.address, apiKey: install.services.adminKey });
  const register = (cluster: string, settings: object = {}) =>
    bodyOf(
      clientOf(api()).PUT('/v1/clusters/{cluster}', {
        params: { path: { cluster } },
        body: {
          store: 'local',
          endpoints: [...etcd.endpoints],
          schedule: { cron: '0 0 1 1 *' },
          ...settings,
        },
      }),
    );
  const rowOf = (page: Page, name: string) =>
    page.getByRole('row').filter({ has: page.getByRole('link', { name, exact: true }) });

  beforeAll(async () => {
    await etcd.etcdctl(['put', '/greeting', 'hello']);
    for (let number = 1; number <= 20; number++) {
      const name = `shop-${number}`;
      await register(name, { labels: { team: 'shop' }, objectiveSeconds: number <= 5 ? 86_400 : undefined });
      if (number < 20) await backupThroughApi(api(), name);
    }
  });
  afterAll(() => Promise.all([etcd.stop(), redis.stop()]));

  it('fits 20 clusters on a laptop screen, and shows a cause that five of them share once', async () => {
    const page = await install.open();
    await page.setViewportSize(LAPTOP);
    const shared = page.getByRole('region', { name: 'Shared problems' });
    await shared.getByText('5 clusters').waitFor();
    expect(await shared.locator('summary').allInnerTexts()).toEqual([
      expect.stringContaining('Schedule cannot meet the RPO'),
    ]);
    expect(await page.getByRole('row').count()).toBe(21);
    const last = (await page.getByRole('row').last().boundingBox())!;
    expect(last.y + last.height).toBeLessThanOrEqual(LAPTOP.height);
    await rowOf(page, 'shop-20').getByRole('button', { name: 'Starting' }).click();
    await page.getByText('The cluster was just added').waitFor();
    await rowOf(page, 'shop-1').getByRole('button', { name: 'Schedule cannot meet the RPO' }).click();
    await page.getByText('Back up more often, or raise the RPO.').waitFor();
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await page.setViewportSize(PHONE.viewport);
    expect(await findAccessibilityProblems(page)).toEqual([]);
  });

  it('lets an operator confirm that a rebuilt cluster is a new one', async () => {
    const rebuilt = await EtcdCluster.start();
    try {
      await rebuilt.etcdctl(['put', '/other', 'data']);
      await register('shop-19', { endpoints: rebuilt.endpoints });
      await expect(backupThroughApi(api(), 'shop-19')).rejects.toThrow('backup.after-data-loss');
      const page = await install.open();
      await goTo(page, 'clusters/shop-19');
      await page.getByText('Unhealthy', { exact: true }).waitFor();
      await page.getByRole('button', { name: 'It is a new cluster…' }).click();
      await page.getByRole('button', { name: 'Confirm and back up' }).click();
      await page.getByText('Healthy', { exact: true }).waitFor();
    } finally {
      await rebuilt.stop();
    }
  });

  it('names Redis while it is down, and promises no next backup', async () => {
    await register('shop-6', { followSeconds: 60 });
    const page = await install.open();
    await page.setViewportSize(LAPTOP);
    await redis.kill();
    await page
      .getByRole('region', { name: 'Shared problems' })
      .getByText('Redis is unavailable', { exact: true })
      .first()
      .waitFor();
    await rowOf(page, 'shop-6').getByText('Redis is unavailable', { exact: true }).waitFor();
    expect(await rowOf(page, 'shop-6').innerText()).toContain('waits for Redis');
    await goTo(page, 'clusters/shop-6');
    await page.getByText('Redis is unavailable', { exact: true }).waitFor();
    expect(await page.getByRole('main').innerText()).not.toContain('follower');
    await redis.restart();
    await page.getByText('Healthy', { exact: true }).waitFor();
  });
});
