/* The hosts of recovery-sheet.compat-spec.ts. Each can be lost, and replaced by one that has nothing of it. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import {
  type Certificates,
  type CertificateFiles,
  type EtcdTools,
  type Reaper,
  reserveFreePorts,
  run,
  withoutEtcdVariables,
} from '@etcd-kloset/testing';
import { eventually } from '../../e2e/support/eventually.ts';
import { installFakeSystemd } from '../../e2e/support/hosts/fake-systemd.ts';
import { SimulatedHost } from '../../e2e/support/hosts/simulated-host.ts';

export interface SheetHost {
  /** The options with which `setup` finds etcd. */
  readonly setupWords: readonly string[];
  readonly etcdctl: (...words: string[]) => Promise<string>;
  /** Deletes the host with all its files, and provides a new one without etcd's data. */
  readonly replace: () => Promise<void>;
  /** Does what the sheet tells the operator to do with a restored data directory. */
  readonly startOn?: (dataDir: string) => Promise<void>;
  readonly stop: () => Promise<void>;
}

interface HostOptions {
  readonly root: string;
  readonly tools: EtcdTools;
  readonly reaper: Reaper;
}

async function stopFollower(root: string): Promise<void> {
  await run(path.join(root, 'bin/systemctl'), ['stop', 'etcd-follow.service']);
}

function waitForEtcd(etcdctl: SheetHost['etcdctl']): Promise<void> {
  return eventually('etcd', 60_000, () => etcdctl('endpoint', 'health').then(() => undefined, String));
}

/** A kubeadm host. Its replacement has been provisioned in the same way, so its etcd starts empty. */
export async function startKubeadmHost({ root, tools, reaper }: HostOptions): Promise<SheetHost> {
  const [clientPort, peerPort] = (await reserveFreePorts(2)) as [number, number];
  const etcdctl = async (...words: string[]): Promise<string> =>
    (await run(tools.etcdctl, ['--endpoints', `127.0.0.1:${clientPort}`, ...words])).stdout;
  let host: SimulatedHost;
  const provision = (): Promise<void> => {
    const peers = `cp1=http://127.0.0.1:${peerPort}`;
    host = new SimulatedHost('kubeadm', root, { name: 'cp1', clientPort, peerPort }, peers, {
      tools,
      reaper,
    });
    installFakeSystemd(root);
    return waitForEtcd(etcdctl);
  };
  const stop = async (): Promise<void> => {
    await stopFollower(root);
    await host.remove();
    rmSync(root, { recursive: true });
  };
  await provision();
  return { setupWords: [], etcdctl, stop, replace: () => stop().then(provision) };
}

/**
 * An etcd that no file of its host describes, as in a container. It advertises a client URL that the host cannot reach.
 *
 * @param tls the certificates, which the operator's own provisioning puts on each host
 */
export async function startEndpointHost(
  { root, tools, reaper }: HostOptions,
  tls?: Pick<Certificates, 'ca' | 'server'> & { readonly client: CertificateFiles },
): Promise<SheetHost> {
  const [clientPort, peerPort, closedPort] = (await reserveFreePorts(3)) as [number, number, number];
  const origin = `${tls === undefined ? 'http' : 'https'}://127.0.0.1`;
  const peerUrl = `http://127.0.0.1:${peerPort}`;
  const dataDir = path.join(root, 'volume');
  const setupWords = [
    ...['--endpoints', `${origin}:${clientPort}`],
    ...(tls === undefined ? [] : ['--cacert', tls.ca, '--cert', tls.client.cert, '--key', tls.client.key]),
  ];
  const etcdctl = async (...words: string[]): Promise<string> =>
    (await run(tools.etcdctl, [...setupWords, ...words])).stdout;
  let etcd: ChildProcess | undefined;
  const start = (): Promise<void> => {
    const flags = [
      ...['--name=milvus', `--data-dir=${dataDir}`, '--unsafe-no-fsync'],
      ...[`--listen-client-urls=${origin}:${clientPort}`, `--advertise-client-urls=${origin}:${closedPort}`],
      ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
      `--initial-cluster=milvus=${peerUrl}`,
      ...(tls === undefined
        ? []
        : [`--trusted-ca-file=${tls.ca}`, `--cert-file=${tls.server.cert}`, `--key-file=${tls.server.key}`]),
    ];
    etcd = spawn(tools.etcd, flags, { env: withoutEtcdVariables(process.env), stdio: 'ignore' });
    reaper.killOnExit(etcd.pid!);
    return waitForEtcd(etcdctl);
  };
  const provision = (): void => {
    for (const name of ['bin', 'usr/local/bin', 'etc/systemd/system'])
      mkdirSync(path.join(root, name), { recursive: true });
    installFakeSystemd(root);
    // The inspection reads a host's files below its root, but the simulated units do not.
    if (tls !== undefined)
      cpSync(path.dirname(tls.ca), path.join(root, path.dirname(tls.ca)), { recursive: true });
  };
  const stop = async (): Promise<void> => {
    await stopFollower(root);
    if (etcd?.kill('SIGKILL') === true) {
      await once(etcd, 'exit');
      reaper.unregisterProcess(etcd.pid!);
    }
    rmSync(root, { recursive: true });
  };
  provision();
  await start();
  return {
    setupWords,
    etcdctl,
    stop,
    replace: () => stop().then(provision),
    startOn(restoredDataDir) {
      renameSync(restoredDataDir, dataDir);
      return start();
    },
  };
}
