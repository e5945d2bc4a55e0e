/*
 * Lets replicas and restarts reuse each other's readings, so that more replicas make no more requests to a store. Redis
 * is not trusted, so a reading is encrypted and authenticated with its cluster's key.
 */
import { type ClusterReading, decryptReading, encryptReading } from '@etcd-kloset/health';
import { keys, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type Cluster } from '@etcd-kloset/kloset';

const KEEP_MS = 6 * 3_600_000;

export class SharedReading {
  readonly #client: RedisHandle['client'];
  readonly #key: string;
  readonly #cluster: Cluster;

  constructor({ client, prefix }: RedisHandle, store: string, cluster: Cluster) {
    this.#client = client;
    this.#key = keys.schedule(prefix, `reading/${store}/${cluster.id}`);
    this.#cluster = cluster;
  }

  async load(): Promise<ClusterReading | undefined> {
    const bytes = await orRedisError(this.#client.getBuffer(this.#key));
    return bytes === null ? undefined : decryptReading(this.#cluster, bytes);
  }

  async save(reading: ClusterReading): Promise<void> {
    await orRedisError(this.#client.set(this.#key, encryptReading(this.#cluster, reading), 'PX', KEEP_MS));
  }

  /** @returns false if another replica has just begun to update the reading */
  async claim(forMs: number): Promise<boolean> {
    return (
      (await orRedisError(this.#client.set(`${this.#key}/claim`, '', 'PX', Math.ceil(forMs), 'NX'))) === 'OK'
    );
  }
}
