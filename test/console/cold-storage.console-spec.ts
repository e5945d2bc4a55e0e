import { describeWith, EtcdCluster, MotoServer, requireMoto } from '@etcd-kloset/testing';
import { type Browser } from 'playwright-core';
import { backupThroughApi } from '../e2e/support/services/api-calls.ts';
import { TestSystem } from '../e2e/support/services/test-system.ts';
import { findAccessibilityProblems, goTo, openBrowser, openConsole, signIn } from './support/browser.ts';
import { requirePrograms } from './support/services.ts';
import { waitUntil } from './support/wait-until.ts';

const tools = Promise.all([requirePrograms(), requireMoto()]);

await describeWith(tools, 'a snapshot in cold storage', ([programs, motoProgram]) => {
  let etcd: EtcdCluster;
  let moto: MotoServer;
  let system: TestSystem;
  let browser: Browser;
  let snapshot: string;

  beforeAll(async () => {
    [etcd, moto] = await Promise.all([EtcdCluster.start(), MotoServer.start(motoProgram)]);
    await etcd.etcdctl(['put', '/greeting', 'hello']);
    await moto.makeBucket('cold');
    system = await TestSystem.start({
      redisServer: programs.redis,
      stores: ['main'],
      places: { main: { url: `${moto.url('cold', 'etcd')}&chunk-class=GLACIER` } },
      env: moto.credentials,
      roles: ['admin', 'reader'],
      configuration: { clusters: { prod: { store: 'main', endpoints: [...etcd.endpoints] } } },
    });
    await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer'], moto.credentials);
    ({ snapshot } = await backupThroughApi(system, 'prod'));
    browser = await openBrowser(programs.chromium);
  });
  afterAll(async () => {
    await browser.close();
    await system.stop();
    await Promise.all([etcd.stop(), moto.stop()]);
  });

  it('says where it is retrieved, and can be browsed after that', async () => {
    const { page, errors } = await openConsole(browser, system.apiUrl);
    await page.clock.install();
    await signIn(page, system.apiKey);
    await goTo(page, `snapshots/${snapshot}/keys?cluster=prod&key=/greeting`);
    await page.getByText('An operator can retrieve it on the page of the snapshot.').first().waitFor();
    await page.getByRole('link', { name: 'Snapshot', exact: true }).click();
    const retrieve = page.getByRole('button', { name: 'Retrieve for 7 days' });
    await retrieve.waitFor();
    expect(await findAccessibilityProblems(page)).toEqual([]);
    expect(await page.getByRole('link', { name: 'Download for etcdutl' }).count()).toBe(0);
    await retrieve.click();
    await retrieve.waitFor({ state: 'detached' });
    const download = page.getByRole('link', { name: 'Download for etcdutl' });
    await waitUntil(async () => {
      // Trigger the page's next poll.
      await page.clock.fastForward(60_000);
      return (await download.count()) > 0;
    });
    await page.getByRole('link', { name: 'Browse' }).click();
    await page.getByRole('tree').getByText('greeting').waitFor();
    expect(errors).toEqual([]);
  });
});
