import path from 'node:path';
import { createHostOperations, serveAgent } from '@etcd-kloset/recover';
import { type Action } from '../commands/command.ts';
import { type agentOptions } from '../commands/recover.ts';
import { errorDocument } from '../output/failure.ts';
import { UsageError } from '../usage-error.ts';

/** Serves the requests of `recover --ssh` on standard input until the connection ends. */
export const recoverAgent: Action<typeof agentOptions> = async ({ options, signal }) => {
  if (process.stdin.isTTY)
    throw new UsageError('`recover --ssh` starts this command on each host.', 'Run `recover`.');
  await serveAgent(createHostOperations, {
    files: { root: path.resolve(options.hostRoot ?? '/') },
    input: process.stdin,
    output: process.stdout,
    describeFailure: errorDocument,
    signal,
  });
  // A half-open connection would keep standard input, and with it this process and its lock, alive.
  process.exit(0);
};
