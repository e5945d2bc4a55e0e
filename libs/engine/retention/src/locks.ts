/* Tells lock extension which snapshots and segments are needed. */
import {
  type DecideLocks,
  type ExtendedLocks,
  type ExtendOptions,
  hasChangeLog,
  isAboutPin,
  isChangeLogNeededAt,
  listObsoleteConfigNames,
  lockNeededObjects,
  type LockOptions,
  type LockSurvey,
  parsePinExpiry,
  SKEW_MS,
  type Store,
  surveyLocks,
  type ClusterOverrides,
  resolveClusterPolicy,
  resolvePolicy,
} from '@etcd-kloset/kloset';
import { DAY_MS } from '@etcd-kloset/timing';
import { findWindowBase, findChangeLogStartByIds } from './base-snapshots.ts';
import { decideNeeded, type Needed } from './decide-needed.ts';
import { type History, type HistorySnapshot, type RetentionPolicy, toHistoryOfIds } from './history.ts';
import {
  type ClusterState,
  readClusterState,
  readNeeded,
  withChangeLog,
  withMassDeletions,
} from './read-history.ts';

interface WithOverrides {
  readonly overrides?: ClusterOverrides | undefined;
}

/** @throws KlosetStoreError `store.no-locks`, StorageError */
export function summarizeObjectLocks(
  store: Pick<Store, 'storage'>,
  options: LockOptions & WithOverrides = {},
): Promise<LockSurvey> {
  return surveyLocks(store, createLockDecider(store, options), options);
}

/**
 * Extends the lock of every object that a promised restore point needs. It is idempotent and safe to interrupt.
 *
 * @throws KlosetStoreError `store.no-locks`; StorageError if the storage is unavailable
 */
export function extendLocks(
  store: Pick<Store, 'storage'>,
  options: ExtendOptions & WithOverrides,
): Promise<ExtendedLocks> {
  return lockNeededObjects(store, createLockDecider(store, options), options);
}

function createLockDecider(
  { storage }: Pick<Store, 'storage'>,
  { days, signal, ...options }: ExtendOptions & WithOverrides,
): DecideLocks {
  return async ({ cluster, listing, journal }) => {
    const now = options.now?.() ?? (await storage.now());
    const findOpenSince = (history: History): number =>
      +(
        (findWindowBase(history, +now) ?? history.snapshots.find(({ state }) => state === 'listed'))?.time ??
        now
      ) - SKEW_MS;
    if (cluster === undefined) {
      // Without a key, no decision can be verified, so every snapshot counts.
      return {
        releasedIds: new Set(),
        changeLog: { sinceMs: findChangeLogStartByIds(listing.snapshots, now) },
        openSinceMs: findOpenSince(toHistoryOfIds(listing.snapshots)),
        effective: resolvePolicy({ policy: undefined }, { addressLock: storage.lock?.requestedTerms }),
      };
    }
    let state = await readClusterState(cluster, { listing, journal, signal });
    const effective = resolveClusterPolicy(cluster, state.decisions.stored, options.overrides);
    const policy = effective.findProtected(now);
    const periodMs = (days ?? effective.policy.lock?.days ?? 0) * DAY_MS;
    // Reading the change log takes many requests. It is skipped while the first locks cover whatever it could add.
    if (policy.massDeletion.hold > periodMs / 2) state = await withMassDeletions(state, policy, now, signal);
    let needed = await readNeeded(state, policy, now);
    if (
      state.deletableIds.size + needed.incidents.length > 0 &&
      +now - needed.windowStartMs > periodMs - 2 * DAY_MS
    )
      needed = await readNeeded(await withChangeLog(state, signal), policy, now);
    return {
      releasedIds: new Set([
        ...[...state.deletableIds].filter((id) => !needed.snapshots.has(id)),
        ...(await findLapsedIds(state, policy, needed, signal)),
      ]),
      expiredConfigNames: await listObsoleteConfigNames(
        cluster,
        listing.configs,
        state.journal,
        needed.isClusterExpired,
      ),
      changeLog: needed.changeLog,
      openSinceMs: findOpenSince(state.history),
      effective,
    };
  };
}

/**
 * Finds the listed snapshots that the next run of retention forgets. If the last run has left an unneeded snapshot in the list,
 * it had a reason that the policy does not show, such as its options or a missing copy, so that snapshot stays locked.
 */
async function findLapsedIds(
  { cluster, journal, history, decisions }: ClusterState,
  policy: RetentionPolicy,
  needed: Needed,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const listed = history.snapshots.filter(({ id, state }) => state === 'listed' && !needed.snapshots.has(id));
  if (listed.length === 0) return [];
  const mayHaveChangeLog = (await hasChangeLog(cluster, signal)) ?? true;
  // Only the whole change log would show which snapshots of a recovery window are its bases.
  const isNeeded = ({ snapshots, changeLog }: Needed, { id, time }: HistorySnapshot): boolean =>
    snapshots.has(id) || (mayHaveChangeLog && isChangeLogNeededAt(changeLog, +time));
  // A run under another policy shows nothing.
  const policyArrivedAt = decisions.stored.history.at(-1)?.storedAt ?? new Date(0);
  const lastRun =
    journal.findLast(({ type, storedAt }) => type === 'retention' && storedAt >= policyArrivedAt)?.time ??
    new Date(0);
  const snapshotsThen = history.snapshots.filter(({ time }) => time <= lastRun);
  const neededThen = decideNeeded({ ...history, snapshots: snapshotsThen }, policy, decisions, lastRun);
  // The decisions list only the pins that still last.
  const wasPinned = ({ id }: HistorySnapshot): boolean => {
    const entry = decisions.entriesBySnapshot.get(id)?.findLast(({ body }) => isAboutPin(body));
    if (entry === undefined) return false;
    const endMs = entry.body.action === 'pin' ? parsePinExpiry(entry.body.until) : +entry.time;
    return endMs > +lastRun - SKEW_MS;
  };
  return listed.flatMap((each) =>
    !isNeeded(needed, each) && (each.time > lastRun || isNeeded(neededThen, each) || wasPinned(each))
      ? each.id
      : [],
  );
}
