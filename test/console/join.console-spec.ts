import { describeWith, run } from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { findAccessibilityProblems } from './support/browser.ts';
import { useEmptyInstall } from './support/describe-console.ts';
import { requirePrograms } from './support/services.ts';
import { runCommand } from '../e2e/support/command.ts';
import { makeServicesStore } from '../e2e/support/services/test-store.ts';

await describeWith(requirePrograms(), 'an installation with the printed entry of a join key', (programs) => {
  let joinKey: string;
  const install = useEmptyInstall(programs, async (folder) => {
    const words = ['services', 'api-key', '--name', 'fleet', '--role', 'join'];
    const { stdout } = await runCommand(words);
    joinKey = /ek_fleet_\S+/.exec(stdout)![0];
    const { folder: url, writerKeyFile } = await makeServicesStore(folder, 'main');
    return {
      ...(parse(stdout.slice(stdout.indexOf('\napi:'))) as object),
      stores: { main: { url, writerKeyFile } },
    };
  });

  it('leads with the command that joins a kubeadm cluster, whatever its name', async () => {
    const page = await install.open();
    await page.getByRole('link', { name: 'Add cluster' }).click();
    await page.getByRole('textbox', { name: 'Name', exact: true }).fill("ann's $(cluster)");
    const command = await page.getByLabel('Command', { exact: true }).innerText();
    expect(command).toMatch(
      /^curl .* '[^']+\/v1\/join\/manifest\?cluster=ann%27s\+%24%28cluster%29' \| kubectl apply -f -$/,
    );
    expect(await findAccessibilityProblems(page)).toEqual([]);
    const env = { PATH: process.env['PATH'], JOIN_KEY: joinKey };
    expect((await run('sh', ['-ec', command.split(' | ')[0]!], { env })).stdout).toContain('kind: DaemonSet');
  });
});
