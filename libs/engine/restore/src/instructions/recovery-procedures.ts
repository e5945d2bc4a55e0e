import { findReachableAddress, type HandoverStep, type OwnRestore } from '@etcd-kloset/hosts';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { formatShellCommand } from '@etcd-kloset/snapshot-io';
import { newClusterToken } from '../data-dir/initial-cluster.ts';
import { buildEtcdutlCommands } from '../etcdutl-commands.ts';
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
  readonly name: 'restore-run' | 'ssh' | 'snapshot' | 'download';
  readonly title: string;
  readonly when: string;
  readonly steps: readonly RecoveryStep[];
  /** Set if a download from the API can replace the first step. The bump is the one to write into the file. */
  readonly download?: { readonly bumpRevision?: number | undefined };
}

interface RecoveryChoices extends RestorePointChoice {
  readonly distribution: RecoveredDistribution;
  /** The name of the store in the services' configuration. A RestoreRun is offered only if it is given. */
  readonly storeName?: string | undefined;
  /** The name or address of the host to restore first. Default: the host that the snapshot was read from. */
  readonly host?: string | undefined;
  /** The name of the downloaded snapshot file. */
  readonly file: string;
  /** See `planRevisionBump`. */
  readonly bumpRevision: number;
}

/**
 * Lists the procedures that restore a whole cluster from a snapshot, with their commands. The usual one is
 * first. None of them puts an owner key on a host, because that key decrypts every cluster in the store.
 */
export async function listRecoveryProcedures(
  summary: SnapshotSummary,
  store: StoreDescription,
  choices: RecoveryChoices,
): Promise<{ readonly hosts: readonly RecoveryHost[]; readonly ways: readonly RecoveryProcedure[] }> {
  const hosts = listRecoveryHosts(summary, choices.host);
  const commands = buildCommands(summary, store, choices);
  const { ownRestore } = getDistribution(choices.distribution);
  const procedures =
    ownRestore === undefined
      ? buildInPlaceProcedures(summary, choices, commands, hosts)
      : await buildDistributionProcedures(summary, choices, ownRestore, commands, hosts);
  const { storeName } = choices;
  const restoreRunProcedures =
    storeName === undefined ? [] : listRestoreRunProcedures(summary, storeName, choices);
  return {
    hosts,
    ways: [...restoreRunProcedures, ...procedures].map(({ steps, ...procedureFields }: Way) => ({
      ...procedureFields,
      steps: steps
        .filter(({ on: hostSelector }) => hostSelector !== 'others' || hosts.length !== 1)
        .map((step) => ({ hosts: selectStepHosts(step.on, hosts), ...step })),
    })),
  };
}

type Step = Omit<RecoveryStep, 'hosts'> & Partial<Pick<RecoveryStep, 'hosts'>>;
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

/** Builds the commands for the workstation. Each begins with the lines that give it access to the store. */
function buildCommands({ id, cluster }: SnapshotSummary, store: StoreDescription, choices: RecoveryChoices) {
  const { reference = id } = choices;
  const source = [
    ...buildStoreAndKeyArguments(store),
    '--cluster',
    cluster,
    ...buildRestorePointArguments(choices),
  ];
  const build =
    (command: string) =>
    (...options: readonly string[]): string =>
      [
        ...listStoreAccessSetupCommands(store),
        formatShellCommand(['etcd-kloset', command, reference, ...options, ...source]),
      ].join('\n');
  return { recover: build('recover'), restore: build('restore') };
}

function listSshDestinations(hosts: readonly RecoveryHost[]): string[] {
  return hosts.length === 0 ? ['HOST1'] : hosts.map(({ name }) => name);
}

const SSH = {
  name: 'ssh',
  title: 'Recover over SSH',
  when: 'Your workstation reaches the hosts with ssh. All keys and credentials stay on the workstation.',
} as const;
const SSH_NAMES = 'The hosts have the names of the etcd members, so replace those that ssh does not know.';

const DOWNLOAD = {
  name: 'download',
  title: 'Download the snapshot',
  when: 'You restore a snapshot file with the usual tools. The hosts need neither etcd-kloset nor a key.',
} as const;

function buildDownloadStep(commands: Commands, file: string, bumpRevision?: number): Step {
  const bumpOptions = bumpRevision === undefined ? [] : ['--bump-revision', String(bumpRevision)];
  return {
    title: 'Get the snapshot file',
    on: 'elsewhere',
    command: commands.restore('--output', file, ...bumpOptions),
    next: 'The file contains all data of the cluster, including its secrets. Delete every copy afterwards.',
  };
}

/** The procedures for distributions whose etcd etcd-kloset restores in place. */
function buildInPlaceProcedures(
  summary: SnapshotSummary,
  { distribution, file, bumpRevision }: RecoveryChoices,
  commands: Commands,
  hosts: readonly RecoveryHost[],
): Way[] {
  const destinations = listSshDestinations(hosts);
  const memberCommands = buildEtcdutlCommands(
    { summary },
    { file, token: newClusterToken(summary.id), bumpRevision },
  );
  return [
    {
      ...SSH,
      steps: [
        {
          title: 'Recover all hosts',
          on: 'elsewhere',
          command: commands.recover('--ssh', destinations.join(',')),
          next:
            `${SSH_NAMES} The command diagnoses the hosts, shows one plan and asks before it changes anything. ` +
            'If some hosts are permanently lost, add `--drop-other-members`. Run it again to resume, or add `--undo` to revert it.',
        },
      ],
    },
    {
      ...DOWNLOAD,
      download: {},
      steps: [
        buildDownloadStep(commands, file),
        {
          title: 'Copy the file to the hosts',
          on: 'elsewhere',
          command: destinations.map((host) => formatCopyCommand(file, host, `./${file}`)).join('\n'),
          next: SSH_NAMES,
        },
        ...memberCommands.map(({ name, command }, index): Step => ({
          title: `Create the data directory of ${name ?? 'each member'}`,
          on: 'all',
          hosts: hosts.filter((host) => name === undefined || host.name === name),
          command,
          next:
            index < memberCommands.length - 1
              ? 'Run this as root. It does not change the running etcd.'
              : 'Run this as root. Then stop etcd and its clients, such as the API servers, on all hosts. Replace each data directory with the new one, and start them again.',
        })),
        ...buildFinalCheckSteps(distribution),
      ],
    },
  ];
}

/** Copies a file so that only its owner can read it. */
function formatCopyCommand(file: string, host: string, target: string, sudo: readonly string[] = []): string {
  const install = formatShellCommand([...sudo, 'install', '-D', '-m', '600', '/dev/stdin', target]);
  return `${formatShellCommand(['ssh', '--', host, install])} < ${formatShellCommand([file])}`;
}

/** The procedures for distributions that restore etcd themselves, from a snapshot file. */
async function buildDistributionProcedures(
  summary: SnapshotSummary,
  { distribution, file, bumpRevision }: RecoveryChoices,
  ownRestore: OwnRestore,
  commands: Commands,
  hosts: readonly RecoveryHost[],
): Promise<Way[]> {
  const procedure = await ownRestore.buildProcedure({
    snapshot: summary,
    member: { peerUrls: hosts[0]?.peerUrls ?? [] },
    nodes: hosts.flatMap(({ address }) => (address === undefined ? [] : [address.replaceAll(/[[\]]/g, '')])),
  });
  const ownSteps = [
    ...procedure.commands.map(({ title, on, command, why }): Step => ({ title, on, command, next: why })),
    ...buildFinalCheckSteps(distribution),
  ];
  const target = `${procedure.folder}/${procedure.file}`;
  const requirements = [
    ...(procedure.caveat === undefined ? [] : [procedure.caveat]),
    ...procedure.needs.map(({ path, what }) => `Also required: ${path}, ${what}.`),
  ].join(' ');
  const hasShell = getDistribution(distribution).detection !== undefined;
  const [firstHost] = listSshDestinations(hosts) as [string];
  const usualProcedure: Way = hasShell
    ? {
        ...SSH,
        steps: [
          {
            title: 'Get the commands for these hosts',
            on: 'elsewhere',
            command: commands.recover('--ssh', firstHost),
            next: `${SSH_NAMES} The command changes nothing. It inspects the host, and prints the distribution's restore commands with that host's settings. Run them in order.`,
          },
        ],
      }
    : {
        name: 'snapshot',
        title: 'Recover from your workstation',
        when: 'All keys and credentials stay on the workstation.',
        steps: [
          {
            title: 'Write the snapshot file',
            on: 'elsewhere',
            command: commands.recover('--distribution', distribution),
            next: `The command asks first, writes ${target}, and prints the next steps. ${requirements}`,
          },
          ...ownSteps,
        ],
      };
  // These distributions do not bump the revision themselves.
  const bumpInFile = bumpRevision === 0 ? undefined : bumpRevision;
  return [
    usualProcedure,
    {
      ...DOWNLOAD,
      download: { bumpRevision: bumpInFile },
      steps: [
        buildDownloadStep(commands, file, bumpInFile),
        {
          title: 'Put the file where the distribution expects it',
          on: 'elsewhere',
          command: hasShell
            ? formatCopyCommand(file, firstHost, target, ['sudo'])
            : formatShellCommand(['mv', '--', file, target]),
          next: requirements,
        },
        ...ownSteps,
      ],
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
      next: 'Then take a new backup of the cluster.',
    },
  ];
}
