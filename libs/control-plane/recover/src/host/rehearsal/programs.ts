/* Runs the programs of the spare host. */
import { spawn } from 'node:child_process';
import { pollUntil } from '@etcd-kloset/timing';
import { RecoverError } from '../../errors.ts';
import { runOnHost } from '../run-on-host.ts';

export const CTR_IMAGES = ['--namespace', 'k8s.io', 'images'] as const;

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
