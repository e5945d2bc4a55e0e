import { type HistoryOptions, isStorageError, type LockState, type ObjectInfo } from '@etcd-kloset/storage';
import { ignoreObjectError, isObjectError, type KlosetStoreError } from '../errors.ts';
import { getDeletionTimings, type Store } from '../store/store.ts';
import { notDeletedError } from './prune-errors.ts';
import { DAY_MS, mapConcurrently } from '@etcd-kloset/timing';
import { MAX_RENEWAL_MS, tryReadLock, usesObjectLocks } from '../locks/lock-schedule.ts';
import { findOnlyVersion } from '../locks/stored-versions.ts';

const READ_CONCURRENCY = 16;
/** For fewer deletions, a listing of their whole folder may take more requests than it saves. */
const MIN_DELETIONS_PER_LISTING = 16;

export interface Amount {
  readonly objects: number;
  readonly bytes: number;
}

/** Objects that cannot be deleted yet, for one reason. */
export interface DeferredDeletions extends Amount {
  /**
   * Their grace period has not ended, an object lock protects them, or their minimum storage duration is
   * billed anyway.
   */
  readonly why: 'grace' | 'locked' | 'minimum-storage';
  /** When the first of them can be deleted. Undefined for a lock without an end date. */
  readonly from: Date | undefined;
}

interface RemovalOptions {
  readonly dryRun: boolean;
  readonly signal: AbortSignal | undefined;
}

/** Deletes objects for a prune, and keeps totals of what was freed and what has to wait. */
export class ObjectDeleter {
  readonly #store: Store;
  readonly #options: RemovalOptions;
  readonly #onFailure: (error: KlosetStoreError) => void;
  readonly #postponedByReason = new Map<DeferredDeletions['why'], Omit<DeferredDeletions, 'why'>>();
  readonly #onlyVersions = new Map<string, string>();
  #usesLocks: Promise<boolean> | undefined;
  #freed: Amount = { objects: 0, bytes: 0 };

  constructor(store: Store, options: RemovalOptions, onFailure: (error: KlosetStoreError) => void) {
    this.#store = store;
    this.#options = options;
    this.#onFailure = onFailure;
  }

  get freed(): Amount {
    return this.#freed;
  }

  get waiting(): DeferredDeletions[] {
    return [...this.#postponedByReason].map(([why, postponedTotals]) => ({ why, ...postponedTotals }));
  }

  /** Adds a deleted object to the total of freed space. */
  addToFreedTotals(size: number): void {
    this.#freed = { objects: this.#freed.objects + 1, bytes: this.#freed.bytes + size };
  }

  /** Reads an object's lock if the store uses locks. On S3, that costs a twelfth of a refused deletion. */
  async readLock(name: string): Promise<LockState | undefined> {
    this.#usesLocks ??= usesObjectLocks(this.#store);
    return (await this.#usesLocks) ? tryReadLock(this.#store, name, this.#options.signal) : undefined;
  }

  /** Returns the items whose objects are not known to be locked, and counts the others as waiting. */
  async withoutLocked<Item>(
    items: readonly Item[],
    getObject: (item: Item) => Pick<ObjectInfo, 'name' | 'size'> & Partial<ObjectInfo>,
  ): Promise<Item[]> {
    const objects = items.map(getObject);
    const sampledLocks = await this.#sampleLocksByDay(objects);
    const locks = await mapConcurrently(objects, READ_CONCURRENCY, async ({ name }) =>
      sampledLocks.has(name) ? sampledLocks.get(name) : this.readLock(name),
    );
    for (const [index, lock] of locks.entries())
      if (lock !== undefined) this.recordPostponed('locked', [objects[index]!], lock.until);
    return items.filter((_, index) => locks[index] === undefined);
  }

  /**
   * While the first and the last upload of a day are locked, the uploads between them count as locked too. An object with
   * a shorter lock is therefore deleted late, but a hold or an unusually long lock delays no other object.
   */
  async #sampleLocksByDay(
    objects: readonly (Pick<ObjectInfo, 'name'> & Partial<ObjectInfo>)[],
  ): Promise<Map<string, LockState | undefined>> {
    const locks = new Map<string, LockState | undefined>();
    const lockDays = this.#store.storage.lock?.requestedTerms?.days;
    if (lockDays === undefined) return locks;
    const uploads = objects
      .flatMap(({ name, modified }) => (modified === undefined ? [] : { name, timeMs: +modified }))
      .sort((a, b) => a.timeMs - b.timeMs);
    const days = [...Map.groupBy(uploads, ({ timeMs }) => Math.floor(timeMs / DAY_MS)).values()];
    await mapConcurrently(days, READ_CONCURRENCY, async (day) => {
      if (day.length <= 2) return;
      const [first, last] = [day[0]!, day.at(-1)!];
      for (const { name } of [first, last]) locks.set(name, await this.readLock(name));
      const [firstLock, lastLock] = [locks.get(first.name), locks.get(last.name)];
      const latestUsualEndMs = first.timeMs + lockDays * DAY_MS + 2 * MAX_RENEWAL_MS;
      if (lastLock !== undefined && +(firstLock?.until ?? Infinity) <= latestUsualEndMs)
        for (const { name } of day.slice(1, -1)) locks.set(name, firstLock);
    });
    return locks;
  }

  /**
   * Finds the versions of objects that are about to be deleted. On S3, each deletion would otherwise need its own listing.
   * A version that is written after this call is not deleted.
   */
  async listVersionsOf(
    names: readonly string[],
    prefix: string,
    range?: Pick<HistoryOptions, 'after' | 'limit'>,
  ): Promise<void> {
    const { dryRun, signal } = this.#options;
    const listHistory = this.#store.storage.versions?.history;
    this.#onlyVersions.clear();
    if (listHistory === undefined || dryRun || names.length < MIN_DELETIONS_PER_LISTING) return;
    const nameSet = new Set(names);
    const filter: HistoryOptions['filter'] = ({ name }) => nameSet.has(name);
    const options = { ...(range ?? { filter }), signal };
    for (const history of (await ignoreObjectError(listHistory(prefix, options), signal)) ?? []) {
      const version = findOnlyVersion(history);
      if (version !== undefined && filter(history)) this.#onlyVersions.set(history.name, version);
    }
  }

  /** @returns false if the storage refused the deletion or did not finish it in time */
  async tryDelete(name: string, info: { readonly size: number } | undefined): Promise<boolean> {
    const { dryRun, signal } = this.#options;
    signal?.throwIfAborted();
    if (dryRun) return true;
    const store = this.#store;
    const timeoutSignal = AbortSignal.timeout(getDeletionTimings(store).maxListingAgeMs);
    const onlyVersion = this.#onlyVersions.get(name);
    this.#onlyVersions.delete(name);
    try {
      await store.storage.delete(name, {
        onlyVersion,
        signal: signal === undefined ? timeoutSignal : AbortSignal.any([signal, timeoutSignal]),
      });
      await store.cache?.evict(name);
      return true;
    } catch (error) {
      if (timeoutSignal.aborted && signal?.aborted !== true) {
        this.#onFailure(
          notDeletedError(`${name} could not be removed in time`, 'The next prune tries again.'),
        );
        return false;
      }
      if (!isStorageError(error) || !isObjectError(error)) throw error;
      if (error.code !== 'storage.locked') {
        const reason = error.message.replace(/\.$/, '');
        this.#onFailure(notDeletedError(`${name} could not be removed: ${reason}`, error.advice));
        return false;
      }
      const { until: lockedUntil } = error.context;
      this.recordPostponed(
        'locked',
        [{ size: info?.size ?? 0 }],
        typeof lockedUntil === 'string' ? new Date(lockedUntil) : undefined,
      );
      return false;
    }
  }

  /** Discards totals that a later step will count again. */
  clearPostponed(...reasons: readonly DeferredDeletions['why'][]): void {
    for (const reason of reasons) this.#postponedByReason.delete(reason);
  }

  recordPostponed(
    why: DeferredDeletions['why'],
    objects: readonly { readonly size: number }[],
    deletableAt: Date | undefined,
  ): void {
    if (objects.length === 0) return;
    const previousTotals = this.#postponedByReason.get(why);
    const earliestDeletableAt =
      previousTotals?.from === undefined || (deletableAt !== undefined && deletableAt < previousTotals.from)
        ? deletableAt
        : previousTotals.from;
    this.#postponedByReason.set(why, {
      objects: (previousTotals?.objects ?? 0) + objects.length,
      bytes: (previousTotals?.bytes ?? 0) + objects.reduce((bytes, { size }) => bytes + size, 0),
      from: earliestDeletableAt,
    });
  }
}
