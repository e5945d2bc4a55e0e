import { setTimeout as sleep } from 'node:timers/promises';
import { describeWith, HttpFaults, MinioServer, requireMinio } from '@etcd-kloset/testing';
import { openStorage } from '../index.ts';
import { type LockReport } from '../storage.ts';

await describeWith(requireMinio(), 'the lock test of a bucket with Object Lock', (program) => {
  let minio: MinioServer;
  let proxy: HttpFaults;

  beforeAll(async () => {
    minio = await MinioServer.start(program);
    await minio.makeBucket('locked', { objectLock: true });
    proxy = await HttpFaults.start(minio.endpoint);
  });
  afterAll(() => Promise.all([proxy.close(), minio.stop()]));

  async function testLock(): Promise<LockReport> {
    const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = minio.credentials;
    const storage = await openStorage(`s3://locked?endpoint=${proxy.endpoint}`, {
      s3Credentials: () => Promise.resolve({ accessKeyId, secretAccessKey }),
    });
    return storage.lock!.verifyEnforcement().finally(() => storage.close());
  }

  it.each([1, 2])('is repeated if upload %d arrives after its lock has ended', async (slowUpload) => {
    let uploads = 0;
    proxy.plan = ({ method, headers }) => {
      if (method !== 'PUT' || ++uploads !== slowUpload) return undefined;
      const untilMs = Date.parse(String(headers['x-amz-object-lock-retain-until-date']));
      return sleep(untilMs - Date.now() + 100, undefined);
    };
    expect(await testLock()).toMatchObject({ enabled: { answer: 'yes' }, enforced: true });
    expect(await minio.request('GET', '/locked?versions')).not.toContain('.lock-probe-');
  });

  it('is inconclusive if the server refuses the upload', async () => {
    const body = '<Error><Code>InvalidArgument</Code></Error>';
    proxy.plan = ({ method }) => (method === 'PUT' ? { kind: 'answer', status: 400, body } : undefined);
    expect(await testLock()).toMatchObject({ enabled: { answer: 'yes' }, enforced: undefined });
  });
});
