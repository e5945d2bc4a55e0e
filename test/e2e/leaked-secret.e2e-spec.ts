import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describeWith, EtcdCluster, requireEtcd, temporaryFolder } from '@etcd-kloset/testing';
import { runCommand } from './support/command.ts';

const folder = temporaryFolder();
const PAGE = readFileSync(path.resolve(import.meta.dirname, '../../docs/remove-backups.md'), 'utf8');

await describeWith(requireEtcd(), "the manual's steps for a leaked secret", () => {
  let etcd: EtcdCluster;
  beforeAll(async () => {
    etcd = await EtcdCluster.start();
  });
  afterAll(() => etcd.stop());

  async function succeed(store: string, line: string): Promise<string> {
    const env = {
      ETCDCTL_ENDPOINTS: etcd.endpoints[0],
      ETCD_KLOSET_STORE: store,
      ETCD_KLOSET_CLUSTER: 'prod',
      ETCD_KLOSET_KEY_FILE: `${store}.key`,
    };
    const { code, stdout, stderr } = await runCommand(line.split(' '), env, folder);
    expect(code === 0 ? '' : `${line}: ${stderr}`).toBe('');
    return stdout;
  }
  const findOnPage = (command: string): string =>
    new RegExp(`^ +etcd-kloset (${command} .*)`, 'm').exec(PAGE)![1]!;
  const listValues = async (store: string): Promise<unknown> => [
    ...new Set((await succeed(store, findOnPage('log'))).match(/value-\w+/g)),
  ];

  it('give a store that has the history from before the leak, but not the secret', async () => {
    const client = await etcd.createClient();
    for (const store of ['old', 'new']) await succeed(store, `init --generate-identity ${store}.key`);
    await client.put('/app/name', 'shop');
    await client.put('/app/config', 'value-before');
    const { snapshot } = JSON.parse(await succeed('old', 'backup --json')) as { snapshot: string };
    const time = new Date().toISOString();
    await client.put('/app/config', 'value-secret');
    const revision = await client.put('/app/config', 'value-after');
    await succeed('old', 'backup');
    await etcd.etcdctl(['compact', String(revision), '--physical']);
    await succeed('new', 'backup');
    await succeed('old', findOnPage('restore').replace('SNAPSHOT', snapshot));
    await succeed('new', findOnPage('import').replace('TIME', time));

    expect(await listValues('old')).toEqual(['value-before', 'value-secret', 'value-after']);
    expect(await listValues('new')).toEqual(['value-before', 'value-after']);
    await succeed('new', 'status');
  });
});
