import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type CommandResult } from '../command.ts';
import { WebhookReceiver } from '../services/webhook-receiver.ts';
import { type Installation } from './installation.ts';

/** Runs the units of `setup` for each etcd member of an installation, and receives their notifications. */
export class HostUnits {
  /** The hosts that have an installation. */
  readonly names: string[];
  /** Further variables of each host, by its name. */
  variables: Record<string, NodeJS.ProcessEnv> = {};
  readonly #site: Installation;
  readonly #slack: WebhookReceiver;
  readonly #heartbeat: WebhookReceiver;
  #seenMessages = 0;

  static async start(site: Installation): Promise<HostUnits> {
    const startReceiver = async () => site.own(await WebhookReceiver.start(() => ({ status: 200 })));
    return new HostUnits(site, await startReceiver(), await startReceiver());
  }

  private constructor(site: Installation, slack: WebhookReceiver, heartbeat: WebhookReceiver) {
    this.names = site.etcd.members.map(({ name }) => name).sort();
    this.#site = site;
    this.#slack = slack;
    this.#heartbeat = heartbeat;
  }

  get lastPing(): 'success' | 'fail' {
    return this.#heartbeat.received.at(-1)!.path.endsWith('/fail') ? 'fail' : 'success';
  }

  setOnAll(variables: NodeJS.ProcessEnv): void {
    this.variables = Object.fromEntries(this.names.map((name) => [name, variables]));
  }

  /** Runs the backup unit with control-plane files that no snapshot has, so that a backup is due. */
  runDueBackup(host: string, variables: NodeJS.ProcessEnv = {}): Promise<CommandResult> {
    const root = path.join(this.#site.folder, host, 'root');
    mkdirSync(`${root}/etc/kubernetes/pki`, { recursive: true });
    for (const name of ['ca.crt', 'ca.key', 'sa.key'])
      writeFileSync(`${root}/etc/kubernetes/pki/${name}`, name);
    return this.run(host, ['run-unit', 'backup'], {
      ETCD_KLOSET_ATTACH_PRESET: 'kubeadm',
      ETCD_KLOSET_ATTACH_ROOT: root,
      ...variables,
    });
  }

  /** Removes a host's member from etcd, and leaves its installation. */
  async removeMember(host: string): Promise<void> {
    const { etcd } = this.#site;
    await etcd.members.find(({ name }) => name === host)!.stop();
    const { stdout } = await etcd.etcdctl(['member', 'list']);
    const id = stdout
      .split('\n')
      .find((line) => line.includes(` ${host},`))!
      .split(',')[0]!;
    await this.#site.until(`etcd removes ${host}`, () =>
      etcd.etcdctl(['member', 'remove', id]).then(
        () => true,
        () => false,
      ),
    );
  }

  /** Runs a command with a host's configuration. As under systemd, each unit has its own state and cache. */
  run(host: string, words: readonly string[], variables: NodeJS.ProcessEnv = {}): Promise<CommandResult> {
    const { store, etcd, env, clock } = this.#site;
    const folder = path.join(this.#site.folder, host, words.join('-'));
    mkdirSync(folder, { recursive: true });
    const channels = Object.entries({ slack: this.#slack, heartbeat: this.#heartbeat }).map(
      ([format, { port }]) => {
        const secrets = { url: `http://127.0.0.1:${port}/ping`, signingSecrets: [], headers: {} };
        return { name: format, format, allowPrivate: true, timeout: 60_000, source: 'test', secrets };
      },
    );
    writeFileSync(
      path.join(folder, 'setup.json'),
      JSON.stringify({ role: 'member', name: host, retention: [], channels }),
    );
    writeFileSync(path.join(folder, 'backup.env'), `ETCD_KLOSET_STORE=${store.folder}\n`);
    return clock.runCommand(words, {
      ...env,
      ETCD_KLOSET_HOST_CONFIG: folder,
      STATE_DIRECTORY: folder,
      ETCD_KLOSET_CACHE_DIR: path.join(folder, 'cache'),
      ETCD_KLOSET_CLUSTER: 'prod',
      ETCD_KLOSET_WRITER_KEY_FILE: store.writerKeyFile,
      ETCD_KLOSET_ENDPOINTS: etcd.endpoints[etcd.members.findIndex(({ name }) => name === host)],
      ...this.variables[host],
      ...variables,
    });
  }

  /** Runs a monitoring round on each host. @returns the titles of the new messages */
  async monitor(names = this.names): Promise<string[]> {
    for (const host of names) await this.run(host, ['run-unit', 'status']);
    const messages = this.#slack.received.slice(this.#seenMessages);
    this.#seenMessages += messages.length;
    return messages.map(({ body }) => /\[[A-Z]+\] [^(".]*[^(". ]/.exec(body.toString())![0]);
  }
}
