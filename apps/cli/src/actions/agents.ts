/* The commands that `recover --ssh` and `setup --ssh` start on each host. */
import path from 'node:path';
import { createHostOperations, serveAgent, serveSandbox } from '@etcd-kloset/recover';
import { createSetupOperations } from '@etcd-kloset/setup';
import { type Action, type Invocation } from '../commands/command.ts';
import { type agentOptions } from '../commands/recover.ts';
import { toErrorDocument } from '../output/failure.ts';
import { buildConnection } from '../setup/host-options.ts';
import { UsageError } from '../usage-error.ts';

export const runRecoveryAgent: Action<typeof agentOptions> = (invocation) =>
  serveOperations('recover', createHostOperations, invocation);

export const runSetupAgent: Action<typeof agentOptions> = (invocation) => {
  let operations: ReturnType<typeof createSetupOperations>;
  return serveOperations(
    'setup',
    (context) => (operations = createSetupOperations(context)),
    invocation,
    () => operations.unlock(),
  );
};

/** Serves the requests on standard input until the connection ends. */
async function serveOperations(
  command: string,
  createOperations: Parameters<typeof serveAgent>[0],
  { options, signal }: Invocation<typeof agentOptions>,
  finish?: () => Promise<void>,
): Promise<never> {
  if (process.stdin.isTTY)
    throw new UsageError(`\`${command} --ssh\` starts this command on each host.`, `Run \`${command}\`.`);
  await serveAgent(createOperations, {
    hostFileSystem: { root: path.resolve(options.hostRoot ?? '/') },
    input: process.stdin,
    output: process.stdout,
    describeFailure: toErrorDocument,
    buildConnection,
    signal,
  });
  await finish?.();
  // Exit explicitly, because a half-open connection would keep standard input open, which would keep this process
  // running and its lock held.
  process.exit(0);
}

export async function runRehearsalSandbox({ signal }: { readonly signal: AbortSignal }): Promise<never> {
  await serveSandbox({
    hostFileSystem: { root: '/' },
    input: process.stdin,
    output: process.stdout,
    describeFailure: toErrorDocument,
    buildConnection,
    signal,
  });
  // The servers are still running. The kernel ends them with this process.
  process.exit(0);
}
