import { assessHealth, listProblems, type ProblemList, toHealthDocument } from '@etcd-kloset/catalog';
import { keys, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { effectiveRpoSeconds, type RegisteredCluster } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type ClusterView } from '../contract/routes/clusters.ts';
import { RedisMonitor, REDIS } from '../redis/redis-monitor.ts';
import { computeLagThresholdSeconds } from '../schedules/continuous-backup-lag.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { findNewestClusterSnapshots } from '../store-index/store-state.ts';
import { waitForAllWithTimeout } from '../store-index/index-refresh.service.ts';

/** A store that hangs must not block a registration. */
const SCAN_TIMEOUT_MS = 5000;

/** Gathers the evidence about a cluster from the store index and the job history, and has the catalog assess it. */
@Injectable()
export class ClusterHealthService {
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;

  async assess(
    cluster: RegisteredCluster,
    {
      drill,
      followed,
      failed,
      atRisk,
    }: Pick<ClusterView['status'], 'drill' | 'followed' | 'failed' | 'atRisk'>,
    now: Date,
  ): Promise<{ list: ProblemList; health: ClusterView['status']['health'] }> {
    const state = this.storeIndex.get(cluster.store);
    const {
      newest,
      newestProven,
      snapshots,
      incomplete = [],
      revoked = [],
      findings,
    } = findNewestClusterSnapshots(state, cluster.name);
    const rpoSeconds = effectiveRpoSeconds(cluster);
    const latest = newest && { ...newest, isImport: false, alarms: newest.alarms ?? [] };
    const restorable = newestProven && { ...newestProven, isImport: false };
    const evidence = {
      name: cluster.name,
      store: cluster.store,
      backups: snapshots === undefined ? undefined : { latest, restorable, incomplete, revoked },
      lastFailure: failed,
      changeLog: findings?.changeLog,
      follower:
        cluster.followSeconds === undefined
          ? undefined
          : {
              storedUntil: followed?.until,
              maxLagMs: computeLagThresholdSeconds(cluster.followSeconds) * 1000,
            },
      drill: drill && { time: drill.at, passed: drill.passed, message: drill.error?.message },
      policy: {
        rpoMs: rpoSeconds && rpoSeconds * 1000,
        warnAgeMs: atRisk === true ? 0 : undefined,
        inheritedSnapshot: await this.#readInheritedSnapshot(cluster.name),
        isPaused: cluster.schedule?.paused,
      },
    };
    const stores = [{ name: cluster.store, error: state?.error }];
    const list = listProblems({ clusters: [evidence], stores }, { now });
    return { list, health: toHealthDocument(assessHealth(list, evidence), ({ remedy }) => remedy) };
  }

  /** Records which snapshot a name already has when a cluster is registered under it. That snapshot does not make the new cluster healthy. */
  async recordRegistration({ name, store }: Pick<RegisteredCluster, 'name' | 'store'>): Promise<void> {
    const { client } = this.redis;
    await waitForAllWithTimeout([this.storeIndex.scanCluster(store, name)], SCAN_TIMEOUT_MS);
    const { newest } = findNewestClusterSnapshots(this.storeIndex.get(store), name);
    // A snapshot that is dated in the future would sort after all of the new cluster's own.
    const isUsable = newest !== undefined && Date.parse(newest.time) <= Date.now();
    await orRedisError(
      isUsable ? client.hset(this.#inheritedKey, name, newest.id) : client.hdel(this.#inheritedKey, name),
    );
  }

  async #readInheritedSnapshot(name: string): Promise<string | undefined> {
    if (!this.redisMonitor.isAvailable()) return undefined;
    return (await orRedisError(this.redis.client.hget(this.#inheritedKey, name))) ?? undefined;
  }

  get #inheritedKey(): string {
    return keys.schedule(this.redis.prefix, 'inherited-snapshots');
  }
}
