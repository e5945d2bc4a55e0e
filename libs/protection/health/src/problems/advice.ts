/* Turns a problem into the steps that its reader can take. Every interface that prints a problem's commands calls it. */
import { type CommandOptions, formatShellCommand, suggestCommand } from '@etcd-kloset/errors';
import { type Problem } from './problem.ts';

/** How the reader's commands reach a cluster's backups. */
export interface CommandAccess {
  /** The store's address. Without it, a command that needs it has a placeholder. */
  readonly store: string | undefined;
  /** Whether the services manage the cluster. No workstation remembers it then, and a platform team has the owner key. */
  readonly isFleet?: boolean | undefined;
  /** The address of the API, if it serves the cluster's backups. */
  readonly api?: string | undefined;
  /** The file with the reader's API key, if the reader has named one. */
  readonly apiKeyFile?: string | undefined;
}

export interface Advice {
  readonly remedy: string;
  /** Lines of text, in which each command has an indented line of its own. The smallest remedy comes first. */
  readonly instructions?: string | undefined;
  /** Restores the whole cluster. */
  readonly command?: string | undefined;
  /** Introduces `command`, and says who runs it. */
  readonly commandNote?: string | undefined;
}

const OWNER_KEY_FILE = 'identity.txt';
const API_KEY_HINT = 'your API key in ETCD_KLOSET_API_KEY or --api-key-file';
const PLATFORM_NEEDS = "the store's credentials and the owner key";

export function formatAdvice(problem: Problem, access: CommandAccess): Advice {
  const command = formatRecoveryCommand(problem, access);
  return {
    remedy: completeCommands(problem.remedy, problem, access),
    instructions: formatDeletionCommands(problem, access) ?? formatFleetConfirmation(problem, access),
    command,
    commandNote: command && formatRecoveryNote(access),
  };
}

/** The command that restores the whole cluster, with its introduction. */
export function formatRecoveryInstructions({
  command,
  commandNote = 'To restore the whole cluster:',
}: Pick<Advice, 'command' | 'commandNote'>): string | undefined {
  return command && `${commandNote}\n  ${command}`;
}

/** The options with which a command reads a cluster's backups. The key comes last, because the reader may replace it. */
export function buildAccessOptions(
  { store = 'STORE', isFleet, api, apiKeyFile }: CommandAccess,
  cluster: string,
  options?: object,
): Pick<CommandOptions['revert'], 'api' | 'apiKeyFile' | 'store' | 'cluster' | 'keyFile'> {
  if (api !== undefined) return { api, cluster, ...options, ...(apiKeyFile !== undefined && { apiKeyFile }) };
  return { store, cluster, ...options, keyFile: isFleet === true ? OWNER_KEY_FILE : undefined };
}

/** The command that returns a whole cluster to a revision. */
export function formatRollbackCommand(access: CommandAccess, cluster: string, revision: number): string {
  return suggestCommand('recover', ['latest'], buildAccessOptions(access, cluster, { revision }));
}

/** After an outage of etcd, the command names no restore point, because `recover` then diagnoses the hosts. */
function formatRecoveryCommand(
  { code, endedAt, restorePoint, clusters: [cluster] }: Problem,
  access: CommandAccess,
): string | undefined {
  if (cluster === undefined) return undefined;
  if (restorePoint === undefined)
    return code === 'etcd.unavailable' && endedAt === undefined
      ? suggestCommand('recover', [], buildAccessOptions(access, cluster))
      : undefined;
  return 'snapshot' in restorePoint
    ? suggestCommand('recover', [restorePoint.snapshot], buildAccessOptions(access, cluster, { time: 'now' }))
    : formatRollbackCommand(access, cluster, restorePoint.revision);
}

/** A problem contains neither a key nor the etcd hosts. */
function formatRecoveryNote({ isFleet, api }: CommandAccess): string {
  if (api !== undefined)
    return `To restore the whole cluster, run this with ${API_KEY_HINT}. Add the etcd hosts (--ssh), unless your workstation remembers them:`;
  return isFleet === true
    ? `To restore the whole cluster, the platform team runs this, with ${PLATFORM_NEEDS}, and adds the etcd hosts (--ssh):`
    : 'To restore the whole cluster, run this on the workstation that ran `setup`, or elsewhere with the owner key (--key-file) and the etcd hosts (--ssh):';
}

/** The last line says who runs the commands. */
function formatDeletionCommands(problem: Problem, access: CommandAccess): string | undefined {
  const { deleted, restorePoint, acknowledgement, clusters } = problem;
  if (deleted === undefined || restorePoint === undefined || !('revision' in restorePoint)) return undefined;
  const [prefix, ...otherPrefixes] = deleted.prefixes;
  const source = buildAccessOptions(access, clusters[0]!);
  const keyOptions = { prefix: prefix === '' || undefined, revision: restorePoint.revision, ...source };
  return [
    ...(deleted.hasObjects
      ? ['To restore only the deleted objects:', `  ${suggestCommand('revert', [acknowledgement], source)}`]
      : []),
    ...(prefix === undefined
      ? []
      : [
          'To restore only the deleted keys:',
          `  ${suggestCommand('write-back', ['latest', prefix, ...otherPrefixes], keyOptions)}`,
        ]),
    formatConfirmation(problem, access),
    formatDeletionNote(access, prefix !== undefined),
  ].join('\n');
}

function formatDeletionNote({ isFleet, api }: CommandAccess, hasWriteBack: boolean): string {
  const connectionNote = hasWriteBack
    ? ' `write-back` also needs the connection to etcd, such as --endpoints and --cacert.'
    : '';
  if (api !== undefined) return `The commands need ${API_KEY_HINT}.${connectionNote}`;
  if (isFleet === true)
    return `The platform team runs the commands, with ${PLATFORM_NEEDS}.${connectionNote}`;
  return (
    'The workstation that ran `setup` has the owner key. Elsewhere, add --key-file. On a host of `setup`, omit --store.' +
    (hasWriteBack
      ? ' Other machines must also give `write-back` the connection to etcd, as for a backup.'
      : '')
  );
}

/** A team confirms an incident itself, even if only the platform team can restore. */
function formatConfirmation({ acknowledgement, incident, clusters }: Problem, access: CommandAccess): string {
  const cluster = clusters[0]!;
  if (access.isFleet === true && access.api === undefined)
    return `To confirm that it was intended, use the console, or POST /v1/clusters/${encodeURIComponent(cluster.toWellFormed())}/confirmations with {"incidents": ["${incident ?? acknowledgement!}"]}.`;
  const ids = acknowledgement === undefined ? [] : [acknowledgement];
  return `To confirm that it was intended:\n  ${suggestCommand('confirm', ids, buildAccessOptions(access, cluster))}`;
}

/** Without the services, `status` has its own hint for each action. */
function formatFleetConfirmation(problem: Problem, access: CommandAccess): string | undefined {
  const { code, incident, action } = problem;
  const isConfirmable = incident !== undefined && action !== undefined && code !== 'retention.held';
  return access.isFleet === true && isConfirmable ? formatConfirmation(problem, access) : undefined;
}

type ClusterCommand = {
  [Name in keyof CommandOptions]: 'store' | 'cluster' extends keyof CommandOptions[Name] ? Name : never;
}[keyof CommandOptions];

/** The commands for the workstation that a remedy may name. */
const CLUSTER_COMMANDS: readonly ClusterCommand[] = [
  'check',
  'confirm',
  'drill',
  'locks extend',
  'policy reverse',
  'policy set',
  'policy show',
  'recover',
  'repair',
  'status',
];
const QUOTED_COMMAND = new RegExp(`\`(etcd-kloset (?:${CLUSTER_COMMANDS.join('|')})(?: [^\`]*)?)\``, 'g');

/** Adds a problem's store and cluster to the commands in a text, which is written without them. */
export function completeCommands(
  text: string,
  { clusters, acknowledgement }: Pick<Problem, 'clusters' | 'acknowledgement'>,
  { store, isFleet, api, apiKeyFile }: CommandAccess,
): string {
  const clusterOptions = clusters.length === 1 ? ['--cluster', clusters[0]!] : [];
  const platformCommands = new Set<string>();
  const completedText = text.replaceAll(QUOTED_COMMAND, (quoted, command: string) => {
    if (/ --(store|cluster)\b/.test(command)) return quoted;
    const withOptions = (...options: string[]): string => `\`${command} ${formatShellCommand(options)}\``;
    // Any key can store an acknowledgement. The other commands need the store, and mostly the owner key.
    if (api !== undefined && acknowledgement !== undefined && command.startsWith('etcd-kloset confirm'))
      return withOptions(
        '--api',
        api,
        ...clusterOptions,
        ...(apiKeyFile === undefined ? [] : ['--api-key-file', apiKeyFile]),
      );
    if (isFleet === true) platformCommands.add(command);
    const keyOptions = isFleet === true ? ['--key-file', OWNER_KEY_FILE] : [];
    return store === undefined ? quoted : withOptions('--store', store, ...clusterOptions, ...keyOptions);
  });
  if (platformCommands.size === 0) return completedText;
  return `${completedText} The platform team runs ${platformCommands.size === 1 ? 'that command' : 'these commands'}.`;
}
