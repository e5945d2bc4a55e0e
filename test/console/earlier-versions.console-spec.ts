import path from 'node:path';
import { bodyOf } from '@etcd-kloset/client';
import {
  describeWith,
  EtcdCluster,
  KubeApiserver,
  provideTool,
  requireKubeApiserver,
  run,
} from '@etcd-kloset/testing';
import { type Page } from 'playwright-core';
import { backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { findAccessibilityProblems, goTo } from './support/browser.ts';
import { useEmptyInstall } from './support/describe-console.ts';
import { requirePrograms } from './support/services.ts';

const tools = Promise.all([requirePrograms(), requireKubeApiserver(), provideTool('kubectl')]);
const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';

await describeWith(tools, 'the earlier versions of an object', ([programs, apiserver, kubectl]) => {
  const install = useEmptyInstall(programs);
  let etcd: EtcdCluster;
  let kube: KubeApiserver;
  const readData = async (name: string) =>
    (await kube.client.get<{ data: object }>(`${CONFIG_MAPS}/${name}`)).data;

  beforeAll(async () => {
    etcd = await EtcdCluster.start();
    kube = await KubeApiserver.start(apiserver, { etcd: etcd.endpoints });
    const api = { apiUrl: install.services.address, apiKey: install.services.adminKey };
    const body = { store: 'local', endpoints: [...etcd.endpoints] };
    await bodyOf(
      clientOf(api).PUT('/v1/clusters/{cluster}', { params: { path: { cluster: 'prod' } }, body }),
    );
    for (const name of ['changed', 'deleted'])
      await kube.client.create(CONFIG_MAPS, { metadata: { name }, data: { colour: 'red' } });
    await backupThroughApi(api, 'prod');
    await kube.client.mergePatch(`${CONFIG_MAPS}/changed`, { data: { colour: 'blue', added: 'later' } });
    await kube.client.delete(`${CONFIG_MAPS}/deleted`);
    await backupThroughApi(api, 'prod');
  });
  afterAll(async () => {
    await kube.stop();
    await etcd.stop();
  });

  async function openObject(name: string): Promise<Page> {
    const page = await install.open();
    await goTo(page, `snapshots/latest/keys?cluster=prod&key=/registry/configmaps/default/${name}`);
    return page;
  }

  async function restoreTwice(page: Page): Promise<void> {
    await page.getByText('colour: red').waitFor();
    await page.getByRole('button', { name: 'Restore this version' }).click();
    const download = page.waitForEvent('download');
    await page.getByRole('button', { name: 'Download 1 object' }).click();
    await (await download).saveAs(path.join(etcd.folder, (await download).suggestedFilename()));
    const command = await page.getByLabel('Apply', { exact: true }).innerText();
    const PATH = `${path.dirname(kubectl.programs['kubectl']!)}:${process.env['PATH']}`;
    const env = { HOME: etcd.folder, KUBECONFIG: kube.kubeconfig, PATH };
    await run('sh', ['-ec', `${command}\n${command}`], { cwd: etcd.folder, env });
  }

  it('replace an object that exists, including a field that was added later', async () => {
    const page = await openObject('changed');
    await page.getByRole('button', { name: 'Version history' }).click();
    await page.getByRole('combobox', { name: 'Version' }).selectOption('1');
    await restoreTwice(page);
    expect(await readData('changed')).toEqual({ colour: 'red' });
  });

  it('restore an object that does not exist at the restore point', async () => {
    const page = await openObject('deleted');
    await page.getByText('This key does not exist at the restore point').waitFor();
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await restoreTwice(page);
    expect(await readData('deleted')).toEqual({ colour: 'red' });
  });
});
