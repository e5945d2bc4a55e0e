import { fileURLToPath } from 'node:url';
import { isKlosetError } from '@etcd-kloset/errors';
import {
  parseKeyFileEpoch,
  parseKeyFileLabel,
  readKeyFiles,
  readRecipientKinds,
  type Store,
} from '@etcd-kloset/kloset';
import { type Storage, toPortableAddress } from '@etcd-kloset/storage';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import { type OwnerKeyDescription, type StoreDescription } from './command-arguments.ts';

/** Describes an open store for commands that will run on other machines. The result contains no secret. */
export async function describeStore({ id, storage }: Store): Promise<StoreDescription> {
  const kind = detectStorageKind(storage.url)!;
  const ownerKeys = await listOwnerKeys(storage);
  return {
    id,
    kind,
    address: kind === 'local' ? fileURLToPath(storage.url) : toPortableAddress(storage.url),
    endpoint: storage.server?.isOverridden === true ? storage.server.endpoint : undefined,
    hasIdentity: ownerKeys.length === 0 || ownerKeys.some(({ opensWith }) => opensWith === 'identity'),
    ownerKeys,
  };
}

/** An unreadable key list must not block a recovery, so it yields an empty list. */
async function listOwnerKeys(storage: Storage): Promise<OwnerKeyDescription[]> {
  try {
    return (await readKeyFiles(storage)).flatMap((file): OwnerKeyDescription[] => {
      const name = parseKeyFileLabel(file.name);
      if (name === undefined || parseKeyFileEpoch(file.name) !== undefined) return [];
      return [
        { name, opensWith: readRecipientKinds(file).includes('passphrase') ? 'passphrase' : 'identity' },
      ];
    });
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    return [];
  }
}
