/* Tells lock extension which snapshots and segments are needed. */
import {
  type DecideLocks,
  type ExtendedLocks,
  type ExtendOptions,
  lockNeededObjects,
  type LockOptions,
  type LockSurvey,
  SKEW_MS,
  type Store,
  surveyLocks,
  type ClusterOverrides,
  resolveClusterPolicy,
  resolvePolicy,
} from '@etcd-kloset/kloset';
import { DAY_MS } from '@etcd-kloset/timing';
import { findWindowBase, findChangeLogStartByIds } from './base-snapshots.ts';
import { type History, toHistoryOfIds } from './history.ts';
import { readClusterState, readNeeded, withChangeLog, withMassDeletions } from './read-history.ts';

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
        changeLogSinceMs: findChangeLogStartByIds(listing.snapshots, now),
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
    if (state.deletableIds.size > 0 && +now - needed.windowStartMs > periodMs - 2 * DAY_MS)
      needed = await readNeeded(await withChangeLog(state, signal), policy, now);
    return {
      releasedIds: new Set([...state.deletableIds].filter((id) => !needed.snapshots.has(id))),
      changeLogSinceMs: needed.changeLog.sinceMs,
      openSinceMs: findOpenSince(state.history),
      effective,
    };
  };
}
