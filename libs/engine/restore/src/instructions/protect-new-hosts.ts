import { type CommandOptions, suggestCommand } from '@etcd-kloset/errors';
import { listParameters, withParameters } from '@etcd-kloset/storage';
import { detectStorageKind, type StorageKind } from '@etcd-kloset/storage/backends';

const ACCESS_KEY_PLACEHOLDER = 'ACCESS_KEY_FILE';

/**
 * The step that installs backups on replaced hosts. The recovery sheet and `recover` both print it.
 *
 * Without `--host-credentials`, `setup` would give the hosts the S3 access key of the administrator who runs it. The
 * command therefore always has that option, with a placeholder if the file's name is unknown.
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
  if (installedHost !== undefined && kind === 's3')
    return {
      action: `If you have replaced hosts, protect the new ones. They get the access key and the channels of ${installedHost}`,
      command: suggestCommand('setup', [], options),
    };
  const kinds =
    options.secondStore === undefined ? [kind] : [kind, detectStorageKind(String(options.secondStore))];
  const hostCredentials = kinds.includes('s3')
    ? (options.hostCredentials ?? ACCESS_KEY_PLACEHOLDER)
    : undefined;
  const credentialsNote =
    hostCredentials !== undefined
      ? ` ${String(hostCredentials)} holds the hosts' own access key.`
      : kind === 'local'
        ? ''
        : " They get a copy of this command's credentials for the store.";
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
    }),
  };
}
