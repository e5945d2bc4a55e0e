import { describeWith, requireVersitygw, VersityServer } from '@etcd-kloset/testing';
import { conformanceChecks, defineConformanceSuite, runCheck, type StoragePlace } from '../conformance.ts';
import { withRetry } from '../storage-wrappers.ts';
import { openWithCredentials } from './testing/open-with-credentials.ts';

const claimed = { durableFolders: true, exclusivePut: true, readOnlyObjects: false };

await describeWith(requireVersitygw(), 'on versitygw', (program) => {
  let server: VersityServer;

  beforeAll(async () => {
    server = await VersityServer.start(program);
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
      // Use retries, because the server occasionally fails under load.
      open: () =>
        Promise.resolve(withRetry(openWithCredentials(url, server.credentials, { namesPerPage: 15 }))),
      remove: () => Promise.resolve(),
      many: 40,
      crowd: 20,
    });
  }

  defineConformanceSuite('a storage in a bucket', () => placeIn('plain'), claimed, { inOneProcess: true });

  /** Versioning only changes how objects are put and deleted, so only those checks are repeated. */
  describe('a storage in a bucket that keeps versions', () => {
    for (const check of [...conformanceChecks.delete, ...conformanceChecks.put]) {
      if (check.needs?.some((capability) => !claimed[capability]) === true) continue;
      if (/large|parts|buffers/.test(check.title)) continue;
      it(check.title, () => runCheck(check, () => placeIn('versions'), claimed));
    }
  });
});
