import {
  type ClusterEvidence,
  type KeptSnapshot,
  type ProblemList,
  type StoreEvidence,
} from '@etcd-kloset/health';
import {
  deriveEventId,
  emitEvent,
  emitOnce,
  IDENTIFIED_TYPES,
  isJobsError,
  isUnfinished,
  keys,
  orRedisError,
  recentArrivals,
  recordMassDeletion,
  type RedisHandle,
  suppressEvent,
  wasCommitEmitted,
} from '@etcd-kloset/jobs/internal';
import { BOOT, type Boot } from '@etcd-kloset/platform';
import { mapWithYields } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { CopiesService } from '../copies/copies.service.ts';
import { createIsReplicaCheck } from '../copies/copy-state.ts';
import { findPublicAccess } from '../notifier/command-access.ts';
import { Queues } from '../queues/queues.ts';
import { ReadingsService } from '../store-index/readings.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import {
  type DerivedEvent,
  describeFoundSnapshot,
  describeMassDeletions,
  describeResult,
  type Facts,
  type Place,
  PROBLEM_EVENTS,
  type Subject,
} from './event-table.ts';
import { findCurrentBackup } from '../backups/job-view.ts';
import { REDIS } from '../redis/redis-monitor.ts';

/** An older snapshot is no news. Redis remembers the ids of events for longer. */
const MAX_AGE_MS = 24 * 3_600_000;

export interface Round {
  readonly list: ProblemList;
  readonly clusters: readonly ClusterEvidence[];
  readonly stores: readonly StoreEvidence[];
}

/**
 * Emits the events of event-table.ts, on the replica that notifies. Redis remembers which problems were announced. If it
 * loses that, an open problem is announced again.
 */
@Injectable()
export class DerivedEventsService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(Queues) private readonly queues!: Queues;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;
  @Inject(CopiesService) private readonly copies!: CopiesService;
  /** What this process has emitted for each cluster's last reading. It only saves requests to Redis. */
  readonly #handled = new Map<string, { readonly reading: object; readonly ids: ReadonlySet<string> }>();
  readonly #startedAtMs = Date.now();

  /** Emits the events of the stored results and snapshots that have not had one. @throws JobsError */
  async emitResults(clusters: readonly ClusterEvidence[], signal: AbortSignal): Promise<void> {
    // The results from before the first start are not announced, and neither are those that an emptied Redis has announced.
    const startMs = this.#handled.size === 0 ? this.#startedAtMs : Date.now();
    const sinceMs = Math.max(await this.#readOrRecordTime('events-since', startMs), Date.now() - MAX_AGE_MS);
    const homeStores = new Map(clusters.map(({ name, store }) => [name, store]));
    for (const store of this.boot.stores.names)
      await mapWithYields(this.storeIndex.listClusters(store) ?? [], async ({ name }) => {
        signal.throwIfAborted();
        await this.#emitClusterResults({ store, cluster: name }, sinceMs, homeStores.get(name) === store);
      });
  }

  async #readOrRecordTime(name: string, timeMs: number): Promise<number> {
    const { client, prefix } = this.redis;
    await orRedisError(client.set(keys.schedule(prefix, name), timeMs, 'NX'));
    return Number(await orRedisError(client.get(keys.schedule(prefix, name))));
  }

  /** @throws JobsError */
  async emitProblemChanges({ list, clusters, stores }: Round): Promise<void> {
    const { client, prefix } = this.redis;
    const key = keys.schedule(prefix, 'announced-problems');
    const stages = new Map(Object.entries(await orRedisError(client.hgetall(key))));
    const clustersByName = new Map(clusters.map((each) => [each.name, each]));
    const findFacts = ({ store, cluster, from }: Subject): Facts => {
      const evidence = stores.find(({ name }) => name === store);
      return {
        nowMs: Date.parse(list.time),
        cluster: clustersByName.get(cluster),
        reading: this.readings.get({ name: cluster, store }).reading,
        store: evidence && { ...evidence, endangeredBy: this.storeIndex.get(store)?.endangeredBy },
        comparison: this.copies.comparisons.get(`${from}/${store}`),
        lagAfterMs: this.boot.config.replication.lagAfter,
      };
    };
    const openFields = new Set<string>();
    // Events do not wait for the settling time, and are emitted even if an outage has caused the problem.
    for (const problem of [...list.problems, ...list.pending].filter(({ endedAt }) => endedAt === undefined))
      for (const [name, { codes, about, open }] of Object.entries(PROBLEM_EVENTS)) {
        if (!codes.includes(problem.code) || problem.store === undefined) continue;
        const subject = {
          store: problem.store,
          cluster: about === 'cluster' ? (problem.clusters[0] ?? '') : '',
          from: about === 'replication' ? problem.id.split('/').at(-1)! : '',
        };
        const field = JSON.stringify([name, subject]);
        if (openFields.has(field)) continue;
        openFields.add(field);
        const event = open(subject, problem, findFacts(subject), stages.get(field));
        if (event === undefined || stages.get(field) === (event.stage ?? '')) continue;
        await this.#emit(event);
        await orRedisError(client.hset(key, field, event.stage ?? ''));
      }
    for (const [field, stage] of [...stages].filter(([each]) => !openFields.has(each))) {
      const [name, subject] = JSON.parse(field) as [string, Subject];
      const facts = findFacts(subject);
      const row = Object.hasOwn(PROBLEM_EVENTS, name) ? PROBLEM_EVENTS[name] : undefined;
      const isUndecided =
        row?.about === 'cluster' &&
        (list.hasUnknownClusters === true ||
          (facts.cluster !== undefined && facts.cluster.backups === undefined));
      const event =
        isUndecided || row?.codes.some((code) => facts.store?.undecided?.includes(code)) === true
          ? 'later'
          : row?.close?.(subject, stage, facts);
      if (event === 'later') continue;
      if (event !== undefined && facts.store !== undefined) await this.#emit(event);
      await orRedisError(client.hdel(key, field));
    }
  }

  /** @param isHome false for a copy, whose change log repeats the mass deletions of its source */
  async #emitClusterResults(place: Place, sinceMs: number, isHome: boolean): Promise<void> {
    const { store, cluster } = place;
    const { reading } = this.readings.get({ name: cluster, store });
    const previous = this.#handled.get(`${store} ${cluster}`);
    if (reading === undefined || previous?.reading === reading) return;
    const isNew = (id: string): boolean => previous?.ids.has(id) !== true;
    const ids = new Set<string>();
    const deletions = isHome
      ? describeMassDeletions(
          place,
          reading,
          this.boot.stores.config(store).massDeletion,
          findPublicAccess(this.boot, store, store),
        )
      : [];
    for (const event of deletions) await this.#emit(event);
    // `lastRuns` is a published copy, which nothing in the services reads.
    if (deletions.length > 0)
      await recordMassDeletion(this.redis, store, {
        ...deletions.at(-1)!.data,
        earlier: deletions.slice(-21, -1).map(({ data }) => data),
      });
    for (const result of reading.results) {
      if (isNew(result.id) && (result.type === 'restore' || +result.time >= sinceMs))
        await this.#emit(describeResult(place, result));
      ids.add(result.id);
    }
    // S3 has timestamps in whole seconds.
    const recent = [...reading.snapshots.newest.values()].filter(
      ({ arrivedAt }) => +arrivedAt + (+arrivedAt % 1000 === 0 ? 999 : 0) >= sinceMs,
    );
    const found = await this.#selectForeignSnapshots(
      place,
      recent.filter(({ id }) => isNew(id)),
    );
    for (const snapshot of found ?? []) await this.#emit(describeFoundSnapshot(place, snapshot));
    for (const { id } of recent) if (found !== undefined || !isNew(id)) ids.add(id);
    this.#handled.set(`${store} ${cluster}`, { reading: found === undefined ? {} : reading, ids });
  }

  /**
   * Selects the snapshots that no job of this installation has taken, requested or copied.
   *
   * @returns undefined while a backup job is running, because a new snapshot may be its result
   */
  async #selectForeignSnapshots(
    { store, cluster }: Place,
    snapshots: readonly KeptSnapshot[],
  ): Promise<KeptSnapshot[] | undefined> {
    const { redis } = this;
    const queue = this.queues.backups.get(store);
    if (queue === undefined) return [];
    const isOwn = await Promise.all(
      snapshots.map(
        async ({ request }) => request !== undefined && (await wasCommitEmitted(redis, request.job)),
      ),
    );
    const unexplained = snapshots.filter((_, index) => !isOwn[index]);
    if (unexplained.length === 0) return [];
    if (await isUnfinished(await findCurrentBackup(redis, queue, store, cluster))) return undefined;
    const reportedIds = new Set((await recentArrivals(redis, store)).map(({ snapshot }) => snapshot));
    const folder = (await this.boot.stores.open(store, 'read')).ring.getClusterId(cluster);
    const isReplicated = createIsReplicaCheck(this.boot.config, this.storeIndex, this.queues);
    const foreign: KeptSnapshot[] = [];
    for (const snapshot of unexplained) {
      // A host's answer to a request names no job. The decision is recorded, because the worker's report expires.
      if (reportedIds.has(snapshot.id))
        await suppressEvent(
          redis,
          deriveEventId('snapshot.found', describeFoundSnapshot({ store, cluster }, snapshot).data)!,
        );
      else if (!(await isReplicated(store, folder, snapshot.id))) foreign.push(snapshot);
    }
    return foreign;
  }

  async #emit({ type, data, id, time }: DerivedEvent): Promise<void> {
    const emit = id !== undefined || IDENTIFIED_TYPES.includes(type) ? emitOnce : emitEvent;
    try {
      await emit(this.redis, type, data, { ...(id !== undefined && { id }), ...(time && { time }) });
    } catch (error) {
      // A forged result must not keep the other events from being emitted.
      if (!isJobsError(error) || !error.code.startsWith('event.')) throw error;
      this.boot.log.warn('An event could not be emitted.', { type, error });
    }
  }
}
