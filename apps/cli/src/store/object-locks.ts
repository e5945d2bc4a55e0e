import { describeError } from '@etcd-kloset/errors';
import { KEYS_PREFIX, requireRequestedLocksEnforced, testLockEnforcement } from '@etcd-kloset/kloset';
import { isStorageError, type LockReport, type LockTerms, type Storage } from '@etcd-kloset/storage';
import { formatCountWithNoun } from '../output/format.ts';
import { type Report } from '../output/report.ts';

const JSON_ANSWERS = { yes: true, no: false, unknown: null } as const;

/** Describes the storage's object locks in `--json` output. Null if the storage has no locks. */
export type LocksDocument = {
  readonly asked: LockTerms | null;
  readonly byDefault: LockTerms | null;
  /** Null if it is unknown, like `versioned`. */
  readonly enabled: boolean | null;
  readonly versioned: boolean | null;
  /** Whether a test deletion was refused. Null if the test could not be run. */
  readonly enforced: boolean | null;
  readonly reason: string | null;
} | null;

/**
 * Tests whether the storage enforces object locks. Warns if the URL requests locks that are not enforced, or
 * if the test could not be run.
 *
 * @throws KlosetStoreError `store.not-locked` if the URL of a new store requests locks that are not enforced
 */
export async function testObjectLocks(
  storage: Storage,
  {
    report,
    signal,
    isNew: isNewStore,
  }: { readonly report: Report; readonly signal: AbortSignal; readonly isNew: boolean },
): Promise<LocksDocument> {
  const lockStatus = await inspectObjectLocks(storage, signal, isNewStore);
  if (lockStatus === undefined) return null;
  if (isNewStore) requireRequestedLocksEnforced(storage, lockStatus);
  const requestedLock = storage.lock?.requestedTerms;
  const { enforced, byDefault: bucketDefaultLock, enabled, versioned, reason } = lockStatus;
  if (enforced === false && requestedLock !== undefined) {
    report.warn(`the store URL requests locks, but they are not enforced: ${reason ?? 'unknown reason'}`);
  }
  if (enforced === undefined && (enabled.answer === 'yes' || requestedLock !== undefined)) {
    report.warn(`could not test whether locks are enforced: ${reason ?? 'unknown reason'}`);
  }
  return {
    asked: requestedLock ?? null,
    byDefault: bucketDefaultLock ?? null,
    enabled: JSON_ANSWERS[enabled.answer],
    versioned: JSON_ANSWERS[versioned.answer],
    enforced: enforced ?? null,
    reason: reason ?? null,
  };
}

/**
 * For an existing store, a failure to inspect the locks is only reported, so that it does not fail `check`.
 */
async function inspectObjectLocks(
  storage: Storage,
  signal: AbortSignal,
  isNewStore: boolean,
): Promise<LockReport | undefined> {
  try {
    return await testLockEnforcement(storage, signal);
  } catch (error) {
    if (isNewStore || !isStorageError(error)) throw error;
    const reason = describeError(error);
    const unknown = { answer: 'unknown', reason } as const;
    return { enabled: unknown, byDefault: undefined, versioned: unknown, enforced: undefined, reason };
  }
}

/** A check sees no deleted objects if it may not list versions, which must not be read as "there are none". */
export async function warnIfDeletedObjectsAreUnknown(
  { versions }: Pick<Storage, 'versions'>,
  report: Pick<Report, 'warn'>,
): Promise<void> {
  await versions?.removed?.(KEYS_PREFIX, { failIfDenied: true }).catch((error: unknown) => {
    if (!isStorageError(error)) throw error;
    report.warn(`it is unknown whether the storage still has deleted objects: ${error.message}`);
  });
}

export function formatLocks(locks: LocksDocument): string {
  if (locks === null) return 'none: this storage has no object locks';
  const { asked: requestedLock, byDefault: bucketDefaultLock, enforced, enabled, versioned, reason } = locks;
  const versioningText =
    versioned === null
      ? 'it is unknown whether older versions are kept'
      : versioned
        ? 'older versions are kept'
        : 'no older versions are kept';
  if (enforced === false) return `none: ${reason ?? 'not enforced'}; ${versioningText}`;
  if (enforced === null && enabled !== true) return `unknown: ${reason ?? 'could not be tested'}`;
  const effectiveLockTerms = requestedLock ?? bucketDefaultLock;
  const lockText =
    effectiveLockTerms === null
      ? "nothing is locked unless a cluster's policy or the store URL requests it (lock=compliance:30d)"
      : `new objects are locked for ${formatCountWithNoun(effectiveLockTerms.days, 'day')} in ${effectiveLockTerms.mode} mode, as set by the ${requestedLock === null ? 'bucket' : 'store URL'}`;
  return `${enforced === true ? 'enforced (tested)' : 'enabled, but could not be tested'}; ${lockText}; ${versioningText}`;
}
