import { type Invocation } from '../commands/command.ts';
import { type recoverOptions } from '../commands/recover.ts';
import { toFlagName } from '../options/option.ts';
import { UsageError } from '../usage-error.ts';

type Name = keyof typeof recoverOptions;

const RESTORE_POINT_OPTIONS: readonly Name[] = ['revision', 'time', 'fromMember', 'recoveryPlan'];

/**
 * For each mode, the options that it rejects. `--undo` accepts a restore point, so that it can be appended to
 * the original command.
 */
const CONFLICTS: readonly (readonly [mode: Name, others: readonly Name[], reason: string])[] = [
  [
    'rehearse',
    [
      'undo',
      'check',
      'rejoin',
      'apiServers',
      'fromMember',
      'recoveryPlan',
      'restoreManifests',
      'otherCluster',
      'dropOtherMembers',
      'member',
      'name',
      'initialCluster',
      'initialAdvertisePeerUrls',
      'dataDir',
      'walDir',
    ],
    'A rehearsal restores a backup into a temporary folder on one spare host.',
  ],
  [
    'ssh',
    ['recoveryPlan', 'name', 'initialCluster', 'initialAdvertisePeerUrls'],
    'The members are those of the hosts that you name.',
  ],
  [
    'check',
    [...RESTORE_POINT_OPTIONS, 'undo', 'rejoin', 'dryRun', 'bumpRevision', 'keepLeases', 'restoreManifests'],
    '--check only runs the checks.',
  ],
  [
    'rejoin',
    [...RESTORE_POINT_OPTIONS, 'undo', 'bumpRevision', 'keepLeases', 'restoreManifests'],
    'A returning host gets its data from the running cluster.',
  ],
  ['recoveryPlan', ['revision', 'time', 'fromMember'], 'The recovery plan already names the restore point.'],
  ['recoveryPlan', ['keepLeases'], 'The recovery plan decides which leases all members end.'],
  [
    'fromMember',
    ['revision', 'time', 'asOf', 'restoreManifests'],
    "--from-member uses the member's current data.",
  ],
];

/** @throws UsageError */
export function requireCompatibleOptions({
  options,
  sourceOf,
  arguments: [snapshot],
}: Pick<Invocation<typeof recoverOptions>, 'options' | 'sourceOf' | 'arguments'>): void {
  const isOnCommandLine = (name: Name): boolean =>
    sourceOf(name) === 'command line' && options[name] !== false;
  for (const [modeOptionName, conflictingOptions, reason] of CONFLICTS.filter(([name]) =>
    isOnCommandLine(name),
  )) {
    const conflictingOption = conflictingOptions.find(isOnCommandLine);
    if (conflictingOption !== undefined)
      throw new UsageError(
        `${toFlagName(modeOptionName)} and ${toFlagName(conflictingOption)} cannot be combined.`,
        reason,
      );
    if (modeOptionName !== 'ssh' && modeOptionName !== 'rehearse' && snapshot !== undefined)
      throw new UsageError(`${toFlagName(modeOptionName)} takes no snapshot.`, reason);
  }
  if (options.time !== undefined && options.revision !== undefined)
    throw new UsageError('--time and --revision exclude each other.', 'Give one of them.');
  // Reject an empty host list, such as one from an unset shell variable. Otherwise the command would recover the local machine.
  const optionWithEmptyHostList = (['ssh', 'rejoin', 'apiServers'] as const).find(
    (name) => isOnCommandLine(name) && options[name].length === 0,
  );
  if (optionWithEmptyHostList !== undefined)
    throw new UsageError(
      `${toFlagName(optionWithEmptyHostList)} names no host.`,
      `Give ${toFlagName(optionWithEmptyHostList)} HOST,HOST,…`,
    );
  if (options.rehearse === true && options.ssh.length > 1)
    throw new UsageError('--rehearse takes one host.', 'Name a spare host that no cluster uses: --ssh SPARE');
  if (options.rejoin.length > 0 && options.ssh.length === 0) {
    throw new UsageError(
      '--rejoin needs --ssh.',
      'Name a host of the recovered cluster: --ssh cp1 --rejoin cp3',
    );
  }
  if (options.apiServers.length > 0 && options.ssh.length === 0)
    throw new UsageError(
      '--api-servers needs --ssh.',
      'Name the etcd hosts too: --ssh etcd1,etcd2,etcd3 --api-servers cp1,cp2',
    );
  if (options.apiServers.length > 0 && options.restoreManifests === true)
    throw new UsageError(
      '--api-servers and --restore-manifests cannot be combined.',
      'Write the manifests into a folder with `restore --attachments DIR`, and copy them to the hosts.',
    );
  const hosts = [...options.ssh, ...options.rejoin, ...options.apiServers];
  const duplicateHost = hosts.find((host, at) => hosts.indexOf(host) !== at);
  if (duplicateHost !== undefined)
    throw new UsageError(
      `${duplicateHost} is named twice.`,
      'Name each host once, in --ssh, --rejoin or --api-servers.',
    );
}
