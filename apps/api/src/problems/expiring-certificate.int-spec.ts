import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { type ClusterRequest, TARGET_UID } from '@etcd-kloset/platform';
import { describeWith, needs, RedisServer, requireRedis, temporaryFolder } from '@etcd-kloset/testing';
import { call, untilScanned } from '../spec-support/call.ts';
import { startTestApi, type TestApi } from '../spec-support/test-api.ts';
import { makeTestStore, type TestStore } from '../spec-support/test-store.ts';

const folder = temporaryFolder();

await describeWith(requireRedis(), 'the remedy for an expiring certificate', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let api: TestApi;

  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    api = await startTestApi({ redisUrl: redis.url, stores: { main: store } });
    await untilScanned(api, 'main');
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    store.remove();
  });

  async function runShell(command: string): Promise<void> {
    const env = { PATH: process.env['PATH'], KLOSET_API: `${api.url}/v1`, KLOSET_KEY: api.tokens.admin };
    await promisify(execFile)('sh', ['-c', command], { cwd: folder, env });
  }

  async function issueCertificate(days: number): Promise<Record<'cert' | 'key', string>> {
    await runShell(
      `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=root -days ${days} -out client.crt -keyout client.key`,
    );
    const read = (name: string): Promise<string> => readFile(path.join(folder, name), 'utf8');
    return { cert: await read('client.crt'), key: await read('client.key') };
  }

  async function register(cluster: string, fields: Partial<ClusterRequest> = {}): Promise<void> {
    const credentials = await issueCertificate(10);
    const body = { store: 'main', endpoints: ['https://127.0.0.1:1'], credentials, ...fields };
    await call(api, 'putCluster', 201, { params: { cluster }, body });
  }

  async function readRemedy(cluster: string): Promise<string | undefined> {
    const { body } = await call(api, 'readCluster', 200, { params: { cluster } });
    return body.status.health.warnings.find(({ code }) => code === 'certificate.expiring')?.advice;
  }

  needs({ program: 'curl' }, { program: 'jq' }).it(
    'prints a command that replaces the stored copy',
    async () => {
      const cluster = "ann's $(shop)";
      await register(cluster);
      const [, command] = /`(jq .*)`/.exec((await readRemedy(cluster))!)!;
      await issueCertificate(365);
      await runShell(command!);
      await runShell(command!);
      expect(await readRemedy(cluster)).toBeUndefined();
    },
  );

  it('says to renew on the hosts if a join job sends the certificate', async () => {
    await register('joined', { join: { id: 'a'.repeat(32), member: 'cp1' } });
    expect(await readRemedy('joined')).toContain('The join job then replaces the copy');
  });

  it('names the Secret of a BackupTarget, because the controller would overwrite the copy', async () => {
    await register('shop.etcd', { labels: { [TARGET_UID]: '1' } });
    expect(await readRemedy('shop.etcd')).toContain("the Secret that the BackupTarget's `tls.cert` names");
  });
});
