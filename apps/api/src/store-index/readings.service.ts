import { randomUUID } from 'node:crypto';
import { serialize } from 'node:v8';
import { isKlosetError } from '@etcd-kloset/errors';
import { type ClusterReading, toKeptSnapshot, updateReading } from '@etcd-kloset/health';
import { listChangedClusters, toRedisError } from '@etcd-kloset/jobs/internal';
import {
  type Cluster,
  clusterByName,
  concernsOnlyCluster,
  isRefusedObjectError,
  type JournalObject,
  JOURNAL_TOLERANCE_MS,
} from '@etcd-kloset/kloset';
import { BOOT, type Boot, type RegisteredCluster } from '@etcd-kloset/platform';
import { mapConcurrently } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { RedisMonitor } from '../redis/redis-monitor.ts';
import { waitForAllWithTimeout } from './wait-for-all.ts';
import { type ReplicaReading, SharedReading } from './shared-readings.ts';
import { type ClusterSnapshots, hasSnapshot, setIndexedCluster, type StoreContents } from './store-state.ts';

export type ClusterPlace = Pick<RegisteredCluster, 'name' | 'store'>;

/** How old a reading may be. */
interface MaxAges {
  /** After this time, the store is asked for changes. */
  readonly checkMs: number;
  /** After this time, the whole cluster is read again. */
  readonly readMs: number;
  /** A reading that has these snapshots is recent enough, whatever its age. */
  readonly snapshots?: readonly string[] | undefined;
}

interface Entry {
  reading?: ReplicaReading | undefined;
  error?: string | undefined;
  cause?: unknown;
  /** The storage's error for an object of this cluster, if the rest of the store can be read. */
  refusedObject?: string | undefined;
  /** The reported changes that the reading does not include. */
  readonly pendingChangeIds: Set<string>;
  /** When the last update began, by `performance.now()`. */
  updatedAt: number;
  update?: Promise<void> | undefined;
}

/** A request updates at most this many readings. The others are left to the next round. */
const UPDATES_PER_REQUEST = 8;
const LOADS_AT_ONCE = 8;
const KEPT_CHANGE_IDS = 8;
/** Results stay in a reading for at least this long, so that their events can be emitted. */
const RESULTS_MS = 3_600_000;
/** The limit for the evidence of one reading, so that a forged record cannot exhaust the API's memory. A normal one has a few kilobytes. */
const MAX_READING_BYTES = 1024 * 1024;
const NO_CONTENTS: StoreContents = new Map();
export const IF_OUTDATED: MaxAges = { checkMs: Infinity, readMs: Infinity };
export const AT_ONCE: MaxAges = { checkMs: 0, readMs: Infinity };

/** Keeps the last reading of each cluster's stored state. It stays readable while a store or Redis is unavailable. */
@Injectable()
export class ReadingsService {
  /** Lets backup requests be found without another listing. */
  onJournalListed:
    ((place: ClusterPlace, cluster: Cluster, journal: readonly JournalObject[]) => void) | undefined;
  readonly #entries = new Map<string, Entry>();
  readonly #boot: Pick<Boot, 'config' | 'fastRedis' | 'log' | 'stores'>;
  readonly #redisMonitor: RedisMonitor;
  readonly #snapshotsByStore = new Map<string, Map<string, ClusterSnapshots>>();

  constructor(
    @Inject(BOOT) boot: Pick<Boot, 'config' | 'fastRedis' | 'log' | 'stores'>,
    @Inject(RedisMonitor) redisMonitor: RedisMonitor,
  ) {
    this.#boot = boot;
    this.#redisMonitor = redisMonitor;
  }

  get({ name, store }: ClusterPlace): Readonly<Pick<Entry, 'reading' | 'error' | 'cause' | 'refusedObject'>> {
    return this.#entries.get(`${store} ${name}`) ?? {};
  }

  /**
   * Makes the next update read the whole cluster.
   *
   * @param changeId is the same on all replicas, so that only one of them reads the cluster
   */
  markChanged({ name, store }: ClusterPlace, changeId: string = randomUUID()): void {
    const entry = this.#entries.get(`${store} ${name}`);
    if (entry?.reading?.changeIds.includes(changeId) !== true) entry?.pendingChangeIds.add(changeId);
  }

  /** The snapshots of a store's clusters, by folder. Clusters without any are left out. */
  listSnapshots(store: string): StoreContents {
    return this.#snapshotsByStore.get(store) ?? NO_CONTENTS;
  }

  isOutdated(place: ClusterPlace): boolean {
    return (this.#entries.get(`${place.store} ${place.name}`)?.pendingChangeIds.size ?? 0) > 0;
  }

  /** Takes the readings that other replicas have made of a store's clusters. It makes no request to the store. */
  async adoptSharedReadings(store: string): Promise<void> {
    const reports = await this.#tryRedis(() => listChangedClusters(this.#boot.fastRedis, store, 'read'));
    const newer = [...(reports ?? [])].filter(
      ([name, checkedAtMs]) =>
        Number(checkedAtMs) > +(this.get({ name, store }).reading?.checkedAt ?? Infinity),
    );
    await mapConcurrently(newer, LOADS_AT_ONCE, async ([name]) => {
      const opened = await this.#boot.stores.open(store, 'read');
      await this.#adoptSharedReading({ name, store }, clusterByName(opened.store, opened.ring, name));
    });
  }

  /** Updates the outdated readings before a request uses them, but does not wait for a store that hangs. */
  async catchUp(places: readonly ClusterPlace[], waitMs: number): Promise<void> {
    const outdated = places.filter((place) => this.get(place).error === undefined && this.isOutdated(place));
    const updates = outdated.slice(0, UPDATES_PER_REQUEST).map(async (place) => {
      await this.#getEntry(place).update;
      if (this.isOutdated(place)) await (this.#getEntry(place).update ?? this.update(place, IF_OUTDATED));
    });
    await waitForAllWithTimeout(updates, waitMs);
  }

  /** Updates a reading that is too old, after any running update. A failure is kept in `error`, and is not thrown. */
  async update(place: ClusterPlace, maxAges = AT_ONCE): Promise<void> {
    const entry = this.#getEntry(place);
    const calledAt = performance.now();
    while (entry.update !== undefined) await entry.update;
    // Concurrent callers share an update that has begun after their call.
    if (entry.updatedAt > calledAt && !this.isOutdated(place)) return;
    entry.update = this.#updateEntry(place, entry, maxAges)
      .catch(async (error: unknown) => {
        const message = `The cluster's backups cannot be read: ${isKlosetError(error) ? error.message : 'See the API log.'}`;
        if (entry.error !== message)
          this.#boot.log.warn('The state of a cluster cannot be read.', {
            cluster: place.name,
            store: place.store,
            error,
          });
        const refusedObject = await this.#describeRefusedObject(place, error);
        Object.assign(entry, { error: message, cause: error, refusedObject });
      })
      .finally(() => (entry.update = undefined));
    await entry.update;
  }

  async #describeRefusedObject({ store }: ClusterPlace, error: unknown): Promise<string | undefined> {
    if (!isRefusedObjectError(error)) return undefined;
    const opened = await this.#boot.stores.open(store, 'read').catch(() => undefined);
    return opened && (await concernsOnlyCluster(opened.store, error)) ? error.message : undefined;
  }

  async #updateEntry(place: ClusterPlace, entry: Entry, maxAges: MaxAges): Promise<void> {
    if (this.isRecentEnough(place, maxAges)) return;
    const { config, fastRedis, stores } = this.#boot;
    const opened = await stores.open(place.store, 'read');
    const cluster = clusterByName(opened.store, opened.ring, place.name);
    await this.#adoptSharedReading(place, cluster);
    if (this.isRecentEnough(place, maxAges)) return;
    const shared = new SharedReading(fastRedis, place.store, cluster);
    const { checkMs, readMs } = maxAges;
    const { reading } = entry;
    if (checkMs > 0 && entry.error === undefined && !this.isOutdated(place)) {
      // A claim is ignored once the reading is late, so that a client of Redis cannot stop the updates.
      const mayWait = isYoungerThan(checkMs + 2 * config.api.storeScan, reading?.checkedAt);
      if (mayWait && (await this.#tryRedis(() => shared.claim(config.api.storeScan / 2))) === false) return;
    }
    const now = new Date();
    const changeIds = [...entry.pendingChangeIds];
    entry.updatedAt = performance.now();
    let journal: readonly JournalObject[] = [];
    const updated = await updateReading(cluster, reading, {
      readsAll: changeIds.length > 0 || !isYoungerThan(readMs, reading?.readAt),
      onJournalListed: (listed) => (journal = listed),
      resultsSince: new Date(
        Math.min(+now - RESULTS_MS, +(reading?.checkedAt ?? now) - JOURNAL_TOLERANCE_MS),
      ),
      now,
      overrides: { defaults: { massDeletion: opened.config.massDeletion } },
    });
    this.onJournalListed?.(place, cluster, journal);
    const [incomplete] = updated.stored.incomplete;
    if (incomplete !== undefined && incomplete.id !== reading?.stored.incomplete[0]?.id)
      this.#boot.log.error(
        'A snapshot cannot be restored, because an object that it needs is missing from the store.',
        { store: place.store, snapshot: incomplete.id, folder: cluster.id, object: incomplete.missing[0] },
      );
    // The reading is copied, because its ids are slices that would keep whole listings in memory.
    const detached = {
      ...structuredClone(updated),
      changeIds: [...(reading?.changeIds ?? []), ...changeIds].slice(-KEPT_CHANGE_IDS),
    };
    this.#keepSnapshots(place, cluster.id, detached);
    const isTooLarge = serialize(updated.stored).length > MAX_READING_BYTES;
    for (const id of changeIds) entry.pendingChangeIds.delete(id);
    Object.assign(entry, {
      cause: undefined,
      refusedObject: undefined,
      error: isTooLarge ? 'The newest snapshot records are too large to be assessed.' : undefined,
    });
    if (isTooLarge) return;
    entry.reading = detached;
    await this.#tryRedis(() => shared.save(place.name, detached));
  }

  isRecentEnough(place: ClusterPlace, { checkMs, snapshots }: MaxAges): boolean {
    const { reading, error } = this.get(place);
    if (reading === undefined || error !== undefined || this.isOutdated(place)) return false;
    return (
      isYoungerThan(checkMs, reading.checkedAt) ||
      snapshots?.every((id) => hasSnapshot(reading.snapshots, id)) === true
    );
  }

  async #adoptSharedReading(place: ClusterPlace, cluster: Cluster): Promise<void> {
    const copy = await this.#tryRedis(() =>
      new SharedReading(this.#boot.fastRedis, place.store, cluster).load(),
    );
    const entry = this.#getEntry(place);
    if (
      copy === undefined ||
      copy.checkedAt > new Date() ||
      +copy.checkedAt <= +(entry.reading?.checkedAt ?? 0)
    )
      return;
    entry.reading = copy;
    for (const id of copy.changeIds) entry.pendingChangeIds.delete(id);
    this.#keepSnapshots(place, cluster.id, copy);
  }

  #keepSnapshots({ name, store }: ClusterPlace, folder: string, { snapshots, stored }: ClusterReading): void {
    const contents = this.#snapshotsByStore.get(store) ?? new Map<string, ClusterSnapshots>();
    this.#snapshotsByStore.set(store, contents);
    const isEmpty = snapshots.ids.length + snapshots.unreadableIds.length === 0;
    const latest =
      stored.newest &&
      (snapshots.newest.get(stored.newest.id) ?? toKeptSnapshot(stored.newest, new Date(0), false));
    setIndexedCluster(contents, folder, isEmpty ? undefined : { ...snapshots, cluster: name, latest });
  }

  #getEntry({ name, store }: ClusterPlace): Entry {
    const key = `${store} ${name}`;
    if (!this.#entries.has(key))
      this.#entries.set(key, { pendingChangeIds: new Set(), updatedAt: -Infinity });
    return this.#entries.get(key)!;
  }

  async #tryRedis<Result>(work: () => Promise<Result>): Promise<Result | undefined> {
    try {
      return await this.#redisMonitor.runIfAvailable(work);
    } catch (error) {
      if (toRedisError(error) === undefined) throw error;
      return undefined;
    }
  }
}

function isYoungerThan(ms: number, time: Date | undefined): boolean {
  return time !== undefined && Math.abs(Date.now() - +time) < ms;
}
