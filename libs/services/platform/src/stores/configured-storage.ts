import { type OpenOptions } from '@etcd-kloset/storage';
import { type StoreConfig } from '../config/configuration.ts';
import { readS3Credentials } from './store-keys-and-credentials.ts';

/** Returns the options that open the storage of a store with the credentials in its configuration. */
export function buildConfiguredStorageOptions({ name, s3 }: StoreConfig): OpenOptions {
  return { s3Credentials: s3 === undefined ? undefined : () => readS3Credentials({ name, ...s3 }) };
}
