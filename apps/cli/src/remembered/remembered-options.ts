/* Completes a command line that names no store from a cluster that this machine remembers. */
import { formatNameList } from '@etcd-kloset/errors';
import { type CommandDefinition } from '../commands/command.ts';
import { type Environment } from '../options/resolve-options.ts';
import { KEY_OPTIONS } from '../store/key-command.ts';
import { UsageError } from '../usage-error.ts';
import { findRememberedCluster, listRememberedClusters, type RememberedCluster } from './cluster-files.ts';

/** These commands change nothing, so they need no `--cluster` while only one cluster is remembered. */
const READING_COMMANDS = [
  'snapshots',
  'show',
  'ls',
  'get',
  'find',
  'diff',
  'log',
  'restore-points',
  'status',
  'audit',
  'policy show',
  'locks list',
];

/** The first three would store whichever etcd runs on this machine under the remembered name. */
const EXCLUDED_COMMANDS = ['backup', 'follow', 'run-unit', 'restore-job', 'clusters add'];

/** With one of these options, the command is not meant for all of the cluster's hosts. */
const OTHER_HOST_OPTIONS = [
  'ssh',
  'rehearse',
  'rejoin',
  'retentionOnly',
  'recoveryPlan',
  'name',
  'initialCluster',
  'initialAdvertisePeerUrls',
];

export interface RememberedOptions {
  readonly values: Readonly<Record<string, unknown>>;
  /** Tells the user what the command line now stands for. */
  readonly note: string;
}

/**
 * @param given returns an option's value from the command line or the environment
 * @returns undefined if no remembered cluster applies
 * @throws UsageError if the command needs a store, and it is unclear which cluster is meant
 */
export async function findRememberedOptions(
  { name, replacedBy: command = name, options }: CommandDefinition,
  given: (option: string) => unknown,
  environment: Environment,
): Promise<RememberedOptions | undefined> {
  const isGiven = (option: string): boolean => ![undefined, false].includes(given(option) as false);
  // `setup --ssh` takes the store from the hosts, which know better than this machine.
  if (EXCLUDED_COMMANDS.includes(command) || (command === 'setup' && isGiven('ssh'))) return undefined;
  const clusterName = given('cluster') as string | undefined;
  const needsStore = options['store']?.required === true;
  if (clusterName === undefined && !needsStore) return undefined;

  const entries = await listRememberedClusters(environment);
  const onlyEntry = entries.length === 1 && READING_COMMANDS.includes(command) ? entries[0] : undefined;
  const entry =
    clusterName === undefined
      ? onlyEntry
      : findRememberedCluster(entries, clusterName, given('storeId') as string | undefined);
  if (entry === undefined) {
    // A mistyped name must not turn into a recovery of this machine.
    const needsEntry = needsStore || (command === 'recover' && !isGiven('ssh'));
    if (!needsEntry || entries.length === 0) return undefined;
    throw new UsageError(
      clusterName === undefined
        ? '--cluster is missing.'
        : `--store is missing, and this machine remembers no cluster ${clusterName}.`,
      `This machine remembers ${formatNameList([...new Set(entries.map(({ cluster }) => cluster))])}. Give --cluster NAME, or --store STORE.`,
    );
  }

  const { cluster, store, storeId, keyFile, passphraseFile } = entry;
  const hosts =
    'ssh' in options && !OTHER_HOST_OPTIONS.some(isGiven) ? pickHostOptions(command, entry) : undefined;
  const hasKey = [...KEY_OPTIONS, 'keyCommand'].some(isGiven);
  const places = [
    ...(command === 'setup' ? [] : [`in ${store}`]),
    ...(hosts?.ssh.length ? [`on ${formatNameList(hosts.ssh)}`] : []),
  ];
  return {
    values: {
      cluster,
      storeId,
      // An outdated address must not move the hosts back to an earlier store.
      ...(command !== 'setup' && { store }),
      ...(!hasKey && keyFile.length > 0 && { keyFile }),
      ...(!hasKey && passphraseFile.length > 0 && { passphraseFile }),
      ...hosts,
    },
    note: ['using the remembered cluster', cluster, ...places].join(' '),
  };
}

function pickHostOptions(
  command: string,
  { ssh, apiServers, member, sshProgram }: RememberedCluster,
): Pick<RememberedCluster, 'ssh' | 'apiServers' | 'member' | 'sshProgram'> {
  return { ssh: command === 'setup' ? [...apiServers, ...ssh] : ssh, apiServers, member, sshProgram };
}
