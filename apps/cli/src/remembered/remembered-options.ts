/* Completes a command line from the cluster that this machine remembers under that name or address. */
import { formatNameList } from '@etcd-kloset/errors';
import { type CommandDefinition } from '../commands/command.ts';
import { type Environment } from '../options/resolve-options.ts';
import { KEY_OPTIONS } from '../store/key-command.ts';
import { UsageError } from '../usage-error.ts';
import { findRememberedCluster, listRememberedClusters, type RememberedCluster } from './cluster-files.ts';
import { isAddressOf, withRememberedAccess } from './match-address.ts';
import { isApiAddress } from '../options/store-or-api.ts';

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
const EXCLUDED_COMMANDS = ['join', 'follow', 'run-unit', 'restore-job', 'clusters add'];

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
  /** Replaces a given address. */
  readonly store?: string | undefined;
  /** Set if the command's hosts must follow the roster in the store. */
  readonly rosterEntry?: RememberedCluster | undefined;
  /** Tells the user what the command line now stands for. */
  readonly note: string;
}

/**
 * @param given returns an option's value from the command line or the environment
 * @returns undefined if no remembered cluster applies
 * @throws UsageError if the command needs a store, and it is unclear which cluster is meant
 */
export async function findRememberedOptions(
  { name: command, options }: CommandDefinition,
  given: (option: string) => unknown,
  environment: Environment,
): Promise<RememberedOptions | undefined> {
  const isGiven = (option: string): boolean => ![undefined, false].includes(given(option) as false);
  // `setup --ssh` takes the store from the hosts, which know better than this machine.
  if (EXCLUDED_COMMANDS.includes(command) || (command === 'setup' && isGiven('ssh'))) return undefined;
  const clusterName = given('cluster') as string | undefined;
  const givenStore = given('store') as string | undefined;
  if (command === 'backup') return findApiForBackup(clusterName, givenStore, environment);
  const hasKey = !isApiAddress(givenStore) && [...KEY_OPTIONS, 'keyCommand'].some(isGiven);
  const wantsHosts = 'ssh' in options && !OTHER_HOST_OPTIONS.some(isGiven);
  // The hosts can write the roster, so it never decides where `setup` installs keys and credentials.
  const followsRoster = command === 'recover' || isGiven('check');
  if (givenStore !== undefined) {
    const entry = await findEntryAtAddress(givenStore, given, hasKey, environment);
    if (entry === undefined) return undefined;
    // On one of the hosts, a command with an address and without --ssh is meant for that host.
    const usesHosts =
      wantsHosts &&
      clusterName !== undefined &&
      entry.ssh.length > 0 &&
      !(await import('@etcd-kloset/hosts')).isHostOfSetup(environment);
    const store = withRememberedAccess(givenStore, entry.store);
    if (hasKey && !usesHosts && store === givenStore) return undefined;
    return { ...toRememberedOptions(command, entry, { hasKey, usesHosts, followsRoster }), store };
  }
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

  const remembered = toRememberedOptions(command, entry, { hasKey, usesHosts: wantsHosts, followsRoster });
  // An outdated address must not move the hosts back to an earlier store.
  const store = command === 'setup' ? undefined : entry.store;
  const address = isApiAddress(store) ? { api: store } : { store };
  return { ...remembered, values: { ...remembered.values, cluster: entry.cluster, ...address } };
}

/** With a remembered store, `backup` would store whichever etcd runs on this machine. The services know the right one. */
async function findApiForBackup(
  name: string | undefined,
  givenAddress: string | undefined,
  environment: Environment,
): Promise<RememberedOptions | undefined> {
  if (name === undefined || (givenAddress !== undefined && !isApiAddress(givenAddress))) return undefined;
  const entries = (await listRememberedClusters(environment)).filter(
    ({ store }) => isApiAddress(store) && store === (givenAddress ?? store),
  );
  const entry = findRememberedCluster(entries, name, undefined);
  return (
    entry && {
      values: { api: entry.store, apiKeyFile: entry.apiKeyFile },
      note: `using the remembered cluster ${name} in ${entry.store}`,
    }
  );
}

/** Only an entry at the same address applies, so that one cluster's hosts never get the backup of another store. */
async function findEntryAtAddress(
  address: string,
  given: (option: string) => unknown,
  hasKey: boolean,
  environment: Environment,
): Promise<RememberedCluster | undefined> {
  try {
    const entries = (await listRememberedClusters(environment)).filter((each) => isAddressOf(each, address));
    // A command without --cluster is for the whole store, which the key of any of its entries opens.
    const name = (given('cluster') as string | undefined) ?? entries[0]?.cluster;
    return name === undefined
      ? undefined
      : findRememberedCluster(entries, name, given('storeId') as string | undefined);
  } catch (error) {
    // An address and a key are all that a restore needs, so a damaged or ambiguous entry must not prevent it.
    if (hasKey && error instanceof UsageError) return undefined;
    throw error;
  }
}

function toRememberedOptions(
  command: string,
  entry: RememberedCluster,
  { hasKey, usesHosts, followsRoster }: Readonly<Record<'hasKey' | 'usesHosts' | 'followsRoster', boolean>>,
): RememberedOptions {
  const { cluster, store, storeId, keyFile, passphraseFile, apiKeyFile } = entry;
  const hosts = usesHosts ? pickHostOptions(command, entry) : undefined;
  const places = [
    ...(command === 'setup' ? [] : [`in ${store}`]),
    ...(hosts?.ssh.length ? [`on ${formatNameList(hosts.ssh)}`] : []),
  ];
  return {
    values: {
      storeId,
      apiKeyFile,
      ...(!hasKey && keyFile.length > 0 && { keyFile }),
      ...(!hasKey && passphraseFile.length > 0 && { passphraseFile }),
      ...hosts,
    },
    rosterEntry: usesHosts && followsRoster && entry.ssh.length > 0 ? entry : undefined,
    note: ['using the remembered cluster', cluster, ...places].join(' '),
  };
}

function pickHostOptions(
  command: string,
  { ssh, apiServers, member, sshProgram }: RememberedCluster,
): Pick<RememberedCluster, 'ssh' | 'apiServers' | 'member' | 'sshProgram'> {
  return { ssh: command === 'setup' ? [...apiServers, ...ssh] : ssh, apiServers, member, sshProgram };
}
