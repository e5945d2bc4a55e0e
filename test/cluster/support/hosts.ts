import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import path from 'node:path';
import {
  getToolCacheFolder,
  CommandFailedError,
  type EtcdVersion,
  provideTool,
  requireEtcd,
  run,
} from '@etcd-kloset/testing';

export const SCRIPTS = path.resolve(import.meta.dirname, '../hosts');
export const CLUSTER_CACHE = path.join(getToolCacheFolder(), 'cluster');

/** Set `ETCD_KLOSET_KEEP_HOSTS=1` to look at the hosts after a failure. */
const KEEPS_HOSTS = process.env['ETCD_KLOSET_KEEP_HOSTS'] === '1';

export interface ShellResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** One machine with its own systemd, network address and disk: see `hosts/hosts.sh`. */
export class Host {
  readonly name: string;
  readonly #hosts: Hosts;

  constructor(hosts: Hosts, name: string) {
    this.#hosts = hosts;
    this.name = name;
  }

  get address(): string {
    return `10.77.0.${this.name === 'desk' ? '1' : this.name.replace('cp', '1').replace('w', '2')}`;
  }

  /** Runs a bash script as root and returns its standard output. Rejects if any command in it fails. */
  async sh(script: string, input?: string): Promise<string> {
    const words = ['exec', this.name, 'bash', '-euo', 'pipefail', '-c', script];
    return (await this.#hosts.control(words, input)).trim();
  }

  /** Runs a bash script whose failure is a result. */
  async trySh(script: string): Promise<ShellResult> {
    try {
      return { code: 0, ...(await this.#hosts.run(['exec', this.name, 'bash', '-c', script])) };
    } catch (error) {
      if (!(error instanceof CommandFailedError) || error.exitCode === null) throw error;
      return { code: error.exitCode, stdout: error.stdout, stderr: error.stderr };
    }
  }

  /** Runs a TypeScript program of the repository in this host's network, with the files of this machine. @returns its output */
  async runInNetwork(program: string, words: readonly string[], env: NodeJS.ProcessEnv): Promise<string> {
    const [pid] = readFileSync(path.join(this.#hosts.folder, 'hosts', this.name, 'pid'), 'utf8').split(' ');
    const command = ['--target', pid!, '--net', process.execPath, program, ...words];
    return (await run('nsenter', command, { env: { PATH: process.env['PATH'], ...env } })).stdout;
  }

  /** A relative path starts in the home folder of the host's root user. */
  async writeFile(file: string, text: string): Promise<void> {
    await this.sh(`mkdir -p "$(dirname '${file}')"; cat > '${file}'`, text);
  }

  /** Imports an OCI archive into containerd. `hosts/layers.sh image` makes one; put it below {@link Hosts.share}. */
  async importImage(archiveOnHost: string): Promise<void> {
    await this.sh(`ctr -n k8s.io images import '${archiveOnHost}'`);
  }

  async powerOff(): Promise<void> {
    await this.#hosts.control(['off', this.name]);
  }

  async powerOn(): Promise<void> {
    await this.#hosts.control(['on', this.name]);
  }

  /** Boots from a new disk that has kubeadm, the kubelet and the images, but no cluster. */
  async bootBlank(): Promise<void> {
    await this.#hosts.control(['blank', this.name]);
  }

  /** Like {@link bootBlank}, but the host must pull its images: see `startRegistry`. */
  async bootWithoutImages(): Promise<void> {
    await this.#hosts.control(['bare', this.name]);
  }
}

/** An isolated network of hosts. It is removed when this process ends, even if the process is killed. */
export class Hosts {
  readonly folder: string;
  /** The layers that the hosts boot from. */
  readonly layers: string;
  /** The operator's workstation and the load balancer of the API servers. */
  readonly desk = new Host(this, 'desk');

  private constructor(folder: string, layers: string) {
    this.folder = folder;
    this.layers = layers;
  }

  /** Builds the layers if they are not cached. No host runs yet. */
  static async create(etcd: EtcdVersion, kubernetes?: string): Promise<Hosts> {
    const layers = await buildLayers(etcd, kubernetes);
    // Disks must be on the file system of the cache to share its hard links.
    const hosts = new Hosts(mkdtempSync(path.join(CLUSTER_CACHE, 'running-')), layers);
    await hosts.control(['create', hosts.layers]);
    if (KEEPS_HOSTS) console.error(`HOSTS_DIR=${hosts.folder} ${SCRIPTS}/hosts.sh down`);
    else hosts.#startGuard();
    return hosts;
  }

  /** A folder of this machine that every host sees as /share. */
  get share(): string {
    return path.join(this.folder, 'share');
  }

  /** @param name `cp1` to `cp9`, or `w1` to `w9` */
  host(name: string): Host {
    return new Host(this, name);
  }

  run(words: readonly string[], input?: string): Promise<{ stdout: string; stderr: string }> {
    return run(path.join(SCRIPTS, 'hosts.sh'), words, { env: this.#environment, input });
  }

  async control(words: readonly string[], input?: string): Promise<string> {
    return (await this.run(words, input)).stdout;
  }

  async remove(): Promise<void> {
    if (!KEEPS_HOSTS) await this.control(['down']);
  }

  get #environment(): NodeJS.ProcessEnv {
    return { ...process.env, HOSTS_DIR: this.folder };
  }

  #startGuard(): void {
    const guard = spawn(path.join(SCRIPTS, 'hosts.sh'), ['guard'], {
      env: this.#environment,
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    });
    guard.unref();
    (guard.stdin as unknown as { unref(): void }).unref();
  }
}

/** This version is built with Go. The others come from conda-forge. */
export const NEWEST_KUBERNETES = '1.37';

/**
 * @param kubernetes a minor version. Default: that of `hosts/layers.sh`.
 * @returns the folders of the layers, separated by colons: etcd's image, Kubernetes, containerd and Debian
 */
export async function buildLayers(etcd: EtcdVersion, kubernetes = ''): Promise<string> {
  await requireMachineSupport();
  const programs = path.dirname((await requireEtcd(etcd)).etcd);
  const { stdout } = await run(path.join(SCRIPTS, 'layers.sh'), [
    'build',
    CLUSTER_CACHE,
    programs,
    path.dirname((await provideTool('containerd')).programs['containerd']!),
    kubernetes,
    kubernetes === NEWEST_KUBERNETES
      ? path.dirname((await provideTool(`kubernetes-${NEWEST_KUBERNETES}`)).programs['kubeadm']!)
      : '',
  ]);
  return stdout.trim();
}

async function requireMachineSupport(): Promise<void> {
  const missing = [
    ...(process.getuid?.() === 0 ? [] : ['root']),
    ...(existsSync('/sys/fs/cgroup/memory') ? [] : ['Linux with cgroup v1']),
  ];
  for (const program of ['micromamba', 'apt-get', 'unshare', 'nsenter', 'setpriv', 'ip']) {
    await run('sh', ['-c', `command -v ${program}`]).catch(() => missing.push(`${program} on PATH`));
  }
  if (missing.length > 0)
    throw new Error(`The test hosts need ${missing.join(', ')}. See test/cluster/README.md.`);
}
