import { describeError } from '@etcd-kloset/errors';
import { forEachConcurrently } from '@etcd-kloset/timing';
import {
  isStorageError,
  type LockReport,
  type LockState,
  type LockTerms,
  type ObjectLock,
  type Storage,
} from '@etcd-kloset/storage';
import { readInheritedLock } from '../cluster/cluster-lock.ts';
import { mapReadableClusters } from '../cluster/refused-objects.ts';
import { KlosetStoreError } from '../errors.ts';
import { clusterPrefix, KEYS_PREFIX } from '../format/object-names.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import {
  type NeededName,
  listClustersIncludingDeleted,
  listNeededInCluster,
  listNeededRootFiles,
} from './list-needed-objects.ts';
import { type Store, readStoreClock } from '../store/store.ts';
import { listNeededSegments } from './list-needed-segments.ts';
import { computeLockSchedule, type LockSchedule } from './lock-schedule.ts';
import { type ClusterLockPlan, type DecideLocks, planClusterLocks } from './plan-cluster-locks.ts';
import { resolvePolicy } from '../policy/effective-policy.ts';

/** Lock requests run concurrently, because they are small and a store has tens of thousands of objects. */
const REQUEST_CONCURRENCY = 8;

/** The maximum number of object names in each list of a report. Further objects are only counted. */
const MAX_NAMED = 20;

export interface LockOptions {
  /** The folder id of the only cluster to examine. Default: all clusters. */
  readonly cluster?: string | undefined;
  /** With a key, forgotten snapshots are skipped. Without one, all snapshots count. */
  readonly ring?: KeyRing | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Default: the store's clock. */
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
  /** How many of the locked objects are in governance mode, which an administrator can bypass. */
  governance: number;
  readonly unlocked: CountedNames;
  /** Objects with a lock mode that this version does not know. They count as locked. */
  readonly unknown: CountedNames;
  /** Needed objects that do not exist. */
  readonly missing: CountedNames;
  /**
   * Objects that were deleted or overwritten after the first snapshot that needs them. `check` gives details.
   */
  readonly doubtful: CountedNames;
  /** Records without any readable version, and refused cluster folders, whose needed objects are therefore unknown. */
  readonly unreadable: CountedNames;
  /** The earliest and the latest lock expiry. Undefined if no lock has an end date. */
  soonest: Date | undefined;
  latest: Date | undefined;
}

/** @throws KlosetStoreError `store.no-locks`, StorageError */
export async function surveyLocks(
  store: Pick<Store, 'storage'>,
  decide: DecideLocks,
  options: LockOptions = {},
): Promise<LockSurvey> {
  const survey = createLockSurvey();
  await visitLocks(store, decide, options, survey);
  return survey;
}

interface LockVisitor {
  readonly onRefused: (cluster: string, error: unknown) => void;
  /** @returns undefined to skip the cluster */
  readonly chooseDays: (plan: ClusterLockPlan | undefined) => Promise<number | undefined>;
  /** @param cluster undefined for a root file */
  readonly visit: (
    needed: NeededName,
    state: LockState | undefined,
    schedule: LockSchedule,
    cluster: string | undefined,
    defaultMode: LockTerms['mode'] | undefined,
  ) => Promise<void>;
}

/** Reads the lock of every needed object, adds it to the survey, and passes it to the visitor. */
async function visitLocks(
  store: Pick<Store, 'storage'>,
  decide: DecideLocks,
  options: LockOptions,
  survey: LockSurvey,
  visitor?: LockVisitor,
): Promise<void> {
  const { ring, signal } = options;
  const lock = requireLockSupport(store.storage);
  const rootFiles = await listNeededRootFiles(store.storage, signal);
  const now = options.now?.() ?? (await store.storage.now());
  const clusterIds =
    options.cluster === undefined
      ? await listClustersIncludingDeleted(store, signal)
      : new Set([options.cluster]);
  let rootFileDays = -1;
  const visitCluster = async (id: string | undefined): Promise<void> => {
    const plan = id === undefined ? undefined : await planClusterLocks(store, id, ring, decide, signal);
    const days = await visitor?.chooseDays(plan);
    if (visitor !== undefined && days === undefined) return;
    const inheritedLock = visitor && plan && (await readInheritedLock(plan, signal));
    const visitAll = (
      objects: Iterable<NeededName> | AsyncIterable<NeededName>,
      cluster?: string,
    ): Promise<void> =>
      forEachConcurrently(objects, { atOnce: REQUEST_CONCURRENCY }, async (needed) => {
        const state = needed.lock ?? (needed.info && (await lock.getLock(needed.name, { signal })));
        if (cluster !== undefined || rootFileDays === -1) addToSurvey(survey, needed, state, now);
        await visitor?.visit(
          needed,
          state,
          computeLockSchedule(days!, needed.share ?? 'whole', now),
          cluster,
          inheritedLock?.mode ?? plan?.decision.effective.policy.lock?.mode,
        );
      });
    // All clusters need the root files, so those get the longest period.
    if ((days ?? 0) > rootFileDays) {
      await visitAll(rootFiles.filter(({ name }) => plan?.discardedNames.has(name) !== true));
      rootFileDays = days ?? 0;
    }
    if (plan === undefined) return;
    await visitAll(listNeededInCluster(plan, now, signal), id);
    await visitAll(await listNeededSegments(plan, days, now, signal), id);
  };
  if (clusterIds.size === 0) await visitCluster(undefined);
  await mapReadableClusters([...clusterIds], visitCluster, (id, error) => {
    addToCountedNames(survey.unreadable, clusterPrefix(id));
    visitor?.onRefused(id, error);
  });
}

function addToSurvey(
  survey: LockSurvey,
  { name, info, isOverwritten, isUnreadable }: NeededName,
  lockState: LockState | undefined,
  now: Date,
): void {
  if (info === undefined) {
    addToCountedNames(survey.missing, name);
    return;
  }
  if (isUnreadable === true) addToCountedNames(survey.unreadable, name);
  survey.objects++;
  survey.bytes += info.size;
  if (info.isHidden || isOverwritten === true) addToCountedNames(survey.doubtful, name);
  if (lockState?.mode === 'unknown') addToCountedNames(survey.unknown, name);
  if (isLocked(lockState, now)) survey.locked++;
  else addToCountedNames(survey.unlocked, name);
  if (lockState?.mode === 'governance') survey.governance++;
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
    governance: 0,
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

export interface ExtendOptions extends LockOptions {
  /** The lock period. Default: the longer of those in each cluster's policy and in the store's address. */
  readonly days?: number | undefined;
  /** Decides whether a longer period than the policy's applies. Default: it does. */
  readonly allowsLongerLock?: ((days: number, policyDays: number) => Promise<boolean>) | undefined;
  /** Provides the period if none of those is set. */
  readonly getDefaultDays?: (() => Promise<number | undefined>) | undefined;
}

export interface ExtendedLocks {
  /** The lock status before the extension. */
  readonly before: LockSurvey;
  /** The longest lock period of a cluster. */
  readonly days: number;
  /** The time to which locks of that period were extended. */
  readonly until: Date;
  readonly extended: number;
  /** The number of objects that were left unchanged, because their locks are long enough. */
  readonly enough: number;
  readonly failed: CountedNames;
  /** The error message of the first failure. */
  readonly reason: string | undefined;
  /**
   * For each cluster's folder id, the end of the shortest lock that one of its restore points needs. It is undefined if
   * a needed object is missing or unreadable, or could not be locked.
   */
  readonly protectedUntil: ReadonlyMap<string, Date | undefined>;
  /** Whether forgotten snapshots were locked too, because no key could verify their markers. */
  readonly hasLockedForgotten: boolean;
}

/**
 * Extends the lock of every needed object according to lock-schedule.ts. It is idempotent and safe to interrupt, and it
 * continues after a failure on one object, and after a cluster without a lock period.
 *
 * @throws KlosetStoreError `store.no-locks`; StorageError if the storage is unavailable
 */
export async function lockNeededObjects(
  { storage }: Pick<Store, 'storage'>,
  decide: DecideLocks,
  options: ExtendOptions,
): Promise<ExtendedLocks> {
  const { signal, getDefaultDays } = options;
  const lock = requireLockSupport(storage);
  const now = options.now?.() ?? (await readStoreClock({ storage }));
  const addressDays = lock.requestedTerms?.days;
  const before = createLockSurvey();
  const failed: CountedNames = { count: 0, names: [] };
  const totals = { days: 0, extended: 0, enough: 0, hasLockedForgotten: false };
  let reason: string | undefined;
  let defaultDays: Promise<number | undefined> | undefined;
  const firstExpiryMsByCluster = new Map<string | undefined, number>();
  const noteExpiry = (cluster: string | undefined, untilMs: number): void =>
    void firstExpiryMsByCluster.set(
      cluster,
      Math.min(firstExpiryMsByCluster.get(cluster) ?? Infinity, untilMs),
    );
  const recordFailure = (name: string, error: unknown, cluster?: string): void => {
    const message = describeObjectErrorOrRethrow(error);
    reason ??= message;
    addToCountedNames(failed, name);
    noteExpiry(cluster, 0);
  };
  const getDefaultDaysOrRecordFailure = async (cluster: string | undefined): Promise<number | undefined> => {
    try {
      return (await (defaultDays ??= getDefaultDays?.())) ?? (await rejectMissingPeriod());
    } catch (error) {
      if (cluster === undefined || isStorageError(error) || signal?.aborted === true) throw error;
      reason ??= describeError(error);
      addToCountedNames(failed, clusterPrefix(cluster));
      noteExpiry(cluster, 0);
      return undefined;
    }
  };

  await visitLocks({ storage }, decide, { ...options, now: () => now }, before, {
    onRefused: (cluster, error) => recordFailure(clusterPrefix(cluster), error, cluster),
    async chooseDays(plan) {
      const { policy, findSource, refusedLockDays } =
        plan?.decision.effective ??
        resolvePolicy({ policy: undefined }, { addressLock: lock.requestedTerms });
      const policyDays = findSource('lock') === 'address' ? undefined : policy.lock?.days;
      const requestedDays = options.days ?? refusedLockDays ?? policy.lock?.days ?? 0;
      const isRefused =
        policyDays !== undefined &&
        requestedDays > policyDays &&
        (await options.allowsLongerLock?.(requestedDays, policyDays)) === false;
      const statedDays = isRefused ? policyDays : requestedDays;
      const days = statedDays > 0 ? statedDays : await getDefaultDaysOrRecordFailure(plan?.id);
      if (days === undefined) return undefined;
      totals.days = Math.max(totals.days, days);
      totals.hasLockedForgotten ||=
        plan !== undefined && plan.cluster === undefined && plan.listing.markers.forgotten.length > 0;
      // The backups after this run have only their first lock.
      noteExpiry(
        plan?.id,
        +now + (isRefused ? Math.min(addressDays ?? days, days) : (addressDays ?? days)) * 86_400_000,
      );
      return days;
    },
    async visit({ name, info, isUnreadable }, state, { minimum, renewUntil }, cluster, defaultMode) {
      if (info === undefined || isUnreadable === true) noteExpiry(cluster, 0);
      if (info === undefined) return;
      // The visible lock belongs to the newest version, which an attacker may have locked to hide that the original is expiring.
      if (!info.hasOtherVersions && isLockedLongEnough(state, minimum)) {
        totals.enough++;
        noteExpiry(cluster, +(state?.until ?? minimum));
        return;
      }
      try {
        await lock.extend(name, renewUntil, { signal, defaultMode, onlyVersion: info.onlyVersion });
        totals.extended++;
        noteExpiry(cluster, +renewUntil);
      } catch (error) {
        recordFailure(name, error, cluster);
      }
    },
  });
  // If no cluster has a period, this throws the error that explains how to set one.
  if (totals.days === 0) await defaultDays;
  // Report a failure if the credentials lack permission to list versions, because then only the locks of the current
  // versions were extended.
  await storage.versions
    ?.removed?.(KEYS_PREFIX, { signal, failIfDenied: true })
    .catch((error: unknown) => recordFailure('the older versions of deleted or overwritten objects', error));
  const protectedUntil = new Map<string, Date | undefined>();
  for (const [cluster, ownExpiryMs] of firstExpiryMsByCluster) {
    const untilMs = Math.min(ownExpiryMs, firstExpiryMsByCluster.get(undefined)!);
    if (cluster !== undefined) protectedUntil.set(cluster, untilMs === 0 ? undefined : new Date(untilMs));
  }
  const until = computeLockSchedule(totals.days, 'whole', now).renewUntil;
  return { ...totals, before, until, failed, reason, protectedUntil };
}

function rejectMissingPeriod(): Promise<never> {
  return Promise.reject(
    new KlosetStoreError('store.not-locked', 'neither the policy nor the store URL sets a lock period', {
      advice: 'Add lock=compliance:30d to the store URL.',
    }),
  );
}

function isLockedLongEnough(state: LockState | undefined, minimum: Date): boolean {
  // After an event hold, the server starts its own retention period, which a lock date would replace.
  if (state?.mode === 'event-hold' || state?.mode === 'unknown') return true;
  return state?.until !== undefined && state.until >= minimum;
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
