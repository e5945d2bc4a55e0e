import {
  type CertificateFiles,
  describeWith,
  EtcdCluster,
  READER,
  requireEtcd,
  ROOT,
  run,
} from '@etcd-kloset/testing';
import { copyFile, writeFile } from 'node:fs/promises';
import net, { type AddressInfo } from 'node:net';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type EtcdClient } from './client.ts';
import { connectEtcd } from './connect-etcd.ts';
import { type EtcdAuth, type EtcdTls } from './connection-settings.ts';

const LIMIT_MS = 300_000;
const root: EtcdAuth = { user: ROOT.name, password: ROOT.password };
const reader: EtcdAuth = { user: READER.name, password: READER.password };

const clients: EtcdClient[] = [];

afterEach(() => {
  for (const client of clients.splice(0)) client.close();
});

async function connect(endpoint: string, tls?: EtcdTls, auth?: EtcdAuth): Promise<EtcdClient> {
  const patience = { dialTimeoutMs: LIMIT_MS, commandTimeoutMs: LIMIT_MS };
  const client = await connectEtcd({ endpoints: [endpoint], tls, auth, ...patience });
  clients.push(client);
  return client;
}

/** Issues a client certificate that is valid from tomorrow, using the cluster's CA files in `folder`. */
async function issueFutureCertificate(folder: string): Promise<CertificateFiles> {
  const at = (name: string): string => path.join(folder, name);
  const files = { cert: at('tomorrow.crt'), key: at('tomorrow.key') };
  await writeFile(at('index'), '');
  await writeFile(
    at('ca.conf'),
    `[ca]\ndefault_ca=own\n[own]\ndatabase=${at('index')}\nnew_certs_dir=${folder}\nrand_serial=yes\ndefault_md=sha256\npolicy=any\n[any]\ncommonName=supplied\n`,
  );
  await run('openssl', [
    ...['req', '-new', '-newkey', 'rsa:2048', '-nodes', '-subj', '/CN=root'],
    ...['-keyout', files.key, '-out', at('tomorrow.csr')],
  ]);
  const day = (from: number): string =>
    new Date(Date.now() + from * 86_400_000).toISOString().replace(/[-:T]|\.\d+/g, '');
  await run('openssl', [
    ...['ca', '-batch', '-notext', '-config', at('ca.conf'), '-cert', at('ca.crt'), '-keyfile', at('ca.key')],
    ...['-startdate', day(1), '-enddate', day(2), '-in', at('tomorrow.csr'), '-out', files.cert],
  ]);
  return files;
}

/** Makes the calls of a backup, which require the root role. */
async function backUp(client: EtcdClient): Promise<void> {
  const [member] = await client.members();
  const revision = await client.linearizableRevision();
  await client.hashKV(member!, revision);
  await client.streamSnapshot(member!, () => undefined);
}

await describeWith(
  requireEtcd(),
  'a cluster with an intermediate CA, client certificates and authentication',
  () => {
    let cluster: EtcdCluster;
    let endpoint: string;

    beforeAll(async () => {
      cluster = await EtcdCluster.start({ tls: 'mutual', auth: true, intermediateCa: true });
      endpoint = cluster.endpoints[0]!;
    });

    afterAll(() => cluster.stop());

    async function issueCertificate(name: string): Promise<EtcdTls> {
      const { cert, key } = await cluster.certificates!.client(name);
      return { caFile: cluster.certificates!.ca, certFile: cert, keyFile: key };
    }

    it('uses the name in the certificate as the user', async () => {
      const client = await connect(endpoint, await issueCertificate('root'));
      expect(client.isAuthenticated).toBe(false);
      await backUp(client);
    });

    it('prefers the user and password to the name in the certificate', async () => {
      const client = await connect(endpoint, await issueCertificate('reader'), root);
      expect(client.isAuthenticated).toBe(true);
      await backUp(client);
    });

    it('denies a user without the root role the revision, the hash and the snapshot', async () => {
      for (const client of [
        await connect(endpoint, await issueCertificate('reader')),
        await connect(endpoint, await issueCertificate('root'), reader),
      ]) {
        const [member] = await client.members();
        for (const ask of [
          () => client.linearizableRevision(),
          () => client.hashKV(member!, 1n),
          () => client.streamSnapshot(member!, () => undefined),
        ]) {
          await expect(ask()).rejects.toMatchObject({
            code: 'etcd.permission-denied',
            retryable: false,
            advice: expect.stringContaining('root role') as string,
          });
        }
      }
    });

    it('refuses a wrong password at once', async () => {
      const wrong = connect(endpoint, await issueCertificate('root'), { user: 'root', password: 'wrong' });
      await expect(wrong).rejects.toMatchObject({
        code: 'etcd.auth',
        retryable: false,
        context: { reason: 'wrong-password' },
      });
    });

    it('does not trust the members through another CA of the same root', async () => {
      const tls = { ...(await issueCertificate('root')), caFile: cluster.certificates!.stranger.ca };
      await expect(connect(endpoint, tls)).rejects.toMatchObject({ context: { reason: 'unknown-ca' } });
    });

    it('rejects a missing client certificate and one from another CA', async () => {
      const { ca, stranger } = cluster.certificates!;
      await expect(connect(endpoint, { caFile: ca }, root)).rejects.toMatchObject({
        code: 'etcd.tls',
        context: { reason: 'client-certificate-required' },
      });
      const { cert, key } = stranger.client;
      await expect(
        connect(endpoint, { caFile: ca, certFile: cert, keyFile: key }, root),
      ).rejects.toMatchObject({
        code: 'etcd.tls',
        context: { reason: 'client-certificate-rejected' },
        message: expect.stringContaining(cert) as string,
      });
    });

    it('is reached at an IPv6 address with a zone, which is ignored in certificate verification', async () => {
      const port = Number(new URL(endpoint).port);
      const relay = net.createServer((socket) => {
        const member = net.connect(port, '127.0.0.1');
        member.on('error', () => socket.destroy());
        socket.on('error', () => member.destroy());
        socket.pipe(member).pipe(socket);
      });
      await new Promise<void>((resolve) => relay.listen(0, '::1', resolve));
      try {
        const zoned = `https://[::1%lo]:${(relay.address() as AddressInfo).port}`;
        const client = await connect(zoned, await issueCertificate('root'));
        expect(await client.members()).toHaveLength(1);
      } finally {
        relay.close();
      }
    });

    it('rejects a certificate that is not valid yet, without the error calling it expired', async () => {
      const { ca } = cluster.certificates!;
      const { cert, key } = await issueFutureCertificate(path.dirname(ca));
      const early = connect(endpoint, { caFile: ca, certFile: cert, keyFile: key });
      await expect(early).rejects.toMatchObject({
        code: 'etcd.tls',
        context: { reason: 'client-certificate-rejected' },
        message: expect.stringMatching(/which is not valid before 2\d{3}-/) as string,
      });
      await expect(early).rejects.not.toThrow('expired');
    });
  },
);

await describeWith(requireEtcd(), 'a cluster with TLS', () => {
  let cluster: EtcdCluster;
  let endpoint: string;
  let ca: string;

  beforeAll(async () => {
    cluster = await EtcdCluster.start({ tls: 'server', serverCertificate: 'wrongHost' });
    endpoint = cluster.endpoints[0]!;
    ca = cluster.certificates!.ca;
  });

  afterAll(() => cluster.stop());

  it('is refused when its certificate is for another host, and the error names that host', async () => {
    await expect(connect(endpoint, { caFile: ca })).rejects.toMatchObject({
      code: 'etcd.tls',
      context: { reason: 'wrong-name' },
      message: expect.stringContaining('but for another-host.example, 192.0.2.1') as string,
    });
  });

  it('is accepted with a matching serverName or with insecureSkipVerify', async () => {
    await backUp(await connect(endpoint, { caFile: ca, serverName: 'another-host.example' }));
    await backUp(await connect(endpoint, { caFile: ca, serverName: '192.0.2.1' }));
    await backUp(await connect(endpoint, { insecureSkipVerify: true }));
    await backUp(await connect(cluster.members[0]!.address, { insecureSkipVerify: true }));
  });

  it('is rejected if only another CA or the system CAs are trusted', async () => {
    const stranger = { caFile: cluster.certificates!.stranger.ca, serverName: 'another-host.example' };
    const unknown = { code: 'etcd.tls', context: { reason: 'unknown-ca' } };
    await expect(connect(endpoint, stranger)).rejects.toMatchObject(unknown);
    await expect(connect(endpoint)).rejects.toMatchObject(unknown);
  });

  it('is distinguished from a cluster without TLS', async () => {
    const { address } = cluster.members[0]!;
    await expect(connect(`http://${address}`, { caFile: ca })).rejects.toMatchObject({
      code: 'etcd.tls',
      context: { reason: 'tls-port' },
    });
    const plain = await EtcdCluster.start();
    try {
      const wrong = connect(`https://${plain.members[0]!.address}`, { caFile: ca });
      await expect(wrong).rejects.toMatchObject({ code: 'etcd.tls', context: { reason: 'plain-port' } });
    } finally {
      await plain.stop();
    }
  });

  it('is reconnected to with the current content of the TLS files', async () => {
    const rotating = path.join(cluster.folder, 'rotating-ca.crt');
    await copyFile(ca, rotating);
    const client = await connect(endpoint, { caFile: rotating, serverName: 'another-host.example' });
    await client.linearizableRevision();

    await copyFile(cluster.certificates!.stranger.ca, rotating);
    await client.linearizableRevision();
    await cluster.members[0]!.kill();
    await cluster.members[0]!.start();
    await expect(client.linearizableRevision()).rejects.toMatchObject({ code: 'etcd.tls' });

    await copyFile(ca, rotating);
    await expect(client.linearizableRevision()).resolves.toBeGreaterThan(0n);
  });
});

await describeWith(requireEtcd(), 'a cluster whose tokens expire after one second', () => {
  let cluster: EtcdCluster;
  let endpoint: string;

  beforeAll(async () => {
    cluster = await EtcdCluster.start({ auth: true, flags: ['--auth-token=simple', '--auth-token-ttl=1'] });
    endpoint = cluster.endpoints[0]!;
  });

  afterAll(() => cluster.stop());

  it('is asked for a new token when the old one has expired', async () => {
    const client = await connect(endpoint, undefined, root);
    const idle = await connect(endpoint, undefined, root);
    const [member] = await client.members();
    await backUp(client);
    await sleep(2500);
    await Promise.all([
      client.streamSnapshot(member!, () => undefined),
      ...[idle.linearizableRevision(), idle.hashKV(member!, 1n), idle.alarms()],
    ]);
  });

  it('is asked for a new token after a restart has invalidated the old one', async () => {
    const client = await connect(endpoint, undefined, root);
    await cluster.members[0]!.kill();
    await cluster.members[0]!.start();
    await backUp(client);
  });

  it('requires a user', async () => {
    const client = await connect(endpoint);
    await expect(client.linearizableRevision()).rejects.toMatchObject({
      code: 'etcd.auth',
      context: { reason: 'user-missing' },
    });
  });

  it('is usable with a configured user after authentication was disabled', async () => {
    await cluster.etcdctl(['auth', 'disable']);
    const client = await connect(endpoint, undefined, root);
    expect(client.isAuthenticated).toBe(false);
    await backUp(client);
  });
});
