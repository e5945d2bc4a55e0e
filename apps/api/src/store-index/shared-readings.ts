/*
 * Lets replicas and restarts reuse each other's readings, so that more replicas make no more requests to a store. Redis
 * is not trusted, so a reading is encrypted and authenticated with its cluster's key.
 */
import { deserialize, serialize } from 'node:v8';
import { type ClusterReading } from '@etcd-kloset/health';
import { keys, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import {
  type Cluster,
  decryptMetadataObject,
  encryptMetadataObject,
  isObjectError,
} from '@etcd-kloset/kloset';
import manifest from '../../package.json' with { type: 'json' };

/** Another release may have other fields, so it cannot decrypt these readings. */
const KIND = {
  magic: 'KLN',
  kind: 'monitoring',
  id: `reading ${manifest.version} ${process.versions.v8}`,
} as const;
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
    const { ring, id } = this.#cluster;
    const bytes = await orRedisError(this.#client.getBuffer(this.#key));
    try {
      return bytes === null
        ? undefined
        : (deserialize(decryptMetadataObject(ring, id, KIND, bytes, this.#key)) as ClusterReading);
    } catch (error) {
      if (!isObjectError(error)) throw error;
      return undefined;
    }
  }

  async save(reading: ClusterReading): Promise<void> {
    const parts = encryptMetadataObject(this.#cluster.ring, this.#cluster.id, KIND, [serialize(reading)]);
    await orRedisError(this.#client.set(this.#key, Buffer.concat(parts), 'PX', KEEP_MS));
  }

  /** @returns false if another replica has just begun to update the reading */
  async claim(forMs: number): Promise<boolean> {
    return (
      (await orRedisError(this.#client.set(`${this.#key}/claim`, '', 'PX', Math.ceil(forMs), 'NX'))) === 'OK'
    );
  }
}
