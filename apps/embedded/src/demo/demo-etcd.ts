import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { pollUntil } from '@etcd-kloset/timing';
import { EmbeddedError } from '../errors.ts';
import { isPortFree } from '../redis/embedded-redis.ts';
import { terminateWhenThisProcessExits } from '../redis/redis-process.ts';
import { type Change } from './simulated-kubernetes.ts';

/** The ports of one member. */
export interface Ports {
  readonly client: number;
  readonly peer: number;
}

/** An etcd cluster on this machine. Its members exit when this process does. */
export interface DemoEtcd {
  readonly endpoints: readonly string[];
  stop(): Promise<void>;
}

const START_TIMEOUT_MS = 60_000;
const PORT_TIMEOUT_MS = 15_000;
const POLL_MS = 50;
const OPERATIONS_PER_TRANSACTION = 100;

export function listEndpoints(ports: readonly Ports[]): string[] {
  return ports.map(({ client: clientPort }) => `http://127.0.0.1:${clientPort}`);
}

/**
 * Starts a cluster with the `etcd` program on PATH.
 * @throws EmbeddedError `start.no-etcd`
 */
export async function startDemoEtcd(folder: string, ports: readonly Ports[]): Promise<DemoEtcd> {
  await mkdir(folder, { recursive: true, mode: 0o700 });
  for (const { client: clientPort, peer: peerPort } of ports)
    for (const port of [clientPort, peerPort]) await waitForFreePort(port);
  const getMemberName = (index: number): string => `control-plane-${index + 1}`;
  const buildPeerUrl = ({ peer: peerPort }: Ports): string => `http://127.0.0.1:${peerPort}`;
  const initialCluster = ports.map((each, index) => `${getMemberName(index)}=${buildPeerUrl(each)}`).join();
  const endpoints = listEndpoints(ports);
  const memberProcesses = ports.map((each, index) => {
    const logFd = openSync(path.join(folder, `${getMemberName(index)}.log`), 'a', 0o600);
    const child = spawn(
      'etcd',
      [
        ...['--name', getMemberName(index), '--data-dir', path.join(folder, getMemberName(index))],
        ...['--listen-client-urls', endpoints[index]!, '--advertise-client-urls', endpoints[index]!],
        ...['--listen-peer-urls', buildPeerUrl(each), '--initial-advertise-peer-urls', buildPeerUrl(each)],
        ...['--initial-cluster', initialCluster, '--unsafe-no-fsync'],
        // The cluster is mostly idle, so slow heartbeats save CPU time.
        ...['--heartbeat-interval', '500', '--election-timeout', '5000'],
      ],
      { cwd: folder, detached: true, stdio: ['ignore', logFd, logFd] },
    );
    closeSync(logFd);
    const spawnErrorPromise = new Promise<Error>((resolve) => void child.once('error', resolve));
    const cancelKillOnParentExit =
      child.pid === undefined ? undefined : terminateWhenThisProcessExits(child.pid);
    child.once('exit', () => cancelKillOnParentExit?.());
    return { child, failure: spawnErrorPromise };
  });
  const stop = async (): Promise<void> => {
    await Promise.all(
      memberProcesses.map(async ({ child }) => {
        if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
        const exitPromise = once(child, 'exit');
        // SIGKILL loses nothing that was written. On SIGTERM, the members would first transfer the
        // leadership.
        child.kill('SIGKILL');
        await exitPromise;
      }),
    );
  };
  try {
    const deadline = Date.now() + START_TIMEOUT_MS;
    for (const [index, { child, failure: spawnErrorPromise }] of memberProcesses.entries()) {
      const throwStartError = (): never => {
        throw etcdStartError(
          `An etcd member of the demo did not start. See ${folder}/${getMemberName(index)}.log`,
        );
      };
      const hasStarted = async (): Promise<boolean> => {
        if (await isHealthy(endpoints[index]!)) return true;
        if (child.pid === undefined) throw etcdMissingError(await spawnErrorPromise);
        if (child.exitCode !== null || child.signalCode !== null) throwStartError();
        return false;
      };
      await pollUntil(hasStarted, {
        intervalMs: POLL_MS,
        timeoutMs: deadline - Date.now(),
        onTimeout: throwStartError,
      });
    }
  } catch (error) {
    await stop();
    throw error;
  }
  return { endpoints, stop };
}

/**
 * Writes batches of changes in order, and compacts the history from before them, as an API server would.
 *
 * @returns the revision after each batch
 */
export async function writeChangesAndCompact(
  endpoint: string,
  batches: readonly (readonly Change[])[],
): Promise<number[]> {
  // Imported on demand, because it loads slowly and only the demo needs it.
  const { Etcd3 } = (await import('etcd3')).default;
  const etcd = new Etcd3({ hosts: endpoint, grpcOptions: { 'grpc.enable_http_proxy': 0 } });
  try {
    const initialRevision = Number((await etcd.kv.range({ key: Buffer.from('/') })).header.revision);
    const revisionAfterEachBatch: number[] = [];
    let revision = initialRevision;
    for (const changes of batches) {
      for (let index = 0; index < changes.length; index += OPERATIONS_PER_TRANSACTION) {
        const operations = changes
          .slice(index, index + OPERATIONS_PER_TRANSACTION)
          .map(([key, value]) =>
            value === undefined
              ? { request_delete_range: { key: Buffer.from(key) } }
              : { request_put: { key: Buffer.from(key), value: Buffer.from(value) } },
          );
        revision = Number((await etcd.kv.txn({ success: operations })).header.revision);
      }
      revisionAfterEachBatch.push(revision);
    }
    if (initialRevision > 1) await etcd.kv.compact({ revision: initialRevision });
    return revisionAfterEachBatch;
  } finally {
    etcd.close();
  }
}

async function isHealthy(endpoint: string): Promise<boolean> {
  try {
    const response = await fetch(`${endpoint}/health`, { signal: AbortSignal.timeout(5000) });
    return ((await response.json()) as { health: unknown }).health === 'true';
  } catch {
    return false;
  }
}

/** Waits until a port is free, because the etcd members of a killed demo need a moment to exit. */
async function waitForFreePort(port: number): Promise<void> {
  await pollUntil(() => isPortFree(port), {
    intervalMs: POLL_MS,
    timeoutMs: PORT_TIMEOUT_MS,
    onTimeout: () => {
      throw etcdStartError(`Another program is using port ${port}, which an etcd member of the demo needs`);
    },
  });
}

function etcdMissingError(cause: Error): EmbeddedError {
  return new EmbeddedError('start.no-etcd', 'The program etcd was not found on PATH', {
    advice:
      'The demo backs up real etcd clusters. In a clone of the repository, `npm start -- --demo` downloads etcd.',
    cause,
  });
}

function etcdStartError(message: string): EmbeddedError {
  return new EmbeddedError('start.no-etcd', message, {
    advice: 'Remove the demo’s folder and start again. The new demo uses other ports.',
  });
}
