import { describeWith, requireMinio, MinioServer } from '@etcd-kloset/testing';
import { conformanceChecks, defineConformanceSuite, runCheck, type StoragePlace } from '../conformance.ts';
import { type StorageError } from '../storage-error.ts';
import { openWithCredentials } from './testing/open-with-credentials.ts';

const claimed = { durableFolders: true, exclusivePut: true, readOnlyObjects: false };

await describeWith(requireMinio(), 'on MinIO,', (program) => {
  let server: MinioServer;

  beforeAll(async () => {
    server = await MinioServer.start(program);
    await server.makeBucket('plain');
    await server.makeBucket('versions', { objectLock: true });
  });
  afterAll(() => server.stop());

  let places = 0;
  function placeIn(bucket: string): Promise<StoragePlace> {
    // These prefixes overlap (place-1, place-10), which tests that they are kept apart.
    const url = server.url(bucket, `place-${places++}`);
    return Promise.resolve({
      address: { url, env: server.credentials },
      // There are no retries, because a healthy server must not cause any.
      open: () => Promise.resolve(openWithCredentials(url, server.credentials, { namesPerPage: 15 })),
      remove: () => Promise.resolve(),
      many: 40,
      crowd: 20,
    });
  }

  defineConformanceSuite('a storage in a bucket', () => placeIn('plain'), claimed, { inOneProcess: true });

  it('a put reports a quota or revoked credentials for uploads of every size, instead of a reset connection', async () => {
    await server.makeBucket('small');
    await server.setQuota('small', 1);
    const storage = openWithCredentials(server.url('small'), await server.addUser('writer'));
    const putAllSizes = async (): Promise<Set<unknown>> => {
      const codes = new Set<unknown>();
      for (const size of [10, 8e6, 8e6, 1e6, 8e6, 10])
        codes.add(
          await storage.put('a', Buffer.alloc(size)).catch((error: unknown) => (error as StorageError).code),
        );
      return codes;
    };
    expect(await putAllSizes()).toEqual(new Set(['storage.full']));
    await server.removeUser('writer');
    expect(await putAllSizes()).toEqual(new Set(['storage.bad-credentials']));
    await storage.close();
  });

  /** Versioning only changes how objects are put and deleted, so only those checks are repeated. */
  describe('a storage in a bucket that keeps versions', () => {
    for (const check of [...conformanceChecks.delete, ...conformanceChecks.put]) {
      if (check.needs?.some((capability) => !claimed[capability]) === true) continue;
      if (/large|parts|buffers/.test(check.title)) continue;
      it(check.title, () => runCheck(check, () => placeIn('versions'), claimed));
    }
  });
});
