/* The commands that a message about a mass deletion offers, with the smallest remedy first. */
import { suggestCommand } from '@etcd-kloset/errors';
import { type Problem } from './problem.ts';

/** Beyond this number, one export of all namespaces is easier than a command for each. */
const MAX_NAMESPACES = 3;

/**
 * Returns lines of text, in which each command has an indented line of its own. Other kinds of problems have none.
 *
 * @param store the store's address. Default: a placeholder
 */
export function formatDeletionCommands(
  { deleted, restorePoint, acknowledgement, clusters: [cluster] }: Problem,
  store = 'STORE',
): string | undefined {
  if (deleted === undefined || restorePoint === undefined || !('revision' in restorePoint)) return undefined;
  const {
    namespaces,
    prefixes: [prefix, ...otherPrefixes],
  } = deleted;
  const source = { revision: String(restorePoint.revision), store, cluster };
  const restoreNamespace = (namespace: string): string => {
    const output = `${namespace}-${source.revision}`;
    return `To export the namespace ${namespace}, so that you can review and create the deleted objects:\n  ${suggestCommand('export', ['latest'], { namespace, output, ...source })}`;
  };
  return [
    ...(namespaces.length <= MAX_NAMESPACES
      ? namespaces.map(restoreNamespace)
      : [
          'To export all objects, so that you can review and create the deleted ones:',
          `  ${suggestCommand('export', ['latest'], { output: `objects-${source.revision}`, ...source })}`,
        ]),
    ...(prefix === undefined
      ? []
      : [
          'To restore only the deleted keys:',
          `  ${suggestCommand('write-back', ['latest', prefix, ...otherPrefixes], { prefix: prefix === '' || undefined, ...source })}`,
        ]),
    'To acknowledge the deletion:',
    `  ${suggestCommand('status', [], { acknowledgeDeletion: acknowledgement, store, cluster })}`,
    `Give the owner key with ETCD_KLOSET_KEY_FILE or --key-file${prefix === undefined ? '' : ', and connect to etcd as for a backup'}. ` +
      'A host that was set up for backups uses its own settings if you omit --store.',
  ].join('\n');
}
