import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { EtcdError } from '@etcd-kloset/etcd';
import { SnapshotOperationError, getNohupSpawnOptions } from '@etcd-kloset/snapshot-io';
import { pollUntil } from '@etcd-kloset/timing';
import { type EtcdReader } from './etcd-reader.ts';
import { type DrillWorkspace } from './workspace.ts';

/**
 * A temporary single-member etcd that serves the restored data without authentication. It therefore has no TCP port, only
 * Unix sockets in the private workspace.
 */
export interface ThrowawayEtcd {
  /** `unix:///…` */
  readonly endpoint: string;
  readonly reader: EtcdReader;
  /** Explains a failed request: returns etcd's last error if it has exited, or else the given error. */
  explainRequestFailure(error: unknown): Promise<unknown>;
  /** May be called twice. */
  stop(): Promise<void>;
}

interface ThrowawayOptions {
  readonly program: string;
  readonly dataDir: string;
  /** The member name in the data directory. */
  readonly name: string;
  readonly databaseBytes: number;
  readonly workspace: DrillWorkspace;
  readonly signal: AbortSignal | undefined;
}

/** etcd creates its sockets in its working directory, and older releases require a name of the form HOST:PORT. */
const CLIENT_SOCKET = 'localhost:0';
/** The peer listener answers client requests too. */
const PEER_SOCKET = 'localhost:1';
/** A path that fits into a socket address on every platform, and needs no escaping in a URL or a list of endpoints. */
const USABLE_SOCKET_PATH = /^[\w./:+-]{1,103}$/;
const POLL_MS = 50;
/** The timeout for starting etcd. With a database of 8 GB, etcd needs a minute or two. */
const START_LIMIT_MS = 15 * 60_000;
/** How long etcd is given to close its database when it is stopped. */
const STOP_LIMIT_MS = 5_000;
/** How long to wait for an exit after a request failed. A dying process closes its connections first. */
const END_MS = 1_000;
const GIB = 2 ** 30;

/** Generates a unique member name, which proves that etcd serves the restored data directory. */
export function generateMemberName(): string {
  return `drill-${randomBytes(8).toString('hex')}`;
}

/**
 * @throws SnapshotOperationError `drill.etcd-failed` or `drill.no-space` with etcd's last error; the signal's reason
 */
export async function startTemporaryEtcd(options: ThrowawayOptions): Promise<ThrowawayEtcd> {
  const etcdProcess = spawnEtcd(options);
  try {
    const endpoint = `unix://${findSocketPath(options.workspace, etcdProcess.child)}`;
    const reader = await waitUntilServing(etcdProcess, endpoint, options);
    return {
      reader,
      endpoint,
      async explainRequestFailure(error) {
        if (!(error instanceof EtcdError)) return error;
        await Promise.race([sleep(END_MS), etcdProcess.exitPromise]);
        return buildErrorIfEtcdExited(etcdProcess, options) ?? error;
      },
      stop: () => stopEtcd(etcdProcess, reader),
    };
  } catch (error) {
    await stopEtcd(etcdProcess);
    options.signal?.throwIfAborted();
    throw error;
  }
}

/** Linux has a short second path to the working directory of a process, which only that process's user can follow. */
function findSocketPath({ folder }: DrillWorkspace, { pid = 0 }: ChildProcess): string {
  const socketPath = path.resolve(folder, CLIENT_SOCKET);
  if (USABLE_SOCKET_PATH.test(socketPath)) return socketPath;
  if (process.platform === 'linux') return `/proc/${pid}/cwd/${CLIENT_SOCKET}`;
  throw new SnapshotOperationError(
    'restore.data-dir-failed',
    `cannot run a drill in ${path.dirname(folder)}, because a socket cannot have that path`,
    { advice: 'Choose a folder with a short and plain path, such as --temp-dir /tmp.' },
  );
}

interface Running {
  readonly child: ChildProcess;
  readonly exitPromise: Promise<unknown>;
  /** How the process ended, or undefined while it runs. */
  readonly getExitReason: () => string | undefined;
  readonly readStderr: () => string;
}

function spawnEtcd({
  program: etcdBinaryPath,
  dataDir,
  name,
  databaseBytes,
  workspace,
}: ThrowawayOptions): Running {
  const clientUrl = `unix://${CLIENT_SOCKET}`;
  const placeholderPeerUrl = 'http://127.0.0.1:0';
  const child = spawn(
    path.resolve(etcdBinaryPath),
    [
      ...['--name', name, '--data-dir', path.resolve(dataDir), '--logger=zap', '--log-level=warn'],
      ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
      ...['--listen-peer-urls', `unix://${PEER_SOCKET}`, '--initial-advertise-peer-urls', placeholderPeerUrl],
      ...['--initial-cluster', `${name}=${placeholderPeerUrl}`],
      // Leave room in the quota, because a probe may write.
      `--quota-backend-bytes=${2 * databaseBytes + 2 * GIB}`,
    ],
    {
      cwd: workspace.folder,
      stdio: ['ignore', 'ignore', 'pipe'],
      env: withoutEtcdVariables(process.env),
      ...getNohupSpawnOptions(),
    },
  );
  let stderrText = '';
  let exitReason: string | undefined;
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderrText = (stderrText + text).slice(-20_000);
  });
  const { pid } = child;
  if (pid !== undefined) workspace.registerProcessToKill(pid);
  const exitPromise = new Promise<void>((resolve) => {
    const recordExit = (how: string): void => {
      exitReason ??= how;
      if (pid !== undefined) workspace.unregisterProcess(pid);
      resolve();
    };
    child.once('error', ({ message }) => recordExit(`cannot be run (${message})`));
    child.once('close', (code, signal) =>
      recordExit(code === null ? `was ended by ${signal}` : `ended with exit code ${code}`),
    );
  });
  return { child, exitPromise, getExitReason: () => exitReason, readStderr: () => stderrText };
}

function buildErrorIfEtcdExited(
  { getExitReason, readStderr }: Running,
  { program: etcdBinaryPath }: ThrowawayOptions,
): SnapshotOperationError | undefined {
  const exitReason = getExitReason();
  return exitReason === undefined
    ? undefined
    : etcdFailedError(`${etcdBinaryPath} ${exitReason} on the restored data`, extractLastError(readStderr()));
}

async function waitUntilServing(
  running: Running,
  endpoint: string,
  options: ThrowawayOptions,
): Promise<EtcdReader> {
  const { program: etcdBinaryPath, name, signal } = options;
  let lastError: EtcdError;
  const throwStartError = (): never => {
    throw etcdFailedError(`${etcdBinaryPath} does not serve the restored data`, lastError.message);
  };
  const attemptConnection = async (): Promise<EtcdReader | undefined> => {
    const exitError = buildErrorIfEtcdExited(running, options);
    if (exitError !== undefined) throw exitError;
    const readerOrError = await tryConnectAndVerifyMember(endpoint, name, signal);
    if (!(readerOrError instanceof EtcdError)) return readerOrError;
    lastError = readerOrError;
    return AUTH_ERROR_CODES.has(readerOrError.code) ? throwStartError() : undefined;
  };
  return pollUntil(attemptConnection, {
    intervalMs: POLL_MS,
    timeoutMs: START_LIMIT_MS,
    onTimeout: throwStartError,
    signal,
  });
}

/** Authentication errors, which further waiting cannot resolve. */
const AUTH_ERROR_CODES: ReadonlySet<string> = new Set(['etcd.auth', 'etcd.permission-denied']);

/** Returns a reader if the etcd answers linearizable reads and has our member name, or else the error. */
async function tryConnectAndVerifyMember(
  endpoint: string,
  name: string,
  signal: AbortSignal | undefined,
): Promise<EtcdReader | EtcdError> {
  const { createEtcdReader } = await import('./etcd-reader.ts');
  const reader = createEtcdReader(endpoint, signal);
  try {
    if ((await reader.memberNames()).includes(name)) return reader;
    throw new EtcdError('etcd.failed', `another etcd answers at ${endpoint}`);
  } catch (error) {
    reader.close();
    if (error instanceof EtcdError) return error;
    throw error;
  }
}

async function stopEtcd({ child, exitPromise, getExitReason }: Running, reader?: EtcdReader): Promise<void> {
  reader?.close();
  if (getExitReason() !== undefined) return;
  child.kill('SIGTERM');
  const forceKillTimer = setTimeout(() => child.kill('SIGKILL'), STOP_LIMIT_MS);
  await exitPromise;
  clearTimeout(forceKillTimer);
}

/**
 * Extracts the last error from etcd's log. Log lines are JSON with `msg` and often `error`; a panic is plain
 * text.
 */
function extractLastError(stderrText: string): string {
  const lines = stderrText.split('\n').filter((line) => line.trim() !== '');
  const lastErrorLine =
    lines.findLast((each) => /"level":"(fatal|panic|error)"|^panic: /.test(each)) ?? lines.at(-1) ?? '';
  const readLogField = (name: string): string | undefined =>
    new RegExp(`"${name}":"((?:[^"\\\\]|\\\\.)*)"`).exec(lastErrorLine)?.[1];
  return [readLogField('msg') ?? lastErrorLine, readLogField('error')]
    .filter((each) => each !== undefined)
    .join(': ');
}

function etcdFailedError(summary: string, errorDetail: string): SnapshotOperationError {
  const message = `${summary}${errorDetail === '' ? '' : `: ${errorDetail.slice(0, 1000)}`}`;
  return /no space left on device/i.test(errorDetail)
    ? new SnapshotOperationError('drill.no-space', message, {
        advice: 'Choose a folder on a larger disk with --temp-dir.',
      })
    : new SnapshotOperationError('drill.etcd-failed', message, {
        advice: 'Use another snapshot, and run `etcd-kloset check --read-data`.',
      });
}

/**
 * Removes ETCD_*, ETCDCTL_* and ETCDUTL_*. The tools read their flags from them, and they describe another
 * cluster.
 */
export function withoutEtcdVariables(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !/^ETCD(CTL|UTL)?_/.test(name)));
}
