import { globSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type components, itemsOf } from '@etcd-kloset/client';
import { keys, lastRuns } from '@etcd-kloset/jobs/internal';
import { type ConfigurationInput, type ServiceName } from '@etcd-kloset/platform';
import {
  type EtcdClient,
  EtcdCluster,
  type EtcdClusterOptions,
  makeCertificates,
  requireRedis,
  reserveFreePorts,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { parse, stringify } from 'yaml';
import { type CommandResult, runJson, startCommand } from '../command.ts';
import { confirmOpenIncidents } from '../confirm-open-incidents.ts';
import { clientOf } from '../services/api-calls.ts';
import { type ServiceProcess } from '../services/service-process.ts';
import { type ServicesStore, type StorePlace } from '../services/test-store.ts';
import { TestSystem } from '../services/test-system.ts';
import { Receivers } from './receivers.ts';
import { SimulatedClock } from './simulated-clock.ts';

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
/** The API takes a longer step of its clock for an interruption. */
const STEP_MS = 4.5 * MINUTE_MS;
/** Far above the normal duration of any wait. */
const WAIT_MS = 4 * MINUTE_MS;

export const WORKERS = ['snapshot-worker', 'chunk-worker', 'storage-writer'] as const;
export type OpenProblem = components['schemas']['OpenProblem'];

export interface InstallationOptions {
  readonly etcd?: EtcdClusterOptions;
  /** The stores besides or instead of the folder `main`. */
  readonly places?: (folder: string) => Readonly<Record<string, StorePlace>>;
  /** The credentials of the stores. */
  readonly env?: NodeJS.ProcessEnv;
}

/** etcd with the cluster `prod`, a store, Redis, the services and all channels of the manual, under a clock that a test can advance. */
export class Installation {
  readonly folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-monitored-'));
  readonly clock = new SimulatedClock(path.join(this.folder, 'clock'));
  /** The clock of the API follows the other one, so that it does not take a step for a lag of the follower. */
  readonly #apiClock = new SimulatedClock(path.join(this.folder, 'api-clock'));
  readonly #running = new Map<ServiceName, ServiceProcess>();
  readonly #cleanups: (() => unknown)[] = [() => rmSync(this.folder, { recursive: true, force: true })];
  /** The address of the API after a failover. */
  #replicaUrl: string | undefined;
  env: NodeJS.ProcessEnv = {};
  etcd!: EtcdCluster;
  client!: EtcdClient;
  system!: TestSystem;
  receivers!: Receivers;

  async start({ etcd, places, env }: InstallationOptions = {}): Promise<void> {
    this.env = { AWS_EC2_METADATA_DISABLED: 'true', AWS_REGION: 'us-east-1', ...env };
    this.etcd = this.own(await EtcdCluster.start(etcd));
    this.client = await this.etcd.createClient();
    await this.client.txn(Array.from({ length: 30 }, (_, index) => ({ key: `/k/${index}`, value: 'first' })));
    this.receivers = this.own(await Receivers.start(await makeCertificates(path.join(this.folder, 'tls'))));
    const stores = places?.(this.folder) ?? {};
    const labels = { environment: 'production' };
    this.system = this.own(
      await TestSystem.start({
        redisServer: await requireRedis(),
        stores: [...new Set(['main', ...Object.keys(stores)])],
        places: stores,
        env: this.env,
        configuration: {
          clusters: { prod: { store: 'main', endpoints: this.etcd.endpoints, rpo: '2h', labels } },
          api: { storeScan: '10s' },
          webhooks: this.receivers.configure(this.folder),
        },
      }),
    );
  }

  /** Stops a server together with the installation. */
  own<Server extends { stop(): Promise<unknown> }>(server: Server): Server {
    this.#cleanups.unshift(() => server.stop());
    return server;
  }

  async stop(): Promise<void> {
    for (const cleanUp of this.#cleanups) await cleanUp();
  }

  get store(): ServicesStore {
    return this.system.stores['main']!;
  }

  /** The files of the store `main` in a subfolder of its clusters, such as `chunks`, oldest first if their names have a time. */
  listObjects(kind: string): string[] {
    const entries = globSync(`**/${kind}/**`, { cwd: this.store.folder, withFileTypes: true });
    return entries.flatMap((entry) => (entry.isFile() ? path.join(entry.parentPath, entry.name) : [])).sort();
  }

  /** Changes the configuration file, which running services reload. */
  configure(change: (configuration: Required<ConfigurationInput>) => void): void {
    const { configFile } = this.system;
    const configuration = parse(readFileSync(configFile, 'utf8')) as Required<ConfigurationInput>;
    change(configuration);
    writeFileSync(`${configFile}.new`, stringify(configuration), { mode: 0o600 });
    renameSync(`${configFile}.new`, configFile);
  }

  configureCluster(settings: Partial<NonNullable<ConfigurationInput['clusters']>[string]>): void {
    this.configure(({ clusters }) => Object.assign(clusters['prod']!, settings));
  }

  configureStore(settings: Partial<NonNullable<ConfigurationInput['stores']>[string]>): void {
    this.configure(({ stores }) => Object.assign(stores['main']!, settings));
  }

  /** Gives the services a key pair for definitions and requests. They read it when they start. */
  async configureSigningKey(): Promise<void> {
    const signingKeyFile = path.join(this.folder, 'signing.key');
    await runJson(['services', 'signing-key', '--output', signingKeyFile]);
    const definitions = { signingKeyFile, publicKeyFile: `${signingKeyFile}.pub` };
    this.configure((configuration) => (configuration.definitions = definitions));
  }

  /** Starts services, and first stops those that are running. */
  async run(
    services: readonly ServiceName[],
    { env, release }: { readonly env?: NodeJS.ProcessEnv; readonly release?: string } = {},
  ): Promise<void> {
    for (const service of services) {
      await this.end(service);
      if (service === 'api') this.#replicaUrl = undefined;
      const clock = service === 'api' ? this.#apiClock : this.clock;
      this.#running.set(
        service,
        await this.system.run(service, { ...this.env, ...clock.env, ...env }, release),
      );
    }
  }

  /** Starts a second replica of the API. @returns a function that ends the first replica, which the second then replaces */
  async startStandby(env?: NodeJS.ProcessEnv): Promise<(how: 'stop' | 'kill') => Promise<void>> {
    const [port] = await reserveFreePorts(1);
    const ownEnv = { ...env, ETCD_KLOSET_API_LISTEN_PORT: `${port!}` };
    const standby = await this.system.run('api', { ...this.env, ...this.#apiClock.env, ...ownEnv });
    return async (how) => {
      this.#replicaUrl = `http://127.0.0.1:${port!}`;
      await this.end('api', how);
      this.#running.set('api', standby);
    };
  }

  get #api(): Pick<TestSystem, 'apiUrl' | 'apiKey'> {
    return { apiUrl: this.#replicaUrl ?? this.system.apiUrl, apiKey: this.system.apiKey };
  }

  async end(service: ServiceName, how: 'stop' | 'kill' = 'stop'): Promise<void> {
    await this.#running.get(service)?.[how]();
    this.#running.delete(service);
  }

  /** Starts a command on the store `main` with the owner key. */
  startCommand(args: readonly string[], env?: NodeJS.ProcessEnv): ReturnType<typeof startCommand> {
    return startCommand(args, { ...this.env, ...this.clock.env, ...this.#ownerVariables, ...env });
  }

  /** Like {@link startCommand}, but it waits for the result, and uses the test process if it can. */
  runCommand(args: readonly string[], env?: NodeJS.ProcessEnv): Promise<CommandResult> {
    return this.clock.runCommand(args, { ...this.env, ...this.#ownerVariables, ...env });
  }

  get #ownerVariables(): NodeJS.ProcessEnv {
    return { ETCD_KLOSET_STORE: this.store.folder, ETCD_KLOSET_KEY_FILE: this.store.identityFile };
  }

  /** Runs a command that must end with the exit code. */
  async command(args: readonly string[], code = 0): Promise<CommandResult> {
    const result = await this.runCommand(args);
    if (result.code !== code)
      throw new Error(`${args.join(' ')} ended with ${result.code}:\n${result.stderr}`);
    return result;
  }

  /** The options that connect a command to the cluster `prod`. */
  get source(): string[] {
    return ['--cluster', 'prod', '--endpoints', this.etcd.endpoints.join()];
  }

  /** Backs up with the command line, as a timer does. @returns the id of the snapshot */
  async backUp(...options: string[]): Promise<string> {
    const { stdout } = await this.command(['backup', ...this.source, ...options, '--json']);
    return (JSON.parse(stdout) as { snapshot: string }).snapshot;
  }

  /** Calls the API as an administrator. Rejects unless the status is 2xx. */
  async call<Body>(method: string, route: string, body?: object): Promise<Body> {
    const { apiUrl, apiKey } = this.#api;
    const response = await fetch(apiUrl + route, {
      method,
      headers: { authorization: `Bearer ${apiKey}`, ...(body && { 'content-type': 'application/json' }) },
      body: body === undefined ? null : JSON.stringify(body),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${route} was answered with ${response.status}: ${text}`);
    return (
      response.headers.get('content-type')?.includes('json') === true ? JSON.parse(text) : text
    ) as Body;
  }

  async listProblems(): Promise<OpenProblem[]> {
    const client = clientOf(this.#api);
    const items = itemsOf((cursor) =>
      client.GET('/v1/problems', { params: { query: { limit: 200, cursor } } }),
    );
    const problems: OpenProblem[] = [];
    for await (const problem of items) problems.push(problem);
    return problems;
  }

  /** Confirms the open incidents of `prod` with the owner key. */
  confirmWithCommand(): Promise<void> {
    return confirmOpenIncidents(
      async (...words) =>
        JSON.parse((await this.command([...words, '--cluster', 'prod', '--json'])).stdout) as unknown,
    );
  }

  /** Confirms a cluster's open incidents through the API, as an administrator. */
  async confirmWithApi(cluster = 'prod'): Promise<void> {
    const incidents = (await this.listProblems()).flatMap(({ clusters, incident }) =>
      clusters.includes(cluster) ? (incident ?? []) : [],
    );
    await this.call('POST', `/v1/clusters/${cluster}/confirmations`, { incidents });
  }

  /** Undoes the open mass deletion of `prod` with the command that its alert prints. */
  async writeBackDeletedKeys(prefix: string): Promise<void> {
    const { restorePoint } = (await this.listProblems()).find(({ code }) => code === 'etcd.mass-deletion')!;
    await this.command([
      ...['write-back', 'latest', prefix, '--revision', `${restorePoint!.revision!}`],
      ...this.source,
      '--yes',
    ]);
  }

  readCluster(): Promise<components['schemas']['Cluster']> {
    return this.call('GET', '/v1/clusters/prod');
  }

  /** Waits for a condition. The error says what the API and the channel Slack knew instead. */
  async until(what: string, condition: () => Promise<boolean> | boolean, timeoutMs = WAIT_MS): Promise<void> {
    const onTimeout = async (): Promise<never> => {
      const problems = await this.listProblems().catch(() => []);
      const log = this.system.services.flatMap(({ log }) =>
        log.filter(({ level }) => /warn|error/.test(level)),
      );
      const details = [problems.slice(0, 10), this.receivers.listTitles('slack'), ...log.slice(-5)];
      throw new Error(`Timed out: ${what}\n${details.map((each) => JSON.stringify(each)).join('\n')}`);
    };
    await pollUntil(condition, { intervalMs: 1000, timeoutMs, onTimeout });
  }

  /** Waits until a backup that was requested at or after a time has reached a state. */
  async awaitJob(cluster: string, state: 'committed' | 'failed', sinceMs: number): Promise<void> {
    await this.until(`a backup of ${cluster} is ${state}`, async () => {
      const route = `/v1/jobs?cluster=${cluster}`;
      const { items } = await this.call<{ items: components['schemas']['Job'][] }>('GET', route);
      return items.some((job) => Date.parse(job.requestedAt) >= sinceMs && job.state === state);
    });
  }

  /** Waits until the API has derived a list after this moment, and has had the time to notify. */
  async awaitRound(): Promise<void> {
    const { client, prefix } = this.system.redis;
    const since = this.#apiClock.now();
    await this.until('the API derives the list', async () => {
      const state = JSON.parse((await client.get(keys.notifierState(prefix))) ?? '{}') as {
        list?: { time: string };
      };
      return Date.parse(state.list?.time ?? '') >= since;
    });
  }

  /** Lets time pass in steps that the API does not take for an interruption. */
  async wait(ms: number): Promise<void> {
    for (let rest = ms; rest > 0; rest -= STEP_MS) {
      await this.jump(Math.min(rest, STEP_MS));
      await this.awaitRound();
    }
  }

  /** Advances the clock at once. @param continuousClusters the clusters whose follower must have caught up before the API sees the new time */
  async jump(ms: number, continuousClusters: readonly string[] = []): Promise<void> {
    await this.clock.advance(ms);
    await this.awaitFollower(continuousClusters);
    await this.#apiClock.advance(ms);
  }

  /** Waits until the follower has stored everything that the clusters have now. */
  async awaitFollower(clusters: readonly string[] = ['prod']): Promise<void> {
    const since = this.clock.now();
    for (const name of clusters)
      await this.until(`the follower stores the changes of ${name}`, async () => {
        const { followed } = await lastRuns(this.system.redis, 'main');
        return Date.parse(followed.get(name)?.until ?? '') >= since;
      });
  }
}
