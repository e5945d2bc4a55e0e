import { DISK_TMPDIR } from '@etcd-kloset/testing';
import { conformanceChecks, defineConformanceSuite, runCheck } from '../conformance.ts';
import { withRequestCounts } from '../counting-storage.ts';
import { withRetry } from '../storage-wrappers.ts';
import { type LocalPlace, createLocalTestFolder } from './testing/local-test-folder.ts';

const claimed = { durableFolders: true, exclusivePut: true, readOnlyObjects: true };

defineConformanceSuite('a folder on this machine', () => createLocalTestFolder(DISK_TMPDIR), claimed);

/**
 * The wrappers must keep all guarantees. Multi-process checks are skipped, because child processes would
 * bypass the wrappers.
 */
describe('a folder wrapped in withRetry and withRequestCounts', () => {
  const { races: _races, crashes: _crashes, ...others } = conformanceChecks;

  async function decoratedPlace(): Promise<LocalPlace> {
    const place = await createLocalTestFolder();
    return {
      ...place,
      many: 100,
      crowd: 40,
      open: async () => withRetry(withRequestCounts(await place.open())),
    };
  }

  for (const check of Object.values(others).flat()) {
    it(check.title, () => runCheck(check, decoratedPlace, claimed));
  }
});
