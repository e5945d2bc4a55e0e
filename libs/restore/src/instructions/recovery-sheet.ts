import { type CommandOptions, formatFields, suggestCommand } from '@etcd-kloset/errors';
import { STORAGE_BACKENDS } from '@etcd-kloset/storage/backends';
import { listStoreAccessSetupCommands, type StoreDescription } from './command-arguments.ts';

/**
 * Formats the page that an operator keeps outside the cluster. It has everything that a recovery needs except the secrets.
 *
 * @param hosts the names of the hosts that run etcd, if they are known
 */
export function formatRecoverySheet(
  store: StoreDescription,
  cluster: string,
  hosts: readonly string[] = [],
): string {
  const { address = 'STORE', id, kind, hasIdentity, ownerKeys = [] } = store;
  const keyOption = hasIdentity ? { keyFile: 'identity.txt' } : { passphraseFile: 'passphrase' };
  const storeAccessOptions: CommandOptions['snapshots'] & CommandOptions['recover'] = {
    store: address,
    storeId: id,
    cluster,
    ...keyOption,
  };
  const sshHostList = hosts.join(',') || 'HOST1,HOST2,HOST3';
  const ownerKeyNames = ownerKeys.flatMap(({ name, opensWith }) =>
    (opensWith === 'identity') === hasIdentity ? name : [],
  );
  const indent = (commands: readonly string[]): string[] => commands.map((command) => `     ${command}`);
  return [
    `Recovery sheet for the cluster ${cluster}`,
    'Keep this page with the owner key and the release archive, outside the cluster. It contains no secret.',
    '',
    formatFields([
      ['store', address],
      ['store id', id],
      ['cluster', cluster],
      [
        'owner key',
        `${hasIdentity ? 'an age identity' : 'a passphrase'}${ownerKeyNames.length === 0 ? '' : `: ${ownerKeyNames.join(' or ')}`}`,
      ],
      ['credentials', STORAGE_BACKENDS[kind].credentials],
      ['hosts', '`ssh HOST` must work, as root or as a user with passwordless sudo'],
    ]),
    '',
    `1. On your workstation, put the release archive and the owner key, as ${Object.values(keyOption).join()}, into a folder. Run there:`,
    ...indent([
      'mkdir -p program && tar -xzf etcd-kloset-*.tar.gz -C program --strip-components=1 && export PATH="$PWD/program:$PATH"',
      ...listStoreAccessSetupCommands(store),
      suggestCommand('snapshots', [], storeAccessOptions),
    ]),
    ...(STORAGE_BACKENDS[kind].isBucket
      ? [
          '   - If an intruder has deleted backups from a bucket with versions, run `check --undelete` with the same options.',
        ]
      : []),
    '2. Recover the hosts that run etcd. The command shows its plan, and asks before it changes anything:',
    ...indent([suggestCommand('recover', [], { ssh: sshHostList, ...storeAccessOptions })]),
    '   - With continuous backup, add --time now to include the writes after the newest snapshot.',
    '   - If the hosts are lost, name new ones that have kubeadm, the kubelet and a container runtime.',
    '     Point the load balancer at them first.',
    '   - To return to an earlier state, add --time TIME. To roll back `kubeadm upgrade`, also add --restore-manifests.',
    '   - On k3s, RKE2 and OpenShift, run it on one control-plane host, without --ssh. It prints the remaining steps.',
    '3. If the result is wrong, return to the data from before the recovery:',
    ...indent([suggestCommand('recover', [], { ssh: sshHostList, undo: true })]),
  ].join('\n');
}
