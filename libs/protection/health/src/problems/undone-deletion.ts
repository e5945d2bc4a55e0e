import { type Problem } from './problem.ts';

interface WriteBackResult {
  readonly revision: number;
  /** The selected keys that have been deleted since that revision, including those that were created again. */
  readonly deletedKeys: readonly { readonly key: string; readonly isRestored: boolean }[];
}

/**
 * Whether a write-back has used the revision of the printed command, and left all deleted keys with their earlier values.
 * It sees fewer keys than were deleted if some were written between two steps of the deletion.
 */
export function isUndoneByWriteBack(
  { deleted, restorePoint, acknowledgement }: Pick<Problem, 'deleted' | 'restorePoint' | 'acknowledgement'>,
  { revision, deletedKeys }: WriteBackResult,
): boolean {
  if (deleted === undefined || deleted.hasObjects) return false;
  if (restorePoint === undefined || !('revision' in restorePoint) || restorePoint.revision !== revision)
    return false;
  const keys = deletedKeys.filter(({ key }) => deleted.prefixes.some((prefix) => key.startsWith(prefix)));
  return keys.length >= Number(acknowledgement?.split('#')[1]) && keys.every(({ isRestored }) => isRestored);
}
