import { type Storage, StorageError } from '@etcd-kloset/storage';
import { warnIfDeletedObjectsAreUnknown } from './object-locks.ts';

it('a denied listing of versions is reported as unknown', async () => {
  const warn = jest.fn();
  const versions: Storage['versions'] = {
    list: jest.fn(),
    get: jest.fn(),
    removed: (_, options) =>
      options?.failIfDenied === true
        ? Promise.reject(new StorageError('storage.denied', 'access is denied'))
        : Promise.resolve([]),
  };
  await warnIfDeletedObjectsAreUnknown({ versions }, { warn });
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/unknown whether .*access is denied/)]]);
});
