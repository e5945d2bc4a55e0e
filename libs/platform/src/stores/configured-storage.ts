import { openStorage, type Storage } from '@etcd-kloset/storage';
import { type StoreConfig } from '../config/configuration.ts';
import { s3Credentials } from './store-keys-and-credentials.ts';

/** Opens the storage of a store with the credentials in its configuration. `create` also creates a missing folder. */
export function openConfiguredStorage(
  { name, url, s3 }: StoreConfig,
  { create = false } = {},
): Promise<Storage> {
  return openStorage(url, {
    create,
    s3Credentials: s3 === undefined ? undefined : () => s3Credentials({ name, ...s3 }),
  });
}
