import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { runCommand } from './support/command.ts';
import { makeTestStore, type TestStore } from './support/test-store.ts';

await describeWith(requireEtcd(), 'a cluster with encrypted Secrets', () => {
  let at: TestStore;
  let etcd: EtcdCluster;
  beforeAll(async () => {
    [at, etcd] = await Promise.all([makeTestStore(), EtcdCluster.start()]);
  });
  afterAll(() => Promise.all([etcd.stop(), at.remove()]));

  it('is unhealthy until a backup has its EncryptionConfiguration, or the printed command confirms that it is elsewhere', async () => {
    const file = (name: string): string => path.join(at.folder, name);
    await runCommand(['init', '--store', file('backups'), '--generate-identity', file('owner.key')]);
    const environment = {
      ETCD_KLOSET_STORE: file('backups'),
      ETCD_KLOSET_CLUSTER: 'prod',
      ETCD_KLOSET_KEY_FILE: file('owner.key'),
      ETCD_KLOSET_ENDPOINTS: etcd.endpoints.join(','),
    };
    const run = (...words: string[]) => runCommand(words, environment);
    const client = await etcd.createClient();
    await client.put('/registry/namespaces/default', 'x');
    async function backUpWithKey(key: string, ...options: string[]): ReturnType<typeof run> {
      await client.put('/registry/secrets/default/db', `k8s:enc:aescbc:v1:${key}:ciphertext`);
      expect(await run('backup', ...options)).toMatchObject({ code: 0 });
      return run('status');
    }
    await writeFile(file('audit.yaml'), 'kind: Policy\n');
    await writeFile(file('keys.yaml'), 'kind: EncryptionConfiguration\n');

    expect(await backUpWithKey('key1', '--attach', file('audit.yaml'))).toMatchObject({ code: 1 });
    expect(await backUpWithKey('key1', '--attach', file('keys.yaml'))).toMatchObject({ code: 0 });
    const { code, stderr } = await backUpWithKey('key2');
    expect([code, stderr]).toEqual([1, expect.stringContaining('key2 (aescbc)')]);
    const printedWords = /`etcd-kloset (confirm [^`]+)`/.exec(stderr)![1]!.split(' ');
    expect(await run(...printedWords, '--yes')).toMatchObject({ code: 0 });
    expect(await run('status')).toMatchObject({ code: 0 });
  });
});
