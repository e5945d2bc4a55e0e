import { type ConfigurationInput, type ServiceName } from '@etcd-kloset/platform';
import {
  type EtcdClient,
  EtcdCluster,
  fillEtcdWithKubeObjects,
  reserveFreePorts,
  requireRedis,
  TcpProxy,
} from '@etcd-kloset/testing';
import { fillRandom } from '../../e2e/support/services/fill-random.ts';
import { TestSystem } from '../../e2e/support/services/test-system.ts';
import { type Replicas } from './request-with-failover.ts';
import { ChaosService } from './chaos-service.ts';
import { getTeam, TEAMS } from './expect-team-results.ts';
import { PowerLoss } from './power-loss.ts';
import { etcdVictim, redisVictim, serviceVictim, type Victim } from './fault-targets.ts';

type ClusterInput = NonNullable<ConfigurationInput['clusters']>[string];

const MIB = 1024 * 1024;
const KINDS: readonly ServiceName[] = ['api', 'snapshot-worker', 'chunk-worker', 'storage-writer'];
const REPLICAS = [1, 2] as const;
/**
 * Names for the same etcd. Each name is a separate cluster in the store and shares no data with the others.
 */
const SINGLES = Array.from({ length: 24 }, (_, i) => `single-${i}`);
const THREES = Array.from({ length: 8 }, (_, i) => `three-${i}`);

/**
 * Two etcd clusters, Redis, and two replicas of each service, with proxies that can disconnect each of them.
 */
export class ChaosSystem {
  readonly single: EtcdCluster;
  readonly three: EtcdCluster;
  readonly test: TestSystem;
  readonly services: readonly ChaosService[];
  readonly victims: ReadonlyMap<string, Victim>;
  /** The names of the fault targets, grouped by kind. */
  readonly kinds: Readonly<Record<string, readonly string[]>>;
  readonly api: Replicas;
  /** The cluster names, alternating between the two etcd clusters. The test starts with the first few. */
  readonly clusters: readonly string[] = SINGLES.flatMap((name, i) => [name, ...(i < 8 ? [THREES[i]!] : [])]);
  readonly #proxies: readonly TcpProxy[];
  readonly #powerLoss: PowerLoss;

  private constructor(
    etcds: readonly [EtcdCluster, EtcdCluster],
    etcdProxies: readonly TcpProxy[],
    test: TestSystem,
    services: readonly ChaosService[],
    apiPorts: readonly number[],
  ) {
    [this.single, this.three] = etcds;
    this.test = test;
    this.services = services;
    this.api = { urls: apiPorts.map((port) => `http://127.0.0.1:${port}`), key: test.apiKey };
    const ofServices = services.map(({ proxy }) => proxy);
    this.#proxies = [...etcdProxies, ...ofServices];
    this.#powerLoss = new PowerLoss(test.redisServer);
    const members = [...this.single.members, ...this.three.members];
    const names = members.map((_, i) => (i === 0 ? 'etcd-single' : `etcd-three-${i}`));
    this.victims = new Map<string, Victim>([
      ...services.map((service) => [service.name, serviceVictim(service)] as const),
      ['redis', redisVictim(test.redisServer, this.#powerLoss, ofServices)],
      ...members.map((member, i) => [names[i]!, etcdVictim(member, etcdProxies[i]!)] as const),
    ]);
    this.kinds = {
      ...Object.fromEntries(
        KINDS.map((kind) => [
          kind,
          services.filter(({ service }) => service === kind).map(({ name }) => name),
        ]),
      ),
      redis: ['redis'],
      single: names.slice(0, 1),
      three: names.slice(1),
    };
  }

  static async start(): Promise<ChaosSystem> {
    const etcds = await Promise.all([EtcdCluster.start(), EtcdCluster.start({ members: 3 })]);
    const [single, three] = etcds;
    await Promise.all([
      fillEtcdWithKubeObjects(await single.createClient(), { targetBytes: 8 * MIB }),
      fillRandom(await single.createClient(), 12 * MIB),
      fillRandom(await three.createClient(), 6 * MIB),
    ]);
    const etcdProxies = await Promise.all(
      [...single.members, ...three.members].map(({ address }) =>
        TcpProxy.start(Number(address.split(':')[1])),
      ),
    );
    const endpoints = etcdProxies.map(({ port }) => `http://127.0.0.1:${port}`);
    const definition =
      (store: string, at: readonly string[]) =>
      (name: string, i: number): [string, ClusterInput] => {
        const schedule = i === 0 ? { schedule: { cron: '* * * * *' } } : {};
        const proved = { onlyEndpoints: true };
        return [name, { store, endpoints: [...at], labels: { team: getTeam(name) }, ...proved, ...schedule }];
      };
    const test = await TestSystem.start({
      redisServer: await requireRedis(),
      // This overrides the earlier default, because Redis uses the last occurrence of an option.
      redisOptions: { args: ['--appendfsync', 'everysec'] },
      stores: ['main', 'other'],
      configuration: {
        clusters: Object.fromEntries([
          ...SINGLES.map(definition('main', endpoints.slice(0, 1))),
          ...THREES.map(definition('other', endpoints.slice(1))),
        ]),
        webhooks: TEAMS.map((team) => ({
          name: team,
          format: 'bullmq',
          clusters: { team },
          events: ['backup.committed', 'backup.failed'],
        })),
        limits: {
          // Less than the concurrent backups need, so that they compete for staging space.
          stagingBytes: '64MiB',
          stagingExpiry: '10m',
          storeOutage: '5m',
          stallTimeout: '10s',
          drain: '2s',
        },
        api: {
          rateLimit: { requestsPerMinute: 100_000 },
          quotas: { writesPerDay: 1_000_000, clusters: 100_000 },
          storeScan: '20s',
        },
      },
    });
    const apiPorts = await reserveFreePorts(REPLICAS.length);
    const services = await Promise.all(
      KINDS.flatMap((service) =>
        REPLICAS.map(async (replica) => {
          const port = { ETCD_KLOSET_API_LISTEN_PORT: String(apiPorts[replica - 1]) };
          const proxy = await TcpProxy.start(test.redisServer.port);
          return new ChaosService({
            name: `${service}-${replica}`,
            service,
            configFile: test.configFile,
            env: service === 'api' ? port : {},
            proxy,
          });
        }),
      ),
    );
    for (const service of services) service.start();
    await Promise.all(services.map((service) => service.whenStarted()));
    return new ChaosSystem(etcds, etcdProxies, test, services, apiPorts);
  }

  /** Returns one client for each member. The clients bypass the proxies. */
  async clients(): Promise<EtcdClient[]> {
    return Promise.all([
      this.single.createClient(),
      ...[0, 1, 2].map((member) => this.three.createClient(member)),
    ]);
  }

  async whenHealthy(): Promise<void> {
    await Promise.all([
      ...this.services.map((service) => service.whenStarted()),
      ...[...this.single.members, ...this.three.members].map((member) => member.waitUntil('healthy')),
    ]);
  }

  async stop(): Promise<void> {
    this.#powerLoss.stop();
    await Promise.all(this.services.map((service) => service.kill()));
    await Promise.all(this.#proxies.map((proxy) => proxy.close()));
    await this.test.stop();
    await Promise.all([this.single.stop(), this.three.stop()]);
  }
}
