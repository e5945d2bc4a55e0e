import { describeError } from '@etcd-kloset/errors';
import { forEachConcurrently } from '@etcd-kloset/timing';
import {
  isStorageError,
  type LockReport,
  type LockState,
  type ObjectLock,
  type Storage,
} from '@etcd-kloset/storage';
import { KlosetStoreError } from '../errors.ts';
import { KEYS_PREFIX } from '../format/object-names.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { clusterById, listClusterObjects } from '../cluster/cluster-folder.ts';
import { type ReadForgottenIds, type NeededName, listNeededObjects } from './list-needed-objects.ts';
import { type Store } from '../store/store.ts';
import { readSnapshotDecisions } from '../markers/snapshot-decisions.ts';
import { reviewHistory } from '../retention/review-history.ts';

/** Lock requests run concurrently, because they are small and a store has tens of thousands of objects. */
const REQUEST_CONCURRENCY = 8;

/** The maximum number of object names in each list of a report. Further objects are only counted. */
const MAX_NAMED = 20;

interface LockOptions {
  /** The folder id of the only cluster to examine. Default: all clusters. */
  readonly cluster?: string | undefined;
  /** With a key, forgotten snapshots are skipped. Without one, all snapshots count. */
  readonly ring?: KeyRing | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly progress?: ((totals: { readonly objects: number; readonly bytes: number }) => void) | undefined;
  readonly now?: (() => Date) | undefined;
}

/** A count of objects, with the names of the first few. */
export interface CountedNames {
  count: number;
  readonly names: string[];
}

/** The object lock status of everything that a store's snapshots need. */
export interface LockSurvey {
  objects: number;
  bytes: number;
  /** The number of objects that are locked now, with or without an end date. */
  locked: number;
  readonly unlocked: CountedNames;
  /** Objects with a lock mode that this version does not know. They count as locked. */
  readonly unknown: CountedNames;
  /** Needed objects that do not exist. */
  readonly missing: CountedNames;
  /**
   * Objects that were deleted or overwritten after the first snapshot that needs them. `check` gives details.
   */
  readonly doubtful: CountedNames;
  /** Records without any readable version, whose needed objects are therefore unknown. */
  readonly unreadable: CountedNames;
  /** The earliest and the latest lock expiry. Undefined if no lock has an end date. */
  soonest: Date | undefined;
  latest: Date | undefined;
}

/** @throws KlosetStoreError `store.no-locks`, StorageError */
export async function summarizeObjectLocks(
  store: Pick<Store, 'storage'>,
  options: LockOptions = {},
): Promise<LockSurvey> {
  const survey = createLockSurvey();
  await surveyAndVisitObjectLocks(store, options, survey, () => Promise.resolve());
  return survey;
}

/** An existing object and its lock. */
interface LockedObject {
  readonly needed: NeededName;
  readonly state: LockState | undefined;
}

/** Reads the lock of every needed object, adds it to the survey, and passes it to `visit`. */
async function surveyAndVisitObjectLocks(
  { storage }: Pick<Store, 'storage'>,
  { cluster, ring, signal, progress: onProgress, now = () => new Date() }: LockOptions,
  survey: LockSurvey,
  visit: (lockedObject: LockedObject) => Promise<void>,
): Promise<void> {
  const objectLockApi = requireLockSupport(storage);
  const noteUnreadableRecord = (record: string): void => {
    addToCountedNames(survey.unreadable, record);
  };
  const forgottenIdsReader = ring && createForgottenIdsReader({ storage, id: ring.store, created: '' }, ring);
  await forEachConcurrently(
    listNeededObjects({ storage }, cluster, noteUnreadableRecord, forgottenIdsReader, signal),
    { atOnce: REQUEST_CONCURRENCY },
    async (neededObject) => {
      const { name, info } = neededObject;
      if (info === undefined) {
        addToCountedNames(survey.missing, name);
        return;
      }
      const lockState = await objectLockApi.getLock(name, { signal });
      addToSurvey(survey, neededObject, info.size, lockState, now());
      await visit({ needed: neededObject, state: lockState });
      onProgress?.({ objects: survey.objects, bytes: survey.bytes });
    },
  );
}

function createForgottenIdsReader(store: Store, ring: KeyRing): ReadForgottenIds {
  return async (id) => {
    const cluster = clusterById(store, ring, id);
    const listing = await listClusterObjects(cluster);
    const { isReleased } = await reviewHistory(cluster, { listing, isForRemoval: true });
    const { releasedIds } = await readSnapshotDecisions(cluster, listing, { isForRemoval: true });
    return new Set([...releasedIds].filter(isReleased));
  };
}

function addToSurvey(
  survey: LockSurvey,
  { name, isDoubtful: mayBeTampered }: NeededName,
  bytes: number,
  lockState: LockState | undefined,
  now: Date,
): void {
  survey.objects++;
  survey.bytes += bytes;
  if (mayBeTampered === true) addToCountedNames(survey.doubtful, name);
  if (lockState?.mode === 'unknown') addToCountedNames(survey.unknown, name);
  if (isLocked(lockState, now)) survey.locked++;
  else addToCountedNames(survey.unlocked, name);
  const lockedUntil = lockState?.until;
  if (lockedUntil === undefined) return;
  if (survey.soonest === undefined || lockedUntil < survey.soonest) survey.soonest = lockedUntil;
  if (survey.latest === undefined || lockedUntil > survey.latest) survey.latest = lockedUntil;
}

function createLockSurvey(): LockSurvey {
  const createEmptyNameList = (): CountedNames => ({ count: 0, names: [] });
  return {
    objects: 0,
    bytes: 0,
    locked: 0,
    unlocked: createEmptyNameList(),
    unknown: createEmptyNameList(),
    missing: createEmptyNameList(),
    doubtful: createEmptyNameList(),
    unreadable: createEmptyNameList(),
    soonest: undefined,
    latest: undefined,
  };
}

function addToCountedNames(countedNames: CountedNames, name: string): void {
  countedNames.count++;
  if (countedNames.names.length < MAX_NAMED) countedNames.names.push(name);
}

export function requireLockSupport({ lock, url }: Store['storage']): ObjectLock {
  if (lock !== undefined) return lock;
  throw new KlosetStoreError('store.no-locks', `objects cannot be locked in the store ${url}`, {
    advice:
      'Only S3 and Azure support object locks. Other storages make objects read-only, which protects only against accidents.',
  });
}

/** Returns the message of an error that affects only one object, and rethrows any other error. */
function describeObjectErrorOrRethrow(error: unknown): string {
  if (isStorageError(error) && !error.retryable && error.code !== 'storage.bad-credentials') {
    return describeError(error);
  }
  throw error;
}

function isLocked(lockState: LockState | undefined, now: Date): boolean {
  return lockState !== undefined && (lockState.until === undefined || lockState.until > now);
}

const DAY_MS = 24 * 60 * 60 * 1000;

interface ExtendOptions extends LockOptions {
  /** The lock period for every needed object, in days from now. */
  readonly days: number;
}

export interface ExtendedLocks {
  /** The lock status before the extension. */
  readonly before: LockSurvey;
  /** The time that locks were extended to. */
  readonly until: Date;
  readonly extended: number;
  /** The number of objects that were left unchanged, because more than half of the period remains. */
  readonly enough: number;
  readonly failed: CountedNames;
  /** The error message of the first failure. */
  readonly reason: string | undefined;
}

/**
 * Extends the lock of every needed object that has less than half of the period left. It is idempotent and
 * safe to interrupt, and it continues after a failure on one object.
 *
 * An object that may have been overwritten is always extended, in all of its versions. Its visible lock
 * belongs to the newest version, which an attacker may have locked to hide that the original is expiring.
 *
 * @throws KlosetStoreError `store.no-locks`; StorageError if the storage is unavailable
 */
export async function extendLocks(
  { storage }: Pick<Store, 'storage'>,
  options: ExtendOptions,
): Promise<ExtendedLocks> {
  const { days: lockPeriodDays, signal, now = () => new Date() } = options;
  const objectLockApi = requireLockSupport(storage);
  const initialSurvey = createLockSurvey();
  const failedObjectNames: CountedNames = { count: 0, names: [] };
  let firstFailureMessage: string | undefined;
  let extendedCount = 0;
  let unchangedCount = 0;
  const startedAtMs = now().getTime();
  // Servers store whole seconds, and some reject fractions.
  const newLockExpiry = new Date(Math.ceil((startedAtMs + lockPeriodDays * DAY_MS) / 1000) * 1000);
  const extendIfExpiringBefore = new Date(startedAtMs + (lockPeriodDays * DAY_MS) / 2);

  const recordFailure = (name: string, error: unknown): void => {
    const failureMessage = describeObjectErrorOrRethrow(error);
    firstFailureMessage ??= failureMessage;
    addToCountedNames(failedObjectNames, name);
  };

  await surveyAndVisitObjectLocks({ storage }, options, initialSurvey, async (lockedObject) => {
    if (!(await needsLockExtension(storage, lockedObject, extendIfExpiringBefore, signal))) {
      unchangedCount++;
      return;
    }
    try {
      await objectLockApi.extend(lockedObject.needed.name, newLockExpiry, { signal });
      extendedCount++;
    } catch (error) {
      recordFailure(lockedObject.needed.name, error);
    }
  });
  // Report a failure if the credentials lack permission to list versions, because then only the locks of the current
  // versions were extended.
  await storage.versions
    ?.removed?.(KEYS_PREFIX, { signal, failIfDenied: true })
    .catch((error: unknown) => recordFailure('the older versions of deleted or overwritten objects', error));
  return {
    before: initialSurvey,
    until: newLockExpiry,
    extended: extendedCount,
    enough: unchangedCount,
    failed: failedObjectNames,
    reason: firstFailureMessage,
  };
}

async function needsLockExtension(
  storage: Storage,
  { needed: { name, isDoubtful: mayBeTampered }, state: lockState }: LockedObject,
  minLockExpiry: Date,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  // After an event hold, the server starts its own retention period. The expiry of a held object is therefore not
  // checked, because setting a lock date would replace that period.
  const isEventHoldOrUnknownMode = lockState?.mode === 'event-hold' || lockState?.mode === 'unknown';
  if (!isEventHoldOrUnknownMode && (lockState?.until === undefined || lockState.until < minLockExpiry))
    return true;
  return mayBeTampered ?? (await hasOlderVersion(storage, name, signal));
}

async function hasOlderVersion(
  { versions }: Storage,
  name: string,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  try {
    return ((await versions?.list(name, { signal }))?.length ?? 0) > 1;
  } catch (error) {
    describeObjectErrorOrRethrow(error);
    // Without permission to list versions, only the object's current version can be locked.
    return false;
  }
}

/**
 * Tests whether the storage enforces object locks. Returns undefined for a storage that has none.
 * @throws StorageError
 */
export async function testLockEnforcement(
  { lock }: Pick<Storage, 'lock'>,
  signal?: AbortSignal,
): Promise<LockReport | undefined> {
  return lock?.verifyEnforcement({ signal });
}

/**
 * Rejects a location whose URL requests locks that the server does not enforce, because the user would rely
 * on them.
 * @throws KlosetStoreError `store.not-locked`
 */
export function requireRequestedLocksEnforced({ lock, url }: Storage, report: LockReport | undefined): void {
  if (lock?.requestedTerms === undefined || report?.enforced !== false) return;
  throw new KlosetStoreError(
    'store.not-locked',
    `the store URL requests object locks, but ${url.replace(/\?.*/, '')} does not enforce them: ${report.reason ?? 'a locked object could be deleted'}`,
    {
      advice:
        'Use a bucket with Object Lock (most servers can enable it only when the bucket is created) or an Azure container with version-level immutability, or remove lock= from the URL.',
    },
  );
}
