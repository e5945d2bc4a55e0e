import { type Problem } from './problem.ts';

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
