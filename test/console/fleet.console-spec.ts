import path from 'node:path';
import { SyntheticCluster } from '@etcd-kloset/kloset/testing';
import { describeWith } from '@etcd-kloset/testing';
import { openAsOwner } from '../e2e/support/open-as-owner.ts';
import { findAccessibilityProblems, goTo } from './support/browser.ts';
import { useEmptyInstall } from './support/describe-console.ts';
import { requirePrograms } from './support/services.ts';

await describeWith(requirePrograms(), 'a cluster that backs itself up', (programs) => {
  const install = useEmptyInstall(programs, () => Promise.resolve({ api: { storeScan: '10s' } }));

  it('is shown with its stored policy, gets labels, and is retired', async () => {
    const { state } = install.services;
    const opened = await openAsOwner({
      folder: path.join(state, 'store'),
      identityFile: path.join(state, 'identity.txt'),
    });
    for (const name of ['edge-1', 'edge-2']) {
      const cluster = new SyntheticCluster(opened, name);
      await cluster.setUp();
      await cluster.backUp();
      await cluster.follow();
    }
    await opened.store.storage.close();
    const page = await install.open();
    await page.getByRole('row', { name: /edge-1.*RPO 2 h.*behind.*by the cluster/ }).waitFor();
    await goTo(page, 'clusters/edge-1');
    await page.getByText('set in the cluster').waitFor();
    expect(await page.getByRole('button', { name: 'Test connection' }).count()).toBe(0);

    await goTo(page, 'clusters/edge-1/settings');
    await page.getByRole('region', { name: 'Stored policy' }).getByText('--keep-daily 14').waitFor();
    await page.getByRole('textbox', { name: 'Labels' }).fill('team=shop');
    await page.getByRole('button', { name: 'Save labels' }).click();
    await page.getByText('The labels are saved.').waitFor();
    expect(await findAccessibilityProblems(page)).toEqual([]);

    await page.getByRole('button', { name: 'Retire cluster…' }).click();
    await page.getByRole('button', { name: 'Yes, retire this cluster' }).click();
    await page.getByText('1 retired cluster').click();
    await page.getByRole('listitem').getByRole('link', { name: 'edge-1' }).waitFor();
  });
});
