/* Runs the programs of the spare host. */
import { spawn } from 'node:child_process';
import { pollUntil } from '@etcd-kloset/timing';
import { RecoverError } from '../../errors.ts';
import { runOnHost } from '../run-on-host.ts';

/**
 * A program could not start, was killed, or lacked a resource. `chroot` and shells report the first with the exit codes
 * 125 to 127, and the kernel ends a process with SIGKILL when memory runs out.
 */
const HOST_FAULT =
  /\bspawn \S+ E[A-Z]+|exit code 12[5-7]\b|SIGKILL|no space left on device|disk quota exceeded|cannot allocate memory|out of memory|too many open files|read-only file system|input\/output error/i;

/** Whether a failure lies with the spare host, and therefore says nothing about the backup. */
export function isHostFault(failure: string): boolean {
  return HOST_FAULT.test(failure);
}

/** @throws RecoverError `recover.host-failed` */
export function requireNoHostFault(failure: string): void {
  if (!isHostFault(failure)) return;
  throw new RecoverError('recover.host-failed', `the spare host could not run the rehearsal: ${failure}`, {
    advice:
      'This says nothing about the backup, so no result is recorded. Repair the host, or name another one.',
  });
}

/** @throws RecoverError `recover.host-failed` */
export async function runOrThrow(
  program: string,
  args: readonly string[],
  signal: AbortSignal,
): Promise<string> {
  const { ok, stdout, stderr } = await runOnHost(program, args, signal);
  if (ok) return stdout;
  throw new RecoverError('recover.host-failed', `${program} failed: ${stderr}`, {
    advice:
      'A rehearsal needs root on a Linux host with util-linux and iproute2, and containerd for Kubernetes.',
  });
}

interface ServerOptions {
  readonly variables?: Readonly<Record<string, string>>;
  /** Returns why the server is not ready, or undefined once it is. */
  readonly findProblem: () => Promise<string | undefined>;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/**
 * Starts a server in the sandbox and waits for it. The kernel ends the server together with the sandbox.
 *
 * @returns undefined if it is ready, or else the reason and the end of its log
 */
export async function startServer(
  program: string,
  args: readonly string[],
  { variables, findProblem, timeoutMs, signal }: ServerOptions,
): Promise<string | undefined> {
  const server = spawn(program, args, {
    stdio: ['ignore', 'ignore', 'pipe'],
    env: { ...variables, PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' },
  });
  let log = '';
  let exitReason: string | undefined;
  let problem: string | undefined;
  server.stderr.setEncoding('utf8').on('data', (text: string) => (log = (log + text).slice(-2000)));
  server.on('error', ({ message }) => (exitReason = message));
  server.on(
    'close',
    (code, signalName) => (exitReason ??= `It ended with ${signalName ?? `exit code ${code!}`}.`),
  );
  await pollUntil(
    async () => {
      problem = await findProblem();
      return problem === undefined || exitReason !== undefined;
    },
    { intervalMs: 100, timeoutMs, onTimeout: () => undefined, signal },
  );
  const reason = exitReason ?? problem;
  return reason === undefined ? undefined : [reason, ...log.trim().split('\n').slice(-2)].join('\n');
}
