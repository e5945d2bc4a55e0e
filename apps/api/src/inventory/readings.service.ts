import { deserialize, serialize } from 'node:v8';
import { isKlosetError } from '@etcd-kloset/errors';
import { type ClusterReading, updateReading } from '@etcd-kloset/health';
import { toRedisError } from '@etcd-kloset/jobs/internal';
import { type Cluster, clusterByName, type JournalObject } from '@etcd-kloset/kloset';
import { BOOT, type Boot, type RegisteredCluster } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { RedisMonitor } from '../redis/redis-monitor.ts';
import { waitForAllWithTimeout } from '../store-index/index-refresh.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { findIndexedCluster } from '../store-index/store-state.ts';
import { SharedReading } from './shared-readings.ts';
import { emitRestoreEvents } from './emit-restore-events.ts';

export type ClusterPlace = Pick<RegisteredCluster, 'name' | 'store'>;

/** How old a reading may be. */
interface MaxAges {
  /** After this time, the store is asked for changes. */
  readonly checkMs: number;
  /** After this time, the whole cluster is read again. */
  readonly readMs: number;
}

interface Entry {
  reading?: ClusterReading | undefined;
  error?: string | undefined;
  /** How many changes were announced, and how many of them the reading includes. */
  changes: number;
  changesRead: number;
  /** The last record in the index when the last update began. */
  indexedId?: string | undefined;
  handledAccessIds?: readonly string[] | undefined;
  update?: Promise<void> | undefined;
}

/** A request updates at most this many readings. The others are left to the next round. */
const UPDATES_PER_REQUEST = 8;
/** The limit for one reading, so that a forged record cannot exhaust the API's memory. A normal one has a few kilobytes. */
const MAX_READING_BYTES = 1024 * 1024;
const IF_OUTDATED: MaxAges = { checkMs: Infinity, readMs: Infinity };
const AT_ONCE: MaxAges = { checkMs: 0, readMs: Infinity };

/** Keeps the last reading of each cluster's stored state. It stays readable while a store or Redis is unavailable. */
@Injectable()
export class ReadingsService {
  /** Lets backup requests be found without another listing. */
  onJournalListed:
    ((place: ClusterPlace, cluster: Cluster, journal: readonly JournalObject[]) => void) | undefined;
  readonly #entries = new Map<string, Entry>();
  readonly #boot: Pick<Boot, 'config' | 'fastRedis' | 'log' | 'stores'>;
  readonly #redisMonitor: RedisMonitor;
  readonly #storeIndex: StoreIndexService;

  constructor(
    @Inject(BOOT) boot: Pick<Boot, 'config' | 'fastRedis' | 'log' | 'stores'>,
    @Inject(RedisMonitor) redisMonitor: RedisMonitor,
    @Inject(StoreIndexService) storeIndex: StoreIndexService,
  ) {
    this.#boot = boot;
    this.#redisMonitor = redisMonitor;
    this.#storeIndex = storeIndex;
  }

  get({ name, store }: ClusterPlace): Readonly<Pick<Entry, 'reading' | 'error'>> {
    return this.#entries.get(`${store} ${name}`) ?? {};
  }

  /** Makes the next update read the whole cluster. */
  markChanged({ name, store }: ClusterPlace): void {
    const entry = this.#entries.get(`${store} ${name}`);
    if (entry !== undefined) entry.changes++;
  }

  /** Whether an event or the index shows that the cluster has changed since its reading. */
  isOutdated(place: ClusterPlace): boolean {
    const { reading, changes, changesRead, indexedId } = this.#getEntry(place);
    const lastId = this.#findLastIndexedId(place);
    return (
      changes !== changesRead || (lastId !== indexedId && (lastId ?? '') > (reading?.lastRecordId ?? ''))
    );
  }

  /** Updates the outdated readings before a request uses them, but does not wait for a store that hangs. */
  async catchUp(places: readonly ClusterPlace[], waitMs: number): Promise<void> {
    const outdated = places.filter(
      (place) => this.#storeIndex.get(place.store)?.error === undefined && this.isOutdated(place),
    );
    const updates = outdated.slice(0, UPDATES_PER_REQUEST).map(async (place) => {
      await this.#getEntry(place).update;
      if (this.isOutdated(place)) await (this.#getEntry(place).update ?? this.update(place, IF_OUTDATED));
    });
    await waitForAllWithTimeout(updates, waitMs);
  }

  /** Updates a reading that is too old, after any running update. A failure is kept in `error`, and is not thrown. */
  async update(place: ClusterPlace, maxAges = AT_ONCE): Promise<void> {
    const entry = this.#getEntry(place);
    while (entry.update !== undefined) await entry.update;
    entry.update = this.#updateEntry(place, entry, maxAges)
      .catch((error: unknown) => {
        const message = `The cluster's backups cannot be read: ${isKlosetError(error) ? error.message : 'See the API log.'}`;
        if (entry.error !== message)
          this.#boot.log.warn('The state of a cluster cannot be read.', {
            cluster: place.name,
            store: place.store,
            error,
          });
        entry.error = message;
      })
      .finally(() => (entry.update = undefined));
    await entry.update;
  }

  async #updateEntry(place: ClusterPlace, entry: Entry, { checkMs, readMs }: MaxAges): Promise<void> {
    const { config, fastRedis, stores } = this.#boot;
    const opened = await stores.open(place.store, 'read');
    const cluster = clusterByName(opened.store, opened.ring, place.name);
    const shared = new SharedReading(fastRedis, place.store, cluster);
    const copy = await this.#tryRedis(() => shared.load());
    const now = new Date();
    if (copy !== undefined && copy.checkedAt <= now && +copy.checkedAt > +(entry.reading?.checkedAt ?? 0))
      entry.reading = copy;
    const { reading, changes, changesRead } = entry;
    const isYoungerThan = (ms: number, time?: Date): boolean =>
      time !== undefined && Math.abs(+now - +time) < ms;
    if (checkMs > 0 && entry.error === undefined && !this.isOutdated(place)) {
      if (isYoungerThan(checkMs, reading?.checkedAt)) return;
      // A claim is ignored once the reading is late, so that a client of Redis cannot stop the updates.
      const mayWait = isYoungerThan(checkMs + 2 * config.api.storeScan, reading?.checkedAt);
      if (mayWait && (await this.#tryRedis(() => shared.claim(config.api.storeScan / 2))) === false) return;
    }
    const indexedId = this.#findLastIndexedId(place);
    const previous = changes === changesRead && isYoungerThan(readMs, reading?.readAt) ? reading : undefined;
    let journal: readonly JournalObject[] = [];
    const updated = await updateReading(cluster, previous, {
      onJournalListed: (listed) => (journal = listed),
      now,
      massDeletion: opened.config.massDeletion,
    });
    this.onJournalListed?.(place, cluster, journal);
    const [incomplete] = updated.stored.incomplete;
    if (incomplete !== undefined && incomplete.id !== reading?.stored.incomplete[0]?.id)
      this.#boot.log.error(
        'A snapshot cannot be restored, because an object that it needs is missing from the store.',
        { store: place.store, snapshot: incomplete.id, folder: cluster.id, object: incomplete.missing[0] },
      );
    // The reading is copied, because its ids are slices that would keep whole listings in memory.
    const bytes = serialize(updated);
    Object.assign(entry, { indexedId, changesRead: changes });
    entry.error =
      bytes.length > MAX_READING_BYTES
        ? 'The newest snapshot records are too large to be assessed.'
        : undefined;
    if (entry.error !== undefined) return;
    entry.reading = deserialize(bytes) as ClusterReading;
    await this.#tryRedis(() => shared.save(updated));
    entry.handledAccessIds = await this.#tryRedis(() =>
      emitRestoreEvents(fastRedis, place, cluster, journal, entry.handledAccessIds),
    );
    if ((updated.lastRecordId ?? '') > (this.#findLastIndexedId(place) ?? ''))
      await this.#storeIndex.scanCluster(place.store, place.name);
  }

  #getEntry({ name, store }: ClusterPlace): Entry {
    const key = `${store} ${name}`;
    if (!this.#entries.has(key)) this.#entries.set(key, { changes: 0, changesRead: 0 });
    return this.#entries.get(key)!;
  }

  #findLastIndexedId({ name, store }: ClusterPlace): string | undefined {
    const state = this.#storeIndex.get(store);
    return state && findIndexedCluster(state.clustersByFolder, name)?.ids.at(-1);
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
