import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { listParameters, withParameters } from '@etcd-kloset/storage';

/** Sets the terms of Object Lock, or removes them. */
export function withObjectLockParameter(address: string, terms: string | undefined): string {
  const otherParameters = listParameters(address).filter(([name]) => name !== 'lock');
  return withParameters(
    address,
    terms === undefined ? otherParameters : [...otherParameters, ['lock', terms]],
  );
}

/** The last part of the path, or else the bucket: `prod` for s3://etcd-backups/prod. */
export function getLastPathComponent(address: string): string {
  return address.replace(/\?.*/s, '').replace(/\/+$/, '').split('/').at(-1)!;
}

/** Returns the absolute path of a store that is a folder. */
export function toFolderPath(address: string): string {
  return path.resolve(address.startsWith('file:') ? fileURLToPath(address) : address);
}
