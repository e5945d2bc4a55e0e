import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { connectRedis } from '@etcd-kloset/jobs/internal';
import { pollUntil } from '@etcd-kloset/timing';
import { EmbeddedError } from '../errors.ts';

/** The loopback port and the password of the embedded Redis. */
export interface RedisAccess {
  readonly port: number;
  readonly password: string;
}

export function buildRedisUrl({ port, password }: RedisAccess): string {
  return `redis://:${password}@127.0.0.1:${port}`;
}

/** A running Redis server. */
export interface RedisProcess {
  readonly pid: number;
  /** Resolves when the process exits for any reason. */
  readonly ended: Promise<void>;
  /** Shuts the server down gracefully. */
  stop(): Promise<void>;
}

/** The timeout for starting Redis. It is longer than Redis needs to load any realistic amount of queue data. */
const START_LIMIT_MS = 120_000;
const POLL_MS = 20;
const LOG = 'redis.log';

/**
 * Starts `redis-server` with its data in `folder`, without eviction and with an append-only file. It exits
 * with this process, even after a crash. The settings go through a pipe, so that the password does not appear
 * in the process list.
 *
 * @throws EmbeddedError `start.redis-failed`
 */
export async function startRedisProcess(
  program: string,
  folder: string,
  access: RedisAccess,
): Promise<RedisProcess> {
  const logFd = openSync(path.join(folder, LOG), 'a', 0o600);
  // Redis runs in its own process group, so that Ctrl-C does not stop it before the workers.
  const child = spawn(program, ['-'], { cwd: folder, detached: true, stdio: ['pipe', logFd, logFd] });
  closeSync(logFd);
  const spawnErrorPromise = once(child, 'error') as Promise<[Error]>;
  if (child.pid === undefined) throw await startFailedError(folder, (await spawnErrorPromise)[0]);
  child.on('error', () => undefined);
  child.stdin!.on('error', () => undefined);
  const exitPromise = once(child, 'exit').then(() => undefined);
  const cancelKillOnParentExit = terminateWhenThisProcessExits(child.pid);
  void exitPromise.then(cancelKillOnParentExit);
  child.stdin!.end(formatRedisConfig(access));
  try {
    await waitUntilReady(child, access, folder);
  } catch (error) {
    child.kill('SIGKILL');
    throw error;
  }
  return {
    pid: child.pid,
    ended: exitPromise,
    stop: async () => {
      child.kill('SIGTERM');
      await exitPromise;
    },
  };
}

function formatRedisConfig({ port, password }: RedisAccess): string {
  return [
    'bind 127.0.0.1',
    `port ${port}`,
    `requirepass ${password}`,
    'dir ./',
    'appendonly yes',
    'appendfsync everysec',
    'save ""',
    'maxmemory-policy noeviction',
    'daemonize no',
    '',
  ].join('\n');
}

async function waitUntilReady(child: ChildProcess, access: RedisAccess, folder: string): Promise<void> {
  const isReady = async (): Promise<boolean> => {
    if (await isRedisReady(access)) return true;
    if (child.exitCode !== null || child.signalCode !== null) throw await startFailedError(folder);
    return false;
  };
  await pollUntil(isReady, {
    intervalMs: POLL_MS,
    timeoutMs: START_LIMIT_MS,
    onTimeout: async () => {
      throw await startFailedError(folder, new Error('it does not answer'));
    },
  });
}

/** Whether a Redis on this port accepts the password and has loaded its data. */
export async function isRedisReady(access: RedisAccess): Promise<boolean> {
  const redis = connectRedis({ url: buildRedisUrl(access), failFast: true, name: 'etcd-kloset-start' });
  try {
    await redis.client.ping();
    return true;
  } catch {
    // Redis is still loading or not running.
    return false;
  } finally {
    redis.client.disconnect();
  }
}

async function startFailedError(folder: string, cause?: Error): Promise<EmbeddedError> {
  const logText = await readFile(path.join(folder, LOG), 'utf8').catch(() => '');
  const logTail = logText.trim().split('\n').slice(-5).join('\n  ');
  return new EmbeddedError('start.redis-failed', `redis-server does not start with its data in ${folder}.`, {
    advice: logTail === '' ? 'Run redis-server by hand to see why.' : `It says:\n  ${logTail}`,
    cause,
  });
}

/**
 * Sends SIGTERM to a process when this one exits for any reason. A shell waits on a pipe that closes with
 * this process.
 *
 * @returns a function that cancels this, for use after the other process has exited
 */
export function terminateWhenThisProcessExits(pid: number): () => void {
  const watchdogShell = spawn('/bin/sh', ['-c', 'read -r done || kill -TERM "$1"', 'leash', String(pid)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    // Use a separate process group, so that the shell does not receive Ctrl-C.
    detached: true,
  });
  watchdogShell.unref();
  const watchdogStdin = watchdogShell.stdin;
  (watchdogStdin as unknown as { unref(): void }).unref();
  watchdogStdin.on('error', () => undefined);
  return () => {
    watchdogStdin.end('done\n');
  };
}
