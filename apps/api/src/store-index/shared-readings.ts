/*
 * Lets replicas and restarts reuse each other's readings, so that more replicas make no more requests to a store. Redis
 * is not trusted, so a reading is encrypted and authenticated with its cluster's key.
 */
import { type ClusterReading, decryptReading, encryptReading } from '@etcd-kloset/health';
import { keys, orRedisError, type RedisHandle, reportChangedCluster } from '@etcd-kloset/jobs/internal';
import { type Cluster } from '@etcd-kloset/kloset';

const KEEP_MS = 6 * 3_600_000;

export interface ReplicaReading extends ClusterReading {
  /** The last reported changes that the reading includes, so that no other replica reads the cluster for them. */
  readonly changeIds: readonly string[];
}

export class SharedReading {
  readonly #redis: RedisHandle;
  readonly #key: string;
  readonly #store: string;
  readonly #cluster: Cluster;

  constructor(redis: RedisHandle, store: string, cluster: Cluster) {
    this.#redis = redis;
    this.#key = keys.schedule(redis.prefix, `reading/${store}/${cluster.id}`);
    this.#store = store;
    this.#cluster = cluster;
  }

  async load(): Promise<ReplicaReading | undefined> {
    const bytes = await orRedisError(this.#redis.client.getBuffer(this.#key));
    return bytes === null ? undefined : (decryptReading(this.#cluster, bytes) as ReplicaReading | undefined);
  }

  /** @param name the cluster's name, by which the other replicas learn of the reading */
  async save(name: string, reading: ReplicaReading): Promise<void> {
    await Promise.all([
      orRedisError(this.#redis.client.set(this.#key, encryptReading(this.#cluster, reading), 'PX', KEEP_MS)),
      reportChangedCluster(this.#redis, this.#store, name, 'read', +reading.checkedAt),
    ]);
  }

  /** @returns false if another replica has just begun to update the reading */
  async claim(forMs: number): Promise<boolean> {
    return (
      (await orRedisError(this.#redis.client.set(`${this.#key}/claim`, '', 'PX', Math.ceil(forMs), 'NX'))) ===
      'OK'
    );
  }
}
