/* A control plane with its controller manager, Helm and encrypted Secrets, on which incidents happen one after another. */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { findCommands } from '@etcd-kloset/cli/testing';
import {
  type ApiObject,
  EtcdCluster,
  KubeApiserver,
  provideTool,
  requireEtcd,
  requireKubeApiserver,
  requireKubeControllerManager,
  run,
} from '@etcd-kloset/testing';
import {
  type CommandResult,
  runCommand,
  type RunningCommand,
  startCommand,
} from '../../e2e/support/command.ts';
import { eventually } from '../../e2e/support/eventually.ts';

export async function requireRevertTools() {
  const [apiserver, controllers, helm, helm4, kubectl] = await Promise.all([
    requireKubeApiserver(),
    requireKubeControllerManager(),
    provideTool('helm'),
    provideTool('helm-4'),
    provideTool('kubectl'),
    requireEtcd(),
  ]);
  return {
    apiserver,
    controllers,
    helm: { 3: helm.programs['helm']!, 4: helm4.programs['helm']! },
    kubectl: kubectl.programs['kubectl']!,
  };
}

type Tools = Awaited<ReturnType<typeof requireRevertTools>>;

/** The objects by a name such as `deployments shop/web`, without what the cluster assigns anew. */
export type ClusterState = Record<string, Record<string, unknown>>;

interface ReleaseOptions {
  readonly release?: string;
  readonly version?: 3 | 4;
  /** Helm waits for the pods, which never start, and is killed once this function has returned. */
  readonly killAfter?: () => Promise<unknown>;
}

const WAIT_MS = 60_000;
const VOLATILE =
  /^(events|leases|endpoints|endpointslices|ipaddresses|componentstatuses|replicasets|controllerrevisions)$/;

export class RevertBed {
  readonly #tools: Tools;
  readonly folder: string;
  readonly etcd: EtcdCluster;
  readonly kube: KubeApiserver;
  #follower: RunningCommand | undefined;
  #clusterCount = 0;

  private constructor(tools: Tools, folder: string, etcd: EtcdCluster, kube: KubeApiserver) {
    [this.#tools, this.folder, this.etcd, this.kube] = [tools, folder, etcd, kube];
  }

  static async start(tools: Tools): Promise<RevertBed> {
    const folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-revert-'));
    const etcd = await EtcdCluster.start();
    const kube = await KubeApiserver.start(tools.apiserver, {
      etcd: etcd.endpoints,
      controllers: tools.controllers,
      encryption: { provider: 'aescbc', secret: randomBytes(32).toString('base64') },
      // A webhook's Service then resolves through its endpoints, so no request leaves for a cluster IP.
      flags: ['--enable-aggregator-routing'],
    });
    const bed = new RevertBed(tools, folder, etcd, kube);
    const { users } = JSON.parse(await readFile(kube.kubeconfig, 'utf8')) as {
      users: [{ user: { token: string } }];
    };
    await bed.writeKubeconfig('kubeconfig', users[0].user.token);
    await runCommand([
      'init',
      '--store',
      path.join(folder, 'store'),
      '--generate-identity',
      path.join(folder, 'owner.key'),
    ]);
    return bed;
  }

  async stop(): Promise<void> {
    await this.stopFollower();
    await this.kube.stop();
    await this.etcd.stop();
    await rm(this.folder, { recursive: true, force: true });
  }

  /** Writes a kubeconfig whose token comes from a credential plugin, and returns its path. */
  async writeKubeconfig(name: string, token: string): Promise<string> {
    const apiVersion = 'client.authentication.k8s.io/v1';
    const credential = JSON.stringify({ apiVersion, kind: 'ExecCredential', status: { token } });
    const file = path.join(this.folder, name);
    await writeFile(`${file}-plugin`, `#!/bin/sh\n[ -n "$KUBERNETES_EXEC_INFO" ] && echo '${credential}'\n`, {
      mode: 0o700,
    });
    const config = JSON.parse(await readFile(this.kube.kubeconfig, 'utf8')) as object;
    const exec = { apiVersion, command: `./${name}-plugin`, interactiveMode: 'Never' };
    await writeFile(file, JSON.stringify({ ...config, users: [{ name: 'test', user: { exec } }] }), {
      mode: 0o600,
    });
    return file;
  }

  get toolEnvironment(): NodeJS.ProcessEnv {
    return {
      PATH: `${path.dirname(this.#tools.kubectl)}:/usr/bin:/bin`,
      HOME: this.folder,
      KUBECONFIG: this.kube.kubeconfig,
    };
  }

  async kubectl(line: string, ...objects: readonly object[]): Promise<string> {
    const input = objects.map((object) => JSON.stringify(object)).join('\n');
    const words = [...line.split(' '), ...(objects.length === 0 ? [] : ['-f', '-'])];
    return (await run(this.#tools.kubectl, words, { env: this.toolEnvironment, input })).stdout;
  }

  /** Installs or upgrades a release that consists of these objects. */
  async helmUpgrade(
    namespace: string,
    objects: readonly object[],
    { release = 'web', version = 3, killAfter }: ReleaseOptions = {},
  ): Promise<void> {
    const chart = await mkdtemp(path.join(this.folder, 'chart-'));
    await mkdir(path.join(chart, 'templates'), { recursive: true });
    await writeFile(path.join(chart, 'Chart.yaml'), 'apiVersion: v2\nname: web\nversion: 1.0.0\n');
    await writeFile(
      path.join(chart, 'templates/all.yaml'),
      objects.map((each) => JSON.stringify(each)).join('\n---\n'),
    );
    const line = `upgrade --install ${release} ${chart} -n ${namespace} --disable-openapi-validation`;
    if (killAfter === undefined) await this.helm(line, version);
    else {
      const helm = spawn(this.#tools.helm[version], [...line.split(' '), '--wait'], {
        env: this.toolEnvironment,
        stdio: 'ignore',
      });
      await killAfter().finally(() => helm.kill('SIGKILL'));
    }
  }

  async helm(line: string, version: 3 | 4 = 3): Promise<string> {
    return (await run(this.#tools.helm[version], line.split(' '), { env: this.toolEnvironment })).stdout;
  }

  waitFor(what: string, check: () => Promise<unknown>): Promise<void> {
    return eventually(what, WAIT_MS, () => check().then(() => undefined, String));
  }

  get clusterName(): string {
    return `prod-${this.#clusterCount}`;
  }

  get #environment(): NodeJS.ProcessEnv {
    return {
      ETCD_KLOSET_STORE: path.join(this.folder, 'store'),
      ETCD_KLOSET_CLUSTER: this.clusterName,
      ETCD_KLOSET_KEY_FILE: path.join(this.folder, 'owner.key'),
      ETCD_KLOSET_ENDPOINTS: this.etcd.endpoints.join(','),
      KUBECONFIG: path.join(this.folder, 'kubeconfig'),
    };
  }

  run(...words: readonly string[]): Promise<CommandResult> {
    return runCommand(words, this.#environment, this.folder);
  }

  start(...words: readonly string[]): RunningCommand {
    return startCommand(words, this.#environment);
  }

  async backUp(): Promise<void> {
    const encryptionConfig = path.join(path.dirname(this.kube.kubeconfig), 'encryption.json');
    expect(await this.run('backup', '--attach', encryptionConfig)).toMatchObject({ code: 0 });
  }

  /** Starts a history under a new name, so that incidents of the same minute get separate alerts. */
  async startBackups({ follows = true } = {}): Promise<void> {
    await this.stopFollower();
    this.#clusterCount++;
    await this.backUp();
    if (!follows) return;
    this.#follower = startCommand(['follow', '--interval', '1s'], this.#environment);
    await this.waitUntilStored();
  }

  /** A paused follower stores nothing, as between two uploads. */
  signalFollower(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#follower!.process.kill(signal);
  }

  async createNamespace(namespace: string): Promise<RevertBed['kubectl']> {
    await this.kube.client.create('/api/v1/namespaces', { metadata: { name: namespace } });
    for (const object of ['serviceaccounts/default', 'configmaps/kube-root-ca.crt'])
      await this.waitFor(object, () => this.kube.client.get(`/api/v1/namespaces/${namespace}/${object}`));
    return (line, ...objects) => this.kubectl(`-n ${namespace} ${line}`, ...objects);
  }

  async readRevision(): Promise<number> {
    return Number((await this.kube.client.list('/api/v1/namespaces?limit=1')).metadata.resourceVersion);
  }

  /** Does what the API server does every five minutes. */
  async compact(): Promise<void> {
    const client = await this.etcd.createClient();
    await client.compact(await client.put('/compacted', ''));
  }

  async stopFollower(): Promise<void> {
    this.#follower?.process.kill('SIGKILL');
    await this.#follower?.result;
    this.#follower = undefined;
  }

  async #readStatus() {
    return JSON.parse((await this.run('status', '--json')).stdout) as {
      problems: { code: string; cause: string; remedy: string }[];
      clusters: [{ followed: { revision: number } | null }];
    };
  }

  async waitUntilStored(): Promise<void> {
    const revision = await this.readRevision();
    await this.waitFor('the follower stores the writes', async () =>
      expect((await this.#readStatus()).clusters[0].followed?.revision).toBeGreaterThanOrEqual(revision),
    );
  }

  async listAlerts(): Promise<{ cause: string; words: readonly string[] }[]> {
    return (await this.#readStatus()).problems
      .filter(({ code }) => code === 'etcd.mass-deletion')
      .map(({ cause, remedy }) => ({ cause, words: findCommands(remedy)[0]!.words }));
  }

  /** Returns the command that the list prints below the newest line that matches. */
  async findBurstCommand(summary: RegExp): Promise<readonly string[]> {
    const { stdout, stderr } = await this.run('revert');
    expect(stdout + stderr).toMatch(summary);
    const lines = stdout.split('\n');
    return findCommands(lines[lines.findLastIndex((line) => summary.test(line)) + 1]!)[0]!.words;
  }

  /** Returns once the garbage collector has deleted an object that has lost its owner after all earlier writes. */
  async waitForGarbageCollector(): Promise<void> {
    const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'gone', uid: crypto.randomUUID() }];
    const collection = '/api/v1/namespaces/default/configmaps';
    await this.kube.client.create(collection, { metadata: { name: 'canary', ownerReferences } });
    await this.waitFor('the garbage collector runs', () =>
      expect(this.kube.client.get(`${collection}/canary`)).rejects.toThrow('404'),
    );
  }

  /** Reads every object that the API server lists, except those that only controllers create. */
  async readState(): Promise<ClusterState> {
    const { client } = this.kube;
    const { groups } = await client.get<{ groups: { preferredVersion: { groupVersion: string } }[] }>(
      '/apis',
    );
    const objects = new Map<string, ApiObject>();
    for (const base of [
      '/api/v1',
      ...groups.map(({ preferredVersion }) => `/apis/${preferredVersion.groupVersion}`),
    ]) {
      const { resources } = await client.get<{ resources: { name: string; verbs: string[] }[] }>(base);
      const listed = resources.filter(({ name, verbs }) => verbs.includes('list') && !VOLATILE.test(name));
      await Promise.all(
        listed.map(async ({ name }) => {
          for (const item of (await client.list(`${base}/${name}`)).items)
            if (name !== 'pods' || item.metadata['ownerReferences'] === undefined)
              objects.set(
                `${name} ${[item.metadata.namespace ?? [], item.metadata.name].flat().join('/')}`,
                item,
              );
        }),
      );
    }
    const namesByUid = new Map(Array.from(objects, ([name, { metadata }]) => [metadata.uid!, name]));
    return Object.fromEntries(
      Array.from(objects, ([name, object]) => [name, normalize(name, object, namesByUid)]),
    );
  }
}

const ASSIGNED_FIELDS = new Set([
  ...['resourceVersion', 'generation', 'creationTimestamp', 'managedFields'],
  ...['deployment.kubernetes.io/revision', 'pv.kubernetes.io/bound-by-controller'],
]);

/** Replaces each UID with the name of its object, so that a reference to a UID that no longer exists is a difference. */
function normalize(
  name: string,
  { status, ...object }: ApiObject,
  namesByUid: ReadonlyMap<string, string>,
): Record<string, unknown> {
  const { phase, succeeded } = (status ?? {}) as { phase?: string; succeeded?: number };
  const text = JSON.stringify({ ...object, phase, succeeded }, (key, value: unknown) => {
    if (ASSIGNED_FIELDS.has(key) || (key === 'taints' && name.startsWith('nodes '))) return undefined;
    return typeof value === 'string' ? (namesByUid.get(value) ?? value) : value;
  });
  // An object may have had only annotations that the cluster assigns.
  return JSON.parse(text.replace(/"annotations":\{\},|,"annotations":\{\}/g, '')) as Record<string, unknown>;
}
