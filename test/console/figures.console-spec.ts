import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { bodyOf } from '@etcd-kloset/client';
import { describeWith, EtcdCluster, reserveFreePorts } from '@etcd-kloset/testing';
import { setTimeout as sleep } from 'node:timers/promises';
import { runJson } from '../e2e/support/command.ts';
import { backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { findAccessibilityProblems, goTo } from './support/browser.ts';
import { useEmptyInstall } from './support/describe-console.ts';
import { requirePrograms } from './support/services.ts';
import { waitUntil } from './support/wait-until.ts';

await describeWith(requirePrograms(), 'the figures of a cluster without continuous backup', (programs) => {
  const install = useEmptyInstall(programs, () => Promise.resolve({ api: { storeScan: '10s' } }));
  const api = () => ({ apiUrl: install.services.address, apiKey: install.services.adminKey });
  const params = { path: { cluster: 'prod' } };
  const patch = (body: object) => bodyOf(clientOf(api()).PATCH('/v1/clusters/{cluster}', { params, body }));
  let etcd: EtcdCluster;
  let full: string;
  let beforeSnapshots: Date;
  let incremental: string;

  beforeAll(async () => {
    etcd = await EtcdCluster.start();
    const client = await etcd.createClient();
    for (const key of ['/a', '/b']) await client.put(key, randomBytes(1_000_000));
    await client.put('/c', 'small');
    const body = {
      store: 'local',
      endpoints: [...etcd.endpoints],
      fullEverySeconds: 86_400,
      objectiveSeconds: 3600,
    };
    await bodyOf(clientOf(api()).PUT('/v1/clusters/{cluster}', { params, body }));
    beforeSnapshots = new Date(Date.now() - 30_000);
    ({ snapshot: full } = await backupThroughApi(api(), 'prod'));
    await client.put('/d', 'small');
    // The state is certain for five seconds after a snapshot.
    await sleep(8000);
    ({ snapshot: incremental } = await backupThroughApi(api(), 'prod'));
  });
  afterAll(() => etcd.stop());

  it('give the size of the database for an incremental snapshot, also on the command line', async () => {
    const { state } = install.services;
    const listed = await runJson<{ bytes: { database: number; stream: number } }[]>([
      'snapshots',
      '--store',
      `${state}/store`,
      '--key-file',
      `${state}/identity.txt`,
    ]);
    expect(listed[1]!.bytes.stream).toBeLessThan(100_000);
    expect(listed[1]!.bytes.database).toBeGreaterThan(2_000_000);

    const page = await install.open();
    await goTo(page, 'clusters/prod');
    await page.getByText(/^Database size \d\.\d MB \(\+/).waitFor();
    const rows = await page.getByRole('row').filter({ hasText: 'Backed up' }).all();
    expect(rows).toHaveLength(2);
    for (const row of rows) expect(await row.getByRole('cell').nth(3).innerText()).toMatch(/^\d\.\d MB$/);
    await goTo(page, `snapshots/${incremental}?cluster=prod`);
    await page.getByText(/The database is \d\.\d MB/).waitFor();
    await page.getByRole('link', { name: 'View job' }).click();
    await page.getByRole('heading', { name: 'Backup of prod' }).waitFor();
  });

  it('say when the size of the store was measured', async () => {
    const page = await install.open();
    for (const view of ['stores', 'stores/local']) {
      await goTo(page, view);
      await page.getByText(/^measured (just now|.* ago)$/).waitFor();
    }
  });

  it('cover no time between two snapshots, where a click on the timeline selects the earlier one', async () => {
    const page = await install.open();
    // A short period spreads the two snapshots over the chart.
    await page.route('**/timeline?*', (route) =>
      route.continue({
        url: route
          .request()
          .url()
          .replace(/since=.*/, `since=${beforeSnapshots.toISOString()}`),
      }),
    );
    await goTo(page, 'clusters/prod');
    const chart = page.getByRole('slider');
    await chart.locator('circle').nth(1).waitFor();
    const widths = await Promise.all(
      (await chart.locator('.covered').all()).map((each) => each.getAttribute('width')),
    );
    expect(widths).toEqual(['1', '1']);
    const [right, left] = await Promise.all(
      (await chart.locator('circle').all()).map(async (each) => Number(await each.getAttribute('cx'))),
    );
    await chart.click({ position: { x: left! + 0.75 * (right! - left!), y: 24 } });
    const picker = page.getByRole('combobox', { name: 'Restore point' });
    await page.getByRole('status').getByText('revision 4', { exact: true }).waitFor();
    expect(await picker.inputValue()).toBe(full);
    await chart.press('ArrowRight');
    await page.getByRole('status').getByText('revision 5', { exact: true }).waitFor();
  });

  it('explain a typed time between two snapshots without flags', async () => {
    const page = await install.open();
    const { time } = await bodyOf(
      clientOf(api()).GET('/v1/snapshots/{snapshot}', { params: { path: { snapshot: incremental } } }),
    );
    await goTo(page, `clusters/prod?point=latest&time=${new Date(Date.parse(time) - 1000).toISOString()}`);
    await page.getByRole('button', { name: 'Use revision 4' }).waitFor();
    expect(await page.getByRole('alert').innerText()).not.toMatch(/--revision|name it instead/);
  });

  it('name an endpoint that fails the connection test', async () => {
    const closed = `http://127.0.0.1:${(await reserveFreePorts(1))[0]!}`;
    const page = await install.open();
    await goTo(page, 'clusters/prod/settings');
    const form = page.getByRole('region', { name: 'Connection', exact: true });
    await form.getByRole('textbox', { name: 'Endpoints' }).fill(`${etcd.endpoints[0]!}\n${closed}`);
    await form.getByRole('button', { name: 'Test connection' }).click();
    await form.getByText('Connected with a warning').waitFor();
    await form.getByText(`The endpoint ${closed} failed`).waitFor();
  });

  it('show suspended time apart in the audit report, and name the changes in words', async () => {
    const readRpo = async () => (await bodyOf(clientOf(api()).GET('/v1/audit'))).items[0]!.rpo;
    // A prune records the policy sooner than the next round would.
    const prune = () =>
      bodyOf(
        clientOf(api()).POST('/v1/stores/{store}/maintenance/{task}', {
          params: { path: { store: 'local', task: 'prune' } },
        }),
      );
    await prune();
    await waitUntil(async () => (await readRpo()).metSeconds > 0);
    await patch({ suspended: true });
    await prune();
    await waitUntil(async () => (await readRpo()).suspendedSeconds > 0);
    await patch({ suspended: null, labels: { team: 'qa' } });
    const page = await install.open();
    await goTo(page, 'audit');
    await page
      .getByRole('table', { name: 'Fleet' })
      .getByRole('cell', { name: /^100% suspended for / })
      .waitFor();
    await page.getByText('resumed the cluster, and changed the labels from none to "team=qa"').waitFor();
    expect(await page.getByRole('main').innerText()).not.toMatch(/[{}]/);
    expect(await findAccessibilityProblems(page)).toEqual([]);
  });

  it('download the audit report with the filter by user', async () => {
    const page = await install.open();
    await goTo(page, 'audit');
    const downloadCsv = async (): Promise<string> => {
      const download = page.waitForEvent('download');
      await page.getByRole('link', { name: 'Download CSV' }).click();
      return readFile(await (await download).path(), 'utf8');
    };
    expect(await downloadCsv()).toContain('suspended the cluster');
    await page.getByRole('textbox', { name: 'Access by' }).fill('services');
    const filtered = await downloadCsv();
    expect(filtered).toContain(',services,');
    expect(filtered).not.toContain('suspended the cluster');
  });
});
