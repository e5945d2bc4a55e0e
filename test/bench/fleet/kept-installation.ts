/* An installation of separate services whose stores, Redis and etcd are in one folder, so that a later run can continue with it. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { connectRedis, type RedisHandle } from '@etcd-kloset/jobs';
import {
  type ConfigurationInput,
  generateDefinitionKeyPair,
  hashApiKey,
  newApiKey,
  type ServiceName,
} from '@etcd-kloset/platform';
import {
  EtcdClient,
  fillEtcdWithKubeObjects,
  RedisServer,
  requireEtcd,
  requireRedis,
  reserveFreePorts,
  ServerProcess,
} from '@etcd-kloset/testing';
import { stringify } from 'yaml';
import { type ApiAddress } from '../../e2e/support/services/api-calls.ts';
import {
  makeServicesStore,
  makeStoreWithSameKeys,
  type ServicesStore,
} from '../../e2e/support/services/test-store.ts';
import { WebhookReceiver } from '../../e2e/support/services/webhook-receiver.ts';
import { type Limits, Pod } from './pod.ts';

/** `sampled` is replicated to `copy`. */
type StoreName = 'main' | 'sampled' | 'copy';

/** What must stay the same between runs, because the definitions depend on it. */
interface Kept {
  readonly etcdPorts: readonly number[];
  readonly stores: Readonly<Record<StoreName, ServicesStore>>;
}

export class KeptInstallation {
  readonly pods: Pod[] = [];
  readonly apiKey = newApiKey('bench').token;
  readonly redis: RedisHandle;
  readonly etcd: EtcdClient;
  readonly endpoint: string;
  readonly stores: Kept['stores'];
  readonly slack: WebhookReceiver;
  readonly limits: Limits;
  readonly #folder: string;
  readonly #servers: readonly [RedisServer, ServerProcess];

  private constructor(
    folder: string,
    { etcdPorts, stores }: Kept,
    servers: readonly [RedisServer, ServerProcess],
    slack: WebhookReceiver,
    limits: Limits,
  ) {
    this.#folder = folder;
    this.#servers = servers;
    this.redis = connectRedis({ url: servers[0].url });
    this.etcd = new EtcdClient(`127.0.0.1:${etcdPorts[0]!}`);
    this.endpoint = toUrl(etcdPorts[0]!);
    this.stores = stores;
    this.slack = slack;
    this.limits = limits;
  }

  static async open(folder: string, limits: Limits): Promise<KeptInstallation> {
    const keptFile = path.join(folder, 'installation.json');
    const isNew = !existsSync(keptFile);
    const kept = isNew ? await prepareFolder(folder) : (JSON.parse(readFileSync(keptFile, 'utf8')) as Kept);
    const redisServer = await RedisServer.start(await requireRedis(), {
      args: [
        '--dir',
        path.join(folder, 'redis'),
        '--appendfsync',
        'everysec',
        '--maxmemory',
        `${limits.redisMib}mb`,
      ],
    });
    const servers = [redisServer, await startEtcd(folder, kept)] as const;
    const slack = await WebhookReceiver.start(() => ({ status: 200 }));
    const installation = new KeptInstallation(folder, kept, servers, slack, limits);
    if (isNew) await fillEtcdWithKubeObjects(installation.etcd, { targetBytes: 100 * 1024 });
    writeFileSync(keptFile, JSON.stringify(kept));
    writeFileSync(installation.#configFile, stringify(installation.#buildConfiguration()), { mode: 0o600 });
    return installation;
  }

  /** The replica of the API that has run longest, which is the notifier. */
  get api(): ApiAddress {
    return { apiUrl: this.list('api')[0]!.apiUrl, apiKey: this.apiKey };
  }

  list(service?: ServiceName): Pod[] {
    return this.pods.filter((pod) => !pod.process.hasEnded && pod.service === (service ?? pod.service));
  }

  /** Starts a replica, without waiting until it is ready. */
  async launch(service: ServiceName): Promise<Pod> {
    const pod = await Pod.launch(service, this.#configFile, this.limits);
    this.pods.push(pod);
    return pod;
  }

  /** Starts or stops replicas, and waits until all are ready. */
  async scale(service: ServiceName, replicas: number): Promise<void> {
    while (this.list(service).length < replicas) await this.launch(service);
    for (const pod of this.list(service).slice(replicas)) await pod.stop();
    await Promise.all(this.list(service).map((pod) => pod.started));
  }

  async readRedisInfo(field: string): Promise<number> {
    return Number(new RegExp(`^${field}:([\\d.]+)`, 'm').exec(await this.redis.client.info())![1]);
  }

  async close(): Promise<void> {
    await Promise.all(this.list().map((pod) => pod.stop()));
    this.etcd.close();
    await Promise.all([this.redis.close(), this.slack.stop()]);
    for (const server of this.#servers) {
      await server.signalAndWaitForExit('SIGTERM');
      await server.stop();
    }
  }

  get #configFile(): string {
    return path.join(this.#folder, 'etcd-kloset.yaml');
  }

  #buildConfiguration(): ConfigurationInput {
    const inFolder = (name: string): string => path.join(this.#folder, name);
    return {
      redis: { url: this.#servers[0].url },
      stores: Object.fromEntries(
        Object.values(this.stores).map(({ name, folder, writerKeyFile, identityFile }) => [
          name,
          {
            url: folder,
            writerKeyFile,
            identityFile,
            retention: { keepHourly: 24, keepDaily: 30 },
            ...(name === 'sampled' && { replicateTo: ['copy'] }),
          },
        ]),
      ),
      definitions: { signingKeyFile: inFolder('signing.key'), publicKeyFile: inFolder('signing.key.pub') },
      limits: { spoolFolder: inFolder('spool'), stagingBytes: `${this.limits.redisMib / 4}MiB` },
      webhooks: [{ name: 'slack', format: 'slack', url: toUrl(this.slack.port), allowPrivate: true }],
      ops: { host: '127.0.0.1' },
      api: {
        listen: { host: '127.0.0.1' },
        keys: [{ name: 'bench', role: 'admin', hash: hashApiKey(this.apiKey) }],
        rateLimit: { requestsPerMinute: 1_000_000 },
        quotas: { writesPerDay: 1_000_000, clusters: 100_000 },
      },
    };
  }
}

function toUrl(port: number): string {
  return `http://127.0.0.1:${port}`;
}

async function prepareFolder(folder: string): Promise<Kept> {
  mkdirSync(path.join(folder, 'redis'), { recursive: true });
  const { signingKey, publicKey } = generateDefinitionKeyPair();
  writeFileSync(path.join(folder, 'signing.key'), signingKey, { mode: 0o600 });
  writeFileSync(path.join(folder, 'signing.key.pub'), publicKey);
  const [main, sampled] = await Promise.all([
    makeServicesStore(folder, 'main'),
    makeServicesStore(folder, 'sampled'),
  ]);
  const copy = await makeStoreWithSameKeys('copy', path.join(folder, 'copy'), sampled);
  return { etcdPorts: await reserveFreePorts(2), stores: { main, sampled, copy } };
}

async function startEtcd(folder: string, { etcdPorts }: Kept): Promise<ServerProcess> {
  const [clientUrl, peerUrl] = etcdPorts.map(toUrl) as [string, string];
  const server = new ServerProcess('etcd');
  await server.launch(
    (await requireEtcd()).etcd,
    [
      ...['--data-dir', path.join(folder, 'etcd'), '--log-level', 'error', '--unsafe-no-fsync'],
      ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
      ...['--initial-cluster', `default=${peerUrl}`],
    ],
    `${clientUrl}/health`,
  );
  return server;
}
