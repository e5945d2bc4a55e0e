import { writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { connectRedis, type RedisHandle } from '@etcd-kloset/jobs';
import { type ConfigurationInput, newApiKey, type Role, type ServiceName } from '@etcd-kloset/platform';
import { reserveFreePorts, RedisServer, type RedisServerOptions } from '@etcd-kloset/testing';
import { stringify } from 'yaml';
import { ServiceProcess } from './service-process.ts';
import {
  makeServicesStore,
  makeStoreWithSameKeys,
  type ServicesStore,
  type StorePlace,
} from './test-store.ts';

export interface SystemOptions {
  /** The path returned by `requireRedis`. */
  readonly redisServer: string;
  readonly redisOptions?: RedisServerOptions;
  readonly stores: readonly string[];
  /** Custom folders of stores, by store name. */
  readonly storeFolders?: Readonly<Record<string, string>>;
  /**
   * Custom locations and settings, by store name. A store with `like` must be listed after the store it
   * names.
   */
  readonly places?: Readonly<Record<string, StorePlace>>;
  /** The environment of the CLI commands that create the stores. */
  readonly env?: NodeJS.ProcessEnv;
  /** The roles of the API key. Default: admin. */
  readonly roles?: Role[];
  /** Further configuration. Stores, Redis and an API key are added automatically. */
  readonly configuration?: ConfigurationInput;
}

/** Redis, stores, a configuration file, and the services that a test starts with it. */
export class TestSystem {
  readonly folder: string;
  readonly redisServer: RedisServer;
  readonly redis: RedisHandle;
  readonly stores: Readonly<Record<string, ServicesStore>>;
  readonly configFile: string;
  readonly apiUrl: string;
  /** An API key with the admin role. */
  readonly apiKey: string;
  readonly #services: ServiceProcess[] = [];

  private constructor(
    folder: string,
    redisServer: RedisServer,
    stores: Readonly<Record<string, ServicesStore>>,
    api: { readonly port: number; readonly key: string },
  ) {
    this.folder = folder;
    this.redisServer = redisServer;
    this.redis = connectRedis({ url: redisServer.url });
    this.stores = stores;
    this.configFile = path.join(folder, 'etcd-kloset.yaml');
    this.apiUrl = `http://127.0.0.1:${api.port}`;
    this.apiKey = api.key;
  }

  static async start(options: SystemOptions): Promise<TestSystem> {
    const folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-system-'));
    const redisServer = await RedisServer.start(options.redisServer, options.redisOptions);
    const stores: Record<string, ServicesStore> = {};
    for (const name of options.stores) {
      const place = options.places?.[name];
      const url = place?.url ?? options.storeFolders?.[name];
      stores[name] =
        place?.like === undefined
          ? await makeServicesStore(folder, name, url, options.env)
          : await makeStoreWithSameKeys(name, place.url, stores[place.like]!, options.env);
    }
    const { token, hash } = newApiKey('test');
    const [port] = await reserveFreePorts(1);
    const system = new TestSystem(folder, redisServer, stores, { port: port!, key: token });
    system.configure(
      options.configuration ?? {},
      { port: port!, hash, roles: options.roles },
      options.places,
    );
    return system;
  }

  configure(
    more: ConfigurationInput,
    { port, hash, roles }: Pick<SystemOptions, 'roles'> & { readonly port: number; readonly hash: string },
    places: SystemOptions['places'] = {},
  ): void {
    const configuration: ConfigurationInput = {
      ...more,
      redis: { url: this.redisServer.url },
      stores: Object.fromEntries(
        Object.values(this.stores).map(({ name, folder, writerKeyFile, identityFile }) => [
          name,
          { url: folder, writerKeyFile, identityFile, ...places[name]?.configuration },
        ]),
      ),
      limits: { spoolFolder: path.join(this.folder, 'spool'), ...more.limits },
      api: {
        listen: { host: '127.0.0.1', port },
        keys: [{ name: 'test', role: roles ?? 'admin', hash }],
        // Tests poll the API frequently and must not hit the rate limit.
        rateLimit: { requestsPerMinute: 100_000, unauthenticatedPerMinute: 100_000 },
        ...more.api,
      },
    };
    writeFileSync(this.configFile, stringify(configuration), { mode: 0o600 });
  }

  /** Starts a service. `stop` kills it if it is still running. */
  async run(service: ServiceName, env?: NodeJS.ProcessEnv, release?: string): Promise<ServiceProcess> {
    const started = await ServiceProcess.start(service, { configFile: this.configFile, env, release });
    this.#services.push(started);
    return started;
  }

  async runAll(services: readonly ServiceName[], env?: NodeJS.ProcessEnv): Promise<ServiceProcess[]> {
    return Promise.all(services.map((service) => this.run(service, env)));
  }

  get services(): readonly ServiceProcess[] {
    return this.#services;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#services.filter(({ hasEnded }) => !hasEnded).map((service) => service.kill()));
    await this.redis.close();
    await this.redisServer.stop();
    await rm(this.folder, { recursive: true, force: true });
  }
}
