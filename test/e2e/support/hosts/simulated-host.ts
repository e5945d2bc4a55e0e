import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import {
  closeSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  EtcdClient,
  isEtcdUnavailable,
  type EtcdClientOptions,
  type EtcdTools,
  type Reaper,
  withoutEtcdVariables,
} from '@etcd-kloset/testing';
import { parse } from 'yaml';

/** How long requests are retried while a member starts or elects a leader. */
const RETRY_TIMEOUT_MS = 60_000;

/** The file that exists while the host's etcd should run. */
const WANTED = { kubeadm: 'etc/kubernetes/manifests/etcd.yaml', systemd: 'run/etcd.active' } as const;

export interface SimulatedMember {
  readonly name: string;
  readonly clientPort: number;
  readonly peerPort: number;
}

/**
 * A simulated control-plane host: a folder with the host's files, and a real etcd process that is started and
 * stopped from those files, as the kubelet or systemd would do.
 */
export class SimulatedHost {
  readonly root: string;
  readonly member: SimulatedMember;
  readonly kind: 'kubeadm' | 'systemd';
  readonly #tools: EtcdTools;
  readonly #reaper: Reaper;
  readonly #moreFlags: readonly string[];
  readonly #looking: NodeJS.Timeout;
  #etcd: ChildProcess | undefined;
  #etcdExit: Promise<void> | undefined;
  #isOff = false;
  /** How often the API server was started. */
  apiServerStarts = 0;
  #hasApiServer = false;

  constructor(
    kind: SimulatedHost['kind'],
    root: string,
    member: SimulatedMember,
    /** Undefined for a blank host. */
    initialCluster: string | undefined,
    {
      tools,
      reaper,
      flags = [],
    }: { readonly tools: EtcdTools; readonly reaper: Reaper; readonly flags?: readonly string[] },
  ) {
    this.kind = kind;
    this.root = root;
    this.member = member;
    this.#tools = tools;
    this.#reaper = reaper;
    this.#moreFlags = flags;
    const isSetUp = initialCluster !== undefined;
    for (const folder of [
      ...(isSetUp
        ? ['etc/kubernetes/manifests', 'etc/kubernetes/pki', 'etc/systemd/system', 'var/lib/etcd']
        : []),
      ...['run', 'bin', 'usr/local/bin'],
    ]) {
      mkdirSync(path.join(root, folder), { recursive: true });
    }
    for (const program of [tools.etcd, tools.etcdutl!]) {
      copyFileSync(program, path.join(root, 'usr/local/bin', path.basename(program)));
    }
    if (isSetUp && kind === 'kubeadm') this.#writeManifests(initialCluster);
    if (isSetUp && kind === 'systemd') this.#writeUnit(initialCluster);
    this.#looking = setInterval(() => this.#reconcileEtcd(), 50);
  }

  /** The member's client URL. */
  get endpoint(): string {
    return `http://127.0.0.1:${this.member.clientPort}`;
  }

  /**
   * Runs `work` with a new client, and retries while etcd is unavailable. @param user needed if
   * authentication is enabled
   */
  async withClient<T>(
    work: (client: EtcdClient) => Promise<T>,
    user?: EtcdClientOptions['user'],
  ): Promise<T> {
    for (const until = Date.now() + RETRY_TIMEOUT_MS; ;) {
      const client = new EtcdClient(`127.0.0.1:${this.member.clientPort}`, { user });
      try {
        return await work(client);
      } catch (error) {
        if (!isEtcdUnavailable(error) || Date.now() > until) throw error;
        await sleep(100);
      } finally {
        client.close();
      }
    }
  }

  /** Returns the current value of a key, or the empty string if it does not exist. */
  async get(key: string, user?: EtcdClientOptions['user']): Promise<string> {
    const { kvs } = await this.withClient((client) => client.range(key), user);
    return kvs[0]?.value.toString() ?? '';
  }

  /** @returns the revision */
  put(key: string, value: string, user?: EtcdClientOptions['user']): Promise<bigint> {
    return this.withClient((client) => client.put(key, value), user);
  }

  get isRunning(): boolean {
    return this.#etcd !== undefined;
  }

  /** The environment in which the CLI runs on this host. */
  get environment(): Record<string, string> {
    return {
      PATH: `${path.join(this.root, 'bin')}:/usr/bin:/bin`,
      NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] ?? '',
    };
  }

  log(): string {
    return readFileSync(this.#logFile, 'utf8');
  }

  /** Simulates a power cut: etcd is killed, and nothing starts until `switchOn`. */
  async switchOff(): Promise<void> {
    this.#isOff = true;
    await this.#end('SIGKILL');
  }

  /** Simulates a boot. systemd starts the unit unless one of its conditions fails. */
  switchOn(): void {
    if (this.kind === 'systemd')
      execFileSync(this.#hostPath('bin/systemctl'), ['start', '--no-block', 'etcd.service']);
    this.#isOff = false;
  }

  async stopUnit(): Promise<void> {
    execFileSync(this.#hostPath('bin/systemctl'), ['stop', 'etcd.service']);
    await this.#end('SIGTERM');
  }

  /** Gives the host the unit app.service, which requires etcd. */
  setDependentUnit(state: string, stateAfterStart = 'active'): void {
    writeFileSync(this.#hostPath('run/app.state'), state);
    writeFileSync(this.#hostPath('run/app.state.started'), stateAfterStart);
  }

  get dependentUnitState(): string {
    return readFileSync(this.#hostPath('run/app.state'), 'utf8').trim();
  }

  /** Kills the process that makes the `count`-th call of `systemctl stop` from now on. */
  killAfterStops(count: number): void {
    writeFileSync(this.#hostPath('run/stops-left'), `${count}\n`);
  }

  async remove(): Promise<void> {
    clearInterval(this.#looking);
    await this.switchOff();
  }

  get #logFile(): string {
    return path.join(this.root, 'run/etcd.log');
  }

  /** Starts or stops etcd to match the host's files, as the kubelet and systemd do. */
  #reconcileEtcd(): void {
    const isWanted = !this.#isOff && existsSync(this.#hostPath(WANTED[this.kind]));
    if (!isWanted && this.#etcd !== undefined) void this.#end('SIGTERM');
    if (isWanted && this.#etcd === undefined) this.#start(this.#command());
    const hasApiServer =
      !this.#isOff && existsSync(this.#hostPath('etc/kubernetes/manifests/kube-apiserver.yaml'));
    if (hasApiServer && !this.#hasApiServer) this.apiServerStarts++;
    this.#hasApiServer = hasApiServer;
  }

  /** Reads etcd's current command line from the manifest or the unit. */
  #command(): string[] {
    if (this.kind === 'systemd') {
      const unit = readFileSync(this.#hostPath('etc/systemd/system/etcd.service'), 'utf8');
      return /^ExecStart=(.*)$/m.exec(unit)![1]!.split(' ');
    }
    const pod = parse(readFileSync(this.#hostPath(WANTED.kubeadm), 'utf8')) as {
      spec: { containers: { command: string[] }[] };
    };
    return pod.spec.containers[0]!.command;
  }

  #start([, ...words]: string[]): void {
    // Translates host paths to paths below the simulated root.
    const args = words.map((word) => word.replace('=/var/lib/etcd', `=${this.#hostPath('var/lib/etcd')}`));
    const log = openSync(this.#logFile, 'a');
    const child = spawn(this.#tools.etcd, [...args, '--unsafe-no-fsync'], {
      env: withoutEtcdVariables(process.env),
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    this.#etcd = child;
    this.#reaper.killOnExit(child.pid!);
    this.#etcdExit = new Promise((resolve) =>
      child.once('exit', () => {
        this.#reaper.unregisterProcess(child.pid!);
        this.#etcd = undefined;
        resolve();
      }),
    );
  }

  async #end(signal: NodeJS.Signals): Promise<void> {
    this.#etcd?.kill(signal);
    await this.#etcdExit;
  }

  #hostPath(file: string): string {
    return path.join(this.root, file);
  }

  #flags(initialCluster: string): string[] {
    const { name, peerPort } = this.member;
    const peer = `http://127.0.0.1:${peerPort}`;
    return [
      `--name=${name}`,
      '--data-dir=/var/lib/etcd',
      `--listen-client-urls=${this.endpoint}`,
      `--advertise-client-urls=${this.endpoint}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=${initialCluster}`,
      '--election-timeout=3000',
      ...this.#moreFlags,
    ];
  }

  #writeManifests(initialCluster: string): void {
    for (const name of ['ca.crt', 'ca.key', 'sa.key', 'sa.pub']) {
      writeFileSync(this.#hostPath(`etc/kubernetes/pki/${name}`), `${name} of the cluster\n`, {
        mode: 0o600,
      });
    }
    const pod = (name: string, command: readonly string[]): string =>
      `apiVersion: v1\nkind: Pod\nmetadata:\n  name: ${name}\n  namespace: kube-system\nspec:\n  containers:\n  - name: ${name}\n` +
      `    image: example.net/${name}:3.5.16-0\n    command:\n${command.map((word) => `    - ${word}\n`).join('')}` +
      '    volumeMounts:\n    - mountPath: /var/lib/etcd\n      name: etcd-data\n' +
      '  volumes:\n  - hostPath:\n      path: /var/lib/etcd\n      type: DirectoryOrCreate\n    name: etcd-data\n';
    writeFileSync(
      this.#hostPath('etc/kubernetes/manifests/etcd.yaml'),
      pod('etcd', ['etcd', ...this.#flags(initialCluster)]),
    );
    writeFileSync(
      this.#hostPath('etc/kubernetes/manifests/kube-apiserver.yaml'),
      pod('kube-apiserver', ['kube-apiserver', `--etcd-servers=${this.endpoint}`]),
    );
  }

  #writeUnit(initialCluster: string): void {
    writeFileSync(
      this.#hostPath('etc/systemd/system/etcd.service'),
      `[Unit]\nDescription=etcd\n\n[Service]\nType=notify\nExecStart=/usr/local/bin/etcd ${this.#flags(initialCluster).join(' ')}\n`,
    );
    const active = this.#hostPath('run/etcd.active');
    writeFileSync(active, '');
    const left = this.#hostPath('run/stops-left');
    const app = this.#hostPath('run/app.state');
    const dropIns = this.#hostPath('etc/systemd/system/etcd.service.d');
    writeFileSync(
      this.#hostPath('bin/systemctl'),
      [
        '#!/bin/sh',
        'case "$*" in',
        // Like systemd, the start succeeds without effect if a condition fails.
        `"start --no-block etcd.service") grep -qs '^ConditionPathExists=!/$' '${dropIns}'/*.conf || touch '${active}' ;;`,
        `"stop etcd.service") rm -f '${active}'`,
        `  if test -f '${left}'; then echo $(($(cat '${left}') - 1)) > '${left}'; fi`,
        `  if grep -qsx 0 '${left}'; then rm '${left}'; kill -KILL $PPID; fi ;;`,
        `"show "*" etcd.service") test ! -f '${app}' || echo RequiredBy=app.service ;;`,
        `"show "*" app.service") echo "ActiveState=$(cat '${app}')" ;;`,
        `"stop app.service") echo inactive > '${app}' ;;`,
        `"start --no-block app.service") cp '${app}.started' '${app}' ;;`,
        'daemon-reload) ;;',
        '*) echo "no $*" >&2; exit 1 ;;',
        'esac',
        '',
      ].join('\n'),
      { mode: 0o755 },
    );
  }
}
