import { formatShellCommand } from '@etcd-kloset/errors';
import { STORAGE_BACKENDS, type StorageKind } from '@etcd-kloset/storage/backends';

/** Describes a store for commands that will run on other machines. */
export interface StoreDescription {
  /** Undefined if the reader may not see the address. The commands then contain the placeholder `STORE`. */
  readonly address: string | undefined;
  /** The address of an API that serves the backups. The commands then need neither the store nor the owner key. */
  readonly api?: string | undefined;
  readonly id: string;
  readonly kind: StorageKind;
  /** The server's endpoint, if it comes from the environment instead of the address. */
  readonly endpoint?: string | undefined;
  /** Whether any owner has an age identity. Otherwise all owners use passphrases. */
  readonly hasIdentity: boolean;
  readonly ownerKeys?: readonly OwnerKeyDescription[] | undefined;
}

export interface OwnerKeyDescription {
  /** The label that `keys list` shows. */
  readonly name: string;
  readonly opensWith: 'identity' | 'passphrase';
}

/**
 * Builds the store arguments of a command. They include the store's id, so that a new host cannot accept a different
 * store.
 */
export function buildStoreAndKeyArguments({
  address = 'STORE',
  id,
  hasIdentity,
  api,
}: StoreDescription): string[] {
  if (api !== undefined) return ['--api', api];
  const ownerKeyArguments = hasIdentity
    ? ['--key-file', 'identity.txt']
    : ['--passphrase-file', 'passphrase'];
  return ['--store', address, '--store-id', id, ...ownerKeyArguments];
}

/** Selects a restore point, by revision or by time but not both. */
export interface RestorePointChoice {
  readonly revision?: number | undefined;
  readonly time?: Date | 'now' | undefined;
  /**
   * `latest` if the commands should search for the snapshot that has the restore point. Default: the
   * snapshot's id.
   */
  readonly reference?: string | undefined;
}

export function buildRestorePointArguments({ revision, time }: RestorePointChoice): readonly string[] {
  if (time !== undefined) return ['--time', time === 'now' ? time : time.toISOString()];
  return revision === undefined ? [] : ['--revision', String(revision)];
}

/** The shell commands that give another machine access to a store. The user fills in each `…`. */
export function listStoreAccessSetupCommands({ kind, endpoint, api }: StoreDescription): string[] {
  if (api !== undefined) return [];
  return [
    ...STORAGE_BACKENDS[kind].signInCommands,
    ...(endpoint === undefined ? [] : [formatShellCommand(['export', `AWS_ENDPOINT_URL=${endpoint}`])]),
  ];
}
