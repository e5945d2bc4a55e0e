import { StorageError, type StorageErrorCode } from '@etcd-kloset/storage';
import { isObjectError, KlosetStoreError } from './errors.ts';

const refused = (code: StorageErrorCode, retryable = false): StorageError =>
  new StorageError(code, 'It cannot be read.', { retryable });

describe('a read error', () => {
  it.each([
    ['damaged', new KlosetStoreError('object.rotten', 'It is damaged.')],
    ['in cold storage', refused('storage.frozen')],
    ['not accessible', refused('storage.denied')],
    ['on a bad sector', refused('storage.io')],
  ])('is an object error if the object is %s', (_, error) => {
    expect(isObjectError(error)).toBe(true);
  });

  it.each([
    ['a server that is temporarily unavailable', refused('storage.unreachable', true)],
    ['a server that rejects all connections', refused('storage.unreachable')],
    ['a disk that is not mounted any more', refused('storage.missing')],
    ['a store that was closed', refused('storage.closed')],
    ['a signal', new Error('interrupted by SIGINT')],
  ])('is not an object error if it is caused by %s', (_, error) => {
    expect(isObjectError(error)).toBe(false);
  });
});
