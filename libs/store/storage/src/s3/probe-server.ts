import { isDeepStrictEqual } from 'node:util';
import { describeError } from '@etcd-kloset/errors';
import { type Storage } from '../storage.ts';
import { isStorageError, StorageError } from '../storage-error.ts';

/** The names of the test objects, in byte order. The first one gets the storage class of chunks. */
const NAMES = ['a/chunks/a', 'b/a', 'b/b', 'c'];
const CONTENTS = Buffer.from('etcd-kloset');
/**
 * The largest tolerated difference between the local clock and the server's. Backups refuse to commit if the clocks
 * differ by more.
 */
const MAX_CLOCK_DIFFERENCE_MS = 5 * 60_000;

/**
 * Tests that a server does everything that a store needs. The credentials need not be allowed to delete, and the test
 * objects then remain.
 *
 * @param probeStorage an empty, hidden prefix whose listings have several pages
 * @param url the store's address, for messages
 * @throws StorageError `storage.unsupported`, or the error of a request
 */
export async function verifyServerCompatibility(probeStorage: Storage, url: string): Promise<void> {
  async function requireServerAbility(
    ability: string,
    request: Promise<unknown>,
    expected: unknown,
  ): Promise<void> {
    const resultOrError = await request.catch((error: unknown) => {
      if (!isStorageError(error) || error.code !== 'storage.bad-answer') throw error;
      return error;
    });
    if (isDeepStrictEqual(resultOrError, expected)) return;
    const errorDetailSuffix = isStorageError(resultOrError)
      ? ` ${describeError(resultOrError).split('\n')[0]!}`
      : '';
    throw new StorageError(
      'storage.unsupported',
      `The server of ${url} does not ${ability}.${errorDetailSuffix}`,
      {
        advice: 'Use another S3 server, or SFTP. docs/stores/s3.md lists the tested servers.',
      },
    );
  }
  async function listNames(after?: string): Promise<string[]> {
    const names: string[] = [];
    for await (const { name } of probeStorage.list('', { after })) names.push(name);
    return names;
  }
  const isModifiedTimeAccurate = async (): Promise<boolean> =>
    Math.abs(+((await probeStorage.stat('c'))?.modified ?? 0) - +(await probeStorage.now())) <
    MAX_CLOCK_DIFFERENCE_MS;

  const writtenNames: string[] = [];
  try {
    // Upload in reverse name order, to detect a server that sorts listings by time.
    for (const name of NAMES.toReversed()) {
      await requireServerAbility('create new objects', probeStorage.put(name, CONTENTS), 'created');
      writtenNames.push(name);
    }
    await requireServerAbility(
      'keep an existing object',
      probeStorage.put('c', Buffer.from('other')),
      'exists',
    );
    await requireServerAbility('return what was stored', probeStorage.get('c'), CONTENTS);
    await requireServerAbility(
      'support ranged reads',
      probeStorage.get('c', { offset: 2, length: 4 }),
      CONTENTS.subarray(2, 6),
    );
    await requireServerAbility('report when an object was written', isModifiedTimeAccurate(), true);
    await requireServerAbility('list new objects completely and in order', listNames(), NAMES);
    await requireServerAbility('continue a listing after a name', listNames('b/a'), NAMES.slice(2));
    await requireServerAbility('list folders', probeStorage.folders(''), ['a', 'b']);
  } finally {
    await Promise.allSettled(writtenNames.map((name) => probeStorage.delete(name)));
  }
}
