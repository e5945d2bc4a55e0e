import { glob, rm } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { bodyOf } from '@etcd-kloset/client';
import { describeWith, EtcdCluster, RestoredEtcd } from '@etcd-kloset/testing';
import { type Page } from 'playwright-core';
import { backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { goTo } from './support/browser.ts';
import { useEmptyInstall } from './support/describe-console.ts';
import { requirePrograms } from './support/services.ts';
import { waitUntil } from './support/wait-until.ts';
import { createWorkstation } from './support/workstation.ts';

await describeWith(requirePrograms(), 'the commands on the restore page', (programs) => {
  const install = useEmptyInstall(programs);
  let etcd: EtcdCluster;
  let snapshot: string;
  /** A time between two writes, both of which came after the snapshot. */
  let between: string;

  beforeAll(async () => {
    etcd = await EtcdCluster.start();
    const client = await etcd.createClient();
    await client.put('/state', 'in the snapshot');
    const api = { apiUrl: install.services.address, apiKey: install.services.adminKey };
    const params = { path: { cluster: 'prod' } };
    await bodyOf(
      clientOf(api).PUT('/v1/clusters/{cluster}', {
        params,
        body: { store: 'local', endpoints: [...etcd.endpoints], followSeconds: 2 },
      }),
    );
    const storedRevision = async (): Promise<number> =>
      (await bodyOf(clientOf(api).GET('/v1/clusters/{cluster}', { params }))).status.followed?.revision ?? 0;
    await waitUntil(async () => (await storedRevision()) > 0);
    ({ snapshot } = await backupThroughApi(api, 'prod'));
    const middle = await client.put('/state', 'in between');
    // Once the write is stored, its recorded time is certainly before `between`.
    await waitUntil(async () => (await storedRevision()) >= middle);
    between = new Date().toISOString();
    await sleep(10);
    await client.delete('/state');
    const last = await client.put('/other', 'the newest write');
    await waitUntil(async () => (await storedRevision()) >= last);
  });
  afterAll(() => etcd.stop());

  /**
   * Runs the page's commands in a shell, and returns the keys of an etcd that is started on the result. The host is a
   * subfolder, and the data directory is moved from /var/lib into a temporary folder.
   */
  async function runCommands(page: Page, { usesButton = false } = {}): Promise<Record<string, string>> {
    await page.getByText('--data-dir').first().waitFor();
    const [getFile, copy, restore] = await page.getByRole('listitem').locator('pre').allInnerTexts();
    const PATH = `${path.dirname(programs.etcd.etcd)}:${process.env['PATH']}`;
    const workstation = await createWorkstation(etcd.folder, install.services, { PATH });
    if (usesButton) {
      const download = page.waitForEvent('download');
      await page.getByRole('link', { name: 'Download', exact: true }).click();
      await (await download).saveAs(path.join(workstation.folder, (await download).suggestedFilename()));
    } else await workstation.run(getFile!);
    await workstation.run(`ssh() { mkdir host; cd host; sh -c "$3"; }\n${copy!}`);
    const restored = await RestoredEtcd.restoreAndStart(programs.etcd, async ({ dataDir }) => {
      await workstation.run(`cd host\n${restore!.replace('/var/lib/etcd-restored', dataDir)}`);
    });
    try {
      const { kvs } = await restored.client.range('/', { rangeEnd: '0' });
      return Object.fromEntries(kvs.map(({ key, value }) => [key.toString(), value.toString()]));
    } finally {
      await restored.stop();
    }
  }

  async function openRestorePage(): Promise<Page> {
    const page = await install.open();
    await goTo(page, 'clusters/prod');
    await page.getByRole('link', { name: 'Restore cluster…' }).click();
    await page.getByRole('combobox', { name: 'Distribution' }).selectOption('Standalone etcd');
    await page.getByText('Download the snapshot').click();
    return page;
  }

  it('restore the newest stored write by default, and survive a reload', async () => {
    const page = await openRestorePage();
    await page.reload();
    expect(await page.getByRole('combobox', { name: 'Restore to' }).inputValue()).toBe('now');
    for (const usesButton of [true, false])
      expect(await runCommands(page, { usesButton })).toEqual({ '/other': 'the newest write' });
  });

  it('restore the state at a time after the newest snapshot', async () => {
    const page = await openRestorePage();
    await page.getByRole('combobox', { name: 'Restore to' }).selectOption('Point in time…');
    await page.getByRole('textbox', { name: 'Restore to: time' }).fill(between);
    await page.keyboard.press('Enter');
    await page.getByRole('status').getByText('revision 3').waitFor();
    expect(await runCommands(page)).toEqual({ '/state': 'in between' });
  });

  it('restore a selected snapshot without the later changes', async () => {
    const page = await openRestorePage();
    await page.getByRole('combobox', { name: 'Restore to' }).selectOption(snapshot);
    await page.getByRole('status').getByText('revision 2').waitFor();
    expect(await runCommands(page, { usesButton: true })).toEqual({ '/state': 'in the snapshot' });
  });

  it('are copied as one script that names the restore point', async () => {
    const page = await openRestorePage();
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    await page.getByText('Recover over SSH').click();
    await page.getByRole('button', { name: 'Copy all' }).click();
    expect(await page.evaluate<string>('navigator.clipboard.readText()')).toMatch(
      /^# Restore "prod" to revision 5 .*\n\n# 1\. .* On your workstation\netcd-kloset recover \S+ --ssh /,
    );
  });

  it('are preceded by a comparison that never runs backwards', async () => {
    const page = await install.open();
    await goTo(page, `snapshots/${snapshot}/diff?cluster=prod&beforeTime=${between}`);
    await page.getByText('“To” is before “From”').waitFor();
    expect(await page.getByRole('combobox', { name: 'To', exact: true }).inputValue()).toBe(snapshot);
    await page.getByRole('button', { name: 'Compare with the newest stored write' }).click();
    await page.getByText('1 deleted, 0 changed, 1 created').waitFor();
    expect(await page.getByRole('combobox', { name: 'To', exact: true }).inputValue()).toBe('now');
  });

  it('create a RestoreRun for a StatefulSet that the controller declared', async () => {
    const [id] = (await etcd.etcdctl(['member', 'list'])).stdout.split(',');
    await etcd.etcdctl(['member', 'update', id!, '--peer-urls=https://etcd-0.etcd.payments.svc:2380']);
    const api = { apiUrl: install.services.address, apiKey: install.services.adminKey };
    const labels = { 'etcd-kloset.io/declared-by': 'controller' };
    await bodyOf(
      clientOf(api).PUT('/v1/clusters/{cluster}', {
        params: { path: { cluster: 'payments.prod' } },
        body: { store: 'local', endpoints: [...etcd.endpoints], labels },
      }),
    );
    const declared = await backupThroughApi(api, 'payments.prod');
    const page = await install.open();
    await goTo(page, 'clusters/payments.prod');
    await page.getByRole('link', { name: 'Restore cluster…' }).click();
    expect(await page.locator('pre', { hasText: 'kind: RestoreRun' }).innerText()).toContain(
      `snapshot: "${declared.snapshot}"`,
    );
    expect(await page.getByRole('main').innerText()).not.toContain('You need ');
  });

  it('come with a warning when the store has lost objects of the snapshot', async () => {
    for await (const folder of glob(path.join(install.services.state, 'store/**/chunks')))
      await rm(folder, { recursive: true });
    const page = await openRestorePage();
    await page.getByText(`Snapshot ${snapshot} cannot be restored from this store`).waitFor();
    await page.getByText('Recover over SSH').click();
    await page.getByText('--ssh').waitFor();
    expect(await page.getByText(`Snapshot ${snapshot} cannot be restored from this store`).count()).toBe(1);
  });
});
