import { listObjectInfos } from '../check.ts';
import { StorageError } from '../../storage-error.ts';
import { type ObjectInfo, type Storage } from '../../storage.ts';
import { type LocalPlace } from '../../local/testing/local-test-folder.ts';

/** A deliberate bug in a storage that the conformance suite must detect. */
export interface Fault {
  /** What the broken storage does wrong. */
  readonly does: string;
  /** Part of the title of the check that must detect the fault. */
  readonly foundBy: string;
  readonly injectFault: (storage: Storage, place: LocalPlace) => Storage;
}

export const claimed = { durableFolders: true, exclusivePut: true, readOnlyObjects: true };

export const notFoundError = (): StorageError => new StorageError('storage.not-found', 'It is not there.');

export function joinParts(parts: Uint8Array | readonly Uint8Array[]): Buffer {
  return Buffer.concat(parts instanceof Uint8Array ? [parts] : parts);
}

/** Wraps a storage so that `change` can alter its listings. */
export function withAlteredListings(
  storage: Storage,
  change: (infos: ObjectInfo[], prefix: string) => Iterable<ObjectInfo> | Promise<Iterable<ObjectInfo>>,
): Storage {
  return {
    ...storage,
    async *list(prefix, options) {
      options?.signal?.throwIfAborted();
      yield* await change(await listObjectInfos(storage, prefix), prefix);
    },
  };
}
