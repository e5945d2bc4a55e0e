/* Decides what protects the backups from an intruder on a host, and what the hosts may therefore do. It has no side effects. */
import { formatCountWithNoun } from '@etcd-kloset/errors';
import { type LockReport, type LockTerms } from '@etcd-kloset/storage';
import { STORAGE_BACKENDS, type StorageKind } from '@etcd-kloset/storage/backends';

/**
 * The default lock uses compliance mode, because an administrator of the storage can lift a lock in governance mode,
 * but not one in compliance mode.
 */
const DEFAULT_LOCK: LockTerms = { mode: 'compliance', days: 30 };

export interface Protection {
  /** The terms with which new objects are locked. */
  readonly lock: LockTerms | undefined;
  readonly isVersioned: boolean;
  /** Whether the hosts' credentials can delete. Undefined if that could not be tested. */
  readonly canDelete: boolean | undefined;
  /** Whether the operator has allowed the hosts to delete. */
  readonly isDeleteAllowed: boolean;
  /** Whether the store also holds other clusters. This matters because a maintenance key is valid for all of them. */
  readonly hasOtherClusters: boolean;
}

/**
 * @param requested the terms in the store's address
 * @returns the terms for new objects, and whether the address must set them
 */
export function chooseObjectLockTerms(
  report: LockReport | undefined,
  requested: LockTerms | undefined,
): { readonly terms: LockTerms; readonly isInAddress: boolean } | undefined {
  if (requested !== undefined) return { terms: requested, isInAddress: true };
  if (report?.enabled !== true || report.enforced === false) return undefined;
  return { terms: report.byDefault ?? DEFAULT_LOCK, isInAddress: report.byDefault === undefined };
}

export function needsConsentToDelete({
  lock: objectLockTerms,
  canDelete,
  isDeleteAllowed,
}: Protection): boolean {
  return objectLockTerms === undefined && canDelete === true && !isDeleteAllowed;
}

/** Whether the hosts get a maintenance key and apply retention. */
export function mayHostsPrune({
  lock: objectLockTerms,
  canDelete,
  isDeleteAllowed,
  hasOtherClusters,
}: Protection): boolean {
  return canDelete !== false && (isDeleteAllowed || (objectLockTerms !== undefined && !hasOtherClusters));
}

export function describeLock({ mode, days }: LockTerms): string {
  const lockBypassNote =
    mode === 'compliance' ? 'not even an administrator' : 'except with s3:BypassGovernanceRetention';
  return `Object Lock in ${mode} mode: for ${formatCountWithNoun(days, 'day')} nobody can delete a backup, ${lockBypassNote}`;
}

/** Says what an intruder can do to backups without a lock, and how to prevent it. */
export function describeRiskWithoutObjectLock(
  { canDelete, isVersioned }: Protection,
  kind: StorageKind,
): string {
  const intruderRiskText =
    canDelete === true
      ? 'An intruder on a host can delete every backup, and so can an intruder in the storage.'
      : canDelete === undefined
        ? "The hosts' credentials could not be tested. If they can delete, an intruder on a host can destroy every backup."
        : isVersioned || kind === 'azblob'
          ? 'The hosts cannot delete backups, but an intruder in the storage can.'
          : 'The hosts cannot delete backups, but an intruder on a host can overwrite them, because the bucket keeps no versions.';
  return `The backups are not immutable. ${intruderRiskText} To protect them, use ${STORAGE_BACKENDS[kind].immutabilityAdvice}.`;
}
