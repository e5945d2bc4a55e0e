/* Adds a problem's store and cluster to the commands in its remedy, which is written without them. */
import { type CommandOptions, formatShellCommand } from '@etcd-kloset/errors';
import { type Problem } from './problem.ts';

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
  'policy show',
  'recover',
  'repair',
  'status',
];
const QUOTED_COMMAND = new RegExp(`\`(etcd-kloset (?:${CLUSTER_COMMANDS.join('|')})(?: [^\`]*)?)\``, 'g');

/**
 * The commands then run as printed on a workstation that remembers the cluster, whichever others it remembers.
 *
 * @param store the store's address. Without it, the text stays as it is
 */
export function completeCommands(
  text: string,
  { clusters }: Pick<Problem, 'clusters'>,
  store: string | undefined,
): string {
  if (store === undefined) return text;
  return text.replaceAll(QUOTED_COMMAND, (quoted, command: string) => {
    if (/ --(store|cluster)\b/.test(command)) return quoted;
    const options = ['--store', store, ...(clusters.length === 1 ? ['--cluster', clusters[0]!] : [])];
    return `\`${command} ${formatShellCommand(options)}\``;
  });
}
