import { type CommandOptions, suggestCommand } from '@etcd-kloset/errors';
import { findParameter, listParameters, withParameters } from '@etcd-kloset/storage';
import { detectStorageKind, type StorageKind } from '@etcd-kloset/storage/backends';

/** The placeholder for the file with the hosts' credentials. A folder needs none. */
export function nameCredentialsFile(kind: StorageKind | undefined): string | undefined {
  if (kind === undefined || kind === 'local') return undefined;
  return kind === 's3' ? 'ACCESS_KEY_FILE' : 'CREDENTIALS_FILE';
}

/**
 * The step that installs backups on replaced hosts. The recovery sheet and `recover` both print it.
 *
 * The command names the files with the hosts' credentials, by placeholders if their names are unknown.
 *
 * @param installedHost a host that has kept its installation, from which `setup` copies the credentials instead
 * @returns `action` is a text without its final punctuation
 */
export function describeHowToProtectNewHosts(
  kind: StorageKind,
  { store, ...otherOptions }: CommandOptions['setup'] & { readonly store: string },
  installedHost?: string,
): { action: string; command: string } {
  // The stored policy has the terms of the lock, which an old command must not change back.
  const parameters = listParameters(store).filter(([name]) => name !== 'lock');
  const options = { ssh: otherOptions.ssh, store: withParameters(store, parameters), ...otherOptions };
  if (installedHost !== undefined && kind !== 'local')
    return {
      action: `If you have replaced hosts, protect the new ones. They get the ${kind === 's3' ? 'access key' : 'credentials'} and the channels of ${installedHost}`,
      command: suggestCommand('setup', [], options),
    };
  const secondStore = options.secondStore === undefined ? undefined : String(options.secondStore);
  const secondKind = secondStore === undefined ? undefined : detectStorageKind(secondStore);
  const kinds = [kind, secondKind];
  const sharesAccessKey =
    kinds.every((each) => each === 's3') &&
    findParameter(store, 'profile') === findParameter(secondStore!, 'profile');
  const hostCredentials = options.hostCredentials ?? nameCredentialsFile(kind);
  const secondStoreCredentials =
    options.secondStoreCredentials ??
    (sharesAccessKey ? undefined : nameCredentialsFile(secondKind)?.replace(/^/, 'SECOND_'));
  const credentialsNote = [
    hostCredentials &&
      ` ${String(hostCredentials)} holds the hosts' own ${kind === 's3' ? 'access key' : 'credentials'}.`,
    secondStoreCredentials &&
      ` ${String(secondStoreCredentials)} holds their credentials for the second store.`,
  ].join('');
  // `setup --ssh` accepts no folder.
  const hasFolder = kinds.includes('local');
  const placeNote = hasFolder
    ? " Run this as root on each of them, with the owner key and the store's folder there."
    : '';
  return {
    action: `If you have replaced hosts, protect the new ones.${placeNote}${credentialsNote} Add your --heartbeat and --notify again`,
    command: suggestCommand('setup', [], {
      ...options,
      ...(hasFolder && { ssh: undefined, sshProgram: undefined }),
      // Nothing locks such a store, so `setup` refuses it without this option.
      ...((kind === 'sftp' || kind === 'local') && { allowDelete: true }),
      hostCredentials,
      secondStoreCredentials,
    }),
  };
}
