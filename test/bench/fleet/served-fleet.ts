/* The services with registered clusters that share one small etcd, and the counters of the work that they do. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ConfigurationInput, type ServiceName } from '@etcd-kloset/platform';
import { EtcdCluster, fillEtcdWithKubeObjects, requireRedis, reserveFreePorts } from '@etcd-kloset/testing';
import { mapConcurrently } from '@etcd-kloset/timing';
import { callApi } from '../../e2e/support/services/api-calls.ts';
import { type ServiceProcess } from '../../e2e/support/services/service-process.ts';
import { type SystemOptions, TestSystem } from '../../e2e/support/services/test-system.ts';
import { JobEvents } from './job-events.ts';

type EtcdClient = Awaited<ReturnType<EtcdCluster['createClient']>>;

export const WORKERS = ['snapshot-worker', 'chunk-worker', 'storage-writer'] as const;
/** A daily schedule that does not become due during a run. */
export const RARELY = { cron: `0 ${(new Date().getUTCHours() + 12) % 24} * * *` };
/** The API's problem monitor has run twice after this time. */
const SETTLE_MS = 21_000;

export interface Work {
  readonly storeRequests: number;
  /** It includes the commands that scripts run. */
  readonly redisCommands: number;
  readonly redisCpuMs: number;
  readonly apiCpuMs: number;
  readonly snapshotWorkerCpuMs: number;
  readonly otherWorkersCpuMs: number;
  readonly ms: number;
}

export function numberedNames(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}-${index}`);
}

export function combineWork(a: Work, b: Work, combine: (a: number, b: number) => number): Work {
  const fields = Object.keys(a) as (keyof Work)[];
  return Object.fromEntries(fields.map((field) => [field, combine(a[field], b[field])])) as unknown as Work;
}

export class ServedFleet {
  readonly system: TestSystem;
  readonly events: JobEvents;
  readonly #etcd: EtcdCluster;
  readonly #client: EtcdClient;
  readonly #release: string | undefined;
  readonly #env: NodeJS.ProcessEnv | undefined;
  readonly #metricsUrls = new Map<ServiceProcess, string>();

  private constructor(
    system: TestSystem,
    etcd: EtcdCluster,
    client: EtcdClient,
    release?: string,
    env?: NodeJS.ProcessEnv,
  ) {
    this.system = system;
    this.events = new JobEvents(system.redis);
    this.#etcd = etcd;
    this.#client = client;
    this.#release = release;
    this.#env = env;
  }

  /** @param options.release the built checkout of another release */
  static async start({
    release,
    configuration,
    ...storeOptions
  }: Pick<SystemOptions, 'places' | 'env'> & {
    readonly release?: string | undefined;
    readonly configuration?: ConfigurationInput;
  } = {}): Promise<ServedFleet> {
    const etcd = await EtcdCluster.start();
    const client = await etcd.createClient();
    await fillEtcdWithKubeObjects(client, { targetBytes: 100 * 1024 });
    const system = await TestSystem.start({
      redisServer: await requireRedis(),
      redisOptions: { args: ['--appendfsync', 'everysec'] },
      stores: ['main'],
      ...storeOptions,
      configuration: {
        ...configuration,
        api: {
          rateLimit: { requestsPerMinute: 1_000_000 },
          quotas: { writesPerDay: 1_000_000, clusters: 100_000 },
        },
      },
    });
    return new ServedFleet(system, etcd, client, release, storeOptions.env);
  }

  /** Starts a service. The first replica of the API listens at the system's address. */
  async run(service: ServiceName): Promise<ServiceProcess> {
    const [port] = await reserveFreePorts(1);
    const isFirstApi = service === 'api' && this.list('api').length === 0;
    const portVariable = service === 'api' ? 'ETCD_KLOSET_API_LISTEN_PORT' : 'ETCD_KLOSET_OPS_PORT';
    const env = {
      ...this.#env,
      ETCD_KLOSET_LOG_LEVEL: 'info',
      ...(!isFirstApi && { [portVariable]: String(port) }),
    };
    const started = await this.system.run(service, env, this.#release);
    this.#metricsUrls.set(
      started,
      `${isFirstApi ? this.system.apiUrl : `http://127.0.0.1:${port!}`}/metrics`,
    );
    return started;
  }

  list(...services: readonly ServiceName[]): ServiceProcess[] {
    return this.system.services.filter(
      (each) => !each.hasEnded && services.some((name) => name === each.service),
    );
  }

  async register(names: readonly string[], endpoints = this.#etcd.endpoints): Promise<void> {
    await mapConcurrently(names, 8, async (name) => {
      const body = { name, store: 'main', endpoints, schedule: RARELY };
      await (await callApi(this.system, 'POST', '/v1/clusters', { body })).arrayBuffer();
    });
  }

  /** Changes etcd, so that the backup has a chunk to store, and requests a backup. @returns the job's id */
  async request(cluster: string): Promise<string> {
    await this.#client.put('/registry/configmaps/bench/changed', randomUUID());
    const response = await callApi(this.system, 'POST', `/v1/clusters/${cluster}/backups`);
    return ((await response.json()) as { job: { id: string } }).job.id;
  }

  async backUp(clusters: readonly string[], atOnce = 4): Promise<void> {
    await mapConcurrently(clusters, atOnce, async (cluster) =>
      this.events.waitForCommit(await this.request(cluster)),
    );
  }

  /** Waits until the API has done what it defers. */
  async settle(): Promise<void> {
    await sleep(SETTLE_MS);
  }

  /** Returns the work that all services do while `action` runs. The scrapes of their metrics are not counted. */
  async measure(action: () => Promise<unknown>): Promise<Work> {
    const requestsBefore = await this.#countStoreRequests();
    const before = { ...(await this.#readCounters()), storeRequests: requestsBefore };
    await action();
    const after = { ...(await this.#readCounters()), storeRequests: await this.#countStoreRequests() };
    return combineWork(after, before, (a, b) => a - b);
  }

  async readRedisInfo(field: string): Promise<number> {
    const info = await this.system.redis.client.info();
    return Number(new RegExp(`^${field}:([\\d.]+)`, 'm').exec(info)![1]);
  }

  async stop(): Promise<void> {
    this.events.stop();
    await this.system.stop();
    await this.#etcd.stop();
  }

  async #readCounters(): Promise<Omit<Work, 'storeRequests'>> {
    const sumCpuMs = (...services: readonly ServiceName[]): number =>
      this.list(...services).reduce((sum, each) => sum + each.cpuSeconds() * 1000, 0);
    return {
      redisCommands: (await this.readRedisInfo('total_commands_processed')) - this.events.commandCount,
      redisCpuMs:
        1000 * ((await this.readRedisInfo('used_cpu_user')) + (await this.readRedisInfo('used_cpu_sys'))),
      apiCpuMs: sumCpuMs('api'),
      snapshotWorkerCpuMs: sumCpuMs('snapshot-worker'),
      otherWorkersCpuMs: sumCpuMs('chunk-worker', 'storage-writer'),
      ms: performance.now(),
    };
  }

  async #countStoreRequests(): Promise<number> {
    let count = 0;
    for (const service of this.list('api', ...WORKERS)) {
      const response = await fetch(this.#metricsUrls.get(service)!, {
        headers: { authorization: `Bearer ${this.system.apiKey}` },
      });
      if (!response.ok) throw new Error(`The metrics of ${service.service} answer with ${response.status}.`);
      for (const [, sample] of (await response.text()).matchAll(
        /^kloset_store_request_seconds_count\{.*\} (\d+)/gm,
      ))
        count += Number(sample);
    }
    return count;
  }
}
