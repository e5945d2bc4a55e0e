import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type EtcdClient, EtcdCluster, run } from '@etcd-kloset/testing';
import { type CommandResult, runCommand, runJson, type RunningCommand, startCommand } from './command.ts';
import { confirmOpenIncidents } from './confirm-open-incidents.ts';
import { eventually } from './eventually.ts';
import { makeServicesStore, type ServicesStore } from './services/test-store.ts';

const LIMIT_MS = 90_000;

/** A real single-member etcd, a store, and methods that run the CLI against them. */
export class BackedUpCluster {
  readonly name: string;
  readonly etcd: EtcdCluster;
  readonly store: ServicesStore;
  readonly folder: string;
  client: EtcdClient;
  follower: RunningCommand | undefined;
  #files = 0;

  private constructor(
    name: string,
    etcd: EtcdCluster,
    client: EtcdClient,
    store: ServicesStore,
    folder: string,
  ) {
    this.name = name;
    this.etcd = etcd;
    this.client = client;
    this.store = store;
    this.folder = folder;
  }

  /** Starts the cluster. Creates a new store unless one is given. */
  static async start(name = 'prod', store?: ServicesStore): Promise<BackedUpCluster> {
    const folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-cluster-'));
    const etcd = await EtcdCluster.start();
    return new BackedUpCluster(
      name,
      etcd,
      await etcd.createClient(),
      store ?? (await makeServicesStore(folder, 'store')),
      folder,
    );
  }

  async stop(): Promise<void> {
    await this.stopFollower('SIGKILL');
    await this.etcd.stop();
    await rm(this.folder, { recursive: true, force: true });
  }

  newFile(): string {
    return path.join(this.folder, `${++this.#files}.db`);
  }

  /** Runs a command with the owner key. */
  run(...args: string[]): Promise<CommandResult> {
    return runCommand([...args, ...this.#storeArguments(this.store.identityFile)]);
  }

  json<T>(...args: string[]): Promise<T> {
    return runJson<T>([...args, ...this.#storeArguments(this.store.identityFile)]);
  }

  /** Takes a snapshot with the writer key, and returns its id. */
  async backUp(env?: NodeJS.ProcessEnv): Promise<string> {
    const args = ['backup', ...this.#writerArguments(), '--json'];
    const { code, stdout, stderr } = await (env === undefined
      ? runCommand(args)
      : startCommand(args, env).result);
    if (code !== 0) throw new Error(stderr);
    return (JSON.parse(stdout) as { snapshot: string }).snapshot;
  }

  /** Takes the snapshot that reveals a data loss, confirms the loss, and takes the next snapshot. */
  async backUpAndConfirm(): Promise<void> {
    await runCommand(['backup', ...this.#writerArguments()]);
    await confirmOpenIncidents((...words) => this.json(...words));
    await this.backUp();
  }

  /** Starts `follow`, and waits until it has a base snapshot and watches the cluster. */
  async startFollower(env?: NodeJS.ProcessEnv, ...more: string[]): Promise<void> {
    const follower = startCommand(['follow', ...this.#writerArguments(), '--interval', '10s', ...more], env);
    this.follower = follower;
    let output = '';
    follower.process.stderr!.on('data', (data: Buffer) => (output += data.toString()));
    const isReady = async (): Promise<boolean> =>
      (/Taking a full snapshot/.test(output) ? / is stored/.test(output) : /resuming/.test(output)) &&
      (await this.#isWatched());
    await eventually('the follower starts', LIMIT_MS, async () => ((await isReady()) ? undefined : output));
  }

  /** With SIGTERM the follower stores its buffered changes first. */
  async stopFollower(signal: NodeJS.Signals = 'SIGTERM'): Promise<CommandResult | undefined> {
    const { follower } = this;
    this.follower = undefined;
    follower?.process.kill(signal);
    return follower?.result;
  }

  /** Waits until the store holds the cluster's current revision, on a timeline of its own after a rollback. */
  async waitUntilStored(timelines = 1): Promise<void> {
    const revision = Number((await this.client.status()).revision);
    await eventually('the follower stores all changes', LIMIT_MS, async () => {
      const ranges = await this.json<{ to: number; timeline: number }[]>('restore-points');
      return ranges.some(({ to, timeline }) => to === revision && timeline >= timelines)
        ? undefined
        : JSON.stringify(ranges);
    });
  }

  async saveWithEtcdctl(): Promise<string> {
    const file = this.newFile();
    await this.etcd.etcdctl(['snapshot', 'save', file]);
    return file;
  }

  /**
   * Rolls the cluster back with plain `etcdutl snapshot restore`, which bumps no revision.
   *
   * @param token gives the cluster a new id. Default: it keeps its id.
   */
  async rollBack(file: string, token?: string): Promise<void> {
    const member = this.etcd.members[0]!;
    await member.kill();
    await member.removeData();
    const { name, dataDir, peerUrl } = member;
    await run(this.etcd.tools.etcdutl!, [
      ...['snapshot', 'restore', file, '--data-dir', dataDir, '--name', name],
      ...['--initial-cluster', `${name}=${peerUrl}`, '--initial-advertise-peer-urls', peerUrl],
      ...['--initial-cluster-token', token ?? 'etcd-cluster'],
    ]);
    await member.start();
    this.client = await this.etcd.createClient();
  }

  async #isWatched(): Promise<boolean> {
    const metrics = await (await fetch(`${this.etcd.endpoints[0]!}/metrics`)).text();
    return /^etcd_debugging_mvcc_watcher_total [1-9]/m.test(metrics);
  }

  #storeArguments(key: string): string[] {
    return ['--store', this.store.folder, '--key-file', key, '--cluster', this.name];
  }

  #writerArguments(): string[] {
    return [...this.#storeArguments(this.store.writerKeyFile), '--endpoints', this.etcd.endpoints.join(',')];
  }
}
