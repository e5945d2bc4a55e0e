import { isDeepStrictEqual } from 'node:util';
import { connectRedis, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { pollUntil } from '@etcd-kloset/timing';
import { type Configuration, type StoreConfig } from '../config/configuration.ts';
import { type ClusterDefinitionInput } from '../config/definition-schema.ts';
import { type ClusterRegistry } from '../registry/registry-types.ts';
import { type DefinitionKeys } from '../registry/definition-signing-keys.ts';
import { createStorePool, type StorePool } from '../stores/store-pool.ts';
import { LocalStore, indexStoresByName } from './local-store.ts';
import { createClusterRegistry } from '../registry/registry.ts';

export const ENDPOINT = 'etcd.example.net:2379';

export const sampleDefinition = (
  name: string,
  more: Partial<ClusterDefinitionInput> = {},
): ClusterDefinitionInput => ({
  name,
  store: 'main',
  endpoints: [ENDPOINT],
  ...more,
});

/** The error code with which the work fails. */
export async function captureErrorCode(work: Promise<unknown>): Promise<string> {
  const error: unknown = await work.then(
    () => undefined,
    (each: unknown) => each,
  );
  return (error as { code: string } | undefined)?.code ?? 'none';
}

interface ProcessOptions {
  readonly stores?: readonly StoreConfig[];
  readonly clusters?: Configuration['clusters'];
  readonly redis?: RedisHandle;
  /** Overrides how stores are opened. */
  readonly open?: StorePool['open'];
  readonly definitionKeys?: DefinitionKeys;
  readonly credentialsKeyFile?: string;
}

/** A test fixture with two stores and an empty Redis, which creates one registry per simulated process. */
export class RegistryFixture {
  readonly main: LocalStore;
  readonly other: LocalStore;
  readonly redis: RedisHandle;
  readonly warnings: string[] = [];
  readonly closing: (() => Promise<void>)[] = [];
  readonly #url: string;

  private constructor(url: string, main: LocalStore, other: LocalStore) {
    this.#url = url;
    this.main = main;
    this.other = other;
    this.redis = this.connect();
  }

  /** @param url of a Redis, which is emptied */
  static async make(url: string): Promise<RegistryFixture> {
    const [main, other] = await Promise.all([LocalStore.make(), LocalStore.make()]);
    const place = new RegistryFixture(url, main, other);
    await place.redis.client.flushall();
    return place;
  }

  async remove(): Promise<void> {
    for (const close of this.closing.splice(0)) await close();
    this.main.remove();
    this.other.remove();
  }

  connect(prefix?: string): RedisHandle {
    const handle = connectRedis({ url: this.#url, prefix, failFast: true });
    this.closing.push(() => handle.close());
    return handle;
  }

  /** The registry of one more process. */
  newRegistry({
    stores = [this.main.config('main'), this.other.config('other')],
    ...options
  }: ProcessOptions = {}): ClusterRegistry {
    const config = { stores: indexStoresByName(...stores), clusters: options.clusters ?? {} };
    const pool = createStorePool({ stores: config.stores });
    this.closing.push(() => pool.close());
    return createClusterRegistry({
      config,
      redis: options.redis ?? this.connect(),
      stores: { ...pool, ...(options.open === undefined ? {} : { open: options.open }) },
      onWarning: (sentence) => this.warnings.push(sentence),
      definitionKeys: options.definitionKeys,
      credentialsKeyFile: options.credentialsKeyFile,
    });
  }
}

export const listClusterVersions = async (registry: ClusterRegistry): Promise<string[]> =>
  (await registry.list()).map(({ name, store, version }) => `${store}/${name}@${version}`);

/** Polls, because `list` waits only briefly for unread stores. */
export async function waitUntilListed(registry: ClusterRegistry, names: readonly string[]): Promise<void> {
  await pollUntil(async () => isDeepStrictEqual(await listClusterVersions(registry), names), {
    intervalMs: 10,
  });
}
