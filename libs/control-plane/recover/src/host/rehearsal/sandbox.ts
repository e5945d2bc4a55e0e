/*
 * The sandbox is a second process of this program, in new network, process and mount namespaces. Its network has only
 * loopback. It is the first process of its namespace, so when it ends, the kernel kills everything that it has started.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { networkInterfaces } from 'node:os';
import { text } from 'node:stream/consumers';
import { UsageError } from '@etcd-kloset/errors';
import { RecoverError } from '../../errors.ts';
import { type HostContext, type HostReport } from '../../host-context.ts';
import { encodeFrame, FrameReader, type Reply } from '../../ssh/message-frames.ts';
import { type AgentOptions } from '../../ssh/serve-agent.ts';
import { checkKubernetes } from './check-kubernetes.ts';
import { type RehearsalCheck, type RehearsalJob } from './job.ts';
import { runOrThrow } from './programs.ts';
import { restoreAndCheckEtcd } from './restore-etcd.ts';
import { type Workspace } from './workspace.ts';

const UNSHARE_FLAGS = ['--net', '--ipc', '--pid', '--mount-proc', '--fork', '--kill-child'];
const LOOPBACK_UP = ['link', 'set', 'lo', 'up'];

/** @throws RecoverError `recover.host-failed` if this host cannot create a sandbox */
export async function requireSandboxSupport(signal: AbortSignal): Promise<void> {
  await runOrThrow('unshare', [...UNSHARE_FLAGS, 'ip', ...LOOPBACK_UP], signal);
}

/** Returns once the sandbox has ended. @throws RecoverError `recover.host-failed`; the signal's reason */
export async function runInSandbox(
  { report, signal }: HostContext,
  job: RehearsalJob,
  { inUsePipe }: Workspace,
): Promise<RehearsalCheck[]> {
  signal.throwIfAborted();
  const sandbox = spawn(
    'unshare',
    [...UNSHARE_FLAGS, process.execPath, process.argv[1]!, 'rehearsal-sandbox'],
    {
      // The environment can contain the store's credentials and a proxy.
      env: { PATH: process.env['PATH'], LD_LIBRARY_PATH: process.env['LD_LIBRARY_PATH'], TMPDIR: job.folder },
      detached: true,
      stdio: ['pipe', 'pipe', 'pipe', inUsePipe],
    },
  ) as ChildProcessWithoutNullStreams;
  const hasEnded = new Promise((resolve) => sandbox.on('close', resolve).on('error', resolve));
  const stderr = text(sandbox.stderr);
  const stop = (): void => void sandbox.stdin.destroy();
  signal.addEventListener('abort', stop);
  // A sandbox that ends before it has read the job is reported below.
  sandbox.stdin.on('error', () => undefined);
  try {
    for (const part of encodeFrame({ id: 1, operation: 'rehearse', argument: job }))
      sandbox.stdin.write(part);
    const reader = new FrameReader(sandbox.stdout);
    let outcome: Extract<Reply, { id: number }> | undefined;
    for (let frame; (frame = await reader.readFrame()) !== undefined;) {
      const message = frame as Reply;
      if ('report' in message) report[message.report](message.text);
      else {
        outcome = message;
        stop();
      }
    }
    signal.throwIfAborted();
    if (outcome === undefined)
      throw new RecoverError('recover.host-failed', `the sandbox ended early. ${await stderr}`.trim());
    if (!('error' in outcome)) return outcome.result as RehearsalCheck[];
    throw new RecoverError('recover.host-failed', outcome.error.message, {
      advice: outcome.error.advice ?? undefined,
    });
  } finally {
    signal.removeEventListener('abort', stop);
    stop();
    await hasEnded;
  }
}

/** The sandbox's own side. It returns when its input closes, even in the middle of the job, and the process must then exit. */
export async function serveSandbox({
  input,
  output,
  describeFailure,
  ...context
}: AgentOptions): Promise<void> {
  if (
    process.pid !== 1 ||
    Object.values(networkInterfaces())
      .flat()
      .some((address) => address?.internal === false)
  )
    throw new UsageError('This process is not isolated.', 'Run `etcd-kloset recover --rehearse`.');
  const reader = new FrameReader(input);
  const request = (await reader.readFrame()) as { id: number; argument: RehearsalJob } | undefined;
  if (request === undefined) return;
  const send = (message: Reply): void => {
    for (const part of encodeFrame(message)) output.write(part);
  };
  const forward = (report: keyof HostReport) => (sentence: string) => send({ report, text: sentence });
  const report = { note: forward('note'), warn: forward('warn'), waitingFor: forward('waitingFor') };
  runJob({ ...context, report }, request.argument).then(
    (result) => send({ id: request.id, result }),
    (error: unknown) => send({ id: request.id, error: describeFailure(error) }),
  );
  await reader.readFrame();
}

async function runJob(context: HostContext, job: RehearsalJob): Promise<RehearsalCheck[]> {
  await runOrThrow('ip', LOOPBACK_UP, context.signal);
  const { check, client } = await restoreAndCheckEtcd(context, job);
  if (client === undefined || job.apiServer === undefined) return [check];
  return [check, ...(await checkKubernetes(context, job, job.apiServer, client))];
}
