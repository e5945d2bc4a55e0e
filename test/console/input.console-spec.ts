import { bodyOf } from '@etcd-kloset/client';
import { describeWith, EtcdCluster, reserveFreePorts } from '@etcd-kloset/testing';
import { type Page } from 'playwright-core';
import { backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { findAccessibilityProblems, goTo } from './support/browser.ts';
import { useEmptyInstall } from './support/describe-console.ts';
import { requirePrograms } from './support/services.ts';

await describeWith(requirePrograms(), 'the forms of the console', (programs) => {
  const install = useEmptyInstall(programs);
  const api = () => ({ apiUrl: install.services.address, apiKey: install.services.adminKey });
  const params = { path: { cluster: 'prod' } };
  const readCluster = () => bodyOf(clientOf(api()).GET('/v1/clusters/{cluster}', { params }));
  const patch = (body: object) => bodyOf(clientOf(api()).PATCH('/v1/clusters/{cluster}', { params, body }));
  const field = (page: Page, name: string) => page.getByRole('textbox', { name, exact: true });
  const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
  const RPO = 'Recovery point objective (RPO)';
  let etcd: EtcdCluster;
  let snapshot: string;

  async function open(view: string): Promise<Page> {
    const page = await install.open();
    await goTo(page, view);
    return page;
  }

  beforeAll(async () => {
    etcd = await EtcdCluster.start();
    const body = { store: 'local', endpoints: [...etcd.endpoints], schedule: { cron: '0 0 1 1 *' } };
    await bodyOf(clientOf(api()).PUT('/v1/clusters/{cluster}', { params, body }));
    for (const key of ['/first', '/second']) {
      await etcd.etcdctl(['put', key, 'value']);
      ({ snapshot } = await backupThroughApi(api(), 'prod'));
    }
  });
  afterAll(() => etcd.stop());

  it('save edits after a pause and a suspension on the same page, which the history names', async () => {
    const page = await open('clusters/prod/settings');
    await field(page, 'Labels').fill('team=qa');
    await click(page, 'Pause schedule');
    await page.getByText('Scheduled backups are paused.').waitFor();
    await click(page, 'Suspend cluster');
    await page.getByText('The cluster is suspended.').waitFor();
    await click(page, 'Save changes');
    await page.getByText('No backups are taken').waitFor();
    expect(await readCluster()).toMatchObject({
      labels: { team: 'qa' },
      suspended: true,
      schedule: { paused: true },
    });
    await click(page, 'Resume cluster');
    await page.getByText('No backups are taken').waitFor({ state: 'detached' });
    await click(page, 'Resume schedule');
    for (const title of [
      'Scheduled backups paused',
      'Cluster suspended',
      'Cluster resumed',
      'Scheduled backups resumed',
    ])
      await page.getByRole('row').filter({ hasText: title }).waitFor();
  });

  it('keep the changes of another user, and ask before they overwrite one', async () => {
    const page = await open('clusters/prod/settings');
    await field(page, 'Labels').fill('team=shop');
    await patch({ labels: { team: 'billing' }, objectiveSeconds: 366 * 86_400 });
    await click(page, 'Save changes');
    await page.getByText('This was changed to “team=billing” meanwhile.').waitFor();
    expect((await readCluster()).labels).toEqual({ team: 'billing' });
    await click(page, 'Save changes');
    await page.getByText('The settings are saved.').waitFor();
    expect(await readCluster()).toMatchObject({ labels: { team: 'shop' }, objectiveSeconds: 366 * 86_400 });
  });

  it('refuse several labels on one line, and a repeated name', async () => {
    const page = await open('clusters/prod/settings');
    for (const [labels, message] of [
      ['team=qa, env=test', 'Enter one name=value pair per line.'],
      ['team=qa\nteam=billing', 'The label “team” is given twice.'],
    ] as const) {
      await field(page, 'Labels').fill(labels);
      await click(page, 'Save changes');
      await page.getByText(message).waitFor();
      expect(await field(page, 'Labels').inputValue()).toBe(labels);
    }
    expect((await readCluster()).labels).toEqual({ team: 'shop' });
  });

  it('say that the browser is offline, and keep the edits', async () => {
    const page = await open('clusters/prod/settings');
    await field(page, RPO).fill('365d');
    await page.context().setOffline(true);
    await click(page, 'Save changes');
    await page.getByText('The API is not responding.').first().waitFor();
    await page.context().setOffline(false);
    await click(page, 'Save changes');
    await page.getByText('(RPO 365 d)').waitFor();
  });

  it('take a date as it is typed, and refuse an impossible period at its field', async () => {
    const page = await open('audit');
    const firstDay = page.getByLabel('First day');
    await firstDay.pressSequentially('01012099', { delay: 500 });
    await page.getByText('The first day of the report is in the future').waitFor();
    expect([await firstDay.inputValue(), await firstDay.getAttribute('aria-invalid')]).toEqual([
      '2099-01-01',
      'true',
    ]);
    await goTo(page, 'snapshots');
    await page.getByLabel('To (UTC)').pressSequentially('01012001', { delay: 100 });
    await page.getByText('No matching snapshots').waitFor();
    expect(page.url()).toContain('to=2001-01-01');
  });

  it('refuse an impossible or future time at its field, and follow a link with the first click after typing', async () => {
    const page = await open('clusters/prod');
    await page.getByRole('combobox', { name: 'Restore point' }).selectOption('Point in time…');
    const time = page.getByRole('textbox', { name: 'Restore point: time' });
    const restore = page.getByRole('link', { name: 'Restore to this point…' });
    for (const [text, message] of [
      ['2026-02-30 10:00', 'Enter an existing time'],
      ['2099-01-01 10:00', 'This time is in the future.'],
    ] as const) {
      await time.fill(text);
      await time.press('Enter');
      await page.getByText(message).waitFor();
      expect(await restore.count()).toBe(0);
    }
    await page.reload();
    await goTo(page, 'clusters/prod');
    await page.getByRole('combobox', { name: 'Restore point' }).selectOption('Point in time…');
    const { items } = await bodyOf(clientOf(api()).GET('/v1/snapshots'));
    const oldest = items.at(-1)!;
    await time.fill(oldest.time);
    await restore.click({ delay: 50 });
    await page.getByRole('heading', { name: 'Restore prod' }).waitFor();
    // The link has the snapshot if the API resolves the time during the click.
    expect(decodeURIComponent(page.url())).toMatch(new RegExp(`time=${oldest.time}|recovery=${oldest.id}`));
  });

  it('keep a search after a reload and after Back', async () => {
    for (const [tab, name] of [
      ['keys', 'Search keys'],
      ['diff', 'Search changes'],
    ] as const) {
      const page = await open(`snapshots/${snapshot}/${tab}?cluster=prod`);
      await page.getByRole('searchbox', { name }).pressSequentially('second');
      await page.reload();
      await page.getByRole('link', { name: 'Stores' }).click();
      await page.goBack();
      expect(await page.getByRole('searchbox', { name }).inputValue()).toBe('second');
    }
  });

  it('link the job of a requested backup', async () => {
    const page = await open('clusters/prod');
    await click(page, 'Back up now');
    await page.getByRole('link', { name: 'Open its job' }).click();
    await page.getByText('succeeded', { exact: true }).waitFor();
  });

  it('offer no join command without a join key, and keep a new cluster when the method changes', async () => {
    const page = await open('add-cluster');
    await field(page, 'Name').fill('prod');
    await page.getByText('An active cluster has this name').waitFor();
    await page.getByRole('radio', { name: 'Join a kubeadm cluster' }).check();
    await page.getByRole('heading', { name: 'Create a join key first' }).waitFor();
    expect(await page.getByText('curl').count()).toBe(0);
    await page.getByRole('radio', { name: 'Enter endpoints and certificates' }).check();
    expect(await field(page, 'Name').inputValue()).toBe('prod');
  });

  it('lead to the backups of a retired cluster, offer no retry of its jobs, and warn of its name', async () => {
    await patch({ endpoints: [`http://127.0.0.1:${(await reserveFreePorts(1))[0]!}`] });
    await expect(backupThroughApi(api(), 'prod')).rejects.toThrow();
    const page = await open('jobs');
    await page.getByRole('region', { name: 'Recently failed' }).getByRole('link').last().click();
    await page.getByRole('button', { name: 'Retry' }).waitFor();
    await bodyOf(clientOf(api()).DELETE('/v1/clusters/{cluster}', { params }));
    await Promise.all([page.waitForResponse('**/v1/clusters?*'), page.reload()]);
    await page.getByRole('heading', { name: 'Backup of prod' }).waitFor();
    expect(await page.getByRole('button', { name: 'Retry' }).count()).toBe(0);

    await goTo(page, 'audit');
    await page.getByRole('table', { name: 'Fleet' }).getByRole('link', { name: 'prod' }).click();
    await page.getByText('Retired', { exact: true }).waitFor();
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await page.getByRole('link', { name: 'View audit report' }).click();
    await page.getByRole('table', { name: 'Fleet' }).waitFor();
    await page.goBack();
    await page.getByRole('link', { name: 'Restore cluster…' }).click();
    await page.getByText('Restores the state of').waitFor();

    await goTo(page, 'add-cluster');
    await field(page, 'Name').fill('prod');
    await page.getByText('A retired cluster has this name').waitFor();
  });
});
