import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { bodyOf } from '@etcd-kloset/client';
import {
  describeWith,
  EtcdCluster,
  KubeApiserver,
  provideTool,
  requireKubeApiserver,
  requireKubeControllerManager,
  run,
} from '@etcd-kloset/testing';
import { type Locator } from 'playwright-core';
import { backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { findAccessibilityProblems, goTo, listHighlightedButtons } from './support/browser.ts';
import { useEmptyInstall } from './support/describe-console.ts';
import { requirePrograms } from './support/services.ts';
import { waitUntil } from './support/wait-until.ts';

const tools = Promise.all([
  requirePrograms(),
  requireKubeApiserver(),
  requireKubeControllerManager(),
  provideTool('kubectl'),
]);

const SHOP = '/api/v1/namespaces/shop';
const APPS = Array.from({ length: 12 }, (_, index) => `app-${index}`);
const CLAIM = `${SHOP}/persistentvolumeclaims/data`;
const JOBS = '/apis/batch/v1/namespaces/shop/jobs';
const encode = (text: string): string => Buffer.from(text).toString('base64');

await describeWith(
  tools,
  'a namespace that is deleted after the newest snapshot',
  ([programs, apiserver, controllers, kubectl]) => {
    const install = useEmptyInstall(programs);
    let etcd: EtcdCluster;
    let kube: KubeApiserver;
    const namespaceExists = (): Promise<boolean> =>
      kube.client
        .list('/api/v1/namespaces')
        .then(({ items }) => items.some(({ metadata }) => metadata.name === 'shop'));
    const isClaimBound = async (): Promise<boolean> =>
      (await kube.client.get<{ status?: { phase?: string } }>(CLAIM)).status?.phase === 'Bound';

    beforeAll(async () => {
      etcd = await EtcdCluster.start();
      kube = await KubeApiserver.start(apiserver, { etcd: etcd.endpoints, controllers });
      await kube.client.create('/api/v1/namespaces', {
        metadata: { name: 'shop', labels: { team: 'shop' } },
      });
      for (const name of APPS) {
        await kube.client.create(`${SHOP}/configmaps`, { metadata: { name }, data: { colour: 'red' } });
        await kube.client.create(`${SHOP}/secrets`, { metadata: { name }, data: { password: encode(name) } });
      }
      const labels = { app: 'web' };
      await kube.client.create(`${SHOP}/services`, {
        metadata: { name: 'web' },
        spec: { selector: labels, ports: [{ port: 80 }] },
      });
      await kube.client.create('/apis/apps/v1/namespaces/shop/deployments', {
        metadata: { name: 'web' },
        spec: {
          replicas: 2,
          selector: { matchLabels: labels },
          template: { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'web:1' }] } },
        },
      });
      const pod = { restartPolicy: 'Never', containers: [{ name: 'once', image: 'once:1' }] };
      await kube.client.create(JOBS, {
        metadata: { name: 'migrate' },
        spec: { suspend: true, template: { spec: pod } },
      });
      await kube.client.create(JOBS, {
        metadata: { name: 'wipe' },
        spec: { suspend: true, template: { spec: pod } },
      });
      await kube.client.create(`${SHOP}/configmaps`, {
        metadata: { name: 'large' },
        data: { text: 'x'.repeat(300_000) },
      });
      const accessModes = ['ReadWriteOnce'];
      await kube.client.create('/api/v1/persistentvolumes', {
        metadata: { name: 'disk' },
        spec: { accessModes, capacity: { storage: '1Gi' }, hostPath: { path: '/srv/disk' } },
      });
      await kube.client.create(`${SHOP}/persistentvolumeclaims`, {
        metadata: { name: 'data' },
        spec: { accessModes, resources: { requests: { storage: '1Gi' } } },
      });
      await waitUntil(isClaimBound);

      const api = { apiUrl: install.services.address, apiKey: install.services.adminKey };
      const params = { path: { cluster: 'prod' } };
      const body = { store: 'local', endpoints: [...etcd.endpoints], followSeconds: 10 };
      await bodyOf(clientOf(api).PUT('/v1/clusters/{cluster}', { params, body }));
      const readStatus = async () =>
        (await bodyOf(clientOf(api).GET('/v1/clusters/{cluster}', { params }))).status;
      await waitUntil(async () => (await readStatus()).followed !== undefined);
      await backupThroughApi(api, 'prod');

      // Only the change log has these writes. The Job is deleted on purpose.
      await kube.client.delete(`${JOBS}/wipe?propagationPolicy=Background`);
      await kube.client.mergePatch(`${SHOP}/configmaps/app-0`, { data: { colour: 'blue' } });
      await kube.client.create(`${SHOP}/secrets`, {
        metadata: { name: 'late' },
        data: { password: encode('late') },
      });
      await kube.client.delete(SHOP);
      await waitUntil(async () => !(await namespaceExists()));
      await waitUntil(async () => (await readStatus()).massDeletion?.kinds['namespaces'] === 1);
    });
    afterAll(async () => {
      await kube.stop();
      await etcd.stop();
    });

    it('is marked on the timeline, where a click selects a point before the namespace began to terminate', async () => {
      const page = await install.open();
      await goTo(page, 'clusters/prod?range=1h');
      const timeline = page.getByRole('region', { name: 'Timeline' });
      await timeline.locator('[data-mass-deletion]').click();
      await timeline.getByRole('textbox', { name: 'Restore point: revision' }).waitFor();
      await timeline.getByRole('link', { name: 'Browse' }).click();
      await page.getByRole('searchbox', { name: 'Search keys' }).fill('namespaces/shop');
      await page.getByRole('treeitem', { name: '/registry/namespaces/shop' }).click();
      const namespace = await page.getByRole('region', { name: 'Object' }).getByLabel('Text').innerText();
      expect(namespace).toContain('phase: Active');
      await page.getByRole('searchbox', { name: 'Search keys' }).fill('secrets/shop/late');
      await page.getByRole('treeitem', { name: '/registry/secrets/shop/late' }).waitFor();
    });

    it('is restored from the alert in at most five clicks, and the commands bring back Secrets, Jobs, large objects and volumes', async () => {
      const page = await install.open();
      let clicks = 0;
      const click = async (target: Locator): Promise<void> => {
        clicks++;
        await target.click();
      };
      await goTo(page, 'clusters/prod');
      await page.getByText(/The namespace shop was deleted after revision/).waitFor();
      expect(await listHighlightedButtons(page)).toEqual(['Restore deleted objects…']);
      await click(page.getByRole('link', { name: 'Restore deleted objects…' }));
      await page.getByRole('row', { name: /late secrets shop \d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC/ }).waitFor();
      expect(await findAccessibilityProblems(page)).toEqual([]);
      await click(page.getByRole('button', { name: /^Restore all/ }));
      const dialog = page.getByRole('dialog', { name: 'Restore objects' });
      await dialog.getByText('13 Secrets left out').waitFor();
      expect(await dialog.innerText()).not.toMatch(/showSecrets=true|--recreate/);
      await click(dialog.getByRole('switch', { name: 'Include Secrets' }));
      await dialog
        .getByText(/secrets: 13/)
        .and(page.locator(':not(pre)'))
        .first()
        .waitFor();
      await dialog.getByText('13 Secrets left out').waitFor({ state: 'detached' });
      const button = dialog.getByRole('button', { name: /^Download \d+ objects/ });
      const promised = Number(/\d+/.exec(await button.innerText())![0]);
      const download = page.waitForEvent('download');
      await click(button);
      const file = path.join(etcd.folder, (await download).suggestedFilename());
      await (await download).saveAs(file);
      expect(page.url()).toMatch(/deleted\?incident=deletion[^&]*$/);
      expect(await dialog.getByText('already being deleted').count()).toBe(0);
      expect(clicks).toBeLessThanOrEqual(5);
      expect((await readFile(file, 'utf8')).match(/^kind: /gm)).toHaveLength(promised);

      await dialog.getByText('or turn on “Recreate volumes”').waitFor();
      expect(await findAccessibilityProblems(page)).toEqual([]);

      const commands = await dialog.getByLabel(/^(Free the volumes|Apply)$/).allInnerTexts();
      const PATH = `${path.dirname(kubectl.programs['kubectl']!)}:${process.env['PATH']}`;
      const env = { HOME: etcd.folder, KUBECONFIG: kube.kubeconfig, PATH };
      await run('sh', ['-ec', commands.join('\n')], { cwd: etcd.folder, env });
      await waitUntil(isClaimBound);
      expect(await kube.client.get(`${JOBS}/migrate`)).toMatchObject({ spec: { suspend: true } });
      await expect(kube.client.get(`${JOBS}/wipe`)).rejects.toThrow('404');
      expect(await kube.client.get(`${SHOP}/configmaps/large`)).toMatchObject({
        metadata: { name: 'large' },
      });
      expect(await kube.client.get(SHOP)).toMatchObject({
        metadata: { labels: { team: 'shop' } },
        status: { phase: 'Active' },
      });
      for (const name of [...APPS, 'late'])
        expect(await kube.client.get(`${SHOP}/secrets/${name}`)).toMatchObject({
          data: { password: encode(name) },
        });
      expect(await kube.client.get(`${SHOP}/configmaps/app-0`)).toMatchObject({ data: { colour: 'blue' } });
      expect(await kube.client.get(`${SHOP}/services/web`)).toMatchObject({
        spec: { selector: { app: 'web' } },
      });
      await waitUntil(async () => (await kube.client.list(`${SHOP}/pods`)).items.length === 2);

      // Nothing has verified the applied objects, so the problem stays open until it is confirmed.
      const api = clientOf({ apiUrl: install.services.address, apiKey: install.services.adminKey });
      const isOpen = async (): Promise<boolean> =>
        JSON.stringify(await bodyOf(api.GET('/v1/problems'))).includes('etcd.mass-deletion');
      expect(await isOpen()).toBe(true);
      const incidents = (await bodyOf(api.GET('/v1/problems'))).items.flatMap(
        ({ incident }) => incident ?? [],
      );
      await bodyOf(
        api.POST('/v1/clusters/{cluster}/confirmations', {
          params: { path: { cluster: 'prod' } },
          body: { incidents },
        }),
      );
      await waitUntil(async () => !(await isOpen()));
    });
  },
);
