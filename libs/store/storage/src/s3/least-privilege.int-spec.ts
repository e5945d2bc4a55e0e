import { PutBucketPolicyCommand } from '@aws-sdk/client-s3';
import { describeWith, requireVersitygw, VersityServer } from '@etcd-kloset/testing';
import { withRetry } from '../storage-wrappers.ts';
import {
  connectWithCredentials,
  type KeyPair,
  openWithCredentials,
} from './testing/open-with-credentials.ts';

// MinIO cannot run these tests, because its s3:ListBucket includes s3:ListBucketVersions.
await describeWith(requireVersitygw(), 'credentials that may only put, get and list', (program) => {
  let server: VersityServer;
  let writer: KeyPair;

  beforeAll(async () => {
    server = await VersityServer.start(program);
    writer = await server.addUser('writer');
  });
  afterAll(() => server.stop());

  /** Creates a bucket with the minimal permissions from docs/stores/s3.md as its bucket policy. */
  async function makeBucket(
    name: string,
    objectLock: boolean,
    further: readonly string[] = [],
  ): Promise<void> {
    await server.makeBucket(name, { objectLock });
    const owner = connectWithCredentials(server.url(name), server.credentials);
    const allow = (action: string[], resource: string): object => ({
      Effect: 'Allow',
      Principal: { AWS: [writer.AWS_ACCESS_KEY_ID] },
      Action: action,
      Resource: resource,
    });
    await owner.client.send(
      new PutBucketPolicyCommand({
        Bucket: name,
        Policy: JSON.stringify({
          Version: '2012-10-17',
          Statement: [
            allow(['s3:ListBucket'], `arn:aws:s3:::${name}`),
            allow(['s3:PutObject', 's3:GetObject', ...further], `arn:aws:s3:::${name}/*`),
          ],
        }),
      }),
    );
    owner.close();
  }

  it.each([
    ['plain', false],
    ['locked', true],
  ])('are enough for a backup to a %s bucket', async (bucket, objectLock) => {
    await makeBucket(bucket, objectLock);
    const storage = withRetry(openWithCredentials(server.url(bucket, 'place'), writer));
    expect(await storage.put('kloset.json', Buffer.from('{}'))).toBe('created');
    expect(await storage.put('kloset.json', Buffer.from('[]'))).toBe('exists');
    expect(await storage.put('clusters/a/chunks/0', Buffer.alloc(100_000))).toBe('created');
    expect((await storage.get('kloset.json')).toString()).toBe('{}');
    expect(await storage.get('clusters/a/chunks/0', { offset: 5, length: 10 })).toHaveLength(10);
    expect(await storage.stat('kloset.json')).toMatchObject({ size: 2 });
    expect(await storage.stat('not-there')).toBeUndefined();
    expect(await storage.folders('clusters/')).toEqual(['a']);
    const names: string[] = [];
    for await (const { name } of storage.list('')) names.push(name);
    expect(names).toEqual(['clusters/a/chunks/0', 'kloset.json']);
    expect(Math.abs((await storage.now()).getTime() - Date.now())).toBeLessThan(60_000);

    await expect(storage.delete('kloset.json')).rejects.toMatchObject({ code: 'storage.denied' });
    expect((await storage.get('kloset.json')).toString()).toBe('{}');
    await storage.close();
  });

  it('plus delete, but not list versions, never hide an object that stays in the bucket', async () => {
    const may = ['s3:DeleteObject', 's3:GetObjectRetention'];
    await makeBucket('seen', true, may);
    const owner = openWithCredentials(`${server.url('seen')}&lock=compliance:3d`, server.credentials);
    await owner.put('locked', Buffer.from('bytes'));
    await owner.close();
    const storage = openWithCredentials(server.url('seen'), writer);
    await storage.put('free', Buffer.from('bytes'));
    await expect(storage.delete('locked')).rejects.toMatchObject({
      code: 'storage.locked',
      message: expect.stringContaining('is locked in compliance mode until 2') as string,
    });
    await expect(storage.delete('free')).rejects.toMatchObject({
      code: 'storage.denied',
      message: expect.stringContaining('was not removed: the bucket keeps versions') as string,
    });
    for (const name of ['locked', 'free']) expect((await storage.get(name)).toString()).toBe('bytes');
    await storage.delete('not-there');
    await storage.close();

    await makeBucket('unversioned', false, may);
    const plain = openWithCredentials(server.url('unversioned'), writer);
    await plain.put('a', Buffer.from('bytes'));
    await plain.delete('a');
    expect(await plain.stat('a')).toBeUndefined();
    await plain.close();
  });

  it('see no deleted objects, unless the caller requires that listing', async () => {
    await makeBucket('hidden', true);
    const storage = openWithCredentials(server.url('hidden'), writer);
    expect(await storage.versions!.removed!('')).toEqual([]);
    await expect(storage.versions!.removed!('', { failIfDenied: true })).rejects.toThrow(
      'the request needs s3:ListBucketVersions',
    );
    await storage.close();
  });

  it('make the lock test inconclusive instead of successful', async () => {
    await makeBucket('probed', true);
    const storage = openWithCredentials(server.url('probed'), writer);
    const { enforced, reason } = await storage.lock!.verifyEnforcement();
    expect(enforced).toBeUndefined();
    expect(reason).toContain('these credentials may not');
    await storage.close();
  });
});
