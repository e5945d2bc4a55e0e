import { readdir, rename } from 'node:fs/promises';
import path from 'node:path';
import { bodyOf } from '@etcd-kloset/client';
import {
  describeWith,
  type Reaper,
  reserveFreePorts,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { installFakeSsh } from '../e2e/support/hosts/fake-ssh.ts';
import { SimulatedHost } from '../e2e/support/hosts/simulated-host.ts';
import { backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { findAccessibilityProblems, goTo, listHighlightedButtons } from './support/browser.ts';
import { useEmptyInstall } from './support/describe-console.ts';
import { requirePrograms } from './support/services.ts';
import { createWorkstation } from './support/workstation.ts';

const folder = temporaryFolder();

await describeWith(requirePrograms(), 'the remedies that the console offers', (programs) => {
  const install = useEmptyInstall(programs, () => Promise.resolve({ api: { storeScan: '10s' } }));
  const api = () => ({ apiUrl: install.services.address, apiKey: install.services.adminKey });
  const environment = installFakeSsh(folder);
  let reaper: Reaper;
  let host: SimulatedHost;
  let workstation: Awaited<ReturnType<typeof createWorkstation>>;

  beforeAll(async () => {
    reaper = startReaper(folder);
    const [clientPort, peerPort] = (await reserveFreePorts(2)) as [number, number];
    const member = { name: 'cp1', clientPort, peerPort };
    host = new SimulatedHost(
      'systemd',
      path.join(folder, 'cp1'),
      member,
      `cp1=http://127.0.0.1:${peerPort}`,
      {
        tools: programs.etcd,
        reaper,
      },
    );
    await host.put('/state', 'backed up');
    const body = { store: 'local', endpoints: [host.endpoint] };
    await bodyOf(
      clientOf(api()).PUT('/v1/clusters/{cluster}', { params: { path: { cluster: 'prod' } }, body }),
    );
    await backupThroughApi(api(), 'prod');
    workstation = await createWorkstation(folder, install.services, environment);
  });
  afterAll(async () => {
    await host.remove();
    reaper.cancelCleanup();
  });

  it('restore deleted keys outside Kubernetes in their last versions, and no other key', async () => {
    const keys = ['/app/routes/a', '/app/routes/b', '/app/flags/on', '/app/flags/obsolete'];
    for (const key of keys) await host.put(key, 'last');
    for (const key of keys) await host.withClient((client) => client.delete(key));
    await backupThroughApi(api(), 'prod');
    const page = await install.open();
    await goTo(page, 'clusters/prod/deleted');
    for (const key of keys.slice(0, 3)) await page.getByRole('checkbox', { name: key }).check();
    await page.getByRole('button', { name: 'Restore selected' }).click();
    const command = await page
      .getByRole('dialog', { name: 'Restore keys' })
      .getByLabel('Write back')
      .innerText();
    expect(command).toContain(' /app/routes/ /app/flags/on ');
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await workstation.run(`${command} --yes`);
    expect(await Promise.all(keys.map((key) => host.get(key)))).toEqual(['last', 'last', 'last', '']);
  });

  it('recover a cluster over SSH, and leave no owner key on its host', async () => {
    await host.put('/state', 'a bad write');
    const page = await install.open();
    await goTo(page, 'clusters/prod');
    await page.getByRole('link', { name: 'Restore cluster…' }).click();
    const command = await page.getByLabel('Recover all hosts').innerText();
    // The simulated host is a folder, and nobody is there to confirm the plan.
    await workstation.run(`${command} --host-root . --yes`);
    expect(await host.get('/state')).toBe('backed up');
    expect(
      (await readdir(host.root, { recursive: true })).filter((name) => name.includes('identity')),
    ).toEqual([]);
  });

  it('renew the key of a cluster that backs itself up, which closes the problem', async () => {
    const { state } = install.services;
    const owner = `--store ${state}/store --key-file identity.txt`;
    const backUp = (keyFile: string) =>
      workstation.run(
        `etcd-kloset backup --store ${state}/store --cluster edge --key-file ${keyFile} --endpoints ${host.endpoint}`,
      );
    await workstation.run(`etcd-kloset keys writer ${owner} --cluster edge --output old.key`);
    await backUp('old.key');
    await workstation.run(`etcd-kloset policy set ${owner} --cluster edge --max-age 2h --yes
      etcd-kloset keys rotate ${owner} --overlap 7d
      etcd-kloset keys writer ${owner} --output services.key`);
    await rename(path.join(workstation.folder, 'services.key'), path.join(state, 'writer.key'));

    const page = await install.open();
    await page.getByRole('link', { name: 'edge', exact: true }).click();
    await page.getByRole('button', { name: 'Renew keys…' }).waitFor();
    expect(await listHighlightedButtons(page)).toEqual(['Renew keys…']);
    await page.getByRole('button', { name: 'Renew keys…' }).click();
    await page.getByRole('button', { name: 'Show command: edge' }).click();
    const downloading = page.waitForEvent('download');
    await page.getByRole('button', { name: /^Download / }).click();
    const download = await downloading;
    const keyFile = download.suggestedFilename();
    await download.saveAs(path.join(workstation.folder, keyFile));
    expect(await page.getByRole('dialog').getByLabel('Command', { exact: true }).innerText()).toMatch(
      new RegExp(`^etcd-kloset setup .*${keyFile}`),
    );
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await backUp(keyFile);
    await page.getByText('Old key still in use').waitFor({ state: 'detached' });
  });
});
