import { findReachableAddress, type HandoverStep, type OwnRestore } from '@etcd-kloset/hosts';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { formatShellCommand } from '@etcd-kloset/snapshot-io';
import { formatInitialCluster } from '../data-dir/initial-cluster.ts';
import { getDistribution, type RecoveredDistribution } from './detect-distribution.ts';
import {
  listStoreAccessSetupCommands,
  type RestorePointChoice,
  buildRestorePointArguments,
  buildStoreAndKeyArguments,
  type StoreDescription,
} from './command-arguments.ts';
import { listRestoreRunProcedures } from './restore-run-manifest.ts';

interface RecoveryHost {
  readonly name: string;
  /** The address at which other members reach this host. */
  readonly address: string | undefined;
  readonly peerUrls: readonly string[];
}

interface RecoveryStep {
  readonly title: string;
  /** `first` is the host that is restored, and `elsewhere` is the administrator's workstation. */
  readonly on: HandoverStep['on'];
  /** The known hosts that `on` refers to. */
  readonly hosts: readonly RecoveryHost[];
  /** One command per line. The user fills in the words in capitals. */
  readonly command: string;
  /** What the step does, and what to check before the next one. */
  readonly next: string;
}

export interface RecoveryProcedure {
  readonly name: 'restore-run' | 'snapshot' | 'ssh' | 'alone' | 'member' | 'folder';
  readonly title: string;
  readonly when: string;
  readonly steps: readonly RecoveryStep[];
}

interface RecoveryChoices extends RestorePointChoice {
  readonly distribution: RecoveredDistribution;
  /** The name of the store in the services' configuration. A RestoreRun is offered only if it is given. */
  readonly storeName?: string | undefined;
  /** The name or address of the host to restore first. Default: the host that the snapshot was read from. */
  readonly host?: string | undefined;
}

/**
 * Lists the procedures that restore a whole cluster from a snapshot, with their commands. The usual one is
 * first.
 */
export async function listRecoveryProcedures(
  summary: SnapshotSummary,
  store: StoreDescription,
  choices: RecoveryChoices,
): Promise<{ readonly hosts: readonly RecoveryHost[]; readonly ways: readonly RecoveryProcedure[] }> {
  const { distribution } = choices;
  const hosts = listRecoveryHosts(summary, choices.host);
  const commands = buildCommands(summary, store, choices);
  const { ownRestore, detection } = getDistribution(distribution);
  const isInPlace = ownRestore === undefined;
  const preparationSteps = buildPreparationSteps(
    store,
    commands,
    isInPlace ? 'all' : detection === undefined ? 'elsewhere' : 'first',
  );
  const procedures = isInPlace
    ? buildInPlaceProcedures(distribution, commands, preparationSteps, hosts)
    : await buildDistributionProcedures(summary, distribution, ownRestore, commands, preparationSteps, hosts);
  const { storeName } = choices;
  const restoreRunProcedures =
    storeName === undefined ? [] : listRestoreRunProcedures(summary, storeName, choices);
  return {
    hosts,
    ways: [...restoreRunProcedures, ...procedures].map(({ steps, ...procedureFields }) => ({
      ...procedureFields,
      steps: steps
        .filter(({ on: hostSelector }) => hostSelector !== 'others' || hosts.length !== 1)
        .map((step) => ({ ...step, hosts: selectStepHosts(step.on, hosts) })),
    })),
  };
}

type Step = Omit<RecoveryStep, 'hosts'>;
type Way = Omit<RecoveryProcedure, 'steps'> & { readonly steps: readonly Step[] };
type Commands = ReturnType<typeof buildCommands>;

/** Lists the known voters, starting with the one to restore first. */
function listRecoveryHosts({ etcd }: SnapshotSummary, chosenHost: string | undefined): RecoveryHost[] {
  const hosts = etcd.members
    .filter(({ learner }) => !learner)
    .map(({ id, name, peerUrls }) => ({
      id,
      name: name || id,
      address: findReachableAddress({ peerUrls }),
      peerUrls,
    }));
  const firstHost =
    chosenHost === undefined
      ? (hosts.find(({ id }) => id === etcd.memberId) ?? hosts[0])
      : (hosts.find(({ name, address }) => name === chosenHost || address === chosenHost) ??
        buildHostFromAddress(chosenHost));
  return firstHost === undefined ? [] : [firstHost, ...hosts.filter((host) => host !== firstHost)];
}

function buildHostFromAddress(address: string): RecoveryHost {
  const peerUrls = [`https://${address}:2380`];
  return { name: address, address: findReachableAddress({ peerUrls }), peerUrls };
}

function selectStepHosts(
  hostSelector: RecoveryStep['on'],
  hosts: readonly RecoveryHost[],
): readonly RecoveryHost[] {
  switch (hostSelector) {
    case 'first':
      return hosts.slice(0, 1);
    case 'others':
      return hosts.slice(1);
    case 'all':
      return hosts;
    case 'elsewhere':
      return [];
  }
}

/** Builds the etcd-kloset commands of a recovery, in the form that the manual uses. */
function buildCommands({ id, cluster }: SnapshotSummary, store: StoreDescription, choices: RecoveryChoices) {
  const { reference: snapshotReference = id } = choices;
  const storeFlags = buildStoreAndKeyArguments(store);
  const storeAndClusterFlags = [...storeFlags, '--cluster', cluster];
  const pointArguments = buildRestorePointArguments(choices);
  const formatCommand = (...words: readonly string[]): string =>
    formatShellCommand(['etcd-kloset', ...words]);
  return {
    snapshots: formatCommand('snapshots', ...storeAndClusterFlags),
    recover: (...extraArguments: readonly string[]) =>
      formatCommand(
        'recover',
        snapshotReference,
        ...extraArguments,
        ...storeAndClusterFlags,
        ...pointArguments,
      ),
    goOnFromMember: formatCommand('recover', '--from-member', ...storeAndClusterFlags),
    follow: formatCommand('recover', ...storeFlags, '--recovery-plan', 'etcd-recovery-plan.txt'),
    restore: (...extraArguments: readonly string[]) =>
      formatCommand(
        'restore',
        snapshotReference,
        ...storeAndClusterFlags,
        ...pointArguments,
        ...extraArguments,
      ),
  };
}

const INSTALL_COMMANDS = [
  'mkdir -p /opt/etcd-kloset && tar -xzf etcd-kloset-*-linux-x64.tar.gz -C /opt/etcd-kloset --strip-components=1',
  'export PATH=$PATH:/opt/etcd-kloset',
];

function buildPreparationSteps(
  store: StoreDescription,
  { snapshots: listSnapshotsCommand }: Commands,
  hostSelector: RecoveryStep['on'],
): Step[] {
  const keyFileNamePhrase = store.hasIdentity ? 'identity.txt' : 'the file passphrase';
  return [
    {
      title: 'Install the program and copy the key',
      on: hostSelector,
      command: [...INSTALL_COMMANDS, ...listStoreAccessSetupCommands(store)].join('\n'),
      next: `Run this as root, in a folder with the program archive and ${keyFileNamePhrase} (the owner key). A host that took backups already has the program.`,
    },
    {
      title: 'Check the store and the key',
      on: hostSelector,
      command: listSnapshotsCommand,
      next: 'The command lists the snapshots of the cluster.',
    },
  ];
}

/** The procedures for distributions whose etcd etcd-kloset restores in place. */
function buildInPlaceProcedures(
  distribution: RecoveredDistribution,
  commands: Commands,
  preparationSteps: readonly Step[],
  hosts: readonly RecoveryHost[],
): Way[] {
  const otherHostsStep: Step = {
    title: 'Recover the other hosts',
    on: 'others',
    command: commands.follow,
    next: 'Use /var/lib/etcd-kloset/etcd-recovery-plan.txt from the first host. Recover the hosts one after another without delay. etcd becomes available once a majority is recovered.',
  };
  const finalCheckSteps = buildFinalCheckSteps(distribution);
  const undoHint = '`etcd-kloset recover --undo` returns the host to its previous state.';
  return [
    {
      name: 'snapshot',
      title: 'From this snapshot',
      when: 'The hosts still exist, but etcd is down or contains bad data.',
      steps: [
        ...preparationSteps,
        {
          title: 'Recover the first host',
          on: 'first',
          command: commands.recover(),
          next: `The command shows each step, and asks before it does anything. ${undoHint}`,
        },
        otherHostsStep,
        ...finalCheckSteps,
      ],
    },
    {
      name: 'ssh',
      title: 'All hosts at once, over SSH',
      when: 'Your workstation reaches the hosts with ssh. The key and the credentials stay on the workstation.',
      steps: [
        ...preparationSteps.map((step): Step => ({ ...step, on: 'elsewhere' })),
        {
          title: 'Recover all hosts',
          on: 'elsewhere',
          command: commands.recover('--ssh', hosts.map(({ name }) => name).join(',') || 'HOSTS'),
          next: 'The command shows one plan and asks once, then checks that the cluster works. Run the same command again to resume the recovery, or add `--undo` to revert it.',
        },
      ],
    },
    {
      name: 'alone',
      title: 'Most hosts are gone',
      when: 'First stop etcd and the API server on all other hosts, and make sure that none restarts with its old disk. Otherwise two clusters would accept writes.',
      steps: [
        ...preparationSteps.map((step): Step => ({ ...step, on: 'first' })),
        {
          title: 'Create a cluster with only this host',
          on: 'first',
          command: commands.recover('--drop-other-members'),
          next: `The command asks before it does anything. At the end it prints how the other hosts, or new ones, can join. ${undoHint}`,
        },
        ...finalCheckSteps,
      ],
    },
    {
      name: 'member',
      title: 'A member can still be read',
      when: 'Its data is newer than any backup, so only seconds of writes are lost. Do not use this to undo a bad write, because the member has that write too.',
      steps: [
        ...preparationSteps,
        {
          title: 'Recover from the data of that member',
          on: 'first',
          command: commands.goOnFromMember,
          next: `Run this on the host of that member. Its data is first stored as a snapshot. ${undoHint}`,
        },
        otherHostsStep,
        ...finalCheckSteps,
      ],
    },
    ...(distribution === 'etcd' ? [buildDataDirProcedure(commands, preparationSteps, hosts)] : []),
  ];
}

/** The procedure for an etcd that is started by neither a systemd unit nor a static pod. */
function buildDataDirProcedure(
  commands: Commands,
  preparationSteps: readonly Step[],
  hosts: readonly RecoveryHost[],
): Way {
  return {
    name: 'folder',
    title: 'Into a data directory',
    when: 'You want to start etcd on the snapshot yourself.',
    steps: [
      ...preparationSteps,
      {
        title: 'Create the data directory',
        on: 'first',
        command: commands.restore('--data-dir', '/var/lib/etcd-restored', ...buildMemberArguments(hosts)),
        next: 'The output gives the command for each other member, with the token that they all need, and explains how to start etcd.',
      },
    ],
  };
}

function buildMemberArguments(hosts: readonly RecoveryHost[]): string[] {
  const [firstHost] = hosts;
  if (firstHost === undefined) return [];
  const members = new Map(hosts.map(({ name, peerUrls }) => [name, peerUrls]));
  return ['--name', firstHost.name, '--initial-cluster', formatInitialCluster(members)];
}

/**
 * The procedures for distributions that restore etcd themselves. etcd-kloset writes the snapshot where their own tools
 * expect it.
 */
async function buildDistributionProcedures(
  summary: SnapshotSummary,
  distribution: RecoveredDistribution,
  ownRestore: OwnRestore,
  commands: Commands,
  preparationSteps: readonly Step[],
  hosts: readonly RecoveryHost[],
): Promise<Way[]> {
  const [firstHost] = hosts;
  const procedure = await ownRestore.buildProcedure({
    snapshot: summary,
    member: { peerUrls: firstHost?.peerUrls ?? [] },
    nodes: hosts.flatMap(({ address }) => (address === undefined ? [] : [address.replaceAll(/[[\]]/g, '')])),
  });
  const toSteps = (steps: readonly HandoverStep[]): Step[] =>
    steps.map(({ title, on: hostSelector, command, why }) => ({
      title,
      on: hostSelector,
      command,
      next: why,
    }));
  const lacksShell = getDistribution(distribution).detection === undefined;
  const writeSnapshotStep: Step = {
    title: 'Write the snapshot where the distribution expects it',
    on: lacksShell ? 'elsewhere' : 'first',
    command: lacksShell ? commands.recover('--distribution', distribution) : commands.recover(),
    next: [
      `The command asks first, writes ${procedure.folder}/${procedure.file}, and prints the next steps.`,
      ...(procedure.caveat === undefined ? [] : [procedure.caveat]),
      ...procedure.needs.map(
        ({ path, what: requiredFileDescription }) => `Also required: ${path}, ${requiredFileDescription}.`,
      ),
    ].join(' '),
  };
  const steps = toSteps(procedure.commands);
  const { commandsBeforeSnapshot = 0 } = procedure;
  const finalCheckSteps = buildFinalCheckSteps(distribution);
  return [
    {
      name: 'snapshot',
      title: 'From this snapshot',
      when: 'etcd is down or contains bad data.',
      steps: [
        ...preparationSteps,
        ...steps.slice(0, commandsBeforeSnapshot),
        writeSnapshotStep,
        ...steps.slice(commandsBeforeSnapshot),
        ...finalCheckSteps,
      ],
    },
    {
      name: 'member',
      title: 'A member can still be read',
      when: 'Its data is newer than any backup, so only seconds of writes are lost. Do not use this to undo a bad write, because the member has that write too.',
      steps: [...toSteps(procedure.withoutBackup), ...finalCheckSteps],
    },
  ];
}

function buildFinalCheckSteps(distribution: RecoveredDistribution): Step[] {
  const { finalCheck } = getDistribution(distribution);
  if (finalCheck === undefined) return [];
  return [
    {
      title: 'Check that the cluster works',
      ...finalCheck,
      next: 'Then remove the owner key from the hosts, and take a new backup of the cluster.',
    },
  ];
}
