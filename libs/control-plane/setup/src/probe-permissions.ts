/* Finds out what the hosts' credentials allow, with small objects in a hidden folder that listings skip. */
import { isKlosetError, type KlosetError, type Probe } from '@etcd-kloset/errors';
import { CONFIG_FILES } from '@etcd-kloset/hosts';
import {
  findParameter,
  isCertificateError,
  isStorageError,
  type OpenOptions,
  openStorageWithRetry,
  type Storage,
} from '@etcd-kloset/storage';
import { detectStorageKind, isBucketAddress } from '@etcd-kloset/storage/backends';
import { parseCredentialsFile } from '@etcd-kloset/storage/s3-access';
import { SetupError } from './errors.ts';
import { type StoreAccess } from './store-access.ts';
import { withObjectLockParameter } from './store-address.ts';

const RETRY_TIMEOUT_MS = 5000;
const CONTENT = Buffer.from('probe\n');
const CREDENTIAL_ERRORS = ['setup.no-credentials', 'storage.denied', 'storage.bad-credentials'];
const NEEDS_HOST: Probe = { answer: 'unknown', reason: 'only the hosts can test their credentials' };

interface ProbeOptions extends Pick<OpenOptions, 's3Credentials'> {
  readonly extendsLocks: boolean;
  readonly signal: AbortSignal;
}

/** Whether other credentials, or another policy for them, would correct the error. */
export function isCredentialError(error: unknown): error is KlosetError {
  return isKlosetError(error) && CREDENTIAL_ERRORS.includes(error.code) && !isCertificateError(error);
}

/** Runs {@link probeStorePermissions} on this machine, with those credentials of the hosts that it has. */
export async function probeWhetherHostsCanDelete(
  address: string,
  accesses: readonly StoreAccess[],
  options: ProbeOptions,
): Promise<Probe> {
  if (detectStorageKind(address) !== 's3') return isBucketAddress(address) ? NEEDS_HOST : { answer: 'yes' };
  const probes: Probe[] = [];
  for (const credentials of listHostAccessKeys(accesses)) {
    probes.push(
      credentials === undefined
        ? NEEDS_HOST
        : await probeStorePermissions(address, {
            ...options,
            s3Credentials: () => Promise.resolve(credentials),
          }),
    );
  }
  return combineDeleteProbes(probes);
}

/** Lists the hosts' different access keys, with undefined for credentials that only a host has. */
function listHostAccessKeys(accesses: readonly StoreAccess[]): ReturnType<typeof parseCredentialsFile>[] {
  // These variables take precedence over the default profile of the credentials file.
  const fileTexts = accesses.map(({ files, variables }) =>
    variables['AWS_ACCESS_KEY_ID'] || variables['AWS_PROFILE'] ? '' : files[CONFIG_FILES.s3Credentials]!,
  );
  return [...new Set(fileTexts)].map((text) => parseCredentialsFile(text));
}

/** Whether a host's S3 credentials can write to a folder that the policy for one cluster leaves out. */
export async function probeWritesOutsideCluster(
  address: string,
  accesses: readonly StoreAccess[],
  signal: AbortSignal,
): Promise<Probe> {
  const folderAddress = toFolderAddress(withObjectLockParameter(address, undefined), 'clusters/.setup-probe');
  let result: Probe = { answer: 'no' };
  for (const credentials of listHostAccessKeys(accesses)) {
    if (credentials === undefined) {
      result = NEEDS_HOST;
      continue;
    }
    const storage = await openStorageWithRetry(
      folderAddress,
      { s3Credentials: () => Promise.resolve(credentials) },
      { signal, giveUpAfterMs: RETRY_TIMEOUT_MS },
    );
    try {
      await storage.put('unlocked', CONTENT);
      return { answer: 'yes' };
    } catch (error) {
      if (!isStorageError(error)) throw error;
      if (error.code !== 'storage.denied' || isCertificateError(error))
        result = { answer: 'unknown', reason: error.message };
    } finally {
      await storage.close();
    }
  }
  return result;
}

function toFolderAddress(address: string, folder: string): string {
  return address.replace(/\/*(?=\?|$)/, `/${folder}`);
}

/** Whether any host can delete. */
export function combineDeleteProbes(probes: readonly Probe[]): Probe {
  return (
    probes.find(({ answer }) => answer === 'yes') ??
    probes.find(({ answer }) => answer === 'unknown') ?? { answer: 'no' }
  );
}

async function withProbeFolder(
  address: string,
  { signal, extendsLocks: _extendsLocks, ...credentials }: ProbeOptions,
  work: (storage: Storage) => Promise<unknown>,
): Promise<void> {
  const storage = await openStorageWithRetry(toFolderAddress(address, '.setup-probe'), credentials, {
    signal,
    giveUpAfterMs: RETRY_TIMEOUT_MS,
  });
  await work(storage).finally(() => storage.close());
}

/**
 * This test deletes nothing, so several hosts can run it at once.
 *
 * @throws SetupError `setup.no-credentials` if the credentials could not store a backup, or read its lock
 */
export async function requireBackupPermissions(address: string, options: ProbeOptions): Promise<void> {
  if (!isBucketAddress(address)) return;
  try {
    // A probe object may be impossible to delete, so every run uses the same names.
    if (findParameter(address, 'lock') !== undefined)
      await withProbeFolder(address, options, (storage) => storage.put('locked', CONTENT));
    await withProbeFolder(withObjectLockParameter(address, undefined), options, async (storage) => {
      await storage.put('unlocked', CONTENT);
      await storage.get('unlocked');
      if (!options.extendsLocks) return;
      await storage.lock?.getLock('unlocked');
      await storage.versions?.removed?.('', { failIfDenied: true });
    });
  } catch (error) {
    if (!isCredentialError(error)) throw error;
    throw new SetupError(
      'setup.no-credentials',
      `the hosts' credentials cannot store backups: ${error.message}`,
      {
        advice: `${error.advice ?? ''} Correct their permissions, or give other credentials with --host-credentials.`,
      },
    );
  }
}

/**
 * @returns whether the credentials can delete
 * @throws the errors of {@link requireBackupPermissions}
 */
export async function probeStorePermissions(address: string, options: ProbeOptions): Promise<Probe> {
  if (!isBucketAddress(address)) return { answer: 'yes' };
  await requireBackupPermissions(address, options);
  try {
    await withProbeFolder(withObjectLockParameter(address, undefined), options, (storage) =>
      storage.delete('unlocked'),
    );
    return { answer: 'yes' };
  } catch (error) {
    if (!isStorageError(error)) throw error;
    if (error.code === 'storage.denied') return { answer: 'no' };
    if (error.code === 'storage.locked')
      return { answer: 'unknown', reason: 'the bucket has locked the test object' };
    throw error;
  }
}
