import { rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { bodyOf } from '@etcd-kloset/client';
import { newApiKey } from '@etcd-kloset/platform';
import { describeWith, EtcdCluster, RedisServer } from '@etcd-kloset/testing';
import { type Page } from 'playwright-core';
import { runJson } from '../e2e/support/command.ts';
import { backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { findAccessibilityProblems, goTo, listHighlightedButtons, PHONE } from './support/browser.ts';
import { useEmptyInstall } from './support/describe-console.ts';
import { requirePrograms } from './support/services.ts';

const PUBLIC_URL = 'https://backups.example.net';
const [ADMIN, OPERATOR, VIEWER] = [newApiKey('admin'), newApiKey('operator'), newApiKey('viewer')];

await describeWith(requirePrograms(), 'the console of a team after a mass deletion', (programs) => {
  let etcd: EtcdCluster;
  let redis: RedisServer;
  const install = useEmptyInstall(programs, async (_, state) => {
    [etcd, redis] = await Promise.all([EtcdCluster.start(), RedisServer.start(programs.redis)]);
    await writeFile(path.join(state, 'api-key'), ADMIN.token, { mode: 0o600 });
    const clusters = { team: 'shop' };
    const keys = [
      { name: 'admin', role: 'admin', hash: ADMIN.hash },
      { name: 'operator', role: ['operator', 'reader'], hash: OPERATOR.hash, clusters },
      { name: 'viewer', role: 'viewer', hash: VIEWER.hash, clusters },
    ];
    return { redis: { url: redis.url }, api: { storeScan: '10s', publicUrl: PUBLIC_URL, keys } };
  });
  const readPage = (page: Page): Promise<string> => page.getByRole('main').innerText();
  const visit = async (page: Page, view: string, text: string): Promise<void> => {
    await goTo(page, view);
    await page.getByText(text).first().waitFor();
    expect(await readPage(page)).not.toMatch(/\bsetup\b|--store STORE/);
    expect(await findAccessibilityProblems(page)).toEqual([]);
  };

  beforeAll(async () => {
    const api = { apiUrl: install.services.address, apiKey: ADMIN.token };
    const client = await etcd.createClient();
    const objectKeys = Array.from({ length: 40 }, (_, index) => `/registry/configmaps/shop/c${index}`);
    for (const [index, key] of objectKeys.entries()) {
      const metadata = { name: `c${index}`, namespace: 'shop', deletionTimestamp: '2026-11-24T00:00:00Z' };
      await client.put(key, JSON.stringify({ kind: 'ConfigMap', apiVersion: 'v1', metadata }));
    }
    const body = { store: 'local', endpoints: [...etcd.endpoints], labels: { team: 'shop' } };
    await bodyOf(
      clientOf(api).PUT('/v1/clusters/{cluster}', { params: { path: { cluster: 'prod' } }, body }),
    );
    await backupThroughApi(api, 'prod');
    for (const key of objectKeys) await client.delete(key);
    await backupThroughApi(api, 'prod');
  });
  afterAll(() => Promise.all([etcd.stop(), redis.stop()]));

  it('prints commands for its API key, and keeps the Download button in sight', async () => {
    const page = await install.open(OPERATOR.token);
    await visit(page, 'clusters/prod', `--api ${PUBLIC_URL} --cluster prod`);
    expect(await listHighlightedButtons(page)).toEqual(['Restore deleted objects…']);
    await page.getByRole('link', { name: 'Restore deleted objects…' }).click();
    await page.getByRole('button', { name: /^Restore all/ }).click();
    await page.getByRole('button', { name: 'Download 40 objects' }).waitFor();
    // Their last versions have a deletion timestamp, but the objects are gone.
    expect(await page.getByText('already being deleted').count()).toBe(0);
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await page.keyboard.press('Escape');
    await visit(page, 'clusters/prod?recovery=latest', `--api ${PUBLIC_URL} --cluster prod`);
    expect(await readPage(page)).not.toContain('--key-file');
    await visit(page, 'clusters/prod/changes', 'The newest stored write is from');
  });

  it('hands out a temporary key with which the command line reads the cluster', async () => {
    const page = await install.open(OPERATOR.token);
    await goTo(page, 'clusters/prod?recovery=latest');
    await page.getByRole('button', { name: 'Get a temporary key' }).click();
    const command = await page.getByRole('dialog').locator('pre').innerText();
    expect(await findAccessibilityProblems(page)).toEqual([]);
    const env = { ETCD_KLOSET_API_KEY: /ekt_\S+/.exec(command)![0] };
    const words = ['snapshots', '--api', install.services.address, '--cluster', 'prod'];
    expect(await runJson(words, env)).toHaveLength(2);
  });

  it('offers no list that the API cannot read without the owner key, and says who runs the commands', async () => {
    const ownerKey = path.join(install.services.state, 'identity.txt');
    await rename(ownerKey, `${ownerKey}.away`);
    const page = await install.open(OPERATOR.token);
    await visit(page, 'clusters/prod', 'The platform team runs the commands');
    expect(await page.getByRole('link', { name: /^Restore deleted/ }).count()).toBe(0);
    expect(await listHighlightedButtons(page)).toEqual([]);
    await visit(page, 'clusters/prod/changes', 'etcd-kloset revert --list');
    expect(await page.getByLabel('Command').innerText()).toContain(
      `--store ${install.services.state}/store `,
    );
    await visit(page, 'clusters/prod?recovery=latest', 'The platform team runs');

    const viewerPage = await install.open(VIEWER.token);
    await visit(viewerPage, 'clusters/prod', 'Mass deletion');
    await viewerPage.getByText('Confirming needs the operator role.').waitFor();
    await visit(viewerPage, 'clusters/prod/changes', 'An operator can get the command');
    await visit(viewerPage, 'clusters/prod/deleted', 'Ask the platform team.');
  });

  it('shows an outage of the services as one line below its own problem', async () => {
    const page = await install.open(OPERATOR.token);
    await page.setViewportSize(PHONE.viewport);
    await redis.kill();
    const line = page.getByRole('note', { name: 'Problems of the installation' });
    await line.last().waitFor();
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await visit(page, 'clusters/prod', 'Redis is unavailable');
    expect(await line.innerText()).toMatch(
      /^\s*Redis is unavailable\.\s+The platform team has to fix this\.$/,
    );
    expect(await page.locator('body').innerText()).toMatch(/^(?:(?!Redis)[^])*Mass deletion/);
    await redis.restart();
  });

  it('confirms the deletion only with a second click, and shows that in the history', async () => {
    const page = await install.open(OPERATOR.token);
    await goTo(page, 'clusters/prod');
    await page.getByText('Redis is unavailable').first().waitFor({ state: 'detached' });
    await page.getByRole('button', { name: 'It was intended…' }).click();
    await page.getByText('This closes the problem').waitFor();
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await page.getByRole('button', { name: 'Confirm: prod' }).click();
    await page.getByRole('row', { name: /Confirmed as intended Mass deletion, by operator/ }).waitFor();
  });
});
