/* The commands that a message about a mass deletion offers, with the smallest remedy first. */
import { suggestCommand } from '@etcd-kloset/errors';
import { type Problem } from './problem.ts';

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
  const [prefix, ...otherPrefixes] = deleted.prefixes;
  const source = { revision: String(restorePoint.revision), store, cluster };
  return [
    ...(deleted.hasObjects
      ? [
          'To restore only the deleted objects:',
          `  ${suggestCommand('revert', [acknowledgement], { store, cluster })}`,
        ]
      : []),
    ...(prefix === undefined
      ? []
      : [
          'To restore only the deleted keys:',
          `  ${suggestCommand('write-back', ['latest', prefix, ...otherPrefixes], { prefix: prefix === '' || undefined, ...source })}`,
        ]),
    'To confirm that it was intended:',
    `  ${suggestCommand('confirm', [acknowledgement!], { store, cluster })}`,
    'The workstation that ran `setup` has the owner key. Elsewhere, add --key-file. On a host of `setup`, omit --store.' +
      (prefix === undefined
        ? ''
        : ' Other machines must also give `write-back` the connection to etcd, as for a backup.'),
  ].join('\n');
}

/**
 * Whether a write-back did what the printed command does, and created as many keys as were deleted. It creates fewer if
 * some had a lease, or were written between two steps of the deletion.
 */
export function isUndoneByWriteBack(
  { deleted, restorePoint, acknowledgement }: Pick<Problem, 'deleted' | 'restorePoint' | 'acknowledgement'>,
  { revision, createdKeys }: { readonly revision: number; readonly createdKeys: readonly string[] },
): boolean {
  if (deleted === undefined || deleted.hasObjects) return false;
  if (restorePoint === undefined || !('revision' in restorePoint) || restorePoint.revision !== revision)
    return false;
  const restored = createdKeys.filter((key) => deleted.prefixes.some((prefix) => key.startsWith(prefix)));
  return restored.length >= Number(acknowledgement?.split('#')[1]);
}
