/* Runs the join job's container as a kubelet and a runtime would: its script, its variables, and real read-only mounts. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type KubeApiserver, startReaper } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { PROGRAM } from '../command.ts';

interface Container {
  readonly args: readonly [string];
  readonly env: readonly { readonly name: string; readonly value: string }[];
  readonly volumeMounts: readonly { name: string; mountPath: string; readOnly?: boolean }[];
  readonly readinessProbe: { readonly exec: { readonly command: readonly string[] } };
}

interface Volume {
  readonly name: string;
  readonly hostPath?: { readonly path: string; readonly type: string };
}

export interface PodTemplate {
  readonly metadata: object;
  readonly spec: {
    readonly initContainers: readonly Container[];
    readonly containers: readonly [Container];
    readonly volumes: readonly Volume[];
  };
}

type KubeClient = KubeApiserver['client'];

export async function readPodTemplate(client: KubeClient): Promise<PodTemplate> {
  const { spec } = await client.get<{ spec: { template: PodTemplate } }>(
    '/apis/apps/v1/namespaces/kube-system/daemonsets/etcd-kloset-join',
  );
  return spec.template;
}

export class JoinPod {
  readonly #folder: string;
  readonly #client: KubeClient;
  #container!: Container;
  #process!: ChildProcess;
  #log = '';
  #readLength = 0;

  private constructor(folder: string, client: KubeClient) {
    this.#folder = folder;
    this.#client = client;
  }

  /** Starts the pod of the DaemonSet that the API server has. Its root is a new folder in `parent`, and its pauses are shorter. */
  static async start(client: KubeClient, hostRoot: string, parent: string): Promise<JoinPod> {
    const pod = new JoinPod(mkdtempSync(path.join(parent, 'pod-')), client);
    const { spec } = await readPodTemplate(client);
    const sources = new Map<string, string>();
    for (const { name } of [...spec.initContainers, ...spec.containers].flatMap((each) => each.volumeMounts))
      sources.set(
        name,
        pod.#prepareVolume(
          spec.volumes.find((volume) => volume.name === name)!,
          hostRoot,
        ),
      );
    await pod.updateVolumes();
    pod.#run(spec.containers[0], sources);
    return pod;
  }

  get log(): string {
    return this.#log;
  }

  /** Returns the path at which this process finds a file of the container. */
  resolve(file: string): string {
    return `/proc/${this.#process.pid!}/root${this.#folder}${file}`;
  }

  async isReady(): Promise<boolean> {
    const [program, ...args] = this.#container.readinessProbe.exec.command.map((word) =>
      this.#relocate(word),
    );
    const [code] = (await once(spawn(program!, args), 'exit')) as [number];
    return code === 0;
  }

  /** Waits for a text after the one that the last call has found. */
  async waitForLog(text: string): Promise<void> {
    const fail = (): never => {
      throw new Error(`The pod did not log "${text}". Its log:\n${this.#log}`);
    };
    await pollUntil(
      () => this.#log.includes(text, this.#readLength) || (this.#process.exitCode !== null && fail()),
      { timeoutMs: 100_000, onTimeout: fail },
    );
    this.#readLength = this.#log.indexOf(text, this.#readLength) + text.length;
  }

  /** Writes the Secret and the ConfigMap into their volumes. */
  async updateVolumes(): Promise<void> {
    for (const [volume, object, encoding] of [
      ['join', 'secrets/etcd-kloset-join', 'base64'],
      ['cluster', 'configmaps/etcd-kloset-cluster', 'utf8'],
    ] as const) {
      const folder = path.join(this.#folder, 'volumes', volume);
      const { data } = await this.#client
        .get<{ data: Record<string, string> }>(`/api/v1/namespaces/kube-system/${object}`)
        .catch(() => ({ data: undefined }));
      if (data === undefined) rmSync(path.join(folder, 'name'), { force: true });
      for (const [name, value] of Object.entries(data ?? {})) {
        writeFileSync(`${folder}.new`, Buffer.from(value, encoding), { mode: 0o400 });
        renameSync(`${folder}.new`, path.join(folder, name));
      }
    }
  }

  /** @returns the exit code */
  async stop(): Promise<number | null> {
    if (this.#process.exitCode === null && this.#process.kill('SIGTERM')) await once(this.#process, 'exit');
    return this.#process.exitCode;
  }

  #prepareVolume({ name, hostPath }: Volume, hostRoot: string): string {
    const source =
      hostPath === undefined
        ? path.join(this.#folder, ...(name === 'tmp' ? [] : ['volumes']), name)
        : path.join(hostRoot, hostPath.path);
    const type = hostPath?.type ?? 'DirectoryOrCreate';
    const exists = statSync(source, { throwIfNoEntry: false }) !== undefined;
    if (!exists && ['', 'DirectoryOrCreate'].includes(type)) mkdirSync(source, { recursive: true });
    if (type !== '' && statSync(source).isFile() !== (type === 'File'))
      throw new Error(`${source} does not have the type ${type}.`);
    return source;
  }

  #run(container: Container, sources: ReadonlyMap<string, string>): void {
    const folder = this.#folder;
    const mountCommands = container.volumeMounts
      .toSorted((a, b) => a.mountPath.length - b.mountPath.length)
      .flatMap(({ name, mountPath, readOnly }) => {
        const [source, target] = [sources.get(name)!, folder + mountPath];
        return [
          statSync(source).isFile()
            ? `mkdir -p '${path.dirname(target)}'; touch '${target}'`
            : `mkdir -p '${target}'`,
          `mount --bind -o ${readOnly === true ? 'ro' : 'rw'} '${source}' '${target}'`,
        ];
      });
    mkdirSync(path.join(folder, 'bin'));
    const program = `#!/bin/sh\nexec '${process.execPath}' '${PROGRAM}' "$@"\n`;
    writeFileSync(path.join(folder, 'bin/etcd-kloset'), program, { mode: 0o755 });
    // The pause after an exit is longer than any test, so only a new name starts the job again.
    const script = this.#relocate(container.args[0])
      .replace('sleep 5', 'sleep 0.2')
      .replace('pauses=12', 'pauses=9999');
    const variables = container.env.map(
      ({ name, value }) => [name, this.#relocate(value).replaceAll('$$', '$')] as const,
    );
    this.#container = container;
    this.#process = spawn(
      'unshare',
      ['--mount', 'sh', '-ec', `${mountCommands.join('\n')}\nexec sh -c "$0"`, script],
      {
        env: {
          PATH: `${folder}/bin:${process.env['PATH']!}`,
          HOME: folder,
          ...Object.fromEntries(variables),
        },
      },
    );
    const reaper = startReaper('');
    reaper.killOnExit(this.#process.pid!);
    this.#process.once('exit', () => reaper.cancelCleanup());
    for (const stream of [this.#process.stdout!, this.#process.stderr!])
      stream.on('data', (data: Buffer) => (this.#log += data.toString()));
  }

  #relocate(text: string): string {
    return text.replaceAll(/(?<=^| )\/(tmp|cluster|host|join)(?=[/ ]|$)/g, `${this.#folder}/$1`);
  }
}
