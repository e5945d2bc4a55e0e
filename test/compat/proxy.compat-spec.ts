import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import {
  describeWith,
  EtcdCluster,
  MinioServer,
  requireEtcd,
  requireMinio,
  requireTinyproxy,
  temporaryFolder,
  Tinyproxy,
} from '@etcd-kloset/testing';
import { runCommand, runJson } from '../e2e/support/command.ts';

const folder = temporaryFolder();
const tools = Promise.all([requireTinyproxy(), requireMinio(), requireEtcd()]);

await describeWith(tools, 'through tinyproxy,', ([proxyProgram, minioProgram]) => {
  let proxy: Tinyproxy;
  let minio: MinioServer;
  let etcd: EtcdCluster;
  beforeAll(async () => {
    [proxy, minio, etcd] = await Promise.all([
      Tinyproxy.start(proxyProgram),
      MinioServer.start(minioProgram),
      EtcdCluster.start(),
    ]);
    // A chunk of this size is uploaded with `Expect: 100-continue`.
    const client = await etcd.createClient();
    for (const key of ['a', 'b', 'c']) await client.put(key, randomBytes(1_000_000));
  });
  afterAll(() => Promise.all([proxy.stop(), minio.stop(), etcd.stop()]));

  describe.each(['https', 'http'] as const)('to an %s:// server', (scheme) => {
    const wrongPassword = (): NodeJS.ProcessEnv => {
      const url = proxy.environment.HTTPS_PROXY;
      // Without a tunnel, tinyproxy's 401 for a wrong password looks like the server's, so the password is omitted.
      return { HTTPS_PROXY: url.replace('secret', 'wrong'), HTTP_PROXY: url.replace('backup:secret@', '') };
    };

    it('a store is created, written, pruned, checked and restored, and reports its errors', async () => {
      await minio.makeBucket(scheme);
      const key = path.join(folder, `${scheme}.key`);
      const env = {
        ...proxy.environment,
        ...minio.credentials,
        XDG_CACHE_HOME: folder,
        ETCD_KLOSET_STORE: `s3://${scheme}/etcd?endpoint=${await proxy.exposeLocalServer(minio.endpoint, scheme)}`,
        ETCD_KLOSET_KEY_FILE: key,
      };
      const backup = ['backup', '--endpoints', etcd.endpoints.join(), '--cluster'];
      await runJson(['init', '--generate-identity', key], env);
      for (let count = 0; count < 2; count++) await runJson([...backup, 'prod'], env);
      expect(await runJson(['forget', '--keep-last', '1', '--prune'], env)).toMatchObject({
        prune: { clusters: [{ removed: [expect.any(String)] }] },
      });
      expect(await runJson(['check', '--read-data'], env)).toMatchObject({ sound: true });
      await runJson(['restore', 'latest', '--output', path.join(folder, `${scheme}.db`)], env);

      const refused = await runCommand(['snapshots', '--retry-timeout', '1ms'], {
        ...env,
        ...wrongPassword(),
      });
      expect(refused).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('Check the user name and password in') as string,
      });
      await minio.setQuota(scheme, 1_000_000);
      const full = await runCommand([...backup, 'other', '--retry-timeout', '5s'], env);
      // Without a tunnel, tinyproxy drops a response that arrives before it has sent the whole upload.
      const cause =
        scheme === 'https' ? /the quota is used up/ : /the quota is used up|(closed|reset) the connection/;
      expect(full).toMatchObject({ code: 1, stderr: expect.stringMatching(cause) as string });
    });

    it('a notification is delivered', async () => {
      const bodies: string[] = [];
      const receiver = createServer((request, response) => {
        void text(request).then((body) => response.end(String(bodies.push(body))));
      });
      await once(receiver.listen(0, '127.0.0.1'), 'listening');
      try {
        const url = await proxy.exposeLocalServer(
          `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`,
          scheme,
        );
        const config = path.join(folder, `${scheme}.yaml`);
        writeFileSync(
          config,
          JSON.stringify({ webhooks: [{ name: 'chat', format: 'slack', url, allowPrivate: true }] }),
        );
        const notify = ['services', 'notify', '--config', config];
        const refused = await runCommand(notify, { ...proxy.environment, ...wrongPassword() });
        expect([refused.code, refused.stdout + refused.stderr]).toEqual([
          1,
          expect.stringContaining('_PROXY refused'),
        ]);
        await runJson(notify, proxy.environment);
        expect(bodies).toEqual([expect.stringContaining('This is a test of webhook chat')]);
      } finally {
        receiver.close();
      }
    });
  });
});
