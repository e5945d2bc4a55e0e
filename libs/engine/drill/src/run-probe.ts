import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { type DrillWorkspace } from './workspace.ts';
import { withoutEtcdVariables } from './throwaway-etcd.ts';

/** A user-supplied command that checks the restored data. */
export interface Probe {
  /** Run with `/bin/sh -c`. */
  readonly command: string;
  /** Default: five minutes. */
  readonly timeoutMs?: number | undefined;
}

const TIMEOUT_MS = 5 * 60_000;
/** The time between SIGTERM and SIGKILL. */
const GRACE_MS = 3_000;
const MAX_OUTPUT = 4_000;

/**
 * Runs a probe in the private folder, in its own process group. Inherited etcd variables are removed, because
 * they would point etcd's tools at another cluster.
 *
 * @param variables additional environment variables
 * @throws SnapshotOperationError `drill.probe-failed`, with the probe's output in `context.output`; the signal's
 * reason
 */
export async function runProbe(
  { command, timeoutMs = TIMEOUT_MS }: Probe,
  variables: Readonly<Record<string, string>>,
  workspace: DrillWorkspace,
  signal?: AbortSignal,
): Promise<void> {
  signal?.throwIfAborted();
  const child = spawn('/bin/sh', ['-c', command], {
    cwd: workspace.folder,
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
    env: { ...withoutEtcdVariables(process.env), ...variables },
  });
  const negatedProcessGroupId = child.pid === undefined ? undefined : -child.pid;
  if (negatedProcessGroupId !== undefined) workspace.registerProcessToKill(negatedProcessGroupId);
  const signalProcessGroup = (signalName: NodeJS.Signals): void => {
    try {
      if (negatedProcessGroupId !== undefined) process.kill(negatedProcessGroupId, signalName);
    } catch {
      // All processes of the group have already exited.
    }
  };
  let outputTail = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      outputTail = (outputTail + text).slice(-MAX_OUTPUT);
    });
  }
  const stopController = new AbortController();
  const stopProbe = (): void => {
    stopController.abort();
    signalProcessGroup('SIGTERM');
    setTimeout(() => signalProcessGroup('SIGKILL'), GRACE_MS).unref();
  };
  const timer = setTimeout(stopProbe, timeoutMs);
  signal?.addEventListener('abort', stopProbe, { once: true });
  const closePromise = once(child, 'close').catch(() => undefined);
  const failureDescription = await new Promise<string | undefined>((resolve) => {
    child.once('error', ({ message }) => resolve(`cannot be run (${message})`));
    child.once('exit', (code, exitSignal) => {
      if (code === 0) resolve(undefined);
      else resolve(code === null ? `was ended by ${exitSignal}` : `ended with exit code ${code}`);
    });
  });
  clearTimeout(timer);
  signal?.removeEventListener('abort', stopProbe);
  // Kill any processes that the probe left running.
  signalProcessGroup('SIGKILL');
  await Promise.race([closePromise, sleep(GRACE_MS, undefined, { ref: false })]);
  if (negatedProcessGroupId !== undefined) workspace.unregisterProcess(negatedProcessGroupId);
  signal?.throwIfAborted();
  const hasTimedOut = stopController.signal.aborted;
  if (failureDescription === undefined && !hasTimedOut) return;
  throw new SnapshotOperationError(
    'drill.probe-failed',
    `the probe ${hasTimedOut ? `did not finish within ${timeoutMs / 1000} s` : failureDescription}`,
    {
      advice: 'Check the output of the probe. The address of the restored etcd is in ETCDCTL_ENDPOINTS.',
      context: { output: outputTail.trim() },
    },
  );
}
