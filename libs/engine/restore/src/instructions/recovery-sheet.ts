import path from 'node:path';
import { type CommandOptions, formatFields, suggestCommand } from '@etcd-kloset/errors';
import { STORAGE_BACKENDS } from '@etcd-kloset/storage/backends';
import { type StoreDescription } from './command-arguments.ts';
import { getDistribution, type RecoveredDistribution } from './detect-distribution.ts';
import { describeHowToProtectNewHosts } from './protect-new-hosts.ts';
import { describeCredentials, describeLostStoreProcedure, listSignInCommands } from './sheet-stores.ts';

/** What is known about an installation. The sheet has a placeholder or a general hint for the rest. */
export interface SheetFacts {
  /** The ssh destinations of the hosts that run etcd. */
  readonly hosts?: readonly string[];
  /** The control-plane hosts that run no member. */
  readonly apiServers?: readonly string[];
  readonly distribution?: RecoveredDistribution;
  readonly isEtcdUnderSystemd?: boolean;
  /** Set for an etcd that no unit describes, and that `recover` therefore cannot stop or start. */
  readonly restoreOptions?: Pick<CommandOptions['restore'], 'name' | 'initialCluster'> | undefined;
  /** The store to which the hosts copy the backups. */
  readonly secondStore?: StoreDescription | undefined;
  /** The name of the owner key's file. */
  readonly keyOption?: { readonly keyFile: string } | { readonly passphraseFile: string } | undefined;
  readonly hostOptions?: Pick<CommandOptions['recover'], 'member' | 'sshProgram'>;
  /**
   * The options with which `setup` repeats the installation. Undefined unless `setup` made it. A setting of the stored
   * policy does not belong here, because an old sheet would revert later changes.
   */
  readonly setupOptions?: CommandOptions['setup'];
}

const RESTORED_DATA_DIR = 'etcd-restored';

/** The folder can have the archives of several platforms, so the first command uses one whose program starts. */
const INSTALL_COMMANDS = {
  '.tar.gz':
    'for f in etcd-kloset-*.tar.gz; do d="$PWD/${f%.tar.gz}"; tar -xzf "$f" && "$d/etcd-kloset" --version 2>/dev/null && PATH="$d:$PATH"; done',
  '.tgz': 'npm install -g ./etcd-kloset-*.tgz',
  '.deb': 'sudo apt install ./etcd-kloset_*_"$(dpkg --print-architecture)".deb',
  '.rpm': 'sudo dnf install ./etcd-kloset-*."$(uname -m)".rpm',
};

/** Formats the page that an operator keeps outside the cluster. It has everything that a recovery needs except the secrets. */
export function formatRecoverySheet(
  store: StoreDescription,
  cluster: string,
  facts: SheetFacts = {},
): string {
  const { address = 'STORE', id, kind, ownerKeys = [] } = store;
  const { hosts = [], apiServers = [], distribution, setupOptions, restoreOptions, secondStore } = facts;
  // The recovery can run on another workstation, where the archive is in the folder of the owner key.
  const sshProgram = facts.hostOptions?.sshProgram && path.basename(String(facts.hostOptions.sshProgram));
  const hostOptions = { member: facts.hostOptions?.member, sshProgram };
  const keyOption =
    facts.keyOption ?? (store.hasIdentity ? { keyFile: 'identity.txt' } : { passphraseFile: 'passphrase' });
  const hasIdentity = 'keyFile' in keyOption;
  const { detection, ownRestore } = getDistribution(distribution ?? 'kubeadm');
  const storeAccessOptions: CommandOptions['snapshots'] & CommandOptions['recover'] = {
    store: address,
    storeId: id,
    cluster,
    ...keyOption,
  };
  const targetOptions: CommandOptions['recover'] =
    detection === undefined
      ? { distribution }
      : {
          ssh: hosts.join(',') || 'HOST1,HOST2,HOST3',
          apiServers: apiServers.join(',') || undefined,
          ...hostOptions,
        };
  const ownerKeyNames = ownerKeys.flatMap(({ name, opensWith }) =>
    (opensWith === 'identity') === hasIdentity ? name : [],
  );
  const protection =
    setupOptions &&
    describeHowToProtectNewHosts(kind, {
      ssh: [...apiServers, ...hosts].join(','),
      ...hostOptions,
      ...storeAccessOptions,
      ...setupOptions,
      store: address,
    });
  const lostStore = secondStore && describeLostStoreProcedure(store, secondStore);
  const rehearses = ownRestore === undefined && restoreOptions === undefined;
  return [
    `Recovery sheet for the cluster ${cluster}`,
    'Keep this page outside the cluster, with the owner key and the file that you installed the program from. It contains no secret.',
    '',
    formatFields([
      ['store', address],
      ['store id', id],
      ['cluster', cluster],
      [
        'owner key',
        `${hasIdentity ? 'an age identity' : 'a passphrase'}${ownerKeyNames.length === 0 ? '' : `: ${ownerKeyNames.join(' or ')}`}`,
      ],
      ['credentials', describeCredentials(store)],
      ['second store', secondStore?.address],
      ['its credentials', secondStore && describeCredentials(secondStore)],
      ['hosts', detection && '`ssh HOST` must work, as root or as a user with passwordless sudo'],
    ]),
    '',
    'If your workstation lacks the program, install it with the line for your file:',
    formatFields(Object.entries(INSTALL_COMMANDS)),
    '',
    `1. On your workstation, put the owner key, as ${Object.values(keyOption).join()}, ${sshProgram === undefined ? '' : `and the hosts' release archive ${sshProgram} `}into a folder. Run there:`,
    ...indent([...listSignInCommands(store), suggestCommand('snapshots', [], storeAccessOptions)]),
    ...(lostStore === undefined
      ? []
      : ['   - If the store is lost, first follow the paragraph after step 4.']),
    '   - If you suspect an intruder, follow "After an intrusion" in the manual (docs/after-an-intrusion.md).',
    ...(STORAGE_BACKENDS[kind].isBucket
      ? [
          `   - To ignore what an intruder wrote, overwrote or hid, add --as-of TIME here and in step 2${restoreOptions === undefined ? ', and name blank hosts' : ''}.`,
        ]
      : []),
    ...(restoreOptions === undefined
      ? formatRecoverSteps(facts, targetOptions, storeAccessOptions)
      : formatRestoreSteps({ ...restoreOptions, ...storeAccessOptions })),
    ...(protection === undefined ? [] : [`4. ${protection.action}:`, ...indent([protection.command])]),
    ...(lostStore === undefined
      ? []
      : ['', lostStore.action, ...indent(lostStore.commands), ...formatHints(lostStore.hints)]),
    '',
    'After step 1, this makes a workstation remember the cluster, so that later commands need only --cluster:',
    ...indent([
      suggestCommand('clusters add', [], { ...(detection && targetOptions), ...storeAccessOptions }),
    ]),
    '',
    `Test this page and the owner key every 90 days. This does not touch the cluster. After step 1, run${rehearses ? ' with a spare host' : ''}:`,
    ...indent([
      rehearses
        ? suggestCommand('recover', [], {
            rehearse: true,
            ssh: 'SPARE',
            sshProgram,
            ...storeAccessOptions,
          })
        : suggestCommand('drill', [], { store: address, storeId: id, cluster, ...keyOption }),
    ]),
  ].join('\n');
}

function indent(commands: readonly string[]): string[] {
  return commands.map((command) => `     ${command}`);
}

function formatHints(hints: readonly string[]): string[] {
  return hints.map((hint) => `   - ${hint}`);
}

function formatRecoverSteps(
  facts: SheetFacts,
  targetOptions: CommandOptions['recover'],
  storeAccessOptions: CommandOptions['recover'],
): string[] {
  const { title, ownRestore } = getDistribution(facts.distribution ?? 'kubeadm');
  return [
    ownRestore === undefined
      ? '2. Recover the cluster. The command says what is wrong, shows its plan, and asks before it changes anything:'
      : `2. ${title} restores etcd with its own commands. This command prints them, with the settings of your cluster:`,
    ...indent([suggestCommand('recover', [], { ...targetOptions, ...storeAccessOptions })]),
    ...formatHints(listRecoveryHints(facts)),
    ...(ownRestore === undefined
      ? [
          '3. If the result is wrong, return to the data from before the recovery:',
          ...indent([suggestCommand('recover', [], { ...targetOptions, undo: true })]),
        ]
      : ['3. Run the printed commands in their order.']),
  ];
}

function formatRestoreSteps(options: CommandOptions['restore']): string[] {
  return [
    '2. Stop etcd and its clients. Restore the newest stored write into a new data directory:',
    ...indent([suggestCommand('restore', ['latest'], { dataDir: RESTORED_DATA_DIR, ...options })]),
    ...formatHints([
      "The command needs etcdutl of your etcd's version on PATH. etcd's release archive and its image have it.",
      'To return to an earlier state, add --time TIME.',
      ...(options.initialCluster === undefined ? [] : ['It prints the commands for the other members.']),
    ]),
    `3. Move etcd's old data directory aside, and keep it. Put ${RESTORED_DATA_DIR} in its place, with the same owner. Start etcd, and then its clients.`,
  ];
}

function listRecoveryHints({
  distribution,
  apiServers = [],
  isEtcdUnderSystemd = false,
  hostOptions,
}: SheetFacts): string[] {
  const { title, detection, ownRestore } = getDistribution(distribution ?? 'kubeadm');
  const hints = ['To return to an earlier state, add --time TIME.'];
  if (detection === undefined) return hints;
  if (hostOptions?.sshProgram === undefined)
    hints.push(
      "If the hosts have another platform than your workstation, add --ssh-program with the hosts' release archive.",
    );
  if (ownRestore !== undefined)
    return [
      ...hints,
      `If the hosts are lost, install ${title} on a new one without starting it. Run the command there, without --ssh.`,
    ];
  if (distribution === 'etcd')
    return [
      ...hints,
      'If the hosts are lost, name new ones that have the same etcd package, or its programs and its user.',
    ];
  return [
    ...hints,
    `If the hosts are lost, name new ones that have kubeadm, the kubelet and a container runtime${isEtcdUnderSystemd ? ", and etcd's programs at their old paths" : ''}. Point the load balancer at them first.`,
    ...(isEtcdUnderSystemd || apiServers.length > 0
      ? []
      : ['To roll back `kubeadm upgrade`, add --time TIME and --restore-manifests.']),
    ...(distribution === undefined
      ? ['If the distribution restores etcd with its own commands, as k3s does, the command prints them.']
      : []),
  ];
}
