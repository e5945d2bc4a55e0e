import { copyFileSync } from 'node:fs';
import path from 'node:path';
import { describeError } from '@etcd-kloset/errors';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { connectEtcd } from './connect-etcd.ts';

await describeWith(requireEtcd(), 'a connected client', () => {
  let etcd: EtcdCluster;
  beforeAll(async () => (etcd = await EtcdCluster.start({ tls: 'mutual', auth: true })));
  afterAll(() => etcd.stop());

  async function addRootUser(name: string): Promise<void> {
    await etcd.etcdctl(['user', 'add', `${name}:first`]);
    await etcd.etcdctl(['user', 'grant-role', name, 'root']);
  }

  it('presents the replaced certificate once the user of the old one is deleted', async () => {
    const [certFile, keyFile] = [path.join(etcd.folder, 'my.crt'), path.join(etcd.folder, 'my.key')];
    const issueCertificate = async (user: string): Promise<void> => {
      await addRootUser(user);
      const { cert, key } = await etcd.certificates!.client(user);
      copyFileSync(cert, certFile);
      copyFileSync(key, keyFile);
    };
    await issueCertificate('old');
    const client = await connectEtcd({
      endpoints: etcd.endpoints,
      tls: { caFile: etcd.certificates!.ca, certFile, keyFile },
    });
    const revision = await client.linearizableRevision();
    await etcd.etcdctl(['user', 'delete', 'old']);
    await expect(client.linearizableRevision()).rejects.toMatchObject({ code: 'etcd.permission-denied' });
    await issueCertificate('new');
    expect(await client.linearizableRevision()).toBe(revision);
    client.close();
  });

  it('reads the password again once etcd rejects it', async () => {
    await addRootUser('backup');
    const { cert, key } = await etcd.certificates!.client('no-such-user');
    let passwordInFile = 'first';
    const client = await connectEtcd({
      endpoints: etcd.endpoints,
      tls: { caFile: etcd.certificates!.ca, certFile: cert, keyFile: key },
      auth: { user: 'backup', password: 'first', rereadPassword: () => Promise.resolve(passwordInFile) },
    });
    const revision = await client.linearizableRevision();
    await etcd.etcdctl(['user', 'passwd', 'backup', '--interactive=false'], { input: 'second\n' });
    await expect(client.linearizableRevision()).rejects.toMatchObject({
      context: { reason: 'wrong-password' },
    });
    passwordInFile = 'second';
    expect(await client.linearizableRevision()).toBe(revision);
    client.close();
  });

  it('names defragmentation and --command-timeout if the member stops answering', async () => {
    const { cert, key } = etcd.clientCertificate!;
    const tls = { caFile: etcd.certificates!.ca, certFile: cert, keyFile: key };
    const client = await connectEtcd({ endpoints: etcd.endpoints, tls, commandTimeoutMs: 2000 });
    etcd.members[0]!.pause();
    const text = await client.linearizableRevision().then(String, describeError);
    etcd.members[0]!.resume();
    client.close();
    expect(text).toMatch(/did not answer within 2 s\.\n.*defragmented.*--command-timeout/);
  });
});
