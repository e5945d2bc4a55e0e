/* Decides what protects the backups from an intruder on a host, and what the hosts may therefore do. It has no side effects. */
import { formatCountWithNoun, type Probe } from '@etcd-kloset/errors';
import { DEFAULT_LOCK, type LockReport, type LockTerms } from '@etcd-kloset/storage';
import { STORAGE_BACKENDS, type StorageKind } from '@etcd-kloset/storage/backends';
import { SetupError } from './errors.ts';

export interface Protection {
  /** The terms with which new objects are locked. */
  readonly lock: LockTerms | undefined;
  /** Whether the storage refuses to delete a locked object. */
  readonly isLockEnforced: Probe;
  readonly isVersioned: Probe;
  /** Whether the hosts' credentials can delete. The hosts answer this before anything is installed. */
  readonly canDelete: Probe;
  /** Whether the operator has allowed the hosts to delete. */
  readonly isDeleteAllowed: boolean;
  /** Whether retention is left to the services or to another machine. */
  readonly isMaintainedElsewhere: boolean;
}

/**
 * The address always sets the terms, because a bucket's default retention adds no margin to the period.
 *
 * @param requested the terms in the store's address
 * @param stored the terms of the stored policy
 * @returns the terms for new objects
 */
export function chooseObjectLockTerms(
  report: LockReport | undefined,
  requested: LockTerms | undefined,
  stored?: LockTerms,
): LockTerms | undefined {
  if (requested !== undefined) return requested;
  if (report?.enabled.answer !== 'yes' || report.enforced === false) return undefined;
  return stored ?? report.byDefault ?? DEFAULT_LOCK;
}

export function toEnforcementProbe(report: LockReport | undefined): Probe {
  if (report === undefined) return { answer: 'no' };
  if (report.enforced !== undefined) return { answer: report.enforced ? 'yes' : 'no' };
  return report.enabled.answer === 'yes' ? { answer: 'unknown', reason: report.reason! } : report.enabled;
}

export function needsConsentToDelete({ lock, canDelete, isDeleteAllowed }: Protection): boolean {
  return lock === undefined && canDelete.answer === 'yes' && !isDeleteAllowed;
}

export function deletionNotAgreedError(...furtherAdvice: string[]): SetupError {
  return new SetupError(
    'setup.not-agreed',
    "the hosts' credentials could delete backups that no lock protects",
    {
      advice: ['No host was changed. To accept that, add --allow-delete.', ...furtherAdvice].join('\n'),
    },
  );
}

/** Whether the hosts get a maintenance key and apply retention. */
export function mayHostsPrune({
  lock,
  canDelete,
  isDeleteAllowed,
  isMaintainedElsewhere,
}: Protection): boolean {
  return canDelete.answer !== 'no' && !isMaintainedElsewhere && (isDeleteAllowed || lock !== undefined);
}

export function describeLock({ lock, isLockEnforced }: Protection): string {
  if (lock === undefined)
    return isLockEnforced.answer === 'unknown'
      ? `unknown: ${isLockEnforced.reason}`
      : 'none: the store has no Object Lock';
  const { mode, days } = lock;
  if (isLockEnforced.answer === 'unknown')
    return `Object Lock in ${mode} mode for ${formatCountWithNoun(days, 'day')}, which could not be tested: ${isLockEnforced.reason}`;
  const lockBypassNote =
    mode === 'compliance' ? 'not even an administrator' : 'except with s3:BypassGovernanceRetention';
  return `Object Lock in ${mode} mode: for ${formatCountWithNoun(days, 'day')} nobody can delete a backup, ${lockBypassNote}`;
}

/** Says what an intruder can do to backups without a lock, and how to prevent it. */
export function describeRiskWithoutObjectLock(protection: Protection, kind: StorageKind): string {
  const { isLockEnforced } = protection;
  const lockText =
    isLockEnforced.answer === 'unknown'
      ? `The backups may not be immutable: ${isLockEnforced.reason}. The following applies unless the bucket locks them.`
      : 'The backups are not immutable.';
  return `${lockText} ${describeIntruderRisk(protection, kind)} To protect them, use ${STORAGE_BACKENDS[kind].immutabilityAdvice}.`;
}

function describeIntruderRisk({ canDelete, isVersioned }: Protection, kind: StorageKind): string {
  if (canDelete.answer === 'yes')
    return 'An intruder on a host can delete every backup, and so can an intruder in the storage.';
  if (canDelete.answer === 'unknown')
    return `The hosts' credentials could not be tested: ${canDelete.reason}. If they can delete, an intruder on a host can destroy every backup.`;
  if (isVersioned.answer === 'yes' || kind === 'azblob')
    return 'The hosts cannot delete backups, but an intruder in the storage can.';
  const condition =
    isVersioned.answer === 'no'
      ? 'because the bucket keeps no versions'
      : `unless the bucket keeps versions (${isVersioned.reason})`;
  return `The hosts cannot delete backups, but an intruder on a host can overwrite them, ${condition}.`;
}
