import { spawn } from 'node:child_process';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { getNohupSpawnOptions } from '@etcd-kloset/snapshot-io';
import { removeTree } from '@etcd-kloset/restore';

/** etcd logs this when it has applied its whole log. etcd 3.4 logs only the second message. */
const READY_MESSAGE = /ready to serve client requests|serving client traffic/;

export const COMMON_FLAGS = [
  '--logger=zap',
  // Clients could read everything without authentication, so they get only a socket in the private working directory.
  '--listen-client-urls=unix://localhost:0',
  // Disable the quota. The member's own quota may be above the default, and exceeding the default would raise an alarm
  // that stays in the data.
  '--quota-backend-bytes=-1',
];

/** How long etcd may take to become ready. This is enough to fetch a database of 8 GB over a slow link. */
const TIMEOUT_MS = 1_800_000;

/**
 * Starts etcd, waits until it is ready, and stops it again.
 *
 * @returns the last line of its log if it ended before it was ready
 * @throws the signal's reason
 */
export async function runEtcdUntilReady(
  etcd: string,
  flags: readonly string[],
  signal: AbortSignal,
): Promise<string | undefined> {
  signal.throwIfAborted();
  const cwd = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-'));
  // Remove the ETCD_* variables from the environment, because etcd would read them as flags.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('ETCD_')));
  const child = spawn(etcd, [...flags, ...COMMON_FLAGS], {
    stdio: ['ignore', 'ignore', 'pipe'],
    env,
    cwd,
    timeout: TIMEOUT_MS,
    ...getNohupSpawnOptions(),
  });
  const terminateChild = (): void => void child.kill('SIGTERM');
  signal.addEventListener('abort', terminateChild, { once: true });
  let etcdStderrTail = '';
  try {
    const isReady = await new Promise<boolean>((resolve, reject) => {
      let hasLoggedReadyMessage = false;
      child.stderr.setEncoding('utf8').on('data', (text: string) => {
        if (!hasLoggedReadyMessage && READY_MESSAGE.test(etcdStderrTail + text)) {
          hasLoggedReadyMessage = true;
          terminateChild();
        }
        etcdStderrTail = (etcdStderrTail + text).slice(-10_000);
      });
      child.on('error', reject);
      child.on('close', () => resolve(hasLoggedReadyMessage));
    });
    signal.throwIfAborted();
    return isReady
      ? undefined
      : (etcdStderrTail.trim().split('\n').at(-1) ?? '').replace(/,"stacktrace":".*"/, '');
  } finally {
    signal.removeEventListener('abort', terminateChild);
    await removeTree(cwd);
  }
}
