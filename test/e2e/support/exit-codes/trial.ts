import {
  copyFileSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { clusterByName, openCredentialFile, openStore, writeClusterDefinition } from '@etcd-kloset/kloset';
import { buildSignedEnvelope } from '@etcd-kloset/platform/definitions';
import { type Storage } from '@etcd-kloset/storage';
import { type EtcdCluster } from '@etcd-kloset/testing';
import { mapConcurrently, pollUntil } from '@etcd-kloset/timing';
import { type CommandResult, runCommand, runJson, startCommand } from '../command.ts';

/** A store in a folder, which each trial copies, and what commands need beside it. */
export interface Template {
  readonly folder: string;
  readonly etcd: EtcdCluster;
  readonly redisUrl: string;
  readonly ids: Readonly<Record<'forgotten' | 'pinned' | 'older' | 'newest', string>>;
}

export async function makeTemplate(folder: string, etcd: EtcdCluster, redisUrl: string): Promise<Template> {
  const file = (name: string): string => path.join(folder, name);
  const env = {
    XDG_CACHE_HOME: folder,
    ETCD_KLOSET_STORE: file('store'),
    ETCD_KLOSET_KEY_FILE: file('owner.key'),
  };
  const client = await etcd.createClient();
  const backUp = async (value: string, ...words: string[]): Promise<string> => {
    await client.put('app/key', `value ${value}`);
    const args = ['backup', '--cluster', 'prod', '--endpoints', etcd.endpoints.join(), ...words];
    return (await runJson<{ snapshot: string }>(args, env)).snapshot;
  };
  await runJson(['init', '--generate-identity', file('owner.key')], env);
  const { recipient } = await runJson<{ recipient: string }>(
    ['keys', 'generate', '--output', file('carol.key')],
    env,
  );
  await runJson(['keys', 'add', '--recipient', `carol=${recipient}`], env);
  await runJson(['keys', 'writer', '--output', file('writer.key')], env);
  const ids = {
    forgotten: await backUp('forgotten'),
    pinned: await backUp('pinned'),
    older: await backUp('older'),
    newest: await backUp('newest'),
  };
  await runJson(['restore', 'latest', '--output', file('snapshot.db')], env);
  await runJson(['forget', ids.forgotten], env);
  await runJson(['pin', ids.pinned], env);
  cpSync(file('store'), file('newer'), { recursive: true });
  await backUp('newer', '--store', file('newer'));
  return { folder, etcd, redisUrl, ids };
}

/** What a command changed: the number of files that it added to or removed from each folder. */
type Changes = Readonly<Record<string, number>>;

/** A command that has run, and what it changed. */
export interface Outcome extends CommandResult {
  readonly changes: Changes;
  /** The answer of the usage's `isDone` after a success. */
  readonly isDone?: boolean | undefined;
}

/** The folders whose contents depend on chance, or on which objects a fault has left reusable. */
const INCIDENTAL = /^(chunks|tables|doomed|roots|notes|monitoring|clusters)$/;

/** One run of one command on a fresh copy of the template's store. */
export class Trial {
  readonly url: string;
  /** The store with all permissions. */
  readonly storage: Storage;
  /** The environment with all permissions. */
  readonly env: NodeJS.ProcessEnv;
  readonly ids: Template['ids'];
  readonly endpoint: string;
  /** The options that name etcd and etcdutl. */
  readonly programOptions: readonly string[];
  readonly snapshotFile: string;
  /** A store with the same keys and snapshots, and one more. */
  readonly newerStore: string;
  readonly #template: Template;
  readonly #folder: string;

  private constructor(template: Template, url: string, storage: Storage, credentials: NodeJS.ProcessEnv) {
    const { folder, etcd } = template;
    this.#template = template;
    this.#folder = mkdtempSync(path.join(folder, 'trial-'));
    mkdirSync(this.file(''));
    this.url = url;
    this.storage = storage;
    this.ids = template.ids;
    this.endpoint = etcd.endpoints[0]!;
    this.programOptions = ['--etcd', etcd.tools.etcd, '--etcdutl', etcd.tools.etcdutl!];
    this.snapshotFile = path.join(folder, 'snapshot.db');
    this.newerStore = path.join(folder, 'newer');
    this.env = {
      ...credentials,
      XDG_CACHE_HOME: this.#folder,
      XDG_STATE_HOME: this.#folder,
      ETCD_KLOSET_STORE: url,
      ETCD_KLOSET_KEY_FILE: path.join(folder, 'owner.key'),
      ETCD_KLOSET_CACHE: 'false',
      ETCD_KLOSET_RETRY_TIMEOUT: '1ms',
    };
  }

  /** Fills an empty storage with the template's objects, in the order in which they were written. */
  static async start(
    template: Template,
    url: string,
    storage: Storage,
    credentials: NodeJS.ProcessEnv = {},
  ): Promise<Trial> {
    const source = path.join(template.folder, 'store');
    const names = listFiles(source);
    const isLate = (name: string): boolean => /\/(snapshots|forgotten|pinned)\/|-0{8}$/.test(name);
    const put = (name: string): Promise<unknown> => storage.put(name, readFileSync(path.join(source, name)));
    await mapConcurrently(
      names.filter((name) => !isLate(name)),
      8,
      put,
    );
    for (const name of names.filter(isLate)) await put(name);
    return new Trial(template, url, storage, credentials);
  }

  /** Returns the path of a file that a command may write. */
  file(name: string): string {
    return path.join(this.#folder, 'output', name);
  }

  /** Writes a configuration of the services for this store, and returns its path. */
  writeConfiguration(): string {
    const file = path.join(this.#folder, 'etcd-kloset.yaml');
    const writerKeyFile = path.join(this.#template.folder, 'writer.key');
    const redis = { url: this.#template.redisUrl, allowNoPersistence: true };
    writeFileSync(file, JSON.stringify({ redis, stores: { main: { url: this.url, writerKeyFile } } }));
    return file;
  }

  /** Writes the files of a kubeadm host whose etcd is the template's, and returns the host's root. */
  writeHost(): string {
    const { etcd } = this.#template;
    const root = path.join(this.#folder, 'host');
    if (existsSync(root)) return root;
    for (const folder of ['etc/kubernetes/manifests', 'var/lib/etcd', 'usr/local/bin'])
      mkdirSync(path.join(root, folder), { recursive: true });
    copyFileSync(etcd.tools.etcdutl!, path.join(root, 'usr/local/bin/etcdutl'));
    const { name, peerUrl } = etcd.members[0]!;
    const command = [
      'etcd',
      `--name=${name}`,
      '--data-dir=/var/lib/etcd',
      `--listen-client-urls=${this.endpoint}`,
      `--advertise-client-urls=${this.endpoint}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=${name}=${peerUrl}`,
    ];
    const volumeMounts = [{ name: 'data', mountPath: '/var/lib/etcd' }];
    const volumes = [{ name: 'data', hostPath: { path: '/var/lib/etcd' } }];
    const pod = { kind: 'Pod', spec: { containers: [{ name: 'etcd', command, volumeMounts }], volumes } };
    writeFileSync(path.join(root, 'etc/kubernetes/manifests/etcd.yaml'), JSON.stringify(pod));
    return root;
  }

  /** Registers `prod` as an API without a signing key does. */
  async writeUnsignedDefinition(): Promise<void> {
    const store = await openStore(this.storage);
    const keyFile = path.join(this.#template.folder, 'writer.key');
    const ring = await openCredentialFile(store, keyFile, 'writer', () => undefined);
    const auth = { user: 'root', passwordFile: 'prod/password' };
    const definition = buildSignedEnvelope(ring, 'prod', {
      name: 'prod',
      store: 'main',
      endpoints: [this.endpoint],
      auth,
    });
    await writeClusterDefinition(clusterByName(store, ring, 'prod'), 'prod', { definition }, new Date());
  }

  /** Gives `app/key` a value that no snapshot has. */
  async changeLiveKey(): Promise<void> {
    await (await this.#template.etcd.createClient()).put('app/key', this.#folder);
  }

  async listObjects(): Promise<string[]> {
    const names: string[] = [];
    for await (const { name } of this.storage.list('')) names.push(name);
    return names;
  }

  async deleteObjects(pattern: RegExp): Promise<void> {
    const names = (await this.listObjects()).filter((name) => pattern.test(name));
    await mapConcurrently(names, 8, (name) => this.storage.delete(name));
  }

  async corruptObjects(pattern: RegExp): Promise<void> {
    for (const name of (await this.listObjects()).filter((each) => pattern.test(each))) {
      await this.storage.delete(name);
      await this.storage.put(name, Buffer.from('not an object'));
    }
  }

  /** @param credentials replace those with all permissions */
  async run(words: readonly string[], credentials: NodeJS.ProcessEnv = {}): Promise<Outcome> {
    const before = await this.#listState();
    const env = { ...this.env, ...credentials };
    const result = await (words[0] === 'follow' ? this.#follow(words, env) : runCommand(words, env));
    const after = await this.#listState();
    const changes: Record<string, number> = {};
    for (const [sign, names] of [
      ['+', [...after].filter((name) => !before.has(name))],
      ['-', [...before].filter((name) => !after.has(name))],
    ] as const) {
      for (const name of names) {
        const folder =
          name
            .split('/')
            .findLast((part, index, parts) => index < parts.length - 1 && !/^[0-9a-f]{32}$/.test(part)) ?? '';
        if (!INCIDENTAL.test(folder)) changes[`${sign}${folder}`] = (changes[`${sign}${folder}`] ?? 0) + 1;
      }
    }
    return { ...result, changes };
  }

  /** Lists the store's objects, the output files, and whether the newest record is locked. */
  async #listState(): Promise<Set<string>> {
    const objects = await this.listObjects();
    const record = objects.find((name) => name.endsWith(`/snapshots/${this.ids.newest}`));
    const lock = record === undefined ? undefined : await this.storage.lock?.getLock(record);
    const files = listFiles(this.file('')).map((name) => `output/${name}`);
    return new Set([...objects, ...files, ...(lock === undefined ? [] : ['locks/newest'])]);
  }

  /** Stops `follow` when it has stored a segment, or has warned that it cannot. */
  async #follow(words: readonly string[], env: NodeJS.ProcessEnv): Promise<CommandResult> {
    const { process: child, result } = startCommand(words, env);
    let messages = '';
    child.stderr!.on('data', (text: Buffer) => (messages += String(text)));
    const hasSegment = async (): Promise<boolean> =>
      (await this.listObjects()).some((name) => name.startsWith('followed/'));
    await pollUntil(
      async () => child.exitCode !== null || /warning: .*buffered/.test(messages) || (await hasSegment()),
      { intervalMs: 250 },
    );
    child.kill('SIGTERM');
    return result;
  }
}

function listFiles(folder: string): string[] {
  return globSync('**', { cwd: folder })
    .filter((name) => statSync(path.join(folder, name)).isFile())
    .sort();
}
