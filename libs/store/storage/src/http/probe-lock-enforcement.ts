import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Probe } from '@etcd-kloset/errors';
import { type LockReport, type LockState, type LockTerms } from '../storage.ts';
import { StorageError } from '../storage-error.ts';
import { type ServerClock } from './request-limits.ts';

/**
 * The lock settings that a bucket or container reports. A field is undefined if the credentials may not read
 * it.
 */
export interface ReportedLockSettings {
  readonly enabled: boolean | undefined;
  readonly byDefault: LockTerms | undefined;
  readonly versioned: boolean | undefined;
}

/** The result of trying to delete a locked test object. */
export interface LockTestResult {
  /** Whether the lock prevented the deletion, or undefined if the test was inconclusive. */
  readonly enforced: boolean | undefined;
  readonly reason?: string | undefined;
  /** Whether the test showed that the bucket or container supports locks. */
  readonly isLockable?: boolean;
}

/** Operations on a test object. Its name is hidden, so it never appears in listings of the store. */
export interface LockProbe {
  /** Creates or overwrites the object. Returns its version, or undefined if the server has no versioning. */
  put(text: string, until: Date): Promise<string | undefined>;
  exists(version: string): Promise<boolean>;
  /** Returns false if the server refuses the deletion. */
  tryDeleteVersion(version: string): Promise<boolean>;
  /**
   * Interprets an error from `put` as a test result. Returns undefined if the error is unrelated to locking.
   */
  interpretPutError(error: unknown): LockTestResult | undefined;
}

export function newProbeObjectName(): string {
  return `.lock-probe-${randomBytes(8).toString('hex')}`;
}

/**
 * The lock durations to try. The longer one is used if the first lock expired before the deletion was
 * attempted.
 */
const LOCK_SECONDS = [2, 10];
/**
 * How many times to try deleting the test object after the test. Retries are needed because a lock may expire slightly
 * late on the server.
 */
const MAX_ATTEMPTS = 4;

/**
 * Tests whether locks are enforced. It writes an object with a governance lock of a few seconds, overwrites
 * it, and tries to delete the first version, which must be refused. After the lock expires the deletion must
 * succeed; otherwise the refusal only showed that the credentials may not delete. That deletion also cleans
 * up.
 */
export async function probeLockEnforcement(
  clock: ServerClock,
  probe: LockProbe,
  signal: AbortSignal,
): Promise<LockTestResult> {
  for (const lockDurationSeconds of LOCK_SECONDS) {
    const testResult = await probeLockWithDuration(lockDurationSeconds, clock, probe, signal);
    if (testResult !== undefined) return testResult;
  }
  return { enforced: undefined, reason: 'the server is too slow for the test' };
}

/** Returns undefined if the lock expired too early for a conclusive result. */
async function probeLockWithDuration(
  lockDurationSeconds: number,
  clock: ServerClock,
  probe: LockProbe,
  signal: AbortSignal,
): Promise<LockTestResult | undefined> {
  const lockedUntil = new Date(Math.ceil(clock.now() / 1000 + lockDurationSeconds) * 1000);
  // Allow a margin of one second, because the server's clock may be up to a second ahead of its `Date` headers.
  const isBeforeExpiry = (): boolean => clock.now() + 1000 < lockedUntil.getTime();
  let firstVersionId: string | undefined;
  let secondVersionId: string | undefined;
  try {
    firstVersionId = await probe.put('first', lockedUntil);
    secondVersionId = await probe.put('second', lockedUntil);
  } catch (error) {
    const resultFromPutError = probe.interpretPutError(error);
    if (resultFromPutError === undefined) throw error;
    if (resultFromPutError.isLockable !== false || isBeforeExpiry()) return resultFromPutError;
    // Servers also refuse a lock that has ended when the upload arrives.
    if (firstVersionId !== undefined) await tryRemoveAfterLockExpiry(probe, firstVersionId, signal);
    return undefined;
  }
  if (firstVersionId === undefined || secondVersionId === undefined)
    return { enforced: false, reason: 'the server keeps no versions', isLockable: false };
  const survivedOverwrite = await probe.exists(firstVersionId);
  const wasDeletionRefused = !(await probe.tryDeleteVersion(firstVersionId));
  const wasTriedBeforeExpiry = isBeforeExpiry();
  await sleep(Math.max(0, lockedUntil.getTime() - clock.now()), undefined, { signal });
  const wasRemovedAfterExpiry =
    (await tryRemoveAfterLockExpiry(probe, secondVersionId, signal)) &&
    (await tryRemoveAfterLockExpiry(probe, firstVersionId, signal));
  if (!survivedOverwrite)
    return {
      enforced: false,
      reason: 'a locked object was lost when it was overwritten',
    };
  if (!wasDeletionRefused)
    return wasTriedBeforeExpiry
      ? { enforced: false, reason: 'an object was removed although it was locked' }
      : undefined;
  if (wasRemovedAfterExpiry) return { enforced: true, isLockable: true };
  return {
    enforced: undefined,
    reason:
      'these credentials may not delete any object, locked or not; repeat the test with administrator credentials',
  };
}

async function tryRemoveAfterLockExpiry(
  probe: LockProbe,
  version: string,
  signal: AbortSignal,
): Promise<boolean> {
  for (let attempts = 1; !(await probe.tryDeleteVersion(version)); attempts += 1) {
    if (attempts === MAX_ATTEMPTS) return false;
    await sleep(500, undefined, { signal });
  }
  return true;
}

export function buildLockReport(
  reportedSettings: ReportedLockSettings,
  { enforced, reason, isLockable }: LockTestResult,
): LockReport {
  const { byDefault: defaultRetention } = reportedSettings;
  const isEnabled = isLockable ?? reportedSettings.enabled;
  const toProbe = (value: boolean | undefined, setting: string): Probe =>
    value === undefined
      ? { answer: 'unknown', reason: `these credentials may not read the ${setting}` }
      : { answer: value ? 'yes' : 'no' };
  // Locks need versions, but a bucket without locks may keep versions too.
  const isVersioned = enforced === true || (reportedSettings.versioned ?? (isEnabled || undefined));
  return {
    enabled: toProbe(isEnabled, 'lock configuration'),
    byDefault: defaultRetention,
    versioned: toProbe(isVersioned, 'versioning configuration'),
    enforced,
    reason,
  };
}

const HOLD_DESCRIPTIONS: Readonly<Partial<Record<LockState['mode'], string>>> = {
  'legal-hold': 'by a legal hold, until the hold is removed',
  'event-hold': 'by an event hold, and for some time after the hold is released',
  unknown: 'in a way that this version does not know',
};

/**
 * @param bucketDescription describes the bucket or container
 * @param state undefined if the lock comes from a bucket-wide rule that objects do not report
 */
export function lockedError(
  key: string,
  bucketDescription: string,
  state: LockState | undefined,
  cause?: unknown,
): StorageError {
  const isLockStateKnown = state !== undefined;
  const lockDescription = isLockStateKnown
    ? (HOLD_DESCRIPTIONS[state.mode] ?? `in ${state.mode} mode until ${state.until!.toISOString()}`)
    : 'by a bucket-wide rule or legal hold; the server does not say until when';
  return new StorageError('storage.locked', `${key} in ${bucketDescription} is locked ${lockDescription}.`, {
    advice: `${isLockStateKnown ? 'It can be deleted after that.' : 'Check the default retention and the lock rules of the bucket.'} etcd-kloset never removes a lock.`,
    context: { until: state?.until?.toISOString() },
    cause,
  });
}
